import type { CheckerDescription, Signatures } from './checker-description.ts';
import type { Checker, CheckContext, Verdict } from './checker.ts';
import type { History } from './history.ts';
import { INFO, OK } from './history/outcome-codes.ts';
import { NEVER, select } from './history/table.ts';
import { NOTHING } from './history/values.ts';
import { withOriginalIds } from './restrict-to.ts';
import { findMisunderstood, unreadableOperations } from './supported-operations.ts';
import { tooLarge, whyUnknown } from './tools/budget.ts';
import { verdictFrom } from './verdict-from.ts';

/** The definition from which {@link defineChecker} builds a checker. */
export interface CheckerDefinition
  extends
    Pick<Checker, 'name' | 'isSafety' | 'needsCoordination'>,
    Omit<CheckerDescription, 'id' | 'operations'> {
  /** The checker's name for `--model`. The default is `name` with spaces replaced by hyphens. */
  readonly id?: string;
  /**
   * The operations that the checker understands, as a list of names or a map from names to signatures. By default, it
   * accepts all operations.
   */
  readonly operations?: readonly string[] | Signatures;
  /**
   * The memory that the checker needs per operation, in bytes. A history that would exceed the memory limit is not
   * checked. If this is omitted, `check` must enforce the limit itself.
   */
  readonly bytesPerOperation?: number;
  readonly check: (history: History, context: CheckContext) => Verdict;
}

/**
 * Creates a checker that checks only the operations it understands.
 *
 * If an unsupported or malformed operation may have taken effect, the verdict is `unknown` and identifies that
 * operation. However, a violation is still reported if no such operation can explain it. That is the case if the
 * violation is on another key, or was complete before the operation began.
 */
export function defineChecker(definition: CheckerDefinition): Checker {
  const {
    name,
    isSafety,
    needsCoordination,
    id,
    operations,
    bytesPerOperation = 0,
    check,
    ...others
  } = definition;
  const description: CheckerDescription = {
    ...others,
    id: id ?? name.replaceAll(' ', '-'),
    operations: isNames(operations) ? Object.fromEntries(operations.map((f) => [f, {}])) : operations,
  };
  const judge = (history: History, context: CheckContext): Verdict => {
    if (context === undefined) throw new TypeError('call check(events, checker), not checker.check(events)');
    const unknown = (reason: string): Verdict =>
      verdictFrom(name, { reason, facts: { operations: history.length } });
    const limit = tooLarge(bytesPerOperation * history.length, context);
    if (limit !== undefined)
      return unknown(whyUnknown({ limit, resource: 'memory', after: `0 of ${history.length} operations` }));
    const isReadable = !findMisunderstood(history, description, unreadableOperations);
    const whole = isReadable ? check(history, context) : undefined;
    // A value of a form that was never stored looks like a violation, so only a violation needs the search for one.
    if (whole && whole.valid !== false) return whole;
    const problem = findMisunderstood(history, description);
    if (!problem) return whole as Verdict;
    const { part, rows } = unaffected(history, problem.rows, description);
    const verdict = part.length > 0 ? check(part, context) : undefined;
    const { reason, reasonKind } = problem;
    const ofRest = verdict?.valid === false ? withOriginalIds(verdict, rows) : unknown(reason);
    return { ...ofRest, reason, reasonKind, isSuspicious: true };
  };
  const couldRefute = (history: History): boolean =>
    history.outcome.some((outcome, row) => outcome === OK && !isUpdate(history, row, description));
  return { name, isSafety, needsCoordination, description, check: judge, couldRefute };
}

/**
 * Returns the description of a checker. A checker that was not created by {@link defineChecker} is assumed to
 * understand every operation, and is never suggested.
 */
export function descriptionOf({ name, description }: Checker): CheckerDescription {
  return description ?? { id: name };
}

function isNames(operations: CheckerDefinition['operations']): operations is readonly string[] {
  return Array.isArray(operations);
}

function isUpdate(history: History, row: number, { operations }: CheckerDescription): boolean {
  const answer = operations?.[history.names[history.f[row]]]?.isUpdate ?? false;
  return typeof answer === 'boolean' ? answer : answer(history.operation(row));
}

/**
 * Selects the part of a history that the operations in `by` cannot have influenced. An operation is kept if no
 * operation in `by` had begun on the same key when it was invoked. If such an operation began while it was still in
 * progress, its outcome is treated as unknown.
 */
function unaffected(
  history: History,
  by: readonly number[],
  { excusable }: CheckerDescription,
): { readonly part: History; readonly rows: readonly number[] } {
  const { call, key, length } = history;
  /**
   * For each key, the index of the first event that the operations in `by` may have affected. An operation without a
   * key is treated as if it used every key.
   */
  const affected = new Int32Array(history.keys.length + 1).fill(NEVER);
  const affect = (k: number, from: number): void => void (affected[k + 1] = Math.min(affected[k + 1], from));
  for (const row of by) {
    const from = excusable === 'same key' ? -1 : call[row];
    affect(-1, from);
    if (key[row] >= 0) affect(key[row], from);
    else for (let k = 0; k < history.keys.length; k++) affect(k, from);
  }
  const end = (row: number): number => affected[key[row] + 1];
  const rows: number[] = [];
  if (excusable !== 'all') for (let row = 0; row < length; row++) if (call[row] < end(row)) rows.push(row);
  const part = select(history, rows);
  for (const [i, row] of rows.entries()) {
    if (part.outcome[i] !== OK || part.return[i] < end(row)) continue;
    part.outcome[i] = INFO;
    part.return[i] = NEVER;
    part.returnTime[i] = Infinity;
    part.output[i] = NOTHING;
  }
  return { part, rows };
}
