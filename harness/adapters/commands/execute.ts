import { addAbortListener } from 'node:events';
import { stripVTControlCharacters } from 'node:util';
import type { ExitStatus, StartedProgram } from '../../runtime.ts';
import { ROUTINE_STATUSES } from '../../support/error-kinds.ts';
import { errorLine } from '../../support/inspect-error.ts';
import { exitDescription, excerptOf, SEARCHED_LINES } from '../../support/last-output.ts';
import type { Time } from '../../time.ts';

/** Describes how one execution of a command terminated. */
export interface Ending extends Partial<ExitStatus> {
  /** True if the command did not exit within its time limit. */
  readonly isLate: boolean;
  /** The last lines of the command's output, from both stdout and stderr. */
  readonly lines: readonly string[];
  /**
   * The lines that the command printed just before its output ended, with one list for each stream that has any. It is
   * unknown which of the two streams was written last.
   */
  readonly lastWords: readonly (readonly string[])[];
  /** True if some of these lines were written to stderr. */
  readonly hasErrorOutput: boolean;
}

/** The maximum amount of output that is retained for one execution of a command, in bytes. */
const MAX_OUTPUT = 1 << 20;
/** How long to wait for a program to exit after it has been killed. */
const KILL_MS = 5000;
/** Output belongs to a command's last words if it arrived at most this many nanoseconds before the end of all output. */
const LAST_WORDS_NS = 200e6;

interface Chunk {
  readonly data: Uint8Array;
  readonly stream: unknown;
  readonly at: number;
}

const linesOf = (chunks: readonly Chunk[]): string[] =>
  stripVTControlCharacters(String(Buffer.concat(chunks.map(({ data }) => data))))
    .split('\n')
    .filter((line) => line.trim() !== '')
    .slice(-SEARCHED_LINES);

/** Waits for a program to exit. The program is killed after `limitMs` milliseconds, or when `signal` is aborted. */
export async function untilEnded(
  program: StartedProgram,
  limitMs: number,
  time: Time,
  signal: AbortSignal,
): Promise<Ending> {
  const chunks: Chunk[] = [];
  let bytes = 0;
  const read = async (stream: AsyncIterable<Uint8Array>): Promise<void> => {
    for await (const chunk of stream) {
      chunks.push({ data: chunk, stream, at: time.now() });
      for (bytes += chunk.length; bytes > MAX_OUTPUT && chunks.length > 1;)
        bytes -= chunks.shift()?.data.length ?? 0;
    }
  };
  // Ignore read errors, because a stream ends with an error if a child of the program keeps it open.
  const output = Promise.allSettled([read(program.stdout), read(program.stderr)]);
  const givenUp = Promise.withResolvers<Partial<ExitStatus>>();
  let isLate = false;
  const kill = (): void => {
    program.kill();
    timers.push(time.after(KILL_MS, () => givenUp.resolve({})));
  };
  const timers = [time.after(limitMs, () => ((isLate = true), kill()))];
  using _ = addAbortListener(signal, kill);
  const status = await Promise.race([output.then(() => program.ended), givenUp.promise]);
  for (const timer of timers) timer.cancel();
  const last = chunks.filter(({ at }) => at >= (chunks.at(-1) as Chunk).at - LAST_WORDS_NS);
  const lastWords = [...Map.groupBy(last, ({ stream }) => stream).values()].map(linesOf);
  return {
    ...status,
    isLate,
    lines: linesOf(chunks),
    lastWords: lastWords.filter(({ length }) => length > 0),
    hasErrorOutput: last.some(({ stream }) => stream === program.stderr),
  };
}

/** Matches the errors of a shell, which goes on after most of them. A check that has skipped a step may exit with 0. */
const SHELL_ERROR =
  /^\S+: (line )?\d+: .*(: (command )?not found|unbound variable|parameter not set|[Ss]yntax error|[Bb]ad substitution|unexpected (EOF|operator)|Permission denied|No such file|Illegal (number|option)|(operator|expression) expected)/;
