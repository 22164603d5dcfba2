/** Runs the tests of a swarm on real nodes, side by side as far as the machine has room. */
import { rmSync } from 'node:fs';
import { isMaintenance } from '../fault.ts';
import { readHistory } from '../judge/read-history.ts';
import { reproduceCommand, type Test } from '../plan/command-line.ts';
import { prepare } from '../plan/prepare.ts';
import { recordedOf } from '../plan/swarm/outcome.ts';
import type { TestOptions } from '../plan/test-options.ts';
import { registerRun } from '../provision/run-registry.ts';
import { replacePlan } from '../record/plan-file.ts';
import { covers, signaturesOf } from '../report/trend/signature.ts';
import { interrupts, type Interrupts } from '../support/interrupt.ts';
import { displayPath } from '../support/source-location.ts';
import { checkRun, workloadOf, type Judged } from './check-run.ts';
import { ResultFiles } from './folder-store.ts';
import { ConcurrentTests, MOST_UNSTARTED } from './concurrent-tests.ts';
import type { Observer, Run } from './run-test.ts';
import { inStartingOrder, type Place, placeOf } from './side-by-side.ts';
import type { FinishedPart, RealSwarmOptions } from './swarm-part.ts';
import { NO_TESTS, whyNoVerdict, withTest } from './swarm-totals.ts';

/** One in this many tests starts its nodes without their initial data, because first starts have bugs too. */
const FROM_NOTHING = 6;

const GOES_ON = 'The swarm goes on to look for other violations. Ctrl-C or --stop-on-violation ends it here.';

/** The run that represents a test or a swarm. */
export interface Concluded extends Judged, Pick<Run, 'annotations' | 'interrupted'> {
  /** If a swarm went on after its first violation, these are all the distinct ones that were not known. */
  readonly violations?: readonly DistinctViolation[];
  /** The tests of a swarm that saw bad news without finding a violation. Their numbers count from 1. */
  readonly troubled?: readonly (Judged & { readonly number: number })[];
}

/** A run that was the first of its swarm to show a violation. */
export interface DistinctViolation extends Judged {
  /** The signatures that no earlier test had shown. */
  readonly signatures: readonly string[];
  /** The numbers of all tests that showed one of these signatures, counting from 1. This run's number comes first. */
  readonly tests: readonly number[];
}

/**
 * Records each test in its own directory, and returns the run that represents the swarm. That is the first run with a
 * violation that is not known, or else the one that {@link recordedOf} chooses. Every test is saved to disk, because a
 * run on real nodes cannot be reproduced exactly.
 *
 * The swarm stops when it is interrupted, when several tests in a row could not run, and, unless `keepsGoing` is set, at
 * the first violation that is not known. The observer is notified of each distinct violation once, and of no other
 * verdict, because that would apply to a single test and not to the whole swarm.
 *
 * In a nightly run, the swarm counts as one test. Only its violations, or else the run that represents it, are added to
 * the trend file. The directories of the other runs are removed, unless they saw bad news.
 */
export async function runRealSwarm(
  swarm: Test,
  tests: readonly TestOptions[],
  observer: Observer,
  options: RealSwarmOptions,
): Promise<Concluded> {
  const { print } = observer;
  const { night } = options;
  const began = performance.now();
  using interrupted = interrupts(print);
  const finished = new FinishedTests(swarm, tests.length, observer, options);
  await runTests(swarm, tests, observer, options, { finished, interrupted });
  const chosen = finished.representative;
  let run: Judged = chosen;
  finished.removeAllBut(chosen);
  if (chosen.verdict === 'pass') {
    // Store the swarm's totals in the plan, so that `labrys check` gives the same result later.
    replacePlan(run.folder, { ...run.plan, swarm: finished.totals });
    run = await checkRun({ folder: run.folder, workload: workloadOf(run.plan) }, { print });
  }
  // In a nightly run, add the swarm's verdict to the trend file. Skip a violation, because it was added as soon as it
  // was found.
  if (night && chosen.verdict !== 'violation')
    new ResultFiles(run.folder, print).keep(
      { ...run.plan, night },
      run.result,
      (performance.now() - began) / 1000,
    );
  const { folder, plan, result } = run;
  const { annotations } = readHistory(folder);
  const violations = options.keepsGoing ? finished.violations : [];
  const { isInterrupted, troubled } = finished;
  return { folder, plan, result, annotations, interrupted: isInterrupted, violations, troubled };
}

/** Starts each test as soon as there is room for it, and resolves when all that were started have ended. */
async function runTests(
  { system }: Test,
  tests: readonly TestOptions[],
  observer: Observer,
  { night, needsMap, processors = 1 }: RealSwarmOptions,
  { finished, interrupted }: { readonly finished: FinishedTests; readonly interrupted: Interrupts },
): Promise<void> {
  await using copies = await registerRun({ run: 'labrys-swarm', folders: [] });
  const { command, known, ended } = finished;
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
  for await (const { number, test: options, place } of inStartingOrder(tests, describe)) {
    await concurrent.untilRoom(place);
    // If the swarm was interrupted between two tests, one more begins and ends at once, in order to record that.
    if (finished.isStuck || finished.isInterrupted || ended.aborted) break;
    const initialCopies = number % FROM_NOTHING === FROM_NOTHING - 1 ? undefined : copies.folder;
    const request = { system, options, night, needsMap, initialCopies, command, known: [...known] };
    concurrent.start(request, place, (part) => finished.add(number, part));
  }
  await concurrent.untilRoom(undefined);
}

