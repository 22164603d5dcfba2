import * as fc from 'fast-check';
import { check, tabulate, type History, type HistoryEvent, type Verdict } from 'knossos-js';
import { describe, expect, test } from 'vitest';
import { runs, unlimited } from '../../../checkers/src/linearizable/testing/reference-comparison.ts';
import { historyFromPicture } from '../../../checkers/src/testing/history-from-picture.ts';
import { assertNoAccusation } from '../../../checkers/src/testing/unexpected-forms.ts';
import { isExplained } from './testing/brute-force.ts';
import type { Beginning, WatchEvent } from './watchers.ts';
import { watches, type WatchesOptions } from './watches.ts';

const judge = (history: History, options: WatchesOptions = {}): Promise<Verdict> =>
  check(history, watches(options));

type Mistake = 'none' | 'skip' | 'repeat' | 'swap' | 'invent';

/**
 * Generates histories in which update i takes effect at time 10 × i. The update is invoked up to `overlap` before that
 * time, and returns up to `overlap` after it. All watchers receive a final write to z.
 */
const histories = (
  overlap: number,
  outcomes: readonly ('ok' | 'info' | 'fail')[],
  begins: Beginning = 'entries',
) =>
  fc
    .record({
      updates: fc.array(
        fc.record({
          key: fc.constantFrom('x', 'y'),
          f: fc.constantFrom('write', 'write', 'delete'),
          before: fc.nat(overlap),
          after: fc.nat(overlap),
          outcome: fc.constantFrom(...outcomes),
          isApplied: fc.boolean(),
        }),
        { minLength: 2, maxLength: 6 },
      ),
      watchers: fc.array(
        fc.record({
          start: fc.nat(3),
          delay: fc.nat(3),
          cut: fc.nat(4),
          mistake: fc.constantFrom<Mistake>('none', 'none', 'skip', 'repeat', 'swap', 'invent'),
          at: fc.nat(3),
        }),
        { minLength: 1, maxLength: 2 },
      ),
    })
    .map(({ updates, watchers }) => {
      const events: Omit<HistoryEvent, 'index'>[] = [];
      const add = (
        call: number,
        end: number,
        common: object,
        type: string,
        input?: unknown,
        output?: unknown,
      ) =>
        events.push(
          { ...common, time: call, type: 'invoke', value: input } as HistoryEvent,
          { ...common, time: end, type, value: output } as HistoryEvent,
        );
      const changes = updates.map(({ key, f, before, after, outcome, isApplied }, i): WatchEvent[] => {
        add(
          10 * i - 1 - before,
          10 * i + 1 + after,
          { process: 10 + i, f, key },
          outcome,
          f === 'write' ? i : undefined,
        );
        return outcome === 'ok' || (outcome === 'info' && isApplied) ? [[key, f === 'write' ? i : null]] : [];
      });
      add(90, 91, { process: 9, f: 'write', key: 'z' }, 'ok', 9);
      for (const [process, { start, delay, cut, mistake, at }] of watchers.entries()) {
        const later = withMistake(changes.slice(start).flat(), mistake, at);
        const began = 10 * (start + delay) - 5;
        const answers: (readonly WatchEvent[])[] = [
          begins === 'now' ? [] : changes.slice(0, start).flat(),
          later.slice(0, cut),
          [...later.slice(cut), ['z', 9]],
        ];
        for (const [i, answer] of answers.entries()) {
          const time = i === 0 ? began : 100 * i;
          add(
            time,
            time + 0.5,
            { process, f: 'watch' },
            'ok',
            undefined,
            i === 0 ? [...new Map(answer)] : answer,
          );
        }
      }
      const inOrder = events.toSorted((a, b) => a.time - b.time);
      return inOrder.map((event, index) => ({ ...event, index, time: Math.round((event.time + 100) * 1e6) }));
    });

function withMistake(events: readonly WatchEvent[], mistake: Mistake, at: number): readonly WatchEvent[] {
  if (mistake === 'skip') return events.toSpliced(at, 1);
  if (mistake === 'repeat') return events.toSpliced(at + 2, 0, ...events.slice(at, at + 2));
  if (mistake === 'swap') return events.toSpliced(at, 2, ...events.slice(at, at + 2).toReversed());
  return mistake === 'invent' ? events.toSpliced(at, 0, ['x', at % 2 === 0 ? null : at]) : events;
}

