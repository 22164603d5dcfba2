import type {
  Anomaly,
  CheckContext,
  Checker,
  Disturbance,
  History,
  Operation,
  Operations,
  Verdict,
} from 'knossos-js';
import {
  anomaly,
  atTime,
  count,
  defineChecker,
  duration,
  examplesOf,
  extentsByKind,
  firstWhere,
  forms,
  isCloseTo,
  verdictFrom,
  type Form,
  type Occasion,
} from 'knossos-js/authoring';
import { idleWorkers } from './idle-workers.ts';
import { bindingCancelOf, lifecyclesOf, successOf, type JobLifecycle } from './lifecycles.ts';
import { lateStartsIn } from './withdrawals.ts';

/**
 * The guarantees of a job queue. They are options of the `jobs` workload, and are documented there. Durations are in
 * ms.
 */
export interface JobPromises {
  readonly order: 'none' | 'fifo' | 'strict';
  readonly repeats: 'after-faults' | 'any';
  readonly lease: number;
  readonly backoff: number;
  readonly within: number;
}

export const DEFAULT_PROMISES: JobPromises = {
  order: 'none',
  repeats: 'after-faults',
  lease: 2000,
  backoff: 0,
  within: 30_000,
};

const JOB: Form = {
  matches: (job) => typeof job === 'object' && job !== null && 'id' in job,
  description: 'a job with an id',
};

/**
 * Returns a checker that verifies that a job queue runs each job until one attempt succeeds, and that any other
 * attempts are permitted by its {@link JobPromises | guarantees}.
 *
 * `add` takes a list of jobs, while the key of `cancel` and `attempt` is the id of a job. A cancel returns true if the
 * job will no longer be delivered. An attempt is a request from a worker's handler to the recorder. All times therefore
 * come from one clock, and the handler was certainly running from the operation's call until its return. However, the
 * worker may have claimed the job long before the call.
 *
 * ```
 *   lost job               An acknowledged job has no successful attempt, and was neither cancelled nor replaced.
 *   refused job ran        A job has an attempt although its add failed.
 *   overlapping attempts   An attempt started during another one, which cannot have lost the job.
 *   duplicated job         An attempt started after a successful one, which cannot have lost the job.
 *   reordered jobs         A job of a group started before an earlier one had succeeded.
 *   cancelled job ran      An attempt started that cannot have been handed out before the job was cancelled.
 *   replaced job ran       A job started although a job with the same key was added during its delay.
 *   early job              An attempt started before the job's delay or the backoff had passed.
 * ```
 *
 * A worker can lose a job because of a fault, or by stalling for the length of the lease, which a history cannot show.
 * If only a stall can explain an anomaly, the verdict is `unknown`. The check takes O(n log n + n·f) time for f faults
 * and n jobs with few attempts each.
 */
export function jobs<Ops extends Operations = Operations>(promises: Partial<JobPromises> = {}): Checker<Ops> {
  return defineChecker({
    name: 'jobs',
    operations: {
      add: { ...forms.WITHOUT_RESULT, input: forms.listOf(JOB) },
      cancel: { output: forms.BOOLEAN },
      attempt: { output: forms.exactly('done', 'failed') },
    },
    excusable: 'all',
    bytesPerOperation: 600,
    check: (history, context) =>
      new JobCheck(history, { ...DEFAULT_PROMISES, ...promises }, context).verdict(),
  });
}

/**
 * Maps each kind of anomaly to a phrase for the verdict's message. The phrase says what happened to the affected jobs.
 */
const EFFECTS = {
  'lost job': {
    effect: 'were acknowledged but never ran to completion',
    effectOnOne: 'was acknowledged but never ran to completion',
  },
  'refused job ran': 'ran although they had been refused',
  'overlapping attempts': 'ran twice at the same time',
  'duplicated job': 'ran again after they had succeeded',
  'reordered jobs': {
    effect: 'were overtaken by a later job in their group',
    effectOnOne: 'was overtaken by a later job in its group',
  },
  'cancelled job ran': 'started after they had been cancelled',
  'replaced job ran': 'started after they had been replaced',
  'early job': 'started too early',
};

