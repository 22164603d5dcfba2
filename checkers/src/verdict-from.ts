import type { Anomaly, Verdict } from './checker.ts';
import type { Key, Operation } from './history.ts';
import { explained, type Words } from './phrase.ts';

/** A verdict explains the first this many anomalies of each kind. {@link Examples} chooses among the others. */
export const EXPLAINED_PER_KIND = 8;
/** The number of equal parts of a history for each of which a verdict has an example. */
const PARTS = 32;

/**
 * Chooses the anomalies that a verdict explains, when the others are only counted. For each kind, these are the first few,
 * and every later one that reaches into a part of the history that has no example of that kind yet. A frequent anomaly
 * therefore hides neither one of another kind nor one that occurs at another time.
 */
export class Examples {
  readonly #length: number;
  readonly #first: number;
  readonly #kinds = new Map<string, { count: number; readonly parts: Set<number> }>();

  /**
   * @param length The number of operations in the history. With `Infinity`, only the first anomalies are chosen.
   * @param first The number of anomalies of each kind that are chosen wherever they are.
   */
  constructor(length: number, first: number = EXPLAINED_PER_KIND) {
    this.#length = length;
    this.#first = first;
  }

  /** Returns whether to explain the next anomaly, given its kind and the ids of its operations. */
  admits(kind: string, operations: readonly number[]): boolean {
    const chosen = this.#kinds.getOrInsertComputed(kind, () => ({ count: 0, parts: new Set() }));
    const { size } = chosen.parts;
    for (const id of operations) chosen.parts.add(Math.floor((PARTS * id) / this.#length));
    return chosen.count++ < this.#first || chosen.parts.size > size;
  }
}

/**
 * Builds the verdict for a property. It is `false` if there are anomalies. Otherwise, it is `unknown` if a `reason`
 * says why anomalies may have been missed, and `true` if not. Only a `false` verdict includes `extents` and
 * `disproves`. By default, `disproves` lists just the checked property.
 */
export function verdictFrom(
  checker: string,
  {
    anomalies = [],
    reason,
    isSuspicious,
    disproves = [checker],
    extents = [],
    unseen,
    facts = {},
    ...rest
  }: Partial<Omit<Verdict, 'checker' | 'valid'>>,
): Verdict {
  const valid = anomalies.length > 0 ? false : reason === undefined || 'unknown';
  return {
    checker,
    valid,
    ...(valid === 'unknown' && { reason }),
    ...(valid === 'unknown' && isSuspicious === true && { isSuspicious }),
    ...(valid === false && disproves.length > 0 && { disproves }),
    anomalies,
    ...(valid === false && extents.length > 0 && { extents }),
    ...(valid !== false && unseen && { unseen }),
    facts,
    ...rest,
  };
}

/** Returns the anomalies that {@link Examples} chooses, grouped by kind. */
export function examplesOf(anomalies: readonly Anomaly[]): Anomaly[] {
  return [...Map.groupBy(anomalies, ({ kind }) => kind).values()].flatMap((each) =>
    examplesAmong(each, ({ operations }) => operations),
  );
}

/** Like {@link examplesOf}, but for findings of one kind that have not been turned into anomalies yet. */
export function examplesAmong<T>(found: readonly T[], operationsOf: (one: T) => readonly number[]): T[] {
  const last = found.flatMap((one) => operationsOf(one)).reduce((a, b) => Math.max(a, b), 0);
  const examples = new Examples(last + 1);
  return found.filter((one) => examples.admits('', operationsOf(one)));
}

/**
 * Builds an anomaly from the operations that show it. All these operations must have the same key. The operation ids in
 * the result are sorted and unique.
 */
export function anomaly(kind: string, operations: readonly Operation[], explanation: Words): Anomaly {
  const [first] = operations;
  return {
    kind,
    ...(first?.key !== undefined && { key: first.key satisfies Key }),
    operations: [...new Set(operations.map(({ id }) => id))].toSorted((a, b) => a - b),
    ...explained(explanation),
  };
}
