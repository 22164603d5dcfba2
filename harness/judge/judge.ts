import { statSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { dataOf, historyWith, registerMap, type Operations, type ReadHistory } from 'knossos-js';
import { inferredMap } from 'knossos-js/results';
import { UsageError } from '../errors.ts';
import { readPlan } from '../plan/files.ts';
import type { Plan } from '../plan/plan.ts';
import type { Result } from '../record/result.ts';
import { validateOptions } from '../plan/validate-options.ts';
import type { Workload } from '../workload.ts';
import type { Finding } from './finding.ts';
import { checkHistory, surveyRun, type Budget } from './examine.ts';
import { readHistory } from './read-history.ts';
import { runInWorker, WorkerStopped, type HistoryExchange, type Limits } from './run-in-worker.ts';
import { resultOf } from './result-of.ts';
import { emptySurvey, type CutShort, type Survey } from './survey.ts';
import type { Checked } from './checked.ts';
import type { Answer, MapPart, Task } from './worker.ts';
import { writeResult } from './write-result.ts';

export interface JudgeOptions {
  /** The run's workload. */
  readonly workload: Workload<Operations, Record<string, unknown>>;
  /** The file with the workload as its default export, or the system that brings it. Each worker thread imports it. */
  readonly file: string;
  /** Default: the plan in the folder. Override it to change the time limit, for example. */
  readonly plan?: Plan;
  /** Why the run did not complete, if the caller knows more than the history. */
  readonly cutShort?: CutShort;
  /** Called with the history, so that the caller need not read it again. */
  readonly onHistory?: (read: ReadHistory) => void;
  /** Stops the checkers. Those that have not finished return `unknown`. */
  readonly signal?: AbortSignal;
}

/** Checkers stop within 100 ms of their deadline. Others are terminated after this time. */
const GRACE_MS = 1000;
/** The time limit for the consistency map, which the user waits for after the verdict. */
const MAP_MS = 10_000;
/**
 * Memory for the program and the history, in addition to the checker's limit. An operation takes 50 bytes in memory, and at
 * least twice as much in `history.jsonl`.
 */
const loadingBytes = (folder: string): number => 2 ** 29 + Math.ceil(historyBytes(folder) / 2);
const historyBytes = (folder: string): number =>
  statSync(join(folder, 'history.jsonl'), { throwIfNoEntry: false })?.size ?? 0;

/**
 * A history of this size, about 2.5 million operations, is read in this thread, which blocks it for two seconds at most. A new
 * thread needs up to half a second of processor time, and memory for another copy of the program.
 */
const MAX_BYTES_HERE = 2 ** 29;
/** The limits of checks in this thread. Only searches take longer. */
const LIMITS_HERE = { ms: 1000, memoryBytes: 2 ** 29 };
const OWN_WORKLOADS = join(import.meta.dirname, '../../workloads');

/**
 * Check the run in a folder, using only its files, and write `result.json`.
 *
 * Checkers that need long run in worker threads, and so do those of users. If one crashes, its result is `unknown` and the
 * others continue. Any violation makes the verdict `violation`; a pass requires that all checks succeed and that all
 * evidence is present.
 */
export async function judge(folder: string, options: JudgeOptions): Promise<Result> {
  const { workload, file, plan = readPlan(folder), cutShort, signal, onHistory } = options;
  const began = performance.now();
  // Plans from before an option was added to the workload lack it.
  const workloadOptions = { ...workload.defaults, ...plan.workload.options };
  validateOptions(workload, workloadOptions);
  const names = workload.checkers(workloadOptions).map(({ name }) => name);
  const { seconds, memoryBytes } = plan.check;
  const deadline = Date.now() + seconds * 1000;
  const limits = { until: deadline + GRACE_MS, memoryBytes: memoryBytes + loadingBytes(folder), signal };
  const common = {
    folder: resolve(folder),
    workload: resolve(file),
    workloadName: workload.name,
    options: workloadOptions,
    nodes: plan.nodes,
    clients: plan.clients,
    requires: plan.requires,
  };
  const exchange: HistoryExchange = Promise.withResolvers();
  const readHere = signal?.aborted ? undefined : readSmallHistory(common);
  if (readHere) exchange.resolve({ ...readHere, history: dataOf(readHere.history) });
  const task = { ...common, isRead: readHere !== undefined };
  const { survey, problems, answers, read } =
    (readHere && (await examineHere(workload, common, { deadline, memoryBytes }, readHere))) ??
    (await examineInThreads(names, task, { deadline, memoryBytes }, limits, exchange));
  // It has no effect if a thread has sent the history.
  exchange.resolve(undefined);
  if (read) onHistory?.(read);
  const checkMs = Math.round(performance.now() - began);
  // An empty history satisfies every model, so its checks are omitted if it is known to be empty.
  const checks = problems.length === 0 && survey.metrics.operations === 0 ? [] : answers;
  const result = resultOf({ folder, plan, survey, surveyProblems: problems, checks, cutShort, checkMs });
  writeResult(folder, result);
  if (!inferredMap(result.checks)?.some(({ proof }) => proof === 'unknown')) return result;
  const until = Math.min(deadline, Date.now() + MAP_MS);
  const part = { deadline: until, memoryBytes, known: result.checks };
  const mapped =
    (readHere && !signal?.aborted ? await mapHere(readHere, part) : undefined) ??
    (await performTask({ ...task, part }, { ...limits, until: until + GRACE_MS }, exchange));
  if (!('map' in mapped)) return result;
  const withMap = { ...result, map: mapped.map };
  writeResult(folder, withMap);
  return withMap;
}

/** What is known about a run before its verdict. */
interface Examined {
  readonly survey: Survey;
  readonly problems: readonly Finding[];
  readonly answers: readonly Checked[];
  readonly read: ReadHistory | undefined;
}

/**
 * The history, if this thread may read it and check it with the checkers of this installation, which stop in time. If it cannot
 * be read, a thread will find out why.
 */
function readSmallHistory({ folder, workload }: Pick<Task, 'folder' | 'workload'>): ReadHistory | undefined {
  if (historyBytes(folder) > MAX_BYTES_HERE || dirname(workload) !== OWN_WORKLOADS) return undefined;
  try {
    return readHistory(folder);
  } catch {
    return undefined;
  }
}

/** Examine a run in this thread. If more time might change the result, the answer is `undefined`, and threads take their time. */
async function examineHere(
  workload: JudgeOptions['workload'],
  {
    folder,
    options,
    nodes,
    clients,
    requires,
  }: Pick<Task, 'folder' | 'options' | 'nodes' | 'clients' | 'requires'>,
  budget: Budget,
  read: ReadHistory,
): Promise<Examined | undefined> {
  try {
    const { deadline, memoryBytes } = budgetHere(budget);
    const answers: Checked[] = [];
    for (const checker of workload.checkers(options).keys()) {
      // Some checkers give a part of their work half of the time. After that, a violation may lack a part of its explanation.
      const halfTime = (Date.now() + deadline) / 2;
      const checked = await checkHistory(workload, options, read, { checker, deadline, memoryBytes, nodes });
      const { valid } = checked.verdict;
      if (valid === 'unknown' || (!valid && Date.now() > halfTime)) return undefined;
      answers.push(checked);
    }
    const surveyed = surveyRun(folder, read, workload, options, { nodes, clients, requires });
    return { survey: surveyed, problems: [], answers, read };
  } catch {
    return undefined;
  }
}

/** The consistency map, if this thread can decide all its lines. */
async function mapHere({ history }: ReadHistory, part: MapPart): Promise<Answer | undefined> {
  const { deadline, memoryBytes } = budgetHere(part);
  const limits = { seconds: (deadline - Date.now()) / 1000, memoryBytes };
  const map = await registerMap(history, limits, part.known).catch(() => undefined);
  return map?.every(({ proof }) => proof !== 'unknown') ? { map } : undefined;
}

const budgetHere = ({ deadline, memoryBytes }: Budget): Budget => ({
  deadline: Math.min(deadline, Date.now() + LIMITS_HERE.ms),
  memoryBytes: Math.min(memoryBytes, LIMITS_HERE.memoryBytes),
});

/** Examine a run in a thread for each checker, and one for the survey. */
async function examineInThreads(
  names: readonly string[],
  task: Omit<Task, 'part'>,
  { deadline, memoryBytes }: Budget,
  limits: Limits,
  exchange: HistoryExchange,
): Promise<Examined> {
  const concurrency = Math.max(1, Math.min(names.length, availableParallelism()));
  const part = { deadline, memoryBytes: Math.floor(memoryBytes / concurrency) };
  const [surveyed, answers] = await Promise.all([
    surveyHistory({ ...task, part: 'survey' }, limits, exchange),
    mapConcurrently(names, concurrency, (name, checker) =>
      runChecker(name, { ...task, part: { ...part, checker } }, limits, exchange),
    ),
  ]);
  const read = await exchange.promise;
  return { ...surveyed, answers, read: read && { ...read, history: historyWith(read.history) } };
}

async function surveyHistory(
  task: Task,
  limits: Limits,
  exchange: HistoryExchange,
): Promise<{ readonly survey: Survey; readonly problems: readonly Finding[] }> {
  const answer = await performTask(task, limits, exchange);
  // It has no effect if the thread has sent the history.
  exchange.resolve(undefined);
  if ('survey' in answer) return { survey: answer.survey, problems: [] };
  if ('unreadable' in answer)
    throw new UsageError(answer.unreadable, answer.hint === undefined ? {} : { hint: answer.hint });
  const reason = 'failed' in answer ? answer.failed : 'unexpected answer of the worker';
  const problem = {
    what: 'the history could be read',
    required: 'yes',
    seen: `no: ${reason}`,
    enough: false,
    shortfall: `the history could not be read: ${reason}.`,
  };
  return { survey: emptySurvey, problems: [problem] };
}

async function runChecker(
  name: string,
  task: Task,
  limits: Limits,
  exchange: HistoryExchange,
): Promise<Checked> {
  const answer = await performTask(task, limits, exchange);
  if ('checked' in answer) return answer.checked;
  const reason = 'failed' in answer ? answer.failed : 'the history cannot be read';
  return { verdict: { checker: name, valid: 'unknown', reason, anomalies: [], facts: {} } };
}

async function performTask(task: Task, limits: Limits, exchange: HistoryExchange): Promise<Answer> {
  try {
    return await runInWorker(task, limits, exchange);
  } catch (error) {
    if (error instanceof WorkerStopped) return { failed: error.message };
    throw error;
  }
}

/**
 * Apply an async function to all items, at most `concurrency` at a time. The results have the order of the
 * items.
 */
async function mapConcurrently<A, B>(
  items: readonly A[],
  concurrency: number,
  action: (item: A, index: number) => Promise<B>,
): Promise<B[]> {
  const results: B[] = [];
  let next = 0;
  const processItems = async (): Promise<void> => {
    while (next < items.length) {
      const index = next++;
      results[index] = await action(items[index] as A, index);
    }
  };
  await Promise.all(Array.from({ length: concurrency }, processItems));
  return results;
}
