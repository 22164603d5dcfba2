/**
 * Keeps this process on one CPU core while its threads take turns, as the threads of simulated programs do.
 *
 * A thread wakes the next one just before it goes to sleep. Linux sees that the current core is still busy, and runs
 * the next thread on an idle core, which first has to wake up and fill its caches. That happens thousands of times per
 * second, and costs up to a quarter of a simulation's CPU time (see docs/results/benchmarks.md).
 *
 * Node cannot set the CPU affinity of a process, so this module runs `taskset`. Where that is impossible, it does
 * nothing. The affinity affects only the speed of a simulation, and never its result.
 */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { isMainThread } from 'node:worker_threads';

/** The number of turns between two reviews of the affinity. A shorter simulation would gain nothing from one. */
const TURNS = 500;
/**
 * If the process gets less than `share` of its core during a period of at least `ms` milliseconds, it is competing with
 * another process. It then lets Linux choose the cores for the next `pauseMs` milliseconds.
 */
const CONTENTION = { share: 0.7, ms: 400, pauseMs: 5000 } as const;
/** How many times to try `taskset`, which fails halfway if one of the threads exits in the meantime. */
const TRIES = 3;
/** The position of the field `processor` in `/proc/PID/stat`, counting from the field after the command's name. */
const PROCESSOR_FIELD = 36;

interface Confinement {
  /** The cores that the process could use before, as a list such as `0-3,8`. */
  readonly allowed: string;
  /** The real time and the CPU time at which the current period of observation began, in milliseconds. */
  since: { readonly real: number; readonly cpu: number };
}

/** Save the real clock, because the global `performance` is not available during a simulation. */
const realMs = performance.now.bind(performance);

let turns = 0;
let confinement: Confinement | undefined;
/** The real time before which the process is not confined. A worker thread must not confine the other threads. */
let pausedUntil = process.platform === 'linux' && isMainThread ? 0 : Infinity;

/**
 * Reports that one thread is about to hand control to another. After a number of such calls, all threads of the process
 * are confined to the core on which it is running, until {@link releaseCore} is called.
 */
export function noteTurn(): void {
  if (++turns < TURNS) return;
  turns = 0;
  const now = times();
  if (confinement === undefined) return now.real >= pausedUntil ? confine() : undefined;
  const { real, cpu } = confinement.since;
  if (now.real - real < CONTENTION.ms) return;
  confinement.since = now;
  if (now.cpu - cpu >= CONTENTION.share * (now.real - real)) return;
  pausedUntil = now.real + CONTENTION.pauseMs;
  releaseCore();
}

/**
 * Lets the process use all of its cores again. Call this when the threads stop taking turns, and before starting a
 * child process, which would inherit the confinement.
 */
export function releaseCore(): void {
  if (confinement) setAffinity(confinement.allowed);
  [confinement, turns] = [undefined, 0];
}

function confine(): void {
  const allowed = /^Cpus_allowed_list:\s*(\d+[-,]\S+)/m.exec(readOwn('status'))?.[1];
  const stat = readOwn('stat');
  const core = stat.slice(stat.lastIndexOf(')') + 2).split(' ')[PROCESSOR_FIELD];
  if (allowed !== undefined && core !== undefined) {
    confinement = { allowed, since: times() };
    if (setAffinity(core)) return;
  }
  pausedUntil = Infinity;
  releaseCore();
}

/** Sets the cores of all threads, and returns whether that succeeded. */
function setAffinity(cores: string): boolean {
  const words = ['-a', '-c', '-p', cores, String(process.pid)];
  for (let tries = 0; tries < TRIES; tries++)
    if (spawnSync('taskset', words, { stdio: 'ignore' }).status === 0) return true;
  return false;
}

/** Reads a file in `/proc/self`. The result is empty if the file is not available. */
function readOwn(name: string): string {
  try {
    return readFileSync(`/proc/self/${name}`, 'utf8');
  } catch {
    return '';
  }
}

function times(): Confinement['since'] {
  const { user, system } = process.cpuUsage();
  return { real: realMs(), cpu: (user + system) / 1000 };
}
