import { NOTHING, type PlainHistory, type Row, type Step } from './plain-history.ts';

/**
 * The operations of an anomaly, with the information from the rest of the history that their reads depend on:
 *
 * - If exactly one other operation wrote a value that was read, its write is added, at an unknown time.
 * - Elements that other operations appended are removed from the lists that were read. A read of a value that
 *   several other operations may have written is dropped.
 * - A value that no operation wrote, or only a failed one, stays: nothing explains it.
 *
 * A legal history remains legal when other operations are removed in this way. An illegal part therefore
 * proves that the whole history is illegal.
 */
export interface Counterexample {
  /** In the order of the history, followed by the added writes. */
  readonly rows: readonly Row[];
  /** The operations without any change to their reads. */
  readonly originalRows: readonly Row[];
  /** The operations that wrote each value that was read, by {@link valueId}. */
  readonly writers: ReadonlyMap<string, readonly Row[]>;
}

export function counterexampleOf(history: PlainHistory, ids: readonly number[]): Counterexample | string {
  const selected = new Set(ids);
  const writers = new Map<string, Row[]>();
  for (const id of selected) {
    const row = history.row(id);
    if (!row) return `there is no operation ${id}`;
    for (const step of row.steps)
      if (step.f === 'read' && step.value !== NOTHING) writers.set(valueId(step.key, step.value), []);
      else if (step.f === 'list')
        for (const element of step.value) writers.set(valueId(step.key, element), []);
  }
  const original: Row[] = [];
  for (const row of history.rows()) {
    for (const { f, key, value } of row.steps)
      if (f === 'write' || f === 'append') writers.get(valueId(key, value))?.push(row);
    if (selected.has(row.id)) original.push(row);
  }
  const possibleWriters = (key: string, value: string): readonly Row[] =>
    (writers.get(valueId(key, value)) ?? []).filter(({ outcome }) => outcome !== 'fail');
  const others = new Map<number, Set<string>>();
  const adjust = (step: Step): Step[] => {
    if (step.f === 'list') {
      const value = step.value.filter((element) =>
        possibleWriters(step.key, element).every(({ id }) => selected.has(id)),
      );
      return [{ ...step, value }];
    }
    if (step.f !== 'read' || step.value === NOTHING) return [step];
    const candidates = possibleWriters(step.key, step.value);
    const [other] = candidates.filter(({ id }) => !selected.has(id));
    if (!other) return [step];
    if (candidates.length > 1) return [];
    others.set(other.id, (others.get(other.id) ?? new Set()).add(valueId(step.key, step.value)));
    return [step];
  };
  const rows = original.map((row) => ({ ...row, steps: row.steps.flatMap(adjust) }));
  return {
    rows: [
      ...rows,
      ...[...others].map(([id, written]) => writeAtUnknownTime(history.row(id) as Row, written)),
    ],
    originalRows: original,
    writers,
  };
}

/** The writes of an operation outside the anomaly, at an unknown time, by an unknown process. */
function writeAtUnknownTime({ id, steps }: Row, written: ReadonlySet<string>): Row {
  return {
    id,
    process: Number.NaN,
    outcome: 'info',
    call: -Infinity,
    return: Infinity,
    steps: steps.filter(({ f, key, value }) => f === 'write' && written.has(valueId(key, value))),
  };
}

export function valueId(key: string, value: string): string {
  return `${key} ${value}`;
}
