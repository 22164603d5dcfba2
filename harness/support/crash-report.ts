/**
 * Reads the reports that languages and their runtimes print when a program fails. Each format is recognized by its
 * exact shape, so a log line that merely mentions a panic is not a report. docs/results/crash-reports.md lists the
 * formats.
 */
import { stripVTControlCharacters } from 'node:util';

/**
 * How a program failed:
 * - `memory`: it accessed invalid memory, or a sanitizer or a race detector objected.
 * - `assertion`: an assertion failed, or it panicked or aborted, or an exception shows a mistake in the code.
 * - `stop`: it exited, perhaps with an exception that describes a problem of its environment.
 */
export type CrashKind = 'memory' | 'assertion' | 'stop';

/** One call in a stack trace. */
export interface StackFrame {
  readonly name: string;
  /** The file and the line, such as `src/log.c:31`. */
  readonly source?: string | undefined;
}

export interface CrashReport {
  readonly kind: CrashKind;
  /** The assertion, panic or exception, on one line. */
  readonly message: string;
  /** The part of the message that is the same in every occurrence. By default, it is estimated from the message. */
  readonly constant?: string | undefined;
  /** The stack, innermost call first. */
  readonly frames: readonly StackFrame[];
  /** For a data race, the stack of the other access. */
  readonly otherFrames?: readonly StackFrame[];
  /**
   * True if the report shows a failure even while the node keeps running. It is false if programs print the same for
   * errors that they handle, so that the report can only explain an exit.
   */
  readonly isCertain: boolean;
  /** True if the process goes on after such a report, as it does after a data race. */
  readonly goesOn?: true;
  /** True if the process aborts after such a report, which can take long if it prints its stack or dumps core. */
  readonly aborts?: true;
  /** True if the program has caught `SIGBUS`. */
  readonly isBusError?: true;
  /** The index of the report's first line in the searched output. */
  readonly at: number;
}

/** The number of lines that are read for one report. */
const REPORT_LINES = 200;
/** Longer lines are truncated before they are matched, which bounds the time for each pattern. */
const LINE_LENGTH = 1000;

/**
 * Returns the reports in the lines of one output stream, in their order. It takes time linear in the number of lines.
 *
 * @param from the index of the first line at which a report may begin, whereas `to` is the index after the last one
 */
export function reportsIn(output: readonly string[], from = 0, to = output.length): readonly CrashReport[] {
  const lines = output.slice(from, to + REPORT_LINES).map(plain);
  return lines.slice(0, Math.max(0, to - from)).flatMap((line, i) => {
    for (const [begins, read] of FORMATS) {
      const match = begins.exec(line);
      if (match === null) continue;
      const at = from + i;
      const report = read(match.slice(1), lines.slice(i + 1, i + REPORT_LINES), plain(output[at - 1] ?? ''));
      if (report) return { isCertain: true, ...report, at };
    }
    return [];
  });
}

/**
 * Returns the report that explains an exit. That is the first certain one that ends a process, because one failure
 * often causes others, or else the last one.
 */
export const decisiveOf = <Report extends CrashReport>(reports: readonly Report[]): Report | undefined =>
  reports.find(({ isCertain, goesOn }) => isCertain && !goesOn) ?? reports.at(-1);

/**
 * Returns the frames of a stack trace that gdb has printed. If a signal handler has merely passed its signal on, its
 * frames are left out, because the failure lies below them.
 */
export function framesOfDebugger(lines: readonly string[]): readonly StackFrame[] {
  const pattern = /^#\d+ +(?:0x\w+ in )?(.+?) \(.*?\)(?: at (\S+:\d+)| from \S+)?$/;
  const handler = lines.findLastIndex((line) => line.endsWith('<signal handler called>'));
  const isPassedOn = /kill|raise|syscall|\?\?/.test(pattern.exec(lines[0] ?? '')?.[1] ?? '');
  return framesIn(lines.slice(isPassedOn ? handler + 1 : 0).map(plain), pattern);
}

const plain = (line: string): string => {
  const start = line.slice(0, LINE_LENGTH);
  return (start.includes('\x1b') ? stripVTControlCharacters(start) : start).trimEnd();
};

