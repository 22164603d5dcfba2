import { dirname } from 'node:path';
import { styleText } from 'node:util';
import { updateOverview } from '../nightly/overview/overview.ts';
import type { Plan } from '../record/plan.ts';
import type { Result } from '../record/result.ts';
import { standingOf } from '../record/signature.ts';
import { plural } from '../report/format.ts';
import {
  bugEntry,
  closingPart,
  knownInSwarm,
  verdictBlock,
  verdictPart,
  type BlockOptions,
} from '../report/terminal.ts';
import type { Judged } from '../run/check-run.ts';
import { listBugs } from '../report/bug-list.ts';
import type { Concluded, NumberedRun } from '../run/real-swarm.ts';
import { whyNoVerdict } from '../run/swarm-totals.ts';
import { displayPath } from '../support/source-location.ts';
import { printError, printOut } from '../support/output.ts';
import { failure } from './failure.ts';

/** Prints progress messages to stderr, unless `--quiet` is given. */
export const progress =
  ({ quiet }: { readonly quiet?: boolean }) =>
  (line: string): void =>
    void (quiet || printError(`${line}\n`));

/** Updates the overview page, which lists all runs. The page is in the directory above this run's directory. */
export const refreshOverview = ({ folder }: Judged): Promise<void> =>
  updateOverview(dirname(folder), progress({}));

interface PrintOptions {
  readonly json?: boolean;
  /** The reason why the command failed, if the verdict does not explain it. */
  readonly failed?: string;
}

/**
 * Updates the overview page and prints a run's result. This is the last step of every command that produces a verdict.
 */
export async function printRun(run: Judged, options: PrintOptions): Promise<void> {
  await refreshOverview(run);
  printResult(run.plan, run.result, run.folder, options);
}

/**
 * Prints a run's result in two stages. The verdict is printed as soon as it is known. The rest follows when the other
 * consistency models have been checked and the report has been written.
 */
export class RunPrinter {
  readonly #options: PrintOptions;
  #printed: Result | undefined;
  /**
   * True if the run's result has been printed in full, but its violation is not confirmed yet. The only output still to
   * come is whether a rerun reproduced the violation.
   */
  #awaitsConfirmation = false;

  constructor(options: PrintOptions) {
    this.#options = options;
  }

  verdict({ plan, result }: Pick<Judged, 'plan' | 'result'>): void {
    if (this.#options.json || isKnownSwarm({ plan, result })) return;
    printOut(`${verdictPart(plan, result, blockOptions())}\n`);
    this.#printed = result;
  }

  /**
   * Prints everything that follows the verdict. Use this while the run's violation still has to be confirmed by
   * rerunning the test.
   */
  unconfirmed(run: Judged): void {
    if (!this.#printed) return;
    this.#printClosing(run, this.#printed);
    this.#awaitsConfirmation = true;
  }

  withdraw(): void {
    if (this.#printed)
      printOut(
        '\nWithdrawn: the violation above did not recur when the test was repeated in fresh threads, so its directory was removed.\n\n',
      );
    this.#printed = undefined;
    this.#awaitsConfirmation = false;
  }

  async finish({
    violations = [],
    troubled = [],
    ...run
  }: Judged & Pick<Concluded, 'violations' | 'troubled'>): Promise<void> {
    if (this.#options.json) {
      const bugs = listBugs(violations).map(({ title, tests, isOneCause, explanation, example }) => ({
        title,
        tests,
        isOneCause,
        explanation,
        run: example.result.run,
        reproduce: example.result.reproduce,
      }));
      return printRun({ ...run, result: { ...run.result, ...(bugs.length > 0 && { bugs }) } }, this.#options);
    }
    await refreshOverview(run);
    const { plan, result, folder } = run;
    const known = knownInSwarm(plan, result, { ...blockOptions(), folder: displayPath(folder) });
    if (isKnownSwarm(run)) return printOut(`${known}\n`);
    if (!this.#printed) printResult(plan, result, folder, this.#options);
    else if (this.#awaitsConfirmation)
      printOut('\n✗ Confirmed: repeating the test in fresh threads produced the same history.\n');
    else if (violations.length === 0) this.#printClosing(run, this.#printed);
    if (this.#printed && violations.length > 0) this.#printViolations(violations);
    for (const { number, ...other } of troubled.filter((one) => one.folder !== folder)) {
      printOut(`\n? Test ${number} had no verdict: ${whyNoVerdict(other.result)}\n`);
      this.#printClosing(other, other.result);
    }
    if (known !== '') printOut(`\n${known}\n`);
  }

  /** Ends a swarm that went on after a violation. Each verdict has been printed, but may have scrolled out of sight. */
  #printViolations(violations: readonly NumberedRun[]): void {
    const bugs = listBugs(violations);
    printOut(`\nThe swarm found ${plural(bugs.length, 'distinct problem')}.\n`);
    if (bugs.length > 1 && bugs.some(({ isOneCause }) => !isOneCause))
      printOut('One bug can cause several of them.\n');
    for (const [i, bug] of bugs.entries())
      printOut(`\n${bugEntry(i + 1, bug, { ...blockOptions(), folder: displayPath(bug.example.folder) })}\n`);
  }

  #printClosing({ plan, result, folder }: Judged, printed: Result): void {
    printOut(`${closingPart(plan, result, { ...blockOptions(), folder: displayPath(folder) }, printed)}\n`);
  }
}

/** Returns whether a run represents a swarm that showed only known problems. Its details are then not printed. */
const isKnownSwarm = ({ plan, result }: Pick<Judged, 'plan' | 'result'>): boolean =>
  plan.swarm?.problems !== undefined && standingOf(result) === 'known';

const blockOptions = (): BlockOptions => ({
  // Let Node decide whether to use color, so that FORCE_COLOR and NO_COLOR are respected.
  colour: styleText('red', '.', { stream: process.stdout }) !== '.',
  width: process.stdout.columns ?? 100,
});

/** Prints the result to stdout, either as text or as a single JSON object. */
function printResult(plan: Plan, result: Result, folder: string, options: PrintOptions): void {
  if (options.json) {
    const reason = result.verdict === 'could-not-run' ? (result.reason ?? result.sentence) : options.failed;
    printOut(`${JSON.stringify({ ...result, ...(reason && failure(reason)) })}\n`);
    return;
  }
  const block = verdictBlock(plan, result, { ...blockOptions(), folder: displayPath(folder) });
  printOut(`${block.trimEnd()}\n`);
}
