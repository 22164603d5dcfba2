import { expect, test } from 'vitest';
import { sideBySide } from './side-by-side.ts';

test('jobs that are known only when another one has ended are run, too', async () => {
  const [waiting, ended] = [[1], [] as number[]];
  await sideBySide(
    () => waiting.shift(),
    () => 1,
    2,
    async (job) => {
      await Promise.resolve();
      ended.push(job);
      if (job < 3) waiting.push(job + 1);
    },
  );
  expect(ended).toEqual([1, 2, 3]);
});
