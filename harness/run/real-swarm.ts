/** Runs the tests of a swarm on real nodes, side by side as far as the machine has room. */
import { rmSync } from 'node:fs';
import { dirname } from 'node:path';
import { isMaintenance } from '../fault.ts';
import type { Test } from '../plan/command-line.ts';
import { prepare } from '../plan/prepare.ts';
import { partOf } from '../plan/swarm/divide.ts';
import { hasNewViolation, recordedOf } from '../plan/swarm/outcome.ts';
import type { TestOptions } from '../plan/test-options.ts';
import { registerRun } from '../provision/run-registry.ts';
import { ignoringFullDisk } from '../record/full-disk.ts';
import { replacePlan } from '../record/plan-file.ts';
import { isViolation, standingOf, unknownSignaturesOf } from '../record/signature.ts';
import { interrupts, type Interrupts } from '../support/interrupt.ts';
import { displayPath } from '../support/source-location.ts';
import { checkRun, workloadOf, type Judged } from './check-run.ts';
import { readRecorded } from '../report/run-files.ts';
import { isPartialResult, recordVerdict, trendLine } from '../report/trend/trend.ts';
import { ResultFiles } from './folder-store.ts';
import { ConcurrentTests, MOST_UNSTARTED } from './concurrent-tests.ts';
import type { Observer, Run } from './run-test.ts';
import { inStartingOrder, type Place, placeOf } from './side-by-side.ts';
import type { FinishedPart, PartRequest, RealSwarmOptions } from './swarm-part.ts';
import { NO_TESTS, outcomeWords, withTest } from './swarm-totals.ts';

/** One in this many tests starts its nodes without their initial data, because first starts have bugs too. */
const FROM_NOTHING = 6;

export const GOES_ON =
  'The swarm goes on to look for other violations. Ctrl-C or --stop-on-violation ends it here.';

/** The run that represents a test or a swarm. */
export interface Concluded extends Judged, Pick<Run, 'annotations' | 'interrupted'> {
  /** If a swarm went on after its first violation, these are all tests with a violation that was not known. */
  readonly violations?: readonly NumberedRun[];
  /** The tests of a swarm that saw bad news without finding a new violation. */
  readonly troubled?: readonly NumberedRun[];
}

/** A test of a swarm. Its number counts from 1. */
export type NumberedRun = Judged & { readonly number: number };

/**
 * Records each test in its own directory, and returns the run that represents the swarm. That is the first run with a
 * violation that is not known, or else the one that {@link recordedOf} chooses. Every test is saved to disk, because a
 * run on real nodes cannot be reproduced exactly.
 *
 * The swarm stops when it is interrupted, when several tests in a row could not run, and, unless `keepsGoing` is set, at
 * the first violation that is not known. The observer is notified of each distinct violation once, and of no other
 * verdict, because that would apply to a single test and not to the whole swarm.
 *
 * The swarm counts as one test, so only its violations and the run that represents it are added to the trend file. In a
 * nightly run, the directories of the other runs are removed, unless they saw bad news.
 */
export async function runRealSwarm(
  swarm: Test,
  tests: readonly TestOptions[],
  observer: Observer,
  options: RealSwarmOptions,
): Promise<Concluded> {
  const { print } = observer;
  const began = performance.now();
  using interrupted = interrupts(print);
  const finished = new FinishedTests(tests.length, observer, options);
  await runTests(swarm, tests, observer, options, { finished, interrupted });
  const chosen = finished.representative;
  finished.removeAllBut(chosen);
  const { folder } = chosen;
  // Store the swarm's totals in the plan, so that `labrys check` gives the same result later.
  const plan = { ...chosen.plan, swarm: finished.totals };
  replacePlan(folder, plan);
  const { result } =
    chosen.verdict === 'pass' ? await checkRun({ folder, workload: workloadOf(plan) }, { print }) : chosen;
  const read = await readRecorded(folder, plan, result);
  const files = new ResultFiles(folder, print);
  files.keep(plan, result, (performance.now() - began) / 1000);
  if (chosen.verdict !== 'pass') await files.report(plan, result, read);
  const { annotations } = read;
  const violations = options.keepsGoing ? finished.violations : [];
  const { isInterrupted, troubled } = finished;
  return { folder, plan, result, annotations, interrupted: isInterrupted, violations, troubled };
}

