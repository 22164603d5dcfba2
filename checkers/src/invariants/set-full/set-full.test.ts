import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Verdict } from '../../checker.ts';
import { checkWithCounterexamples as judgeAlone } from '../../testing/check-counterexamples.ts';
import { historyFromPicture } from '../../testing/history-from-picture.ts';
import { seededRandom } from '../../testing/seeded-random.ts';
import { objectHistory } from '../../testing/object-history.ts';
import type { History, HistoryEvent } from '../../history.ts';
import { select } from '../../history/table.ts';
import { tabulate } from '../../history/tabulate.ts';
import { onFixedSeed, runs, unlimited } from '../../linearizable/testing/reference-comparison.ts';
import { setFull } from './set-full.ts';

/**
 * Parses a sequence of set operations. `+1` is a successful add, `+1?` an add with an unknown outcome, `+1!` a failed
 * add, and `{1 2}` a read.
 */
function sets(text: string): History {
  const events: HistoryEvent[] = [];
  for (const [process, word] of (text.match(/\+\d+[?!]?|\{[^}]*\}/g) ?? []).entries()) {
    const common = { process, key: 's', time: 0 };
    const at = (): { index: number; time: number } => ({ index: events.length, time: events.length * 1e6 });
    if (word.startsWith('+')) {
      events.push({ ...common, ...at(), type: 'invoke', f: 'add', value: parseInt(word.slice(1)) });
      if (!word.endsWith('?'))
        events.push({ ...common, ...at(), type: word.endsWith('!') ? 'fail' : 'ok', f: 'add' });
    } else {
      events.push({ ...common, ...at(), type: 'invoke', f: 'read' });
      events.push({
        ...common,
        ...at(),
        type: 'ok',
        f: 'read',
        value: word.slice(1, -1).split(' ').filter(Boolean).map(Number),
      });
    }
  }
  return tabulate(events).history;
}

function judge(text: string, options = {}): Verdict {
  return setFull(options).check(sets(text), unlimited()) as Verdict;
}

test.each([
  ['+1 {1}', true, []],
  ['+1? {}', 'unknown', []],
  ['+1? {1} {1}', true, []],
  ['+1 {}', false, [{ kind: 'lost', operations: [0, 1] }]],
  ['+1 {1} {}', false, [{ kind: 'lost' }]],
  ['+1 +2 {2} {1 2}', false, [{ kind: 'stale', operations: [0, 2, 3] }]],
  ['+1? {1} {} {1}', false, [{ kind: 'stale', operations: [1, 2, 3] }]],
  ['+1 {1 1}', false, [{ kind: 'duplicated', operations: [0, 1] }]],
  ['+1 {1 2}', false, [{ kind: 'unexpected', operations: [1] }]],
  ['+1! +2 {1 2}', false, [{ kind: 'unexpected', operations: [0, 2] }]],
  ['+2 {1 2} +1 {1 2}', false, [{ kind: 'unexpected', operations: [1, 2] }]],
  ['+1! {}', 'unknown', []],
  ['', 'unknown', []],
])('%s', (text, valid, anomalies) => {
  expect(judge(text)).toMatchObject({ valid, anomalies });
});

test.each([
  ['|─ add 2 ─| |─ read ─?', 'unknown'],
  ['|─ add 2 ─| |─ read ─✗', 'unknown'],
  ['|─ add 2 ─| |─ read → [1,2] ─| |─ read ─✗', true],
  ['|─ add 2 ─? |─ read ─✗', true],
  ['|─ read ─✗ |─ add 2 ─|', true],
])(
  'acknowledged elements that only failed reads could have shown leave the result open: %s',
  (end, valid) => {
    const history = historyFromPicture(`A |─ add 1 ─| |─ read → [1] ─| ${end}`);
    expect(judgeAlone(setFull(), history).valid).toBe(valid);
  },
);

test('with mayBeStale, stale reads are counted but are no violation', () => {
  expect(judge('+1 +2 {2} {1 2}', { mayBeStale: true })).toMatchObject({ valid: true, facts: { stale: 1 } });
});

