/** The tasks that the worker threads perform. See threads.ts. */
import { pathToFileURL } from 'node:url';
import { historyWith, registerMap, type MapLine, type TableData, type Verdict } from 'knossos-js';
import { processorTime } from 'knossos-js/results';
import { workloadIn } from '../support/bound-workload.ts';
import type { AnyWorkload } from '../workload.ts';
import { check, firstViolation, type CheckBudget, type Subject } from './check.ts';
import { checkPart, type CheckedPart, type PartToCheck } from './check-part.ts';
import type { Checked, WorkerFailure } from './checked.ts';
import { readHistory, type HistorySource } from './read-history.ts';
import type { Annotation } from '../record/annotations.ts';

/**
 * Identifies a workload by its file and name. Checkers are functions, which cannot be sent to a thread, so the thread
 * has to import the workload itself.
 */
export interface NamedSubject extends Omit<Subject, 'workload'> {
  /** The file whose default export is either the workload or a system that has a client for it. */
  readonly workloadFile: string;
  readonly workloadName: string;
}

/** A task for a worker thread. The history's columns are in shared memory, so sending a task does not copy them. */
export type Task =
  | (NamedSubject &
      CheckBudget & {
        kind: 'check';
        checker: number;
        history: TableData;
        annotations: readonly Annotation[];
      })
  | (NamedSubject & PartToCheck & { kind: 'part' })
  | (NamedSubject & { kind: 'watch'; source: HistorySource; ms: number; memoryBytes: number })
  | { kind: 'map'; history: TableData; known: readonly Verdict[]; ms: number; memoryBytes: number };

export interface Answers {
  check: Checked;
  part: CheckedPart;
  watch: string | undefined;
  map: readonly MapLine[];
}

export type WorkerReply<Answer> = { readonly answer: Answer } | WorkerFailure;

export async function perform(task: Task): Promise<Answers[Task['kind']]> {
  switch (task.kind) {
    case 'check': {
      const read = { history: historyWith(task.history), annotations: task.annotations };
      return check(await subjectOf(task), task.checker, read, task);
    }
    case 'part':
      return checkPart(await subjectOf(task), task);
    case 'watch': {
      const [subject, soFar] = [await subjectOf(task), readHistory(task.source)];
      return firstViolation(subject, soFar, {
        deadline: Infinity,
        processorMs: task.ms,
        memoryBytes: task.memoryBytes,
      });
    }
    case 'map': {
      const limits = { seconds: task.ms / 1000, now: processorTime, memoryBytes: task.memoryBytes };
      return registerMap(historyWith(task.history), limits, task.known);
    }
  }
}

async function subjectOf({ workloadFile, workloadName, ...others }: NamedSubject): Promise<Subject> {
  const imported = (await import(pathToFileURL(workloadFile).href)) as { default: unknown };
  return { workload: workloadIn(imported.default, workloadName) as AnyWorkload, ...others };
}