/** Collects the results of a swarm's tests, in the order in which they end. */
class FinishedTests {
  readonly command: string;
  /** The signatures that were known before, and those that the swarm has found. */
  readonly known: string[];
  totals = NO_TESTS;
  readonly #count: number;
  readonly #observer: Observer;
  readonly #options: RealSwarmOptions;
  readonly #ended = new AbortController();
  readonly #parts: (FinishedPart & { readonly number: number })[] = [];
  /** For each run that was the first to show a violation, the signatures that were new. The key is the run's name. */
  readonly #news = new Map<string, readonly string[]>();

  constructor(swarm: Test, count: number, observer: Observer, options: RealSwarmOptions) {
    this.command = options.night?.test ?? reproduceCommand(swarm);
    this.known = [...(options.known ?? [])];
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
    return latest.filter(({ verdict }) => verdict === 'could-not-run').length === MOST_UNSTARTED;
  }

  get isInterrupted(): boolean {
    return this.#parts.some(({ interrupted }) => interrupted);
  }

  onVerdict(run: Pick<Run, 'plan' | 'result'>): void {
    const signatures = signaturesOf(run.plan, run.result, this.command);
    const unknown = this.#unknownIn(run, this.known);
    const isNew = signatures.length === 0 || unknown.length > 0;
    if (run.result.verdict !== 'violation' || !isNew || this.ended.aborted) return;
    this.known.push(...unknown);
    this.#news.set(run.plan.run, unknown);
    this.#observer.onVerdict?.(run);
    if (!this.#options.keepsGoing) this.#ended.abort(new Error('another test has found a violation'));
    else if (!this.#options.night && this.#news.size === 1) this.#observer.print(GOES_ON);
  }

  add(number: number, part: FinishedPart): void {
    const { verdict, result, folder, plan } = part;
    for (const earlier of this.#parts) if (earlier.verdict === verdict) this.#removeIfUnneeded(earlier);
    this.#parts.push({ ...part, number });
    if (part.interrupted || this.ended.aborted) return;
    this.totals = withTest(this.totals, part.figures);
    const which = `test ${number + 1} of ${this.#count}`;
    if (verdict === 'pass') this.#observer.print(`no violation in ${which}`);
    else if (verdict !== 'violation') this.#observer.print(`no verdict in ${which}: ${whyNoVerdict(result)}`);
    else {
      const isListed = this.#unknownIn(part, this.#options.known ?? []).length === 0;
      const what = this.#news.has(plan.run) ? 'a' : isListed ? 'a known' : 'a repeated';
      this.#observer.print(`${what} violation in ${which}: ${displayPath(folder)}`);
    }
  }

  /** Returns the signatures of a run's violations that none of the `known` signatures covers. */
  #unknownIn({ plan, result }: Pick<Run, 'plan' | 'result'>, known: readonly string[]): readonly string[] {
    return signaturesOf(plan, result, this.command).filter(
      (found) => !known.some((signature) => covers({ signature }, found)),
    );
  }

  get troubled(): NonNullable<Concluded['troubled']> {
    return this.#parts
      .filter(({ verdict, hasBadNews, interrupted }) => hasBadNews && verdict !== 'violation' && !interrupted)
      .map(({ folder, plan, result, number }) => ({ folder, plan, result, number: number + 1 }))
      .toSorted((a, b) => a.number - b.number);
  }

  get violations(): readonly DistinctViolation[] {
    const found = [...this.#news].flatMap(([run, signatures]) => {
      const first = this.#parts.find(({ plan }) => plan.run === run);
      if (!first) return [];
      const again = this.#parts
        .filter((part) => part !== first)
        .filter(({ plan, result }) =>
          signaturesOf(plan, result, this.command).some((one) => signatures.includes(one)),
        )
        .map(({ number }) => number + 1);
      const { folder, plan, result, number } = first;
      return { folder, plan, result, signatures, tests: [number + 1, ...again.toSorted((a, b) => a - b)] };
    });
    return found.toSorted(({ tests: [a = 0] }, { tests: [b = 0] }) => a - b);
  }

  get representative(): FinishedPart {
    const parts = this.#parts;
    const [first] = this.#news.keys();
    const news = parts.find(({ plan }) => plan.run === first);
    if (news || !this.isInterrupted) return news ?? recordedOf(parts);
    // Never report a test that passed, because the swarm as a whole did not finish.
    const bad = parts.filter((one) => one.verdict === 'violation' || (one.hasBadNews && !one.interrupted));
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
