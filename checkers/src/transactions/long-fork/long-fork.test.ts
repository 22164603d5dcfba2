import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { checkWithCounterexamples } from '../../testing/check-counterexamples.ts';
import { historyFromPicture } from '../../testing/history-from-picture.ts';
import { objectHistory } from '../../testing/object-history.ts';
import type { History } from '../../history.ts';
import { onFixedSeed, runs, unlimited } from '../../linearizable/testing/reference-comparison.ts';
import { longFork } from './long-fork.ts';

const FORK = `
  A  |─ write [["w","x",1]] ─|
  B  |─ write [["w","y",1]] ─|
  C    |─ read → [["r","x",1],["r","y",null]] ─|
  D    |─ read → [["r","y",1],["r","x",null]] ─|`;

test('reports two reads that disagree on the order of two writes', () => {
  const { valid, anomalies, facts } = checkWithCounterexamples(longFork(), historyFromPicture(FORK));
  expect({ valid, forks: facts['pairs of keys seen in both orders'] }).toEqual({ valid: false, forks: 1 });
  expect(anomalies).toEqual([
    {
      kind: 'long fork',
      operations: [0, 1, 2, 3],
      explanation:
        'Client 2 read at 0.007 s and saw the write to x but not to y; client 3 read at 0.007 s and saw the write to y but not to x. They disagree about which write came first.',
    },
  ]);
});

test('reads of three keys can disagree in two of them', () => {
  expect(
    checkWithCounterexamples(
      longFork(),
      historyFromPicture(`
        A  |─ txn → [["r",0,1],["r",1,1],["r",2,null]] ─|
        B  |─ txn → [["r",2,1],["r",0,1],["r",1,null]] ─|`),
    ).anomalies,
  ).toMatchObject([{ kind: 'long fork', operations: [0, 1] }]);
});

test.each([
  [
    'A |─ write [["w","x",1],["w","y",1]] ─| |─ read → [["r","x",1],["r","y",1]] ─|',
    'no read returned some keys written and others not',
  ],
  [
    'A |─ write [["w","x",1]] ─| |─ write [["w","x",2]] ─| |─ read → [["r","x",1],["r","y",null]] ─|',
    '1 key had more than one write',
  ],
])('the verdict is unknown without sufficient evidence: %s', (picture, reason) => {
  expect(checkWithCounterexamples(longFork(), historyFromPicture(picture))).toMatchObject({
    valid: 'unknown',
    reason: expect.stringContaining(reason) as string,
  });
});

test.each([
  ['B |─ write [["w","y",1]] ─|', true],
  ['B |─ write [["w","y",1]] ─?', true],
  ['B |─ y: write 1 ─|', true],
  ['B |─ write [["w","y",1]] ─✗', false],
  ['B |─ write [["w","y",2]] ─|', false],
  [`B ${' '.repeat(50)}|─ write [["w","y",1]] ─|`, false],
  ['', false],
])('a value that is read needs a write that may have taken effect: %s', (writer, valid) => {
  const history = historyFromPicture(`A |─ read → [["r","x",null],["r","y",1]] ─|\n${writer}`);
  expect(checkWithCounterexamples(longFork(), history)).toMatchObject({
    valid,
    anomalies: valid ? [] : [{ kind: 'never written' }],
  });
});

test('a key that was written twice proves no fork', () => {
  expect(
    checkWithCounterexamples(longFork(), historyFromPicture(`${FORK}\n  E  |─ write [["w","x",2]] ─|`)),
  ).toMatchObject({
    valid: 'unknown',
    facts: { 'keys written more than once': 1 },
  });
});

/**
 * Looks for a long fork by applying its definition: two reads cover the same two keys, and each saw a write that the
 * other missed.
 */
function forked(history: History): boolean {
  const found = [...history]
    .filter(({ f, outcome }) => f === 'read' && outcome === 'ok')
    .map(
      ({ output }) =>
        new Map((output as [string, number, unknown][]).map(([, key, value]) => [key, value !== null])),
    );
  return found.some((a) =>
    found.some((b) =>
      [...a.keys()].some((x) =>
        [...a.keys()].some(
          (y) => a.get(x) === true && a.get(y) === false && b.get(x) === false && b.get(y) === true,
        ),
      ),
    ),
  );
}

