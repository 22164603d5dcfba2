import { expect, test } from 'vitest';
import { checkers, checkersOf, MODEL_NAMES, sessions, type Verdict } from './index.ts';
import { checkerCases, type CheckerCase } from './testing/checker-cases.ts';

/**
 * A checker meets its deadline to within 100 ms if it reads the clock often enough. These tests therefore use a fake
 * clock that counts how often it is read, and that jumps past the deadline after a given number of readings.
 * bench/checkers-deadlines.ts measures the actual delay in milliseconds.
 */
const OPERATIONS = 20_000;

/** The reason for an undecided verdict must say how far the check got, what it has proven, and what to try next. */
const REASON = /^out of (time|memory).* after .*\d+.*\. Proven so far: .+\. Try .+\.$/;

test('every named checker has a case', () => {
  const names = checkerCases.map(({ checker, model }) => model ?? checker.name);
  for (const [name, make] of checkers) {
    // On the command line, `sessions` checks all session guarantees. The test case calls `sessions()` with its default
    // options, so its checker covers only four guarantees and has a different name.
    const checkerName = name === 'sessions' ? sessions().name : make().name;
    expect(names).toContain(checkerName === 'linearizable' ? name : checkerName);
  }
});

test.each(checkerCases.filter(({ searches }) => searches))(
  '$name: reads the clock regularly and stops at the deadline',
  async ({ checker, history: make, maxOperations = OPERATIONS }) => {
    const history = make(Math.min(maxOperations, OPERATIONS));
    const readingsUntil = async (
      limit: number,
    ): Promise<{ readonly verdict: Verdict; readonly readings: number }> => {
      let readings = 0;
      const now = (): number => (++readings > limit ? 1e6 : 0);
      const verdict = await checker.check(history, { deadline: 1000, now, memoryBytes: 2 ** 31 });
      return { verdict, readings };
    };
    const complete = await readingsUntil(Infinity);
    expect(complete.verdict.valid).toBe(true);
    expect(complete.readings).toBeGreaterThan(history.length / 4096);
    for (const share of [0.1, 0.5, 0.9]) {
      const limit = Math.floor(share * complete.readings);
      const stopped = await readingsUntil(limit);
      if (stopped.verdict.valid === true) expect(stopped.readings).toBeGreaterThanOrEqual(limit);
      else {
        expect(stopped.verdict.valid).toBe('unknown');
        expect(stopped.verdict.reason).toMatch(REASON);
      }
      // After the deadline, the checker may read the clock only a few more times.
      expect(stopped.readings - limit).toBeLessThan(20);
    }
    expect((await readingsUntil(0)).verdict.valid).toBe('unknown');
  },
);

test.each(checkerCases.filter(({ ignoresMemory }) => !ignoresMemory))(
  '$name: reports that the memory is not sufficient',
  async ({ checker, history: make }) => {
    const context = { deadline: Infinity, now: () => 0, memoryBytes: 100 };
    const { valid, reason } = await checker.check(make(OPERATIONS / 10), context);
    expect(valid).toBe('unknown');
    expect(reason).toMatch(REASON);
  },
);

test('every model of --model that gives up says which limit it met, and what to try', async () => {
  const { history: make } = checkerCases.find(({ checker }) => checker.name === 'sequential') as CheckerCase;
  const history = make(OPERATIONS / 10);
  const unlimited = { deadline: Infinity, now: () => 1, memoryBytes: 2 ** 31 };
  const givenUp: Verdict[] = [];
  for (const checker of MODEL_NAMES.flatMap((model) => checkersOf([model]))) {
    const { valid } = await checker.check(history, unlimited);
    for (const limit of [{ deadline: 0 }, { memoryBytes: 100 }]) {
      const limited = await checker.check(history, { ...unlimited, ...limit });
      if (limited.valid !== valid) givenUp.push(limited);
    }
  }
  expect(givenUp.length).toBeGreaterThan(10);
  expect(givenUp.filter(({ valid, reason = '' }) => valid !== 'unknown' || !REASON.test(reason))).toEqual([]);
});
