import type { Anomaly, CheckContext, Checker, Order, Verdict } from '../checker.ts';
import type { History, Key, Operations } from '../history.ts';
import type { Model } from '../model.ts';
import { builtIn } from './models/named.ts';
import { anyHistory } from '../history/table.ts';
import { anomalyOf } from './anomaly.ts';
import { decide, type KeyDecision } from './decide.ts';
import { withExtents } from './extents.ts';
import { extraBudget, whyUnknown } from '../tools/budget.ts';
import { defineChecker } from '../define-checker.ts';
import { INFO, OK } from '../history/outcome-codes.ts';
import { Examples } from '../verdict-from.ts';

export interface LinearizableOptions {
  /**
   * Whether a passing verdict includes its proof, which is a legal order of the operation IDs. By default, the proof is
   * included for histories of up to 20,000 operations. The verdict is just as certain without it.
   */
  readonly proof?: boolean;
  /**
   * The operation IDs in the order in which the system claims that they took effect, for example by revision,
   * transaction ID or log position. The checker uses this order when no faster algorithm applies, and verifies it in a
   * single pass. A legal order becomes the proof, and an illegal one is ignored.
   */
  readonly witness?: readonly number[];
  /**
   * The maximum number of keys whose violations are minimized and explained. Violations on other keys are only counted.
   * By default, up to 40 are explained, which are spread over all keys.
   */
  readonly explained?: number;
  /**
   * Whether to spend several seconds, if necessary, on computing the {@link Anomaly.longestOrder} of a violation. For a
   * model that has a fast algorithm, this takes much longer than reaching the verdict, so by default the order is
   * included only if it can be computed in a few milliseconds. For other models, it is always included.
   */
  readonly longestOrder?: boolean;
}

const PROOF_OPERATIONS_MAX = 20_000;
const EXPLANATION_MS = 1000;
/**
 * The time allowed for tracking all possible states when explaining a violation, in milliseconds. If reaching the
 * verdict took longer than this, the explanation may take just as long.
 */
const STATES_MS = 15_000;
const CONCURRENCY_ROWS_MAX = 200_000;

/**
 * Returns a checker for linearizability (Herlihy and Wing, 1990). It decides whether the operations on each key can be
 * arranged in a single order that the model allows and that respects real time, which means that an operation that
 * returned before another was invoked must precede it.
 *
 * Linearizability is a local property, so each key is decided separately with the cheapest exact algorithm that
 * applies. The verdict's `algorithm` fact names that algorithm and says why cheaper ones did not apply. The time is
 * linear if every value is written only once, and exponential in the concurrency in the worst case.
 */
export function linearizable<
  Modelled extends Operations,
  State,
  Ops extends Operations & Partial<Modelled> = Modelled,
>(model: Model<Modelled, State>, options: LinearizableOptions = {}): Checker<Ops> {
  // A workload may use only some of the model's operations, or narrower types, such as numbers only. The cast is safe
  // because the states are only ever passed back to the model that produced them.
  const ownModel = model as unknown as Model<Operations, unknown>;
  const known = builtIn(model);
  return defineChecker({
    name: 'linearizable',
    id: known?.name,
    needsCoordination: true,
    ...known?.description,
    ...(known && model.initial !== known.initial && { initial: model.initial }),
    isSafety: true,
    check: (history, context) => check(history, ownModel, options, context),
  });
}

