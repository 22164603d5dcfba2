import type { Operation } from '../../history.ts';
import { canonical } from '../../history/values.ts';
import { isMissing } from '../../forms.ts';
import type { Mismatch } from '../../supported-operations.ts';

/** Beyond 2⁵³, as of servers that use times in nanoseconds, it is a `bigint`. */
export type Offset = number | bigint;

/** An entry of a log and its offset, `undefined` if it is not known. */
export interface Entry {
  readonly offset: Offset | undefined;
  readonly value: unknown;
}

/** A step of a transaction on logs, as Jepsen's tests of Kafka record it. */
export type LogStep =
  /** `[:send key value]`. A successful one returns `[:send key [offset value]]`. */
  | { readonly f: 'send'; readonly key: string; readonly entry: Entry }
  /** `[:poll]`. A successful one returns `[:poll {key [[offset value] …] …}]`. */
  | { readonly f: 'poll'; readonly entries: ReadonlyMap<string, readonly Entry[]> };

/** Whether a value is a transaction on logs, of the steps `send` and `poll`. */
export function isLogTransaction(value: unknown): boolean {
  return (
    Array.isArray(value) &&
    value.length > 0 &&
    value.every((step) => Array.isArray(step) && (step[0] === 'send' || step[0] === 'poll'))
  );
}

/**
 * The steps that an operation invoked, or those that it returned. `undefined` if they have another form. Keys are
 * strings, because Jepsen's polls return them as the keys of a map.
 */
function logSteps(value: unknown, isResult: boolean): readonly LogStep[] | undefined {
  if (!isLogTransaction(value)) return undefined;
  const steps = (value as readonly (readonly unknown[])[]).map(([f, first, second]): LogStep | undefined => {
    if (f === 'send') {
      const entry = isResult ? resultOf(second) : { offset: undefined, value: second };
      return isKey(first) ? { f, key: String(first), entry } : undefined;
    }
    const entries = isResult ? entriesOf(first ?? {}) : new Map<string, readonly Entry[]>();
    return entries && { f: 'poll', entries };
  });
  return steps.every((step) => step !== undefined) ? steps : undefined;
}

/** Whether a result has the steps that were invoked, with the same keys and values. */
function answersLogSteps({ input, output }: Operation): boolean {
  const [asked, answered] = [logSteps(input, false), logSteps(output, true)];
  return (
    asked?.length === answered?.length &&
    (asked ?? []).every((step, i) => {
      const answer = answered?.[i];
      if (step.f === 'poll' || answer?.f !== 'send') return step.f === answer?.f;
      return step.key === answer.key && canonical(step.entry.value) === canonical(answer.entry.value);
    })
  );
}

/**
 * The steps of an operation that took effect or may have, with their results if they are known. An `append` is a send.
 */
export function stepsOfLog(operation: Operation): readonly LogStep[] {
  const { f, input, output, outcome } = operation;
  if (f === 'append')
    return [{ f: 'send', key: logOf(operation), entry: { offset: undefined, value: input } }];
  const isKnown = outcome === 'ok' && output !== undefined;
  return logSteps(isKnown ? output : input, isKnown) ?? [];
}

/** The name of the log that an `append` or a `read` concerns. */
export function logOf({ key = 'log' }: Operation): string {
  return String(key);
}

/** The logs that a client polls from now on. */
export interface Assignment {
  readonly logs: readonly string[];
  readonly isFromBeginning: boolean;
}

/** What a successful `assign` did. Its input is the list of logs, or `{ logs, fromBeginning: true }`. */
export function assignmentOf({ f, input, outcome }: Operation): Assignment | undefined {
  const { logs = input, fromBeginning } = (input ?? {}) as { logs?: unknown; fromBeginning?: unknown };
  if (f !== 'assign' || outcome !== 'ok' || !Array.isArray(logs)) return undefined;
  return { logs: logs.map(String), isFromBeginning: fromBeginning === true };
}

function isKey(value: unknown): boolean {
  return ['string', 'number', 'bigint'].includes(typeof value);
}

function isOffset(value: unknown): value is Offset {
  return Number.isSafeInteger(value) || typeof value === 'bigint';
}

/** A successful send may return only the value. */
function resultOf(result: unknown): Entry {
  if (!Array.isArray(result) || result.length !== 2) return { offset: undefined, value: result };
  const [offset, value] = result as readonly unknown[];
  return { offset: isOffset(offset) && offset >= 0 ? offset : undefined, value };
}

function entriesOf(polled: unknown): ReadonlyMap<string, readonly Entry[]> | undefined {
  if (typeof polled !== 'object' || polled === null || Array.isArray(polled)) return undefined;
  const keys = Object.entries(polled as Readonly<Record<string, unknown>>);
  const isPairs = keys.every(
    ([, pairs]) =>
      Array.isArray(pairs) &&
      pairs.every((pair) => Array.isArray(pair) && pair.length === 2 && isOffset(pair[0])),
  );
  if (!isPairs) return undefined;
  return new Map(
    keys.map(([key, pairs]) => [
      key,
      (pairs as readonly (readonly [Offset, unknown])[]).map(([offset, value]) => ({ offset, value })),
    ]),
  );
}

/** What is wrong with the steps of an operation on logs, or with their results. */
export function findLogMismatch(operation: Operation): Mismatch | undefined {
  const { f, input, output, outcome } = operation;
  if (!isLogTransaction(input))
    return ['send', 'poll', 'txn'].includes(f)
      ? { at: 'call', expected: 'steps of the form [:send key value] or [:poll]', found: input }
      : undefined;
  if (!logSteps(input, false))
    return { at: 'call', expected: 'each step to be [:send key value] or [:poll]', found: input };
  if (outcome !== 'ok' || isMissing(output) || answersLogSteps(operation)) return undefined;
  return {
    at: 'return',
    expected: 'the results [:send key [offset value]] and [:poll {key [[offset value]]}] of the steps',
    found: output,
  };
}