test('a fork is found if and only if the definition is met', async () => {
  const read = fc.uniqueArray(fc.tuple(fc.nat(5), fc.boolean()), {
    minLength: 1,
    maxLength: 5,
    selector: ([key]) => key,
  });
  const outcomes = { true: 0, false: 0, unknown: 0 };
  await fc.assert(
    fc.property(fc.array(read, { minLength: 1, maxLength: 5 }), (reads) => {
      const history = historyFromPicture(
        reads
          .map(
            (keys) =>
              `A |─ read → ${JSON.stringify(keys.map(([key, there]) => ['r', key, there ? 1 : null]))} ─|`,
          )
          .concat([0, 1, 2, 3, 4, 5].map((key) => `B |─ write [["w",${key},1]] ─|`))
          .join('\n'),
      );
      const { valid } = checkWithCounterexamples(longFork(), history);
      outcomes[`${valid}`]++;
      expect(valid === false).toBe(forked(history));
    }),
    { numRuns: runs(2000) },
  );
  onFixedSeed(() => {
    expect(Math.min(outcomes.true, outcomes.false)).toBeGreaterThan(0);
  });
});

/**
 * Simulates groups of keys that are read together, where each key is written once. With `forks`, one read misses a key
 * of the last group.
 */
function simulated(seed: number, keys: number, forks: boolean): History {
  const written = new Set<number>();
  const operations = 400;
  const answer = (asked: { input?: unknown }): unknown =>
    (asked.input as [string, number, unknown][]).map(([f, key, value]) => {
      if (f === 'w') written.add(key);
      return [f, key, f === 'w' ? value : written.has(key) ? 1 : null];
    });
  let next = 0;
  const history = objectHistory(
    { operations, clients: 6, seed, crashed: 0.02 },
    {
      ask(_, fraction) {
        if (fraction() < 0.3) return { f: 'write', input: [['w', next++, 1]] };
        const group = Math.floor(Math.max(0, next - 1) / keys) * keys;
        return { f: 'read', input: Array.from({ length: keys }, (_, i) => ['r', group + i, null]) };
      },
      answer,
    },
  );
  if (forks) forkLast(history);
  return history;
}

/**
 * Creates a long fork by inverting the result of a read that saw only some of the writes. The read then sees exactly
 * the writes that it originally missed.
 */
function forkLast(history: History): void {
  const last = [...history].findLast(({ f, outcome, output }) => {
    const values =
      f === 'read' && outcome === 'ok' ? (output as unknown[][]).map(([, , value]) => value) : [];
    return values.includes(1) && values.includes(null);
  });
  const twin = [...history].find(
    (other) => last && other.id !== last.id && JSON.stringify(other.output) === JSON.stringify(last.output),
  );
  if (twin) for (const step of twin.output as unknown[][]) step[2] = step[2] === null ? 1 : null;
}

test('ordered snapshots never fork; an inverted one does', async () => {
  let found = 0;
  await fc.assert(
    fc.property(fc.nat(1e6), fc.constantFrom(2, 3, 6), (seed, keys) => {
      expect(checkWithCounterexamples(longFork(), simulated(seed, keys, false)).valid).not.toBe(false);
      const history = simulated(seed, keys, true);
      const { valid } = checkWithCounterexamples(longFork(), history);
      expect(valid === false).toBe(forked(history));
      found += Number(valid === false);
    }),
    { numRuns: runs(30) },
  );
  onFixedSeed(() => {
    expect(found).toBeGreaterThan(0);
  });
});

test('the verdict is unknown if a limit is exceeded', () => {
  for (const limit of [{ deadline: -1 }, { memoryBytes: -1 }])
    expect(longFork().check(historyFromPicture(FORK), { ...unlimited(), ...limit })).toMatchObject({
      valid: 'unknown',
    });
});
