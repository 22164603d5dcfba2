/**
 * Treats compare-and-sets as reads, for the models in which reads constrain each other. See compare-and-sets.ts for the
 * rules.
 */
import type { Anomaly, CheckContext, Checker, Verdict } from '../../checker.ts';
import { atLeast, extent } from '../../extent.ts';
import type { History, HistoryEvent, Operation } from '../../history.ts';
import { dataOf, historyWith } from '../../history/table.ts';
import { tabulate } from '../../history/tabulate.ts';
import { linearizable } from '../../linearizable/linearizable.ts';
import { casRegisterFrom } from '../../linearizable/models/register.ts';
import { withOriginalIds } from '../../restrict-to.ts';
import { whyUnknown } from '../../tools/budget.ts';
import { anomaly, verdictFrom } from '../../verdict-from.ts';
import { describeComparison, otherValues, type Comparison, type Register } from './compare-and-sets.ts';
import { withRemark } from '../../phrase.ts';

/** A check that treats a successful compare-and-set as a write, and ignores a rejected compare-and-set. */
type Judge = (history: History) => Verdict;

/** The value that each compare-and-set observed, where that is known or assumed. */
type Found = ReadonlyMap<Comparison, unknown>;

/**
 * Runs `judge` on the registers' operations, after adding a read of the expected value for each successful
 * compare-and-set. It takes O(n log n) time, plus the time that `judge` takes.
 */
export function withSuccessesAsReads(registers: readonly Register[], judge: Judge): Verdict {
  const operations = registers.flatMap((register) => register.operations);
  const verdict = judgeWith(operations, new Map(registers.flatMap(successesOf)), judge);
  return { ...verdict, facts: { ...verdict.facts, operations: operations.length } };
}

/**
 * Checks for linearizability as a shortcut, using at most half of the remaining time. A linearizable history satisfies
 * every weaker model, and is usually recognized almost immediately.
 */
export function linearizableVerdict(history: History, initial: unknown, context: CheckContext): Verdict {
  const deadline = (context.now() + context.deadline) / 2;
  const checker: Checker = linearizable(casRegisterFrom(initial), { proof: false });
  // The cast is safe because this checker is synchronous.
  return checker.check(history, { ...context, deadline }) as Verdict;
}

/**
 * Tries to choose a value for each rejected compare-and-set to have read, so that `judge` accepts the history. `judge`
 * must already accept the history without these reads. After a failure, the search changes only the choices involved in
 * the counterexample (conflict-directed backjumping, Prosser 1993). It is exponential in the worst case.
 */
export function withRefusalsAsReads(
  registers: readonly Register[],
  accepted: Verdict,
  judge: Judge,
  context: CheckContext,
): Verdict {
  const { checker, facts } = accepted;
  let reason: string | undefined;
  for (const [done, register] of registers.entries()) {
    const outcome = searchValues(register, judge, () => context.now() > context.deadline);
    if (outcome === 'out of time')
      reason = whyUnknown({
        limit: outcome,
        after: `the rejected compare-and-sets of ${done} of ${registers.length} keys`,
      });
    else if (typeof outcome === 'string') reason ??= outcome;
    else if (outcome !== true)
      return verdictFrom(checker, {
        anomalies: [explainRefusals(register, outcome)],
        disproves: ['linearizable', checker],
        extents: atLeast(
          extent(1, registers.length, 'keys', 'rejected a compare-and-set that should have succeeded'),
        ),
        facts,
      });
  }
  return reason === undefined ? accepted : verdictFrom(checker, { reason, facts });
}

/**
 * The result of the search. It is `true` on success, a set of ids if those operations contradict each other, or a
 * string that says why the result is unknown.
 */
type Outcome = true | ReadonlySet<number> | string;

