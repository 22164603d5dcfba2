import { once } from 'node:events';
import { execa } from 'execa';
import { expect, test } from 'vitest';
import { SUPERVISE } from './start.ts';

const LOSE_DONOR = 'echo "State transfer cannot be completed, need to abort."';
const failTransfer = (cause: string): string =>
  `echo "node restart required: IST receiver reported failure: ${cause}"; echo "Shifting OPEN -> CLOSED"`;

/** Supervises a shell command, which finds the number of its start in `$STARTS`. */
const supervise = (command: string) =>
  execa(
    'bash',
    ['-c', `ulimit -c 0; export STARTS=$((STARTS + 1)); server=(bash -c "$1")${SUPERVISE}`, 'bash', command],
    {
      reject: false,
    },
  );

test.each([
  ['printf last; exit 3', { exitCode: 3, stderr: 'last' }],
  ['kill -ABRT $$', { signal: 'SIGABRT' }],
  ['kill -KILL $$', { signal: 'SIGKILL' }],
  ['printf a; sleep 0.7; echo b', { exitCode: 0, stderr: 'ab' }],
  ['(sleep 3; echo orphan) & exit 4', { exitCode: 4, stderr: '' }],
  [`((STARTS == 3)) && exit 5; ${LOSE_DONOR}; kill -ABRT $$`, { exitCode: 5 }],
  [`((STARTS == 2)) && exit 7; ${failTransfer('Connection reset by peer')}; exec sleep 600`, { exitCode: 7 }],
  [`((STARTS == 2)) && exit 7; ${failTransfer('Writeset checksum failed')}; sleep 0.3`, { exitCode: 0 }],
])('the script ends as its server does: %s', async (command, ending) => {
  expect(await supervise(command)).toMatchObject(ending);
});

test('a server that is asked to stop shuts down in its own time, and is not restarted', async () => {
  const script = supervise(`trap 'sleep 0.7; exit 6' TERM; ${LOSE_DONOR}; while sleep 0.1; do :; done`);
  await once(script.stderr, 'data');
  script.kill();
  expect(await script).toMatchObject({ exitCode: 6 });
});
