import { once } from 'node:events';
import { pathToFileURL } from 'node:url';
import { parentPort, workerData } from 'node:worker_threads';
import {
  dataOf,
  HistoryTooLong,
  historyWith,
  MalformedHistory,
  registerMap,
  type MapLine,
  type ReadHistory,
  type TableData,
  type Verdict,
} from 'knossos-js';
import { workloadIn } from '../plan/bound-workload.ts';
import type { Requirements } from '../plan/plan.ts';
import type { Checked } from './checked.ts';
import { checkHistory, surveyRun, type AnyWorkload, type Budget, type CheckPart } from './examine.ts';
import { readHistory } from './read-history.ts';
import { redirectConsole } from '../support/output.ts';
import { resolveOwnPackages } from '../support/resolve-packages.ts';
import type { Survey } from './survey.ts';
import { realTime } from '../support/time-real.ts';
import { watchHistory } from './watch-history.ts';

/**
 * A task for a worker thread. The worker reads the run's folder and imports the workload itself, because
 * checkers are functions and cannot be sent to it, and histories are large.
 */
export interface Task {
  readonly folder: string;
  /** The file with the workload as its default export, or with a system that has a client for `workloadName`. */
  readonly workload: string;
  readonly workloadName: string;
  readonly options: Readonly<Record<string, unknown>>;
  readonly nodes: readonly string[];
  readonly clients: number;
  readonly requires: Requirements;
  /** Whether the main thread has the history, and sends it. Otherwise the thread of the survey reads it. */
  readonly isRead: boolean;
  /** `watch`: check the history until it has a violation, while another thread records it. */
  readonly part: 'survey' | 'watch' | CheckPart | MapPart;
}

/** Complete the consistency map, given the verdicts so far. */
export interface MapPart extends Budget {
  readonly known: readonly Verdict[];
}

export type Answer =
  | { readonly survey: Survey }
  | { readonly read: SharedHistory }
  | { readonly checked: Checked }
  | { readonly violation: string }
  | { readonly map: readonly MapLine[] }
  | { readonly unreadable: string; readonly hint?: string }
  | { readonly failed: string };

/** A history as sent to another thread. Its columns are in shared memory. */
export type SharedHistory = Omit<ReadHistory, 'history'> & { readonly history: TableData };

async function perform({
  folder,
  workload: file,
  workloadName,
  options,
  nodes,
  clients,
  requires,
  isRead,
  part,
}: Task): Promise<Answer> {
  redirectConsole();
  resolveOwnPackages();
  const imported = (await import(pathToFileURL(file).href)) as { default: unknown };
  const workload = workloadIn(imported.default, workloadName) as AnyWorkload;
  try {
    if (part === 'watch') {
      const environment = { time: realTime(), outside: <T>(work: () => Promise<T>) => work() };
      const read = (): ReadHistory => readHistory(folder);
      return { violation: await watchHistory(read, workload, options, nodes, environment) };
    }
    const read = await historyFor(folder, part, isRead);
    if (part === 'survey')
      return { survey: surveyRun(folder, read, workload, options, { nodes, clients, requires }) };
    if ('known' in part) {
      const limits = { seconds: (part.deadline - Date.now()) / 1000, memoryBytes: part.memoryBytes };
      return { map: await registerMap(read.history, limits, part.known) };
    }
    return { checked: await checkHistory(workload, options, read, { ...part, nodes }) };
  } catch (error) {
    if (error instanceof HistoryTooLong) return { unreadable: error.message };
    if (error instanceof MalformedHistory)
      return {
        unreadable: error.message,
        hint: 'results/README.md describes the format of a history.',
      };
    throw error;
  }
}

/**
 * The history, which only one thread reads. It sends it to the others by way of the main thread, which answers `undefined` if
 * that thread failed.
 */
async function historyFor(folder: string, part: Task['part'], isRead: boolean): Promise<ReadHistory> {
  if ((part !== 'survey' || isRead) && parentPort) {
    const [shared] = (await once(parentPort, 'message')) as [SharedHistory | undefined];
    if (shared) return { ...shared, history: historyWith(shared.history) };
  }
  const read = readHistory(folder);
  if (part === 'survey')
    parentPort?.postMessage({ read: { ...read, history: dataOf(read.history) } } satisfies Answer);
  return read;
}

if (parentPort) {
  const port = parentPort;
  perform(workerData as Task).then(
    (answer) => port.postMessage(answer),
    (error: unknown) =>
      port.postMessage({ failed: error instanceof Error ? error.message : String(error) } satisfies Answer),
  );
}
