import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { Verdict } from '../../checker.ts';
import { checkWithCounterexamples } from '../../testing/check-counterexamples.ts';
import { historyFromPicture } from '../../testing/history-from-picture.ts';
import { registerHistory } from '../../testing/register-history.ts';
import type { History, HistoryEvent } from '../../history.ts';
import { linearizable } from '../../linearizable/linearizable.ts';
import { onFixedSeed, runs, unlimited } from '../../linearizable/testing/reference-comparison.ts';
import { register } from '../../linearizable/models/register.ts';
import { anyHistory } from '../../history/table.ts';
import { tabulate } from '../../history/tabulate.ts';
import { leastDelta, leastK } from './testing/brute-force.ts';
import { staleness } from './staleness.ts';

/**
 * Generates histories of a single register in which every read returns a value whose write had already begun. Calls and
 * returns are shuffled locally, so that some operations overlap and others do not.
 */
function histories({
  writes,
  reads,
  unique = true,
  within = 100,
}: {
  writes: number;
  reads: number;
  unique?: boolean;
  within?: number;
}): fc.Arbitrary<History> {
  const operation = fc.record({
    at: fc.nat(within),
    length: fc.nat(60),
    pick: fc.nat(100),
    crash: fc.nat(12),
  });
  return fc
    .record({
      writes: fc.array(operation, { minLength: 1, maxLength: writes }),
      reads: fc.array(operation, { minLength: 1, maxLength: reads }),
    })
    .map(({ writes, reads }) => {
      const events: Omit<HistoryEvent, 'index'>[] = [];
      const add = (
        process: number,
        f: string,
        { at, length, crash }: { at: number; length: number; crash: number },
        values: object[],
      ): void => {
        events.push({ time: at * 1e6, process, type: 'invoke', f, ...values[0] });
        const type = crash === 0 ? 'info' : 'ok';
        events.push({ time: (at + length) * 1e6 + 1, process, type, f, ...(type === 'ok' && values[1]) });
      };
      for (const [i, write] of writes.entries())
        add(i, 'write', write, [{ value: unique ? i + 1 : 1 + (write.pick % 3) }, {}]);
      for (const [i, read] of reads.entries()) {
        const begun = writes.flatMap(({ at }, w) => (at < read.at + read.length ? [w] : []));
        const w = read.pick % 7 === 0 ? undefined : begun[read.pick % Math.max(1, begun.length)];
        const value = w === undefined ? null : unique ? w + 1 : 1 + ((writes[w]?.pick ?? 0) % 3);
        // Make every generated read complete, because a read without a result proves nothing.
        add(writes.length + i, 'read', { ...read, crash: 1 }, [{}, { value }]);
      }
      events.sort((a, b) => a.time - b.time || Number(a.type !== 'invoke') - Number(b.type !== 'invoke'));
      return tabulate(events.map((event, index) => ({ ...event, index }))).history;
    });
}

const range = (k: unknown): { low: number; high: number } => {
  const [low = NaN, high = low] = String(k).replace('at least ', '').split(' to ').map(Number);
  return { low, high: String(k).startsWith('at least') ? Infinity : high };
};

test('the bounds of k contain the true value, and are exact for 1 and 2; Δ is exact', async () => {
  const decided = { exactly: 0, between: 0 };
  await fc.assert(
    fc.property(histories({ writes: 4, reads: 4 }), (history) => {
      const { facts } = checkWithCounterexamples(staleness(), history);
      const k = leastK(history);
      const { low, high } = range(facts['k']);
      decided[low === high ? 'exactly' : 'between']++;
      expect(low).toBeLessThanOrEqual(k);
      expect(high).toBeGreaterThanOrEqual(k);
      if (k <= 2) expect([low, high]).toEqual([k, k]);
      expect(facts['Δ, ms']).toBeCloseTo(leastDelta(history) / 1e6, 2);
    }),
    { numRuns: runs(1500) },
  );
  onFixedSeed(() => {
    expect(decided.exactly).toBeGreaterThan(decided.between);
  });
});

test('Δ is exact if writes overlap and only reads show their order', async () => {
  const read = fc.record({ from: fc.nat(60), length: fc.nat(8), value: fc.integer({ min: 1, max: 4 }) });
  let later = 0;
  await fc.assert(
    fc.property(fc.array(read, { minLength: 4, maxLength: 7 }), (reads) => {
      const writes = [1, 2, 3, 4].map((value) => `|─ write ${value} ${'─'.repeat(90)}|`);
      const lines = reads.map(
        ({ from, length, value }) => `${' '.repeat(from)}|${'─'.repeat(length)} read → ${value} |`,
      );
      const history = historyFromPicture([...writes, ...lines].join('\n'));
      const delta = leastDelta(history) / 1e6;
      expect(checkWithCounterexamples(staleness(), history).facts['Δ, ms']).toBe(delta);
      if (delta > 0) later++;
    }),
    { numRuns: runs(500) },
  );
  onFixedSeed(() => {
    expect(later).toBeGreaterThan(0);
  });
});

