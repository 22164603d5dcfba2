import { combine, type CheckContext, type Checker, type Verdict } from '../checker.ts';
import type { ModelName } from '../consistency-models.ts';
import { check, contextOf, remaining, type CheckOptions } from '../check.ts';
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
import { reportingSet } from '../linearizable/models/set.ts';
import { print } from '../linearizable/models/print.ts';
import { descriptionNamed, suggestChecker } from '../named-checkers.ts';
import { asRegisters } from '../key-value.ts';
import { registerMap } from '../registers/map/register-map.ts';
import { inferredMap, type MapLine } from '../registers/map/inferred.ts';
import { malformedOperations, unsupportedOperations } from '../supported-operations.ts';
import type { CheckerDescription, MalformedOperation } from '../checker-description.ts';
import { descriptionOf } from '../define-checker.ts';
import { checkersFor, modelsOfType, needsType } from './choose-checkers.ts';
import { listOfModels } from './model-names.ts';
import { answeredWithFalse, withNullForNothing } from '../unlike-written.ts';
import { readContents } from './read-contents.ts';
import type { MappedVerdict } from './describe-map.ts';
import { UsageError } from './errors.ts';
import { findInitialValue } from './initial-value.ts';
import { findJepsenHistory } from './jepsen-store.ts';
import type { Torn } from '../history/format/lines.ts';
import { extraBudget, mapMsAfter, processorTime } from '../tools/budget.ts';

export interface CheckFileOptions {
  /** The consistency models to check. The default is the strongest model that applies to the data type. */
  readonly models?: readonly ModelName[] | undefined;
  /** The data type or invariant to check, as a name from `checkers`. By default, it is inferred from the operations. */
  readonly type?: string | undefined;
  /** The checker that `type` refers to, if that checker is defined outside this package. */
  readonly checker?: Checker | undefined;
  /**
   * Checkers from other packages, by name. If the user specifies no model, and only one checker understands all the
   * operations in the history, that checker may be chosen automatically from this map.
   */
  readonly others?: ReadonlyMap<string, () => Checker> | undefined;
  readonly read?: ReadOptions;
  /** For the model `staleness`, requires every read to return one of the last `k` versions. */
  readonly k?: number | undefined;
  /** For the model `staleness`, allows a read to return a value that was overwritten up to `deltaMs` ms earlier. */
  readonly deltaMs?: number | undefined;
  /**
   * Whether to include a proof in a passing verdict, however long the proof is. The proof is a legal order of the
   * operations.
   */
  readonly proof?: boolean;
  /** The time limit of the check in seconds, not counting the time to read the file. The default is 60. */
  readonly seconds?: number | undefined;
  /**
   * The memory limit of a search, in megabytes. The default is a quarter of the available memory, but at least 2000.
   */
  readonly megabytes?: number | undefined;

  /** Called before the check if only part of the file could be read, or if fields of its operations were ignored. */
  readonly onWarning?: (message: string) => void;
  /**
   * Called with the result as soon as the verdict is known. The consistency map, which says which other models hold, is
   * added afterwards.
   */
  readonly onVerdict?: (result: FileResult) => void;
  /** Called about every ten seconds with the time spent and the time limit, in seconds. */
  readonly onProgress?: (seconds: number, limit: number) => void;
}

/** The result of checking a file, in the form that `--json` prints. */
export interface FileReport extends MappedVerdict {
  readonly verdict: 'pass' | 'violation' | 'undecided';
  readonly file: string;
  readonly format: Format;
  readonly model: string;
  /** If the file was truncated, its incomplete last line. */
  readonly torn?: Torn;
}

export interface FileResult {
  readonly report: FileReport;
  /** The history that was checked. The operation ids in the anomalies refer to it. */
  readonly history: History;
  /** The annotations in the file, which record other events of the run, such as faults. */
  readonly marks: readonly Mark[];
  /** Whether the output refers to places in the history by event number (the default) or by line number. */
  readonly countedIn?: ReadHistory['countedIn'];
}

