import type { Key } from 'knossos-js';
import { AFTERMATH_NS } from 'knossos-js/authoring';
import type { Random } from '../harness/random.ts';
import type {
  CallbackAnswer,
  Invocation,
  Observation,
  OperationGenerator,
  RequiredEvent,
  Turn,
  Workload,
} from '../harness/workload.ts';
import { DEFAULT_PROMISES, jobs } from './rules/jobs/jobs.ts';
import {
  bindingCancelOf,
  lifecyclesOf,
  successOf,
  type AttemptResult,
  type JobLifecycle,
  type RecordedJob,
} from './rules/jobs/lifecycles.ts';
import { milliseconds, numberFrom, oneOf, wholeNumber } from './shared/options.ts';

/**
 * A job to add to the queue. Each of `delay`, `key` and `group` is set only if the corresponding workload option is
 * enabled. A job that has a `group` has neither of the others.
 */
export interface Job extends RecordedJob {
  /**
   * The job's payload. To run the job, a worker requests this URL and waits for the response. The attempt fails unless
   * the status is 200.
   */
  readonly url: string;
}

/** The operations of the `jobs` workload, which are explained in docs/how-to/a-job-queue.md. */
export type JobsOps = {
  /**
   * Adds one or more jobs, in a single request if the queue supports that. A job with a `key` is always added on its
   * own.
   */
  add: { in: readonly Job[]; out: void };
  /**
   * Cancels the job whose id is the operation's key. Returns true if the queue will no longer deliver the job,
   * including when it cannot find the job. Returns false if the queue refuses to cancel it, for example because it is
   * running.
   */
  cancel: { in: void; out: boolean };
  /**
   * An attempt to run a job. Labrys records this operation when a worker requests the job's URL, so clients do not
   * implement it. The input is the number of the attempt, starting at 1.
   */
  attempt: { in: number; out: AttemptResult };
};

export interface JobsOptions {
  /** The maximum number of jobs in one `add`. */
  readonly batch: number;
  /**
   * Whether the jobs of a batch keep their order within a group. If false, a job that belongs to a group is always
   * added on its own.
   */
  readonly batchOrder: boolean;
  /** The maximum delay of a job, in ms. If it is 0, no job is delayed. */
  readonly delay: number;
  /** The fraction of `add` operations whose job has a key. */
  readonly keyed: number;
  /**
   * The fraction of operations that cancel a job. Jobs are canceled only if `delay` or `fail` is set, because an
   * ineffective cancel could not be detected otherwise.
   */
  readonly cancel: number;
  /** The fraction of first attempts that fail. If it is above 0, the queue must retry failed jobs. */
  readonly fail: number;
  /** The maximum duration of an attempt, in ms. */
  readonly work: number;
  /**
   * `fifo`: the jobs of a group run in order unless there is a fault. `strict`: they always run in order, even if
   * attempts fail.
   */
  readonly order: 'none' | 'fifo' | 'strict';
  /**
   * `after-faults`: a job is redelivered only if its attempt failed or its worker lost it. `any`: a job may be
   * redelivered at any time.
   */
  readonly repeats: 'after-faults' | 'any';
  /** The minimum time before the queue takes a job away from an unresponsive worker, in ms. */
  readonly lease: number;
  /** The minimum time between a failed attempt and its retry, in ms. */
  readonly backoff: number;
  /** How soon every job must have run once all faults are healed, in ms. */
  readonly within: number;
}

/** The names of all job groups, for queues that have to declare their groups in advance. */
export const GROUPS: readonly string[] = ['g0', 'g1', 'g2', 'g3'];