describe.each(['all', 'coalesced'] as const)('with %s events', (events) => {
  test.each(['entries', 'now'] as const)(
    'a history that some order explains is never reported as a violation: begins=%s',
    async (begins) => {
      await fc.assert(
        fc.property(histories(25, ['ok', 'ok', 'ok', 'info', 'fail'], begins), async (recorded) => {
          const { history } = tabulate(recorded);
          const { valid } = await judge(history, { events, begins });
          expect(valid === false && isExplained(history, events, begins)).toBe(false);
        }),
        { numRuns: runs(200) },
      );
    },
  );

  test('if updates do not overlap, every history that no order explains is a violation', async () => {
    await fc.assert(
      fc.property(histories(0, ['ok', 'ok', 'ok', 'fail']), async (recorded) => {
        const { history } = tabulate(recorded);
        const { valid } = await judge(history, { events });
        expect(valid !== false).toBe(isExplained(history, events));
      }),
      { numRuns: runs(200) },
    );
  });
});

test('a history that breaks the guarantee of concurrent replicas also breaks that of coalesced events', async () => {
  await fc.assert(
    fc.property(histories(25, ['ok', 'info', 'fail']), async (recorded) => {
      const { history } = tabulate(recorded);
      const { valid } = await judge(history, { events: 'concurrent' });
      expect(valid === false && isExplained(history, 'coalesced')).toBe(false);
    }),
    { numRuns: runs(200) },
  );
});

/**
 * Checks a history diagram under each of the three delivery guarantees, and returns the kind of anomaly found for each.
 */
async function kindsOf(picture: string, begins?: Beginning): Promise<readonly (string | undefined)[]> {
  const history = historyFromPicture(picture);
  const promises = ['all', 'coalesced', 'concurrent'] as const;
  const verdicts = await Promise.all(promises.map((events) => judge(history, { events, begins })));
  return verdicts.map(({ anomalies }) => anomalies[0]?.kind);
}

