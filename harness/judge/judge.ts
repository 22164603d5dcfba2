import { availableParallelism } from 'node:os';
import { dataOf } from 'knossos-js';
import { inferredMap, mapMsAfter } from 'knossos-js/results';
import pMap from 'p-map';
import type { Plan } from '../record/plan.ts';
import { modelsOf } from '../record/plan-models.ts';
import { validateOptions } from '../support/validate-options.ts';
import type { Result } from '../record/result.ts';
import type { AnyWorkload } from '../workload.ts';
import { withoutResult, type Checked } from './checked.ts';
import { countMessages } from './count-messages.ts';
import { withForms } from './forms.ts';
import { checkProperties } from './properties.ts';
import type { HistorySource } from './read-history.ts';
import { hasOwnWorkload, resultOf, type ResultInput } from './result-of.ts';
import { withHistoryOfKey, withLeadUp } from './lead-up.ts';
import { emptyStatistics, statistics, type CutShort, type ExactStatistics } from './statistics.ts';
import { inThread } from './threads.ts';
import type { NamedSubject } from './tasks.ts';
import { isObservation, type ReadHistory } from '../record/annotations.ts';
import { leaves } from '../record/leaves.ts';
import { readOperations, type LongHistory, type RunHistory } from '../record/long/long-history.ts';
import { readPart } from '../record/long/parts.ts';
import { checkInParts, keysNear } from './in-parts.ts';

/** The test that produced a history. */
export interface JudgedTest {
  readonly plan: Plan;
  readonly workload: AnyWorkload;
  /**
   * The absolute path of the file that defines the workload. Its default export is either the workload itself or a
   * system that contains it.
   */
  readonly workloadFile: string;
}

export interface JudgeOptions {
  /** The run's directory, if it has one. It is used to list the run's files in the result and to count its messages. */
  readonly folder?: string;
  /** The reason that the run did not complete, in case this could not be recorded in its history. */
  readonly cutShort?: CutShort;
  /** The memory limit of the checkers, in bytes. By default, it is the plan's limit, which grows with the history. */
  readonly memoryBytes?: number | undefined;
  /** Aborting this signal stops the checkers. Any checker that has not finished returns `unknown`. */
  readonly signal?: AbortSignal;
  /**
   * Whether to determine which other models the history satisfies (see {@link Result.map}). The default, true, spends
   * about as much time on this as the check itself took. With `complete`, it may use up the plan's whole time limit.
   */
  readonly needsMap?: boolean | 'complete';
  /**
   * Called as soon as the verdict is known, and again whenever Labrys learns more about which other models the history
   * satisfies.
   */
  readonly onResult?: (result: Result) => void;
  /** Called exactly once with the verdict, right after the first call of `onResult`. */
  readonly onVerdict?: (result: Result) => void;
}

/**
 * The grace period after which a checker that has passed its deadline is terminated. Well-behaved checkers stop within
 * 100 ms of the deadline.
 */
const GRACE_MS = 1000;
/**
 * The CPU time allowed for each check while the run is still in progress. Some parts of the history are checked only
 * once, so with a limit on wall-clock time, they could go unchecked on a busy machine.
 */
const WATCH_MS = 2000;
/**
 * Returns the memory that a thread needs for its code and the history, on top of the checker's own limit. This is 512
 * MiB for up to eight million operations.
 */
const loadingBytes = (operations: number): number => 2 ** 29 * (1 + Math.floor(operations / 2 ** 23));

/** The plan's limits apply to each this many operations. */
const OPERATIONS_PER_LIMIT = 1e6;

/**
 * Returns the limits for checking a history. The time is a total, and the memory is what the checkers may use at once.
 * The memory grows only as far as the machine has room, and not at all if the history is checked in parts.
 */
export function limitsFor(
  { check }: Plan,
  { history, long }: RunHistory,
  memoryBytes?: number,
): Plan['check'] {
  if (long)
    return { seconds: check.seconds * long.parts.length, memoryBytes: memoryBytes ?? check.memoryBytes };
  const times = Math.max(1, history.length / OPERATIONS_PER_LIMIT);
  const room = times === 1 ? 0 : 0.8 * process.availableMemory() - loadingBytes(history.length);
  return {
    seconds: check.seconds * times,
    memoryBytes:
      memoryBytes ?? Math.max(check.memoryBytes, Math.floor(Math.min(check.memoryBytes * times, room))),
  };
}

