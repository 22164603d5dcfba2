import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { Verdict } from '../checker.ts';
import type { HistoryEvent } from '../history.ts';
import { tabulate } from '../history/tabulate.ts';
import { runs, unlimited } from '../linearizable/testing/reference-comparison.ts';
import { transactionsIn } from '../testing/transactions-in.ts';
import { SESSION_GUARANTEES } from './guarantees.ts';
import { checkSessions, GUARANTEES, sessions, type Guarantee } from './sessions.ts';
import { bayouHistory } from './testing/bayou.ts';

/** Operations such as `A w x 1 n2`, one after the other: the session, read or write (`w?` gets no answer), the key, the value or `-`, and the node. */
function verdictOn(text: string, guarantees: readonly Guarantee[] = SESSION_GUARANTEES): Verdict {
  const events = text.split(', ').flatMap((operation, i): HistoryEvent[] => {
    const [session, action, key, shown, node] = operation.split(' ');
    const value = shown === '-' ? null : Number(shown);
    const common = {
      process: session.charCodeAt(0) - 65,
      f: action === 'r' ? 'read' : 'write',
      key,
      time: i,
    };
    return [
      { ...common, index: 2 * i, type: 'invoke', node, value: action === 'r' ? undefined : value },
      {
        ...common,
        index: 2 * i + 1,
        type: action === 'w?' ? 'info' : 'ok',
        value: action === 'r' ? value : undefined,
      },
    ];
  });
  return sessions({ guarantees }).check(tabulate(events).history, unlimited()) as Verdict;
}

const brokenIn = ({ parts = [] }: Verdict): string[] =>
  parts.filter(({ valid }) => valid !== true).map(({ checker }) => checker);

test.for<readonly [string, ...string[]]>([
  ['A w x 1, A r x -', 'read your writes', 'PRAM'],
  ['A w x 1, A w x 2, A r x 1', 'read your writes', 'PRAM'],
  ['A w x 1, B r x 1, B w x 2, B r x 1', 'read your writes', 'PRAM'],
  ['A w x 1, A w x -, A r x 1', 'read your writes', 'PRAM'],
  ['A w x 1, B r x 1, B r x -', 'monotonic reads', 'PRAM'],
  ['A w x 1, B w x 2, C r x 1, C r x 2, C r x 1', 'monotonic reads', 'PRAM'],
  ['A w x 1, B w x -, D w x -, C r x 1, C r x -, C r x 1', 'monotonic reads', 'PRAM'],
  ['A w x 1 n1, A w x 2 n1, B r x 2 n1, B r x 1 n2', 'monotonic reads', 'PRAM'],
  ['A w x 1 n1, A w x 2 n2, B r x 2 n1, B r x 1 n1', 'monotonic writes', 'PRAM'],
  // A rollback, as in MongoDB with the read concern `local`.
  ['A w x 1, A w? x 2, B r x 2, B r x 1', 'monotonic reads', 'PRAM'],
  // n1 has lost a write together with its dependant. In the last two, n2 has, or n1 at another time.
  ['A w x 1 n1, A w y 2 n1, B r y 2 n1, B r x - n1, B r y - n1', 'monotonic reads', 'PRAM'],
  ['A w x 1 n1, B r x 1 n1, B w y 2 n1, C r y 2 n1, C r x - n1, C r y - n1', 'monotonic reads', 'PRAM'],
  ['A w x 1 n1, B r x 1 n1, A w x 2 n1, B r x 2 n1, B r x 1 n1', 'monotonic reads', 'PRAM'],
  ['A w x 1 n1, A w x 2 n1, A r x 2 n1, A r x - n1', 'read your writes', 'monotonic reads', 'PRAM'],
  ['A w x 1 n1, A w y 2 n1, C r y 2 n2, B r y 2 n1, B r x - n1, D r y - n2', 'monotonic writes', 'PRAM'],
  ['A w x 1 n1, A w y 2 n1, B r y 2 n1, B r x - n1, C r y 2 n1, D r y - n1', 'monotonic writes', 'PRAM'],
  // A later write has outlasted the rollback of its dependency, as in MongoDB with the write concern 1.
  ['A w x 1 n1, C r x 1 n1, D r x - n1, A w y 2 n1, B r y 2 n1, B r x - n1', 'monotonic writes', 'PRAM'],
  ['A w x 1, A w y 2, B r y 2, B r x -', 'monotonic writes', 'PRAM'],
  ['A w x 1, B r x 1, B w y 2, C r y 2, C r x -', 'writes follow reads'],
  ['A r x 1, A w y 2, B r y 2, B w x 1', 'writes follow reads'],
  ['A w x 1 n1, A w y 2 n1, B r y 2 n1, B r x - n2', 'PRAM', 'session guarantees'],
  ['A w x 1 n1, A w x 2 n2, A r x 1 n1', 'PRAM', 'session guarantees'],
  // The write that began later may lose, and sessions may disagree.
  ['A w x 1, B w x 2, C r x 2, C r x 1'],
  ['A w x 1, B w x 2, A r x 2, B r x 1'],
  // The last writer wins: 2 hides 1.
  ['A w z 1, A w x 1, A w y 1, B w x 2, B r z -, B r y 1, B r x 2', 'PRAM'],
])('%s', ([history, ...broken]) => {
  expect(brokenIn(verdictOn(history, GUARANTEES))).toEqual(broken);
});

