import type { Precedence } from '../../checker.ts';
import type { Requirement } from '../../transactions/levels.ts';
import { NOTHING, type Row, type Step } from './plain-history.ts';
import { precedenceOf } from './try-orders.ts';

/**
 * Verifies that a claimed cycle is closed, and that each of its edges follows from the recorded operations. Returns the
 * weakest isolation requirement that the cycle violates according to Adya's definitions, or an error message.
 */
export function classifyCycle(steps: readonly Precedence[], rows: readonly Row[]): Requirement | string {
  for (const [i, { from, to, kind }] of steps.entries()) {
    if (to !== steps[(i + 1) % steps.length]?.from) return 'its cycle does not close';
    const a = rows.find(({ id }) => id === from);
    const b = rows.find(({ id }) => id === to);
    if (!a || !b) return `its cycle contains operation ${a ? to : from}, which is not among its operations`;
    if (!(EDGE_RULES[kind]?.(a, b, rows) ?? false))
      return `the history does not show that operation ${from} precedes operation ${to} (${kind})`;
  }
  const kinds = steps.map(({ kind }) => kind);
  const antiDependencies = kinds.filter((kind) => kind === 'rw').length;
  const adjacent = kinds.some((kind, i) => kind === 'rw' && kinds[(i + 1) % kinds.length] === 'rw');
  return {
    family: kinds.includes('real time') ? 'realtime' : kinds.includes('session') ? 'process' : 'data',
    class:
      antiDependencies === 0
        ? kinds.includes('wr')
          ? 'dirty read'
          : 'dirty write'
        : antiDependencies === 1
          ? 'single'
          : adjacent
            ? 'any'
            : 'fork',
  };
}

type EdgeRule = (a: Row, b: Row, rows: readonly Row[]) => boolean;

const EDGE_RULES: Readonly<Record<string, EdgeRule>> = {
  session: (a, b, rows) => precedenceOf('process', rows)(a, b),
  'real time': (a, b) => a.return < b.call,
  wr: (a, b) => pairs(a, b).some(([write, read]) => isWrite(write) && returned(read, write.value as string)),
  ww: (a, b, rows) =>
    pairs(a, b).some(
      ([first, second]) =>
        isWrite(first) && isWrite(second) && (isFirst(a, first) || isOrdered(first, second, rows)),
    ),
  rw: (a, b, rows) =>
    pairs(a, b).some(([read, write]) => !isWrite(read) && isWrite(write) && readsBefore(read, write, rows)),
};

/** Pairs each step of the transaction `a` with every step of `b` that accesses the same key. */
function pairs(a: Row, b: Row): (readonly [Step, Step])[] {
  return a.steps.flatMap((one) =>
    b.steps.filter(({ key }) => key === one.key).map((other) => [one, other] as const),
  );
}

const isWrite = ({ f }: Step): boolean => f === 'write' || f === 'append';

function returned(read: Step, value: string): boolean {
  return read.f === 'list' ? read.value.includes(value) : read.f === 'read' && read.value === value;
}

/**
 * Returns whether a transaction read the initial value of a register and then wrote to it. Such a transaction must be
 * the register's first writer.
 */
function isFirst({ steps }: Row, { f, key }: Step): boolean {
  const [read] = steps.filter((step) => step.key === key);
  return f === 'write' && read?.f === 'read' && read.value === NOTHING;
}

/**
 * Returns whether the history shows that the write `first` preceded the write `second`. For a list, some read must
 * contain the element of `first` without the element of `second` before it. For a register, the transaction that wrote
 * `second` must have read the value of `first`, directly or indirectly.
 */
function isOrdered(first: Step, second: Step, rows: readonly Row[]): boolean {
  const one = first.value as string;
  const two = second.value as string;
  if (first.f === 'write') return writtenAfter(first.key, one, rows).has(two);
  return rows.some(({ steps }) =>
    steps.some(({ f, key, value }) => {
      if (f !== 'list' || key !== first.key) return false;
      const position = value.indexOf(one);
      return position >= 0 && !value.slice(0, position).includes(two);
    }),
  );
}

/**
 * Returns whether `read` must precede `write`. A read of a list precedes the append of every element that it does not
 * contain. A read of a register precedes the writes that replaced its value, directly or indirectly.
 */
function readsBefore(read: Step, write: Step, rows: readonly Row[]): boolean {
  const written = write.value as string;
  if (read.f === 'list') return !read.value.includes(written);
  if (read.f === 'read' && read.value === written) return false;
  return (
    write.f === 'append' || read.value === NOTHING || writtenAfter(read.key, read.value, rows).has(written)
  );
}

/**
 * Returns the values that transactions wrote to the register `key` after reading `value` from it. The result is
 * transitive: it includes values that were written after a read of another value in the result.
 */
function writtenAfter(key: string, value: string, rows: readonly Row[]): Set<string> {
  const known = new Set([value]);
  for (let size = 0; size < known.size;) {
    size = known.size;
    for (const { steps } of rows) {
      const read = steps.findIndex((step) => step.f === 'read' && step.key === key && known.has(step.value));
      const written = steps.findLast((step) => step.f === 'write' && step.key === key);
      if (read >= 0 && written) known.add(written.value as string);
    }
  }
  known.delete(value);
  return known;
}
