import type { Anomaly, CheckContext, Checker, Verdict } from '../checker.ts';
import { counterBounds } from '../invariants/counter-bounds/counter-bounds.ts';
import { extent, withExampleOfLoss } from '../extent.ts';
import type { History, Operations } from '../history.ts';
import type { Model } from '../model.ts';
import { checkReads } from '../registers/regular/check-reads.ts';
import { setFull } from '../invariants/set-full/set-full.ts';
import { totalQueue } from '../invariants/total-queue/total-queue.ts';

/** How many operations a violation affects, and how many keys. */
export function withExtents<Ops extends Operations>(
  verdict: Verdict,
  history: History,
  model: Model<Ops, unknown>,
  context: CheckContext,
): Verdict {
  const mayHideLosses = ['counter', 'queue'].includes(model.name) && history.outcome.includes(2);
  if (verdict.valid !== false && !mayHideLosses) return verdict;
  const { 'keys violated': violated, keys } = verdict.facts;
  // These checkers answer at once.
  const counted = countingChecker(model)?.check(history, context) as Verdict | undefined;
  if (verdict.valid !== false) return { ...verdict, ...(counted?.unseen && { unseen: counted.unseen }) };
  return {
    ...verdict,
    extents: [
      ...withExampleOfLoss(counted?.extents ?? [], counted?.anomalies ?? []),
      ...extent(
        Number(violated),
        Number(keys),
        model.name === 'mutex' || model.name === 'lock' ? 'locks' : 'keys',
        effectOnKeys(verdict.anomalies),
      ),
    ],
  };
}

/**
 * A linear-time checker of a weaker model. A search for linearizability ends at the first contradiction of a key;
 * these judge every read or element by itself.
 */
function countingChecker<Ops extends Operations>({
  name,
  initial,
}: Model<Ops, unknown>): Checker | undefined {
  switch (name) {
    case 'register':
    case 'cas-register':
      return { name: 'regular', check: (history) => checkReads('regular', history, initial, false) };
    case 'set':
    case 'append-list':
      return setFull();
    case 'queue':
      return totalQueue();
    case 'counter':
      return counterBounds();
    default:
      return undefined;
  }
}

const EFFECTS: Readonly<Record<string, string>> = {
  'mutual exclusion': 'were held by two clients at once',
  'released twice': 'were released twice',
  'lost update': 'lost an update',
  'out of order': 'returned elements in the wrong order',
  'taken twice': 'returned an element twice',
};

/** What happened to the violated keys. General, unless all explained anomalies are of one kind. */
function effectOnKeys(anomalies: readonly Anomaly[]): string {
  const [kind, ...others] = new Set(anomalies.map((anomaly) => anomaly.kind));
  const effect = kind === undefined || others.length > 0 ? undefined : EFFECTS[kind];
  return effect ?? 'gave contradictory answers';
}
