import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { UsageError } from '../../errors.ts';
import { parseDuration, parseNemesis } from '../../plan/parse.ts';
import { argumentsOf } from '../../support/shell-words.ts';
import { readRun } from '../../report/run-files.ts';
import { formatCount, plural } from '../../report/format.ts';
import { interrupts } from '../../support/interrupt.ts';
import { parseTest } from '../../nightly/read-tests.ts';
import { requireOwnFiles } from '../../plan/own-files.ts';
import { NIGHT_VARIABLE } from '../../run/run-test.ts';
import { reduce, repeatedShows, simulatedShows, wordsOf, type Reduced } from '../../run/shrink/shrink.ts';
import { folderOf } from '../../record/run-folders.ts';
import { printError } from '../../support/output.ts';

interface ShrinkOptions {
  readonly budget?: string;
  readonly results?: string;
  readonly json?: boolean;
  readonly quiet?: boolean;
}

const MAIN = fileURLToPath(new URL('../main.ts', import.meta.url));

/**
 * `labrys shrink`: repeat a run with a violation with ever fewer faults, clients and operations. The smallest one becomes a
 * run of its own, with a report and the command that repeats it.
 */
export async function shrink(run: string, options: ShrinkOptions): Promise<number> {
  const results = options.results ?? 'results';
  const folder = folderOf(run, results);
  const { plan, result, history, marks } = await readRun(folder);
  const shown = result.counterexample;
  if (result.verdict !== 'violation' || shown === undefined || history === undefined)
    throw new UsageError(`${folder} has no violation to shrink: its verdict is ${result.verdict}`);
  // By default, a simulated run is shrunk completely, so that the result does not depend on the machine.
  const budget = options.budget ?? (plan.runtime === 'sim' ? undefined : '30m');
  const budgetMs = budget === undefined ? Infinity : parseDuration(budget, '--budget');
  const words = withoutReductions(argumentsOf(plan.reproduce).slice(3));
  const parsed = await parseTest(words);
  // A night shrinks only runs that it has started itself.
  if (process.env[NIGHT_VARIABLE] === undefined)
    requireOwnFiles(
      folder,
      filesOf(parsed),
      'Shrinking would execute it. Read it first; if you trust it, copy it into this project, and repeat the run with it.',
    );
  const test = { ...parsed, words, seed: plan.seed, checker: shown.checker };
  const print = (line: string): void => void (options.quiet || printError(`${line}\n`));
  using interrupted = interrupts(print);
  const end = performance.now() + budgetMs;
  const isOver = (): boolean => interrupted.stop.aborted || performance.now() > end;

  const mainEnd = marks.find(({ name, what }) => name === 'phase' && what === 'healing')?.time ?? Infinity;
  const invoked = history.callTime.filter((time) => time < mainEnd).length;
  const all: Reduced = {
    faults: plan.faults.map(({ number }) => number),
    operations: plan.phases[0]?.operations ?? Array.from({ length: invoked }, (_, number) => number),
    clients: plan.clients,
  };
  let runs = 0;
  const showsOnce = plan.runtime === 'sim' ? simulatedShows(test) : repeatedShows(test, interrupted, isOver);
  const shows = async (reduced: Reduced): Promise<boolean> => {
    if (isOver()) return false;
    runs++;
    return showsOnce(reduced);
  };
  if (!(await shows(all)))
    throw new UsageError(`${folder}: the violation did not appear again`, {
      hint: 'The system may have changed since then. With real nodes, it may also be rare.',
    });
  // The others belong to the final phase, which is not reduced.
  const suspects = shown.operations.flatMap(({ id }) => all.operations[id] ?? []).toSorted((a, b) => a - b);
  const least = await reduce(all, suspects, shows, (reduced) => print(`${runs}: ${describe(reduced)}`));
  print(`${describe(all)} → ${describe(least)}, after ${plural(runs, 'run')}`);
  const argv = ['test', ...words, ...wordsOf(least), '--results', results];
  const flags = [options.json ? ['--json'] : [], options.quiet ? ['--quiet'] : []].flat();
  const { execa } = await import('execa');
  const { exitCode } = await execa(process.execPath, [...process.execArgv, MAIN, ...argv, ...flags], {
    stdio: 'inherit',
    // After Ctrl-C, the test removes its nodes itself.
    cleanup: false,
    reject: false,
  });
  return exitCode === 1 ? 0 : (exitCode ?? 3);
}

const describe = ({ faults, operations, clients }: Reduced): string =>
  `${plural(faults.length, 'fault')}, ${plural(clients, 'client')}, ${formatCount(operations.length)} operations`;

/** Everything that a test may load. */
function filesOf({ system, options }: Awaited<ReturnType<typeof parseTest>>): readonly string[] {
  const { workload = '', config, nemesis = 'none' } = options;
  const faults = parseNemesis(nemesis).map(({ name }) => name);
  return [system, workload, ...faults, ...(config === undefined ? [] : [resolve(config)])];
}

/**
 * The words without the options that {@link wordsOf} sets, without those that end a run early, and without the permission to
 * inject faults into machines, which is not the run's to give.
 */
function withoutReductions(words: readonly string[]): readonly string[] {
  const replaced = ['--only-faults', '--only-operations', '--clients'];
  return words.filter(
    (word, i) =>
      word !== '--stop-on-violation' &&
      word !== '--yes' &&
      !replaced.includes(word) &&
      !replaced.includes(words[i - 1] ?? ''),
  );
}
