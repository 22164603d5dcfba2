import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Verdict } from '../checker.ts';
import type { CheckerCase } from './checker-cases.ts';
import type { History, HistoryEvent } from '../history.ts';
import { unlimited, runs } from '../linearizable/testing/reference-comparison.ts';
import { eventsOf, withWrongAnswer } from './events.ts';
import { tabulate } from '../history/tabulate.ts';

type Events = readonly HistoryEvent[];

/** A number that is greater than every process id and every value in the generated histories. */
const NEW = 1_000_003;

/** Changes to a history that must not affect its verdict, whether or not the history is valid. */
const neutralChanges: Readonly<Record<string, (events: Events, pick: number) => Events>> = {
  'other clients': (events) => events.map((event) => ({ ...event, process: NEW - event.process })),
  'other keys': (events) =>
    events.map((event) => (event.key === undefined ? event : { ...event, key: `key ${String(event.key)}` })),
  'other values': (events) => events.map((event) => ({ ...event, value: renamed(event.value) })),
  'another clock': (events) => events.map((event) => ({ ...event, time: event.time + 17e9 })),
  'a failed operation': (events, pick) => withSpanningOperation(events, pickCall(events, pick), 'fail'),
  'a crashed read': (events, pick) =>
    withSpanningOperation(events, pickCall(events.filter(isRead), pick), 'info'),
};

/**
 * Replaces every number in a value with a different one. The mapping preserves order, which matters for priority queues
 * and fencing tokens.
 */
function renamed(value: unknown): unknown {
  if (Array.isArray(value) || ArrayBuffer.isView(value)) return Array.from(value as unknown[], renamed);
  return typeof value === 'number' ? 2 * value + 1 : value;
}

/**
 * The test cases in which numbers cannot be replaced with other numbers, because they are counts, times or positions.
 */
const WITH_MEANINGFUL_NUMBERS = new Set([
  'counters, by search',
  'counter bounds',
  'banks',
  'mutual exclusion',
  'membership',
  'placement',
  'logs with offsets',
  'predicates',
]);

/** The names of the read-only operations. */
const READS = new Set(['read', 'get', 'contains']);
const isRead = ({ f }: HistoryEvent): boolean => READS.has(String(f));

function pickCall(events: Events, pick: number): HistoryEvent | undefined {
  const calls = events.filter(({ type }) => type === 'invoke');
  return calls[pick % calls.length];
}

/**
 * Adds a copy of an operation that spans the whole history. A new client invokes it at the start, and it completes at
 * the end.
 */
function withSpanningOperation(
  events: Events,
  call: HistoryEvent | undefined,
  type: 'fail' | 'info',
): Events {
  if (!call) return events;
  const { value: _, ...end } = call;
  const [process, last] = [NEW + 1, events.at(-1) as HistoryEvent];
  return [
    { ...call, process, time: events[0]?.time ?? 0 },
    ...events,
    { ...end, process, time: last.time, type },
  ];
}

function tabulated(events: Events): History {
  return tabulate(events.map((event, index) => ({ ...event, index }))).history;
}

