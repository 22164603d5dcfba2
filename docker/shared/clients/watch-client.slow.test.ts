import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { simulatedTrial } from '../../../harness/kit/testing/simulated-trial.ts';

const system = fileURLToPath(new URL('../testing/streams-in-memory.ts', import.meta.url));

test.each([
  ['slot', undefined, []],
  ['slot', 'confirms-on-arrival', ['skipped event']],
  ['subscription', undefined, []],
  ['subscription', 'resumes-from-now', ['skipped event']],
  ['subscription', 'resumes-from-the-first', ['old event']],
])('the watchers of a %s with the mistake %s show %j', async (stream, bug, kinds) => {
  const trial = {
    workload: 'watch',
    options: { stream },
    with: { begins: 'now', within: 500 },
    time: '40s',
    rate: 40,
  };
  const { result, kinds: found } = await simulatedTrial(system, trial, 1, bug);
  expect(result.verdict, result.sentence).toBe(bug ? 'violation' : 'pass');
  expect(found).toEqual(expect.arrayContaining(kinds));
});
