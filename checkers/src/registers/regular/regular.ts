import type { CheckContext, Checker, Extent, Verdict } from '../../checker.ts';
import { extent } from '../../extent.ts';
import type { History } from '../../history.ts';
import { registerSteps } from '../../linearizable/register/steps.ts';
import { judgeReads, type JudgedReads } from './judge-reads.ts';
import { judgeComparisons, registersOf } from './compare-and-sets.ts';
import { linearizableVerdict, withRefusalsAsReads, withSuccessesAsReads } from './comparisons-as-reads.ts';
import { explainConflict, explainRead } from './explain.ts';
import { writeOrderConflicts } from './write-order.ts';
import { defineChecker } from '../../define-checker.ts';
import { EXPLAINED_PER_KIND, verdictFrom } from '../../verdict-from.ts';
import { CAS_REGISTER, REGISTER_ACTIONS } from '../../linearizable/models/register.ts';

/**
 * # Registers weaker than linearizable ones
 *
 * Lamport (On Interprocess Communication, 1986) defines three kinds of register with a single writer:
 *
 * ```
 * write 1  |────|
 * write 2           |──────────────|
 * read        safe: any value         regular: 1 or 2, independently           atomic: never 1 after 2
 *                      |─ ? ─|  |─ ? ─|
 * read                                   |─ 2 ─|    all three: the last value written
 * ```
 *
 * With several writers, writes overlap and the last one is ambiguous. Shao, Welch, Pierce and Lee
 * (Multiwriter Consistency Conditions for Shared Memory Registers, 2011) define several generalizations. Two
 * of them are checked here: the weakest, and the one that quorum systems implement. Both equal Lamport's
 * definition if writes do not overlap:
 *
 * - *regular* (MWRegWeak): for each read, some order of all writes respects real time and explains it. Two
 *   reads may disagree on which of two overlapping writes was the last.
 * - *strongly regular* (MWRegWO): one order of the writes explains all reads. While a write is in progress, a
 *   read may still return an older value than an earlier read.
 *
 * *Safe* is generalized in the same way: a read that overlaps no write is regular, and any other may return
 * any value. A write of unknown outcome stays in progress forever. For compare-and-sets, see
 * compare-and-sets.ts.
 */
export interface RegularOptions {
  /** Initial value of a register. Default `null`. */
  readonly initial?: unknown;
}

/**
 * For every read, some order of the writes explains the returned value. Exact, also if values repeat. Linear, or n log n
 * with compare-and-sets.
 */
export function regularRegister(options: RegularOptions = {}): Checker {
  return checkerOf('regular', options);
}

/**
 * One order of the writes explains all reads. Exact and linear if every value is written at most once per
 * key. If values repeat, reads that are not regular are still found; otherwise the verdict is `unknown`,
 * unless no writes overlap, which leaves only one order.
 */
export function stronglyRegularRegister(options: RegularOptions = {}): Checker {
  return checkerOf('strongly regular', options);
}

/**
 * For every read that overlaps no write, some order of the writes explains the returned value. Exact. Linear.
 */
export function safeRegister(options: RegularOptions = {}): Checker {
  return checkerOf('safe', options);
}

type Condition = 'safe' | 'regular' | 'strongly regular';

function checkerOf(name: Condition, options: RegularOptions): Checker {
  return defineChecker({
    name,
    id: `${name.replace(' ', '-')}-register`,
    operations: CAS_REGISTER,
    hasInitialValue: true,
    bytesPerOperation: 48,
    isSafety: true,
    check: (history, context) => checkWithComparisons(name, history, options, context),
  });
}

function checkWithComparisons(
  name: Condition,
  history: History,
  { initial = null }: RegularOptions,
  context: CheckContext,
): Verdict {
  const registers = registersOf(history, initial, { k: 1, deltaMs: Infinity });
  const { judged, anomalies, extents } = judgeComparisons(registers, name === 'safe');
  const judge = (part: History): Verdict => check(name, part, initial, judged > 0);
  const verdict = judge(history);
  if (anomalies.length > 0)
    return verdictFrom(name, {
      anomalies: [...verdict.anomalies, ...anomalies],
      disproves: ['linearizable', 'strongly regular', 'regular', ...(name === 'safe' ? [name] : [])],
      extents: [...(verdict.extents ?? []), ...extents],
      facts: verdict.facts,
    });
  if (name !== 'strongly regular' || judged === 0 || verdict.valid === false) return verdict;
  const withReads = withSuccessesAsReads(registers, judge);
  return withReads.valid !== true || linearizableVerdict(history, initial, context).valid === true
    ? withReads
    : withRefusalsAsReads(registers, withReads, judge, context);
}

function check(name: Condition, history: History, initial: unknown, hasComparisons: boolean): Verdict {
  const checked = judgeReads(registerSteps(history, REGISTER_ACTIONS, initial), name !== 'safe');
  const checksWriteOrder = name === 'strongly regular';
  const wrongKeys = new Set(checked.wrong.map((row) => history.key[row]));
  const conflicts = checksWriteOrder
    ? writeOrderConflicts(checked).filter(({ key }) => !wrongKeys.has(key))
    : [];
  return verdictFrom(name, {
    anomalies: [
      ...checked.wrong.slice(0, EXPLAINED_PER_KIND).map((row) => explainRead(checked, row)),
      ...conflicts.slice(0, EXPLAINED_PER_KIND).map((conflict) => explainConflict(checked, conflict)),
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
      ...extent(
        conflicts.length,
        history.keys.length,
        'keys',
        'were read as if written in contradictory orders',
      ),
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

/** The more frequent one first. */
function extentsOfReads({ wrong, outdated, judged }: JudgedReads): Extent[] {
  return [
    ...extent(outdated, judged, 'reads', 'returned outdated values', 'stale read', 'lost write'),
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
    return 'a value was written twice to a key whose writes overlapped: some order of the writes explains each read, but it is undecided whether one order explains all; make written values unique';
  return undefined;
}
