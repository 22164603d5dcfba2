import type { StoredValue } from '../../checker-description.ts';
import type { Operation } from '../../history.ts';
import { canonical } from '../../history/values.ts';
import { isMissing } from '../../forms.ts';
import type { Mismatch } from '../../supported-operations.ts';

/**
 * The position of an entry in a log. It is a `bigint` if it exceeds 2⁵³, as happens when a server uses nanosecond
 * timestamps as offsets.
 */
export type Offset = number | bigint;

/** A log entry and its offset. The offset is `undefined` if it is not known. */
export interface Entry {
  readonly offset: Offset | undefined;
  readonly value: unknown;
}

/** A step of a transaction on logs, as Jepsen's Kafka tests record it. */
export type LogStep =
  /** A send is invoked as `[:send key value]`, and returns `[:send key [offset value]]` if it succeeds. */
  | { readonly f: 'send'; readonly key: string; readonly entry: Entry }
  /** A poll is invoked as `[:poll]`, and returns `[:poll {key [[offset value] …] …}]` if it succeeds. */
  | { readonly f: 'poll'; readonly entries: ReadonlyMap<string, readonly Entry[]> };

/** Returns whether a value is a transaction on logs, which is a list of `send` and `poll` steps. */
export function isLogTransaction(value: unknown): boolean {
  return (
    Array.isArray(value) &&
    value.length > 0 &&
    value.every((step) => Array.isArray(step) && (step[0] === 'send' || step[0] === 'poll'))
  );
}

/**
 * Parses the steps in an operation's input or, with `isResult`, in its output. Returns `undefined` if they are
 * malformed. Keys are converted to strings, because Jepsen's polls return them as the keys of a map.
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

/** Returns whether an operation's output has the same steps as its input, with the same keys and values. */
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
 * Returns the steps of an operation that may have taken effect, with their results if known. An `append` is treated as
 * a send.
 */
export function stepsOfLog(operation: Operation): readonly LogStep[] {
  const { f, input, output, outcome } = operation;
  if (f === 'append')
    return [{ f: 'send', key: logOf(operation), entry: { offset: undefined, value: input } }];
  const isKnown = outcome === 'ok' && output !== undefined;
  return logSteps(isKnown ? output : input, isKnown) ?? [];
}

/** Returns the entries that an operation sends or polls. */
export function valuesOfLog(operation: Operation): StoredValue[] {
  return stepsOfLog(operation).flatMap((step): StoredValue[] =>
    step.f === 'send'
      ? [['added', step.entry.value]]
      : [...step.entries.values()].flat().map(({ value }) => ['found', value]),
  );
}

/** Returns the name of the log that an `append` or a `read` acts on. */
export function logOf({ key = 'log' }: Operation): string {
  return String(key);
}

/** The logs that a client polls after an `assign` operation. */
export interface Assignment {
  readonly logs: readonly string[];
  readonly isFromBeginning: boolean;
}

/**
 * Returns the assignment made by a successful `assign`, whose input is either a list of logs or
 * `{ logs, fromBeginning: true }`.
 */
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

/** Parses the result of a successful send, which is either `[offset value]` or just the value. */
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

/** Checks the steps of a log operation and their results, and describes the problem if they are malformed. */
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
