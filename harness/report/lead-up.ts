/**
 * Describes a run's properties and the events that led up to a violation. The terminal output, the HTML report and the
 * JUnit file all share this wording.
 */
import { isCallback } from '../record/callback-process.ts';
import type { FaultInterval, PropertyResult, Result, LeadUp } from '../record/result.ts';
import { kindOfError } from '../support/error-kinds.ts';
import {
  formatCount,
  formatDuration,
  formatKey,
  formatName,
  formatTime,
  formatValue,
  plural,
} from './format.ts';
import type { LogEntry } from './nodes/logs.ts';
import { formatFault } from './verdict-sentence.ts';

export interface LeadUpLine {
  /** The time of the event, in seconds since the start of the run. */
  readonly at: number;
  readonly kind: 'operation' | 'fault' | 'violation' | 'log';
  readonly text: string;
}

/**
 * How many characters of a value are shown in the list of events before a violation. The limit is much higher than in a
 * figure, because the field that shows the problem may come last.
 */
const MAX_VALUE = 240;

export const leadUpTitle = ({ key }: LeadUp): string =>
  key === undefined ? 'Events before the violation' : `What happened to ${formatKey(key)}`;

/**
 * Returns the operations and faults that led up to a violation, in chronological order. Returns an empty array if the
 * result does not include them.
 */
export function leadUpLines({ counterexample }: Pick<Result, 'counterexample'>): readonly LeadUpLine[] {
  if (counterexample?.leadUp === undefined) return [];
  const { leadUp, anomaly, property } = counterexample;
  const faultLine = (fault: FaultInterval, note: string): LeadUpLine => ({
    at: fault.from,
    kind: 'fault',
    text: `Fault: ${formatFault(fault)}${fault.to === undefined ? '' : `, until ${formatTime(fault.to)} s`}${note}.`,
  });
  const lines = leadUp.operations
    .filter(({ id }) => property === undefined || id !== anomaly.impossible)
    .map((one): LeadUpLine => ({
      at: one.call,
      kind: one.id === anomaly.impossible ? 'violation' : 'operation',
      text: describeOperation(one, leadUp.key),
    }));
  return [
    ...leadUp.faults.map((fault) => faultLine(fault, overlapNote(fault, leadUp, anomaly.impossible))),
    ...leadUp.otherFaults.map((fault) => faultLine(fault, laterNote(fault, leadUp, anomaly.impossible))),
    ...lines,
    ...(leadUp.requests ?? []).map(({ at, text }): LeadUpLine => ({
      at,
      kind: 'operation',
      text: `${formatName(text, MAX_VALUE)}.`,
    })),
    ...(property === undefined
      ? []
      : [{ at: leadUp.at, kind: 'violation', text: `“${formatName(property, 200)}” is violated.` } as const]),
  ].toSorted((a, b) => a.at - b.at);
}

function overlapNote({ from, to = Infinity }: FaultInterval, { operations }: LeadUp, last?: number): string {
  const overlapped = operations.filter(({ id, call, end }) => id !== last && from <= end && to >= call);
  const names = [...new Set(overlapped.map(({ f }) => formatName(f, 60)))];
  return names.length === 0 ? '' : `. It overlapped ${names.join(', ')}`;
}

/**
 * Says how long after the preceding operation a fault began. Such a fault may have disrupted work that the operation
 * left to a background worker, or it may be unrelated to the violation.
 */
function laterNote({ from }: FaultInterval, { operations }: LeadUp, last?: number): string {
  const before = operations.filter(({ id, end }) => id !== last && end < from).at(-1);
  return before
    ? `. It began ${formatDuration(from - before.end)} after ${formatName(before.f, 60)} had ended`
    : '';
}

function describeOperation(operation: LeadUp['operations'][number], leadUpKey: LeadUp['key']): string {
  const { process, node, key, f, input, output, outcome, error = 'no response', call, end } = operation;
  const invocation = `${formatName(f, 60)}${input === undefined ? '' : ` ${formatValue(input, MAX_VALUE)}`}`;
  const [took, why] = [formatDuration(end - call), formatName(error, MAX_VALUE)];
  const ending =
    outcome === 'info'
      ? `After ${took}, its outcome was unknown: ${why}`
      : outcome === 'fail'
        ? `It failed after ${took} and had no effect: ${why}`
        : output === undefined || output === null
          ? `It succeeded after ${took}`
          : `It returned ${formatValue(output, MAX_VALUE)} after ${took}`;
  const target = key === undefined || key === leadUpKey ? '' : ` of ${formatKey(key)}`;
  return isCallback(operation)
    ? `${formatName(node ?? 'A node')} begins ${invocation}${target}. ${ending}.`
    : `Client ${process} calls ${invocation}. ${ending}.`;
}