test.each([
  [
    'watchers receive concurrent writes in opposite orders',
    `n1 |─ x: write 1 ─|
     n2 |─ x: write 2 ─|
     n1 |─ watch → [] ─|       |─ watch → [["x",1],["x",2]] ─|
     n2 |─ watch → [] ─|       |─ watch → [["x",2],["x",1]] ─|`,
    ['watchers disagree', 'watchers disagree', undefined],
  ],
  [
    'only one watcher receives a write of unknown outcome',
    `n1 |─ x: write 1 ─| |─ x: write 2 ─?
     n2                  |─ x: write 3 ─|
     n1 |─ watch → [] ─|                  |─ watch → [["x",1],["x",2],["x",3]] ─|
     n2 |─ watch → [] ─|                  |─ watch → [["x",1],["x",3]] ─|`,
    ['watchers disagree', undefined, undefined],
  ],
  [
    'a later write at another node is lost',
    `n1 |─ x: write 1 ─|
     n2                  |─ x: write 2 ─|
     n1 |─ watch → [] ─|                  |─ watch → [["x",1]] ─| |─ x: read → 1 ─| |─ watch → [] ─|`,
    ['skipped event', 'skipped event', undefined],
  ],
  [
    'a later write of unknown outcome is lost',
    `n1 |─ x: write 1 ─|
     n2                  |─ x: write 2 ─?
     n1 |─ watch → [] ─|                  |─ watch → [["x",1]] ─| |─ x: read → 1 ─| |─ watch → [] ─|`,
    [undefined, undefined, undefined],
  ],
  [
    'a value returns',
    `n1 |─ x: write 1 ─|
     n2 |─ x: write 2 ─| |─ x: delete ─|
     n1 |─ watch → [] ─|                  |─ watch → [["x",1],["x",2],["x",1]] ─|`,
    ['repeated event', 'repeated event', undefined],
  ],
  [
    'writes at one node arrive in the opposite order',
    `n1 |─ x: write 1 ─| |─ x: write 2 ─|
     n2 |─ watch → [] ─|                  |─ watch → [["x",2],["x",1]] ─|`,
    ['reordered event', 'reordered event', 'reordered event'],
  ],
  [
    'a key that is only overwritten is absent for a while',
    `n1 |─ x: write 1 ─| |─ x: write 2 ─|
     n2 |─ watch → [] ─|                  |─ watch → [["x",1],["x",null],["x",2]] ─|`,
    ['event without cause', 'event without cause', 'event without cause'],
  ],
  [
    'the last event never arrives',
    `n1 |─ x: write 1 ─| |─ x: delete ─|
     n2 |─ watch → [["x",1]] ─|           |─ x: read → ∅ ─| |─ watch → [] ─|`,
    ['wrong copy', 'wrong copy', 'wrong copy'],
  ],
  [
    'the event of an overlapping write never arrives, although the copy is right',
    `n1                  |─ x: write 1 ───────────|
     n1                    |─ x: write 2 ─|
     n2 |─ watch → [] ─|                            |─ watch → [["x",1]] ─| |─ x: read → 1 ─| |─ watch → [] ─|`,
    ['skipped event', undefined, undefined],
  ],
  [
    'a write is skipped before a deletion',
    `n1                  |─ x: write 1 ─| |─ x: write 2 ─| |─ x: delete ─|
     n2 |─ watch → [] ─|                                                   |─ watch → [["x",1],["x",null]] ─|`,
    ['skipped event', undefined, undefined],
  ],
  [
    'a key comes and goes without any event',
    `n1                  |─ y: write 1 ─| |─ x: write 2 ─| |─ x: delete ─|
     n2 |─ watch → [] ─|                  |─ watch → [["y",1]] ─|          |─ x: read → ∅ ─| |─ watch → [] ─|`,
    ['skipped event', undefined, undefined],
  ],
  [
    'the last deletion is skipped, and its key is not read',
    `n1                  |─ y: write 1 ─| |─ x: write 2 ─| |─ x: delete ─|
     n2 |─ watch → [] ─|                  |─ watch → [["y",1],["x",2]] ─|  |─ y: read → 1 ─| |─ watch → [] ─|`,
    ['skipped event', undefined, undefined],
  ],
  [
    'the first answer of a late watcher lacks a key that no longer changes',
    `n1 |─ x: write 1 ─| |─ y: write 2 ─|                         |─ y: write 3 ─|
     n2                                   |─ watch → [["y",2]] ─|                  |─ watch → [["y",3]] ─|`,
    ['skipped event', undefined, undefined],
  ],
  [
    'a write of unknown outcome never has an event',
    `n1                  |─ x: write 1 ─| |─ x: write 2 ─?
     n2 |─ watch → [] ─|                  |─ watch → [["x",1]] ─| |─ x: read → 1 ─| |─ watch → [] ─|`,
    [undefined, undefined, undefined],
  ],
  [
    'a write of unknown outcome takes effect after the last read',
    `n1 |─ x: write 1 ─?
     n2 |─ watch → [] ─|     |─ x: read → ∅ ─| |─ watch → [["x",1]] ─| |─ watch → [] ─|`,
    [undefined, undefined, undefined],
  ],
  [
    'a client that is no watcher reads a value that was never written',
    `n1 |─ x: write 1 ─| |─ x: read → 7 ─|`,
    ['never written', 'never written', 'never written'],
  ],
  [
    'a client reads the value of a write that failed',
    `n1 |─ x: write 1 ─✗ |─ x: read → 1 ─|`,
    ['never written', 'never written', 'never written'],
  ],
  [
    'a client reads the value of a write of unknown outcome',
    `n1 |─ x: write 1 ─? |─ x: read → 1 ─|`,
    [undefined, undefined, undefined],
  ],
  [
    'the watcher is still catching up',
    `n1 |─ x: write 1 ─| |─ x: write 2 ─|
     n2 |─ watch → [] ─|                  |─ x: read → 2 ─| |─ watch → [["x",1]] ─|`,
    [undefined, undefined, undefined],
  ],
])('%s', async (_, picture, kinds) => {
  expect(await kindsOf(picture)).toEqual(kinds);
});

test.each([
  [
    'need not know an earlier write',
    `
     n1 |─ x: write 1 ─|                  |─ y: write 2 ─|
     n2                  |─ watch → [] ─|                  |─ watch → [["y",2]] ─| |─ x: read → 1 ─| |─ watch → [] ─|`,
    [undefined, undefined, undefined],
  ],
  [
    'must not receive an earlier write',
    `
     n1 |─ x: write 1 ─|
     n2                  |─ watch → [] ─| |─ watch → [["x",1]] ─|`,
    ['old event', 'old event', undefined],
  ],
  [
    'must receive a later write',
    `
     n1                  |─ x: write 1 ─|
     n2 |─ watch → [] ─|                  |─ x: read → 1 ─| |─ watch → [] ─|`,
    ['wrong copy', 'wrong copy', 'wrong copy'],
  ],
  [
    'agrees with another one, although it does not know the value that was deleted',
    `
     n1                  |─ x: write 1 ─|                  |─ y: write 2 ─| |─ x: delete ─| |─ y: write 3 ─|
     n2 |─ watch → [] ─|                                                                                     |─ watch → [["x",1],["y",2],["x",null],["y",3]] ─|
     n3                                   |─ watch → [] ─|                                                   |─ watch → [["y",2],["x",null],["y",3]] ─|`,
    [undefined, undefined, undefined],
  ],
])('a watcher that begins without the entries %s', async (_, picture, kinds) => {
  expect(await kindsOf(picture, 'now')).toEqual(kinds);
});

