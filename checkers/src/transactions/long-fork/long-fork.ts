import type { Anomaly, CheckContext, Checker, Verdict } from '../../checker.ts';
import { extent, passive } from '../../extent.ts';
import type { History } from '../../history.ts';
import { Budget, whyUnknown } from '../../tools/budget.ts';
import { atTime, count, clientName, subject } from '../../phrases.ts';
import { snapshotsOf, type Snapshot, type Snapshots } from './snapshots.ts';
import { unwrittenReads } from './unwritten.ts';
import { examplesAmong, examplesOf, verdictFrom } from '../../verdict-from.ts';
import { defineChecker } from '../../define-checker.ts';
import { malformedSteps } from '../supported-steps.ts';
import { REGISTER } from '../../linearizable/models/register.ts';
import { explained } from '../../phrase.ts';
import { TRANSACTION } from '../../forms.ts';

/**
 * Returns a checker for long forks. All snapshots must agree on the order of writes, so if one read saw the write to x
 * but not the write to y, no read may see y but not x.
 *
 * ```
 * write x    |────|
 * write y    |────|
 * read           |─ x: 1, y: ∅ ─|      x was written before y
 * read           |─ x: ∅, y: 1 ─|      y was written before x: long fork
 * ```
 *
 * Parallel snapshot isolation allows long forks (Sovran et al., 2011, who coined the name), but snapshot isolation does
 * not. The checker is modeled on Jepsen's long-fork test, in which each key is written once by a transaction that
 * writes one or more keys, while other transactions read several keys. For each pair of keys, all reads must agree on
 * which was written first.
 *
 * Reads with equal results are processed only once, so n keys that are read together cost at most n³, and the time is
 * linear in the number of reads. If there is no fork, the checker also reports reads of values that had not been
 * written.
 */
export function longFork(): Checker {
  return defineChecker({
    name: 'long fork',
    operations: { txn: TRANSACTION, ...REGISTER },
    takesSteps: true,
    findMalformed: malformedSteps,
    isSafety: true,
    bytesPerOperation: 200,
    check,
  });
}

const BYTES_PER_PAIR = 48;

function check(history: History, context: CheckContext): Verdict {
  const budget = new Budget(context);
  const snapshots = snapshotsOf(history);
  const { keys, distinct, writeCounts, reads, beforeAllWrites, afterAllWrites, partial } = snapshots;
  const writtenTwice = new Set(Array.from(keys.keys()).filter((key) => writeCounts[key] > 1));
  const forks: [Snapshot, Snapshot, number, number][] = [];
  /**
   * For each ordered pair of keys, the first read that saw the write to the first key but not the write to the second.
   */
  const firstSeen = new Map<number, Snapshot>();
  for (const snapshot of distinct)
    for (const x of snapshot.written)
      for (const y of snapshot.unwritten) {
        if (budget.isExceeded(BYTES_PER_PAIR * firstSeen.size)) break;
        if (writtenTwice.has(x) || writtenTwice.has(y)) continue;
        const pair = x * keys.length + y;
        if (firstSeen.has(pair)) continue;
        firstSeen.set(pair, snapshot);
        const reverse = firstSeen.get(y * keys.length + x);
        if (reverse) forks.push([reverse, snapshot, y, x]);
      }
  const facts = {
    reads,
    'reads before any write': beforeAllWrites,
    'reads after all writes': afterAllWrites,
    'reads in between': partial,
    'keys written more than once': writtenTwice.size,
    'pairs of keys seen in both orders': forks.length,
  };

  const unwritten = forks.length === 0 && !budget.reason ? unwrittenReads(history) : [];
  if (unwritten.length > 0)
    return verdictFrom('long fork', {
      anomalies: examplesOf(unwritten),
      disproves: ['serializable', 'snapshot isolation'],
      extents: extent(
        unwritten.length,
        history.length,
        'operations',
        'returned values that had not been written',
      ),
      facts,
    });
  const reason = budget.reason
    ? whyUnknown({ ...budget.reached(), proven: `no fork between ${count(firstSeen.size, 'pair')} of keys` })
    : partial === 0
      ? 'no read returned some keys written and others not, so no violation could be observed; read several keys while they are written'
      : writtenTwice.size > 0
        ? `${count(writtenTwice.size, 'key')} had more than one write, so reads do not show the order of writes; write each key once`
        : undefined;
  return verdictFrom('long fork', {
    anomalies: examplesAmong(forks, ([a, b]) => [a.row, b.row]).map((fork) =>
      explain(history, snapshots, fork),
    ),
    reason,
    disproves: ['serializable', 'snapshot isolation'],
    extents: extent(
      forks.length,
      firstSeen.size - forks.length,
      'pairs of keys',
      passive('seen in both orders'),
    ),
    facts,
  });
}

function explain(
  history: History,
  { keys, firstWriter }: Snapshots,
  [first, second, x, y]: readonly [Snapshot, Snapshot, number, number],
): Anomaly {
  const [a, b] = [first, second].map(({ row }) => history.operation(row)) as [Reader, Reader];
  const writers = [x, y].map((key) => firstWriter[key]).filter((row) => row >= 0);
  return {
    kind: 'long fork',
    operations: [...new Set([...writers, a.id, b.id])].toSorted((left, right) => left - right),
    ...explained(
      `${subject(a)} read${atTime(a.callTime)} and saw the write to ${keys[x]} but not to ${keys[y]}; ${clientName(b)} read${atTime(b.callTime)} and saw the write to ${keys[y]} but not to ${keys[x]}. They disagree about which write came first.`,
    ),
  };
}

type Reader = ReturnType<History['operation']>;
