import { combine, type CheckContext, type Verdict } from '../checker.ts';
import type { History, UntypedOperations } from '../history.ts';
import { linearizable } from '../linearizable/linearizable.ts';
import { casRegister } from '../linearizable/models/register.ts';
import { isRefusal, type Transactions } from '../transactions/columns.ts';
import { writersOf } from '../transactions/writers.ts';
import { verdictFrom } from '../verdict-from.ts';

/**
 * The name of the checker, as it appears in a verdict. If the verdict combines several checks, such as one per session
 * guarantee, `parts` lists their names.
 */
export interface Names {
  readonly name: string;
  readonly parts?: readonly string[];
}

/**
 * Calls `check` on the history's transactions, unless the history is linearizable, which implies every session model.
 * When a history has few distinct values, proving linearizability key by key is much easier than finding out which
 * write each read saw. The shortcut is tried only for such histories, and is limited to a quarter of the time.
 */
export function unlessLinearizable(
  history: History<UntypedOperations>,
  txns: Transactions,
  context: CheckContext,
  names: Names,
  check: (txns: Transactions) => Verdict,
): Verdict {
  if (!txns.timed || !hasFewValues(txns)) return check(txns);
  const deadline = context.now() + (context.deadline - context.now()) / 4;
  const { valid } = linearizable(casRegister, { proof: false, explained: 0 }).check(history, {
    ...context,
    deadline,
  }) as Verdict;
  return valid === true ? implied(names, txns, 'it is linearizable') : check(txns);
}

/** Builds a passing verdict for a model that holds because a stronger model was proven. */
export function implied({ name, parts }: Names, txns: Transactions, algorithm: string): Verdict {
  const verdict = parts
    ? combine(
        name,
        parts.map((part) => verdictFrom(part, {})),
      )
    : verdictFrom(name, {});
  return { ...verdict, facts: { operations: txns.length, algorithm } };
}

/**
 * Returns whether the history seems to use only a few distinct values. The signs are that a non-null value was written
 * twice, or that a compare-and-set was rejected.
 */
export function hasFewValues(txns: Transactions): boolean {
  for (let m = 0; m < txns.kind.length; m++) if (isRefusal(txns, m)) return true;
  const { ambiguous, ambiguities } = writersOf(txns);
  return ambiguities > 0 && ambiguous.some((isRepeated, v) => isRepeated && txns.versionValue[v] !== null);
}
