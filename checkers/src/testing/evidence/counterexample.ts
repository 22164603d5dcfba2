import { NOTHING, type PlainHistory, type Row, type Step } from './plain-history.ts';

/**
 * The operations of an anomaly, adjusted so that they can be checked without the rest of the history:
 *
 * - If a value that was read was written by exactly one other operation, that write is added, at an unknown time.
 * - Elements that other operations appended are removed from the lists that were read. A read is dropped if several
 *   other operations may have written its value.
 * - A read is kept if no operation, or only a failed operation, wrote its value, because nothing can explain it.
 *
 * A legal history remains legal when operations are removed in this way. If the remaining part is illegal, the whole
 * history must therefore be illegal too.
 */
export interface Counterexample {
  /** The adjusted operations in history order, followed by the writes that were added. */
  readonly rows: readonly Row[];
  /** The operations of the anomaly as they were recorded, with their reads unchanged. */
  readonly originalRows: readonly Row[];
  /** Maps each value that was read to the operations that wrote it. The map's keys come from {@link valueId}. */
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

/**
 * Strips an operation that is not part of the anomaly down to its writes of the values in `written`, and marks its time
 * and its process as unknown.
 */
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