const workload: Workload<JobsOps, JobsOptions> = {
  name: 'jobs',
  about: 'adds and cancels jobs that workers run; none may be lost, repeated, reordered or run early',
  defaults: {
    ...DEFAULT_PROMISES,
    batch: 4,
    batchOrder: true,
    delay: 0,
    keyed: 0,
    cancel: 0.2,
    fail: 0,
    work: 1000,
  },
  allowedValues: {
    order: oneOf('none', 'fifo', 'strict'),
    repeats: oneOf('after-faults', 'any'),
    lease: milliseconds(),
    backoff: milliseconds(),
    within: milliseconds(1000),
    batch: wholeNumber(1, 100),
    delay: milliseconds(),
    keyed: numberFrom({ below: 1 }),
    cancel: numberFrom({ below: 1 }),
    fail: numberFrom(),
    work: milliseconds(),
  },
  reads: ['attempt'],
  optional: ['cancel'],
  callbacks: {
    f: 'attempt',
    withdrawnBy: 'cancel',
    withUrls: (f, input, urlOf) =>
      f === 'add' ? (input as readonly RecordedJob[]).map((job) => ({ ...job, url: urlOf(job.id) })) : input,
  },
  pace: () => ({ rate: 40, deadlineMs: 3000, clients: 5 }),
  main: (options) => new Producer(options),
  final: (options, _, main) => new Drain(options, main instanceof Producer ? main : new Producer(options)),
  finalWaitMs: (options) => longestDrainMs(options),
  checkers: (options) => [jobs(options)],
  sometimes: (options) => ({
    'a job succeeded': someJob((lifecycle) => successOf(lifecycle) !== undefined),
    ...(options.delay > 0 && {
      'a job with a delay started': someJob(
        ({ delay, attempts }) => delay !== undefined && attempts.length > 0,
      ),
    }),
    ...(options.keyed > 0 && { 'a job was replaced by another one with the same key': someJobReplaced }),
    ...(options.order !== 'none' && { 'two jobs were added to the same group': twoJobsOfOneGroup }),
    ...(options.fail > 0 && {
      'a failed job was retried': someJob(
        ({ attempts }) => attempts[0]?.output === 'failed' && attempts.length > 1,
      ),
    }),
    ...(hasCancels(options) && {
      'a job was cancelled before it had succeeded': someJob(
        (lifecycle) => bindingCancelOf(lifecycle) !== undefined && !successOf(lifecycle),
      ),
    }),
  }),
};

export default workload;

const hasCancels = ({ cancel, delay, fail }: JobsOptions): boolean => cancel > 0 && (delay > 0 || fail > 0);

function someJob(matches: (lifecycle: JobLifecycle) => boolean): RequiredEvent<JobsOps> {
  return (history) => lifecyclesOf(history).some(matches);
}

/** A job with a key that never runs must have been replaced, because the checker would otherwise report it as lost. */
const someJobReplaced: RequiredEvent<JobsOps> = Object.assign(
  someJob(({ key, add, attempts }) => key !== undefined && add.outcome === 'ok' && attempts.length === 0),
  {
    hint: 'Either the queue ignores keys, or its workers always started the first job too soon. With the option `delay`, some of these jobs have to wait.',
  },
);

const twoJobsOfOneGroup: RequiredEvent<JobsOps> = (history) => {
  const names = lifecyclesOf(history).flatMap(({ add, group }) => (add.outcome === 'ok' && group) || []);
  return new Set(names).size < names.length;
};

/**
 * The probabilities of three random choices: that an `add` contains several jobs (`batch`), that it adds to a group
 * (`group`), and that a job without a group is delayed (`delay`).
 */
const SHARES = { batch: 0.25, group: 0.2, delay: 0.3 };
/**
 * The probability that an attempt to run a job is long, which means that it may take up to the time specified by the
 * option `work`. Jobs in a group never have long attempts. Most attempts are short so that queues are often empty and
 * workers compete for each job.
 */
const LONG_ATTEMPTS = 0.2;
const SHORT_ATTEMPT_MS = 20;
/**
 * How many recently active jobs are candidates for cancellation. A `cancel` picks either the most recent candidate or a
 * random candidate.
 */
const RECENT = 10;
/** If jobs may fail and their order is strict, this many are made to fail while another job of their group waits. */
const FORCED_FAILURES = 2;

const numberOf = ({ id }: RecordedJob): number => Number(id.slice(1));