test.each([
  [
    'no watcher received an event',
    'A |─ x: write 1 ─| |─ watch → [["x",1]] ─| |─ x: read → 1 ─| |─ watch → [] ─|',
  ],
  ['no watcher read keys at the end', 'A |─ watch → [] ─| |─ x: write 1 ─| |─ watch → [["x",1]] ─|'],
  [
    '1 was written to x twice',
    'A |─ watch → [] ─| |─ x: write 1 ─| |─ x: write 1 ─| |─ watch → [["x",1],["x",1]] ─|',
  ],
  ['a list of events', 'A |─ watch → [] ─| |─ x: write 1 ─| |─ watch → [1] ─|'],
])('there is no verdict, and the reason has “%s”', async (reason, picture) => {
  expect(await judge(historyFromPicture(picture))).toMatchObject({
    valid: 'unknown',
    reason: expect.stringContaining(reason),
  });
});

test('while a run goes on, only the rules about the end wait for it', async () => {
  const lagging = historyFromPicture(
    'A |─ watch → [] ─| |─ x: write 1 ─| |─ x: read → 1 ─| |─ watch → [] ─|',
  );
  const repeating = historyFromPicture('A |─ watch → [] ─| |─ x: write 1 ─| |─ watch → [["x",1],["x",1]] ─|');
  const soFar = async (history: History): Promise<Verdict> =>
    watches().check(history, { ...unlimited(), healedAt: Infinity });
  expect(watches().isSafety).toBe(true);
  expect([(await soFar(lagging)).valid, (await soFar(repeating)).valid]).toEqual(['unknown', false]);
});

test('events have the allowed time to arrive', async () => {
  const late = historyFromPicture('A |─ watch → [] ─| |─ x: write 1 ─| |─ x: read → 1 ─| |─ watch → [] ─|');
  expect((await judge(late)).valid).toBe(false);
  expect((await judge(late, { withinMs: 100 })).valid).toBe('unknown');
});

test('a write of unknown outcome that one watcher has received is owed to the others', async () => {
  const history = historyFromPicture(`
    A |─ watch → [] ─|                                 |─ watch → [["x",1],["x",2]] ─|
    B |─ watch → [] ─|                                                                 |─ watch → [["x",2]] ─| |─ x: read → 2 ─| |─ watch → [] ─|
    C                  |─ x: write 1 ─?
    D                                  |─ x: write 2 ─|`);
  expect((await judge(history)).anomalies).toMatchObject([{ kind: 'skipped event' }]);
  expect((await judge(history, { withinMs: 1000 })).anomalies).toEqual([]);
});

test.each([
  ['| |─ watch → [["x",1]] ─| |─ x: write 2 ─| |─ watch progress → [] ─', 'skipped after progress'],
  ['| |─ watch progress → [["x",1]] ─| |─ x: write 2 ─| |─ watch → [] ─', 'skipped event'],
])('a skipped event is blamed on a progress request only if it was due then (%#)', async (middle, kind) => {
  const history = historyFromPicture(
    `A |─ watch → [] ─| |─ x: write 1 ─${middle}| |─ x: write 3 ─| |─ watch → [["x",3]] ─|`,
  );
  expect((await judge(history)).anomalies).toMatchObject([{ kind }]);
});

test('an answer of an unexpected form is not a violation', () => {
  const operations = [
    ['watch', undefined, undefined, []],
    ['write', 'x', 1, undefined],
    ['write', 'y', 2, undefined],
    ['delete', 'x', undefined, undefined],
    [
      'watch',
      undefined,
      undefined,
      [
        ['x', 1],
        ['y', 2],
        ['x', null],
      ],
    ],
    ['read', 'y', undefined, 2],
  ] as const;
  const events = operations.flatMap(([f, key, input, output]) => [
    { process: 0, type: 'invoke' as const, f, key, value: input },
    { process: 0, type: 'ok' as const, f, key, value: output },
  ]);
  return assertNoAccusation([watches()], () => tabulate(events).history);
});