type Found = Omit<CrashReport, 'at' | 'isCertain'> & { readonly isCertain?: boolean };
/** Reads a report, given the groups of its first line, the lines after it and the line before it. */
type Read = (groups: readonly string[], rest: readonly string[], before: string) => Found | undefined;

/** Returns the first unbroken series of lines that match a pattern, whose groups are a function and its source. */
function framesIn(lines: readonly string[], pattern: RegExp, searched = lines.length): StackFrame[] {
  const frames: StackFrame[] = [];
  for (const [i, line] of lines.entries()) {
    const [, name, source] = pattern.exec(line) ?? [];
    if (name !== undefined) frames.push({ name, source });
    else if (frames.length > 0 || i >= searched) break;
  }
  return frames;
}

/** Puts the source of each frame on the line of its function, for the languages that print two lines per frame. */
const joined = (lines: readonly string[], source: RegExp): string[] =>
  lines.flatMap((line, i) =>
    source.test(line) ? [] : `${line} @${source.exec(lines[i + 1] ?? '')?.[1] ?? ''}`,
  );

const goFrames = (lines: readonly string[]): StackFrame[] =>
  framesIn(joined(lines, /^\s+(\S+\.(?:go|s):\d+)/), /^\s*(\S+)\(.*\) @(\S+)$/);
const sanitizerFrames = (lines: readonly string[]): StackFrame[] =>
  framesIn(lines, /^ +#\d+ (?:0x\w+ +(?:in )?)?(.*?)(?: (\S+?:\d+)(?::\d+)?)?(?: ?\(\S+\+0x\w+\).*)?$/);
const glogFrames = (lines: readonly string[]): StackFrame[] => framesIn(lines, /^ +@ +0x\w+ +(.+)$/, 20);

/** Returns the stack of the earlier access in the report of a data race. */
const previousAccess = (lines: readonly string[], framesOf: typeof goFrames): StackFrame[] =>
  framesOf(lines.slice(lines.findIndex((line) => /^\s*Previous /.test(line)) + 1));

/** The classes of exceptions that show a mistake in the code, and so correspond to a panic in other languages. */
const MISTAKE =
  /^(\w+(\.|::))*(Assertion|Type|Reference|Range|Attribute|Key|Index|Name|UnboundLocal|ZeroDivision|Recursion|StackOverflow|NullPointer|\w*IndexOutOfBounds|ClassCast|IllegalState|IllegalArgument|ConcurrentModification|NoSuchElement|Arithmetic)(Error|Exception)\b|^std::(logic_error|out_of_range|length_error|invalid_argument|bad_\w+_access)\b/;

/** An exception is certain only if its class shows a bug, because a thread may well end when its connection breaks. */
function exception(message: string, frames: readonly StackFrame[], isUncaught: boolean): Found {
  // `fetch` throws a TypeError if it cannot reach a server.
  const isMistake = MISTAKE.test(message) && message !== 'TypeError: fetch failed';
  const isBug = isMistake || /^(RuntimeError|java\.lang\.RuntimeException)\b/.test(message);
  return { kind: isMistake ? 'assertion' : 'stop', message, frames, isCertain: isUncaught && isBug };
}

/** Describes an uncaught exception of C++. */
const termination = (message: string): Found => ({ ...exception(message, [], true), aborts: true });

/** Returns the frames of a goroutine, without the deferred functions that ran during its panic. */
function panickingFrames(lines: readonly string[]): StackFrame[] {
  const frames = goFrames(lines);
  return frames.slice(frames.findLastIndex(({ name }) => name === 'panic') + 1);
}

/** `start` is the text before the report on its first line. It may be an unfinished line, or the prefix of a logger. */
const goPanic: Read = ([start, first = ''], rest, before) => {
  const stack = rest.findIndex((line) => /^(goroutine \d+ .*\]|runtime stack):$/.test(line));
  const heading = rest.slice(0, stack);
  if (stack < 0 || !heading.includes('') || rest[stack + 1] === 'runtime/debug.Stack()') return undefined;
  if (heading.some((line) => /^(panic|fatal error): /.test(line)) && start !== '') return undefined;
  if (/^fatal error: (runtime: )?(out of memory|cannot allocate|failed to create)/.test(first))
    return { kind: 'stop', message: first, frames: [], isCertain: false };
  const isMemory = heading.some((line) => line.startsWith('[signal SIGSEGV'));
  // logrus panics with the address of the entry that it has just logged.
  const logged = first.includes('(*logrus.Entry)') ? /\bmsg"?[:=]"(.+?)"/.exec(before)?.[1] : undefined;
  return {
    kind: isMemory || /^SIGSEGV|^fatal error: concurrent map/.test(first) ? 'memory' : 'assertion',
    message: logged === undefined ? first.replace(/ \[recovered.*\]$/, '') : `panic: ${logged}`,
    frames: panickingFrames(rest.slice(stack + 1)),
    isCertain: start === '',
    ...(heading.some((line) => line.startsWith('[signal SIGBUS')) && { isBusError: true }),
  };
};

