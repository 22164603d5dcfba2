import { expect, test } from 'vitest';
import { simulatedTrial } from '../../../harness/kit/testing/simulated-trial.ts';
import type { Bug } from './bugs.ts';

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
