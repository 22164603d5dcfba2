import type { Verdict } from '../checker.ts';
import { FAIL } from '../history/outcome-codes.ts';
import type { Budget } from '../tools/budget.ts';
import { APPEND, LIST, transactionOf, UNREAD, type Transactions } from '../transactions/columns.ts';
import { writersOf } from '../transactions/writers.ts';
import { Choices } from './choices.ts';
import { refutation } from './refutation.ts';

/**
 * Checks lists to which the same element may have been appended several times. The history satisfies a model if each
 * occurrence of such an element in a read can be attributed to one of its appends in a way that satisfies the model.
 *
 * `judge` receives histories in which every append has a unique element. The search starts by matching occurrences to
 * appends in order of invocation, and checks the whole history again after each conflict. If no element repeats, a
 * single check is enough.
 */
export function judgeRepeatedElements(
  txns: Transactions,
  budget: Budget,
  judge: (unique: Transactions) => Verdict,
): Verdict {
  const { ambiguous, ambiguities } = writersOf(txns);
  if (ambiguities === 0) return judge(txns);
  const copies = new Copies(txns, ambiguous);
  const choices = new Choices<Verdict>(copies.sources, {
    likely: (copy) => copies.appendsOf(copy).map((source, cost) => ({ source, cost })),
    possible: (copy) => copies.appendsOf(copy),
  });
  for (;;) {
    const verdict = judge(copies.history());
    if (verdict.valid !== false) return verdict;
    const ids = new Set(verdict.anomalies[0].operations);
    const isShown = (m: number): boolean => ids.has(txns.operation[transactionOf(txns, m)]);
    const shown = new Set(txns.value.filter((_, m) => txns.kind[m] === APPEND && isShown(m)));
    const cores: Part[] = [{ hasRead: isShown, hasElement: (v) => shown.has(v) }, { hasRead: isShown }];
    const conflict = copies.in(cores.find((core) => judge(copies.history(core)).valid === false) ?? {});
    if (conflict.length === 0) return verdict;
    const proofs = choices.exclude(conflict, verdict, () => budget.step(1e6));
    if (proofs) return refutation(proofs, txns.length);
  }
}

/**
 * A filter that selects part of a list history. It can exclude reads, as well as elements that were appended more than
 * once. By default, everything is included. If the part violates a model, so does the whole history, provided that both
 * attribute the elements in the reads to the same appends.
 */
interface Part {
  readonly hasRead?: (m: number) => boolean;
  readonly hasElement?: (version: number) => boolean;
}

/** One occurrence of an element in the result of a read, for an element that was appended more than once. */
interface Copy {
  readonly read: number;
  readonly position: number;
  readonly version: number;
  /** The number of equal elements that precede this copy in the result. */
  readonly rank: number;
}

class Copies {
  /**
   * For each occurrence of a repeated element in a read, the append (a micro-operation) that it is assumed to come
   * from.
   */
  readonly sources: Int32Array;
  readonly #txns: Transactions;
  readonly #copies: Copy[] = [];
  /** For each repeated element, the appends that did not fail, in order of invocation. */
  readonly #appends: ReadonlyMap<number, readonly number[]>;

  constructor(txns: Transactions, isRepeated: Uint8Array) {
    const { kind, value, outcome, call } = txns;
    const steps = [...kind.keys()];
    const of = (m: number): number => transactionOf(txns, m);
    const appends = steps.filter(
      (m) => kind[m] === APPEND && isRepeated[value[m]] && outcome[of(m)] !== FAIL,
    );
    this.#txns = txns;
    this.#appends = Map.groupBy(
      appends.sort((a, b) => call[of(a)] - call[of(b)]),
      (m) => value[m],
    );
    for (const read of steps.filter((m) => kind[m] === LIST)) {
      const ranks = new Map<number, number>();
      for (const [position, version] of this.#listAt(read).entries()) {
        const rank = ranks.get(version) ?? 0;
        ranks.set(version, rank + 1);
        if (this.#appends.has(version)) this.#copies.push({ read, position, version, rank });
      }
    }
    this.sources = Int32Array.from(this.#copies.keys(), (copy) => this.appendsOf(copy)[0]);
  }

  /**
   * Given one occurrence of a repeated element in a read, returns the appends that may have produced it, starting with
   * the most likely. For example, the second occurrence usually comes from the second append.
   */
  appendsOf(copy: number): readonly number[] {
    const { version, rank } = this.#copies[copy];
    const appends = this.#appends.get(version) ?? [];
    return [...appends.slice(rank), ...appends.slice(0, rank).reverse()];
  }

  in({ hasRead = () => true, hasElement = () => true }: Part): number[] {
    return this.#copies.flatMap(({ read, version }, copy) =>
      hasRead(read) && hasElement(version) ? copy : [],
    );
  }

  /**
   * Builds a history in which every append has a unique element. Each occurrence of a repeated element in a read has
   * been attributed to one append, and is replaced by that append's new element. The time is linear in the number of
   * elements read.
   */
  history(part: Part = {}): Transactions {
    const txns = this.#txns;
    const [kind, value, size] = [txns.kind.slice(), txns.value.slice(), txns.size.slice()];
    const [versionKey, versionValue] = [[...txns.versionKey], [...txns.versionValue]];
    for (const [version, appends] of this.#appends)
      for (const m of appends) {
        if (part.hasElement?.(version) === false) [kind[m], size[m]] = [UNREAD, 0];
        versionKey.push(txns.key[m]);
        value[m] = versionValue.push(txns.versionValue[version]) - 1;
      }
    const copiesByRead = Map.groupBy(this.in(part), (copy) => this.#copies[copy].read);
    const elements: number[] = [];
    for (let m = 0; m < kind.length; m++) {
      if (kind[m] !== LIST) continue;
      const list = this.#listAt(m).map((version) => (this.#appends.has(version) ? -1 : version));
      for (const copy of copiesByRead.get(m) ?? [])
        list[this.#copies[copy].position] = value[this.sources[copy]];
      value[m] = elements.length;
      if (part.hasRead?.(m) === false) kind[m] = UNREAD;
      else for (const version of list) if (version >= 0) elements.push(version);
      size[m] = elements.length - value[m];
    }
    return {
      ...txns,
      kind,
      value,
      size,
      elements: Int32Array.from(elements),
      versions: versionKey.length,
      versionKey: Int32Array.from(versionKey),
      versionValue,
    };
  }

  #listAt(m: number): Int32Array {
    const { elements, value, size } = this.#txns;
    return elements.subarray(value[m], value[m] + size[m]);
  }
}
