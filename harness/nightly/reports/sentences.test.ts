import { expect, test } from 'vitest';
import type { PropertyResult } from '../../record/result.ts';
import * as samples from '../../report/testing/runs.ts';
import { trendLine } from '../../report/trend/trend.ts';
import { describeUnmet } from './sentences.ts';

/** Builds the trend line of a run in which each `sometimes` assertion was met the given number of times. */
function runWith(counts: Readonly<Record<string, number>>) {
  const { plan, result } = samples.pass();
  const properties = Object.entries(counts).map(
    ([name, evaluations]) => ({ name, kind: 'sometimes', evaluations }) as PropertyResult,
  );
  return trendLine(plan, { ...result, properties });
}

test('a nightly run reports the assertions that none of its runs has met', () => {
  const runs = [runWith({ retried: 0, refunded: 0 }), runWith({ retried: 2 }), runWith({})];
  expect(describeUnmet({ runs })).toEqual([
    'In 3 recorded runs, 1 rare path or “sometimes” assertion never occurred: “refunded”. The other 1 did.',
  ]);
  expect(describeUnmet({ runs: runs.slice(1) })).toEqual([]);
});
