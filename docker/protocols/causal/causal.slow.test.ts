import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { simulatedTrial } from '../../../harness/kit/testing/simulated-trial.ts';
import type { Bug } from './bugs.ts';
import { bugs as bugsOfCops } from './testing/cops.ts';

const BROKEN_BY: Readonly<Record<string, Bug>> = {
  'read-your-writes': 'reads-before-own-writes',
  'monotonic-reads': 'reads-before-seen-writes',
  'monotonic-writes': 'writes-before-own-writes',
  'writes-follow-reads': 'writes-before-seen-writes',
};

test.each(Object.entries(BROKEN_BY))(
  '%s is violated with %s, and the other three guarantees hold',
  async (broken, bug) => {
    const verdicts: Record<string, string> = {};
    for (const model of [...Object.keys(BROKEN_BY), 'causal']) {
      const { result } = await simulatedTrial('causal', { model, nemesis: 'partition', time: '10s' }, 1, bug);
      verdicts[model] = result.verdict;
    }
    expect(verdicts).toEqual({
      ...Object.fromEntries(Object.keys(BROKEN_BY).map((model) => [model, 'pass'])),
      [broken]: 'violation',
      causal: 'violation',
    });
  },
);

test.each([undefined, ...Object.keys(bugsOfCops)])(
  'a store with explicit dependencies passes only if it tracks them all: %s',
  async (bug) => {
    const system = fileURLToPath(new URL('testing/cops-system.ts', import.meta.url));
    const trial = { nemesis: 'partition:bridge', time: '15s', with: { sticky: true } };
    const verdicts = new Set<string>();
    for (let seed = 1; seed <= (bug ? 6 : 1) && !verdicts.has('violation'); seed++)
      verdicts.add((await simulatedTrial(system, trial, seed, bug)).result.verdict);
    expect(verdicts).toContain(bug ? 'violation' : 'pass');
  },
);
