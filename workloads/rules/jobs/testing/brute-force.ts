/**
 * Decides whether a correct job queue could have produced a small history without faults. It tries all orders of the
 * queue's internal steps.
 */
import type { History, Operation } from 'knossos-js';
import type { JobPromises } from '../jobs.ts';
import type { RecordedJob } from '../lifecycles.ts';

interface StoredJob extends RecordedJob {
  readonly status: 'waiting' | 'held' | 'gone';
  /**
   * For a waiting job, the time from which it may be handed out. For a held job, the time at which its lease ends. Both
   * are in milliseconds.
   */
  readonly due: number;
  /** The id of the attempt that currently holds the job. */
  readonly holder?: number;
  /** Whether the job was cancelled or replaced while it was held, which makes the current attempt its last. */
  readonly isLast?: boolean;
  /** Whether the job has been handed out. A newer job with the same key need not replace it then. */
  readonly hasRun?: boolean;
  /** Whether the job has replaced another job. If so, it must run even if it was never acknowledged. */
  readonly isReplacement?: boolean;
}

interface State {
  /** The jobs, in the order in which they were added. */
  readonly jobs: readonly StoredJob[];
  /**
   * The ids of the operations that the queue has already processed. An add or a cancel is listed once it has taken
   * effect, and an attempt once its job has been handed out.
   */
  readonly applied: readonly number[];
}

/**
 * Returns whether some order of the queue's internal steps explains the history and leaves no acknowledged job
 * unfinished. The search takes exponential time. The internal steps are:
 *
 * - An add or a cancel takes effect.
 * - A job is handed out for an attempt, at any time before the attempt starts.
 * - The result of an attempt is stored, at any time after the attempt ends.
 * - A lease expires.
 */
export function isExplained(history: History, { order, repeats, lease, backoff }: JobPromises): boolean {
  const operations = [...history];
  const events = operations
    .flatMap((operation) => [
      { operation, isCall: true, index: operation.call, ms: operation.callTime / 1e6 },
      { operation, isCall: false, index: operation.return, ms: operation.returnTime / 1e6 },
    ])
    .filter(({ index }) => index !== Infinity)
    .toSorted((a, b) => a.index - b.index);
  const acknowledged = new Set(
    operations.flatMap((one) => (one.f === 'add' && one.outcome === 'ok' ? idsOf(one) : [])),
  );
  const tried = new Set<string>();

  /**
   * Yields the states that one internal step can produce between two events of the history. Each step is assumed to
   * happen at the most favorable time.
   */
  function* steps({ jobs, applied }: State, position: number): Generator<State> {
    const [earliest, latest] = [events[position - 1]?.ms ?? 0, events[position]?.ms ?? Infinity];
    const next = events[position]?.index ?? Infinity;
    const change = (job: StoredJob, to: Partial<StoredJob>): StoredJob[] =>
      jobs.map((one) => (one === job ? { ...one, ...to } : one));
    const withdraw = (job: StoredJob): StoredJob =>
      job.status === 'held' ? { ...job, isLast: true } : { ...job, status: 'gone' };
    const release = (job: StoredJob, due: number): StoredJob[] =>
      change(job, { status: job.isLast ? 'gone' : 'waiting', due, holder: undefined });

    for (const operation of operations) {
      const { id, f, key, input, output, outcome, call } = operation;
      if (applied.includes(id) || outcome === 'fail') continue;
      const after = (changed: readonly StoredJob[]): State => ({
        jobs: changed,
        applied: [...applied, id].toSorted((a, b) => a - b),
      });
      if (f === 'add' && call < next) {
        const added = (input as RecordedJob[]).map((job): StoredJob => ({
          ...job,
          status: 'waiting',
          due: earliest + (job.delay ?? 0),
        }));
        const isReplaced = (old: StoredJob): boolean => old.key !== undefined && old.key === added[0]?.key;
        yield after([...jobs, ...added]);
        const choices = jobs
          .filter(isReplaced)
          .reduce<readonly StoredJob[][]>(
            (all, old) => [...all.map((some) => [...some, old]), ...(old.hasRun ? all : [])],
            [[]],
          );
        for (const replaced of choices)
          if (replaced.length > 0)
            yield after([
              ...jobs.map((old) => (replaced.includes(old) ? withdraw(old) : old)),
              ...added.map((job) => ({ ...job, isReplacement: true })),
            ]);
      } else if (f === 'cancel' && call < next) {
        yield after(jobs.map((job) => (job.id === key && output !== false ? withdraw(job) : job)));
      } else if (f === 'attempt') {
        const job = jobs.find((one) => one.id === key);
        const first = jobs.find((one) => one.group === job?.group && one.status !== 'gone');
        const mustWait = order !== 'none' && job?.group !== undefined && first !== job;
        if (job?.status === 'waiting' && job.due <= latest && !mustWait)
          yield after(
            change(job, {
              status: 'held',
              hasRun: true,
              holder: id,
              due: Math.max(earliest, job.due) + lease,
            }),
          );
      }
    }
    for (const job of jobs) {
      const attempt = operations[job.holder ?? -1];
      if (job.status !== 'held' || attempt === undefined) continue;
      if (repeats === 'any' || (job.due <= latest && latest < Infinity))
        yield { applied, jobs: release(job, repeats === 'any' ? earliest : job.due) };
      if (attempt.outcome === 'info' && attempt.call < next)
        yield { applied, jobs: release(job, earliest + backoff) };
      if (attempt.return < next)
        yield {
          applied,
          jobs:
            attempt.output === 'done' ? change(job, { status: 'gone' }) : release(job, earliest + backoff),
        };
    }
  }

  function search(state: State, position: number): boolean {
    const now = events[position - 1]?.ms ?? 0;
    const jobs = state.jobs.map(({ id, status, due, holder, isLast, isReplacement }) =>
      status === 'gone' ? id : [id, status, Math.max(due, now), holder, isLast, isReplacement].join(),
    );
    const name = `${position} ${state.applied.join()} ${jobs.join(' ')}`;
    if (tried.has(name)) return false;
    tried.add(name);
    const event = events[position];
    if (event === undefined) {
      if (
        state.jobs.every(
          ({ id, status, isReplacement }) => status === 'gone' || !(isReplacement || acknowledged.has(id)),
        )
      )
        return true;
    } else {
      const { operation, isCall } = event;
      const needsEffect = operation.f === 'attempt' ? isCall : !isCall && operation.outcome === 'ok';
      if ((!needsEffect || state.applied.includes(operation.id)) && search(state, position + 1)) return true;
    }
    return steps(state, position).some((next) => search(next, position));
  }

  return search({ jobs: [], applied: [] }, 0);
}

const idsOf = ({ input }: Operation): string[] => (input as RecordedJob[]).map(({ id }) => id);
