import type { Node } from '../../runtime.ts';
import { reportsIn, type CrashReport } from '../../support/crash-report.ts';

/** A report that is not certain explains an exit only if it was read at most this long before, in nanoseconds. */
const RECENT_NS = 5e9;
/** If the report announces an abort, it may have been read this long before. */
const ABORTING_NS = 60e9;
/** A report is taken to be complete once this much time has passed, in nanoseconds. */
const COMPLETE_NS = 0.5e9;
const QUOTED = { before: 3, lines: 28 };
const MAX_LINE_LENGTH = 2000;

export interface QuotedReport extends CrashReport {
  /** The beginning of the report as the node printed it. */
  readonly lines: readonly string[];
  /** If the report has announced an abort, the time at which it was read, in nanoseconds. */
  readonly announcedAt?: number;
}

/** The latest lines of one stream, and the times at which they were read. */
class Stream {
  lines: string[] = [];
  /** For each read, its time and the number of lines up to its end. */
  reads: { readonly at: number; end: number }[] = [];
  /** The number of lines at the start that have been searched for certain reports. */
  searched = 0;
  unfinished = '';

  add(text: string, at: number): void {
    if (text === '') return;
    const lines = (this.unfinished + text).split('\n');
    this.unfinished = (lines.pop() ?? '').slice(0, MAX_LINE_LENGTH);
    this.lines = this.lines.concat(lines);
    this.reads.push({ at, end: this.lines.length });
  }

  /** Returns the number of lines that were read before a time. */
  before(time: number): number {
    return this.reads.findLast(({ at }) => at < time)?.end ?? 0;
  }

  drop(count: number): void {
    this.lines = this.lines.slice(count);
    this.reads = this.reads.filter((read) => (read.end -= count) > 0);
    this.searched = Math.max(0, this.searched - count);
  }

  /** Returns the reports that begin in a range of lines. */
  reports(from: number, to?: number): QuotedReport[] {
    return reportsIn(this.lines, from, to).map((report) => {
      const first = Math.max(0, report.at - (report.isCertain ? 0 : QUOTED.before));
      return { ...report, lines: this.lines.slice(first, first + QUOTED.lines) };
    });
  }
}

/** Follows the output of a node, and finds the crash reports in it. It keeps only the last few seconds of output. */
export class CrashOutput {
  readonly #node: Node;
  #streams = [new Stream(), new Stream()] as const;
  /** The latest report that is not certain but announces an abort. */
  #aborting: QuotedReport | undefined;

  constructor(node: Node) {
    this.#node = node;
  }

  /**
   * Returns the certain reports that are complete and have not been returned before. `now` is in nanoseconds.
   *
   * @param isComplete whether the latest output is known to be complete, as it is if its process has dumped core
   */
  whileRunning(now: number, isComplete = false): readonly QuotedReport[] {
    this.#read(now);
    return this.#streams.flatMap((stream) => {
      const end = isComplete ? stream.lines.length : stream.before(now - COMPLETE_NS);
      const found = stream.reports(stream.searched, end);
      const report = found.findLast(({ isCertain, aborts }) => aborts && !isCertain);
      if (report)
        this.#aborting = {
          ...report,
          announcedAt: stream.reads.find(({ end }) => end > report.at)?.at ?? now,
        };
      stream.searched = Math.max(stream.searched, end);
      stream.drop(stream.before(now - RECENT_NS));
      return found.filter(({ isCertain }) => isCertain);
    });
  }

  /**
   * Returns the remaining reports and the latest lines of a process that has exited, and forgets its output.
   *
   * @param hasAborted whether the signal of an abort has ended the process
   */
  afterExit(
    now: number,
    hasAborted = false,
  ): { readonly reports: readonly QuotedReport[]; readonly lines: readonly string[] } {
    this.#read(now);
    const streams = this.#streams;
    this.#streams = [new Stream(), new Stream()];
    for (const stream of streams) if (stream.unfinished !== '') stream.add('\n', now);
    const recent = streams.flatMap((stream) =>
      stream.reports(0).filter(({ at, isCertain }) => !isCertain || at >= stream.searched),
    );
    const earlier = this.takeAnnouncement(now);
    return {
      reports: earlier && hasAborted ? [earlier, ...recent] : recent,
      lines: streams.flatMap(({ lines }) => lines.slice(-QUOTED.lines)),
    };
  }

  /** Returns the report that explains an abort, if {@link whileRunning} has recently passed over one, and forgets it. */
  takeAnnouncement(now: number): QuotedReport | undefined {
    const report = this.#aborting;
    this.#aborting = undefined;
    return now - (report?.announcedAt ?? -Infinity) <= ABORTING_NS ? report : undefined;
  }

  #read(now: number): void {
    const { stdout = '', stderr = '' } = this.#node.readOutput?.() ?? {};
    this.#streams[0].add(stdout, now);
    this.#streams[1].add(stderr, now);
  }
}
