import type { Plan } from '../record/plan.ts';
import type { Result } from '../record/result.ts';
import { withCommand } from '../support/shell-words.ts';

/** The command that opens a shell at the end of a violation's last operation. Only for runs on `vm`. */
export function replayCommand({ runtime }: Plan, { counterexample, recheck }: Result): string | undefined {
  const [last] =
    counterexample?.operations.toSorted((a, b) => (b.return ?? b.call) - (a.return ?? a.call)) ?? [];
  if (runtime !== 'vm' || last === undefined) return undefined;
  return `${withCommand(recheck, 'replay')} --until ${last.id}`;
}
