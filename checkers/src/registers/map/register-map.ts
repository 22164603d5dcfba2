import { restrictTo } from '../../restrict-to.ts';
import { causal } from '../../causal/causal.ts';
import type { CheckContext, Checker, Verdict } from '../../checker.ts';
import { convergence } from '../../invariants/convergence/convergence.ts';
import type { AnyHistory, History } from '../../history.ts';
import { historyOf } from '../../history/tabulate.ts';
import { selectKeys } from '../../history/table.ts';
import { contextOf, type CheckOptions } from '../../check.ts';
import { linearizable } from '../../linearizable/linearizable.ts';
import { doubtfulKeys } from '../../linearizable/decide.ts';
import { casRegister, REGISTER_ACTIONS } from '../../linearizable/models/register.ts';
import { regularRegister, safeRegister, stronglyRegularRegister } from '../regular/regular.ts';
import { greedyOrder } from '../../sequential/greedy-order.ts';
import { sequential } from '../../sequential/sequential.ts';
import { SESSION_GUARANTEES } from '../../sessions/guarantees.ts';
import { sharedTransactionsOf } from '../../sessions/session-model.ts';
import { sessions } from '../../sessions/sessions.ts';
import { staleness } from '../staleness/staleness.ts';
import { unsupportedOperations } from '../../supported-operations.ts';
import { Conclusions, isAboutRegisters, type MapLine } from './inferred.ts';
import { whyUnknown } from '../../tools/budget.ts';
import { descriptionOf } from '../../define-checker.ts';
import type { RegisterPromise } from '../../model-order.ts';

/** The approximate time that a linear-time checker takes per operation, in ms. */
const LINEAR_PASS_MS = 0.002;
/** The same for the local models, and for finding the linearizable keys. */
const LOCAL_PASS_MS = 0.0005;
/** The approximate time per operation that it takes to refute a model of sessions, or to prove one by search, in ms. */
const SESSIONS_MS = 0.01;

/** A history with more operations than this is first searched for violations on a few of its keys. */
const LONG_OPERATIONS = 20_000;
const FEW_KEYS = 8;

/** A checker that the map may run. */
interface Step {
  readonly decides: readonly RegisterPromise[];
  readonly checker: Checker;
  /**
   * Whether the models hold for a history if they hold for each key, and hold for every linearizable key. The checker
   * then has to see only the other keys, of which a long history usually has few.
   */
  readonly isLocal?: boolean;
  /** The approximate time that the checker takes per operation, if that is more than a linear pass takes. */
  readonly msPerOperation?: number;
  /** A quick test of whether the checker is worth running at this point. */
  readonly isPromising?: (history: History) => boolean;
}

/**
 * The checkers in the order in which they run. Checkers that are fast on every history come first. Next come the
 * checkers whose results imply the most about other models. Sequential consistency implies the most, but its search may
 * need all the remaining time. It therefore comes last, unless it can be proven without a search.
 */
const STEPS: readonly Step[] = [
  {
    decides: ['linearizable'],
    checker: restrictTo(['read', 'write', 'delete', 'cas'], linearizable(casRegister, { proof: false })),
  },
  { decides: ['strongly regular'], checker: stronglyRegularRegister(), isLocal: true },
  { decides: ['regular'], checker: regularRegister(), isLocal: true },
  { decides: ['safe'], checker: safeRegister(), isLocal: true },
  { decides: ['staleness'], checker: staleness(), isLocal: true },
  // Nodes may differ for one second after the last write.
  { decides: ['convergence'], checker: convergence({ withinMs: 1000 }) },
  {
    decides: ['sequential'],
    checker: sequential(),
    isPromising: (history) => greedyOrder(sharedTransactionsOf(history)) !== undefined,
  },
  { decides: ['causal'], checker: causal({ level: 'CCv' }), msPerOperation: SESSIONS_MS },
  { decides: ['weak causal'], checker: causal({ level: 'CC' }), msPerOperation: SESSIONS_MS },
  { decides: SESSION_GUARANTEES, checker: sessions(), msPerOperation: SESSIONS_MS },
  { decides: ['PRAM'], checker: sessions({ guarantees: ['PRAM'] }), msPerOperation: SESSIONS_MS },
  { decides: ['causal memory'], checker: causal({ level: 'CM' }), msPerOperation: SESSIONS_MS },
  { decides: ['sequential'], checker: sequential(), msPerOperation: SESSIONS_MS },
];

/**
 * The steps whose models are violated by a history if they are violated by some of its keys. A pass on those keys says
 * nothing about the whole history. A measurement of staleness is left out, because it is not a violation.
 */
