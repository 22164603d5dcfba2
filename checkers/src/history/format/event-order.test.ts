import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { HistoryEvent, Operation } from '../../history.ts';
import { runs } from '../../linearizable/testing/reference-comparison.ts';
import { eventsOf } from '../../testing/events.ts';
import { registerHistory } from '../../testing/register-history.ts';
import { readHistory } from './read-history.ts';

/** Generates the events of a correct register, all at different times. Some operations have an unknown outcome. */
const events: fc.Arbitrary<readonly HistoryEvent[]> = fc.nat(1e6).map((seed) => {
  const { history } = registerHistory({ operations: 12, clients: 4, seed, crashed: 0.1 });
  return eventsOf(history).map((event, index) => ({ ...event, index, time: 1000 * (index + 1) }));
});

const without = (event: HistoryEvent, name: 'index' | 'time'): object => ({ ...event, [name]: undefined });

/** For each format that `readHistory` supports, a function that writes events in that format. */
const formats: Readonly<Record<string, (events: readonly object[]) => string>> = {
  jsonl: (all) => all.map((event) => `${JSON.stringify(event)}\n`).join(''),
  'jepsen-json': (all) => JSON.stringify(all),
  edn: (all) =>
    all
      .map((event) => {
        const fields = Object.entries(event).filter(([, value]) => value !== undefined);
        const print = (name: string, value: unknown): string =>
          name === 'type' || name === 'f'
            ? `:${String(value)}`
            : JSON.stringify(value).replace('null', 'nil');
        return `{${fields.map(([name, value]) => `:${name} ${print(name, value)}`).join(', ')}}\n`;
      })
      .join(''),
};

const operationsIn = (text: string): object[] => {
  const { history } = readHistory(text);
  // We ignore the event indexes of calls and returns, because some formats use line numbers as indexes.
  return Array.from(history, (operation) => ({ ...operation, call: undefined, return: undefined }));
};

test.each(Object.entries(formats))(
  '%s: any order of the lines is the same history if events are numbered',
  async (_, print) => {
    await fc.assert(
      fc.property(
        events.chain((all) =>
          fc.tuple(fc.constant(all), fc.shuffledSubarray([...all], { minLength: all.length })),
        ),
        ([all, shuffled]) => {
          expect(operationsIn(print(shuffled))).toEqual(operationsIn(print(all)));
        },
      ),
      { numRuns: runs(50) },
    );
  },
);

test.each(Object.entries(formats))(
  '%s: times order the logs of several clients, and a log with the newest event first',
  async (_, print) => {
    await fc.assert(
      fc.property(events, (all) => {
        const unnumbered = all.map((event) => without(event, 'index'));
        const expected = operationsIn(print(unnumbered));
        const grouped = all.toSorted((a, b) => a.process - b.process);
        expect(operationsIn(print(grouped.map((event) => without(event, 'index'))))).toEqual(expected);
        expect(operationsIn(print(unnumbered.toReversed()))).toEqual(expected);
      }),
      { numRuns: runs(50) },
    );
  },
);

/** Lists every pair of operations in which the first returned before the second was called. */
function precedencesIn(text: string): string[] {
  const operations = [...readHistory(text).history];
  const name = ({ process, callTime }: Operation): string => `${process} at ${callTime}`;
  return operations
    .flatMap((a) => operations.filter((b) => a.return < b.call).map((b) => `${name(a)} before ${name(b)}`))
    .toSorted();
}

/** Reorders events so that each call directly precedes its completion, with the operations in order of completion. */
const together = (all: readonly HistoryEvent[]): HistoryEvent[] =>
  all.flatMap((end, i) =>
    end.type === 'invoke' ? [] : [all.slice(0, i).findLast(({ process }) => process === end.process)!, end],
  );

test.each(Object.entries(formats))(
  '%s: times order a log in which each call was written with its return, also if its lines are numbered',
  async (_, print) => {
    await fc.assert(
      fc.property(events, fc.boolean(), (all, isNumbered) => {
        const logged = together(all).map((event, index) => ({
          ...event,
          index: isNumbered ? index : undefined,
        }));
        const ended = all.filter((event) => together(all).includes(event));
        expect(precedencesIn(print(logged))).toEqual(precedencesIn(print(ended)));
      }),
      { numRuns: runs(50) },
    );
  },
);

test('in such a log, operations of different clients overlap if a coarse clock cannot order them', () => {
  const lines = [
    [0, 2, 3],
    [1, 1, 3],
    [2, 3, 3],
    [2, 3, 4],
  ].flatMap(([process, call, end]) => [event(process, 'invoke', call), event(process, 'ok', end)]);
  const { history } = readHistory(formats['jsonl'](lines));
  const [, , third, fourth] = [...history];
  expect([...history].filter((each) => each.return < third.call)).toEqual([]);
  expect([third.process, fourth.process, third.return < fourth.call]).toEqual([2, 2, true]);
});

const event = (process: number, type: string, time: number, more: object = {}): object => ({
  process,
  type,
  f: 'read',
  time,
  ...more,
});

test.each(Object.entries(formats))('%s: lines remain in order if times go back a little', (_, print) => {
  const text = print([
    event(0, 'invoke', 1000),
    event(0, 'ok', 2000),
    event(1, 'invoke', 1990),
    event(0, 'invoke', 3000),
    event(1, 'ok', 4000),
  ]);
  const { history } = readHistory(text);
  expect(history.call[1] > history.return[0]).toBe(true);
});

test.each(Object.entries(formats))('%s: several runs in one file are rejected with the line', (_, print) => {
  const run = [
    event(0, 'invoke', 1000),
    event(0, 'ok', 2000),
    event(1, 'invoke', 3000),
    event(1, 'ok', 4000),
  ];
  const numbered = run.map((each, index) => ({ index, ...each }));
  expect(() => readHistory(print([...numbered, ...numbered]))).toThrow(
    /:[15]:.*every call to have a unique index.*check each one separately/,
  );
  expect(() => readHistory(print([...run, ...run]))).toThrow(/:[15]:.*events in chronological order/);
});

test('the times that a logger wrote show that lines are not in order', () => {
  const line = (second: number, process: number, type: string): string =>
    `2026-02-11 08:00:0${second},000{GMT}\tINFO\t[jepsen worker ${process}] jepsen.util: ${process}\t:${type}\t:read\tnil\n`;
  const [first, second] = [line(1, 0, 'invoke') + line(2, 0, 'ok'), line(3, 1, 'invoke') + line(4, 1, 'ok')];
  expect(operationsIn(second + first)).toEqual(operationsIn(first + second));
  expect(() => readHistory(second + first + first)).toThrow('events in chronological order');
});
