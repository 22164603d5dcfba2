import { join } from 'node:path';
import { LabrysError } from '../../errors.ts';
import type { RunVerdict } from '../../record/result.ts';
import { displayPath } from '../../support/source-location.ts';
import { printRun, refreshOverview } from '../print.ts';
import { testSystem } from '../../run/test-system.ts';
import { openProgressView, restartInNamespaces, type ProgressView } from '../progress-view.ts';
import { printOut } from '../../support/output.ts';

interface DemoStep {
  readonly title: string;
  readonly bug?: string;
  readonly expected: RunVerdict;
}

const steps: readonly DemoStep[] = [
  {
    title: '1  Raft with a seeded bug: a leader that does not know it has been replaced still serves reads.',
    bug: 'stale-read',
    expected: 'violation',
  },
  { title: '2  The same test without the bug.', expected: 'pass' },
];

/**
 * The seeds that the demo tries, in order. The first seed usually finds the bug, but it schedules only one long
 * partition, and on a very busy machine there may be no leader to isolate at that time. The second seed schedules four
 * partitions.
 */
const SEEDS = [1, 6];

/** The verdicts that are worth retrying, because another seed may change them. */
const RETRIED_VERDICTS: ReadonlySet<RunVerdict> = new Set(['undecided', 'pass']);

/**
 * Implements `labrys demo`. It partitions real nodes to expose a seeded bug, and then tests the same system without the
 * bug.
 */
export async function demo(options: { results?: string; json?: boolean; quiet?: boolean }): Promise<number> {
  await using view = await openProgressView({ quiet: options.quiet === true });
  const runtime = chooseRuntime(view);
  if (runtime.reason !== undefined) view.print(`The demo runs in the simulation, because ${runtime.reason}.`);
  const runs: DemoRun[] = [];
  for (const { title, bug, expected } of steps) {
    view.print(`\n${title}`);
    let last: DemoRun | undefined;
    for (const seed of SEEDS) {
      if (last !== undefined)
        view.print('\nThe run was inconclusive, perhaps because the machine is busy. Trying another seed.');
      const test = { nemesis: 'partition:leader', time: 20_000, runtime: runtime.name, bug, seed };
      const run = await testSystem({ system: 'raft', options: { ...test, results: options.results } }, view);
      view.clear();
      await (options.json ? refreshOverview(run) : printRun(run, {}));
      if (run.interrupted) return 130;
      last = { expected, verdict: run.result.verdict, report: join(run.folder, 'index.html') };
      if (last.verdict === expected || !RETRIED_VERDICTS.has(last.verdict)) break;
    }
    if (last !== undefined) runs.push(last);
  }
  return printSummary(runs, options.json === true);
}

interface DemoRun {
  readonly expected: RunVerdict;
  readonly verdict: RunVerdict;
  readonly report: string;
}

function printSummary(runs: readonly DemoRun[], json: boolean): number {
  const asExpected = runs.every(({ expected, verdict }) => expected === verdict);
  if (json) printOut(`${JSON.stringify({ asExpected, runs })}\n`);
  else {
    const lines = runs.map(
      ({ expected, verdict, report }) =>
        `  ${verdict === expected ? '✓' : '✗'} ${verdict}, ${verdict === expected ? 'as expected' : `but expected ${expected}`}: ${displayPath(report)}`,
    );
    printOut(
      `\n${asExpected ? 'The bug was found, and the correct version passed.' : 'The results were not as expected.'}\n${lines.join('\n')}\n`,
    );
  }
  return asExpected ? 0 : 1;
}

/**
 * Chooses the `local` runtime if this machine supports it. Otherwise it falls back to the simulation, and also returns
 * the reason.
 */
function chooseRuntime(view: ProgressView): { readonly name: 'local' | 'sim'; readonly reason?: string } {
  try {
    restartInNamespaces(view);
    return { name: 'local' };
  } catch (error) {
    if (!(error instanceof LabrysError)) throw error;
    return { name: 'sim', reason: error.message };
  }
}
