import type { CheckContext, Checker, Verdict } from '../checker.ts';
import { check, contextOf, remaining } from '../check.ts';
import { escapeControls } from '../escape-controls.ts';
import type { ReadHistory } from '../history/format/file-format.ts';
import { printJson } from '../exact-json.ts';
import { MalformedHistory } from '../history/format/malformed.ts';
import {
  FORMATS,
  positionOfEvent,
  readHistory,
  type Format,
  type ReadOptions,
} from '../history/format/read-history.ts';
import type { Source } from '../history/format/source.ts';
import type { History, Mark } from '../history.ts';
import { print } from '../linearizable/models/print.ts';
import { checkers, descriptionNamed, suggestChecker } from '../named-checkers.ts';
import { asRegisters } from '../key-value.ts';
import { registerMap } from '../registers/map/register-map.ts';
import { inferredMap } from '../registers/map/inferred.ts';
import { malformedOperations, unsupportedOperations } from '../supported-operations.ts';
import type { CheckerDescription, MalformedOperation } from '../checker-description.ts';
import { descriptionOf } from '../define-checker.ts';
import type { Level } from '../transactions/levels.ts';
import { readContents } from './read-contents.ts';
import type { MappedVerdict } from './describe-map.ts';
import { UsageError } from './errors.ts';
import { findInitialValue } from './initial-value.ts';
import { findJepsenHistory } from './jepsen-store.ts';
import type { Torn } from '../history/format/lines.ts';
import { extraBudget } from '../tools/budget.ts';

export interface CheckFileOptions {
  /** A name from `checkers`. Default: the model that the operation names suggest. */
  readonly model?: string | undefined;
  /** The checker that `model` names, if it is not one of this package. */
  readonly checker?: Checker | undefined;
  readonly read?: ReadOptions;
  /** With the model `staleness`: a read must return one of the last `k` versions. */
  readonly k?: number | undefined;
  /**
   * With the model `staleness`: a read may return a value that was overwritten up to `deltaMs` ms earlier.
   */
  readonly deltaMs?: number | undefined;
  /** With transactions: the isolation level. Default: strict serializable, or serializable without times. */
  readonly level?: Level | undefined;
  /** Whether a valid verdict includes the order that proves it, whatever its length. */
  readonly proof?: boolean;
  /** Time limit of the check, after reading. Default: 60. */
  readonly seconds?: number | undefined;
  /** Memory limit of a search. Default: a quarter of the available memory, but at least 2000. */
  readonly megabytes?: number | undefined;

  /** Called before the check if only part of the file could be read. */
  readonly onWarning?: (message: string) => void;
  /** Called about every ten seconds with the time spent and the time limit, in seconds. */
  readonly onProgress?: (seconds: number, limit: number) => void;
}

/** The result as JSON shows it. */
export interface FileReport extends MappedVerdict {
  readonly verdict: 'pass' | 'violation' | 'undecided';
  readonly file: string;
  readonly format: Format;
  readonly model: string;
  /** The line in which an incomplete file ends. */
  readonly torn?: Torn;
}

export interface FileResult {
  readonly report: FileReport;
  /** The operations that the anomalies refer to. */
  readonly history: History;
  /** What else the file tells about the run, such as faults. */
  readonly marks: readonly Mark[];
  /** What the positions of events in the history are. Default: events. */
  readonly countedIn?: ReadHistory['countedIn'];
}

const PROGRESS_MS = 10_000;

/** Time limit of the consistency map, in ms: enough for a million operations. */
const MAP_MS = 20_000;

const VERDICTS = { true: 'pass', false: 'violation', unknown: 'undecided' } as const;

/**
 * Reads a recorded history and checks it. `path` is a file, `-` for the standard input, or a
 * folder that Jepsen wrote for a test. Throws an error that `explainError`
 * explains if the file cannot be read or an option does not apply to it.
 */
