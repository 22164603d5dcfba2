/** Checks that the actions of an application, or the driver commands of a test template, work again after the faults. */
import type { Key, Operations } from 'knossos-js';
import type { Invocation, Observation, OperationGenerator, Probe, Turn } from '../workload.ts';

type Next = Invocation<Operations> | 'wait' | 'done';

/** How long the system may take to work again after the faults, in milliseconds. */
export const RECOVERY_MS = 60_000;
/**
 * Returns how long the final phase keeps repeating a check that has no result, in nanoseconds. A check that was refused
 * gets more time, because many rate limits apply per minute.
 */
export const patienceNs = (isRefused = false): number => (isRefused ? 65e9 : 20e9);
/** How long the final phase waits before it repeats an operation that ended in an error, in nanoseconds. */
export const RETRY_NS = 1e9;
/**
 * How many calls must be answered without an error in between. A single success would not reveal a connection pool in
 * which only some of the connections are broken.
 */
export const STREAK = 30;
/**
 * A slow action has recovered once it has worked for one of these times, in nanoseconds, with at least so many calls.
 */
const SLOW_STREAKS = [
  { ns: 3e9, calls: 10 },
  { ns: 15e9, calls: 1 },
];
/**
 * How often a step is repeated on the same key if it is refused although the earlier steps have succeeded. An earlier
 * step may take effect only after a while.
 */
const MAX_REFUSALS = 5;
/** A quota that is used up refuses many calls in a row, but it admits at least this many when it is renewed. */
const BURST = 3;
/** If a particular client has not asked for its probe after this many nanoseconds, it is gone, and any client will do. */
const ABSENT_NS = 2e9;

/** Returns whether a call was rejected in a way that leaves its client and the client's session in use. */
export const isRejection = ({ type, isUnsent }: Observation<Operations>): boolean =>
  type === 'fail' && !isUnsent;

/** An action is normally accepted if it succeeds this many times before its first refusal. */
const FIRST_SUCCESSES = 10;

/** Learns from the beginning of the load which actions the healthy system refuses from time to time. */
export class EarlyRefusals {
  readonly actions = new Set<keyof Operations>();
  readonly #successes = new Map<keyof Operations, number>();

  observe({ type, f, isRefused }: Observation<Operations>): void {
    const successes = this.#successes.get(f) ?? 0;
    if (type === 'ok') this.#successes.set(f, successes + 1);
    else if (isRefused && successes < FIRST_SUCCESSES) this.actions.add(f);
  }
}

/** The output of a successful {@link Probe}. */
export interface ProbeOutput {
  /** The names of the nodes and replicas through which the action had succeeded before. */
  readonly replicas: readonly string[];
}

export interface RecoveryOptions {
  /**
   * Maps each action that has worked before to the actions that must be called on a new key for it to work again. The
   * last of these steps is the action itself.
   */
  readonly steps: ReadonlyMap<string, readonly string[]>;
  readonly newKey: () => Key;
  readonly earlyRefusals: EarlyRefusals;
  /** The maximum number of calls that are in progress at the same time. */
  readonly concurrency: number;
  /**
   * If clients keep sessions, this maps each process whose last call was {@link isRejection | rejected} to the action
   * of that call. The action must work again for that very client.
   */
  readonly rejected?: ReadonlyMap<number, string>;
}

/** The state of the attempts to perform one action through one replica. */
interface Attempts {
  readonly probe: Probe;
  readonly steps: readonly string[];
  step: number;
  key: Key | undefined;
  /** The number of times that the current step was refused on the current key. */
  refusals: number;
  /** True if the latest call failed, so that the next one comes after a pause. */
  hasPaused: boolean;
  /** The number of answers since the last error, and the time of the first of them. */
  streak: number;
  since: number;
  /** How often an error has ended a streak. Each time, the streak that is required doubles. */
  relapses: number;
  dueAt: number;
}

/**
 * Calls each action until it works through every replica, and then continues with another generator. It gives up on an
 * action only after a failed call, so the judge can tell from the last call whether the action has recovered.
 */
export class RecoveryProbes implements OperationGenerator<Operations> {
  readonly #options: RecoveryOptions;
  readonly #checks: () => OperationGenerator<Operations>;
  readonly #waiting: Attempts[];
  /** The attempts that have a call in progress, by the process that makes the call. */
  readonly #running = new Map<number, Attempts>();
  /** The processes that have been given a probe of their own. */
  readonly #probed = new Set<number>();
  #next: OperationGenerator<Operations> | undefined;
  #began: number | undefined;
  #now = 0;

