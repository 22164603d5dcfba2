import type { FailureRate, Plan } from '../record/plan.ts';
import type { Result } from '../record/result.ts';
import { argumentsOf, withCommand } from '../support/shell-words.ts';
import { plural } from './format.ts';

/**
 * Returns the command that reduces a run with a violation to a small test. Returns `undefined` for other runs, and for
 * runs that have already been shrunk. The path of the run's directory is taken from the command in `result.recheck`.
 */
export function shrinkCommand({ runtime, reproduce, shrunk }: Plan, result: Result): string | undefined {
  // Every run in the virtual machine takes minutes, and faults on the machines of `ssh` need the user's consent.
  const isWorthwhile =
    runtime === 'sim' ? result.counterexample !== undefined : runtime !== 'vm' && runtime !== 'ssh';
  const [, , command, ...words] = argumentsOf(reproduce);
  const isShrunk = shrunk !== undefined || words.includes('--only-operations');
  if (result.verdict !== 'violation' || !isWorthwhile || command !== 'test' || isShrunk) return undefined;
  return withCommand(result.recheck, 'shrink');
}

/** Returns the command that confirms a fix, if the failure rate of this run's test has been measured. */
export const retestCommand = ({ shrunk }: Plan, { recheck }: Result): string | undefined =>
  shrunk && withCommand(recheck, 'retest');

/** States what `labrys shrink` has measured about the cause of a violation on real nodes, if this run is its result. */
export function causeOf({ shrunk, reproduce, faults }: Plan): string | undefined {
  if (shrunk === undefined) return undefined;
  const { withoutFaults: control, isSimpler } = shrunk;
  const times = ({ runs, failures }: FailureRate): string => `${failures} of ${plural(runs, 'time')}`;
  const start = isSimpler ? '' : 'No simpler test showed the violation as often. ';
  if (control === undefined) return `${start}No fault is needed: this test failed ${times(shrunk)}.`;
  const words = argumentsOf(reproduce);
  const names = words.includes('--only-faults')
    ? [...new Set(faults.map(({ fault }) => fault))]
    : (words[words.indexOf('--nemesis') + 1] ?? '').split(',');
  const [noun, verb] = names.length === 1 ? ['fault', 'is'] : ['faults', 'are'];
  const which = `${noun} ${new Intl.ListFormat('en-GB').format(names)}`;
  const failed = `this test failed ${times(shrunk)}`;
  if (control.runs === 0)
    return `${start}With the ${which}, ${failed}. There was no time to try it without faults.`;
  if (control.failures > 0)
    return `${start}No fault is needed: with the ${which}, ${failed}, and ${times(control)} without the ${noun}.`;
  // If the fault made no difference, a split of 4 to 0 in five runs each would occur one time in 42.
  const isClear = shrunk.failures >= 4 && control.runs >= shrunk.runs;
  return `${start}${isClear ? `The ${which} ${verb} enough:` : `With the ${which},`} ${failed}, and ${times(control)} without the ${noun}.`;
}
