import type { Verdict, CheckContext } from '../checker.ts';
import { checkCausal } from '../causal/causal.ts';
import { checkSequential } from '../sequential/sequential.ts';
import { checkSessions } from '../sessions/sessions.ts';
import { APPEND, type Transactions } from '../transactions/columns.ts';
import type { Level } from '../transactions/levels.ts';
import { checkLinearizableKeys } from '../transactions/linearizable-keys.ts';
import { checkListAppend } from '../transactions/lists/list-append.ts';
import { checkRwRegister } from '../transactions/registers/rw-register.ts';
import { UsageError } from './errors.ts';

/** The checkers for files of transactions. */
const CHECKS: Readonly<
  Record<string, (txns: Transactions, level: Level | undefined, context: CheckContext) => Verdict>
> = {
  'list-append': (txns, level, context) =>
    checkListAppend(txns, { level: level ?? strongest(txns) }, context),
  'rw-register': (txns, level, context) =>
    checkRwRegister(txns, { level: level ?? strongest(txns) }, context),
  'linearizable-keys': (txns, level, context) => checkLinearizableKeys(txns, level && { level }, context),
  causal: (txns, _, context) => checkCausal(txns, {}, context),
  sessions: (txns, _, context) => checkSessions(txns, {}, context),
  sequential: (txns, _, context) => checkSequential(txns, context),
};

/**
 * Checks transactions against the given model. Default: `list-append` if any transaction appends,
 * `rw-register` otherwise.
 */
export function judgeTransactions(
  txns: Transactions,
  model: string | undefined,
  level: Level | undefined,
  context: CheckContext,
): { readonly model: string; readonly verdict: Verdict } {
  const name = model ?? (txns.kind.includes(APPEND) ? 'list-append' : 'rw-register');
  const check = CHECKS[name];
  if (!check)
    throw new UsageError(
      `--model ${name}: a file of transactions can be checked against ${Object.keys(CHECKS).join(', ')}`,
    );
  return { model: name, verdict: check(txns, level, context) };
}

/** The strongest level that can be checked. Without times, real-time order is unknown. */
function strongest(txns: Transactions): Level {
  return txns.timed ? 'strict serializable' : 'serializable';
}
