import { expect, test } from 'vitest';
import { EnvironmentError } from '../../harness/errors.ts';
import { checkNewestKernel, newestKernel } from './kernel.ts';

const reason = await newestKernel().then(
  () => '',
  (error: unknown) => {
    if (error instanceof EnvironmentError) return ` (skipped: ${error.message})`;
    throw error;
  },
);

test.skipIf(reason !== '')(
  `the clock fault works on Debian’s newest kernel${reason}`,
  { timeout: 300_000 },
  async () => {
    const { results } = await checkNewestKernel({ isShort: true });
    expect(results.filter(({ works }) => !works)).toEqual([]);
  },
);