const PROGRESS_MS = 10_000;

/**
 * After a violation, the command searches for an initial register value that would make the history valid. This search
 * is allowed at least this many ms.
 */
const INITIAL_VALUE_MS = 5000;

const INITIAL_ADVICE = ' (or set the initial value with --initial)';

/** If one of these updates returns `false`, the only possible meaning is that the update had no effect. */
const REFUSABLE = ['write', 'put', 'set', 'append', 'enqueue', 'push', 'insert'];

const VERDICTS = { true: 'pass', false: 'violation', unknown: 'undecided' } as const;

/**
 * Reads a recorded history and checks it. `path` is a file, `-` for standard input, or a directory that Jepsen wrote
 * for a test. If the file cannot be read or an option does not apply to it, this throws an error that `explainError`
 * can explain.
 */
export async function checkFile(path: string, given: CheckFileOptions = {}): Promise<FileResult> {
  const { read = {}, onWarning = () => {} } = given;
  const found = findJepsenHistory(path) ?? path;
  const contents = await readContents(found);
  const file = found === '-' ? 'stdin' : found;
  const recorded = readHistory(contents, { ...read, file });
  const { marks, format, torn, countedIn, clients } = recorded;
  const options = { ...given, ...otherChecker(recorded.history, given) };
  const { began, context } = limits(options);
  if (torn) onWarning(tornAt(file, torn));
  for (const warning of recorded.warnings) onWarning(warning);
  if (read.initial !== undefined && !FORMATS[format].takesInitial)
    throw new UsageError(`--initial: in the ${format} format, registers always start as null`);
  const place = { ...read, format, file };
  const { model, history, checkers } = choose(
    options.checker ? recorded.history : withNullForNothing(recorded.history),
    options,
    contents,
    place,
  );
  const refused = options.checker ? undefined : answeredWithFalse(recorded.history, REFUSABLE);
  if (refused) {
    const malformed = {
      id: refused.id,
      at: 'return',
      expected: 'an update that succeeded',
      found: false,
    } as const;
    reject(malformed, 'or the type fail if it was rejected', history, contents, place);
  }
  const judgesChanges = checkers.some((checker) => descriptionOf(checker).id === reportingSet.name);
  const ignored = judgesChanges
    ? undefined
    : answeredWithFalse(recorded.history, ['add', 'remove', 'delete']);
  if (ignored)
    onWarning(
      `${escapeControls(file)}: ignored the result false of ${ignored.f}. If false means that the operation was rejected, record it with the type fail`,
    );
  const verdicts: Verdict[] = [];
  const deferred: number[] = [];
  for (const [i, checker] of checkers.entries()) {
    // Each checker gets an equal share of the remaining time.
    const { seconds = 0, ...others } = remaining(context);
    const share = { ...others, seconds: seconds / (checkers.length - i), defersMap: true };
    const { isMapDeferred, ...found } = await check(history, checker, share);
    if (isMapDeferred && found.valid === true) deferred.push(i);
    const description = descriptionOf(checker);
    if (found.valid === 'unknown' && unsupportedOperations(history, description).length === 0)
      rejectMalformed(history, description, contents, place);
    verdicts.push(found);
  }
  const verdict = combineAll(verdicts);
  const checker =
    checkers[
      Math.max(
        0,
        verdicts.findIndex(({ valid }) => valid === false),
      )
    ];
  const checkMs = performance.now() - began;
  const extra = extraBudget(context, began, INITIAL_VALUE_MS);
  const initial =
    verdict.valid === false &&
    read.initial === undefined &&
    descriptionOf(checker).hasInitialValue &&
    FORMATS[format].takesInitial
      ? await findInitialValue(contents, read, checker, history, extra)
      : undefined;
  const reportOf = (known: Verdict): FileReport => ({
    verdict: VERDICTS[`${verdict.valid}`],
    file,
    format,
    model,
    torn,
    ...known,
    facts: {
      ...known.facts,
      ...(initial !== undefined && {
        'valid if registers began with': `${print(initial)} (--initial ${print(initial)})`,
      }),
      ...(clients && verdict.anomalies.length > 0 && { clients: namesOf(clients, verdict, history) }),
    },
  });
  const result = { report: reportOf(verdict), history: recorded.history, marks, countedIn };
  options.onVerdict?.(result);
  const { seconds = 0, ...others } = remaining(context);
  const forMap = contextOf({
    ...others,
    now: processorTime,
    seconds: Math.min(seconds, mapMsAfter(checkMs) / 1000),
  });
  for (const i of deferred) {
    const again = await check(history, checkers[i], remaining(forMap));
    if (again.valid === true) verdicts[i] = again;
  }
  const report = reportOf(combineAll(verdicts));
  const map = await mapOf(history, verdict, remaining(forMap));
  return { ...result, report: map?.some(({ proof }) => proof !== 'unknown') ? { ...report, map } : report };
}

