import { parseDuration } from '../../plan/parse.ts';
import { withRuntimeOf } from '../../plan/compose/compose-file.ts';
import { parseOptions } from '../../plan/test-options.ts';
import { exitCodes } from '../../record/exit-codes.ts';
import { measureErrors } from '../../run/measure-errors.ts';
import { printOut } from '../../support/output.ts';
import { describeErrors } from '../describe-errors.ts';
import { printRun, refreshOverview } from '../print.ts';
import { openProgressView } from '../progress-view.ts';
import type { TestFlags } from '../test-command.ts';
import { prepareProcess } from './test.ts';

/**
 * Implements `labrys errors`. It groups failed writes by their error, and shows how many in each group took effect
 * anyway.
 */
export async function errors(
  system: string,
  { json, quiet = false, wait, ...given }: TestFlags & { readonly wait: string },
): Promise<number> {
  const [options, waitMs] = [withRuntimeOf(system, parseOptions(given)), parseDuration(wait, '--wait')];
  await using view = await openProgressView({ quiet });
  await prepareProcess({ system, options }, view);
  const { run, errors: result } = await measureErrors({ system, options }, waitMs, view);
  view.clear();
  if (result === undefined) {
    await printRun(run, { json, failed: 'the run ended before its final reads' });
    return run.interrupted ? 130 : exitCodes['could-not-run'];
  }
  await refreshOverview(run);
  printOut(json ? `${JSON.stringify(result)}\n` : describeErrors(result));
  if (result.errors.every(({ applied, absent }) => applied + absent === 0)) return exitCodes.undecided;
  return result.errors.some(({ advice }) => advice === 'wrong') ? exitCodes.violation : exitCodes.pass;
}
