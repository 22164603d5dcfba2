import type { Anomaly, CheckContext, Checker, Verdict } from '../checker.ts';
import { counterBounds } from '../invariants/counter-bounds/counter-bounds.ts';
import { extent, withExampleOfLoss, passive, type Effect } from '../extent.ts';
import type { History, Operations } from '../history.ts';
import { INFO, OK } from '../history/outcome-codes.ts';
import { selectKeys } from '../history/table.ts';
import type { Model } from '../model.ts';
import { checkReads } from '../registers/regular/check-reads.ts';
import { setFull } from '../invariants/set-full/set-full.ts';
import { totalQueue } from '../invariants/total-queue/total-queue.ts';
import type { KeyDecision } from './decide.ts';
import { appendList } from './models/append-list.ts';
import { counter } from './models/counter.ts';
import { lock } from './models/lock.ts';
import { mutex } from './models/mutex.ts';
import { behaviourOf } from './models/named.ts';
import { queue } from './models/queue.ts';
import { casRegister, register } from './models/register.ts';
import { set } from './models/set.ts';

interface Counting {
  /**
   * A linear-time checker for a weaker model, which is used to count the affected operations. The linearizability
   * search stops at the first contradiction on a key, whereas this checker examines every read or element separately.
   */
  readonly checker?: (initial: unknown, linearizableKeys: ReadonlySet<number>) => Checker;
  /**
   * Whether operations with an unknown outcome may hide lost data. If so, `checker` also runs on a valid history, to
   * estimate how much could have been lost unnoticed.
   */
  readonly mayHideLosses?: boolean;
  /** The noun used for the model's keys in a report. The default is "keys". */
  readonly unit?: 'locks';
}

/** Counts the wrong reads of registers. A linearizable key has none, so its reads only add to the total. */
const regular = (initial: unknown, linearizableKeys: ReadonlySet<number>): Checker => ({
  name: 'regular',
  check(history) {
    const others = selectKeys(history, (key) => !linearizableKeys.has(key));
    const verdict = checkReads('regular', others, initial, false);
    const { f, outcome, length } = history;
    const read = history.names.indexOf('read');
    let total = 0;
    for (let row = 0; row < length; row++) if (f[row] === read && outcome[row] === OK) total++;
    return { ...verdict, extents: verdict.extents?.map((each) => ({ ...each, total })) };
  },
});

/**
 * Maps each model to its way of counting the operations that a violation affects. The keys are results of
 * {@link behaviourOf} rather than names, because a model's name says nothing about its definition.
 */
const COUNTING = new Map<object, Counting>([
  [register, { checker: regular }],
  [casRegister, { checker: regular }],
  [set, { checker: () => setFull() }],
  [appendList, { checker: () => setFull() }],
  [queue, { checker: () => totalQueue(), mayHideLosses: true }],
  [counter, { checker: () => counterBounds(), mayHideLosses: true }],
  [mutex, { unit: 'locks' }],
  [lock, { unit: 'locks' }],
]);

/** Adds to a verdict the extent of its violation, that is, how many operations and how many keys are affected. */
export function withExtents<Ops extends Operations>(
  verdict: Verdict,
  history: History,
  model: Model<Ops, unknown>,
  decisions: readonly KeyDecision[],
  context: CheckContext,
): Verdict {
  const { checker, mayHideLosses, unit = 'keys' } = COUNTING.get(behaviourOf(model)) ?? {};
  if (verdict.valid !== false && !(mayHideLosses && history.outcome.includes(INFO))) return verdict;
  const { 'keys violated': violated, keys } = verdict.facts;
  const linearizableKeys = new Set(decisions.filter(({ valid }) => valid === true).map(({ key }) => key));
  // These checkers are synchronous, so the result is never a promise.
  const counted = checker?.(model.initial, linearizableKeys).check(history, context) as Verdict | undefined;
  if (verdict.valid !== false) return { ...verdict, ...(counted?.unseen && { unseen: counted.unseen }) };
  return {
    ...verdict,
    extents: [
      ...withExampleOfLoss(counted?.extents ?? [], counted?.anomalies ?? []),
      ...extent(Number(violated), Number(keys), unit, effectOnKeys(verdict.anomalies)),
    ],
  };
}

const EFFECTS: Readonly<Record<string, Effect>> = {
  'mutual exclusion': passive('held by two clients at once'),
  'released twice': passive('released twice'),
  'lost update': 'lost an update',
  'out of order': 'returned elements in the wrong order',
  'taken twice': 'returned an element twice',
};

/**
 * Returns a phrase for the report that says what went wrong on the affected keys. The phrase is generic unless all the
 * given anomalies are of the same kind.
 */
function effectOnKeys(anomalies: readonly Anomaly[]): Effect {
  const [kind, ...others] = new Set(anomalies.map((anomaly) => anomaly.kind));
  const effect = kind === undefined || others.length > 0 ? undefined : EFFECTS[kind];
  return effect ?? 'returned contradictory results';
}
