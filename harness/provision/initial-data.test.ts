import { mkdtempDisposableSync } from 'node:fs';
import { readdir, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { copyInitialData, type DataCopier } from './initial-data.ts';

test('runs with the same process ID can create the same initial data at once', async () => {
  using copies = mkdtempDisposableSync(join(tmpdir(), 'labrys-initial-data-'));
  const copied: string[][] = [];
  const copier: DataCopier = {
    async create(folder) {
      await writeFile(join(folder, 'first'), '');
      await sleep(20);
      await writeFile(join(folder, 'second'), '');
    },
    copy: async (folder) => void copied.push((await readdir(folder)).toSorted()),
  };
  const recipe = { command: ['serve'], initialData: ['initialize'] };
  const spec = { initialCopies: copies.path, log: () => {} };
  const run = () => copyInitialData('n1', recipe, copier, spec, new AbortController().signal);
  await Promise.all([run(), run()]);
  expect(copied).toEqual([
    ['first', 'second'],
    ['first', 'second'],
  ]);
  expect(await readdir(copies.path)).toHaveLength(1);
});