test('explanations name the client, the element and the time', () => {
  expect(judge('+7 {}').anomalies[0]?.explanation).toBe(
    'Client 0’s add of 7 to s completed at 0.001 s; the only later read did not return 7.',
  );
  expect(judge('+7 +8 {8} {7 8}').anomalies[0]?.explanation).toBe(
    'Client 2 read s at 0.004 s and did not find 7, although client 0’s add of 7 to s had completed 3 ms earlier.',
  );
});

/** Computes the checker's counts directly from their definitions, by examining every element and every read. */
function naive(history: History): Record<string, number> {
  const ops = [...history];
  const reads = ops
    .filter((op) => op.f === 'read' && op.outcome === 'ok')
    .map((op) => ({ ...op, elements: op.output as unknown[] }));
  const values = new Set([
    ...ops.filter((op) => op.f === 'add').map((op) => op.input),
    ...reads.flatMap(({ elements }) => elements),
  ]);
  const counts = { lost: 0, stale: 0, duplicated: 0, unexpected: 0, 'never read': 0, recovered: 0 };
  for (const value of values) {
    const adds = ops.filter((op) => op.f === 'add' && op.input === value);
    const found = reads.filter(({ elements }) => elements.includes(value));
    const shown = [...adds.filter((op) => op.outcome === 'ok'), ...found].map((op) => op.return);
    const known = Math.min(...shown);
    const after = reads.filter((read) => read.call > known);
    const missed = after.findLast(({ elements }) => !elements.includes(value));
    const last = found.at(-1);
    if (missed) counts[last && last.call > missed.call ? 'stale' : 'lost']++;
    if (found.some(({ elements }) => elements.filter((other) => other === value).length > 1))
      counts.duplicated++;
    if (found.length > 0 && adds.every((op) => op.outcome === 'fail')) counts.unexpected++;
    else if (
      found.length > 0 &&
      adds.every((op) => op.outcome === 'fail' || op.call > Math.min(...found.map((read) => read.return)))
    )
      counts.unexpected++;
    if (shown.length > 0 && found.length === 0 && !missed) counts['never read']++;
    if (adds.some((op) => op.outcome === 'info') && found.length > 0) counts.recovered++;
  }
  return counts;
}

const turn = fc.record({
  read: fc.boolean(),
  from: fc.nat(60),
  length: fc.nat(20),
  found: fc.array(fc.nat(9), { maxLength: 8 }),
  fate: fc.constantFrom('|', '|', '|', '─?', '─✗'),
});

/**
 * Generates histories in which operations on a set overlap. The adds insert 0, 1, 2 and so on, and each read returns
 * any subset of these elements in any order.
 */
const overlapping = fc.array(turn, { minLength: 1, maxLength: 12 }).map((turns) =>
  historyFromPicture(
    turns
      .map(({ read, from, length, found, fate }, i) => {
        const what = read ? `read → ${JSON.stringify(found)}` : `add ${i}`;
        return `${' '.repeat(3 + from)}|${'─'.repeat(length)} ${what} ${fate}`;
      })
      .join('\n'),
  ),
);

test('counts follow from the definitions, and every counterexample is a violation on its own', async () => {
  const kinds = new Set<string>();
  await fc.assert(
    fc.property(overlapping, (history) => {
      const { facts, anomalies } = judgeAlone(setFull(), history);
      expect(facts).toMatchObject(naive(history));
      for (const { kind } of anomalies) kinds.add(kind);
    }),
    { numRuns: runs(600) },
  );
  onFixedSeed(() => {
    expect([...kinds].toSorted()).toEqual(['duplicated', 'lost', 'stale', 'unexpected']);
  });
});

/** Returns whether the set that is simulated with this seed has strings as well as numbers. */
const isMixed = (seed: number): boolean => seed % 2 === 0;

/**
 * Simulates a faulty set, which loses some elements, temporarily omits others and duplicates a
 * few. `order` is the order in which reads return the elements.
 */
