import type { History, Key } from 'knossos-js';
import {
  flag,
  list,
  number,
  oneOf,
  record,
  string,
  type ObjectWith,
  type TypeOf,
} from '../support/schema.ts';
import { phaseAnnotation, type Annotation } from '../record/annotations.ts';

/** The fields that describe a group of writes that all ended with the same error and the same outcome. */
export const writeErrorFields = {
  /** The error message. Addresses, node names, IDs and any numbers that vary between errors are replaced with `…`. */
  error: string,
  /** Whether the client threw its error as `NotApplied`. */
  notApplied: flag,
  writes: number,
  /** The number of writes whose outcome was still unknown at their deadline. */
  timedOut: number,
  /** The number of writes whose value was later read, either during the run or at its end. */
  applied: number,
  /**
   * The number of writes whose value was never read, even though the whole data structure (such as a set) was read at
   * the end.
   */
  absent: number,
};
export type WriteError = ObjectWith<typeof writeErrorFields>;

export const writeStatisticsFields = {
  acknowledged: number,
  /**
   * The number of acknowledged writes whose value was never read, even though the whole data structure (such as a set)
   * was read at the end.
   */
  lost: number,
  /** The groups of failed writes, with the most frequent error first. */
  errors: list(record(writeErrorFields)),
};
export type WriteStatistics = ObjectWith<typeof writeStatisticsFields>;

/**
 * Matches each write against the values that were read, to determine whether it took effect. Values must be unique per
 * key, so that a value identifies its write. Every operation with a numeric input counts as a write, and every output
 * counts as having been read.
 *
 * If an operation has no input and is not in `reads`, it is assumed to consume the value that it returns, as `dequeue`
 * does. A queue or similar object counts as completely read if it was empty at the end, and no operation with an
 * unknown outcome could have consumed an element.
 *
 * Takes O(operations + elements read) time.
 */
export function tallyWrites(
  history: History,
  annotations: readonly Annotation[],
  reads: readonly string[],
  deadlineMs: number,
): WriteStatistics {
  const finalPhase = phaseAnnotation(annotations, 'final')?.index ?? Infinity;
  const seen = new Map<Key | undefined, Set<unknown>>();
  const complete = new Set<Key | undefined>();
  const consumedUnseen = new Set<Key | undefined>();
  for (const { f, key, input, output, outcome, call } of history) {
    const isConsumer = !reads.includes(f) && (input === undefined || input === null);
    if (isConsumer && outcome === 'info') consumedUnseen.add(key);
    if (outcome !== 'ok') continue;
    const isEmpty = output === null || output === undefined;
    if (call > finalPhase && (isConsumer ? isEmpty : reads.includes(f))) complete.add(key);
    if (isEmpty) continue;
    const values = seen.get(key) ?? new Set();
    seen.set(key, values);
    if (Array.isArray(output)) for (const value of output) values.add(value);
    else values.add(output);
  }

  let [acknowledged, lost] = [0, 0];
  const kinds = kindsOfErrors(history.errors, history.nodes);
  const errors = new Map<string, { -readonly [Name in keyof WriteError]: WriteError[Name] }>();
  for (const { id: row, f, key, input, outcome, error } of history) {
    if (reads.includes(f) || typeof input !== 'number') continue;
    const isApplied = seen.get(key)?.has(input) === true;
    const isAbsent = !isApplied && complete.has(key) && !consumedUnseen.has(key);
    if (outcome === 'ok') {
      acknowledged++;
      if (isAbsent) lost++;
      continue;
    }
    const kind = error === undefined ? 'no answer' : (kinds.get(error) ?? error);
    const id = `${outcome} ${kind}`;
    const known = errors.get(id) ?? {
      error: kind,
      notApplied: outcome === 'fail',
      writes: 0,
      timedOut: 0,
      applied: 0,
      absent: 0,
    };
    errors.set(id, known);
    known.writes++;
    const ns = (history.returnTime[row] as number) - (history.callTime[row] as number);
    if (outcome === 'info' && ns >= NEARLY * deadlineMs * 1e6) known.timedOut++;
    if (isApplied) known.applied++;
    if (isAbsent) known.absent++;
  }
  return { acknowledged, lost, errors: [...errors.values()].toSorted((a, b) => b.writes - a.writes) };
}