  /** @param checks creates the generator that takes over once every action has recovered or run out of time */
  constructor(options: RecoveryOptions, checks: () => OperationGenerator<Operations>) {
    this.#options = options;
    this.#checks = checks;
    this.#waiting = [...options.steps].map(([action, steps]) => attemptsAt({ action }, steps));
    for (const [process, action] of options.rejected ?? []) this.#probe(process, { action });
  }

  /** Makes one client repeat an action until it works. Other clients could succeed in its place with newer sessions. */
  #probe(process: number, probe: Probe): void {
    const steps = this.#options.steps.get(probe.action);
    if (steps === undefined || this.#probed.has(process)) return;
    this.#probed.add(process);
    this.#waiting.push({ ...attemptsAt({ ...probe, process }, steps), dueAt: this.#now });
  }

  next(turn: Turn): Next {
    if (this.#waiting.length + this.#running.size === 0) return (this.#next ??= this.#checks()).next(turn);
    this.#now = turn.time;
    const began = (this.#began ??= turn.time);
    const due = this.#waiting.findIndex(
      ({ dueAt, probe: { process = turn.process } }) =>
        Math.max(dueAt, began) + (process === turn.process ? 0 : ABSENT_NS) <= turn.time,
    );
    if (due === -1 || this.#running.size >= this.#options.concurrency) return 'wait';
    const [attempts] = this.#waiting.splice(due, 1) as [Attempts];
    this.#running.set(turn.process, attempts);
    attempts.key ??= this.#options.newKey();
    return { f: attempts.steps[attempts.step], key: attempts.key, value: attempts.probe } as Next;
  }

  observe(event: Observation<Operations>): void {
    if (this.#next) return this.#next.observe?.(event);
    const attempts = this.#running.get(event.process);
    if (attempts === undefined || event.type === 'invoke') return;
    this.#running.delete(event.process);
    if (event.type === 'ok') this.#succeeded(attempts, event.value as ProbeOutput);
    else if (this.#now < (this.#began as number) + RECOVERY_MS * 1e6) this.#failed(attempts, event);
  }

  #succeeded(attempts: Attempts, { replicas }: ProbeOutput): void {
    const { probe, steps } = attempts;
    attempts.refusals = 0;
    attempts.hasPaused = false;
    attempts.dueAt = this.#now;
    if (++attempts.step < steps.length) return void this.#waiting.push(attempts);
    if (probe.process !== undefined) return;
    if (probe.via === undefined && replicas.length > 1)
      return void this.#waiting.push(...replicas.map((via) => attemptsAt({ ...probe, via }, steps)));
    if (attempts.streak++ === 0) attempts.since = this.#now;
    if (
      attempts.streak < STREAK * 2 ** attempts.relapses &&
      !SLOW_STREAKS.some(({ ns, calls }) => this.#now - attempts.since >= ns && attempts.streak >= calls)
    )
      this.#waiting.push({ ...attempts, step: 0, key: undefined });
  }

  /**
   * A normal refusal does not end a streak, because a healthy system may refuse some requests, or limit their rate. The
   * exception is an action that used to be accepted under the full load, and is now refused even after a pause, without
   * having had a {@link BURST}.
   */
  #failed(attempts: Attempts, event: Observation<Operations>): void {
    const { type, process, f, isUnsent, isRefused } = event;
    if (this.#options.rejected && isRejection(event) && !isRefused) this.#probe(process, attempts.probe);
    const keepsKey = type === 'fail' && !isUnsent && attempts.step > 0 && attempts.refusals++ < MAX_REFUSALS;
    const isThrottled =
      attempts.hasPaused && attempts.streak < BURST && !this.#options.earlyRefusals.actions.has(f);
    const endsStreak = !keepsKey && (!isRefused || isThrottled) && attempts.streak > 0;
    this.#waiting.push({
      ...attempts,
      ...(!keepsKey && { step: 0, key: undefined, refusals: 0 }),
      ...(endsStreak && { streak: 0, relapses: attempts.relapses + 1 }),
      hasPaused: true,
      dueAt: this.#now + RETRY_NS,
    });
  }
}

const attemptsAt = (probe: Probe, steps: readonly string[]): Attempts => ({
  probe,
  steps,
  step: 0,
  key: undefined,
  refusals: 0,
  hasPaused: false,
  streak: 0,
  since: 0,
  relapses: 0,
  dueAt: 0,
});