/** Go's HTTP server survives a panic in a handler, but that is still a bug. */
const goHandlerPanic: Read = ([message = ''], [goroutine = '', ...stack]) =>
  /^goroutine \d+ .*\]:$/.test(goroutine)
    ? {
        kind: message.includes('invalid memory address') ? 'memory' : 'assertion',
        message: `panic: ${message}`,
        frames: panickingFrames(stack),
      }
    : undefined;

const rustPanic: Read = ([inLine, source], rest) => {
  const own = rest.slice(0, rest.findIndex((line) => / panicked at /.test(line)) >>> 0);
  const stack = framesIn(joined(own, /^ +at (\S+?:\d+)/), /^ +\d+: +(?:0x\w+ - )?(.+) @(\S+)?$/);
  // A release build has no sources in its stack, and may have inlined the function that panicked.
  const frames = stack.some((one) => one.source?.endsWith(source ?? ''))
    ? stack
    : [{ name: ownFrame(stack)?.name ?? '', source }];
  return { kind: 'assertion', message: `panic: ${inLine ?? rest[0] ?? ''}`, frames };
};

/** Returns the lines that belong to the exception before them. Its message may take up the first few. */
const jvmStack = (rest: readonly string[]): readonly string[] =>
  rest.slice(0, rest.findIndex((line, i) => i > 3 && !/^(\t|Caused by: )/.test(line)) >>> 0);

