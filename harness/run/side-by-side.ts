/** Decides when the machine has room for another test on real nodes. */
import { cpus } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { OVERLOADED } from '../judge/overload.ts';
import { defaultRate } from '../plan/create-plan.ts';
import { LIGHT_RATE, REAL_CYCLE } from '../plan/swarm/swarm-kind.ts';
import type { Plan } from '../record/plan.ts';
import { idleShareMeter } from '../support/time-real.ts';

/**
 * The number of CPU cores that a test with a heavy load may need. On a machine with fewer than twice as many, it runs
 * alone.
 */
export const HEAVY_PROCESSORS = 4;
/** The share of the cores that tests may use while the load average is high. */
const CROWDED_SHARE = 0.85;
/** A start that takes longer than this, in milliseconds, would delay the other tests for much of their duration. */
const LONG_START_MS = 12_000;
/** The memory that must remain free, in bytes. */
const SPARE_BYTES = 2 ** 30;
/** How long the use of the cores is measured, in milliseconds. */
const SAMPLE_MS = 1000;

/**
 * Says how many cores a test reserves, however few it uses at the moment. A light test reserves none. A test without a
 * place runs alone.
 */
export type Place = { readonly reserves: number } | undefined;

/**
 * Returns the place of a test. It has none if its nodes run on other machines, whose use cannot be measured.
 *
 * A single server and its clients mostly wait for each other, so at the usual rate they use less than one core. A short
 * delay cannot cause an election there either.
 */
export function placeOf({ runtime, nodes, phases }: Pick<Plan, 'runtime' | 'nodes' | 'phases'>): Place {
  const isEngineHere = process.platform === 'linux' && /^(unix:|$)/.test(process.env['DOCKER_HOST'] ?? '');
  if (runtime !== 'local' && !(runtime === 'docker' && isEngineHere)) return undefined;
  const rate = phases[0]?.perSecond ?? Infinity;
  if (rate <= LIGHT_RATE) return { reserves: 0 };
  return { reserves: nodes.length === 1 && rate <= defaultRate ? 1 : HEAVY_PROCESSORS };
}

/**
 * Yields the tests of a swarm in the order in which they should start, each with its index in `tests`. In each cycle, the
 * light tests go first, because several at once find most bugs sooner than a heavy one. Next come the quiet tests, which
 * run only maintenance commands, and so complete more operations than those whose nodes are often down. No test
 * leaves its cycle, so that a long swarm does not put off all heavy tests.
 */
export async function* inStartingOrder<T>(
  tests: readonly T[],
  describe: (test: T) => Promise<{ readonly place: Place; readonly isQuiet: boolean }>,
): AsyncGenerator<{ readonly number: number; readonly test: T; readonly place: Place }> {
  for (let first = 0; first < tests.length; first += REAL_CYCLE) {
    const postponed = [];
    for (const [i, test] of tests.slice(first, first + REAL_CYCLE).entries()) {
      const next = { number: first + i, test, ...(await describe(test)) };
      if (next.place?.reserves === 0) yield next;
      else postponed.push(next);
    }
    yield* postponed.toSorted((a, b) => Number(b.isQuiet) - Number(a.isQuiet));
  }
}

/** What the running tests use. Whatever else runs on the machine is charged to them. */
export interface Usage {
  /** For each running test, the number of cores that it reserves. */
  readonly reserved: readonly number[];
  /** How many of the running tests have not begun their load, and so do not use their full share yet. */
  readonly starting: number;
  /** How long the latest test needed to begin its load, in milliseconds. */
  readonly startMs?: number;
  /** The average number of cores that a test uses once it has begun its load, if that has been measured. */
  readonly processorsPerTest: number | undefined;
  /** The number of tests that were running when that was measured. By default, it is the present number. */
  readonly measuredTests?: number;
  /** The machine's load average divided by its number of cores. It is 0 if the operating system reports none. */
  readonly loadPerProcessor?: number;
  readonly usedBytes: number;
  readonly freeBytes: number;
}

/**
 * Returns whether another test fits beside those that are running, on a machine with this many cores. A light test is
 * expected to use as much as the average of the tests that have begun their load, and so is each test that is starting.
 * Only a second light test may start without a measurement, and each of the two is then given a core of its own.
 *
 * @param reserves the number of cores that the next test reserves
 */
