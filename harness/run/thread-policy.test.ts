import { expect, test } from 'vitest';
import { decide, isSample, type Attempt, type Decision, type Knowledge } from './thread-policy.ts';

const usual: Knowledge = { tests: 7, restarts: 'sampled', confirmed: [] };
const situations = {
  usual,
  sample: { ...usual, tests: 100 },
  confirmed: { ...usual, confirmed: ['violation', 'crash', 'failure'] },
} as const satisfies Record<string, Knowledge>;
const REPEAT = 'repeat in new threads';

// Each row gives a test's outcome, whether it ran in reused or new threads, and the expected decision in three
// situations:
// - The test is an ordinary test.
// - The test was sampled in order to compare reused threads with new ones.
// - The test is an ordinary test, and the same outcome has already been confirmed once.
test.each<[Attempt['outcome'], threads: 'reused' | 'new', Decision, Decision, Decision]>([
  ['harmless', 'reused', 'accept', 'compare', 'accept'],
  ['harmless', 'new', 'accept', 'compare', 'accept'],
  ['violation', 'reused', REPEAT, REPEAT, 'accept'],
  ['violation', 'new', 'accept', 'compare', 'accept'],
  ['crash', 'reused', REPEAT, REPEAT, 'accept'],
  ['crash', 'new', 'accept', 'compare', 'accept'],
  ['failure', 'reused', REPEAT, REPEAT, REPEAT],
  ['failure', 'new', 'accept', 'accept', 'accept'],
])('%s in %s threads: %s, %s, %s', (outcome, threads, ...expected) => {
  const decisions = (defersViolations: boolean): Decision[] =>
    Object.values(situations).map((known) =>
      decide(known, { outcome, hasReused: threads === 'reused' }, defersViolations),
    );
  expect(decisions(false)).toEqual(expected);
  // If the caller confirms violations itself, every violation is accepted immediately. The other decisions stay the
  // same.
  expect(decisions(true)).toEqual(outcome === 'violation' ? ['accept', 'accept', 'accept'] : expected);
});

test.each<[tests: number, Knowledge['restarts'], boolean]>([
  [0, 'none', true],
  [1, 'none', false],
  [1, 'seen', true],
  [1, 'sampled', false],
  [200, 'sampled', true],
])('after %i tests, with restarts %s, the next one is a sample: %s', (tests, restarts, expected) => {
  expect(isSample({ tests, restarts, confirmed: [] })).toBe(expected);
});