interface JobState extends RecordedJob {
  /** Whether the job is a probe, that is, a job added during the final phase. */
  readonly isProbe: boolean;
  attempts: number;
  mayBeCancelled: boolean;
  /** Whether an attempt is running that is going to fail. */
  isFailing?: boolean;
  /** Whether this job has succeeded, or may have been replaced by another job that has succeeded. */
  isDone: boolean;
  /**
   * A new job can replace another job with the same key. This list holds the job that may have been replaced by this
   * job. It is empty if no other job has the same key, or if the other job was certainly added after this job.
   */
  readonly mayReplace: JobState[];
}

/**
 * Generates the main phase, which adds and cancels jobs and responds to the workers' attempts.
 *
 * Bugs tend to appear when a request races with a change in a job's state. A cancel therefore prefers the job that was
 * most recently added, started or finished, and a key is reused immediately. Each key is used only twice, because a
 * third job would hide the loss of the second.
 */
class Producer implements OperationGenerator<JobsOps> {
  /** The jobs that have been acknowledged but have yet to succeed. */
  readonly unfinished = new Set<JobState>();
  /** The number of jobs from the main phase that have succeeded. */
  finished = 0;
  /** The workers that have run a job, each with whether it has run one that was added in the final phase. */
  readonly workers = new Map<string, boolean>();
  /** Records whether any finished job has run again, separately for the jobs of the main phase and for the probes. */
  readonly repeated = { job: false, probe: false };
  /** The highest number of a probe that has succeeded. */
  lastFinishedProbe = -1;
  /** The id of the probe whose attempts take as long as the option `work` allows. */
  longProbe: Key | undefined;
  /** The time of the first operation, in ms. */
  began: number | undefined;
  readonly #options: JobsOptions;
  readonly #jobs = new Map<Key | undefined, JobState>();
  /** Maps the key of each pending `add` operation to the jobs that it is adding. */
  readonly #adding = new Map<Key | undefined, readonly JobState[]>();
  /** The acknowledged jobs that may be canceled, ordered so that the most recently active job comes last. */
  #recent: JobState[] = [];
  /**
   * The first job that was added with the current key, as long as there is no second job yet. The next job will be
   * assigned the same key, and may therefore replace the first.
   */
  #firstOfKey: JobState | undefined;
  #keys = 0;
  /** The number of acknowledged jobs in the first of the {@link GROUPS}. */
  #addedToFirstGroup = 0;
  /** Whether jobs are to be canceled, and no cancel has taken effect yet. */
  #needsCancel: boolean;
  #forcedFailures = 0;
  #nextNumber = 0;

  constructor(options: JobsOptions) {
    this.#options = options;
    this.#needsCancel = hasCancels(options);
  }

