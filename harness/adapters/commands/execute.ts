import { addAbortListener } from 'node:events';
import { stripVTControlCharacters } from 'node:util';
import type { CallEnding } from '../../client.ts';
import type { ExitStatus, StartedProgram } from '../../runtime.ts';
import { soundsLikeDamage } from '../../support/error-kinds.ts';
import { errorLine } from '../../support/inspect-error.ts';
import { exitDescription, excerptOf, SEARCHED_LINES } from '../../support/last-output.ts';
import type { Time } from '../../time.ts';

/** Describes how one execution of a command terminated. */
export interface Ending extends Partial<ExitStatus> {
  /** True if the command did not exit within its time limit. */
  readonly isLate: boolean;
  /** The last lines of the command's output, from both stdout and stderr. */
  readonly lines: readonly string[];
}

/** The maximum amount of output that is retained for one execution of a command, in bytes. */
const MAX_OUTPUT = 1 << 20;
/** How long to wait for a program to exit after it has been killed. */
const KILL_MS = 5000;

/** Waits for a program to exit. The program is killed after `limitMs` milliseconds, or when `signal` is aborted. */
export async function untilEnded(
  program: StartedProgram,
  limitMs: number,
  time: Time,
  signal: AbortSignal,
): Promise<Ending> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  const read = async (stream: AsyncIterable<Uint8Array>): Promise<void> => {
    for await (const chunk of stream) {
      chunks.push(chunk);
      for (bytes += chunk.length; bytes > MAX_OUTPUT && chunks.length > 1;)
        bytes -= chunks.shift()?.length ?? 0;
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
  const lines = stripVTControlCharacters(String(Buffer.concat(chunks))).split('\n');
  return { ...status, isLate, lines: lines.filter((line) => line.trim() !== '').slice(-SEARCHED_LINES) };
}

/**
 * Matches the messages with which a shell, an interpreter or a container engine says that a program could not be run, had a
 * mistake of its own, or could not connect at all. Its exit code then says nothing about the system, even if that is 0 or 1.
 */
const BROKEN = {
  always:
    /^\S+: (line )?\d+: .*(: (command )?not found|unbound variable|parameter not set|[Ss]yntax error|[Bb]ad substitution|unexpected (EOF|operator)|Permission denied|No such file|Illegal (number|option)|(operator|expression) expected)|^Exception in thread /,
  afterFailure:
    /^(\w*Error \[(?!ERR_ASSERTION)\w+\]|(Syntax|Indentation|Tab|Name|Import|ModuleNotFound|Reference|Key|Index|Type|Attribute|UnboundLocal|ZeroDivision|FileNotFound|Permission|Range)Error\b)|^Error: (ENOENT|Cannot find module|Could not find or load main class)|^Can't locate .* in @INC|^syntax error at |^\S+: (option \S+ is unknown|(unrecognized|invalid|unknown) option)|exec format error|^(OCI runtime )?exec\b.*(failed|no such file or directory)|error while loading shared libraries|[Cc]onnection refused|ECONNREFUSED/,
};

/** How an execution has ended, as a call. */
export interface Meaning {
  readonly ending: CallEnding;
  /** True if the command has exited with 1, and nothing suggests that it could not be run. */
  readonly hasObjected: boolean;
  /** Completes a sentence that begins with the command's name. Unlike `what`, it does not quote the command's output. */
  readonly brief: string;
  readonly what: string;
  readonly lastLines: readonly string[];
}

/** Decides by its exit code how a command has ended. Its output counts only if it is declared in `expectedErrors`, or raises doubt. */
export function meaningOf(
  { isLate, lines, ...status }: Ending,
  expectedErrors: readonly RegExp[] = [],
): Meaning {
  const { code } = status;
  const lastLines = excerptOf(lines);
  const patterns = code === 0 ? [BROKEN.always] : Object.values(BROKEN);
  const broken = lines.findLast((line) => patterns.some((pattern) => pattern.test(line.slice(0, 1000))));
  const brief = isLate
    ? 'did not finish in time and was killed (use --with wait=SECONDS to allow more time)'
    : `terminated${exitDescription(status)}`;
  const quoting = (line: string | undefined): string => (line ? `${brief}: ${excerptOf([line])[0]}` : brief);
  const isExpected = (what: string): boolean => expectedErrors.some((one) => what.search(one) >= 0);
  const rest = { hasObjected: false, brief, lastLines };
  if (code === 0 && !isLate && broken === undefined) return { ...rest, ending: 'answer', what: brief };
  const what = quoting(lines.find(soundsLikeDamage) ?? broken ?? errorLine(lastLines));
  const expected = [what, ...lines.map(quoting)].find(isExpected);
  if (expected !== undefined) return { ...rest, ending: 'refusal', what: expected };
  // A shell exits with 126 or 127 if it cannot run a program.
  const isSurprise = !isLate && ([0, 1, 126, 127].includes(code ?? -1) || BROKEN.always.test(broken ?? ''));
  const hasObjected = isSurprise && code === 1 && broken === undefined;
  return { ...rest, ending: isSurprise ? 'surprise' : 'outage', what, hasObjected };
}