test('the evidence for a stale read still shows a stale read after it has been shrunk', () => {
  const events = [
    [0, 'invoke', 'write', 1],
    [1, 'invoke', 'write', 2],
    [2, 'invoke', 'read', null],
    [3, 'invoke', 'read', null],
    [3, 'ok', 'read', 1],
    [2, 'ok', 'read', 2],
    [4, 'invoke', 'write', 3],
    [1, 'ok', 'write', 2],
    [5, 'invoke', 'write', 4],
    [5, 'ok', 'write', 4],
    [6, 'invoke', 'read', null],
    [6, 'ok', 'read', 3],
    [7, 'invoke', 'read', null],
    [7, 'ok', 'read', 2],
  ] as const;
  const { history } = tabulate(
    events.map(([process, type, f, value], index) => ({ index, time: index, process, type, f, value })),
  );
  expect(checkWithCounterexamples(staleness({ k: 2 }), history).anomalies).toMatchObject([
    { kind: 'stale read' },
  ]);
});

test('verdicts for k = 1, 2 and 3 agree with brute force, or are unknown for 3', async () => {
  const answers = new Map<string, number>();
  await fc.assert(
    fc.property(histories({ writes: 5, reads: 6, within: 80 }), (history) => {
      const least = leastK(history, null, 4);
      for (const k of [1, 2, 3]) {
        const { valid, anomalies } = checkWithCounterexamples(staleness({ k }), history);
        for (const answer of [`${k} ${valid}`, ...anomalies.map(({ kind }) => kind)])
          answers.set(answer, (answers.get(answer) ?? 0) + 1);
        if (k < 3 || valid !== 'unknown') expect([k, valid]).toEqual([k, least <= k]);
      }
    }),
    // We need many runs, because only about one case in 300 violates 2-atomicity.
    { numRuns: Math.max(3000, runs(3000)) },
  );
  onFixedSeed(() => {
    for (const answer of ['1 false', '2 true', '2 false', '3 false', 'not 2-atomic', 'stale read'])
      expect([answer, answers.get(answer) ?? 0]).not.toEqual([answer, 0]);
  });
});

test('if values repeat, k and Δ are lower bounds', async () => {
  let violations = 0;
  await fc.assert(
    fc.property(
      histories({ writes: 4, reads: 4, unique: false }),
      fc.integer({ min: 1, max: 3 }),
      (history, k) => {
        const { valid, facts } = checkWithCounterexamples(staleness({ k }), history);
        const least = leastK(history);
        if (valid !== 'unknown') expect(valid).toBe(least <= k);
        if (valid === false) violations++;
        expect(range(facts['k']).low).toBeLessThanOrEqual(least);
        const delta = Number(String(facts['Δ, ms']).replace('at least ', ''));
        expect(delta - 0.01).toBeLessThanOrEqual(leastDelta(history) / 1e6);
      },
    ),
    { numRuns: runs(1000) },
  );
  onFixedSeed(() => {
    expect(violations).toBeGreaterThan(0);
  });
});

test('a store whose reads lag by one version is 2-atomic for any number of clients', async () => {
  await fc.assert(
    fc.property(
      fc.nat(1e6),
      fc.constantFrom(2, 8, 20),
      fc.constantFrom(0, 0.02),
      (seed, clients, crashed) => {
        const { history } = registerHistory({ operations: 2000, clients, keys: 3, seed, behind: 1, crashed });
        expect(checkWithCounterexamples(staleness({ k: 2 }), anyHistory(history)).valid).toBe(true);
      },
    ),
    { numRuns: runs(20) },
  );
});

test('k = 1 and Δ = 0 are both equivalent to linearizable', async () => {
  await fc.assert(
    fc.property(fc.nat(1e6), fc.nat(1), (seed, behind) => {
      const { history } = registerHistory({ operations: 100, clients: 4, keys: 2, seed, behind });
      const { valid } = linearizable(register).check(history as never, unlimited()) as Verdict;
      expect(checkWithCounterexamples(staleness({ k: 1 }), anyHistory(history)).valid).toBe(valid);
      expect(checkWithCounterexamples(staleness({ deltaMs: 0 }), anyHistory(history)).valid).toBe(valid);
    }),
    { numRuns: runs(60) },
  );
});

test('a planted stale read and its age are always found', async () => {
  await fc.assert(
    fc.property(fc.nat(1e6), (seed) => {
      const { history, injected } = registerHistory({ operations: 600, clients: 4, seed, stale: 1 });
      fc.pre(injected.length > 0);
      const measured = checkWithCounterexamples(staleness(), anyHistory(history));
      expect(range(measured.facts['k']).low).toBeGreaterThanOrEqual(2);
      for (const options of [{ k: 1 }, { deltaMs: Number(measured.facts['Δ, ms']) / 2 }]) {
        const { valid, anomalies } = checkWithCounterexamples(staleness(options), anyHistory(history));
        expect(valid).toBe(false);
        expect(anomalies[0]?.operations).toContain(injected[0]);
      }
    }),
    { numRuns: runs(30) },
  );
});