/**
 * Returns a sentence that says how many operations and faults are missing from the list of events before a violation.
 * Returns an empty string if the list is complete. The faults that are listed are merely the closest ones, so it also
 * warns against blaming them.
 */
export function leadUpOmissions({ omittedOperations, omittedFaults }: LeadUp): string {
  const omitted = [
    ...(omittedOperations > 0 ? [plural(omittedOperations, 'more operation')] : []),
    ...(omittedFaults > 0 ? [plural(omittedFaults, 'more fault')] : []),
  ];
  return omitted.length === 0
    ? ''
    : `Not shown: ${omitted.join(' and ')}.${omittedFaults > 0 ? ' The cause may be any fault, listed or not.' : ''}`;
}

/**
 * The maximum numbers of log lines to show. `ofKey` limits the lines that mention the violation's key, and `others`
 * limits all other lines.
 */
const MAX_LOG_LINES = { ofKey: 40, others: 20 };
/** A log line is timestamped when Labrys sees it, which can be up to this many seconds after it was written. */
const LOG_DELAY_S = 0.3;

/**
 * Selects the log lines to show alongside the events that led up to a violation. It selects lines that mention the
 * violation's key. It also selects the first few lines that were logged while the listed operations ran, unless those
 * lines mention a different key.
 */
export function leadUpLogLines(
  leadUp: LeadUp,
  logs: readonly LogEntry[],
  keys: readonly unknown[],
): LeadUpLine[] {
  const spans = leadUp.operations.length > 0 ? leadUp.operations : [{ call: leadUp.at - 1, end: leadUp.at }];
  const known = new Set(keys.filter((key) => typeof key === 'string'));
  const [ofKey, others]: [LogEntry[], LogEntry[]] = [[], []];
  for (const line of logs) {
    const { at, text } = line;
    if (at > leadUp.at + LOG_DELAY_S) break;
    const words = text.split(/[^\p{L}\p{N}]+/u);
    if (typeof leadUp.key === 'string' && words.includes(leadUp.key)) ofKey.push(line);
    else if (
      spans.some(({ call, end }) => at >= call && at <= end + LOG_DELAY_S) &&
      !words.some((word) => known.has(word))
    )
      others.push(line);
  }
  return [...folded(ofKey).slice(0, MAX_LOG_LINES.ofKey), ...folded(others).slice(0, MAX_LOG_LINES.others)];
}

/** A log line that occurs more often than this, apart from its numbers, is shown only once. */
const MAX_REPEATS = 3;

function folded(lines: readonly LogEntry[]): LeadUpLine[] {
  const groups = Map.groupBy(lines, ({ node, text }) => `${node} ${kindOfError(text)}`).values();
  return [...groups]
    .flatMap((alike) => {
      const note = alike.length > MAX_REPEATS ? ` (and ${plural(alike.length - 1, 'similar line')})` : '';
      return (note ? alike.slice(0, 1) : alike).map(({ node, at, text }): LeadUpLine => ({
        at,
        kind: 'log',
        text: `${formatName(node)}: ${text}${note}`,
      }));
    })
    .toSorted((a, b) => a.at - b.at);
}

/** Returns a line for each way in which a property was violated, if there was more than one. */
export const failureKinds = ({ failures = [] }: PropertyResult): readonly string[] =>
  failures.length < 2
    ? []
    : failures.map(({ count, example }) => `${formatCount(count)} × like “${formatName(example, 200)}”`);

export const propertyGlyph = ({ outcome }: PropertyResult): string =>
  ({ held: '✓', violated: '✗', undecided: '?', 'not reached': '–' })[outcome];

/**
 * Describes how often a property was evaluated, as in `evaluated 412 times, 130 after the faults, violated 2 times`.
 */
export function propertyCounts(property: PropertyResult, hadFaults: boolean): string {
  const { kind, evaluations, afterFaults = 0, violations, errors } = property;
  if (property.source === 'log') {
    if (property.outcome === 'undecided') return 'not seen, but the logs are incomplete';
    return evaluations === 0 ? 'never occurred' : `occurred ${plural(evaluations, 'time')}`;
  }
  if (kind === 'sometimes')
    return evaluations === 0 ? 'not met in this run' : `met ${plural(evaluations, 'time')}`;
  return [
    evaluations === 0 ? 'never evaluated' : `evaluated ${plural(evaluations, 'time')}`,
    ...(hadFaults && evaluations > 0 ? [`${formatCount(afterFaults)} after the faults`] : []),
    ...(violations > 0 ? [`violated ${plural(violations, 'time')}`] : []),
    ...(errors > 0 ? [`${plural(errors, 'attempt')} without a result`] : []),
  ].join(', ');
}