/**
 * Decides the verdict for a history. Every run is judged here, whether it was recorded in a directory or in memory, and
 * `labrys check` uses this function too.
 *
 * Any violation makes the verdict `violation`. A pass requires that all checks succeed and all evidence is present. If
 * a checker crashes or exceeds the plan's limits, its result is `unknown`, and the other checkers continue.
 */
export async function judge(test: JudgedTest, read: RunHistory, options: JudgeOptions = {}): Promise<Result> {
  if (read.long) return await judgeInParts(test, read, read.long, options);
  const { plan, workload } = test;
  const { folder, cutShort, signal, needsMap = true, onResult } = options;
  const began = performance.now();
  const subject = subjectOf(test);
  const { seconds, memoryBytes } = limitsFor(plan, read, options.memoryBytes);
  const deadline = Date.now() + seconds * 1000;
  const limits = {
    until: deadline + GRACE_MS,
    memoryBytes: memoryBytes + loadingBytes(read.history.length),
    signal,
  };
  const [history, { annotations }] = [dataOf(read.history), read];

  // An empty history satisfies every model, so it is not checked.
  const checkers = read.history.length === 0 ? [] : workload.checkers(subject.options, subject.models);
  const concurrency = Math.max(1, Math.min(checkers.length, availableParallelism()));
  const budget = { deadline, memoryBytes: Math.floor(memoryBytes / concurrency) };
  const task = { kind: 'check', ...subject, ...budget, history, annotations } as const;
  const checks = await pMap(
    checkers,
    async ({ name }, checker): Promise<Checked> => {
      const reply = await inThread({ ...task, checker, defersMap: needsMap !== false }, limits);
      return 'answer' in reply ? reply.answer : withoutResult(name, reply);
    },
    { concurrency },
  );
  const gathered = statisticsOfRun(test, subject, read, folder);
  const checkMs = Math.round(performance.now() - began);
  const properties = checkProperties(read.history, annotations, plan);
  const tell = workload.callbacks ? withHistoryOfKey : hasOwnWorkload(plan) ? withLeadUp : undefined;
  if (tell) for (const [i, checked] of checks.entries()) checks[i] = tell(checked, read.history, annotations);
  const run = { folder, plan, ...gathered, properties, cutShort, checkMs, events: read };
  let result = withForms(resultOf({ ...run, checks }), read);
  onResult?.(result);
  options.onVerdict?.(result);

  if (!needsMap) return result;
  const deferred = checks.flatMap(({ isMapDeferred }, checker) => (isMapDeferred ? checker : []));
  const hasOpenModels = inferredMap(result.checks)?.some(({ proof }) => proof === 'unknown') === true;
  const mapMs = Math.min(deadline - Date.now(), needsMap === 'complete' ? Infinity : mapMsAfter(checkMs));
  const ms = mapMs / (deferred.length + Number(hasOpenModels));
  for (const checker of deferred) {
    const again = await inThread({ ...task, checker, processorMs: ms }, limits);
    if ('failed' in again || again.answer.verdict.valid !== true) continue;
    checks[checker] = again.answer;
    result = withForms(resultOf({ ...run, checks }), read);
    onResult?.(result);
  }
  if (!hasOpenModels) return result;
  const mapped = await inThread({ kind: 'map', history, known: result.checks, ms, memoryBytes }, limits);
  if ('failed' in mapped) return result;
  const withMap = { ...result, map: mapped.answer };
  onResult?.(withMap);
  return withMap;
}