/** Defines tests to verify that irrelevant changes to a history do not change its verdict. */
export function testNeutralChanges(checkerCases: readonly CheckerCase[]): void {
  test.each(checkerCases)(
    '$name: the verdict does not depend on names, times and operations without effect',
    async ({ name, checker, history }) => {
      const changes = Object.keys(neutralChanges).filter(
        (change) => change !== 'other values' || !WITH_MEANINGFUL_NUMBERS.has(name),
      );
      const valid = async (events: Events): Promise<Verdict['valid']> =>
        (await checker.check(tabulated(events), unlimited())).valid;
      await fc.assert(
        fc.property(
          fc.nat(),
          fc.nat(),
          fc.nat(),
          fc.constantFrom(...changes),
          async (seed, pick, other, change) => {
            const answered = eventsOf(history(16, seed));
            for (const events of [answered, withWrongAnswer(answered, pick, other)]) {
              const changed = neutralChanges[change]?.(events, pick);
              const answer = await valid(events);
              expect([change, await valid(changed)]).toEqual([change, answer]);
            }
          },
        ),
        { numRuns: runs(10) },
      );
    },
  );

  test('the histories include valid and invalid ones', async () => {
    const answers = new Set<Verdict['valid']>();
    for (const { checker, history } of checkerCases)
      for (let seed = 1; seed <= 20; seed++) {
        const events = withWrongAnswer(eventsOf(history(16, seed)), seed, 7 * seed);
        answers.add((await checker.check(tabulated(events), unlimited())).valid);
      }
    expect([...answers]).toEqual(expect.arrayContaining([true, false]));
  });

  test.each(checkerCases)(
    '$name: a valid history stays valid without some of its reads',
    async ({ checker, history }) => {
      await fc.assert(
        fc.property(fc.nat(), fc.nat(), async (seed, pick) => {
          const events = eventsOf(history(24, seed));
          const withFewerReads = events.filter((event) => !isRead(event) || (event.process + pick) % 2 === 0);
          expect((await checker.check(tabulated(events), unlimited())).valid).not.toBe(false);
          expect((await checker.check(tabulated(withFewerReads), unlimited())).valid).not.toBe(false);
        }),
        { numRuns: runs(5) },
      );
    },
  );

  test.each(checkerCases.filter(({ name }) => !/consistency models|mutexes, by search/.test(name)))(
    '$name: an operation that the checker does not know is no evidence, unless it failed',
    async ({ checker, history }) => {
      await fc.assert(
        fc.property(
          fc.nat(),
          fc.nat(),
          fc.nat(),
          fc.boolean(),
          fc.constantFrom('compact', '__proto__', 'constructor', 'toString'),
          fc.constantFrom('ok' as const, 'info' as const, 'fail' as const),
          async (seed, pick, at, isWrong, f, type) => {
            const answered = eventsOf(history(16, seed));
            const events = isWrong ? withWrongAnswer(answered, pick, at) : answered;
            const other = { index: 0, process: NEW + 1, f, time: events[at % events.length]?.time ?? 0 };
            const changed = events.toSpliced(
              at % events.length,
              0,
              { ...other, type: 'invoke', value: 'all' },
              { ...other, type },
            );
            const before = (await checker.check(tabulated(events), unlimited())).valid;
            const verdict = await checker.check(tabulated(changed), unlimited());
            if (type === 'fail') expect(verdict.valid).toBe(before);
            else if (before !== false) expect(verdict).toMatchObject({ valid: 'unknown' });
            else expect(verdict.valid).not.toBe(true);
            if (verdict.valid === 'unknown' && type !== 'fail')
              expect(verdict.reason).toContain(`has no operation ${f}`);
          },
        ),
        { numRuns: runs(10) },
      );
    },
  );

  test.each(checkerCases.filter(({ checker }) => checker.isSafety))(
    '$name: nothing later excuses a violation',
    async ({ checker, history }) => {
      await fc.assert(
        fc.property(fc.nat(), fc.nat(), fc.nat(), async (seed, pick, length) => {
          const answered = eventsOf(history(16, seed));
          const events = withOldAnswer(answered, pick);
          const begin = events.slice(0, 1 + (length % events.length));
          const valid = async (some: Events): Promise<Verdict['valid']> =>
            (await checker.check(tabulated(some), unlimited())).valid;
          expect([await valid(begin), await valid(events)]).not.toEqual([false, true]);
        }),
        { numRuns: runs(30) },
      );
    },
  );

  /**
   * Replaces the result of one operation with an earlier result. A later result would not do, because it might be a
   * value that no client had written yet.
   */
  function withOldAnswer(events: Events, pick: number): Events {
    const answered = events.filter(({ type, value }) => type === 'ok' && value !== undefined);
    const target = answered[pick % answered.length];
    const earlier = answered.find(({ f, key }) => f === target?.f && key === target.key);
    return events.map((event) => (event === target ? { ...event, value: earlier?.value } : event));
  }
}
