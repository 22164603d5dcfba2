import type { Verdict } from 'knossos-js';
import { describe, expect, test } from 'vitest';
import { resultOfFile } from './result-of-file.ts';
import { historyOfSmallRun, type SmallRun } from './testing/small-run.ts';

const STALE = { kind: 'stale read', operations: [0, 1], explanation: 'The read is stale.' };
const operations = [{ at: 1 }, { at: 2, f: 'read' }];

function resultOf(verdict: Partial<Verdict>, run?: SmallRun) {
  const { history, annotations = [] } = run ? historyOfSmallRun(run) : {};
  const checked = { checker: 'linearizable', valid: true, anomalies: [], facts: {}, ...verdict } as Verdict;
  return resultOfFile({ run: 'file', verdict: checked, history, annotations, recheck: '', checkMs: 0 });
}

describe.each([{ operations }, undefined])('with the history %j', (run) => {
  test.each<readonly [Partial<Verdict>, string, string]>([
    [{ valid: true }, 'pass', 'are linearizable. This run'],
    [{ valid: false, anomalies: [STALE] }, 'violation', 'The read is stale.'],
    [{ valid: false }, 'violation', 'The history violates linearizable'],
    [{ valid: 'unknown', reason: 'out of time' }, 'undecided', 'gave no result: out of time.'],
  ])('the check %j has the verdict %s', (check, verdict, words) => {
    expect(resultOf(check, run)).toMatchObject({
      verdict,
      sentence: expect.stringContaining(words),
      checks: [check],
    });
  });
});

test('a file with annotations has its faults in the sentence and in the counterexample', () => {
  const run = { operations, faults: [{ from: 0.5, to: 3 }] };
  expect(resultOf({}, run).sentence).toContain('under 1 confirmed fault');
  expect(resultOf({ valid: false, anomalies: [STALE] }, run).counterexample).toMatchObject({
    checker: 'linearizable',
    operations: [{ f: 'write' }, { f: 'read' }],
    faults: [{ name: 'hit' }],
  });
});
