/** Decides when the machine has room for another test on real nodes. */
import { cpus, getPriority } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { LIGHT_RATE } from '../plan/swarm/swarm-kind.ts';
import type { TestOptions } from '../plan/test-options.ts';
import type { Plan } from '../record/plan.ts';

/**
 * The number of CPU cores that a test with a heavy load may need. On a machine with fewer than twice as many, it runs
 * alone.
 */
export const HEAVY_PROCESSORS = 4;
/** The memory that must remain free, in bytes. */
const SPARE_BYTES = 2 ** 30;
/** How long the use of the cores is measured, in milliseconds. */
const SAMPLE_MS = 1000;

/** Describes a test that may share the machine. A test without such a description runs alone. */
export type Place = { readonly isLight: boolean } | undefined;

/** Tests change their order only within groups of this size, so that a long swarm does not put off all heavy tests. */
const GROUP = 10;

/**
 * Yields the tests of a swarm in the order in which they should start, each with its index in `tests`. In each group, the
 * light tests go first, because several at once find most bugs sooner than a heavy one. Those with outages lead them,
 * since they take longest and would otherwise be left running alone.
 */
export async function* inStartingOrder<T extends Pick<TestOptions, 'outages'>>(
  tests: readonly T[],
  placeOf: (test: T) => Promise<Place>,
): AsyncGenerator<{ readonly number: number; readonly test: T; readonly place: Place }> {
  for (let first = 0; first < tests.length; first += GROUP) {
    const group = tests.slice(first, first + GROUP).map((test, i) => ({ number: first + i, test }));
    const postponed = [];
    for (const one of group.toSorted(
      (a, b) => Number(b.test.outages === true) - Number(a.test.outages === true),
    )) {
      const next = { ...one, place: await placeOf(one.test) };
      if (next.place?.isLight) yield next;
      else postponed.push(next);
    }
    yield* postponed.toSorted((a, b) => a.number - b.number);
  }
}

/** What the running tests use. Whatever else runs on the machine is charged to them. */
export interface Usage {
  /** For each running test, whether it is light. */
  readonly areLight: readonly boolean[];
  /** How many of the running tests have not begun their load, and so do not use their full share yet. */
  readonly starting: number;
  /** The average number of cores that a test uses once it has begun its load, if that has been measured. */
  readonly processorsPerTest: number | undefined;
  readonly usedBytes: number;
  readonly freeBytes: number;
}

/**
 * Returns whether another test fits beside those that are running, on a machine with this many cores. A light test is
 * expected to use as much as the average of the tests that have begun their load, and so is each test that is starting.
 * Only a second light test may start without a measurement, and each of the two is then given a core of its own.
 */
export function hasRoom(processors: number, usage: Usage, isNextLight: boolean): boolean {
  const { areLight, starting, processorsPerTest = 1, usedBytes, freeBytes } = usage;
  const { length } = areLight;
  if (length === 0) return true;
  if (usage.processorsPerTest === undefined && (length > 1 || !isNextLight)) return false;
  // A start keeps a core busy.
  if (starting >= (isNextLight ? processors : 1)) return false;
  const reserved = HEAVY_PROCESSORS * areLight.filter((one) => !one).length;
  const needed = isNextLight ? processorsPerTest : HEAVY_PROCESSORS;
  return (
    reserved + needed <= processors &&
    length * processorsPerTest + needed <= processors &&
    ((starting + 2) * usedBytes) / Math.max(1, length - starting) + SPARE_BYTES <= freeBytes
  );
}

/** The mean of the measurements counts once there are this many, which cover about the length of a test. */
const ENOUGH_SAMPLES = 30;

/**
 * Returns how many cores a test is expected to use, given all measurements of that so far. The latest one alone would
 * admit too many tests whenever the running ones are idle for a moment, for example during an election.
 */
export function expectedUse(samples: readonly number[]): number {
  const recent = samples.slice(-4 * ENOUGH_SAMPLES);
  const mean = recent.reduce((sum, one) => sum + one, 0) / recent.length;
  return Math.max(samples.at(-1) ?? 0, samples.length >= ENOUGH_SAMPLES ? mean : 0);
}

/**
 * Resolves with the number of the machine's cores that were busy during the next second. Programs with a low priority do
 * not count, because they give way to the tests. If this process has a low priority itself, they do count.
 */
export async function measureBusyProcessors(): Promise<number> {
  const idleMs = (): number =>
    cpus().reduce((sum, { times }) => sum + times.idle + (getPriority() > 0 ? 0 : times.nice), 0);
  const [before, began] = [idleMs(), performance.now()];
  await sleep(SAMPLE_MS);
  return Math.max(0, cpus().length - (idleMs() - before) / (performance.now() - began));
}

/** Returns whether this machine can measure what the nodes of a test use, because they run on it. */
export function runsOnThisMachine({ runtime }: Pick<Plan, 'runtime'>): boolean {
  const isEngineHere = process.platform === 'linux' && /^(unix:|$)/.test(process.env['DOCKER_HOST'] ?? '');
  return runtime === 'local' || (runtime === 'docker' && isEngineHere);
}

export const hasLightLoad = ({ phases }: Plan): boolean => (phases[0]?.perSecond ?? Infinity) <= LIGHT_RATE;
