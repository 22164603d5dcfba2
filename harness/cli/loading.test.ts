import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';

test('a line is printed although the main thread runs no timers', async () => {
  const program = `
    import { beginLoading } from ${JSON.stringify(new URL('loading.ts', import.meta.url))};
    beginLoading(100);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);`;
  const child = spawn(process.execPath, ['--input-type=module', '--eval', program]);
  onTestFinished(() => void child.kill('SIGKILL'));
  const [line] = (await once(child.stderr, 'data')) as [Buffer];
  expect(String(line)).toMatch(/^waiting for Labrys to load \(\d+ s so far\)\n/);
});