describe('a picture of each anomaly:', () => {
  test.each([
    {
      title: 'two versions behind',
      options: { k: 2 },
      picture: `
        A  |─ write 1 ─| |─ write 2 ─| |─ write 3 ─|
        B                                            |─ read → 1 ─|`,
      kind: 'stale read',
      explanation:
        'Client 1 read at 0.053 s and got 1, although 2 newer values (2, 3) were already present by then, the first one for 16 ms.',
    },
    {
      title: 'a late read of the initial value',
      options: { deltaMs: 20 },
      picture: `
        A  |─ write 1 ─|
        B                                            |─ read → ∅ ─|`,
      kind: 'stale read',
      explanation:
        'Client 1 read at 0.053 s and got null, although client 0’s write of 1 had ended at 0.023 s, and the initial value is older than any write. The history would be linearizable only if reads had begun 30 ms earlier; the limit is 20 ms.',
    },
    {
      title: 'an older value after a newer one',
      options: { k: 1 },
      picture: `
        A  |─────────────── write 1 ───────────────|
        B   |─ read → 1 ─| |─ read → ∅ ─|`,
      kind: 'stale read',
      explanation:
        'Client 1 read at 0.027 s and got null, the initial value, although a newer value, 1, was already present by then, and had been for 2 ms.',
    },
    {
      title: 'two versions that are read alternately',
      options: { deltaMs: 1 },
      picture: `
        A  |──────────────────────────── write 1 ────────────────────────────|
        B  |──────────────────────────── write 2 ────────────────────────────|
        C    |─ read → 1 ─| |─ read → 2 ─| |─ read → 1 ─| |─ read → 2 ─|`,
      kind: 'stale read',
      explanation:
        'Client 2 read at 0.043 s and got 1, although client 2’s read of 2 had ended at 0.041 s, and 1 is older, since it was present before client 2 read 2 at 0.058 s. The history would be linearizable only if reads had begun 2 ms earlier; the limit is 1 ms.',
    },
    {
      title: 'three overlapping versions that are read in turn',
      options: { k: 2 },
      picture: `
        A  |──── write 1 ────|
        B  |──── write 2 ────|
        C  |──── write 3 ────|
        D                      |─ read → 1 ─| |─ read → 2 ─| |─ read → 3 ─| |─ read → 1 ─|`,
      kind: 'not 2-atomic',
      explanation:
        'Each read can be explained on its own, but no single order of the 3 writes lets all 3 reads return one of the last 2 values.',
    },
    {
      title: 'staleness does not explain a value that was never written',
      options: {},
      picture: `
        A  |─ read → 7 ─|`,
      kind: 'never written',
      operations: [0],
      explanation: expect.stringMatching(/Client 0 .*0\.011 s.* 7\b/) as string,
    },
  ])('$title', ({ options, picture, kind, operations, explanation }) => {
    const { valid, anomalies } = checkWithCounterexamples(staleness(options), historyFromPicture(picture));
    expect(valid).toBe(false);
    expect(anomalies).toMatchObject([{ kind, explanation, ...(operations && { operations }) }]);
  });
});

test('histograms count every read once', () => {
  const { history } = registerHistory({ operations: 1000, clients: 4, seed: 1, behind: 3 });
  const { histograms = [], facts } = checkWithCounterexamples(staleness(), anyHistory(history));
  expect(histograms.map(({ name }) => name)).toEqual([
    'reads by versions behind',
    'reads by time they were stale',
  ]);
  for (const { bars } of histograms)
    expect(bars.reduce((sum, { count }) => sum + count, 0)).toBe(facts['reads']);
});

test('invalid limits are rejected', () => {
  expect(() => staleness({ k: 0 })).toThrow('k must be a positive integer, not 0');
  expect(() => staleness({ deltaMs: -1 })).toThrow('a non-negative number of milliseconds, not -1');
});

test('without times, versions are still counted, and deltaMs is undecided', () => {
  const { history } = pictureWithoutTimes(`
    A  |─ write 1 ─| |─ write 2 ─|
    B                              |─ read → 1 ─|`);
  expect(checkWithCounterexamples(staleness(), history)).toMatchObject({ valid: true, facts: { k: 2 } });
  expect(checkWithCounterexamples(staleness({ k: 1 }), history).valid).toBe(false);
  expect(checkWithCounterexamples(staleness({ deltaMs: 5 }), history)).toMatchObject({
    valid: 'unknown',
    reason:
      'the history has no timestamps, and some keys are not linearizable; record timestamps, or check k instead',
  });
});

function pictureWithoutTimes(picture: string): { history: History } {
  const events = [...historyFromPicture(picture)].flatMap(
    ({ call, return: returned, process, f, input, output, outcome }) => [
      {
        index: call,
        time: NaN,
        process,
        type: 'invoke' as const,
        f,
        ...(input !== undefined && { value: input }),
      },
      {
        index: returned,
        time: NaN,
        process,
        type: outcome,
        f,
        ...(output !== undefined && { value: output }),
      },
    ],
  );
  return tabulate(events.toSorted((a, b) => a.index - b.index));
}
