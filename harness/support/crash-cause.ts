/** Combines an exit status, a program's report and a core dump into the cause of a crash. */
import { constants } from 'node:os';
import type { ExitStatus, SignaledProcess } from '../runtime.ts';
import {
  framesOfDebugger,
  functionOf,
  ownFrame,
  type CrashKind,
  type CrashReport,
  type StackFrame,
} from './crash-report.ts';
import { printableLine } from './last-output.ts';
import { truncate } from './truncate.ts';
import { masked } from './secrets.ts';

export interface CrashCause {
  readonly kind: CrashKind;
  /**
   * A name that is the same for every occurrence of this crash, such as `SIGSEGV in append_entry`. It contains no
   * addresses, line numbers or slashes, so that it survives a rebuild and can be part of a signature.
   */
  readonly title: string;
  /** The assertion, panic, exception or error message, if the program printed one. */
  readonly message?: string | undefined;
  /**
   * The last line of output, if there is no message. A program may have explained an abort there, but the line may also be
   * unrelated, so it is not part of the title.
   */
  readonly lastLine?: string | undefined;
  /** The function that failed and its source line, as far as they are known, such as `append_entry (log.c:31)`. */
  readonly place?: string | undefined;
  /** True for `SIGBUS`, which the kernel sends if it cannot read or write a file that is mapped into memory. */
  readonly isBusError?: true;
}

/** What is known about one crash. */
export interface CrashFacts {
  readonly status?: ExitStatus | undefined;
  readonly report?: CrashReport | undefined;
  readonly signaled?: Pick<SignaledProcess, 'signal' | 'stack'> | undefined;
  /** The last lines of output, which are used if there is no report. */
  readonly lines?: readonly string[];
}

/** The signals with which a program ends itself, or the processor ends it. */
const FATAL_SIGNALS = ['SIGSEGV', 'SIGABRT', 'SIGBUS', 'SIGILL', 'SIGFPE', 'SIGTRAP'] as const;

/** Returns the signal of a crash, if the status shows one. A shell reports it as 128 plus the signal's number. */
export const fatalSignalOf = ({ code, signal }: Partial<ExitStatus> = {}): string | undefined =>
  FATAL_SIGNALS.find((name) => name === signal || code === 128 + constants.signals[name]);

/** Returns the cause of a crash. The kind depends only on the signal and the report, and never on the other output. */
export function causeOf({ status, report, signaled, lines = [] }: CrashFacts): CrashCause {
  const signal = fatalSignalOf(status) ?? signaled?.signal;
  // An uncaught C++ exception and a failed allocation end in an abort, which their reports explain.
  const kind = signal === 'SIGSEGV' ? 'memory' : (report?.kind ?? (signal ? 'assertion' : 'stop'));
  const ending =
    signal ?? status?.signal ?? (status?.code === undefined ? 'exit' : `exit code ${status.code}`);
  const message =
    report?.message ??
    (signal === 'SIGSEGV' ? undefined : finalError(lines, !signal && Boolean(status?.code)));
  const frame = ownFrame(report?.frames ?? []) ?? ownFrame(framesOfDebugger(signaled?.stack ?? []));
  const constant = report?.constant ?? (message && constantPartOf(message));
  const what = report ? constant : [ending, constant].filter(Boolean).join(': ');
  // The two accesses of a race can be reported in either order.
  const where = [frame, ownFrame(report?.otherFrames ?? [])]
    .flatMap((one) => (one ? nameOf(one) : []))
    .toSorted();
  const title = where.length === 0 ? what : `${what} in ${[...new Set(where)].join(' and ')}`;
  return {
    kind,
    title: (title ?? ending).replaceAll('/', ' '),
    message: message === signal ? undefined : message && truncate(message, MAX_MESSAGE),
    ...(message === undefined && { lastLine: lines.findLast((line) => line.trim() !== '') }),
    place: frame && placeOf(frame),
    ...((signal === 'SIGBUS' || report?.isBusError) && { isBusError: true }),
  };
}

const MAX_MESSAGE = 300;
/** The message of an exit without a report is searched in this many last lines. */
const FINAL_LINES = 4;
const TITLE_WORDS = 12;

const lastPart = (path: string): string => path.replace(/^[^<(]*\//, '');
const nameOf = (frame: StackFrame): string =>
  lastPart(functionOf(frame).replace('<anonymous>', '') || (frame.source ?? '').replace(/:\d+$/, ''));

function placeOf(frame: StackFrame): string {
  const [name, source] = [lastPart(functionOf(frame)), frame.source && lastPart(frame.source)];
  return name && source ? `${name} (${source})` : name || (source ?? '');
}

/**
 * Returns the line that says why a program has ended. That is one of the last lines if it calls itself fatal, or else
 * the very last line if the program has exited with an error.
 */
function finalError(lines: readonly string[], hasErrorCode: boolean): string | undefined {
  const last = lines
    .filter((one) => !/^\s*$|^exit status \d+$/.test(one))
    .slice(-FINAL_LINES)
    .map((one) => printableLine(one));
  const line =
    last.findLast((one) => /\b(fatal|panic|assert\w*|crit\w*|emerg?)\b|"s":"F"/i.test(one)) ??
    (hasErrorCode ? last.at(-1) : undefined);
  // A structured log has the message in a field.
  const [, message, error] = /\bmsg"?[:=]"(.+?)"(?:.*\berror"?[:=]"(.+?)")?/.exec(line ?? '') ?? [];
  return message === undefined ? line?.trim() : [message, error].filter(Boolean).join(': ');
}

/** Removes from a message what usually varies: a timestamp, numbers, paths, and the contents of quotes and brackets. */
export function constantPartOf(message: string): string {
  // The message is masked first, because a secret could not be recognized after parts of it had been removed.
  const words = masked(message)
    .replace(/\b(input|i)\/(output|o)\b/i, '$1 $2')
    .replace(/"[^"]*"|(?<!\w)'[^']*'|\[(?:[^[\]]|\[[^[\]]*\])*\]|\{.*\}|\([^)]+\)/g, '…')
    .replace(/[^\s=,;:]*[\d/][^\s,;]*?(?=[,;]|:?(\s|$))/g, '…')
    .replace(
      /^(\W|\b(Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec|Mon|Tue|Wed|Thu|Fri|Sat|Sun)\b)*…\W*/,
      '',
    )
    .replace(/…([\s,:=+-]*…)+/g, '…')
    .split(/\s+/);
  return truncate(words.slice(0, TITLE_WORDS).join(' '), MAX_MESSAGE).replace(/[\s,.:;…]+$/, '');
}
