/**
 * These tests need only one thread and a tiny history. `judge.slow.test.ts` covers the real checkers, and checkers that
 * must be stopped.
 */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { Result } from '../record/result.ts';
import type { AnyWorkload } from '../workload.ts';
import { judge, type JudgeOptions } from './judge.ts';
import misbehaving from './testing/misbehaving.ts';
import { plan } from './testing/run.ts';
import { historyOfSmallRun, type SmallOperation } from './testing/small-run.ts';

interface Case extends JudgeOptions {
  readonly operations?: readonly SmallOperation[];
  readonly workload?: Partial<AnyWorkload>;
}

/**
 * Judges a tiny run. If `checkers` is omitted, the workload's options in the plan are empty, as they would be in a plan
 * from before that option was added.
 */
function judged(checkers?: readonly string[], { operations = [{ at: 1 }], workload, ...options }: Case = {}) {
  return judge(
    {
      plan: {
        ...plan,
        clients: 1,
        requires: { okOperations: 1, faultsConfirmed: true, evidence: 'basic' },
        workload: { name: 'misbehaving', options: checkers ? { checkers } : {} },
        check: { ...plan.check, seconds: 600 },
      },
      workload: { ...(misbehaving as unknown as AnyWorkload), ...workload },
      workloadFile: join(import.meta.dirname, 'testing/misbehaving.ts'),
    },
    historyOfSmallRun({ operations }),
    options,
  );
}

const summaryOf = ({ verdict, checks }: Result) => [verdict, ...checks.map(({ valid }) => valid)];

test('each checker of the workload contributes to the verdict, which is announced once', async () => {
  const announced: string[] = [];
  const result = await judged(undefined, {
    onResult: ({ verdict }) => announced.push(`result ${verdict}`),
    onVerdict: ({ verdict }) => announced.push(`verdict ${verdict}`),
  });
  expect([summaryOf(result), announced]).toEqual([
    ['pass', true],
    ['result pass', 'verdict pass'],
  ]);
  expect(summaryOf(await judged(['fine', 'false']))).toEqual(['violation', true, false]);
  expect(summaryOf(await judged(['unknown', 'fine']))).toEqual(['undecided', 'unknown', true]);
});

test('an empty history is not checked', async () => {
  expect(summaryOf(await judged(['false'], { operations: [] }))).toEqual(['undecided']);
});

test('a run that the caller knows to be incomplete does not pass', async () => {
  const cutShort = { why: 'failed', message: 'the disk is full' } as const;
  expect(summaryOf(await judged(['fine'], { cutShort }))).toEqual(['could-not-run', true]);
});

test('if computing the statistics of the history throws, the run cannot pass, but a violation counts', async () => {
  const workload = { sometimes: () => expect.unreachable() };
  const result = await judged(['fine'], { workload });
  expect(summaryOf(result)).toEqual(['undecided', true]);
  expect(result.evidence[0]).toMatchObject({ what: 'the history could be read', enough: false });
  expect(summaryOf(await judged(['false'], { workload }))).toEqual(['violation', false]);
});

test('a checker that is interrupted or throws has no result', async () => {
  expect(summaryOf(await judged(['fine'], { signal: AbortSignal.abort() }))).toEqual([
    'undecided',
    'unknown',
  ]);
  expect(await judged(['throws'])).toMatchObject({ verdict: 'undecided', reason: 'unexpected value' });
});