/**
 * Picks a checker from another package if no built-in checker is suitable. It does so only if exactly one checker in
 * `others` understands the history. If a built-in checker was suggested and supports every operation, the built-in
 * checker takes precedence.
 */
function otherChecker(
  history: History,
  { models = [], type, others = new Map() }: CheckFileOptions,
): Pick<CheckFileOptions, 'type' | 'checker'> | undefined {
  if (type !== undefined || models.length > 0) return undefined;
  const understands = (description: CheckerDescription, operations: History): boolean =>
    description.operations !== undefined && unsupportedOperations(operations, description).length === 0;
  const suitable = [...others].flatMap(([name, make]) => {
    const checker = make();
    return understands(descriptionOf(checker), history) ? { type: name, checker } : [];
  });
  if (suitable.length !== 1) return undefined;
  const registers = asRegisters(history) ?? history;
  const own = suggestChecker(registers);
  return own !== undefined && understands(descriptionNamed(own), registers) ? undefined : suitable[0];
}

/**
 * Computes the consistency map, which says which consistency models a register history satisfies. Returns `undefined`
 * if the verdict is not about registers.
 */
async function mapOf(
  history: History,
  verdict: Verdict,
  options: CheckOptions,
): Promise<readonly MapLine[] | undefined> {
  const inferred = history.length > 0 ? inferredMap([verdict]) : undefined;
  return inferred?.some(({ proof }) => proof === 'unknown')
    ? registerMap(history, options, [verdict])
    : inferred;
}

/**
 * Chooses the checkers for a history, and converts the history into the form that they understand. In the result,
 * `model` lists the chosen checkers as a user would write them after `--model`.
 */
function choose(
  recorded: History,
  { models = [], type: named, checker: own, proof, k, deltaMs }: CheckFileOptions,
  contents: Source,
  place: Place,
): { readonly model: string; readonly history: History; readonly checkers: readonly Checker[] } {
  const registers = asRegisters(recorded);
  const isGuessed = named === undefined && (models.length === 0 || models.some(needsType));
  const isReplaced = named !== undefined && !own && registers && descriptionNamed(named).prefersRegisters;
  const type = isGuessed || isReplaced ? suggestChecker(registers ?? recorded) : named;
  if (type === undefined && (isGuessed || isReplaced)) {
    const first = recorded.length > 0 ? positionOfEvent(contents, recorded.call[0], place) : undefined;
    throw new UsageError(
      `${place.file}${first ? `:${first.line}` : ''}: its operations (${recorded.names.join(', ') || 'none'}) do not suggest a ${models.length > 0 ? `data type; name one, as in --model register,${models.join(',')}` : 'model; name one with --model'}`,
    );
  }
  const possible = type === undefined ? models : modelsOfType(type);
  const impossible = models.filter((model) => !possible.includes(model));
  if (impossible.length > 0)
    throw new UsageError(
      `--model ${impossible.join(',')}: cannot be checked on a history of ${type}. Use --model ${type} alone${possible.length > 0 ? `, or with ${listOfModels(possible)}` : ''}`,
    );
  const checkers = own
    ? [own]
    : checkersFor(models, type, recorded, { proof: proof || undefined, k, deltaMs });
  const understands = (history: History): boolean =>
    checkers.every((checker) => unsupportedOperations(history, descriptionOf(checker)).length === 0);
  const history = registers && understands(registers) ? registers : recorded;
  const guessed = isGuessed && type !== undefined ? descriptionNamed(type) : undefined;
  const unlike = guessed?.findUnsuitable?.(history);
  if (guessed && unlike && understands(history)) {
    rejectMalformed(history, guessed, contents, place);
    const reason = `for the guessed model ${type} (use --model to choose another model, or to confirm this one if the result really is wrong)`;
    reject(unlike, reason, history, contents, place);
  }
  return { model: [...(type === undefined ? [] : [type]), ...models].join(','), history, checkers };
}

