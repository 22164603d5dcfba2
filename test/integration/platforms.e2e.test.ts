import { execa } from 'execa';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { scratch } from './labrys.ts';

test(
  'checks, simulations and Maelstrom’s programs need nothing but Node, on a machine that says it is a Mac',
  { tags: 'exhaustive', timeout: 600_000 },
  async () => {
    using folder = scratch();
    const preload = join(folder.path, 'platform.cjs');
    writeFileSync(preload, `Object.defineProperty(process, 'platform', { value: 'darwin' });`);
    const { stdout, exitCode } = await execa(
      process.execPath,
      ['--test-reporter=tap', join(import.meta.dirname, '../platforms/operating-systems.ts')],
      { env: { NODE_OPTIONS: `--require ${preload}` }, reject: false },
    );
    expect(stdout).toMatch(/^# pass 8\n# fail 0$/m);
    expect(exitCode).toBe(0);
  },
);