/**
 * Matches the error messages of interpreters and container engines that indicate a broken program, such as a script
 * with a syntax error. The exit code of such a program says nothing about the system under test.
 */
const BROKEN = new RegExp(
  [
    SHELL_ERROR,
    /^(\w*Error \[(?!ERR_ASSERTION)\w+\]|SyntaxError|IndentationError|TabError|NameError|ImportError|ModuleNotFoundError|ReferenceError): /,
    /^Error: (Cannot find module|Could not find or load main class)|^Can't locate .* in @INC|^syntax error at /,
    /exec format error|^(OCI runtime )?exec\b.*(failed|no such file or directory)|error while loading shared libraries/,
  ]
    .map(({ source }) => source)
    .join('|'),
);
/**
 * Matches the errors of a program that has a mistake of its own, or that has received a response that it did not
 * expect. As in an invariant, such an error is not an assertion about the system.
 */
const OWN_ERROR =
  /^(Key|Index|Type|Attribute|UnboundLocal|ZeroDivision|FileNotFound|Permission|Range)Error\b|^Error: ENOENT|^\S+: (option \S+ is unknown|(unrecognized|invalid|unknown) option)/;
/** Matches the report of an error that ended a thread, which does not affect the exit code in Python or Java. */
const DEAD_THREAD = /^Exception in thread /;
/** Matches the words before an HTTP status in a message, in JSON or in the dump of an object. */
const BEFORE_STATUS = `\\b(GET|POST|PUT|PATCH|DELETE) \\S*/\\S* ?(->|=>|→|:| )|returned error:|HTTP Error|HTTP/[\\d.]+|^ +actual:|\\b(http_?)?status([ _]?code)?["']?[:=]?`;
const ROUTINE_STATUS = ROUTINE_STATUSES.join('|');
/** Matches the messages of a program that could not reach a service, or that was told to try again later. */
const UNREACHABLE = new RegExp(
  [
    /connection (refused|reset|timed out|aborted)|\bE(CONNREFUSED|CONNRESET|NOTFOUND|HOSTUNREACH|TIMEDOUT)\b/,
    /could not resolve host|failed to connect|no route to host|closed (the )?connection|socket hang up|other side closed/,
    /\bcurl: \((6|7|18|28|52|55|56)\)|read timed out/,
    new RegExp(`(${BEFORE_STATUS}) ?(5\\d\\d|408|${ROUTINE_STATUS})\\b`),
    /\b(HTTP|got|returned|answered|code) (429|50[234])\b/,
    /\b5\d\d Server Error|service unavailable|bad gateway|gateway time-?out|too many requests/,
  ]
    .map(({ source }) => source)
    .join('|'),
  'i',
);
/** Matches the many other ways in which a driver command may say that one of its requests did not succeed. */
const FAILED_REQUEST = new RegExp(
  [
    /connect(?!ed)|(dis|not |n’t |n't )connected|time(d |-)?out|deadline|unavailable|unreachable|refused|broken pipe/,
    /socket|\bEOF\b|\bno (reply|response|answer)|\bcurl: \(|HTTP ?Error|shutting down|starting up|try again/,
    new RegExp(`\\b(got|returned|answered|HTTP|code|ERROR) (000|50[0234]|${ROUTINE_STATUS})\\b`),
  ]
    .map(({ source }) => source)
    .join('|'),
  'i',
);

/** Matches the messages of a program that received a status that is normal for a healthy system. */
const ROUTINE = new RegExp(
  `(${BEFORE_STATUS}|\\b(ERROR|got|returned|answered|HTTP|code)) ?(${ROUTINE_STATUS})\\b|too many requests`,
  'i',
);

/** Matches the messages of a program that has not found some data. */
const MISSING = new RegExp(`(${BEFORE_STATUS}) ?(404|410)\\b`, 'i');

/**
 * Returns the beginning of a line, without any status that the command merely expected, as in `expected 409, got 200`.
 * If it expected a number that is no such status, the number that it got is not one either.
 */
const searchedPartOf = (line: string): string =>
  line
    .slice(0, 1000)
    .replaceAll(/\b(expect|want)\w*\b[^\d,;]{0,20}(?![234]\d\d\b)\d+\b\D{0,20}\bgot \d+/gi, '')
    .replaceAll(/\b(expect\w*|want\w*|should \w+|instead of)\b[^\d,;]{0,20}\d{3}\b/gi, '');

/** Returns whether a command gave up only because of a status such as 409 or 429. */
export const isRoutine = ({ lastWords }: Ending): boolean =>
  lastWords.some((words) => lastMessage(words).some((line) => ROUTINE.test(searchedPartOf(line))));

/** Matches a status that means "try again later", the usual bodies of such a response, and a check's own words for it. */
const HINT_OF_REFUSAL =
  /\b(409|42[359]|50[234])\b|slow down|rate.?limit|throttl|try (again|later)|retry.(after|later)|\b(could ?n[o'’]t|can ?not|failed to|unable to) (fetch|get|load|reach|query|read)\b|\brequest failed/i;

/**
 * Returns whether a failed check suggests that it was told to try again later. All of its output counts, because a test
 * runner prints a summary after the assertion that failed.
 */
export const hintsAtRefusal = ({ lines }: Ending): boolean =>
  lines.some((line) => HINT_OF_REFUSAL.test(searchedPartOf(line)));

/** Like {@link hintsAtRefusal}, but also returns true if the check printed nothing, as with `curl -sf`. */
export const mayHaveBeenRefused = (ending: Ending): boolean =>
  ending.lastWords.length === 0 || hintsAtRefusal(ending);

const isUnreachable = (line: string): boolean => UNREACHABLE.test(searchedPartOf(line));

/** Returns the last message in a program's output, together with the stack trace that follows it. */
function lastMessage(lines: readonly string[]): readonly string[] {
  const stacks = lines.findIndex((line) => /^goroutine \d+ \[/.test(line));
  const isMessage = (line: string, i: number): boolean =>
    (stacks === -1 || i < stacks) && !/^(\s|[})\]]$|Node\.js v\d|exit status \d)/.test(line);
  return lines.slice(Math.max(0, lines.findLastIndex(isMessage)));
}

/** Matches reports of wrong data that may also mention a failed request, as in `k7 was charged twice after a timeout`. */
const WRONG_OUTCOME = /\b(twice|more than once|duplicated|mismatch|differs?)\b/i;

/** Matches the report of a failed request that the command has gone on to repeat. */
const RETRIES = /\bretrying\b|\bwill retry\b/i;

/** Returns whether a command has gone on to something else after the line at this index, rather than giving up. */
const goesOnAfter = (lines: readonly string[], index: number): boolean =>
  index < lines.length - 1 && !/g(ave|iving) up/i.test(lines.at(-1) ?? '');

/** Matches the line after which Python or Node quotes a line of the program, whose words say nothing about the error. */
const BEFORE_SOURCE = /^\s*File ".*", line \d+|^(file:\/\/)?\/\S+:\d+$/;

/**
 * Returns whether a driver command that has failed says that it saw something wrong, rather than that a request did not
 * succeed. The last words of such a command are a message of its own. A command that gives up because of a 404 has
 * seen something wrong too.
 *
 * @param isUsual returns whether the command also prints this line when it succeeds
 * @param printsErrors whether the command is known to say so when a request fails, in which case the exit code 1
 * needs no message
 */
export function reportsProblem(
  { code, lastWords }: Ending,
  isUsual: (line: string) => boolean,
  printsErrors = false,
): boolean {
  const lines = lastWords.flatMap((words) =>
    words.filter(
      (line, i) => !BEFORE_SOURCE.test(words[i - 1] ?? '') && !(RETRIES.test(line) && goesOnAfter(words, i)),
    ),
  );
  const searched = lines.map(searchedPartOf);
  if (searched.some((line) => MISSING.test(line)) && !lines.some(isUnreachable)) return true;
  return (
    ((printsErrors && code === 1) || !lines.every(isUsual)) &&
    !lines.some(isUnreachable) &&
    (searched.some((line) => WRONG_OUTCOME.test(line)) || !searched.some((line) => FAILED_REQUEST.test(line)))
  );
}

/**
 * Returns whether a large part of a command's output is not valid UTF-8. Such output is not evidence of a violation,
 * because a command that had really found one would describe it in readable text.
 */
const isGarbage = (text: string): boolean => text.split('\uFFFD').length - 1 > text.length / 5;

/**
 * Interprets a command's exit status and output. The outcome is `ok` if the command exited with 0, `failed` if its exit
 * code reports a failure, and `error` if it never got far enough to say anything about the system. The field `what`
 * completes a sentence that begins with the command's name.
 */
export function meaningOf(ending: Ending): Meaning {
  const { code, isLate, lines, lastWords } = ending;
  const lastLines = excerptOf(lines);
  const isDoubtful = code !== 0 && lines.some(isUnreachable);
  const meaning = (kind: Meaning['kind'], brief: string, line?: string): Meaning => ({
    kind,
    outcome: kind === 'ok' || kind === 'failed' ? kind : 'error',
    brief,
    what: line === undefined ? brief : `${brief}: ${excerptOf([line])[0]}`,
    lastLines,
    isDoubtful,
  });
  const ended = `terminated${exitDescription(ending)}`;
  if (isLate)
    return meaning(
      'late',
      'did not finish in time and was killed (use --with wait=SECONDS to allow more time)',
    );
  const lastLike = (pattern: RegExp) => lines.findLast((line) => pattern.test(line.slice(0, 1000)));
  // Any error may be the consequence of a service that could not be reached.
  const ownError = lines.some(isUnreachable) ? undefined : lastLike(code === 0 ? DEAD_THREAD : OWN_ERROR);
  const broken = lastLike(code === 0 ? SHELL_ERROR : BROKEN) ?? ownError;
  if (code === 0 && broken === undefined) return meaning('ok', ended);
  if (broken !== undefined || code === 126 || code === 127)
    return meaning('broken', `could not be run properly and ${ended}`, broken ?? errorLine(lastLines));
  if (isGarbage(lastLines.join('')))
    return meaning('broken', `printed something that is not text, and ${ended}`);
  // Shells and container engines report death by a signal as the exit code 128 plus the signal's number.
  if (code === undefined || (code > 128 && code < 160)) return meaning('signal', ended, errorLine(lastLines));
  // Only the last message tells why the command gave up, because it may have recovered from an earlier error. An exit
  // code other than 1 comes from the program that printed the error, as in `curl … || exit`.
  const reasons = lastWords.map((words) => lastMessage(words).findLast(isUnreachable));
  const reason = reasons.find((line) => line !== undefined);
  if (reason !== undefined && (code !== 1 || !reasons.includes(undefined)))
    return meaning('unreachable', `could not reach a service, and ${ended}`, reason);
  const last = lastWords.find((_, i) => reasons[i] === undefined) ?? [];
  return meaning('failed', ended, errorLine(isDoubtful ? lastMessage(last) : lastLines));
}

export interface Meaning {
  readonly kind: 'ok' | 'failed' | 'late' | 'broken' | 'signal' | 'unreachable';
  readonly outcome: 'ok' | 'failed' | 'error';
  readonly what: string;
  /** A description of how the command terminated. Unlike `what`, it does not quote the command's output. */
  readonly brief: string;
  readonly lastLines: readonly string[];
  /** True if the command did not succeed, and any of its output says that it could not reach a service. */
  readonly isDoubtful: boolean;
}