function check<Ops extends Operations>(
  history: History<Ops>,
  model: Model<Ops, unknown>,
  options: LinearizableOptions,
  context: CheckContext,
): Verdict {
  const { proof = history.length <= PROOF_OPERATIONS_MAX, explained, witness } = options;
  const began = context.now();
  // Reserve time to explain a violation that is found just before the deadline.
  const deadline = context.deadline - Math.min(EXPLANATION_MS, (context.deadline - began) / 10);
  const validWitness = witness?.filter((id) => id >= 0 && id < history.length);
  const found: KeyDecision[] = [];
  let operations = 0;
  for (const one of decide(history, model, { ...context, deadline }, validWitness)) {
    // Drop the `order` function unless a proof is needed, because it keeps the memory of its search alive.
    found.push(one.valid === true && !proof ? { ...one, order: noOrder } : one);
    context.progress?.((operations += one.length) / history.length);
  }
  const anomalies: Anomaly[] = [];
  const effort = {
    context,
    forStates: extraBudget(context, began, STATES_MS),
    needsOrder: options.longestOrder === true,
  };
  // Neither the kind nor the time of a violation is known before it has been explained. Keys are numbered in the order of
  // their first use, so the examples are spread over those numbers.
  const examples = new Examples(history.keys.length, explained);
  for (const [i, one] of found.entries()) {
    if (one.valid !== false || anomalies.length >= (explained ?? Infinity)) continue;
    if (!examples.admits('', [one.key])) continue;
    const anomaly = anomalyOf(history, one.key, one.evidence(), model, effort);
    if (anomaly) anomalies.push(anomaly);
    else found[i] = { ...one, valid: 'unknown', reason: DISAGREEMENT, reached: 0 };
  }
  const violated = found.filter((one) => one.valid === false);
  const undecided = found.filter((one) => one.valid === 'unknown');
  const valid = violated.length > 0 ? false : undecided.length > 0 ? 'unknown' : true;
  const whole = anyHistory(history);
  const orderOf = (one: KeyDecision): Order[] =>
    one.valid === true ? [{ ...keyOf(whole, one.key), operations: one.order() }] : [];
  const orders = valid === true && proof && { proof: found.flatMap(orderOf) };
  const verdict: Verdict = {
    checker: 'linearizable',
    valid,
    ...(valid === 'unknown' && { reason: reasonOf(undecided, found.length, whole) }),
    ...(valid === false && { disproves: ['linearizable'] }),
    anomalies,
    facts: {
      model: model.name,
      operations: history.length,
      keys: found.length,
      algorithm: algorithmsOf(found),
      explored: found.reduce((sum, { explored }) => sum + explored, 0),
      'keys violated': violated.length,
      'keys undecided': undecided.length,
      ms: Math.round((context.now() - began) * 10) / 10,
    },
    ...orders,
  };
  return withExtents(verdict, whole, model, found, context);
}

const noOrder = (): readonly number[] => [];

const DISAGREEMENT =
  'two algorithms in this package disagree: either your model’s `equals` contradicts its `step`, or, ' +
  'if the model comes with this package, this is a bug; please report it with the history';

function algorithmsOf(found: readonly KeyDecision[]): string {
  const algorithms = Map.groupBy(found, ({ algorithm }) => algorithm);
  if (algorithms.size === 0) return 'none: there was nothing to check';
  if (algorithms.size === 1) return found[0]?.algorithm;
  return [...algorithms].map(([algorithm, keys]) => `${algorithm}: ${keys.length} keys`).join('; ');
}

/** Returns the reason for an `unknown` verdict, based on the first undecided key. */
function reasonOf(
  undecided: readonly (KeyDecision & { valid: 'unknown' })[],
  keys: number,
  history: History,
): string {
  const { key, reason, reached, length, explored } = undecided[0];
  const onKey = key < 0 ? '' : ` on key ${history.keys[key]}`;
  if (reason === DISAGREEMENT) return `${reason}${onKey}`;
  const decided = keys - undecided.length;
  const progress = reached ? `the history${onKey} is linearizable up to this point` : undefined;
  const others = decided > 0 ? `${decided} of ${keys} keys are linearizable` : undefined;
  return whyUnknown({
    limit: `${reason}${onKey}`,
    after: `${reached} of ${length} operations and ${explored} configurations${concurrencyOf(history, key)}`,
    proven: [others, progress].filter((part) => part !== undefined).join(', and ') || undefined,
    advice: 'more time or memory, fewer operations per key, or a workload that writes every value once',
  });
}

/**
 * Returns a phrase that describes the concurrency on a key, which determines the cost of the search. The phrase is
 * empty for long histories, where it would take too long to compute.
 */
function concurrencyOf({ length, key: keys, call, return: returned, outcome }: History, key: number): string {
  if (length > CONCURRENCY_ROWS_MAX) return '';
  let open: number[] = [];
  let highest = 0;
  let crashed = 0;
  for (let row = 0; row < length; row++) {
    if (keys[row] !== key) continue;
    if (outcome[row] === INFO) crashed++;
    if (outcome[row] !== OK) continue;
    open = open.filter((end) => end > call[row]);
    open.push(returned[row]);
    highest = Math.max(highest, open.length);
  }
  const unknownOutcomes = crashed === 0 ? '' : ` and ${crashed} with an unknown outcome`;
  return `, with up to ${highest} operations in progress at once${unknownOutcomes}`;
}

function keyOf(history: History, key: number): { readonly key?: Key } {
  return key < 0 ? {} : { key: history.keys[key] };
}