/**
 * Merges the verdicts for several models into one, without duplicate anomalies. If any of the verdicts says whether an
 * isolation level holds, the merged verdict says so too.
 */
function combineAll(verdicts: readonly MappedVerdict[]): MappedVerdict {
  if (verdicts.length === 1) return verdicts[0];
  const combined = combine(verdicts.map(({ checker }) => checker).join(', '), verdicts);
  const distinct = new Map(combined.anomalies.map((one) => [`${one.kind} ${one.operations.join()}`, one]));
  const levels = verdicts.flatMap((verdict) => Object.entries(verdict.levels ?? {}));
  const known = levels.filter(([, proof]) => proof !== 'unknown');
  return {
    ...combined,
    anomalies: [...distinct.values()],
    extents: verdicts.find(({ extents = [] }) => extents.length > 0)?.extents,
    histograms: verdicts.flatMap(({ histograms = [] }) => histograms),
    ...(levels.length > 0 && { levels: Object.fromEntries([...levels, ...known]) }),
  };
}

/**
 * Explains the client numbers that appear in the anomalies by listing each client's name from the file, as in
 * `5 is a1, 6 is setup`.
 */
function namesOf(clients: ReadonlyMap<number, string>, { anomalies }: Verdict, { process }: History): string {
  const shown = new Set(anomalies.flatMap(({ operations }) => operations.map((id) => process[id])));
  return [...clients]
    .flatMap(([client, name]) => (shown.has(client) ? `${client} is ${name}` : []))
    .join(', ');
}

/**
 * Sets up the limits of the check. The clock starts after the file has been read, because the time needed to read it
 * depends on its size.
 */
function limits({ seconds = 60, megabytes, onProgress }: CheckFileOptions): {
  readonly began: number;
  readonly context: CheckContext;
} {
  const began = performance.now();
  const now = reporting(began, (checked) => onProgress?.(checked, seconds));
  return { began, context: contextOf({ seconds, now, memoryBytes: megabytes && megabytes * 1e6 }) };
}

/**
 * Returns a clock that also calls `onProgress` every ten seconds. A timer would never fire, because checkers block the
 * event loop, but they do read the clock as they work.
 */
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

/** The options with which a file was read. They are needed to locate an operation in the file for an error message. */
type Place = ReadOptions & { readonly format: Format; readonly file: string };

/**
 * Throws a {@link MalformedHistory} if some operation has an input or output that the model does not expect. The error
 * points to the first such operation.
 */
function rejectMalformed(
  history: History,
  description: CheckerDescription,
  contents: Source,
  place: Place,
): void {
  const [malformed] = malformedOperations(history, description);
  if (!malformed) return;
  const mayBeInitial =
    malformed.isUnlikeWritten && description.hasInitialValue && FORMATS[place.format].takesInitial;
  const reason = `for the model ${description.id}${mayBeInitial ? INITIAL_ADVICE : ''}`;
  reject(malformed, reason, history, contents, place);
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
  return `${escapeControls(file)}:${line}: the file ends in the middle of this line, so only the earlier lines were read`;
}
