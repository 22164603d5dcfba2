import type { Test } from '../../plan/command-line.ts';
import { withRuntimeOf } from '../../plan/compose/compose-file.ts';
import { installVersions, runInstaller } from '../../plan/install-version.ts';
import { readConfig } from '../../plan/load-config.ts';
import { isSwarm } from '../../plan/parse.ts';
import { needsNamespaces } from '../../plan/select-runtime.ts';
import { parseOptions, TIME_MS } from '../../plan/test-options.ts';
import { exitCodes } from '../../record/exit-codes.ts';
import { standingOf } from '../../record/signature.ts';
import type { Observer } from '../../run/run-test.ts';
import { usableProcessors } from '../../run/scheduler.ts';
import { printError } from '../../support/output.ts';
import { openProgressView, restartInNamespaces, type ProgressView } from '../progress-view.ts';
import type { TestFlags } from '../test-command.ts';

/** Implements `labrys test`, which runs one test and checks its history. */
export async function test(system: string, { json, quiet = false, ...given }: TestFlags): Promise<number> {
  const options = withRuntimeOf(system, parseOptions(given));
  await using view = await openProgressView({ quiet });
  await prepareProcess({ system, options }, view);
  // The engine is loaded only now, because the process may have been restarted.
  const { testSystem } = await import('../../run/test-system.ts');
  const { RunPrinter } = await import('../print.ts');
  const { known } = await readConfig(options.config);
  const printer = new RunPrinter({ json });
  const onVerdict: Observer['onVerdict'] = (judged) => {
    view.clear();
    printer.verdict(judged);
  };
  const run = await testSystem(
    { system, options: { ...options, known } },
    {
      ...view,
      onVerdict,
      onUnconfirmed: (judged) => {
        view.clear();
        printer.unconfirmed(judged);
      },
      onWithdrawn: () => {
        view.clear();
        printer.withdraw();
      },
    },
    { processors: usableProcessors(), realSwarmMs: TIME_MS.realSwarm, listsBugs: true },
  );
  await printer.finish(run);
  // Known problems do not fail a swarm, but they do fail a single test, whose purpose is often to reproduce one.
  const standing = isSwarm(options.nemesis) ? standingOf(run.result) : run.result.verdict;
  const exitCode = exitCodes[standing === 'known' ? 'pass' : standing];
  // A confirmed violation determines the exit code even if the run was interrupted.
  return run.interrupted && (exitCode !== 1 || run.plan.unconfirmed) ? 130 : exitCode;
}

/**
 * Installs the requested versions of the system under test. If the nodes are local, it also restarts Labrys in new
 * Linux namespaces, so call it before anything is loaded or printed.
 */
export async function prepareProcess(test: Test, view: ProgressView): Promise<void> {
  await installVersions(test, (version, command) => {
    printError(`Installing version ${version}. Later runs will reuse it.\n`);
    return runInstaller(version, command);
  });
  if (await needsNamespaces(test)) restartInNamespaces(view);
}