  next({ random, time }: Turn): Invocation<JobsOps> {
    this.began ??= time / 1e6;
    const { cancel, keyed, batch, batchOrder, order, delay } = this.#options;
    const occurs = (share: number): boolean => random.fraction() < share;
    const first = this.#firstOfKey;
    // A delayed job is replaced only after its own `add` has ended, so that the order of the two is certain.
    if (first && (first.delay === undefined || !this.#adding.has(first.id))) return this.#replace(first);
    // A run cannot pass unless a cancel has taken effect, so a short run must not leave that to chance.
    const waiting = this.#needsCancel && this.#recent.findLast((job) => job.delay && job.attempts === 0);
    if (waiting) return { f: 'cancel', key: waiting.id };
    if (hasCancels(this.#options) && this.#recent.length > 0 && occurs(cancel)) {
      // A queue that wrongly confirms the cancellation of a running job is exposed only if that attempt fails.
      const failing = this.#recent.findLast((job) => job.isFailing);
      if (failing && occurs(1 / 2)) return { f: 'cancel', key: failing.id };
      const { id } = occurs(2 / 3) ? (this.#recent.at(-1) as JobState) : random.pick(this.#recent);
      return { f: 'cancel', key: id };
    }
    if (!first && occurs(keyed)) {
      // Some of these jobs are delayed, so that they are certainly still waiting when they are replaced.
      const waits = delay > 0 && this.#keys++ % 3 === 0;
      const add = this.add([{ key: `k${this.#nextNumber}`, ...(waits && { delay }) }]);
      this.#firstOfKey = this.#jobs.get(add.key);
      return add;
    }
    const length = batch > 1 && occurs(SHARES.batch) ? 2 + random.below(batch - 1) : 1;
    const anyGroup = order !== 'none' && occurs(SHARES.group) ? random.pick(GROUPS) : undefined;
    // A run cannot pass unless two jobs have shared a group, so a short run must not leave that to chance.
    const group = order !== 'none' && this.#addedToFirstGroup < 2 ? GROUPS[0] : anyGroup;
    const draw = (): Omit<RecordedJob, 'id'> =>
      group ? { group } : delay > 0 && occurs(SHARES.delay) ? { delay: 1 + random.below(delay) } : {};
    return this.add(Array.from({ length: group && !batchOrder ? 1 : length }, draw));
  }

  /**
   * Returns an operation that adds new jobs with the given properties. The operation's key is the id of the first job.
   */
  add(properties: readonly Omit<RecordedJob, 'id'>[], isProbe = false): Invocation<JobsOps> {
    return this.#register(
      properties.map((job, i) => ({ id: `j${this.#nextNumber + i}`, ...job })),
      isProbe,
    );
  }

  replay(recorded: Invocation<JobsOps>): Invocation<JobsOps> {
    return recorded.f === 'add' ? this.#register(recorded.value, false) : recorded;
  }

  #register(value: readonly RecordedJob[], isProbe: boolean): Invocation<JobsOps> {
    this.#nextNumber = Math.max(this.#nextNumber, ...value.map((job) => numberOf(job) + 1));
    const states = value.map((job) => ({
      ...job,
      isProbe,
      attempts: 0,
      mayBeCancelled: false,
      isDone: false,
      mayReplace: [],
    }));
    for (const state of states) this.#jobs.set(state.id, state);
    const key = value[0]?.id;
    this.#adding.set(key, states);
    // The jobs have no URLs yet. URLs differ between runs, so they are added when the operation is passed to the client
    // and are not recorded.
    return { f: 'add', key, value: value as unknown as readonly Job[] };
  }

  #replace(first: JobState): Invocation<JobsOps> {
    this.#firstOfKey = undefined;
    const add = this.add([{ key: first.key }]);
    const second = this.#jobs.get(add.key) as JobState;
    second.mayReplace.push(first);
    if (this.#adding.has(first.id)) {
      first.mayReplace.push(second);
      second.isDone = first.isDone;
    }
    return add;
  }

  /**
   * Decides how long an attempt to run a job takes, and whether it fails. Jobs that were added in the final phase
   * (probes) finish immediately, except for the {@link longProbe}. A job in a group is made to fail only if the queue guarantees that the group's later
   * jobs will wait for it.
   */
  answer(key: Key, random: Random): CallbackAnswer | undefined {
    const job = this.#jobs.get(key);
    if (job === undefined) return undefined;
    const { fail, work, order, repeats } = this.#options;
    const mayFail = job.attempts++ === 0 && !job.isProbe && (job.group === undefined || order === 'strict');
    // Only the failure of a job that holds up others tests a strict order, so a short run must not leave that to chance.
    const mustFail = mayFail && fail > 0 && this.#forcedFailures < FORCED_FAILURES && this.#holdsUpGroup(job);
    if (mustFail) this.#forcedFailures++;
    const fails = mayFail && (random.fraction() < fail || mustFail);
    job.isFailing = fails;
    const isLong = job.group === undefined && random.fraction() < LONG_ATTEMPTS;
    const longestMs = isLong ? work : Math.min(work, SHORT_ATTEMPT_MS);
    const ms = key === this.longProbe ? work : job.isProbe ? 0 : random.fraction() * longestMs;
    const isRepeated = job.isDone && job.key === undefined && repeats !== 'any';
    const error = isRepeated ? 'a finished job ran again' : undefined;
    return { input: job.attempts, ms, output: fails ? 'failed' : 'done', fails, error };
  }

  observe({ f, type, key, value, node }: Observation<JobsOps>): void {
    const job = this.#jobs.get(key);
    if (job === undefined) return;
    if (node !== undefined) this.workers.set(node, job.isProbe || this.workers.get(node) === true);
    if (f === 'add' && type !== 'invoke') {
      if (type === 'ok') for (const added of this.#adding.get(key) ?? []) this.#onAdded(added);
      this.#adding.delete(key);
    } else if (f === 'cancel') {
      job.mayBeCancelled = false;
      this.#recent = this.#recent.filter((other) => other !== job);
      if (type === 'info' || value === true) this.unfinished.delete(job);
      if (value === true) this.#needsCancel = false;
    } else if (f === 'attempt') {
      this.#onEvent(job);
      if (type !== 'invoke') job.isFailing = false;
      if (type === 'invoke' && job.isDone && job.key === undefined)
        this.repeated[job.isProbe ? 'probe' : 'job'] = true;
      if (value === 'done') this.#onDone(job);
    }
  }

  /** Returns whether a job of the same group has been acknowledged, and has not been started. */
  #holdsUpGroup({ group }: JobState): boolean {
    return (
      group !== undefined &&
      this.unfinished.values().some((other) => other.group === group && other.attempts === 0)
    );
  }

  #onAdded(job: JobState): void {
    if (!job.isDone) this.unfinished.add(job);
    if (job.group === GROUPS[0]) this.#addedToFirstGroup++;
    job.mayBeCancelled = job.key === undefined && job.group === undefined;
    this.#onEvent(job);
  }

