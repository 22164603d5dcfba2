/** Runs the many similar tests that `labrys shrink` and `labrys retest` need, and keeps only the runs that failed. */
import { cpSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { Test } from '../../plan/command-line.ts';
import { installVersions, runInstaller } from '../../plan/install-version.ts';
import type { TestOptions } from '../../plan/test-options.ts';
import { registerRun } from '../../provision/run-registry.ts';
import { leaves } from '../../record/leaves.ts';
import { replacePlan, writePlan } from '../../record/plan-file.ts';
import type { Plan } from '../../record/plan.ts';
import type { Result } from '../../record/result.ts';
import { waitingFor } from '../../support/waiting.ts';
import { checkRun, workloadOf, type Judged } from '../check-run.ts';
import { ConcurrentTests } from '../concurrent-tests.ts';
import { usableProcessors } from '../scheduler.ts';
import { placeOf, type Place } from '../side-by-side.ts';
import type { Print } from '../store.ts';
import { isSeenDuringLoad } from './suspect-faults.ts';

/** One finished run of a test. */
export interface FinishedTrial extends Judged {
  /** True if the run shows the same kind of violation as the original run. */
  readonly isSame: boolean;
}

export interface TrialsRequest {
  /** The test that reproduces the original run. */
  readonly test: Test;
  readonly original: Pick<Judged, 'plan' | 'result'>;
  /** Aborting this signal discards the runs that are in progress. No run is started afterward. */
  readonly end: AbortSignal;
}

/**
 * Returns the kinds of violation in a result, beginning with the one in its report. A kind is a check together with a
 * kind of anomaly, or a property together with the way in which it failed most often.
 */
function kindsOf({ verdict, checks, counterexample, properties = [] }: Result): readonly string[] {
  if (verdict !== 'violation') return [];
  const kindOf = (checker: string, kind: string): string => {
    const [commonest] = properties.find(({ name }) => name === checker)?.failures ?? [];
    return `${checker}/${commonest?.kind ?? kind}`;
  };
  const found = leaves(checks).flatMap(({ checker, valid, anomalies }) =>
    valid === false ? [...anomalies.map(({ kind }) => kindOf(checker, kind)), checker] : [],
  );
  if (counterexample === undefined) return found;
  return [kindOf(counterexample.property ?? counterexample.checker, counterexample.anomaly.kind), ...found];
}

/** Runs tests in child processes, side by side as far as the machine has room, and records them in a temporary directory. */
export class RecordedTrials implements AsyncDisposable {
  readonly #request: TrialsRequest;
  readonly #folder: string;
  readonly #concurrent: ConcurrentTests;
  readonly #resources: AsyncDisposableStack;
  #started = 0;

  static async open(request: TrialsRequest): Promise<RecordedTrials> {
    await installVersions(request.test, runInstaller);
    const resources = new AsyncDisposableStack();
    const { folder } = resources.use(await registerRun({ run: 'labrys-shrink', folders: [] }));
    return new RecordedTrials(request, folder, resources);
  }

  private constructor(request: TrialsRequest, folder: string, resources: AsyncDisposableStack) {
    const never = new AbortController().signal;
    const signals = { stop: never, abandon: never, discard: request.end };
    const observer = { print: () => {}, onVerdict: () => {} };
    this.#request = request;
    this.#folder = folder;
    this.#resources = resources;
    this.#concurrent = resources.use(new ConcurrentTests(usableProcessors(), observer, signals, 'children'));
  }

  /**
   * Runs each test that `next` returns when there is room for one, until it returns undefined. Resolves when all runs
   * have ended. The directory of a run is removed after `onEnd` unless its verdict is a violation or `could-not-run`.
   *
   * @param upcoming returns the test that `next` would return. It is needed if the tests differ in their rates.
   */
  async run(
    next: () => { readonly options: TestOptions; readonly onEnd: (trial: FinishedTrial) => void } | undefined,
    upcoming?: () => TestOptions | undefined,
  ): Promise<void> {
    const { test, original, end } = this.#request;
    const { plan, result } = original;
    const placeWith = ({ rate = test.options.rate }: TestOptions = {}): Place =>
      rate === test.options.rate
        ? placeOf(plan)
        : placeOf({
            ...plan,
            phases: [{ name: 'main', faultsAllowed: true, perSecond: rate === 'max' ? undefined : rate }],
          });
    const [kind] = kindsOf(result);
    // A run that stops at its first violation has no final reads, which may be needed to show this one.
    const needsEnd = !isSeenDuringLoad(original);
    for (;;) {
      await this.#concurrent.untilRoom(placeWith(upcoming?.()));
      const trial = end.aborted ? undefined : next();
      if (trial === undefined) break;
      const place = placeWith(trial.options);
      const options: TestOptions = {
        ...trial.options,
        stopOnViolation: needsEnd ? false : undefined,
        results: join(this.#folder, 'results'),
        keepData: 'never',
        // A recorded run must not be able to grant permission to inject faults into machines, so ignore its --yes.
        yes: false,
      };
      const { system } = test;
      const request = {
        system,
        options,
        initialCopies: this.#folder,
        reported: [],
      };
      const waiting = waitingFor(`run ${++this.#started}`);
      this.#resources.use(waiting);
      this.#concurrent.start(request, place, (part) => {
        waiting[Symbol.dispose]();
        trial.onEnd({ ...part, isSame: kindsOf(part.result).includes(kind ?? '') });
        if (part.verdict === 'pass' || part.verdict === 'undecided')
          rmSync(part.folder, { recursive: true, force: true });
      });
    }
    await this.#concurrent.untilRoom(undefined);
  }

  /** Copies a run into a results directory, and writes its result and its report again with the new path. */
  async keep(
    { folder, plan, result }: Judged,
    results: string,
    print: Print,
    shrunk?: Plan['shrunk'],
  ): Promise<Judged> {
    const kept = writePlan(resolve(results), { ...plan, shrunk });
    cpSync(folder, kept.folder, { recursive: true });
    replacePlan(kept.folder, kept.plan);
    if (result.verdict === 'could-not-run') return { ...kept, result };
    return await checkRun({ folder: kept.folder, workload: workloadOf(plan) }, { print });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#resources.disposeAsync();
  }
}

/**
 * Returns a test's options for its repetition with this number, counting from 0. Each repetition has its own seed, except
 * in a test that selects faults by their numbers, which apply to one seed only.
 */
export const repetitionOf = (options: TestOptions, number: number): TestOptions =>
  options.onlyFaults ? options : { ...options, seed: ((options.seed ?? 0) + number) % 2 ** 32 };

/** Describes the outcome of a trial in a line of progress. */
export function describeTrial({ isSame, result: { verdict, reason } }: FinishedTrial): string {
  if (verdict === 'violation') return isSame ? 'the same violation' : 'a different violation';
  return verdict === 'pass' ? 'no violation' : `no verdict (${reason?.slice(0, 200)})`;
}
