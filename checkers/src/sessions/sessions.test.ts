import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { Verdict } from '../checker.ts';
import { checkersOf, SESSION_MODELS } from '../consistency-models.ts';
import type { History, HistoryEvent } from '../history.ts';
import { tabulate } from '../history/tabulate.ts';
import { runs, unlimited } from '../linearizable/testing/reference-comparison.ts';
import { historyFromPicture } from '../testing/history-from-picture.ts';
import { transactionsIn } from '../testing/transactions-in.ts';
import { SESSION_GUARANTEES } from './guarantees.ts';
import { checkSessions, GUARANTEES, sessions, type Guarantee } from './sessions.ts';
import { bayouHistory } from './testing/bayou.ts';

/**
 * Parses a sequence of operations such as `A w x 1 n2`. The fields are the session, the action (`r` for a read, `w` for
 * a write, `w?` for a write without a response), the key, the value (`-` for none), and the node.
 */
function historyOf(text: string, hasTimes = true): History {
  const events = text.split(', ').flatMap((operation, i): HistoryEvent[] => {
    const [session, action, key, shown, node] = operation.split(' ');
    const value = shown === '-' ? null : Number(shown);
    const common = {
      process: session.charCodeAt(0) - 65,
      f: action === 'r' ? 'read' : 'write',
      key,
      time: hasTimes ? i : NaN,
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
  return tabulate(events).history;
}

function verdictOn(
  text: string,
  guarantees: readonly Guarantee[] = SESSION_GUARANTEES,
  hasTimes = true,
): Verdict {
  return sessions({ guarantees }).check(historyOf(text, hasTimes), unlimited()) as Verdict;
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
  // A write is rolled back, as can happen in MongoDB with the read concern `local`.
  ['A w x 1, A w? x 2, B r x 2, B r x 1', 'monotonic reads', 'PRAM'],
  // In the first four histories, n1 rolls back a write together with a later write that depends on it. This does not
  // violate monotonic writes. The last two histories do violate that guarantee, because the later write is lost on
  // another node (n2), or on n1 at a different time.
  ['A w x 1 n1, A w y 2 n1, B r y 2 n1, B r x - n1, B r y - n1', 'monotonic reads', 'PRAM'],
  ['A w x 1 n1, B r x 1 n1, B w y 2 n1, C r y 2 n1, C r x - n1, C r y - n1', 'monotonic reads', 'PRAM'],
  ['A w x 1 n1, B r x 1 n1, A w x 2 n1, B r x 2 n1, B r x 1 n1', 'monotonic reads', 'PRAM'],
  ['A w x 1 n1, A w x 2 n1, A r x 2 n1, A r x - n1', 'read your writes', 'monotonic reads', 'PRAM'],
  ['A w x 1 n1, A w y 2 n1, C r y 2 n2, B r y 2 n1, B r x - n1, D r y - n2', 'monotonic writes', 'PRAM'],
  ['A w x 1 n1, A w y 2 n1, B r y 2 n1, B r x - n1, C r y 2 n1, D r y - n1', 'monotonic writes', 'PRAM'],
  // A write was rolled back, but a later write that depends on it has survived. This can happen in MongoDB with the
  // write concern 1.
  ['A w x 1 n1, C r x 1 n1, D r x - n1, A w y 2 n1, B r y 2 n1, B r x - n1', 'monotonic writes', 'PRAM'],
  ['A w x 1, A w y 2, B r y 2, B r x -', 'monotonic writes', 'PRAM'],
  ['A w x 1, B r x 1, B w y 2, C r y 2, C r x -', 'writes follow reads'],
  ['A w x 1 n1, A w y 2 n1, B r y 2 n1, B r x - n2', 'PRAM', 'session guarantees'],
  ['A w x 1 n1, A w x 2 n2, A r x 1 n1', 'PRAM', 'session guarantees'],
  // A node orders each new write after every value that it has already acknowledged or returned to any session.
  ['A w x 1 n1, B r x 1 n2, B w x 2 n1, B r x 1 n2', 'read your writes', 'PRAM'],
  ['A w x 1 n1, B w x 2 n1, B r x 1 n2', 'read your writes', 'PRAM'],
  ['A w x 1 n1, B w x - n1, B r x 1 n2', 'read your writes', 'PRAM'],
  ['A w x - n1, B w x 2 n1, B r x - n2', 'read your writes', 'PRAM'],
  ['A w x 1 n1, C r x 1 n2, B w x 2 n2, B r x 1 n3', 'read your writes', 'PRAM'],
  ['A w x 1 n1, B w x 2 n1, C r x 2 n2, C r x 1 n3', 'monotonic reads', 'PRAM'],
  ['A w x 1 n1, C r x 1 n2, B w x 2 n2, D r x 2 n2, D r x 1 n3', 'monotonic reads', 'PRAM'],
  // Writes on different nodes are concurrent, and a write that got no response may take effect late.
  ['A w x 1 n1, B w x 2 n2, B r x 2 n2, B r x 1 n2'],
  ['A w? x 1 n1, B w x 2 n1, B r x 1 n1'],
  // This history is legal, because n2's clock may give the write of 2 an earlier timestamp than the write of 1.
  ['A w x 1 n1, C r x 1 n2, B w x 2 n2, D r x 2 n3, D r x 1 n3'],
  // A delete can explain an empty read only if the delete began before the read returned.
  ['A w x 1, A r x -, B w x -', 'read your writes', 'PRAM'],
  ['A w x 1, B r x 1, B r x -, C w x -', 'monotonic reads', 'PRAM'],
  ['A w x 1, A w y 2, B r y 2, B r x -, C w x -', 'monotonic writes', 'PRAM'],
  ['A w x 1, B w x -, A r x -'],
  // Of two conflicting writes, the later one may lose, and sessions may disagree about which write won.
  ['A w x 1, B w x 2, C r x 2, C r x 1'],
  ['A w x 1, B w x 2, A r x 2, B r x 1'],
  // In a last-writer-wins store, B's write of x = 2 can hide A's write of x = 1. Only PRAM forbids this history.
  ['A w z 1, A w x 1, A w y 1, B w x 2, B r z -, B r y 1, B r x 2', 'PRAM'],
])('%s', ([history, ...broken]) => {
  expect(brokenIn(verdictOn(history, GUARANTEES))).toEqual(broken);
});

const verdictsOfAllModels = (history: History): Verdict[] =>
  SESSION_MODELS.map((model) => checkersOf([model])[0].check(history, unlimited()) as Verdict);

test('a read of what is written only later violates every model, unless the history has no times', () => {
  const text = 'A r x 1, B w x 1';
  for (const { anomalies } of verdictsOfAllModels(historyOf(text)))
    expect(anomalies).toMatchObject([{ kind: 'future read', operations: [0, 1], impossible: 0 }]);
  for (const { valid } of verdictsOfAllModels(historyOf(text, false))) expect(valid).toBe(true);
});

test('without times, a cycle of reads violates only writes follow reads', () => {
  const verdict = verdictOn('A r x 1, A w y 2, B r y 2, B w x 1', GUARANTEES, false);
  expect(brokenIn(verdict)).toEqual(['writes follow reads']);
});

test('a read of a value that a node has replaced also violates the models that imply its guarantee', () => {
  const verdicts = verdictsOfAllModels(historyOf('A w x 1 n1, B w x 2 n1, C r x 2 n2, C r x 1 n3'));
  expect(SESSION_MODELS.filter((_, i) => verdicts[i].valid === false)).toEqual([
    'sequential',
    'causal',
    'causal-memory',
    'pram',
    'monotonic-reads',
  ]);
});

test('a compare-and-set follows the value that it has replaced, whichever node had written that', () => {
  const history = historyFromPicture(`
    n1 |─ write 1 ─|
    n2               |─ cas [1,2] → true ─|
    n3                                      |─ read → 2 ─| |─ read → 1 ─|`);
  expect(verdictsOfAllModels(history)[SESSION_MODELS.indexOf('monotonic-reads')].valid).toBe(false);
});

test('a compare-and-set also follows the value that it has replaced if the history names no nodes', () => {
  const verdictAfter = (last: number): Verdict =>
    sessions({ guarantees: ['monotonic reads'] }).check(
      historyFromPicture(`
        A |─ write 1 ─|
        B               |─ cas [1,2] → true ─|
        C                                      |─ read → 2 ─| |─ read → ${last} ─|`),
      unlimited(),
    ) as Verdict;
  expect(verdictAfter(1).anomalies).toMatchObject([{ kind: 'monotonic reads', operations: [0, 1, 2, 3] }]);
  expect(verdictAfter(2).valid).toBe(true);
});

test('every read of a value that a node has replaced is counted', () => {
  const text = 'A w x 1 n1, B w x 2 n1, B r x 1 n2, B w y 3 n1, B r y - n2, B r x 1 n3, B r x 2 n1';
  expect(verdictOn(text, ['read your writes']).extents).toMatchObject([{ affected: 3, total: 4 }]);
});

test('a violation of several guarantees together names them', () => {
  const { anomalies } = verdictOn('A w x 1 n1, A w y 2 n1, C w z 3 n1, B r y 2 n1, B r x - n2');
  expect(anomalies.map(({ kind, operations }) => [kind, operations])).toEqual([
    ['session guarantees', [0, 1, 3, 4]],
  ]);
  expect(anomalies[0].explanation).toContain(
    'must have violated at least one of “monotonic reads” and “monotonic writes”.',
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
  const { history } = tabulate(events.map((event) => ({ ...event, time: NaN })));
  expect(brokenIn(sessions().check(history, unlimited()) as Verdict)).toEqual(SESSION_GUARANTEES);
});

test('a thin-air read violates every guarantee', () => {
  const { valid, anomalies } = checkSessions(transactionsIn('w 0 1\n=====\nr 0 7'));
  expect([valid, anomalies.map(({ kind }) => kind)]).toEqual([false, ['thin-air read']]);
});

describe('the store of Terry et al.', () => {
  test('causes no false positive under the guarantees that it provides, alone or together', async () => {
    await fc.assert(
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
