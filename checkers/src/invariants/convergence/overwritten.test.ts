import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { History, HistoryEvent, Operation } from '../../history.ts';
import { tabulate } from '../../history/tabulate.ts';
import { onFixedSeed, runs } from '../../linearizable/testing/reference-comparison.ts';
import { checkWithCounterexamples } from '../../testing/check-counterexamples.ts';
import { convergence } from './convergence.ts';

const NODES = ['n1', 'n2'];
const value = fc.constantFrom(null, 1, 2, 3);

interface Step {
  readonly process: number;
  readonly node: string;
  readonly isRead: boolean;
  readonly value: number | null;
  readonly outcome: 'ok' | 'fail' | 'info';
  /** Whether the operation returns only after the next operation has been invoked. */
  readonly overlaps: boolean;
}

const step: fc.Arbitrary<Step> = fc.record({
  process: fc.nat(1),
  node: fc.constantFrom(...NODES),
  isRead: fc.boolean(),
  value,
  outcome: fc.constantFrom('ok', 'ok', 'ok', 'fail', 'info'),
  overlaps: fc.boolean(),
});

/** Describes how to set an object to a value, and what a read of that value returns. */
interface Encoding {
  readonly update: (to: number | null) => { readonly f: string; readonly value?: number };
  readonly output: (of: number | null) => unknown;
}

const REGISTER: Encoding = {
  update: (to) => (to === null ? { f: 'delete' } : { f: 'write', value: to }),
  output: (of) => of,
};
const ELEMENT: Encoding = {
  update: (to) => ({ f: to === null ? 'remove' : 'add', value: 1 }),
  output: (of) => (of === null ? [] : [1]),
};

/** Builds a history from the steps, and appends a final read on each node. All final reads return `last`. */
function historyOf(steps: readonly Step[], last: number | null, { update, output }: Encoding): History {
  const final = NODES.map((node): Step => ({
    process: 0,
    node,
    isRead: true,
    value: last,
    outcome: 'ok',
    overlaps: false,
  }));
  const processes = [0, 1];
  const events = [...steps, ...final].flatMap((one, i) => {
    const process = processes[one.process];
    if (one.outcome === 'info') processes[one.process] += 2;
    const call = one.isRead ? { f: 'read' } : update(one.value);
    const overlaps = one.overlaps && i + 1 < steps.length && steps[i + 1].process !== one.process;
    const result = one.isRead && one.outcome === 'ok' && { value: output(one.value) };
    return [
      { time: 4 * i, type: 'invoke', process, node: one.node, ...call },
      { time: 4 * i + (overlaps ? 6 : 1), type: one.outcome, process, f: call.f, ...result },
    ];
  });
  const ordered = events.toSorted((a, b) => a.time - b.time);
  return tabulate(ordered.map((event, index) => ({ ...event, index }) as HistoryEvent)).history;
}

const valueOf = ({ f, input, output }: Operation): unknown =>
  f === 'remove' ? null : (([f === 'read' ? output : input].flat()[0] as unknown) ?? null);

/**
 * Returns whether every read has a plausible result. A read may return nothing, the value of an update that had already
 * begun, or a value that may have been the object's initial value.
 */
function readsAreExplained(history: History): boolean {
  const updates = [...history].filter(({ f }) => f !== 'read');
  const reads = [...history].filter(({ f, outcome }) => f === 'read' && outcome === 'ok');
  const isEarly = (read: Operation): boolean =>
    !updates.some((update) => update.outcome === 'ok' && update.return < read.call);
  return reads.every((read) => {
    const writes = updates.filter((update) => valueOf(update) === valueOf(read));
    if (valueOf(read) === null) return true;
    return writes.length === 0
      ? reads.some((other) => valueOf(other) === valueOf(read) && isEarly(other))
      : writes.some((write) => write.outcome !== 'fail' && write.call < read.return);
  });
}

/** Returns whether `last` is a possible final value of the object, by comparing every pair of operations. */
function mayEndWith(history: History, last: number | null): boolean {
  const all = [...history];
  const updates = all.filter(({ f, outcome }) => f !== 'read' && outcome !== 'fail');
  const writes = updates.filter((update) => valueOf(update) === last);
  const others = updates.filter((update) => update.outcome === 'ok' && valueOf(update) !== last);
  const follows = (update: Operation, earlier: Operation): boolean =>
    earlier.outcome === 'ok' && earlier.node === update.node && earlier.return < update.call;
  const hasRead = (update: Operation): boolean =>
    all.some(
      (one) =>
        one.f === 'read' && one.process === update.process && follows(update, one) && valueOf(one) === last,
    );
  const isUnique = writes.length === 1 && last !== null;
  return (
    (last === null && others.length === 0) ||
    writes.some((write) => !others.some((other) => follows(other, write) || (isUnique && hasRead(other))))
  );
}

test.each([
  ['a register', REGISTER, (of: number | null) => of],
  ['an element of a set', ELEMENT, (of: number | null) => of && 1],
])(
  '%s may end with exactly the values that no update has replaced after seeing them',
  async (_, encoding, narrow) => {
    const verdicts = new Set<unknown>();
    await fc.assert(
      fc.property(fc.array(step, { minLength: 2, maxLength: 9 }), value, (drawn, last) => {
        fc.pre(drawn.some(({ isRead, outcome }) => !isRead && outcome !== 'fail'));
        const steps = drawn.map((one) => ({ ...one, value: narrow(one.value) }));
        const history = historyOf(steps, narrow(last), encoding);
        const { valid } = checkWithCounterexamples(convergence(), history);
        expect(valid).toBe(mayEndWith(history, narrow(last)) && readsAreExplained(history));
        verdicts.add(valid);
      }),
      { numRuns: runs(400) },
    );
    onFixedSeed(() => {
      expect(verdicts.size).toBe(2);
    });
  },
);