/**
 * Starts each test as soon as there is room for it, and resolves when all that were started have ended.
 *
 * The use of the processor can only be estimated, so the tests sometimes overload the machine themselves. A test that has
 * no verdict after that is repeated alone at the end, and only the repetition counts.
 */
async function runTests(
  swarm: Test,
  tests: readonly TestOptions[],
  observer: Observer,
  { night, needsMap, processors = 1 }: RealSwarmOptions,
  { finished, interrupted }: { readonly finished: FinishedTests; readonly interrupted: Interrupts },
): Promise<void> {
  await using copies = await registerRun({ run: 'labrys-swarm', folders: [] });
  const { system } = swarm;
  const { reported, ended } = finished;
  const onVerdict: Observer['onVerdict'] = (run) => finished.onVerdict(run);
  await using concurrent = new ConcurrentTests(
    processors,
    { ...observer, onVerdict },
    { ...interrupted, discard: ended },
  );
  const describe = async (options: TestOptions): Promise<{ place: Place; isQuiet: boolean }> => {
    if (processors <= 1) return { place: undefined, isQuiet: false };
    const { plan, faults } = await prepare(system, options);
    return {
      place: placeOf(plan),
      isQuiet: faults.values().every(isMaintenance),
    };
  };
  // If the swarm was interrupted between two tests, one more begins and ends at once, in order to record that.
  const isOver = (): boolean => finished.isStuck || finished.isInterrupted || ended.aborted;
  const crowded: { readonly number: number; readonly request: PartRequest; readonly part: FinishedPart }[] =
    [];
  for await (const { number, test: options, place } of inStartingOrder(tests, describe)) {
    await concurrent.untilRoom(place);
    if (isOver()) break;
    const initialCopies = number % FROM_NOTHING === FROM_NOTHING - 1 ? undefined : copies.folder;
    const request = {
      system,
      options,
      night,
      partOf: partOf(swarm),
      needsMap,
      initialCopies,
      reported: [...reported],
    };
    concurrent.start(request, place, (part, ranBesideOthers) => {
      if (!ranBesideOthers || !part.wasOverloaded || !lacksVerdict(part)) return finished.add(number, part);
      crowded.push({ number, request, part });
      observer.print(
        `test ${number + 1} of ${tests.length} had no verdict on an overloaded machine, and will be repeated alone`,
      );
    });
  }
  await concurrent.untilRoom(undefined);
  for (const { number, request, part } of crowded) {
    if (isOver()) {
      finished.add(number, part);
      continue;
    }
    concurrent.start({ ...request, reported: [...reported] }, undefined, (again) =>
      finished.add(number, again),
    );
    await concurrent.untilRoom(undefined);
    discard(part, night !== undefined);
  }
}

/** Keeps the first attempt at a test from counting. It is in the trend if it has shown a known violation. */
function discard({ folder, plan, result }: FinishedPart, isRemoved: boolean): void {
  if (!isPartialResult(plan, result))
    ignoringFullDisk(() => recordVerdict(dirname(folder), { ...trendLine(plan, result), isRetried: true }));
  if (isRemoved) rmSync(folder, { recursive: true, force: true });
}

/** Returns whether a test that ran to its end neither passed, nor found a new violation, nor showed only known problems. */
const lacksVerdict = (part: FinishedPart): boolean =>
  !part.interrupted &&
  !hasNewViolation(part) &&
  (part.hasBadNews || (part.verdict !== 'pass' && !part.isKnown));

const unknownViolationsOf = ({ plan, result }: Pick<Run, 'plan' | 'result'>): readonly string[] =>
  unknownSignaturesOf(plan, result).filter(isViolation);

/** Collects the results of a swarm's tests, in the order in which they end. */
class FinishedTests {
  /**
   * The signatures that were reported before, and those that the swarm has found. Known violations are not among them.
   */
  readonly reported: string[];
  totals = NO_TESTS;
  readonly #count: number;
  readonly #observer: Observer;
  readonly #options: RealSwarmOptions;
  readonly #ended = new AbortController();
  readonly #parts: (FinishedPart & { readonly number: number })[] = [];
  /** For each run that was the first to show a violation, the signatures that were new. The key is the run's name. */
  readonly #news = new Map<string, readonly string[]>();

