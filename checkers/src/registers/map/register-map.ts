import { restrictTo } from '../../restrict-to.ts';
import { causal } from '../../causal/causal.ts';
import type { Checker, Verdict } from '../../checker.ts';
import { convergence } from '../../invariants/convergence/convergence.ts';
import type { AnyHistory } from '../../history.ts';
import { historyOf } from '../../history/tabulate.ts';
import { contextOf, type CheckOptions } from '../../check.ts';
import { linearizable } from '../../linearizable/linearizable.ts';
import { casRegister } from '../../linearizable/models/register.ts';
import { regularRegister, safeRegister, stronglyRegularRegister } from '../regular/regular.ts';
import { sequential } from '../../sequential/sequential.ts';
import { SESSION_GUARANTEES } from '../../sessions/guarantees.ts';
import { sessions } from '../../sessions/sessions.ts';
import { staleness } from '../staleness/staleness.ts';
import { unsupportedOperations } from '../../supported-operations.ts';
import { Conclusions, type MapLine } from './inferred.ts';
import { whyUnknown } from '../../tools/budget.ts';
import { descriptionOf } from '../../define-checker.ts';
import type { RegisterPromise } from '../../model-order.ts';

/**
 * The checkers in the order in which they run, each with the models that it decides. Checkers that are fast on every
 * history come first. Next come the checkers whose results imply the most about other models. The search comes last,
 * because it may need all the remaining time.
 */
const CHECKERS: readonly (readonly [decides: readonly RegisterPromise[], checker: Checker])[] = [
  [
    ['linearizable'],
    restrictTo(['read', 'write', 'delete', 'cas'], linearizable(casRegister, { proof: false })),
  ],
  [['strongly regular'], stronglyRegularRegister()],
  [['regular'], regularRegister()],
  [['safe'], safeRegister()],
  [['staleness'], staleness()],
  // Nodes may differ for one second after the last write.
  [['convergence'], convergence({ withinMs: 1000 })],
  [['causal'], causal({ level: 'CCv' })],
  [['weak causal'], causal({ level: 'CC' })],
  [SESSION_GUARANTEES, sessions()],
  [['PRAM'], sessions({ guarantees: ['PRAM'] })],
  [['causal memory'], causal({ level: 'CM' })],
  [['sequential'], sequential()],
];

/** The approximate time that a linear-time checker takes per operation, in ms. */
const LINEAR_PASS_MS = 0.002;

/**
 * Determines which register consistency models a history satisfies. After a violation of linearizability, for example,
 * it can show that the history was still causally consistent, and that no read was more than 3 versions or 42 ms stale.
 *
 * `known` holds existing verdicts on this history, and any result that follows from them is not computed again. Each
 * checker that runs gets half of the remaining time and the whole memory limit. Linear passes cannot be interrupted, so
 * a pass is started only if it will finish in time. An undecided result is `unknown`, and includes the reason.
 *
 * A linearizable history needs no more checking. For any other history, the cost is that of the checkers that run,
 * which is nearly linear if every value is written once. If the history has other operations, such as transactions,
 * only the results that follow from `known` are decided.
 */
export async function registerMap(
  events: AnyHistory,
  options?: CheckOptions,
  known: readonly Verdict[] = [],
): Promise<readonly MapLine[]> {
  const [history, context] = [historyOf(events), contextOf(options)];
  const results = new Conclusions(known);
  const others = unsupportedOperations(history, descriptionOf(linearizable(casRegister)));
  if (others.length > 0)
    return results.lines(
      `this model applies only to registers, but the history also has these operations: ${others.join(', ')}`,
    );
  for (const [i, [decides, checker]] of CHECKERS.entries()) {
    if (decides.every((promise) => results.isSettled(promise))) continue;
    const now = context.now();
    if (now + LINEAR_PASS_MS * history.length >= context.deadline)
      return results.lines(
        whyUnknown({
          limit: 'out of time',
          after: `${i} of ${CHECKERS.length} checkers`,
          advice: 'checking only this model, with --model',
        }),
      );
    const deadline = now + (context.deadline - now) / (i < CHECKERS.length - 1 ? 2 : 1);
    results.add(await checker.check(history, { ...context, deadline }));
  }
  return results.lines();
}