const NS_PER_MS = 1e6;
/**
 * The tolerance for comparing times. Queues round times to milliseconds, and the clocks of machines differ slightly.
 */
const CLOCK_ERROR_MS = 10;
/**
 * A fault that ended up to this long before a job was added may still affect the job, because connections take time to
 * recover.
 */
const AFTEREFFECT_MS = 1000;
/** How long it may take until the queue has durably recorded that a job was added, or that an attempt has ended. */
const RECORDING_MS = 1500;
/**
 * A fault explains any number of repeated jobs that ran during it, or within these margins of it. Of the other jobs, it
 * explains only a few. More is both this count and this fraction.
 */
const IN_BULK = { beforeMs: 300, afterMs: 1000, jobs: 5, share: 0.3 };

/** A job that succeeds this many times without a fault in between is taken to repeat endlessly. */
const ENDLESS = 3;

/**
 * A worker may claim a job just before it is canceled or replaced, and start it a little later. The start is suspicious
 * if the same worker had completed a newer job at least this many milliseconds earlier. A cancel gets more leeway,
 * because cancels are tested by default, even with workers that fetch several jobs ahead.
 */
const OVERTAKEN_MS = { cancel: 2000, replacement: 250 };

class JobCheck {
  readonly #promises: JobPromises;
  readonly #lifecycles: readonly JobLifecycle[];
  readonly #faults: readonly Disturbance[];
  readonly #healedAt: number;
  /**
   * The nodes that are known to be only workers, because they ran jobs and no client connected to them. Any other node
   * may be part of the queue's store.
   */
  readonly #workers = new Set<string | undefined>();
  readonly #nodes: ReadonlySet<string | undefined>;
  readonly #anomalies: Anomaly[] = [];
  /**
   * Suspected anomalies that do not count as violations, because a worker may have stalled until its lease expired. No
   * other explanation was found for them.
   */
  readonly #doubts: Anomaly[] = [];
  /**
   * The number of jobs that were lost, duplicated, overlapping or reordered, whether or not the queue's guarantees
   * allow it.
   */
  readonly #seen = { lost: 0, duplicated: 0, overlapping: 0, reordered: 0 };
  /** The jobs that ran again after they had succeeded, but for which a fault was close enough. */
  readonly #excused = new Map<JobLifecycle, Anomaly>();
  /** Whether jobs have not run that a wrong clock may have postponed. */
  #isPostponed = false;