const REFUTING_STEPS = STEPS.filter(
  ({ decides, isPromising }) =>
    !isPromising && !['linearizable', 'staleness', 'convergence'].includes(decides[0]),
);

/**
 * Determines which register consistency models a history satisfies. After a violation of linearizability, for example,
 * it can show that the history was still causally consistent, and that no read was more than 3 versions or 42 ms stale.
 *
 * `known` holds existing verdicts on this history, and any result that follows from them is not computed again. Each
 * checker that runs gets half of the remaining time and the whole memory limit. Linear passes cannot be interrupted, so
 * a pass is started only if it will finish in time. An undecided result is `unknown`, and includes the reason.
 *
 * A linearizable history needs no more checking. For any other history, the cost is that of the checkers that run,
 * which is nearly linear if every value is written once. The weak registers and staleness are checked only on the keys
 * that are not linearizable. A long history is first checked on a few keys that have anomalies in `known`, which often
 * refutes most models at once.
 *
 * If the history has other operations, such as transactions, only the results that follow from `known` are decided.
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
  const hasTimeFor = ({ length }: History, msPerOperation: number): boolean =>
    context.now() + msPerOperation * length < context.deadline;
  if (history.length > LONG_OPERATIONS || !hasTimeFor(history, SESSIONS_MS)) {
    const few = keysWithAnomalies(history, known);
    for (const { decides, checker } of REFUTING_STEPS)
      if (few && hasTimeFor(few, SESSIONS_MS) && !decides.every((promise) => results.isSettled(promise)))
        results.addViolations(await checker.check(few, withShare(context, REFUTING_STEPS.length)));
  }
  let doubtful: History | undefined;
  for (const [
    i,
    { decides, checker, isLocal, isPromising, msPerOperation = isLocal ? LOCAL_PASS_MS : LINEAR_PASS_MS },
  ] of STEPS.entries()) {
    if (decides.every((promise) => results.isSettled(promise))) continue;
    if (isLocal) doubtful ??= violatedKeys(history, known);
    if (isLocal && hasTimeFor(history, LOCAL_PASS_MS))
      doubtful ??= doubtfulKeys(history, REGISTER_ACTIONS, context);
    const part = (isLocal && doubtful) || history;
    if (!hasTimeFor(part, msPerOperation)) {
      return results.lines(
        whyUnknown({
          limit: 'out of time',
          after: `${i} of ${STEPS.length} checks`,
          advice: 'checking only this model, with --model',
        }),
      );
    }
    if (isPromising?.(history) === false) continue;
    const check = async (operations: History): Promise<Verdict> =>
      checker.check(operations, withShare(context, i < STEPS.length - 1 ? 2 : 1));
    const verdict = await check(part);
    // The other keys may provide the evidence that the part lacks, such as a read that overlaps no write.
    const needsWhole = verdict.valid === 'unknown' && part !== history && hasTimeFor(history, msPerOperation);
    results.add(needsWhole ? await check(history) : verdict);
  }
  return results.lines();
}

/** Returns a context whose deadline leaves one of `shares` equal parts of the remaining time. */
function withShare(context: CheckContext, shares: number): CheckContext {
  const now = context.now();
  return { ...context, deadline: now + (context.deadline - now) / shares };
}

/** Returns all operations on the first few keys on which these verdicts have anomalies, if there are such keys. */
function keysWithAnomalies(history: History, known: readonly Verdict[]): History | undefined {
  const named = new Set(known.flatMap(({ anomalies }) => anomalies.flatMap(({ key }) => key ?? [])));
  const keys = new Set<unknown>([...named].slice(0, FEW_KEYS));
  return keys.size === 0 ? undefined : selectKeys(history, (key) => keys.has(history.keys[key]));
}

/**
 * Returns a part of the history that includes all keys that are not linearizable, if one of the verdicts makes it
 * unnecessary to look for them. It either names all of those keys, or says that they are the majority.
 */
function violatedKeys(history: History, known: readonly Verdict[]): History | undefined {
  for (const verdict of known) {
    const { checker, facts, anomalies } = verdict;
    if (checker !== 'linearizable' || !isAboutRegisters(verdict) || facts['operations'] !== history.length)
      continue;
    const keys = new Set(anomalies.map(({ key }) => key));
    if (facts['keys undecided'] === 0 && facts['keys violated'] === keys.size)
      return selectKeys(history, (key) => keys.has(history.keys[key]));
    if (2 * Number(facts['keys violated']) > history.keys.length) return history;
  }
  return undefined;
}
