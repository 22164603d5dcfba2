import { INITIAL, READ, WRITE } from '../../transactions/columns.ts';
import type { Transactions } from '../../transactions/columns.ts';
import { writersOf } from '../../transactions/writers.ts';

/**
 * Checks a small history against the definitions of the causal models CC, CCv and CM, by trying all orders of its
 * transactions. An order explains a read if executing the transactions in that order gives the read its recorded
 * result.
 */
export function causalByForce(txns: Transactions): { CC: boolean; CCv: boolean; CM: boolean } {
  const past = happensBefore(txns);
  const all = Array.from({ length: txns.length }, (_, t) => t);
  if (!past) return { CC: false, CCv: false, CM: false };
  const before = (a: number, b: number): boolean => past[b].has(a);
  const pastOf = (t: number): number[] => [...past[t], t];
  const explained = (members: readonly number[], readers: readonly number[]): boolean =>
    orders(members, before).some((order) => run(txns, order, readers));
  return {
    CC: all.every((t) => explained(pastOf(t), [t])),
    CCv: orders(all, before).some((order) =>
      all.every((t) => {
        const known = new Set(pastOf(t));
        return run(
          txns,
          order.filter((other) => known.has(other)),
          [t],
        );
      }),
    ),
    CM: all.every((t) =>
      explained(
        pastOf(t),
        pastOf(t).filter((other) => txns.process[other] === txns.process[t]),
      ),
    ),
  };
}

/** Returns the causal past of each transaction, or `undefined` if causality has a cycle or a read has no writer. */
function happensBefore(txns: Transactions): Set<number>[] | undefined {
  const writers = writersOf(txns).of;
  const past = Array.from({ length: txns.length }, () => new Set<number>());
  for (let t = 0; t < txns.length; t++) {
    for (let other = 0; other < t; other++) if (txns.process[other] === txns.process[t]) past[t].add(other);
    for (let m = txns.start[t]; m < txns.start[t + 1]; m++) {
      if (txns.kind[m] !== READ || txns.value[m] === INITIAL) continue;
      const writer = writers[txns.value[m]];
      if (writer < 0) return undefined;
      if (writer !== t) past[t].add(writer);
    }
  }
  for (let round = 0; round < txns.length; round++)
    for (const known of past)
      for (const other of Array.from(known)) for (const far of past[other] ?? []) known.add(far);
  return past.some((known, t) => known.has(t)) ? undefined : past;
}

function orders(members: readonly number[], before: (a: number, b: number) => boolean): number[][] {
  if (members.length === 0) return [[]];
  return members
    .filter((first) => !members.some((other) => other !== first && before(other, first)))
    .flatMap((first) =>
      orders(
        members.filter((other) => other !== first),
        before,
      ).map((rest) => [first, ...rest]),
    );
}

function run(txns: Transactions, order: readonly number[], readers: readonly number[]): boolean {
  const store = new Map<number, number>();
  for (const t of order)
    for (let m = txns.start[t]; m < txns.start[t + 1]; m++) {
      const k = txns.key[m];
      if (txns.kind[m] === WRITE) store.set(k, txns.value[m]);
      else if (readers.includes(t) && (store.get(k) ?? INITIAL) !== txns.value[m]) return false;
    }
  return true;
}