  #onDone(job: JobState): void {
    if (!job.isDone && !job.isProbe) this.finished++;
    if (job.isProbe) this.lastFinishedProbe = Math.max(this.lastFinishedProbe, numberOf(job));
    for (const done of [job, ...job.mayReplace]) {
      done.isDone = true;
      this.unfinished.delete(done);
    }
  }

  #onEvent(job: JobState): void {
    if (job.mayBeCancelled)
      this.#recent = [...this.#recent.filter((other) => other !== job).slice(1 - RECENT), job];
  }
}

const PROBE_INTERVAL_MS = 500;
/**
 * While a worker has not run any probe, probes are added about this often, at random times. A few evenly spaced jobs
 * could all go to the same worker.
 */
const SEARCH_INTERVAL_MS = 50;

/**
 * Returns the longest time that the final phase may take. A queue that is still finishing jobs after `within` has
 * passed is allowed a second period of the same length.
 */
const longestDrainMs = (options: JobsOptions): number =>
  2 * options.within +
  options.delay +
  4 * PROBE_INTERVAL_MS +
  repeatCheckMs(options, { job: true, probe: true }) +
  renewalCheckMs(options);

/** A lease of more than this many milliseconds is too long to wait for. */
const LONGEST_AWAITED_LEASE_MS = 120_000;

/**
 * Returns how long the whole test must last for the leases of its first jobs to end, with some time for the queue to
 * notice. A queue that fails to remove finished jobs runs them again only then.
 */
const shortestTestMs = ({ lease, repeats }: JobsOptions): number =>
  repeats === 'any' || lease > LONGEST_AWAITED_LEASE_MS ? 0 : lease + Math.min(lease, 5000);

/**
 * Returns how long the final phase takes to see that finished jobs no longer run again. If any job was repeated, it waits
 * for the leases of a few probes. If a probe was repeated too, it waits for those of probes that no fault was close to.
 */
function repeatCheckMs(options: JobsOptions, { job, probe }: Producer['repeated']): number {
  const leaseMs = shortestTestMs(options);
  if (leaseMs === 0 || !(job || probe)) return 0;
  return leaseMs + (probe ? AFTERMATH_NS / 1e6 + 10 * PROBE_INTERVAL_MS : 4 * PROBE_INTERVAL_MS);
}

