import type { Anomaly, History, Key } from 'knossos-js';
import type { Annotation } from '../record/annotations.ts';
import { disturbingFaults, recordedFaults, type RecordedFault } from '../record/recorded-faults.ts';
import type { LeadUp } from '../record/result.ts';
import type { Checked } from './checked.ts';
import { intervalOf, shownOperation } from './counterexample.ts';

/**
 * A report lists at most this many of the operations that led up to a violation, so that they fit on a screen. If there
 * are more, the middle of the list is omitted.
 */
const MAX_OPERATIONS = 16;
const FIRST_OPERATIONS = 4;
/**
 * A report lists the operations that led up to a violation, together with some faults. It shows at most `MAX_FAULTS`
 * faults that overlapped those operations, and at most `MAX_LATER_FAULTS` that came after them.
 */
const MAX_FAULTS = 6;
const MAX_LATER_FAULTS = 3;

export interface LeadUpOptions {
  /** The time at which the violation was observed, in nanoseconds. */
  readonly at: number;
  /**
   * Returns whether operations with this name merely evaluate a property. Such operations are not listed among the
   * events that led up to a violation, except for the one that failed.
   */
  readonly isCheck?: (f: string) => boolean;
  /** Strings from the user's own code that describe the violation, such as the name of a property and its message. */
  readonly texts?: readonly string[];
  readonly lastLines?: readonly string[] | undefined;
  /**
   * The IDs of additional operations to list among the events that led up to the violation, even though they use other
   * keys.
   */
  readonly alsoShown?: readonly number[];
}

/**
 * Collects the events that led up to a violation. These are the operations on the anomaly's key until the violation was
 * observed, and the faults during or after those operations. If the anomaly has no key, this function uses the first
 * key that is mentioned in `texts` or `lastLines`.
 */
export function leadUpOf(
  anomaly: Anomaly,
  history: History,
  annotations: readonly Annotation[],
  { at, isCheck = () => false, texts = [], lastLines, alsoShown = [] }: LeadUpOptions,
): LeadUp {
  const key = anomaly.key ?? mentionedKey([...texts, ...(lastLines ?? [])].join(' '), history);
  const index = key === undefined ? NaN : history.keys.indexOf(key);
  const ids: number[] = [];
  for (let id = 0; id < history.length && (history.callTime[id] as number) <= at; id++) {
    const isOnKey = history.key[id] === index && !isCheck(history.names[history.f[id] as number] as string);
    if (isOnKey || id === anomaly.impossible || alsoShown.includes(id)) ids.push(id);
  }
  const omitted = Math.max(0, ids.length - MAX_OPERATIONS);
  const operations = ids.toSpliced(FIRST_OPERATIONS, omitted).map((id) => {
    const operation = history.operation(id);
    const { error, callTime, returnTime } = operation;
    return {
      ...shownOperation(operation),
      error,
      end: (returnTime === Infinity ? callTime : returnTime) / 1e9,
    };
  });
  const spans = [...operations, { call: at / 1e9, end: at / 1e9 }];
  const overlaps = ({ from, to = Infinity }: RecordedFault): boolean =>
    spans.some(({ call, end }) => from <= end && to >= call);
  const faults = disturbingFaults(recordedFaults(annotations)).filter(({ from }) => from <= at / 1e9);
  const hasCause = operations.some(({ id }) => id !== anomaly.impossible);
  const others = faults.filter(
    (fault) => !overlaps(fault) && (!hasCause || fault.from >= (spans[0]?.call ?? 0)),
  );
  // If an operation's effect was repeated or lost, the cause is usually the fault that followed the operation, so show
  // the first few faults after the first listed operation. If the only known operation is the one that revealed the
  // violation, show the last few faults instead.
  const otherFaults = hasCause ? others.slice(0, MAX_LATER_FAULTS) : others.slice(-MAX_LATER_FAULTS);
  const overlapping = faults.filter(overlaps);
  return {
    key,
    at: at / 1e9,
    operations,
    omittedOperations: omitted,
    faults: overlapping.slice(0, MAX_FAULTS).map(intervalOf),
    otherFaults: otherFaults.map(intervalOf),
    omittedFaults: others.length - otherFaults.length + Math.max(0, overlapping.length - MAX_FAULTS),
    lastLines,
  };
}

/**
 * Adds the earlier operations on the anomaly's key to a counterexample, unless it already shows them all. This is done
 * for user-defined workloads, where the minimal counterexample may be a single check at the end of the run, which does
 * not reveal the cause.
 */
export function withLeadUp(checked: Checked, history: History, annotations: readonly Annotation[]): Checked {
  const { shown } = checked;
  if (shown?.anomaly.key === undefined || shown.operations.length === 0) return checked;
  const { anomaly, operations } = shown;
  const last = operations.find(({ id }) => id === anomaly.impossible) ?? operations.at(-1);
  const { id, callTime, returnTime } = history.operation(last?.id ?? 0);
  const at = returnTime === Infinity ? callTime : returnTime;
  const leadUp = leadUpOf({ ...anomaly, impossible: id }, history, annotations, { at });
  const addsNothing = leadUp.operations.every((one) => anomaly.operations.includes(one.id));
  return addsNothing ? checked : { ...checked, shown: { ...shown, leadUp } };
}

/**
 * Replaces a counterexample's diagram with a list of the events on its key, such as the lifecycle of one job across the
 * workers. This is done for workloads in which nodes call back to Labrys. The list also includes the anomaly's
 * operations on other keys, such as the batch in which the job was added.
 */
export function withHistoryOfKey(
  checked: Checked,
  history: History,
  annotations: readonly Annotation[],
): Checked {
  const { shown } = checked;
  if (shown === undefined) return checked;
  const { anomaly } = shown;
  const at = Math.max(...anomaly.operations.map((id) => history.callTime[id] as number));
  // In some anomalies, such as a lost job, no operation has an impossible result, and the problem shows only when the
  // run ends. The cause may be a fault after the anomaly's last operation, so extend the list of events to the end of
  // the run.
  const end = anomaly.impossible === undefined ? (history.callTime.at(-1) as number) : at;
  const leadUp = leadUpOf(anomaly, history, annotations, { at: end, alsoShown: anomaly.operations });
  return { ...checked, shown: { ...shown, leadUp: { ...leadUp, replacesFigure: true } } };
}

/**
 * Returns the first of the history's keys that is mentioned in `text`. Numbers are never treated as keys, because most
 * numbers in a message mean something else.
 */
function mentionedKey(text: string, { keys }: History): Key | undefined {
  const known = new Set(keys);
  return text.split(/[^\p{L}\p{N}]+/u).find((word) => known.has(word) && /\D/.test(word));
}