const jvmException: Read = ([outer = ''], rest) => {
  const own = jvmStack(rest);
  const cause = own.findLastIndex((line) => line.startsWith('Caused by: '));
  const pattern = /^\tat (?:\S+\/)?([^/\s(]+)\((?:(\S+:\d+)|.*)\)/;
  const frames = [...(cause < 0 ? [] : framesIn(own.slice(cause), pattern)), ...framesIn(own, pattern)];
  const message = own[cause]?.slice('Caused by: '.length) ?? outer;
  return frames.length === 0 ? undefined : exception(message, frames, true);
};

/** The number of lines with which a server may take its leave after it has logged the reason. */
const FAREWELL_LINES = 3;

/** Java servers usually catch the exception that ends them, log it, and exit with a message that is always the same. */
const loggedJvmException: Read = (groups, rest, before) => {
  const stackEnd = jvmStack(rest).findLastIndex((line) => line.startsWith('\t'));
  const isLast = rest.slice(stackEnd + 1).filter(Boolean).length <= FAREWELL_LINES;
  const found = isLast ? jvmException(groups, rest, before) : undefined;
  return found && { ...found, kind: 'stop', isCertain: false };
};

/** `margin` is the text before each line of an exception that is part of a group. */
const pythonTraceback: Read = ([margin = ''], all, before) => {
  const rest = all.map((line) => line.slice(margin.length));
  const end = rest.findIndex((line) => !line.startsWith(' '));
  if (end < 0) return undefined;
  // If one exception led to another, only the last one was not handled.
  if (/^(During handling of the above|The above exception was)/.test(rest[end + 2] ?? ''))
    return pythonTraceback([''], rest.slice(end + 5), before);
  const frames = rest.slice(0, end).flatMap((line) => {
    const [, file, number, name] = /^ {2}File "(.+)", line (\d+), in (.+)$/.exec(line) ?? [];
    return name === undefined ? [] : { name, source: `${file}:${number}` };
  });
  const isUncaught =
    /^((Exception in thread|Process) .*:$|future: <Task |Exception occurred during processing )/.test(before);
  // The traceback of a handled exception begins at the handler, and the program then usually prints more.
  const isHandled =
    !/^(<module>|_run_module_as_main)$/.test(frames[0]?.name ?? '') && rest.slice(end + 1).some(Boolean);
  return isHandled && !isUncaught && margin === ''
    ? undefined
    : exception(rest[end] ?? '', frames.toReversed(), isUncaught);
};

/** Erlang restarts a process that fails, so its report is not certain. */
const erlangError: Read = ([first = ''], rest) => {
  const text = [first, ...rest.slice(0, 30)].map((line) => line.trim()).join('');
  const calls = [
    ...text.matchAll(/\{([\w']+),([\w'/.-]+),(?:\d+|\[[^[]*?\]),\[\{file,"(.+?)"\},\{line,(\d+)\}/g),
  ];
  const [, message, tag] = /\{((?:\{(\w+),.*\}|\w+)),\[$/.exec(text.slice(0, calls[0]?.index ?? 0)) ?? [];
  if (message === undefined) return undefined;
  const frames = calls.map(([, module, name, file, line]) => ({
    name: `${module}:${name}`,
    source: `${file}:${line}`,
  }));
  return { kind: 'assertion', message, constant: tag, frames, isCertain: false };
};

const nodeException: Read = ([message = ''], rest) => {
  const first = rest.slice(0, 30).findIndex((line) => line.startsWith('    at '));
  if (first < 0) return undefined;
  const stack = rest.slice(first);
  // A call outside of any function has no name.
  const named = stack.map((line) =>
    line.replace(/^ {4}at (?:async )?([^\s(]+)( \{)?$/, '    at <anonymous> ($1)'),
  );
  const frames = framesIn(named, /^ {4}at (?:async )?(.+?) \((?:file:\/\/)?(?:(.+?:\d+):\d+|.*)\)/);
  // If the program printed anything else afterward, it has handled the exception.
  const next = stack.find((line) => /^[^\s}]/.test(line));
  const isUncaught = next !== undefined && /^Node\.js v\d/.test(next);
  return next === undefined || isUncaught ? exception(message, frames, isUncaught) : undefined;
};

const ownAssertion = (groups: readonly string[]): Found => ({
  kind: 'assertion',
  message: groups.join(''),
  frames: [],
});

/** Reads an assertion of MongoDB. If it failed because a call returned an error, such as a full disk, the message includes that error. */
function mongoAssertion([heading = '', attributes = '']: readonly string[]): Found {
  const [expression, error] = ['expr', 'error'].map(
    (name) => new RegExp(String.raw`"${name}":"((?:[^"\\]|\\.)*)`).exec(attributes)?.[1],
  );
  const constant = expression === undefined ? heading : `${heading} ${expression}`;
  return { ...ownAssertion([error === undefined ? constant : `${constant}: ${error}`]), constant };
}

/** Each format consists of the pattern of its first line, and a function that reads it. */
const FORMATS: readonly (readonly [RegExp, Read])[] = [
  [
    /^(?:\S+: )?(\S+:\d+): (.+?): (Assertion [`'].+' failed)\.$/,
    ([source, name = '', message = '']) => ({
      kind: 'assertion',
      message,
      constant: message,
      frames: [{ name, source }],
    }),
  ],
  [
    /^(Assertion failed: .+) \((\S+): (\S+): (\d+)\)$/,
    ([message = '', file, name = '', line]) => ({
      kind: 'assertion',
      message,
      constant: message,
      frames: [{ name, source: `${file}:${line}` }],
    }),
  ],
  [
    /^F\d{4,8} [\d:.]+ +\w+ (\S+:\d+)\] (.+)$/,
    ([source, message = ''], rest) => ({
      kind: 'assertion',
      message,
      constant: /^(Check failed: .+?) \(.* vs\. /.exec(message)?.[1],
      frames: [{ name: ownFrame(glogFrames(rest))?.name ?? '', source }],
    }),
  ],
  [
    /^\*\*\* (SIGSEGV) \(@0x\w+\) received by PID /,
    ([message = ''], rest) => ({ kind: 'memory', message, frames: glogFrames(rest) }),
  ],
  [
    /^terminate called after throwing an instance of '(.+)'$/,
    ([type = ''], [what = '']) =>
      termination([type, ...(/^ +what\(\): +(.+)/.exec(what)?.slice(1) ?? [])].join(': ')),
  ],
  [
    /^((?:free|malloc|realloc|munmap_chunk|malloc_consolidate)\(\): [a-z].+|double free or corruption \(\S+\)|corrupted (?:size vs\. prev_size|double-linked list).*|\*\*\* (?:stack smashing|buffer overflow) detected \*\*\*.*)$/,
    ([message = '']) => ({ kind: 'memory', message, frames: [] }),
  ],
  [
    /^(?:==\d+== ?(?:ERROR|WARNING)|WARNING): (\w+Sanitizer: .+?)(?: on .*| \(pid=\d+\)|: .*)?$/,
    ([message = ''], rest) => {
      const frames = sanitizerFrames(rest);
      const otherFrames = message.endsWith('data race') ? previousAccess(rest, sanitizerFrames) : undefined;
      return frames.length === 0
        ? undefined
        : { kind: 'memory', message, frames, ...(otherFrames && { otherFrames, goesOn: true }) };
    },
  ],
  [
    /^([\w./+-]+:\d+):\d+: (runtime error: .+)$/,
    ([source, message = '']) => ({ kind: 'memory', message, goesOn: true, frames: [{ name: '', source }] }),
  ],
  [/\bhttp2?: panic serving \S+: (.+)$/, goHandlerPanic],
  [/^(.*?)((?:panic|fatal error|^SIGSEGV): .+)$/, goPanic],
  [
    /^WARNING: DATA RACE$/,
    (_, rest, before) =>
      before.startsWith('=====')
        ? {
            kind: 'memory',
            message: 'data race',
            goesOn: true,
            frames: goFrames(rest),
            otherFrames: previousAccess(rest, goFrames),
          }
        : undefined,
  ],
  [/^thread '.*' (?:\(\d+\) )?panicked at (?:'(.*)', )?(\S+?:\d+):\d+:?$/, rustPanic],
  [
    /^(memory allocation of \d+ bytes failed|FATAL ERROR: .* out of memory)$|^# (Fatal (?:process|JavaScript) (?:out of memory|OOM in).*)|\] (RAW: mmap error: 12)$/,
    (groups) => ({ kind: 'stop', message: groups.join(''), frames: [], isCertain: false, aborts: true }),
  ],
  [/^Exception in thread ".*?" (\S+(?:: .*)?)$/, jvmException],
  [/^((?:[a-z]\w*\.)+[A-Z][\w$]*(?:Exception|Error)(?:: .*)?)$/, loggedJvmException],
  [
    /^# {2}(SIGSEGV) \(0xb\) at pc=/,
    ([message = ''], rest) => ({
      kind: 'memory',
      message,
      frames: framesIn(rest, /^# [CVJj] .*\] {2}([^\s+]+)/),
    }),
  ],
  [/^( +\| |)Traceback \(most recent call last\):$/, pythonTraceback],
  [
    /(?:"init terminating in do_boot",|Runtime terminating during boot \(|Error in process \S+ .*with exit value:|\*\* Reason for termination ==)(.*)$/,
    erlangError,
  ],
  [/^((?:[A-Z]\w*)?Error(?: \[\w+\])?(?:: .*)?)$/, nodeException],
  // A Rust program that returns an error from `main` prints it with this heading.
  [
    /^(Error: .+)$/,
    ([message = ''], rest) =>
      rest.slice(0, 20).includes('Stack backtrace:')
        ? { kind: 'stop', message, frames: [], isCertain: false }
        : undefined,
  ],
  // PostgreSQL, MongoDB, InnoDB and Redis have assertions of their own, and print much more before they exit.
  [/\[\d+\] (?:\S+ )?(PANIC: {2}.+)$|^(TRAP: (?:failed Assert|FailedAssertion)\(".*?")/, ownAssertion],
  [/"s":"F", .*"msg":"(Fatal assertion|Invariant failure)"(.*)/, mongoAssertion],
  [
    /"c":"WT", .*"msg":"(\w+):\d+:(WiredTiger assertion failed: '.*?')/,
    ([name = '', message = '']) => ownAssertion([`${name}: ${message}`]),
  ],
  // MongoDB replaces the message that C++ prints for an uncaught exception.
  [
    /"s":"F", .*"message":"(?:DBException::toString|std::exception::what)\(\): (.+?)(?:\\n|"\})/,
    ([message = '']) => termination(message),
  ],
  [/\bInnoDB\]?:? (Assertion failure(?::| in file) .+|\[FATAL\] .+)$|\[FATAL\] InnoDB: (.+)$/, ownAssertion],
  [
    /^\d+:[MSCX] .* # (?:==> (\S+:\d+) ('.+' is not true)|(Guru Meditation: .+))$/,
    ([source, constant, panic = '']) => ({
      ...ownAssertion([constant ?? panic]),
      constant,
      frames: source ? [{ name: '', source }] : [],
    }),
  ],
  // Shells and servers report the segmentation faults of their child processes.
  [
    /^(?:\S+: line \d+: +\d+ Segmentation fault .*|Segmentation fault(?: \(core dumped\))?)$|\(PID \d+\) was terminated by signal 11: |\b(?:mysqld|mariadbd) got signal 11 ;$| # \w+ [\d.]+ crashed by signal: 11\b/,
    () => ({ kind: 'memory', message: 'SIGSEGV', frames: [] }),
  ],
];

/** The functions and files of languages, their standard libraries and their usual loggers. */
const LIBRARY = {
  names: [
    /^(runtime|internal|sync|log|encoding|bytes|strings|strconv|sort|slices|maps|container|reflect|bufio|io|os|net|fmt|time|context|math)[./]/,
    /\/(zap|zapcore|zerolog|logrus|klog|glog)(\/v\d+)?\./,
    /^(java|javax|jdk|sun|kotlin|scala|com\.google\.common)\./,
    /^<?(std|core|alloc|google|absl)::/,
    /^(__|(_start|_int_\w+|malloc\w*|free|raise|gsignal|pthread_kill\w*|kill|rust_begin_unwind|\?\?|\(unknown\)|<null>)$)/,
  ],
  source:
    /^(node:|\/rustc\/|\/usr\/(lib|include)\/|(\.+\/)+(sysdeps|src\/libsanitizer|malloc|nptl|stdlib|assert)\/)/,
};
/** The functions that report a failure for their caller, such as `logger.Panicf` or `server_assert`. */
const REPORTS_FAILURE =
  /(^|[._:])((call)?abort|die|fatalf?|panic(f|ln)?|invariant)$|assert(ion)?((_|\w*::)?fail\w*|WithInfo|f)?$|^_serverPanic$/i;
/** Such a function is among this many frames at the top of the program's own part of the stack. */
const REPORTING_FRAMES = 3;

/** Returns a function's name without its parameters, its return type and the numbers that a compiler has added. */
export const functionOf = ({ name }: StackFrame): string =>
  name
    .replaceAll('(anonymous namespace)::', '')
    .replace(/(?<!^|\.)\((?!\*).*/, '')
    .replace(/(?<=\w|::)<.*>/, '')
    .replace(/^(?!<).* [*&]*/, '')
    .replace(/::h[\da-f]{16}$|(?:\.func\d+|\.\d+|\$\d+){1,5}$|::$/, '');

/** Returns the innermost frame that is in the program itself, and is not merely reporting the failure. */
export function ownFrame(frames: readonly StackFrame[]): StackFrame | undefined {
  const own = frames.filter((frame) => {
    const [name, source = ''] = [functionOf(frame), frame.source];
    const isLibrary = LIBRARY.source.test(source) || LIBRARY.names.some((pattern) => pattern.test(name));
    return !isLibrary && name + source !== '';
  });
  const reporter = own
    .slice(0, REPORTING_FRAMES)
    .findLastIndex((one) => REPORTS_FAILURE.test(functionOf(one)));
  return own[reporter + 1] ?? own[0];
}
