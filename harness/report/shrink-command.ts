import type { Plan } from '../record/plan.ts';
import type { Result } from '../record/result.ts';
import { argumentsOf, withCommand } from '../support/shell-words.ts';

/**
 * The command that reduces a simulated violation to a few operations and faults. `undefined` for other runs, and for those
 * that were reduced already. It names the run's folder as the command that checks it again does.
 */
export function shrinkCommand({ runtime, reproduce }: Plan, result: Result): string | undefined {
  const canShrink =
    runtime === 'sim' && result.verdict === 'violation' && result.counterexample !== undefined;
  const [, , command, ...words] = argumentsOf(reproduce);
  if (!canShrink || command !== 'test' || words.includes('--only-operations')) return undefined;
  return withCommand(result.recheck, 'shrink');
}
