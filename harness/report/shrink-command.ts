import type { Plan } from '../record/plan.ts';
import type { Result } from '../record/result.ts';

/**
 * The command that reduces a simulated violation to a few operations and faults. `undefined` for other runs, and for those
 * that were reduced already. It names the run's folder as the command that checks it again does.
 */
export function shrinkCommand({ runtime, reproduce }: Plan, result: Result): string | undefined {
  const canShrink =
    runtime === 'sim' && result.verdict === 'violation' && result.counterexample !== undefined;
  if (!canShrink || !reproduce.includes('labrys test ') || reproduce.includes(' --only-operations'))
    return undefined;
  return result.recheck.replace('labrys check ', 'labrys shrink ');
}