/**
 * If attempts outlast the lease, the workers must renew their leases. Returns how long the final phase takes to see that
 * they still do: it waits until no fault explains a repeated job, and then adds a long one. Otherwise returns 0.
 */
const renewalCheckMs = ({ lease, work, repeats }: JobsOptions): number =>
  repeats === 'any' || work <= lease ? 0 : AFTERMATH_NS / 1e6 + work + 2 * PROBE_INTERVAL_MS;

/**
 * Generates the final phase, which waits until all jobs have succeeded, and long enough to notice if a canceled job
 * runs anyway. Meanwhile, it adds a small extra job (a probe) twice a second. The first probe must run like any other
 * job, and so must a probe that a later one has overtaken. The later probes show how long the queue kept accepting
 * jobs. The phase then goes on for up to `within` until every worker that ran a job has also run a probe.
 */
class Drain implements OperationGenerator<JobsOps> {
  readonly #options: JobsOptions;
  readonly #producer: Producer;
  /** The time at which the final phase began. All times in this class are in ms. */
  #began: number | undefined;
  #lastProbe = -Infinity;
  /** The time at which the phase could have ended, if every worker had run a probe by then. */
  #drainedAt: number | undefined;
  #progress = { finished: 0, at: 0 };
  /** The time at which each probe (a job added during the final phase) was submitted, indexed by the job's id. */
  readonly #probes = new Map<Key | undefined, number>();
  /** The id of the first job that the queue acknowledged during the final phase. */
  #first: Key | undefined;
  /**
   * The latest time at which the queue is known to have accepted jobs. Whenever the queue acknowledges a job in the
   * final phase, this advances to the time at which that job was submitted.
   */
  #availableUntil = -Infinity;

  constructor(options: JobsOptions, producer: Producer) {
    this.#options = options;
    this.#producer = producer;
  }

  next({ time, random }: Turn): Invocation<JobsOps> | 'wait' | 'done' {
    const now = time / 1e6;
    const began = (this.#began ??= now);
    const { finished, unfinished, workers, lastFinishedProbe } = this.#producer;
    if (finished > this.#progress.finished) this.#progress = { finished, at: now };
    const { within, delay, backoff } = this.#options;
    const renewalMs = renewalCheckMs(this.#options);
    const overtaken = unfinished.values().find((job) => job.isProbe && numberOf(job) < lastFinishedProbe);
    const isWaiting =
      overtaken !== undefined ||
      unfinished.values().some(({ id, isProbe }) => !isProbe || id === this.#first);
    const needed = isWaiting
      ? Math.max(
          (this.#probes.get(overtaken?.id ?? this.#first) ?? began) + within + delay + PROBE_INTERVAL_MS,
          this.#progress.at + within / 2,
        )
      : began + Math.min(within, Math.max(delay, backoff)) + PROBE_INTERVAL_MS;
    const end = Math.max(
      needed,
      began + renewalMs,
      began + repeatCheckMs(this.#options, this.#producer.repeated),
      (this.#producer.began ?? began) + shortestTestMs(this.#options),
    );
    const isDrained = this.#availableUntil > end;
    const isSearching =
      isDrained && now < (this.#drainedAt ??= now) + within && workers.values().some((ran) => !ran);
    if ((isDrained && !isSearching) || now - began > longestDrainMs(this.#options)) return 'done';
    const intervalMs = isSearching ? 2 * SEARCH_INTERVAL_MS * random.fraction() : PROBE_INTERVAL_MS;
    if (now - this.#lastProbe < intervalMs) return 'wait';
    this.#lastProbe = now;
    const probe = this.#producer.add([{}], true);
    this.#probes.set(probe.key, now);
    if (renewalMs > 0 && now > began + AFTERMATH_NS / 1e6) this.#producer.longProbe ??= probe.key;
    return probe;
  }

  observe(event: Observation<JobsOps>): void {
    this.#producer.observe(event);
    if (event.type !== 'ok') return;
    this.#first ??= event.key;
    this.#availableUntil = Math.max(this.#availableUntil, this.#probes.get(event.key) ?? -Infinity);
  }
}