export async function checkFile(path: string, options: CheckFileOptions = {}): Promise<FileResult> {
  const { read = {}, onWarning = () => {} } = options;
  const found = findJepsenHistory(path) ?? path;
  const contents = await readContents(found);
  const file = found === '-' ? 'stdin' : found;
  const recorded = readHistory(contents, { ...read, file });
  const { marks, format, torn, countedIn, clients } = recorded;
  const { began, context } = limits(options);
  if (torn) onWarning(tornAt(file, torn));
  if (read.initial !== undefined && !FORMATS[format].takesInitial)
    throw new UsageError(`--initial: in a file of the format ${format}, registers begin with null`);
  const registers = asRegisters(recorded.history);
  const describe = (name: string): CheckerDescription =>
    options.checker ? descriptionOf(options.checker) : descriptionNamed(name);
  const named =
    options.model && registers && describe(options.model).prefersRegisters ? undefined : options.model;
  const model = named ?? suggestChecker(registers ?? recorded.history);
  const history =
    registers && model !== undefined && unsupportedOperations(registers, describe(model)).length === 0
      ? registers
      : recorded.history;
  if (model === undefined) {
    const first =
      history.length > 0 ? positionOfEvent(contents, history.call[0], { ...read, format }) : undefined;
    throw new UsageError(
      `${file}${first ? `:${first.line}` : ''}: its operations (${history.names.join(', ') || 'none'}) suggest no model; name one with --model`,
    );
  }
  const place = { ...read, format, file };
  const description = describe(model);
  const unlike = options.model === undefined ? description.findUnsuitable?.(history) : undefined;
  if (unlike && unsupportedOperations(history, description).length === 0) {
    rejectMalformed(history, description, contents, place);
    const reason = `for the guessed model ${model} (name another with --model, or this one if the result is wrong)`;
    reject(unlike, reason, history, contents, place);
  }
  const checker =
    options.checker ??
    (checkers.get(model)?.({
      proof: options.proof || undefined,
      k: options.k,
      deltaMs: options.deltaMs,
      level: options.level ?? description.defaultLevel?.(history),
    }) as Checker);
  const verdict = await check(history, checker, remaining(context));
  if (verdict.valid === 'unknown' && unsupportedOperations(history, description).length === 0)
    rejectMalformed(history, description, contents, place);
  const extra = extraBudget(context, began, MAP_MS);
  const initial =
    verdict.valid === false &&
    read.initial === undefined &&
    description.hasInitialValue &&
    FORMATS[format].takesInitial
      ? await findInitialValue(contents, read, checker, history, extra)
      : undefined;
  const inferred = history.length > 0 ? inferredMap([verdict]) : undefined;
  const map = inferred?.some(({ proof }) => proof === 'unknown')
    ? await registerMap(history, remaining(extra), [verdict])
    : inferred;
  const report = {
    verdict: VERDICTS[`${verdict.valid}`],
    file,
    format,
    model,
    torn,
    ...verdict,
    facts: {
      ...verdict.facts,
      ...(initial !== undefined && {
        'valid if registers began with': `${print(initial)} (--initial ${print(initial)})`,
      }),
      ...(clients && verdict.anomalies.length > 0 && { clients: namesOf(clients, verdict, history) }),
    },
    ...(map?.some(({ proof }) => proof !== 'unknown') && { map }),
  };
  return { report, history: recorded.history, marks, countedIn };
}

/** `5 is a1, 6 is setup`: the names of the clients whose operations the anomalies show. */
function namesOf(clients: ReadonlyMap<number, string>, { anomalies }: Verdict, { process }: History): string {
  const shown = new Set(anomalies.flatMap(({ operations }) => operations.map((id) => process[id])));
  return [...clients]
    .flatMap(([client, name]) => (shown.has(client) ? `${client} is ${name}` : []))
    .join(', ');
}

/** The limits of the check. They begin when the file is read, because that takes as long as the file is. */
function limits({ seconds = 60, megabytes, onProgress }: CheckFileOptions): {
  readonly began: number;
  readonly context: CheckContext;
} {
  const began = performance.now();
  const now = reporting(began, (checked) => onProgress?.(checked, seconds));
  return { began, context: contextOf({ seconds, now, memoryBytes: megabytes && megabytes * 1e6 }) };
}

/** A clock that calls `onProgress` every ten seconds. Checkers read it while they work, which blocks all timers. */
function reporting(began: number, onProgress: (seconds: number) => void): () => number {
  let next = began + PROGRESS_MS;
  return () => {
    const now = performance.now();
    if (now >= next) {
      next = now + PROGRESS_MS;
      onProgress((now - began) / 1000);
    }
    return now;
  };
}

/** The options with which a file was read, for the position of an operation in it. */
type Place = ReadOptions & { readonly format: Format; readonly file: string };

/** Throws a {@link MalformedHistory} for the first operation whose input or output the model does not expect. */
function rejectMalformed(
  history: History,
  description: CheckerDescription,
  contents: Source,
  place: Place,
): void {
  const [malformed] = malformedOperations(history, description);
  if (malformed) reject(malformed, `for the model ${description.id}`, history, contents, place);
}

function reject(
  { id, at, expected, found }: MalformedOperation,
  reason: string,
  history: History,
  contents: Source,
  place: Place,
): never {
  const event = at === 'call' ? history.call : history.return;
  const position = positionOfEvent(contents, event[id], place);
  throw new MalformedHistory({ file: place.file, ...position }, `${expected}, ${reason}`, printJson(found));
}

function tornAt(file: string, { line }: Torn): string {
  return `${escapeControls(file)}:${line}: the file ends in the middle of this line; read up to it`;
}
