import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { startProgram } from './start-program.ts';
import { testFolder } from './testing/test-folder.ts';

const folder = testFolder('program');

async function outcomeOf(command: readonly string[]) {
  const { stdout, stderr, ended } = startProgram(command);
  const [out, error, status] = await Promise.all([text(stdout), text(stderr), ended]);
  return { out, error, ...status };
}

test('a program that cannot be started ends with 127, and says why', async () => {
  expect(await outcomeOf(['/no/such/program'])).toMatchObject({
    code: 127,
    error: expect.stringMatching(/^\/no\/such\/program cannot be run: .*ENOENT/),
  });
});

test('where `#!` means nothing, a script is given to its interpreter', async () => {
  const script = join(folder, 'script');
  writeFileSync(
    script,
    '#!/opt/nowhere/node --no-warnings\nconsole.log(process.execArgv[0], process.argv[2]);',
  );
  chmodSync(script, 0o755);
  const { platform } = process;
  Object.defineProperty(process, 'platform', { value: 'win32' });
  onTestFinished(() => void Object.defineProperty(process, 'platform', { value: platform }));
  expect(await outcomeOf([script, 'a b'])).toMatchObject({ code: 0, out: '--no-warnings a b\n' });
});

test('a program that ignores the end of its input ends when its parent is killed', async () => {
  const server = `require('net').createServer(() => {}).listen(0, '127.0.0.1', function () { console.log(this.address().port); })`;
  const parent = spawn(process.execPath, [
    '-e',
    `import(${JSON.stringify(new URL('start-program.ts', import.meta.url))}).then(({ startProgram }) =>
      startProgram([process.execPath, '-e', ${JSON.stringify(server)}]).stdout.pipe(process.stdout))`,
  ]);
  const [port] = (await once(parent.stdout, 'data')) as [Buffer];
  const connection = connect(Number(String(port)), '127.0.0.1').on('error', () => {});
  await once(connection, 'connect');
  parent.kill('SIGKILL');
  await new Promise((resolve) => connection.on('close', resolve).resume());
  expect(connection.destroyed).toBe(true);
}, 60_000);