test('a violation of several guarantees together names them', () => {
  const { anomalies } = verdictOn('A w x 1 n1, A w y 2 n1, C w z 3 n1, B r y 2 n1, B r x - n2');
  expect(anomalies.map(({ kind, operations }) => [kind, operations])).toEqual([
    ['session guarantees', [0, 1, 3, 4]],
  ]);
  expect(anomalies[0].explanation).toContain(
    'cannot have kept both “monotonic reads” and “monotonic writes”.',
  );
});

test('a session that reads its own future through an unanswered compare-and-set violates every guarantee', () => {
  const events: HistoryEvent[] = [
    { index: 0, time: 0, process: 0, type: 'invoke', f: 'cas', key: 'x', value: [1, 2] },
    { index: 1, time: 1, process: 0, type: 'info', f: 'cas', key: 'x' },
    { index: 2, time: 2, process: 0, type: 'invoke', f: 'read', key: 'x' },
    { index: 3, time: 3, process: 0, type: 'ok', f: 'read', key: 'x', value: 2 },
    { index: 4, time: 4, process: 0, type: 'invoke', f: 'write', key: 'x', value: 1 },
    { index: 5, time: 5, process: 0, type: 'ok', f: 'write', key: 'x' },
  ];
  expect(brokenIn(sessions().check(tabulate(events).history, unlimited()) as Verdict)).toEqual(
    SESSION_GUARANTEES,
  );
});

test('a thin-air read violates every guarantee', () => {
  const { valid, anomalies } = checkSessions(transactionsIn('w 0 1\n=====\nr 0 7'));
  expect([valid, anomalies.map(({ kind }) => kind)]).toEqual([false, ['thin-air read']]);
});

describe('the store of Terry et al.', () => {
  test('is never accused under the guarantees that it keeps, alone or together', () => {
    fc.assert(
      fc.property(
        fc.nat(),
        fc.subarray([...SESSION_GUARANTEES], { minLength: 1 }),
        fc.constantFrom(0, 0.1),
        (seed, guarantees, deletes) => {
          const history = bayouHistory({ seed, guarantees, deletes, operations: 200 });
          expect((sessions({ guarantees }).check(history, unlimited()) as Verdict).valid).toBe(true);
        },
      ),
      { numRuns: runs(60) },
    );
  });

  test.for(SESSION_GUARANTEES)('violates only %s if it lacks only that', (lacking) => {
    const guarantees = SESSION_GUARANTEES.filter((each) => each !== lacking);
    const history = bayouHistory({ seed: 1, guarantees, deletes: 0, operations: 2000 });
    expect(brokenIn(sessions().check(history, unlimited()) as Verdict)).toEqual([lacking]);
  });
});
