import * as fc from 'fast-check';
import { tabulate, type HistoryEvent, type Mark } from 'knossos-js';
import { expect, test } from 'vitest';
import { adviceOn, kindsOfErrors, tallyWrites, type WriteError } from './write-errors.ts';
import { knownAnnotation } from '../record/annotations.ts';

interface Write {
  readonly f: 'add';
  readonly key: string;
  readonly value: number;
  readonly outcome: 'ok' | 'fail' | 'info';
  /** For a write with the outcome `info`, a late response that arrives after all other events. */
  readonly late?: 'ok' | 'fail' | undefined;
  readonly error: string;
}
interface Read {
  readonly f: 'read' | 'take';
  readonly key: string;
  readonly outcome: 'ok' | 'fail' | 'info';
  readonly output: readonly number[];
}

/**
 * Tallies a history in which each operation has its own process. The final phase begins just before the operation at
 * index `final`.
 */
function tallyOf(operations: readonly (Write | Read)[], final: number) {
  const events: (Omit<HistoryEvent, 'index'> | Omit<Mark, 'index'>)[] = [];
  const late: typeof events = [];
  for (const [process, operation] of operations.entries()) {
    if (process === final) events.push({ time: 0, type: 'mark', name: 'phase', what: 'final' });
    const { f, key, outcome } = operation;
    const about = { time: 0, process, f, key };
    const [input, output, error] =
      operation.f === 'add'
        ? [operation.value, undefined, operation.error]
        : [undefined, answerOf(operation), 'down'];
    events.push({ ...about, type: 'invoke', value: input });
    events.push({ ...about, type: outcome, ...(outcome === 'ok' ? { value: output } : { error }) });
    if (operation.f === 'add' && outcome === 'info' && operation.late)
      late.push({ ...about, type: operation.late, ...(operation.late === 'fail' && { error }) });
  }
  const { history, marks: annotations } = tabulate(
    [...events, ...late].map((event, index) => ({ ...event, index }) as HistoryEvent | Mark),
  );
  return tallyWrites(history, annotations.map(knownAnnotation), ['read'], 1000);
}

/** Returns the result of a read. `read` returns the whole object, while `take` returns one element or nothing. */
const answerOf = ({ f, output }: Read): unknown => (f === 'read' ? output : (output[0] ?? null));

const key = fc.constantFrom('a', 'b');
const outcome = fc.constantFrom('ok' as const, 'fail' as const, 'info' as const);
const read = fc.record({
  f: fc.constantFrom('read' as const, 'read' as const, 'take' as const),
  key,
  outcome,
  output: fc.uniqueArray(fc.nat(12), { maxLength: 6 }),
});
const write = fc.record({
  f: fc.constant('add' as const),
  key,
  outcome,
  late: fc.constantFrom(undefined, 'ok' as const, 'fail' as const),
  error: fc.constantFrom('refused', 'closed'),
});

test('each failed write is joined with what was read, as by a search through all operations for each', async () => {
  const operations = fc
    .array(fc.oneof(read, write), { maxLength: 25 })
    .map((all) => all.map((one, value): Write | Read => (one.f === 'add' ? { ...one, value } : one)));
  await fc.assert(
    fc.property(operations, fc.nat(25), (all, final) => {
      const { acknowledged, lost, errors } = tallyOf(all, final);
      const others = all.filter((one) => one.f !== 'add');
      const writes = all.flatMap((one) => {
        if (one.f !== 'add') return [];
        const ended = (one.outcome === 'info' && one.late) || one.outcome;
        const own = others.filter((other) => other.key === one.key);
        const applied = own.some(
          (other) => other.outcome === 'ok' && [answerOf(other)].flat().includes(one.value),
        );
        const wasReadCompletely = all.some(
          (other, i) =>
            i >= final &&
            other.f !== 'add' &&
            other.key === one.key &&
            other.outcome === 'ok' &&
            (other.f === 'read' || answerOf(other) === null),
        );
        const mayBeTaken = own.some((other) => other.f === 'take' && other.outcome === 'info');
        return [{ ...one, ended, applied, absent: !applied && wasReadCompletely && !mayBeTaken }];
      });
      expect(acknowledged).toBe(writes.filter(({ ended }) => ended === 'ok').length);
      expect(lost).toBe(writes.filter(({ ended, absent }) => ended === 'ok' && absent).length);
      const expected = ['refused', 'closed'].flatMap((error) =>
        [true, false].flatMap((notApplied): WriteError[] => {
          const some = writes.filter(
            (one) => one.error === error && one.ended === (notApplied ? 'fail' : 'info'),
          );
          if (some.length === 0) return [];
          const count = (name: 'applied' | 'absent'): number => some.filter((one) => one[name]).length;
          return [
            {
              error,
              notApplied,
              writes: some.length,
              timedOut: 0,
              applied: count('applied'),
              absent: count('absent'),
            },
          ];
        }),
      );
      expect(errors).toHaveLength(expected.length);
      expect(errors).toEqual(expect.arrayContaining(expected));
    }),
  );
});

test('errors are alike without their addresses, nodes, ids and changing numbers, but codes remain', () => {
  const ids = Array.from({ length: 6 }, (_, i) => `entry ${i} was refused`);
  const texts = [
    'connect ECONNREFUSED 10.7.0.1:2379',
    'connect ECONNREFUSED 10.7.0.3:2379',
    'n2 is a backup',
    'session 0x1f00aa2b3c4d expired',
    'status 503',
    'status 500',
    ...ids,
  ];
  expect([...new Set(kindsOfErrors(texts, ['n1', 'n2']).values())]).toEqual([
    'connect ECONNREFUSED …',
    '… is a backup',
    'session … expired',
    'status 503',
    'status 500',
    'entry … was refused',
  ]);
});

test('one write that took effect forbids NotApplied, and only many without effect speak for it', () => {
  const [none, some] = [
    { acknowledged: 1000, lost: 0 },
    { acknowledged: 1000, lost: 20 },
  ];
  const advice = (notApplied: boolean, applied: number, absent: number, timedOut = 0, losses = none) =>
    adviceOn({ error: 'refused', notApplied, timedOut, writes: applied + absent, applied, absent }, losses);
  expect([advice(true, 1, 9999), advice(false, 1, 9999)]).toEqual(['wrong', 'no']);
  expect([advice(true, 0, 300), advice(false, 0, 300), advice(false, 0, 299)]).toEqual([
    'perhaps',
    'perhaps',
    'too few',
  ]);
  expect(advice(false, 0, 5000, 5000)).toBe('no');
  expect(advice(true, 0, 5000, 0, some)).toBe('unclear');
});

test('a timeout is recognized by its duration, whatever the error says', () => {
  const write = (process: number, ms: number, error?: string) => [
    { process, f: 'add', type: 'invoke', value: process, time: 2e9 * process },
    ...(error === undefined
      ? []
      : [{ process, f: 'add', type: 'info', error, time: 2e9 * process + ms * 1e6 }]),
  ];
  const events = [...write(0, 1000, 'too slow'), ...write(1, 3, 'no answer in 1000 ms'), ...write(2, 0)];
  const { history } = tabulate(events.map((event, index) => ({ ...event, index }) as HistoryEvent));
  const { errors } = tallyWrites(history, [], ['read'], 1000);
  expect(errors.map(({ error, timedOut }) => [error, timedOut])).toEqual([
    ['too slow', 1],
    ['no answer in 1000 ms', 0],
    ['no answer', 1],
  ]);
});
