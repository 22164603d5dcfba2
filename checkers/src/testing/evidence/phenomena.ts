import type { AnomalyClass } from '../../transactions/levels.ts';
import { valueId, type Counterexample } from './counterexample.ts';
import { NOTHING, type Row, type Step } from './plain-history.ts';

/**
 * Returns the classes of anomaly that can be detected without determining an order of the transactions. The definitions
 * follow the literature.
 */
export function phenomena(example: Counterexample): ReadonlySet<AnomalyClass> {
  const found = new Set<AnomalyClass>();
  const report = (kind: AnomalyClass): void => void found.add(kind);
  const lists = new Map<string, (readonly string[])[]>();
  for (const row of example.originalRows) {
    checkOwnReads(row, report);
    for (const step of row.steps) {
      if (step.f !== 'read' && step.f !== 'list') continue;
      const values = step.f === 'list' ? step.value : step.value === NOTHING ? [] : [step.value];
      for (const value of values) checkWriters(example, step, value, report);
      checkIntermediate(example, row, step, report);
      if (step.f === 'list') {
        if (
          values.some((value, position) => values.indexOf(value) < position && isUnique(example, step, value))
        )
          report('dirty write');
        checkAppendOrder(example, step, report);
        for (const other of lists.get(step.key) ?? [])
          if (!isPrefix(other, values) && !isPrefix(values, other)) report('dirty read');
        lists.set(step.key, [...(lists.get(step.key) ?? []), values]);
      }
    }
  }
  return found;
}

/**
 * Returns whether two transactions read the same version and both replaced it. Causal consistency alone does not forbid
 * such a lost update.
 */
export function hasLostUpdate(example: Counterexample): boolean {
  const updated = new Map<string, number>();
  for (const row of example.originalRows)
    for (const i of row.steps.keys()) {
      const state = replaced(example, row, i);
      if (state === undefined) continue;
      if ((updated.get(state) ?? row.id) !== row.id) return true;
      updated.set(state, row.id);
    }
  return false;
}

/**
 * Returns whether a transaction saw only some of another transaction's appends. That is the case if one of its reads
 * ends in such an append, while another of its reads is missing one. With `thereafter`, the incomplete read must be the
 * later of the two.
 */
export function missesObservedAppend(
  { originalRows, writers }: Counterexample,
  thereafter: boolean,
): boolean {
  return originalRows.some(({ id, steps }) =>
    steps.some((seen, i) => {
      if (seen.f !== 'list') return false;
      const writersOf = (value: string): readonly Row[] => writers.get(valueId(seen.key, value)) ?? [];
      const last = seen.value.findLast((value) => !writersOf(value).some((row) => row.id === id));
      const [writer, ...more] = last === undefined ? [] : writersOf(last);
      if (!writer || more.length > 0 || writer.outcome === 'fail') return false;
      return writer.steps.some(
        ({ f, key, value }) =>
          f === 'append' &&
          steps.some(
            (read, j) =>
              read.f === 'list' && read.key === key && !read.value.includes(value) && (j > i || !thereafter),
          ),
      );
    }),
  );
}

type Report = (kind: AnomalyClass) => void;

const isWrite = ({ f }: Step): boolean => f === 'write' || f === 'append';

/**
 * Returns the version that step `i` of the transaction read, provided that other transactions created this version and
 * this transaction later overwrote it. Otherwise returns `undefined`.
 */
function replaced(example: Counterexample, { id, steps }: Row, i: number): string | undefined {
  const step = steps[i];
  if (isWrite(step)) return undefined;
  const own = (value: string): boolean =>
    (example.writers.get(valueId(step.key, value)) ?? []).some((row) => row.id === id);
  const writes = (some: readonly Step[]): boolean =>
    some.some((other) => other.key === step.key && isWrite(other));
  if (step.f === 'list') {
    const previousRead = step.value.slice(0, step.value.findLastIndex((value) => !own(value)) + 1);
    const unique = previousRead.every((value) => isUnique(example, step, value));
    return unique && writes(steps.slice(i + 1)) ? valueId(step.key, previousRead.join(' ')) : undefined;
  }
  const unique = step.f === 'read' && (step.value === NOTHING || isUnique(example, step, step.value));
  return unique && !writes(steps.slice(0, i)) && writes(steps) ? valueId(step.key, step.value) : undefined;
}