  constructor(
    history: History,
    promises: JobPromises,
    { faults = [], healedAt = -Infinity, nodes }: CheckContext,
  ) {
    this.#promises = promises;
    this.#lifecycles = lifecyclesOf(history);
    this.#faults = faults;
    this.#healedAt = healedAt;
    this.#nodes = new Set(nodes ?? history.nodes);
    for (const { attempts } of this.#lifecycles) for (const { node } of attempts) this.#workers.add(node);
    for (const { add } of this.#lifecycles) this.#workers.delete(add.node);
  }

  verdict(): Verdict {
    const lifecycles = this.#lifecycles;
    for (const lifecycle of lifecycles) {
      this.#checkRefusal(lifecycle);
      this.#checkRepetitions(lifecycle);
      this.#checkStarts(lifecycle);
    }
    if (this.#promises.order !== 'none')
      for (const [group, members] of Map.groupBy(lifecycles, (lifecycle) => lifecycle.group))
        if (group !== undefined) this.#checkOrder(members);
    const lateStart = this.#checkWithdrawals();
    const reason = this.#checkLosses() ?? lateStart;
    this.#checkBulk();
    for (const lifecycle of this.#excused.keys()) this.#checkEndlessRepetition(lifecycle);
    const [doubt] = this.#doubts;
    const idle = this.#checkWorkers();
    const others = new Set(this.#doubts.map(({ key }) => key)).size - 1;
    return verdictFrom('jobs', {
      anomalies: examplesOf(this.#anomalies),
      reason: doubt
        ? `${doubt.explanation} No fault explains this${others > 0 ? `, or what happened to ${count(others, 'other job')}` : ''}, but it could also happen if a worker stalled ` +
          `for the whole lease of ${duration(this.#promises.lease * NS_PER_MS)}. Repeat the test ` +
          'with a lower rate, or state the queue’s real lease with --with lease=MS. If the queue may repeat jobs at any time, add --with repeats=any'
        : (idle ?? reason),
      // A wrong clock explains why jobs have not run.
      isSuspicious: !(this.#isPostponed && doubt === undefined && idle === undefined),
      extents: extentsByKind(this.#anomalies, lifecycles.length, 'jobs', EFFECTS),
      facts: { jobs: lifecycles.length, ...this.#seen },
    });
  }

  #checkRefusal({ id, add, attempts: [first] }: JobLifecycle): void {
    if (add.outcome === 'fail' && first)
      this.#anomalies.push(
        anomalyOf(
          'refused job ran',
          id,
          [add],
          first,
          `${started(first)}, although the queue had refused to add it.`,
        ),
      );
  }

  /**
   * Looks for overlapping and duplicated attempts. An attempt whose connection broke may have ended at any time, so it
   * never conflicts with a later attempt.
   */
  #checkRepetitions(lifecycle: JobLifecycle): void {
    const { id, add, attempts } = lifecycle;
    const found = new Set<'overlapping' | 'duplicated'>();
    let isReported = this.#promises.repeats === 'any';
    for (const [i, later] of attempts.entries()) {
      const before = attempts.slice(0, i);
      const running = before.find((one) => one.outcome === 'ok' && one.return > later.call);
      const succeeded = before.find((one) => one.output === 'done' && one.return < later.call);
      const earlier = running ?? succeeded;
      if (earlier === undefined) continue;
      if (running) found.add('overlapping');
      if (succeeded) found.add('duplicated');
      if (isReported) continue;
      const explanation = running
        ? `${started(later)}, while ${workerOf(earlier)} was still running it.`
        : `${started(later)}, although ${workerOf(earlier)} had finished it${atTime(earlier.returnTime)}.`;
      const kind = running ? 'overlapping attempts' : 'duplicated job';
      // A job is repeated if its addition was repeated, or if the queue did not learn the outcome of an attempt.
      const occasions = [add, ...before].map(({ callTime, returnTime }) => ({
        from: callTime,
        to: Math.min(later.callTime, returnTime + RECORDING_MS * NS_PER_MS),
      }));
      isReported = this.#reportUnlessLost(
        anomalyOf(kind, id, [add, earlier], later, explanation),
        lifecycle,
        later,
        (fault) => this.#mayTakeJob(fault, before, later),
        occasions,
      );
    }
    for (const what of found) this.#seen[what]++;
  }

  /**
   * A fault explains why the queue has missed the end of an attempt. It does not explain a job that goes on to succeed
   * repeatedly, for longer than a lease, while no fault is active.
   */
  #checkEndlessRepetition({ id, add, attempts }: JobLifecycle): void {
    const successes = attempts.filter(({ output }) => output === 'done').slice(-ENDLESS);
    if (successes.length < ENDLESS) return;
    const [first, last] = [successes[0], successes.at(-1)] as [Operation, Operation];
    const span = last.callTime - first.callTime;
    const since = first.callTime - IN_BULK.afterMs * NS_PER_MS;
    if (span < this.#promises.lease * NS_PER_MS) return;
    if (this.#faults.some(({ from, to }) => from <= last.callTime && to >= since)) return;
    const explanation = `${started(last)}, although it had succeeded ${ENDLESS - 1} times in the ${duration(span)} before.`;
    this.#doubts.push(anomalyOf('duplicated job', id, [add, first], last, explanation));
  }

  /**
   * Returns whether a fault could have made a worker lose its claim on the job, which would justify running the job
   * again in the `later` attempt. A fault qualifies if it hit the queue's store or any worker that held the job.
   *
   * The worker of the later attempt counts too, because it may have claimed the job first and then been delayed by the
   * fault. A clock fault on that worker does not qualify, however, because a wrong clock causes no delay and does not
   * entitle it to claim another worker's job.
   */
  #mayTakeJob({ nodes, isClock }: Disturbance, before: readonly Operation[], later: Operation): boolean {
    const holders = (isClock ? before : [...before, later]).map(({ node }) => node);
    if (nodes === undefined || holders.some((node) => !this.#nodes.has(node))) return true;
    return nodes.some((node) => holders.includes(node) || !this.#workers.has(node));
  }

  /**
   * Reports an anomaly in an attempt to run a job, unless the attempt is justified. It is justified if a fault or an
   * expired lease may have taken the job away from an earlier worker before the attempt started. Even then, it prevents
   * a pass unless such a fault was close to one of the `occasions`. Returns true if the anomaly was reported as a
   * violation.
   */
  #reportUnlessLost(
    found: Anomaly,
    lifecycle: JobLifecycle,
    { callTime }: Operation,
    isCause: (fault: Disturbance) => boolean,
    occasions: readonly Occasion[] = [{ from: lifecycle.add.callTime, to: callTime }],
  ): boolean {
    if (
      !this.#mayHaveExpired(lifecycle, callTime) &&
      !this.#faultsDuring(lifecycle, callTime).some(isCause)
    ) {
      this.#anomalies.push(found);
      return true;
    }
    const isExplained = this.#faults.some(
      (fault) => occasions.some((occasion) => isCloseTo(fault, occasion)) && isCause(fault),
    );
    if (!isExplained) this.#doubts.push(found);
    else if (found.kind === 'duplicated job' && !this.#excused.has(lifecycle))
      this.#excused.set(lifecycle, found);
    return false;
  }

  /** Withdraws the excuse for repeated jobs if repetition is common even among the jobs that no fault hit directly. */
  #checkBulk(): void {
    if (this.#excused.size < IN_BULK.jobs) return;
    const faults = this.#faults.map((fault) => ({ ...fault, aftermath: IN_BULK.afterMs * NS_PER_MS }));
    const spared = this.#lifecycles.filter((lifecycle) => {
      const success = successOf(lifecycle);
      if (success === undefined) return false;
      const occasion = {
        from: lifecycle.add.callTime,
        to: success.returnTime + IN_BULK.beforeMs * NS_PER_MS,
      };
      return !faults.some((fault) => isCloseTo(fault, occasion));
    });
    const repeated = spared.flatMap((lifecycle) => this.#excused.get(lifecycle) ?? []);
    if (repeated.length < Math.max(IN_BULK.jobs, IN_BULK.share * spared.length)) return;
    for (const found of repeated) this.#doubts.push(found);
  }

  /** Returns the reason why the history cannot pass if a worker has stopped taking jobs. */
  #checkWorkers(): string | undefined {
    const attempts = this.#lifecycles.flatMap((job) => job.attempts).toSorted((a, b) => a.call - b.call);
    const idle = idleWorkers(attempts, this.#nodes, this.#healedAt, this.#faults);
    const last = attempts.findLast(({ node }) => node === idle[0]);
    if (idle.length === 0 || last === undefined) return undefined;
    const since = attempts.filter(({ call }) => call > last.call).length;
    return `${idle[0]} started its last job${atTime(last.callTime)}, and took none of the ${since} after that, although all faults were healed; look at its output to see whether it has given up, or raise --rate if it gets jobs only while the other workers are busy`;
  }

  /**
   * Returns whether a lease on the job could have expired by `time`. The earliest that a lease can begin is when the
   * job is added.
   */
  #mayHaveExpired({ add }: JobLifecycle, time: number): boolean {
    return time >= add.callTime + (this.#promises.lease - CLOCK_ERROR_MS) * NS_PER_MS;
  }

  /**
   * Returns the faults that may have affected the job, because they were active at some point in a time window. The
   * window begins shortly before the job was added, and ends at `until`.
   */
  #faultsDuring({ add }: JobLifecycle, until: number): Disturbance[] {
    return this.#faults.filter(
      ({ from, to }) => from <= until && to >= add.callTime - AFTEREFFECT_MS * NS_PER_MS,
    );
  }

  #checkStarts(lifecycle: JobLifecycle): void {
    const { id, add, attempts } = lifecycle;
    const cancel = bindingCancelOf(lifecycle);
    for (const attempt of attempts) {
      const due = this.#dueAfter(lifecycle, attempt, attempt.callTime);
      if (due) {
        const explanation = `${started(attempt)}, although ${due.why}.`;
        (due.isDoubtful ? this.#doubts : this.#anomalies).push(
          anomalyOf('early job', id, [add, due.cause], attempt, explanation),
        );
        if (!due.isDoubtful) return;
      }
      const waiting = cancel && this.#dueAfter(lifecycle, attempt, cancel.returnTime);
      if (cancel && waiting) {
        const explanation = `${started(attempt)}, although it had been cancelled${atTime(cancel.returnTime)}. No worker ${waiting.isDoubtful ? 'should' : 'could'} have taken it before then, because ${waiting.why}.`;
        (waiting.isDoubtful ? this.#doubts : this.#anomalies).push(
          anomalyOf('cancelled job ran', id, [add, waiting.cause, cancel], attempt, explanation),
        );
        if (!waiting.isDoubtful) return;
      }
    }
  }

  /**
   * Returns the reason why the given attempt to run a job was not yet allowed to start at `time`, such as the job's
   * delay or a retry backoff. Returns `undefined` if it was allowed to start. The reason is doubtful if a lease may have
   * expired, although no fault gives a reason for that.
   */
  #dueAfter(
    lifecycle: JobLifecycle,
    attempt: Operation,
    time: number,
  ): { cause: Operation; why: string; isDoubtful?: boolean } | undefined {
    const { add, delay = 0, attempts } = lifecycle;
    const { repeats, backoff } = this.#promises;
    const isBefore = (since: number, ms: number): boolean =>
      time < since + Math.max(0, ms - CLOCK_ERROR_MS) * NS_PER_MS;
    if (
      // The delay of a job with a key serves only to keep it waiting, and a client may omit it.
      lifecycle.key === undefined &&
      isBefore(add.callTime, delay) &&
      !this.#faultsDuring(lifecycle, attempt.callTime).some(({ isClock }) => isClock)
    )
      return {
        cause: add,
        why: `it was added${atTime(add.callTime)} with a delay of ${duration(delay * NS_PER_MS)}`,
      };

    const failed = attempts.findLast((one) => one.output === 'failed' && one.return < attempt.call);
    if (failed === undefined || !isBefore(failed.returnTime, backoff)) return undefined;
    if (repeats === 'any' || this.#faultsDuring(lifecycle, time).length > 0) return undefined;
    const wait = backoff > 0 ? `, and a retry waits for ${duration(backoff * NS_PER_MS)}` : '';
    return {
      cause: failed,
      why: `its previous attempt failed${atTime(failed.returnTime)}${wait}`,
      isDoubtful: this.#mayHaveExpired(lifecycle, time),
    };
  }

  /**
   * Looks for jobs that started after they were canceled or replaced. This is a violation if the job was replaced during
   * its delay. Otherwise, a worker may have claimed the job in time, so a start that is suspiciously late only prevents
   * a pass. In that case, this method returns the reason.
   */
  #checkWithdrawals(): string | undefined {
    const dueTimeOf = ({ add, delay = 0 }: JobLifecycle): number =>
      add.callTime + Math.max(0, delay - CLOCK_ERROR_MS) * NS_PER_MS;
    const delaysKeyedJobs = this.#lifecycles.every(
      (job) => job.key === undefined || job.attempts.every(({ callTime }) => callTime >= dueTimeOf(job)),
    );
    let reason: string | undefined;
    for (const { lifecycle, withdrawal, attempt, overtaker } of lateStartsIn(this.#lifecycles)) {
      const { id, add, delay = 0 } = lifecycle;
      const faults = this.#faultsDuring(lifecycle, attempt.callTime);
      const isCancel = withdrawal.f === 'cancel';
      const what = `${started(attempt)}, although it had been ${isCancel ? 'cancelled' : `replaced by ${withdrawal.key}`}${atTime(withdrawal.returnTime)}`;
      const wasWaiting =
        withdrawal.returnTime < dueTimeOf(lifecycle) && !faults.some(({ isClock }) => isClock);
      if (!isCancel && wasWaiting && delaysKeyedJobs) {
        const explanation = `${what}. No worker could have taken it before then, because it was added${atTime(add.callTime)} with a delay of ${duration(delay * NS_PER_MS)}.`;
        this.#anomalies.push(anomalyOf('replaced job ran', id, [add, withdrawal], attempt, explanation));
      }
      const leewayNs = OVERTAKEN_MS[isCancel ? 'cancel' : 'replacement'] * NS_PER_MS;
      if (overtaker && attempt.callTime > overtaker.returnTime + leewayNs && faults.length === 0)
        reason ??= `${what}, and the same worker had completed the newer job ${overtaker.key}${atTime(overtaker.returnTime)}. No fault explains this, but it could also happen if the worker fetches jobs long before it starts them. In that case, repeat the test with --with ${isCancel ? 'cancel' : 'keyed'}=0`;
    }
    return reason;
  }

  /**
   * Checks that the jobs of one group ran in order. For each job, it is enough to look at the jobs that were added
   * after it, and to check the one that started first. If that job did not start too early, neither did the others.
   */
  #checkOrder(members: readonly JobLifecycle[]): void {
    const startOf = (lifecycle: JobLifecycle | undefined): number => lifecycle?.attempts[0]?.call ?? Infinity;
    const earlierOf = (a: JobLifecycle | undefined, b: JobLifecycle | undefined): JobLifecycle | undefined =>
      startOf(a) <= startOf(b) ? a : b;
    /** `firstFrom[i]` is the job that started first among the members from index `i` onward. */
    const firstFrom: (JobLifecycle | undefined)[] = Array.from({ length: members.length + 1 });
    for (let i = members.length - 1; i >= 0; i--) firstFrom[i] = earlierOf(members[i], firstFrom[i + 1]);

    for (const [i, lifecycle] of members.entries()) {
      const { id, add, group } = lifecycle;
      let next =
        firstFrom[firstWhere(i, members.length, (j) => (members[j] as JobLifecycle).add.call > add.return)];
      for (let j = i + 1; members[j]?.add === add; j++) next = earlierOf(next, members[j]);
      const success = successOf(lifecycle);
      const start = next?.attempts[0];
      if (!next || !start || !success || success.return < start.call) continue;
      this.#seen.reordered++;
      const when = next.add === add ? 'earlier in the same batch' : 'earlier';
      const explanation = `${started(start)}, although job ${id} of the same group (${group}) was added ${when} and ${success.call > start.call ? `did not start until later,${atTime(success.callTime)}` : `did not finish until later,${atTime(success.returnTime)}`}.`;
      const found = anomalyOf('reordered jobs', id, [add, next.add, success], start, explanation);
      if (this.#promises.order === 'strict') this.#anomalies.push(found);
      else this.#reportUnlessLost(found, lifecycle, start, () => true);
    }
  }

  /**
   * Looks for lost jobs. An unfinished job counts as lost if the queue accepted another job long after the unfinished
   * one was due. There are two exceptions. If the queue was still finishing old jobs at that time, it may merely be
   * slow. And after a clock fault, a missing job is not a violation, because the wrong clock may have scheduled the
   * job, or the queue's own search for abandoned jobs, for the distant future.
   *
   * If the history cannot pass even though no job is known to be lost, this method returns the reason.
   */
  #checkLosses(): string | undefined {
    const lifecycles = this.#lifecycles;
    const unfinished = unfinishedOf(lifecycles);
    if (unfinished.length > 0 && lifecycles.every(({ attempts }) => attempts.length === 0)) return NO_ATTEMPT;
    const withinNs = this.#promises.within * NS_PER_MS;
    const last = lifecycles.findLast(({ add }) => add.outcome === 'ok')?.add;
    const now = last?.callTime ?? -Infinity;
    const isOld = ({ add }: JobLifecycle): boolean => add.callTime < this.#healedAt;
    const isBusy = lifecycles.some(
      (lifecycle) => isOld(lifecycle) && (successOf(lifecycle)?.returnTime ?? -Infinity) > now - withinNs / 2,
    );
    const hadWrongClock = this.#faults.some(({ isClock }) => isClock);
    let [waiting, postponed] = [0, 0];
    for (const lifecycle of unfinished) {
      const { id, key, add, delay = 0, attempts } = lifecycle;
      const waited = now - Math.max(this.#healedAt, add.returnTime + delay * NS_PER_MS);
      const isOverdue = waited >= withinNs;
      if (!isOverdue && !isOld(lifecycle)) continue;
      if (hadWrongClock) postponed++;
      else if (!last || !isOverdue || isBusy) waiting++;
      else {
        this.#seen.lost++;
        const fate =
          attempts.length === 0
            ? 'no worker started it'
            : `it did not succeed in ${count(attempts.length, 'attempt')} and was not retried`;
        const explanation = `The queue acknowledged ${id}${key === undefined ? '' : ` with the key ${key}`}${atTime(add.returnTime)}, but ${fate} in the ${duration(waited)} after it was due and all faults were healed.`;
        this.#anomalies.push({ ...anomaly('lost job', [add, ...attempts], explanation), key: id });
      }
    }
    this.#isPostponed = postponed > 0;
    if (postponed > 0)
      return (
        `${count(postponed, 'job')} had not run when the test ended, but a wrong clock may have ` +
        'postponed jobs; repeat the test without clock faults to see whether the queue loses any'
      );
    if (waiting === 0) return undefined;
    return `${count(waiting, 'job')} had not run when the test ended, but the queue may have needed more time; repeat the test with a lower rate, or allow more time with --with within=MS`;
  }
}

const NO_ATTEMPT =
  'no worker requested the URL of any job; look at the workers’ output, and check that they can connect to this machine, which simulated programs cannot';

/**
 * Returns the acknowledged jobs that have no successful attempt, except for jobs that may have been canceled or
 * replaced.
 */
function unfinishedOf(lifecycles: readonly JobLifecycle[]): JobLifecycle[] {
  /**
   * For each job key, considers the jobs with that key that ran successfully, and records the index of the last history
   * event at which one of their `add` operations returned. If another job with the same key began to be added before
   * that event, it may have been replaced.
   */
  const lastAdded = new Map<string | undefined, number>();
  for (const lifecycle of lifecycles)
    if (lifecycle.key !== undefined && successOf(lifecycle))
      lastAdded.set(lifecycle.key, Math.max(lastAdded.get(lifecycle.key) ?? -1, lifecycle.add.return));
  return lifecycles.filter(
    (lifecycle) =>
      lifecycle.add.outcome === 'ok' &&
      !successOf(lifecycle) &&
      (lastAdded.get(lifecycle.key) ?? -1) < lifecycle.add.call &&
      lifecycle.cancels.every(({ outcome, output }) => outcome === 'fail' || output === false),
  );
}

/** Builds an anomaly for one job. `impossible` is the attempt that should not have happened. */
function anomalyOf(
  kind: string,
  id: string,
  causes: readonly Operation[],
  impossible: Operation,
  explanation: string,
): Anomaly {
  return { ...anomaly(kind, [...causes, impossible], explanation), key: id, impossible: impossible.id };
}

const workerOf = ({ node }: Operation): string => node ?? 'a worker';

/** Describes the start of an attempt, as in `worker2 started j17 at 1.250 s`. */
const started = (attempt: Operation): string =>
  `${workerOf(attempt)} started ${attempt.key}${atTime(attempt.callTime)}`;