  constructor(count: number, observer: Observer, options: RealSwarmOptions) {
    this.reported = [...(options.reported ?? [])];
    this.#count = count;
    this.#observer = observer;
    this.#options = options;
  }

  /** A signal that is aborted when a violation ends the swarm. */
  get ended(): AbortSignal {
    return this.#ended.signal;
  }

  get isStuck(): boolean {
    const latest = this.#parts.slice(-MOST_UNSTARTED);
    return (
      latest.filter(({ verdict, isKnown }) => verdict === 'could-not-run' && !isKnown).length ===
      MOST_UNSTARTED
    );
  }

  get isInterrupted(): boolean {
    return this.#parts.some(({ interrupted }) => interrupted);
  }

  onVerdict(run: Pick<Run, 'plan' | 'result'>): void {
    const news = unknownViolationsOf(run).filter((signature) => !this.reported.includes(signature));
    if (news.length === 0 || this.ended.aborted) return;
    this.reported.push(...news);
    this.#news.set(run.plan.run, news);
    this.#observer.onVerdict?.(run);
    if (!this.#options.keepsGoing) this.#ended.abort(new Error('another test has found a violation'));
    else if (!this.#options.night && this.#news.size === 1) this.#observer.print(GOES_ON);
  }

  add(number: number, part: FinishedPart): void {
    const { result, folder, plan } = part;
    const standing = standingOf(result);
    // The first test with a known problem may represent the swarm, whereas only the last one that passed can.
    for (const earlier of this.#parts)
      if (standingOf(earlier.result) === standing && !earlier.isKnown) this.#removeIfUnneeded(earlier);
    this.#parts.push({ ...part, number });
    const endsSwarm = this.#news.has(plan.run) && this.ended.aborted;
    if (!endsSwarm && (part.interrupted || this.ended.aborted)) return;
    this.totals = withTest(this.totals, part.figures);
    if (endsSwarm) return;
    const isRepeated = standing === 'violation' && !this.#news.has(plan.run);
    const line = `${isRepeated ? 'a repeated violation' : outcomeWords(result)} in test ${number + 1} of ${this.#count}`;
    this.#observer.print(
      standing === 'pass' ? line : `${line}: ${part.figures.reason ?? displayPath(folder)}`,
    );
  }

  get troubled(): NonNullable<Concluded['troubled']> {
    return this.#parts
      .filter((part) => part.hasBadNews && !hasNewViolation(part) && !part.interrupted)
      .map(({ folder, plan, result, number }) => ({ folder, plan, result, number: number + 1 }))
      .toSorted((a, b) => a.number - b.number);
  }

  /** The tests that found a violation, with numbers that count from 1. */
  get violations(): readonly NumberedRun[] {
    return this.#parts
      .filter((part) => unknownViolationsOf(part).length > 0)
      .map(({ folder, plan, result, number }) => ({ folder, plan, result, number: number + 1 }));
  }

  get representative(): FinishedPart {
    const parts = this.#parts;
    const [first] = this.#news.keys();
    const news = parts.find(({ plan }) => plan.run === first);
    if (news || !this.isInterrupted) return news ?? recordedOf(parts);
    // Never report a test that passed, because the swarm as a whole did not finish.
    const bad = parts.filter((one) => hasNewViolation(one) || (one.hasBadNews && !one.interrupted));
    return bad.length > 0 ? recordedOf(bad) : (parts.find(({ interrupted }) => interrupted) as FinishedPart);
  }

  removeAllBut(chosen: FinishedPart): void {
    for (const part of this.#parts) if (part !== chosen) this.#removeIfUnneeded(part);
  }

  #removeIfUnneeded({ folder, verdict, hasBadNews }: FinishedPart): void {
    if (this.#options.night && verdict !== 'violation' && !hasBadNews)
      rmSync(folder, { recursive: true, force: true });
  }
}