function searchValues(register: Register, judge: Judge, isLate: () => boolean): Outcome {
  const { operations, writes, comparisons } = register;
  const refusals = comparisons.filter(({ isRefused }) => isRefused);
  const likely = refusals.map((refusal) => [refusal, otherValues(writes, refusal).next().value] as const);
  const search = (chosen: Found): Outcome => {
    if (isLate()) return 'out of time';
    const found = new Map([...successesOf(register), ...likely, ...chosen]);
    const { valid, anomalies, reason = '' } = judgeWith(operations, found, judge);
    if (valid !== false) return valid === true || reason;
    const involved = new Set(anomalies[0].operations);
    const refusal = refusals.find((each) => involved.has(each.id) && !chosen.has(each));
    if (!refusal) return involved;
    const conflict = new Set(writes.hiding(refusal).map(({ id }) => id));
    let undecided: string | undefined;
    for (const value of otherValues(writes, refusal)) {
      const outcome = search(new Map(chosen).set(refusal, value));
      if (outcome === true || outcome === 'out of time') return outcome;
      if (typeof outcome === 'string') undecided = outcome;
      else if (!outcome.has(refusal.id)) return outcome;
      else for (const id of outcome) conflict.add(id);
    }
    return undecided ?? conflict;
  };
  return refusals.length === 0 || search(new Map());
}

function explainRefusals({ operations, comparisons }: Register, conflict: ReadonlySet<number>): Anomaly {
  const refusal = comparisons.find(({ id, isRefused }) => isRefused && conflict.has(id));
  const found = refusal
    ? `${describeComparison(refusal)}, although it could not have found any other value`
    : 'A read was stale';
  return anomaly(
    'stale read',
    operations.filter(({ id }) => conflict.has(id)),
    `${found}: the other operations rule out every candidate.`,
  );
}

function successesOf({ comparisons }: Register): (readonly [Comparison, unknown])[] {
  return comparisons.filter(({ isRefused }) => !isRefused).map((each) => [each, each.expected]);
}

/**
 * Checks the operations after adding a read for each compare-and-set in `found`. That read returns the value that the
 * compare-and-set saw. The verdict uses the ids of the original operations.
 */
function judgeWith(operations: readonly Operation[], found: Found, judge: Judge): Verdict {
  const reads = Array.from(found, ([{ operation, return: end, shownBy }, output]): Operation => {
    const { returnTime } = shownBy[0] ?? operation;
    // Make the read slightly longer than the compare-and-set at both ends, so that every event has a distinct position.
    const interval = { call: operation.call - 0.25, return: end + 0.25, returnTime };
    return { ...operation, ...interval, f: 'read', input: undefined, outcome: 'ok', output };
  });
  const rows = [...operations, ...reads].toSorted((a, b) => a.call - b.call);
  const verdict = withOriginalIds(
    judge(historyOf(rows)),
    rows.map(({ id }) => id),
  );
  const comparisons = new Map(Array.from(found.keys(), (each) => [each.id, each]));
  const complete = (each: Anomaly): Anomaly => {
    const shown = each.operations.flatMap((id) => comparisons.get(id) ?? []);
    if (shown.length === 0) return each;
    const ids = new Set([...each.operations, ...shown.flatMap(({ shownBy }) => shownBy.map(({ id }) => id))]);
    const remark = 'A compare-and-set reads the value that it replaces.';
    return { ...withRemark(each, remark), operations: [...ids].toSorted((a, b) => a - b) };
  };
  return { ...verdict, anomalies: verdict.anomalies.map(complete) };
}

/** Builds a history from operations in order of invocation. Operations of the same process may overlap. */
function historyOf(rows: readonly Operation[]): History {
  const events = rows.flatMap((row, process) => {
    const { f, key, input, output, outcome, error } = row;
    const call = { index: row.call, time: row.callTime, process, type: 'invoke', f, key, value: input };
    const end = { ...call, index: row.return, time: row.returnTime, type: outcome, value: output, error };
    return (row.return === Infinity ? [call] : [call, end]) as HistoryEvent[];
  });
  const { history } = tabulate(
    events.toSorted((a, b) => a.index - b.index).map((event, index) => ({ ...event, index })),
  );
  return historyWith({ ...dataOf(history), process: Int32Array.from(rows, ({ process }) => process) });
}
