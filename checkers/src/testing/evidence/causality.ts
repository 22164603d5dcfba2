import { precedenceOf } from './try-orders.ts';
import type { Counterexample } from './counterexample.ts';
import { NOTHING, type Row, type Step } from './plain-history.ts';

/** The causal dependencies among the operations of a counterexample. */
export interface Causality {
  /** Whether `a` precedes `b` in the same session. */
  session(a: Row, b: Row): boolean;
  /** Whether `b` read a value that `a` wrote. */
  read(a: Row, b: Row): boolean;
  /** Whether `a` precedes `b` through any chain of session and read dependencies. */
  before(a: Row, b: Row): boolean;
}

/** Computes the causal order of a counterexample. With `ignoresSessions`, only reads create dependencies. */
export function causality({ rows }: Counterexample, ignoresSessions: boolean = false): Causality {
  const session = ignoresSessions ? () => false : precedenceOf('process', rows);
  const read = (a: Row, b: Row): boolean =>
    a !== b && externalReads(b).some(({ step }) => step.value !== NOTHING && wrote(a, step.key, step.value));
  const past = new Map(
    rows.map((row) => [row, new Set(rows.filter((a) => session(a, row) || read(a, row)))]),
  );
  for (let changed = true; changed;) {
    changed = false;
    for (const predecessors of past.values())
      for (const direct of Array.from(predecessors))
        for (const indirect of past.get(direct) ?? []) {
          if (predecessors.has(indirect)) continue;
          predecessors.add(indirect);
          changed = true;
        }
  }
  return { session, read, before: (a, b) => past.get(b)?.has(a) ?? false };
}

/**
 * Returns a transaction's external reads, that is, its reads of registers that it had not yet written itself. Each
 * comes with its index among the transaction's steps.
 */
export function externalReads({
  steps,
}: Row): { readonly step: Step & { value: string }; readonly position: number }[] {
  return steps.flatMap((step, position) =>
    step.f === 'read' && !steps.slice(0, position).some(({ f, key }) => f === 'write' && key === step.key)
      ? [{ step, position }]
      : [],
  );
}

/**
 * Returns whether a transaction wrote `value` to the register `key`. If `value` is omitted, any write to `key` counts.
 */
export function wrote({ steps }: Row, key: string, value?: string): boolean {
  return steps.some(
    (step) => step.f === 'write' && step.key === key && (value === undefined || step.value === value),
  );
}