function simulated(seed: number, order: 'kept' | 'sorted' | 'shuffled'): History {
  const elements: unknown[] = [];
  let removed: unknown[] = [];
  const fraction = seededRandom(seed ^ 0x5bd1e995);
  return objectHistory(
    { operations: 400, clients: 6, seed, crashed: 0.05 },
    {
      ask: (turn, fraction) =>
        fraction() < 0.8
          ? { f: 'add', input: isMixed(seed) && turn % 7 === 0 ? `e${turn}` : turn }
          : { f: 'read' },
      answer({ f, input }) {
        if (f === 'add') {
          elements.splice(Math.floor(fraction() * 3), 0, input);
          return undefined;
        }
        const change = fraction();
        if (change < 0.1)
          removed = elements.splice(Math.floor(fraction() * elements.length), Math.floor(fraction() * 40));
        else if (change < 0.3) elements.push(...removed.splice(0, 5));
        else if (change < 0.35 && elements.length > 0) elements.push(elements[0]);
        if (order === 'sorted') return elements.toSorted();
        return order === 'kept' ? [...elements] : elements.toSorted(() => fraction() - 0.5);
      },
    },
  );
}

test('large sets are tracked correctly for any order of the returned elements', async () => {
  await fc.assert(
    fc.property(fc.nat(1e6), fc.constantFrom('kept', 'sorted', 'shuffled' as const), (seed, order) => {
      const history = simulated(seed, order);
      // A counterexample may omit all adds of one type, and an element of that type then has an unexpected form.
      const verdict = isMixed(seed) ? setFull().check(history, unlimited()) : judgeAlone(setFull(), history);
      expect((verdict as Verdict).facts).toMatchObject(naive(history));
    }),
    { numRuns: runs(12) },
  );
});

test('results may be typed arrays', () => {
  // This test converts the results in `history.values` to typed arrays. We avoid reads of exactly two elements, because
  // the history table stores a pair of integers inline rather than in `history.values`.
  const history = sets('+1 +2 +3 {1 2 3} {2}');
  const typed = select(
    history,
    Int32Array.from(history, (_, row) => row),
  );
  Object.defineProperty(typed, 'values', {
    value: history.values.map((value) => (Array.isArray(value) ? Int32Array.from(value as number[]) : value)),
  });
  expect(setFull().check(typed, unlimited())).toEqual(setFull().check(history, unlimited()));
});

test('missing elements are no violation if elements were also removed', () => {
  const history = historyFromPicture('A |─ add 1 ─| |─ remove 1 ─| |─ add 2 ─| |─ read → [2] ─|');
  expect(judgeAlone(setFull(), history)).toMatchObject({
    valid: 'unknown',
    reason: expect.stringContaining('use the set model instead') as string,
  });
});

test.each([
  ['+1? {1} {} {1}', / earlier\. Its add was never acknowledged: the outcome is unknown\.$/],
  ['+1? {1} {}', /did not return 1\. Its add was never acknowledged/],
  ['+1! {1} {}', / Its add was rejected\.$/],
  ['+1 {} {1}', / earlier\.$/],
])(
  'a missing element that only a read proves is explained with the outcome of its add: %s',
  (text, explanation) => {
    expect(judge(text).anomalies[0]?.explanation).toMatch(explanation);
  },
);

test.each([
  ['before', ['found', 'acknowledged', 'missed'], / Its add was acknowledged at /],
  ['after', ['found', 'missed', 'acknowledged'], / Its add was still in progress, and was acknowledged at /],
] as const)('a stale read says that the add was acknowledged %s the read began', (_, steps, explanation) => {
  const read = (value: number[]) => [
    { process: 1, type: 'invoke', f: 'read' } as const,
    { process: 1, type: 'ok', f: 'read', value } as const,
  ];
  const eventsOf = {
    found: read([1]),
    missed: read([]),
    acknowledged: [{ process: 0, type: 'ok', f: 'add' } as const],
  };
  const events = [
    { process: 0, type: 'invoke', f: 'add', value: 1 } as const,
    ...steps.flatMap((step) => [...eventsOf[step]]),
    ...eventsOf.found,
  ].map((event, index) => ({ ...event, key: 's', index, time: index * 1e6 }));
  const { anomalies } = setFull().check(tabulate(events).history, unlimited()) as Verdict;
  expect(anomalies[0]?.explanation).toMatch(explanation);
});

test('the example of lost acknowledged writes is one of them, although a write of unknown outcome was lost too', () => {
  const { extents = [] } = judge('+1? {1} +2 {}');
  expect(extents[0]).toMatchObject({ affected: 1, of: 'acknowledged writes' });
  expect(extents[0]?.example?.operations).toContain(2);
});
