import { expect, test } from 'vitest';
import type { MakeNode, Messages } from '../../../harness/kit/index.ts';
import { injectRandomFaults } from '../../../harness/kit/testing/random-faults.ts';
import type { Bug } from './bugs.ts';
import { isLater, ZERO_ZXID, type Zxid } from './messages.ts';
import { observedZab } from './zab.ts';

/**
 * How many transactions a run broadcast and delivered, and how often it violated each guarantee in §III of the Zab
 * paper.
 */
interface OrderReport {
  readonly broadcast: number;
  readonly delivered: number;
  readonly epochs: number;
  /** Violations of integrity: a transaction was delivered without having been broadcast, or with different content. */
  readonly invented: number;
  /**
   * Violations of total order and agreement: two servers delivered the same transaction, but followed it with different
   * ones.
   */
  readonly disagreeing: number;
  /**
   * Violations of local and global primary order: a transaction was delivered before one that was broadcast earlier.
   */
  readonly outOfOrder: number;
  /**
   * Violations of primary integrity: a primary began to broadcast too early. It must first deliver every transaction
   * from an earlier epoch that any server ever delivers.
   */
  readonly premature: number;
}

async function checkOrder(seed: number, bug?: Bug): Promise<OrderReport> {
  const broadcast = new Map<string, string>();
  /** The uninterrupted sequences of transactions that each server delivered. */
  const sequences: Zxid[][] = [];
  const currentSequence = new Map<string, Zxid[]>();
  const begin = (node: string, from: readonly Zxid[]): void => {
    const sequence = [...from];
    sequences.push(sequence);
    currentSequence.set(node, sequence);
  };
  /** For each epoch, the last transaction that its primary had delivered when it began to broadcast. */
  const deliveredAtStart = new Map<number, Zxid>();
  const counts = { invented: 0, outOfOrder: 0, premature: 0, delivered: 0 };

  const make = observedZab((node, event) => {
    const sequence = currentSequence.get(node) as Zxid[];
    if (event.what === 'installed') return begin(node, [event.upTo]);
    const { zxid, ...rest } = event.txn;
    const [name, what] = [zxid.join(), JSON.stringify(rest)];
    if (event.what === 'broadcast') {
      if (broadcast.has(name)) counts.invented++;
      broadcast.set(name, what);
      if (!deliveredAtStart.has(zxid[0])) deliveredAtStart.set(zxid[0], sequence.at(-1) ?? ZERO_ZXID);
      return;
    }
    counts.delivered++;
    if (broadcast.get(name) !== what) counts.invented++;
    if (!isLater(zxid, sequence.at(-1) ?? ZERO_ZXID)) counts.outOfOrder++;
    sequence.push(zxid);
  })({ options: {}, bug }) as unknown as MakeNode<Messages, Messages>;
  await injectRandomFaults({
    seed,
    writeTo: 'anyone',
    make: (host) => {
      // A restarted server resumes delivery after its snapshot.
      const base = host.disk.get<{ zxid: Zxid }>('base');
      begin(host.id, base ? [base.zxid] : []);
      return make(host);
    },
  });
  const next = new Map<string, string>();
  let disagreeing = 0;
  for (const sequence of sequences)
    for (const [i, zxid] of sequence.slice(1).entries()) {
      const before = (sequence[i] as Zxid).join();
      if ((next.get(before) ?? zxid.join()) !== zxid.join()) disagreeing++;
      next.set(before, zxid.join());
    }
  for (const [epoch, upTo] of deliveredAtStart)
    if (sequences.flat().some((zxid) => zxid[0] < epoch && isLater(zxid, upTo))) counts.premature++;
  return { ...counts, broadcast: broadcast.size, epochs: deliveredAtStart.size, disagreeing };
}

const SEEDS = Array.from({ length: 6 }, (_, i) => i + 1);
const NO_VIOLATION = { invented: 0, disagreeing: 0, outOfOrder: 0, premature: 0 };

test('all servers deliver the broadcast transactions in the same order, which respects the order of the primaries', async () => {
  for (const seed of SEEDS) {
    const counts = await checkOrder(seed);
    if (process.env['LABRYS_SHOW']) console.log(counts);
    expect(counts).toMatchObject(NO_VIOLATION);
    expect(counts.epochs).toBeGreaterThan(3);
    expect(counts.broadcast).toBeGreaterThan(200);
    expect(counts.delivered).toBeGreaterThan(counts.broadcast);
  }
});

test.each([
  ['forgets-epochs', ['invented']],
  ['delivers-proposals', ['disagreeing', 'premature']],
] as const)('%s violates the order', async (bug, guarantees) => {
  // We try many seeds, because only one run in eight shows `forgets-epochs`.
  const unseen = new Set(guarantees);
  for (let seed = 1; seed <= 60 && unseen.size > 0; seed++) {
    const counts = await checkOrder(seed, bug);
    for (const guarantee of unseen) if (counts[guarantee] > 0) unseen.delete(guarantee);
  }
  expect([...unseen]).toEqual([]);
});
