import type { Extent, Verdict } from '../../checker.ts';
import { extent, passive } from '../../extent.ts';
import type { History } from '../../history.ts';
import { REGISTER_ACTIONS } from '../../linearizable/models/register.ts';
import { registerSteps } from '../../linearizable/register/steps.ts';
import { examplesAmong, verdictFrom } from '../../verdict-from.ts';
import { explainConflict, explainRead } from './explain.ts';
import { judgeReads, type JudgedReads } from './judge-reads.ts';
import { writeOrderConflicts } from './write-order.ts';

export type Condition = 'safe' | 'regular' | 'strongly regular';

/**
 * Checks the reads of a history in linear time, treating each successful compare-and-set as a plain write.
 * `hasComparisons` is true if the caller separately checks the values that compare-and-sets found. In that case, a lack
 * of reads does not make the verdict `unknown`.
 */
export function checkReads(
  name: Condition,
  history: History,
  initial: unknown,
  hasComparisons: boolean,
): Verdict {
  const checked = judgeReads(registerSteps(history, REGISTER_ACTIONS, initial), name !== 'safe');
  const checksWriteOrder = name === 'strongly regular';
  const wrongKeys = new Set(checked.wrong.map((row) => history.key[row]));
  const conflicts = checksWriteOrder
    ? writeOrderConflicts(checked).filter(({ key }) => !wrongKeys.has(key))
    : [];
  return verdictFrom(name, {
    anomalies: [
      ...examplesAmong(checked.wrong, (row) => [row]).map((row) => explainRead(checked, row)),
      ...examplesAmong(conflicts, ({ rows }) => rows).map((conflict) => explainConflict(checked, conflict)),
    ],
    reason: missingEvidence(name, checked, hasComparisons),
    disproves: [
      'linearizable',
      'strongly regular',
      ...(checked.wrong.length > 0 ? ['regular'] : []),
      ...(name === 'safe' ? [name] : []),
    ],
    extents: [
      ...extentsOfReads(checked),
      ...extent(conflicts.length, history.keys.length, 'keys', passive('read in contradictory orders')),
    ],
    facts: {
      operations: history.length,
      reads: checked.reads,
      'reads judged': checked.judged,
      'reads during writes': checked.readsOverlapping,
      'writes during writes': checked.writesOverlapping,
      'wrong reads': checked.wrong.length,
      ...(checksWriteOrder && { 'keys without an order of writes': conflicts.length }),
      algorithm: checksWriteOrder
        ? 'each read against the writes before it; zones of writes'
        : 'each read against the writes before it',
    },
  });
}

/** Counts the reads of stale values and the reads of unwritten values, and returns the more frequent kind first. */
function extentsOfReads({ wrong, outdated, judged }: JudgedReads): Extent[] {
  return [
    ...extent(outdated, judged, 'reads', 'returned stale values', 'stale read', 'lost write'),
    ...extent(
      wrong.length - outdated,
      judged,
      'reads',
      'returned values that had not been written',
      'never written',
      'aborted read',
      'read from the future',
    ),
  ].toSorted((a, b) => b.affected - a.affected);
}

function missingEvidence(name: Condition, checked: JudgedReads, hasComparisons: boolean): string | undefined {
  const { reads, values, overlapping } = checked;
  if (reads === 0 && !hasComparisons)
    return 'no read succeeded, so no violation could be observed; read during writes';
  if (checked.judged === 0 && !hasComparisons)
    return 'every read overlapped a write, in which case a safe register may return any value; also read while no write is in progress';
  if (name === 'strongly regular' && overlapping.some((overlaps, key) => overlaps && !values.distinct[key]))
    return (
      'a value was written twice to a key with overlapping writes: each read can ' +
      'be explained by some order of the writes, but it is unknown whether a ' +
      'single order explains them all; make written values unique'
    );
  return undefined;
}
