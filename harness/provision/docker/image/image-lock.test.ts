import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { expect, test } from 'vitest';
import { lockImage } from './image-lock.ts';

const never = new AbortController().signal;

test('an image is locked until its holder releases it or is killed, and other images are not', async (context) => {
  context.skip(process.platform !== 'linux', 'only Linux has abstract sockets');
  const image = randomUUID();
  const hold = `const { lockImage } = await import(process.argv[1]);
    await lockImage(process.argv[2], new AbortController().signal);
    console.log('locked');
    setInterval(() => {}, 1000);`;
  const module = new URL('image-lock.ts', import.meta.url).href;
  const holder = spawn(process.execPath, ['--input-type=module', '-e', hold, module, image]);
  try {
    await once(holder.stdout, 'data');
    await expect(lockImage(image, AbortSignal.abort(new Error('enough')))).rejects.toThrow('enough');
    using _ = await lockImage(`${image}:other`, never);
  } finally {
    holder.kill('SIGKILL');
  }
  (await lockImage(image, never))[Symbol.dispose]();
  using _ = await lockImage(image, never);
});
