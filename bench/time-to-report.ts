/**
 * Measures how soon a swarm reports a violation in a Node program, compared with an earlier version of Labrys:
 * `npm run bench -- time-to-report [COMMIT] [CASE...]`. The cases are `example`, `store` and `shrink`. The case
 * `shrink` works only together with `example`. Both versions test the same files, which are taken from the earlier
 * version, and they shrink the same run.
 *
 * The output shows the wall time, which is meaningful only on an idle machine, and the CPU time. The CPU time includes
 * every child process that the command waited for. The benchmark needs Linux.
 */
import { execFileSync, spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { cpSync, globSync, mkdtempDisposableSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { checkOut } from '../test/earlier.ts';
import { timeCommand } from './commands.ts';

const [commit = '00e223c5', ...cases] = process.argv.slice(2);
const isWanted = (name: string): boolean => cases.length === 0 || cases.includes(name);
const TICKS_PER_SECOND = 100;
const SWARMS = {
  example: './labrys/my-system.mts --time 180s --seed 5',
  store: './store/store-system.ts --seed 1 --bug snapshot-no-sync',
};

using project = mkdtempDisposableSync(join(tmpdir(), 'labrys-bench-'));
const cwd = project.path;
const earlier = checkOut(commit);
const versions = { earlier: earlier.folder, now: join(import.meta.dirname, '..') };
type Version = keyof typeof versions;
const binOf = (version: Version): string => join(versions[version], 'harness/cli/bin.js');

function processorSeconds(pid: number): number {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ').at(-1)?.split(' ') ?? [];
  return fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) / TICKS_PER_SECOND;
}

/** The wall time and the CPU time of one measurement, in seconds. */
interface Times {
  readonly wall: number;
  readonly cpu: number;
}

const timesSince = (began: number, cpu: number): Times => ({ wall: (performance.now() - began) / 1000, cpu });

/**
 * Runs a swarm that must find a violation. It runs under a shell that stays alive afterward, so that we can read the
 * total CPU time from the shell.
 */
async function runSwarm(version: Version, name: keyof typeof SWARMS) {
  const results = `${version}-${name}`;
  const words = [
    'test',
    ...SWARMS[name].split(' '),
    '--runtime',
    'sim',
    '--nemesis',
    'swarm',
    '--results',
    results,
  ];
  const script = '"$@" & echo "pid $!"; wait $!; echo "exit $?"; read _';
  const began = performance.now();
  const shell = spawn('sh', ['-c', script, '-', process.execPath, binOf(version), ...words, '--quiet'], {
    cwd,
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  let output = '';
  let reported: Times | undefined;
  let total: Times | undefined;
  shell.stdout.setEncoding('utf8').on('data', (text: string) => {
    output += text;
    const hasEnded = /^exit \d+$/m.test(output);
    if (hasEnded) total = timesSince(began, processorSeconds(shell.pid as number));
    if (reported === undefined && output.includes('index.html'))
      try {
        reported = total ?? timesSince(began, processorSeconds(Number(/^pid (\d+)/m.exec(output)?.[1])));
      } catch {
        // The command has just exited, so its CPU time can no longer be read. This is harmless, because its parent
        // shell is about to report the exit.
      }
    if (hasEnded) shell.stdin.end();
  });
  await once(shell, 'close');
  if (!/^exit 1$/m.test(output) || !reported || !total)
    throw new Error(`${version} has found no violation in ${name}:\n${output}`);
  const [history = ''] = globSync(`${results}/*/history.jsonl`, { cwd });
  return {
    reported,
    total,
    hash: createHash('sha256')
      .update(readFileSync(join(cwd, history)))
      .digest('hex'),
  };
}

function shrink(version: Version): Times {
  // Both versions shrink the run that the earlier version recorded, because their swarms find the bug in different
  // tests.
  const [plan = ''] = globSync('earlier-example/*/plan.json', { cwd });
  const words = ['shrink', join(plan, '..'), '--results', `${version}-shrunk`];
  const began = performance.now();
  const { status, output, seconds } = timeCommand([process.execPath, binOf(version), ...words], { cwd });
  if (status !== 0) throw new Error(`${version} has not shrunk its run:\n${output}`);
  console.log(`  ${version}: ${/^.* → .*$/m.exec(output)?.[0]}`);
  return timesSince(began, seconds);
}

function compare(what: string, before: Times, now: Times): void {
  for (const [clock, name] of [
    ['wall', 'wall time'],
    ['cpu', 'CPU time'],
  ] as const)
    console.log(
      `${what}, ${name}: ${before[clock].toFixed(1)} s at ${commit}, ${now[clock].toFixed(1)} s now: ${(before[clock] / now[clock]).toFixed(2)} ×`,
    );
}

try {
  execFileSync(process.execPath, [binOf('earlier'), 'init', 'http'], { cwd, stdio: 'ignore' });
  cpSync(join(earlier.folder, 'harness/simulation/programs/testing'), join(cwd, 'store'), {
    recursive: true,
  });
  // The first run of each version fills its cache of compiled code.
  for (const version of ['earlier', 'now'] as const)
    timeCommand(
      [
        process.execPath,
        binOf(version),
        ...'test ./store/store-system.ts --runtime sim --time 1s'.split(' '),
      ],
      { cwd },
    );
  for (const name of (['example', 'store'] as const).filter(isWanted)) {
    const [before, now] = [await runSwarm('earlier', name), await runSwarm('now', name)];
    compare(`${name}, until the report`, before.reported, now.reported);
    compare(`${name}, the whole command`, before.total, now.total);
    console.log(`  the histories ${before.hash === now.hash ? 'are the same' : 'differ'}`);
  }
  if (isWanted('shrink')) compare('shrinking the example', shrink('earlier'), shrink('now'));
} finally {
  earlier.remove();
}