/** Does the work of {@link judge} for a history that is checked in parts. The plan's limits apply to each part. */
async function judgeInParts(
  test: JudgedTest,
  read: RunHistory,
  long: LongHistory,
  { folder, cutShort, signal, needsMap = true, onResult, onVerdict, ...options }: JudgeOptions,
): Promise<Result> {
  const began = performance.now();
  const [{ plan, workload }, { annotations }, subject] = [test, read, subjectOf(test)];
  const [{ nodes, clients, requires }, { memoryBytes }] = [plan, limitsFor(plan, read, options.memoryBytes)];
  const names =
    long.parts.length === 0 ? [] : workload.checkers(subject.options, subject.models).map(({ name }) => name);
  // The checkers of the included workloads keep to their deadlines, so the thread needs none.
  const limits = { until: Infinity, memoryBytes: memoryBytes + loadingBytes(0), signal };
  // Each part gets a copy of the annotations, so those that no checker needs are left out.
  const needed = annotations.filter(({ name }) => !isObservation(name));
  const task = {
    ...subject,
    path: long.path,
    annotations: needed,
    plan: { nodes, clients, requires },
    memoryBytes,
  };
  const { checks, exact, violated } = await checkInParts(long, names, (part, seen) => {
    const ms = 1000 * plan.check.seconds * Math.max(1, part.length / OPERATIONS_PER_LIMIT);
    return inThread({ kind: 'part', ...task, part, seen, ms }, limits);
  });
  const { statistics: found, statisticsProblems } = statisticsOfRun(test, subject, read, folder, exact);
  const metrics = { ...found.metrics, parts: { count: long.parts.length, overlap: long.overlap } };
  const accused = leaves(checks.map(({ verdict }) => verdict)).flatMap(({ anomalies }) => anomalies);
  const ids = [...new Set(accused.flatMap(({ operations }) => operations))].toSorted((a, b) => a - b);
  const checkMs = Math.round(performance.now() - began);
  const result = resultOf({
    folder,
    plan,
    checks,
    statistics: { ...found, metrics },
    statisticsProblems,
    properties: checkProperties(read.history, annotations, plan),
    cutShort,
    checkMs,
    events: {
      history: readOperations(
        long,
        ids.map((id) => [id, id + 1]),
      ),
      annotations,
    },
  });
  onResult?.(result);
  onVerdict?.(result);

  if (!needsMap || !violated || inferredMap(result.checks) === undefined) return result;
  const shown = result.counterexample?.operations.map(({ id }) => id) ?? [];
  const history = dataOf(keysNear(readPart(long.path, violated), shown));
  const ms = Math.min(1000 * plan.check.seconds, mapMsAfter(checkMs / long.parts.length));
  const mapped = await inThread({ kind: 'map', history, known: result.checks, ms, memoryBytes }, limits);
  if ('failed' in mapped) return result;
  // A model that these keys violate is violated by the history, but one that they satisfy may be violated elsewhere.
  const refuted = new Map(
    mapped.answer.flatMap((line) => (line.proof === 'refuted' ? [[line.promise, line]] : [])),
  );
  const withMap = {
    ...result,
    map: result.map?.map((line) => (line.proof === 'unknown' ? (refuted.get(line.promise) ?? line) : line)),
  };
  onResult?.(withMap);
  return withMap;
}

/**
 * Looks for a violation in the history of an ongoing run, and returns a sentence that describes it. A violation counts
 * only if no later operation could make the history valid. The history is read in a separate thread, so that the
 * clients are not blocked. Rejects if the check fails to run or the signal is aborted.
 */
export async function violationSoFar(
  test: JudgedTest,
  source: HistorySource,
  signal: AbortSignal,
): Promise<string | undefined> {
  const { memoryBytes } = test.plan.check;
  const reply = await inThread(
    { kind: 'watch', ...subjectOf(test), source, memoryBytes, ms: WATCH_MS },
    { until: Infinity, memoryBytes: memoryBytes + loadingBytes(0), signal },
  );
  if ('failed' in reply) throw new Error(reply.failed);
  return reply.answer;
}

function subjectOf({ plan, workload, workloadFile }: JudgedTest): NamedSubject {
  // Fill in the defaults, because the user may have added options to the workload since the run was recorded.
  const options = { ...workload.defaults, ...plan.workload.options };
  validateOptions(workload, options);
  return {
    workloadFile,
    workloadName: workload.name,
    options,
    models: modelsOf(plan, workload),
    nodes: plan.nodes,
    electionSeconds: plan.requires.electionSeconds,
  };
}

/**
 * Computes the facts about a run that do not depend on a consistency model. Errors are returned as findings, so that
 * they cannot hide a violation.
 */
function statisticsOfRun(
  { plan, workload }: JudgedTest,
  { options, models }: NamedSubject,
  { history, annotations, torn }: ReadHistory,
  folder: string | undefined,
  exact?: ExactStatistics,
): Pick<ResultInput, 'statistics' | 'statisticsProblems'> {
  try {
    const found = statistics(history, annotations, workload, options, plan, models, exact);
    const messages = folder === undefined ? undefined : countMessages(folder);
    return {
      statistics: { ...found, metrics: { ...found.metrics, messages }, torn },
      statisticsProblems: [],
    };
  } catch (error) {
    const { message } = error as Error;
    const problem = {
      what: 'the history could be read',
      required: 'yes',
      seen: `no: ${message}`,
      enough: false,
      isBasic: true as const,
      shortfall: `the history could not be read: ${message}.`,
    };
    return { statistics: emptyStatistics, statisticsProblems: [problem] };
  }
}
