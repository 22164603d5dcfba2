/**
 * Places log lines on the run's clock by their own timestamps.
 *
 * Labrys sees a line some time after it was written, so the time of the sighting minus the line's timestamp is the offset
 * between the two clocks plus a delay that is never negative. The smallest of these differences is therefore the best
 * estimate of the offset (Paxson, "On calibrating measurements of packet transit times", 1998). No date or time zone is
 * needed for that.
 */
import type { FaultInterval } from '../../record/result.ts';

/** Time zones differ by multiples of 15 minutes, so timestamps are compared modulo this many seconds. */
const PERIOD = 900;
/** Two delays confirm each other if they differ by at most this many seconds. */
const AGREEMENT = 0.1;
/** A growing log is looked at this often, in seconds. See `harness/record/log-times.ts`. */
const POLL = 0.05;
/** A line that was seen this many seconds after a clock was corrected may still have a wrong timestamp. */
const AFTER_SKEW = 0.25;

const TIME = String.raw`\d\d:(?<minutes>[0-5]\d):(?<seconds>[0-6]\d)(?:[.,:](?<fraction>\d{1,9}))?(?!\d|:\d)`;
const EPOCH = String.raw`(?<epoch>[1-3]\d{9})(?:\.|(?=(?:\d{3}){0,3}\b))(?<fraction>\d{0,9})\b`;
const MONTH = '(?:Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec)';
const DATE = [
  // ISO 8601, Go's log, log4j and Python's logging.
  String.raw`\d{1,4}[-/.]\d\d[-/.]\d{2,4}[T _-]`,
  // glog.
  String.raw`\b[DIWEF]\d{4}(?:\d{4})? `,
  // Redis and syslog.
  String.raw`${MONTH} +\d{1,4} `,
  String.raw`\d ${MONTH} `,
].join('|');
const FIELD = String.raw`(?:"(?:ts|time|@?timestamp|\$date)" ?: ?|(?:^| )(?:t|ts|time|timestamp)=)"?`;
/** The formats, in the order in which they are tried. A timestamp without a field must be near the start of its line. */
const FORMATS = [
  String.raw`^(?<prefix>[^{]{0,40}?)(?:${DATE})${TIME}`,
  String.raw`^\W{0,3}(?:[A-Z]{1,7}\W{1,4})?${TIME}`,
  String.raw`^\[?${EPOCH}`,
  `${FIELD}(?:${DATE})?${TIME}`,
  `${FIELD}${EPOCH}`,
].map((source) => new RegExp(source));
/** Matches a field such as `deadline=`, or two words, which show that a time belongs to the text of a message. */
const PROSE = /[a-z]{2} [a-z]{2}|="?$/;
// oxlint-disable-next-line no-control-regex
const COLORS = /\u001b\[[\d;]*m/g;

export interface Timestamp {
  /** The seconds since the last quarter of an hour. */
  readonly seconds: number;
  /** True if the timestamp has only whole seconds. */
  readonly isCoarse: boolean;
}

/** Returns the timestamp with which a line was logged, or undefined if it has none in a known format. */
export function timestampIn(line: string): Timestamp | undefined {
  const text = line.slice(0, 2000).replaceAll(COLORS, '');
  for (const format of FORMATS) {
    const { prefix = '', epoch, minutes, seconds, fraction = '' } = format.exec(text)?.groups ?? {};
    const whole = epoch === undefined ? 60 * Number(minutes) + Number(seconds) : Number(epoch);
    if (Number.isNaN(whole) || PROSE.test(prefix)) continue;
    return { seconds: (whole % PERIOD) + Number(`0.${fraction}`), isCoarse: fraction === '' };
  }
  return undefined;
}

export interface SeenLine {
  readonly node: string;
  readonly stream: string;
  /** The time at which Labrys saw the line, in seconds since the start of the run. */
  readonly at: number;
  readonly text: string;
}

/** What is known about the clocks of a run's nodes. */
export interface LogClocks {
  /** True if all nodes read the same clock, as long as no fault skews it. */
  readonly areShared: boolean;
  /** The faults that may have skewed clocks. */
  readonly skews: readonly Pick<FaultInterval, 'nodes' | 'from' | 'to'>[];
}

/** A line whose `at` is the time at which it was written. That is never later than its sighting. */
export type TimedLine<Line> = Line & {
  /** True if the line has no precise timestamp from a correct clock, so it may have been written earlier or later. */
  readonly isRough: boolean;
};

interface Entry<Line extends SeenLine = SeenLine> {
  readonly line: Line;
  readonly stamp: Timestamp | undefined;
  /** The index of the fault that may have skewed the timestamp, or −1. */
  readonly skew: number;
  at: number;
}

/**
 * Returns the lines in the order in which they were written. Lines from one correct clock are in the order of their
 * timestamps, and any other line keeps its place in its own log. Takes O(n log n + n s) time for n lines and s skews.
 *
 * @param lines the lines in the order in which they were seen
 */
export function inWrittenOrder<Line extends SeenLine>(
  lines: readonly Line[],
  { areShared, skews }: LogClocks,
): TimedLine<Line>[] {
  const entries = lines.map((line): Entry<Line> => {
    const { node, at, text } = line;
    const skew = skews.findLastIndex(
      ({ nodes, from, to = Infinity }) => from <= at && at <= to + AFTER_SKEW && nodes.includes(node),
    );
    return { line, stamp: timestampIn(text), skew, at };
  });
  const clocks = Map.groupBy(
    entries.filter(({ stamp }) => stamp),
    ({ line, skew }) => (skew < 0 && areShared ? '' : `${line.node} ${skew}`),
  );
  for (const ofClock of clocks.values()) placeByTimestamps(ofClock);
  for (const log of Map.groupBy(entries, ({ line }) => `${line.node} ${line.stream}`).values())
    keepOrder(log);
  return entries
    .toSorted((a, b) => a.at - b.at)
    .map((entry) => ({ ...entry.line, at: entry.at, isRough: !isPrecise(entry) }));
}

const isPrecise = ({ stamp, skew }: Entry): boolean => stamp?.isCoarse === false && skew < 0;

/** Sets the times of lines that have timestamps from the same clock. */
function placeByTimestamps(entries: readonly Entry[]): void {
  const differenceOf = ({ line, stamp }: Entry): number => line.at - (stamp as Timestamp).seconds;
  const reference = differenceOf(entries[0] as Entry);
  const lags = entries
    .map((entry) => {
      const lag = differenceOf(entry) - reference;
      return { entry, lag: lag - PERIOD * Math.round(lag / PERIOD) };
    })
    .toSorted((a, b) => a.lag - b.lag);
  // A timestamp from the future would move all other lines, so a lag counts only if another sighting confirms it.
  let other = 0;
  const confirmed = lags.find(({ entry, lag }, i) => {
    other = Math.max(other, i);
    while (lags[other]?.entry.line.at === entry.line.at) other++;
    return (lags[other]?.lag ?? Infinity) - lag <= (entry.stamp?.isCoarse ? 1 : AGREEMENT);
  });
  const least = (confirmed ?? lags[0])?.lag ?? 0;
  for (const { entry, lag } of lags) {
    // A line with whole seconds may have been written at the very end of its second.
    const delay = Math.max(0, lag - least - (entry.stamp?.isCoarse ? 1 : 0));
    // A skewed clock may also run at the wrong speed, so it is believed only if its time is plausible. Rounding to
    // nanoseconds keeps equal timestamps equal.
    if (entry.skew < 0 || delay <= POLL) entry.at = Math.round(1e9 * (entry.line.at - delay)) / 1e9;
  }
}

/** Moves each line of one log that has no precise timestamp between its neighbors. */
function keepOrder(log: readonly Entry[]): void {
  for (const [i, entry] of log.entries()) {
    const before = log[i - 1];
    if (before === undefined || isPrecise(entry)) continue;
    // A line without a timestamp usually continues the line that appeared together with it, as a stack trace does.
    const continues = entry.stamp === undefined && before.line.at === entry.line.at;
    entry.at = continues ? before.at : Math.max(entry.at, before.at);
  }
  for (let i = log.length - 2; i >= 0; i--) {
    const [entry, after] = [log[i], log[i + 1]] as [Entry, Entry];
    if (!isPrecise(entry)) entry.at = Math.min(entry.at, after.at);
  }
}
