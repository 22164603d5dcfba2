import { resolve } from 'node:path';
import { parseTest, type Test } from '../plan/command-line.ts';
import { requireOwnFiles } from '../plan/own-files.ts';
import { parseNemesis } from '../plan/parse.ts';
import type { Plan } from '../record/plan.ts';
import { argumentsOf } from '../support/shell-words.ts';

/**
 * The test that repeats a recorded run. A run may come from anyone, so this throws a {@link UsageError} if it names a file outside of this
 * project.
 *
 * @param action what would execute the file: `Shrinking`. Undefined if the run is trusted
 */
export function recordedTest(folder: string, { reproduce }: Plan, action: string | undefined): Test {
  const test = parseTest(argumentsOf(reproduce).slice(3));
  const { workload = '', config, nemesis = 'none' } = test.options;
  const faults = parseNemesis(nemesis).map(({ name }) => name);
  if (action !== undefined)
    requireOwnFiles(
      folder,
      [test.system, workload, ...faults, ...(config === undefined ? [] : [resolve(config)])],
      `${action} would execute it. Read it first; if you trust it, copy it into this project, and repeat the run with it.`,
    );
  return test;
}