/**
 * A write counts as timed out after this fraction of its deadline. The deadline is set shortly before the invocation is
 * recorded, so a timeout may appear to come slightly early.
 */
const NEARLY = 0.95;

/**
 * If a number in an error message takes more distinct values than this, it is assumed to be an ID or a time. Otherwise,
 * it may be a code, such as 503.
 */
const MAX_CODES = 5;

/**
 * Maps each error message to its kind. The kind is the message with incidental parts, such as node names and IDs,
 * replaced by `…`.
 */
export function kindsOfErrors(
  texts: readonly string[],
  nodes: readonly string[],
): ReadonlyMap<string, string> {
  const withoutNames = new Map(texts.map((text) => [text, replaceNames(text, nodes)]));
  const alike = Map.groupBy(new Set(withoutNames.values()), withoutNumbers);
  return new Map(
    [...withoutNames].map(([text, kind]) => {
      const pattern = withoutNumbers(kind);
      return [text, (alike.get(pattern)?.length ?? 0) > MAX_CODES ? pattern : kind];
    }),
  );
}

const withoutNumbers = (text: string): string => text.replaceAll(/\d+/g, '…');

const replaceNames = (text: string, nodes: readonly string[]): string =>
  text
    .replaceAll(/\b\d{1,3}(\.\d{1,3}){3}(:\d+)?\b/g, '…')
    .replaceAll(/\b(?=[a-f]*\d)(0x)?[\da-f]{8,}(-[\da-f]{4,})*\b/gi, '…')
    .replaceAll(/\b[a-z]+\d+\b/gi, (word) => (nodes.includes(word) ? '…' : word));

/**
 * Advice on whether a system's client may throw a given error as `NotApplied`.
 *
 * - `wrong`: the client throws it as `NotApplied`, but a write with this error took effect.
 * - `no`: the client does not throw it as `NotApplied`, and a write with this error took effect. This is also the
 *   advice if most writes with this error timed out.
 * - `perhaps`: no write with this error took effect, and at least {@link ENOUGH_WRITES} of them were shown to be
 *   absent.
 * - `too few`: no write with this error took effect, but too few were shown to be absent to be confident.
 * - `unclear`: no write with this error was found to have taken effect, but more than 1% of the acknowledged writes
 *   were lost as well.
 */
export const Advice = oneOf('wrong', 'no', 'perhaps', 'too few', 'unclear');
export type Advice = TypeOf<typeof Advice>;

/**
 * By the rule of three, if none of 300 independent writes took effect, we can be 95% confident that fewer than 1% of
 * such writes do.
 */
export const ENOUGH_WRITES = 300;
/**
 * If more than this fraction of the acknowledged writes is lost, the absence of a failed write proves nothing, because
 * it too may have taken effect and then been lost.
 */
const MAX_LOST = 0.01;

export function adviceOn(
  { notApplied, writes, timedOut, applied, absent }: WriteError,
  { acknowledged, lost }: Pick<WriteStatistics, 'acknowledged' | 'lost'>,
): Advice {
  if (applied > 0) return notApplied ? 'wrong' : 'no';
  // The writes that are counted here all failed with the same error message. If most of them reached their deadline,
  // that error is a timeout, which never proves that a write had no effect. A majority is enough, because a stall of
  // the harness can make the recorded duration of a few timed-out writes shorter than the deadline.
  if (2 * timedOut > writes) return 'no';
  if (lost > MAX_LOST * acknowledged) return 'unclear';
  return absent >= ENOUGH_WRITES ? 'perhaps' : 'too few';
}
