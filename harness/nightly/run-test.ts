import { spawn, type ChildProcess, type StdioOptions } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync } from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { errorLine } from '../support/inspect-error.ts';
import { readPlan } from '../plan/files.ts';
import type { Plan } from '../plan/plan.ts';
import type { Result } from '../record/result.ts';
import type { Interrupts } from '../support/interrupt.ts';
import { NIGHT_VARIABLE } from '../run/run-test.ts';
import { removeMessagesIfFull } from './room.ts';

const MAIN = new URL('../cli/main.ts', import.meta.url);

export interface TestRequest {
  /** The arguments of `labrys test`, with `--seed`. */
  readonly words: readonly string[];
  readonly seed: number;
  readonly results: string;
  /** The night that the run is part of. */
  readonly night?: Plan['night'];
  readonly interrupts: Pick<Interrupts, 'stop' | 'abandon'>;
}

/** How a test ended: with a result, which is in the run's folder, or without one, and why. */
export type Ended =
  | Result
  | {
      readonly run?: string;
      readonly verdict?: undefined;
      readonly sentence: string;
      /** The command line, or a file that it names, is wrong. */
      readonly isWrong?: boolean;
    };

/**
 * Run `labrys test` as a process of its own. If it dies, or cannot write its result, what it has left running is removed, and
 * the history that it has recorded is checked.
 */
export async function runTest(request: TestRequest): Promise<Ended> {
  const { words, results, seed, night } = request;
  const before = new Set(readdirSync(results));
  const ended = await labrys(request, ['test', ...words, '--results', results, '--json', '--quiet']);
  if (ended.result?.run !== undefined) return ended.result;
  const { hint } = (ended.result ?? {}) as { readonly hint?: string };
  const sentence =
    ended.result === undefined
      ? `labrys test ${ended.how} before it had a verdict${ended.last === undefined ? '' : `: ${ended.last}`}`
      : asOneLine(ended.result.sentence, hint);
  const plans = readdirSync(results).map((name) => (before.has(name) ? undefined : tryToRead(name, results)));
  const run = plans.find(
    (plan) => (plan?.night?.seed ?? plan?.seed) === seed && plan?.night?.test === night?.test,
  )?.run;
  if (run === undefined) return { sentence, isWrong: ended.code === 64 };
  removeMessagesIfFull(results, run);
  await labrys(request, ['clean', run, '--results', results, '--json']);
  if (existsSync(join(results, run, 'history.jsonl'))) {
    // The test was started from here, so its workload may be loaded from anywhere.
    const { workload } = readPlan(join(results, run));
    const argv = ['check', join(results, run), '--workload', workload.name, '--json', '--quiet'];
    const { result } = await labrys(request, argv);
    if (result?.verdict === 'violation') return result;
  }
  return { run, sentence };
}

function tryToRead(run: string, results: string): Plan | undefined {
  try {
    return readPlan(join(results, run));
  } catch {
    return undefined;
  }
}

/** `no bug called "typo". Available: stale-read` */
export const asOneLine = (message: string, hint: string | undefined): string =>
  (hint === undefined ? message : `${message}. ${hint}`).replaceAll(/\s*\n\s*/g, ' ');

interface Process {
  /** The object that it printed. */
  readonly result?: Result;
  readonly code: number | null;
  /** `was killed by SIGKILL`. */
  readonly how: string;
  /** The most informative line of its last output. */
  readonly last: string | undefined;
}

/** Start a program of Labrys in a process that does not outlive this one. */
export function startNode(
  program: URL,
  argv: readonly string[],
  stdio: StdioOptions,
  { night, flags = [] }: { readonly night?: Plan['night']; readonly flags?: readonly string[] },
): ChildProcess {
  const child = spawn(process.execPath, [...flags, ...process.execArgv, fileURLToPath(program), ...argv], {
    stdio,
    // The terminal's signals reach only this process, which sends each one on once.
    detached: true,
    // If this process is killed, the test ends as after Ctrl-C.
    env: {
      ...process.env,
      [NIGHT_VARIABLE]: night ? JSON.stringify(night) : '',
      LABRYS_DIES_WITH: String(process.pid),
    },
  });
  // A test that hangs while it loads its system does not notice that. This shell's input ends with this process.
  const guard = spawn('sh', ['-c', 'read _; sleep 2; kill -HUP "$0"', String(child.pid)], {
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true,
  }).on('error', () => {});
  return child.on('exit', () => guard.kill('SIGKILL')).on('error', () => guard.kill('SIGKILL'));
}

/** Run a command of Labrys as a process of its own. */
export async function labrys(
  { interrupts, night }: Pick<TestRequest, 'interrupts' | 'night'>,
  argv: readonly string[],
): Promise<Process> {
  const child = startNode(MAIN, argv, ['ignore', 'pipe', 'pipe'], { night });
  let [stdout, stderr] = ['', ''];
  child.stdout?.setEncoding('utf8').on('data', (data: string) => (stdout += data));
  child.stderr?.setEncoding('utf8').on('data', (data: string) => (stderr = (stderr + data).slice(-10_000)));
  const interrupt = (): void => void child.kill('SIGINT');
  const signals = [interrupts.stop, interrupts.abandon];
  for (const signal of signals) signal.addEventListener('abort', interrupt, { once: true });
  const [code, signal] = (await once(child, 'close')) as [number | null, string | null];
  for (const each of signals) each.removeEventListener('abort', interrupt);
  const last = errorLine(stderr.split('\n'));
  try {
    // The user's code may print as well.
    const json = stdout.split('\n').findLast((line) => line.startsWith('{')) ?? '';
    return { result: JSON.parse(json) as Result, code, how: `ended with exit code ${code}`, last };
  } catch {
    return { code, how: howEnded(code, signal), last };
  }
}

function howEnded(code: number | null, signal: string | null): string {
  const killedBy =
    signal ?? Object.entries(constants.signals).find(([, number]) => code === 128 + number)?.[0];
  if (killedBy === undefined) return `ended with exit code ${code}`;
  return `was killed by ${killedBy}${killedBy === 'SIGKILL' ? ', perhaps because the machine ran out of memory,' : ''}`;
}
