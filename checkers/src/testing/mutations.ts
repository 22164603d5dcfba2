import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Checker, Verdict } from '../checker.ts';
import { objectHistory, type SimulatedObject } from './object-history.ts';
import type { History, HistoryEvent, Key } from '../history.ts';
import { onFixedSeed, runs, unlimited } from '../linearizable/testing/reference-comparison.ts';
import { tabulate } from '../history/tabulate.ts';
import type { ClientLoad } from './client-history.ts';

/**
 * A completed operation to add to a history. It is performed by a new client that does not appear in the original
 * history. `client` selects one of several new clients, and defaults to the first.
 */
export interface AddedOperation {
  readonly f: string;
  readonly input?: unknown;
  readonly output?: unknown;
  readonly key?: Key | undefined;
  readonly client?: number;
  readonly node?: string;
}

/**
 * Operations to add, in sequence, before or after a valid history in order to create a violation. The incorrect
 * operation is the first in `before`, or the last in `after` if `before` is empty.
 */
interface Injection {
  readonly before?: readonly AddedOperation[];
  readonly after?: readonly AddedOperation[];
  /** True if the checker may blame any of the added operations. */
  readonly either?: true;
}

/** Data from the valid history that is used to construct a violation. It is chosen at random for each test case. */
interface Sample {
  readonly key: Key | undefined;
  /**
   * Returns the input of a completed operation named `f`, or `undefined` if there is none. The generated histories use
   * each input only once.
   */
  input(f: string): unknown;
  /** Returns the output of a completed operation named `f`. */
  output(f: string): unknown;
}

export interface Row {
  readonly name: string;
  readonly checker: Checker;
  readonly history: (seed: number) => History;
  /**
   * Functions that construct violations, keyed by their descriptions. A function returns `undefined` if the history
   * does not contain the data that it needs.
   */
  readonly injections: Readonly<Record<string, (truth: Sample) => Injection | undefined>>;
}

/** A number that is greater than every value in the generated histories. */
export const NEW = 1_000_001;
export const NEWER = 1_000_002;
export const OPERATIONS = 60;

export const load = (seed: number): ClientLoad => ({ operations: OPERATIONS, clients: 4, seed });
export const object =
  (make: (operations: number) => SimulatedObject, nodes = 0): ((seed: number) => History) =>
  (seed: number): History =>
    objectHistory({ ...load(seed), operations: 2 * OPERATIONS, nodes }, make(2 * OPERATIONS));
/**
 * Defines tests that add violations to valid histories, and verify that each checker detects the violation and blames
 * the right operations.
 */
export function testViolations(rows: readonly Row[]): void {
  test.each(
    rows.flatMap(({ injections, ...row }) =>
      Object.entries(injections).map(([kind, injection]) => ({ ...row, kind, injection })),
    ),
  )(
    '$name: a violation is detected and shown: $kind',
    async ({ checker, history: makeHistory, injection }) => {
      let injected = 0;
      await fc.assert(
        fc.property(fc.nat(), fc.nat(), (seed, pick) => {
          const valid = makeHistory(seed);
          // The verdict may be unknown if the history is too short, but it must not be a violation.
          expect((checker.check(valid, unlimited()) as Verdict).valid).not.toBe(false);
          const added = injection(sampleOf(valid, pick));
          if (added === undefined) return;
          injected++;
          const { history, suspects } = inject(valid, added);
          const verdict = checker.check(history, unlimited()) as Verdict;
          expect(verdict.valid).toBe(false);
          const shown = verdict.anomalies.flatMap(({ operations }) => operations);
          expect(shown.filter((id) => suspects.includes(id))).not.toEqual([]);
          expect(verdict.extents).not.toEqual([]);
          // Only one violation was added, so if the checker reports a lower bound on the number of affected operations,
          // that bound must not exceed 1.
          for (const { affected, total, atLeast } of verdict.extents ?? [])
            expect(affected).toBeLessThanOrEqual(atLeast ? 1 : total);
        }),
        { numRuns: runs(10) },
      );
      onFixedSeed(() => {
        expect(injected).toBeGreaterThan(0);
      });
    },
  );
}

function sampleOf(history: History, pick: number): Sample {
  const completed = (f: string): { input?: unknown; output?: unknown } | undefined => {
    const all = [...history].filter(
      (op) => op.f === f && op.outcome === 'ok' && (op.output ?? op.input ?? null) !== null,
    );
    return all[pick % all.length];
  };
  return {
    key: history.keys[0],
    input: (f) => completed(f)?.input,
    output: (f) => completed(f)?.output,
  };
}

type EventWithoutIndex = Omit<HistoryEvent, 'index'>;

/**
 * Adds the operations before or after the valid history. Returns the new history and the ids of the operations that the
 * checker may blame.
 */
function inject(
  valid: History,
  { before = [], after = [], either }: Injection,
): { history: History; suspects: readonly number[] } {
  const shift = 2e6 * (before.length + 1);
  const validEvents = [...valid].flatMap((op) => {
    const { process, f, key, node } = op;
    const eventAt = (
      at: number,
      time: number,
      type: HistoryEvent['type'],
      value: unknown,
    ): { at: number; event: EventWithoutIndex } => {
      const about = { process, f, key, node };
      return { at, event: { ...about, time: time + shift, type, ...(value !== undefined && { value }) } };
    };
    const call = eventAt(op.call, op.callTime, 'invoke', op.input);
    return Number.isFinite(op.return)
      ? [call, eventAt(op.return, op.returnTime, op.outcome, op.output)]
      : [call];
  });
  validEvents.sort((a, b) => a.at - b.at);
  const end = Math.max(...validEvents.map(({ event }) => event.time));
  const addedEvents = (operations: readonly AddedOperation[], from: number): EventWithoutIndex[] =>
    operations.flatMap(({ f, input, output, key, node, client = 0 }, i) => {
      const process = NEW + client;
      const common = { process, f, key, node };
      const time = from + 2e6 * i;
      return [
        { ...common, time, type: 'invoke', ...(input !== undefined && { value: input }) },
        { ...common, time: time + 1e6, type: 'ok', ...(output !== undefined && { value: output }) },
      ];
    });
  const events = [
    ...addedEvents(before, 0),
    ...validEvents.map(({ event }) => event),
    ...addedEvents(after, end + 1e6),
  ].map((event, index) => ({ ...event, index }));
  const { history } = tabulate(events);
  if (before.length > 0) return { history, suspects: [0] };
  const last = history.length - 1;
  return { history, suspects: either ? after.map((_, i) => last - i) : [last] };
}