export function hasRoom(processors: number, usage: Usage, reserves: number): boolean {
  const { reserved, starting, processorsPerTest = 1, loadPerProcessor = 0, usedBytes, freeBytes } = usage;
  const { length } = reserved;
  const { measuredTests = length, startMs = 0 } = usage;
  const isNextLight = reserves === 0;
  if (length === 0) return true;
  if (usage.processorsPerTest === undefined && (length > 1 || !isNextLight)) return false;
  // Another test would only add to an overload, whichever programs are causing it.
  if (loadPerProcessor >= OVERLOADED) return false;
  // A few tests may all be idle while they are measured, so their number at most doubles before the next measurement.
  if (length >= 2 * measuredTests) return false;
  // Servers with many threads delay each other greatly once the cores are saturated, so some CPU time must stay free.
  // The load average alone cannot decide this, because it stays high for a minute after tests have ended.
  const isCrowded = (loadPerProcessor * (length + 1)) / Math.max(length, measuredTests) >= OVERLOADED;
  if (isCrowded && (length + 1) * processorsPerTest > CROWDED_SHARE * processors) return false;
  // A start keeps a core busy.
  if (starting >= (isNextLight ? processors : 1)) return false;
  // A long start needs a core of its own, and may take a second one, because its nodes initialize their data in parallel.
  if (startMs > LONG_START_MS && (length - starting) * processorsPerTest + 2 * starting + 1 > processors)
    return false;
  // A slight delay does no harm, so a light test may start if half of its expected CPU time is free. With many tests, the
  // errors of the estimate add up, so all of that time must be free.
  const needed = isNextLight ? processorsPerTest / (length < 2 * processors ? 2 : 1) : reserves;
  return (
    reserved.reduce((sum, one) => sum + one, needed) <= processors &&
    length * processorsPerTest + needed <= processors &&
    ((starting + 2) * usedBytes) / Math.max(1, length - starting) + SPARE_BYTES <= freeBytes
  );
}

/** An estimate needs `least` measurements, and is based on the latest `most`. */
const SAMPLES = { least: 3, most: 15 };
/** Cores that are this busy are saturated, and the tests are assumed to need this many times what they get. */
const SATURATED = { share: 0.95, factor: 1.25 };

interface Sample {
  readonly perTest: number;
  readonly tests: number;
}

const meanOf = (samples: readonly Sample[]): number | undefined =>
  samples.length < SAMPLES.least
    ? undefined
    : samples.reduce((sum, one) => sum + one.perTest, 0) / samples.length;

/**
 * Estimates how many cores a test needs. A single measurement would admit too many tests whenever the running ones are
 * idle for a moment, for example during an election.
 */
export class ExpectedUse {
  readonly #processors: number;
  readonly #samples: Sample[] = [];
  /** The measurements during which every running test was generating load. */
  readonly #underLoad: Sample[] = [];

  constructor(processors: number) {
    this.#processors = processors;
  }

  /** Adds a measurement of how many cores were busy while `tests` were running, of which `ending` had finished their load. */
  add(busyProcessors: number, tests: number, ending = 0): void {
    // The more the tests starve each other, the less each of them appears to use.
    const factor = busyProcessors >= SATURATED.share * this.#processors ? SATURATED.factor : 1;
    const sample = { perTest: (factor * busyProcessors) / tests, tests };
    for (const samples of ending === 0 ? [this.#samples, this.#underLoad] : [this.#samples])
      if (samples.push(sample) > SAMPLES.most) samples.shift();
  }

  /**
   * Returns the average number of cores for each test, if one more starts beside `tests`, of which `ending` have finished
   * their load. It is undefined if there are too few measurements.
   *
   * A test may wait for a minute after its load, and use almost nothing. The latest measurements then say little about the
   * tests that start next, so each of those counts at least as much as a test that was measured under load.
   */
  perTest(tests: number, ending = 0): number | undefined {
    const latest = meanOf(this.#samples);
    const underLoad = ((meanOf(this.#underLoad) ?? 0) * (tests - ending + 1)) / (tests + 1);
    return latest === undefined ? undefined : Math.max(latest, underLoad);
  }

  /** The greatest number of running tests for which there are enough measurements, if any. */
  get measuredTests(): number | undefined {
    return this.#samples.toSorted((a, b) => b.tests - a.tests)[SAMPLES.least - 1]?.tests;
  }

  clear(): void {
    this.#samples.length = this.#underLoad.length = 0;
  }
}

/** Resolves with the number of the machine's cores that were busy during the next second. */
export async function measureBusyProcessors(): Promise<number> {
  const idleShare = idleShareMeter();
  idleShare();
  await sleep(SAMPLE_MS);
  return cpus().length * Math.max(0, 1 - idleShare());
}