/** Returns whether at most one operation wrote the value, in which case the value identifies a single version. */
function isUnique({ writers }: Counterexample, { key }: Step, value: string): boolean {
  return (writers.get(valueId(key, value)) ?? []).length <= 1;
}

/** Reports a read if its value was never written, or was written only by failed transactions. */
function checkWriters({ writers }: Counterexample, step: Step, value: string, report: Report): void {
  const by = writers.get(valueId(step.key, value)) ?? [];
  if (by.length === 0) report('dirty write');
  else if (by.every(({ outcome }) => outcome === 'fail')) report('dirty read');
}

/** Reports an intermediate read: the value has only one writer, which overwrote it within the same transaction. */
function checkIntermediate({ writers }: Counterexample, row: Row, step: Step, report: Report): void {
  const own = (element: string): boolean =>
    (writers.get(valueId(step.key, element)) ?? []).some(({ id }) => id === row.id);
  const value = step.f === 'list' ? step.value.findLast((element) => !own(element)) : step.value;
  if (value === undefined || value === NOTHING) return;
  const [writer, ...more] = writers.get(valueId(step.key, value)) ?? [];
  if (!writer || more.length > 0 || writer.id === row.id) return;
  const last = writer.steps.findLast((other) => other.key === step.key && isWrite(other));
  if (last?.value !== value) report('dirty read');
}

/**
 * Reports a read of a list in which one transaction's appends are out of order, or in which a transaction's later
 * append appears without its earlier one.
 */
function checkAppendOrder(
  example: Counterexample,
  list: Step & { readonly f: 'list' },
  report: Report,
): void {
  for (const { steps, outcome } of example.originalRows) {
    if (outcome === 'fail') continue;
    let before = -1;
    let missing = false;
    for (const { f, key, value } of steps) {
      if (f !== 'append' || key !== list.key || !isUnique(example, list, value)) continue;
      const position = list.value.indexOf(value);
      if (position >= 0 && (missing || position < before)) report('dirty write');
      if (position < 0) missing = true;
      else before = position;
    }
  }
}

/**
 * Reports a read that contradicts the transaction's earlier steps on the same key, or that returns a value which the
 * transaction writes only later.
 */
function checkOwnReads({ steps }: Row, report: Report): void {
  steps.forEach((step, i) => {
    if (isWrite(step)) return;
    const later = steps.slice(i + 1);
    const lastRead = step.f === 'list' ? step.value.at(-1) : step.value;
    if (later.some((other) => isWrite(other) && other.key === step.key && other.value === lastRead))
      report('dirty write');
    const before = steps.slice(0, i).filter(({ key }) => key === step.key);
    const previousRead = before.findLast(({ f }) => f !== 'append');
    if (step.f !== 'list') {
      const previousWrite = before.findLast(({ f }) => f === 'write');
      if (previousWrite && previousWrite.value !== step.value) report('dirty write');
      else if (previousRead && previousRead.value !== step.value) report('fractured');
      return;
    }
    const own = before
      .slice(previousRead ? before.indexOf(previousRead) + 1 : 0)
      .map(({ value }) => value as string);
    const others = step.value.length - own.length;
    const appended = before.flatMap(({ f, value }) => (f === 'append' ? [value] : []));
    if (!isSameList(appended, appended.length === 0 ? [] : step.value.slice(-appended.length)))
      report('dirty write');
    if (others < 0 || own.some((element, j) => step.value[others + j] !== element)) report('dirty write');
    else if (
      previousRead &&
      !isSameList(
        previousRead.f === 'list' ? previousRead.value : [],
        step.value.slice(0, Math.max(0, others)),
      )
    )
      report('fractured');
  });
}

function isPrefix(short: readonly string[], long: readonly string[]): boolean {
  return short.length <= long.length && short.every((element, i) => element === long[i]);
}

function isSameList(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && isPrefix(a, b);
}
