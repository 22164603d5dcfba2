import type { Operations } from 'knossos-js';
import type { Random } from '../../random.ts';
import type { Phase } from '../../record/plan.ts';
import type { Time, TimerHandle } from '../../time.ts';
import type { OperationGenerator } from '../../workload.ts';

/** The least time for which operations are collected for a batch, in milliseconds. See {@link RunningPhase.startArrivals}. */
const MIN_BATCH_MS = 12;

/**
 * Holds the state of a phase while it runs. A phase first stops, which means that no new operations are invoked, and
 * then ends once its last operation has ended.
 */
export class RunningPhase {
  readonly name: Phase['name'];
  readonly source: OperationGenerator<Operations>;
  readonly random: Random;
  /**
   * The rate at which operations are started. It is infinite if every worker invokes its next operation as soon as the
   * previous one has ended.
   */
  readonly perSecond: number;
  readonly #time: Time;
  readonly #isDrained: () => boolean;
  readonly #end = Promise.withResolvers<void>();
  /**
   * The indexes of the operations to invoke (see {@link Phase.operations}), or undefined if all operations are invoked.
   */
  readonly #selected: ReadonlySet<number> | undefined;
  /** The number of operations that the generator has produced in this phase. */
  #generated = 0;
  readonly #firstFormSeed: number;
  #isStopped = false;
  readonly #stopTimer: TimerHandle | undefined;
  #arrivalTimer: TimerHandle | undefined;
  /** The batch that is being collected, with the earliest time at which it may start. */
  #nextBatch: { readonly due: number; readonly start: () => void } | undefined;
  /** The operations of the current batch that wait for a response to another operation. */
  readonly #waiting: (() => void)[] = [];

  /** @param isDrained returns true if no operation is pending */
  constructor(
    phase: Phase,
    source: OperationGenerator<Operations>,
    { time, random }: { readonly time: Time; readonly random: Random },
    isDrained: () => boolean,
  ) {
    this.name = phase.name;
    this.source = source;
    this.random = random.fork(`operations ${phase.name}`);
    this.#firstFormSeed = random.fork(`forms ${phase.name}`).below(2 ** 30);
    this.perSecond = phase.perSecond ?? Infinity;
    this.#time = time;
    this.#isDrained = isDrained;
    this.#selected = phase.operations && new Set(phase.operations);
    if (phase.seconds !== undefined) this.#stopTimer = time.after(phase.seconds * 1000, () => this.stop());
  }

  /** Whether the phase has stopped, so that no more operations may be invoked. */
  get isStopped(): boolean {
    return this.#isStopped;
  }

  get ended(): Promise<void> {
    return this.#end.promise;
  }

  /** Counts an operation that the generator has produced, and returns whether the plan says to skip it. */
  skipsNext(): boolean {
    const number = this.#generated++;
    return this.#selected?.has(number) === false;
  }

  /**
   * The seed for the forms of the operation that the generator produced last. It does not depend on which operations are
   * skipped, so an operation keeps its forms while a run is shrunk.
   */
  get formSeed(): number {
    return this.#firstFormSeed + this.#generated;
  }

  /**
   * Generates open-loop load. Calls `onArrival` at the times of a Poisson process until the phase stops, no matter how
   * slowly the system responds.
   *
   * Batches are started by {@link onTick}, which delays an operation by tens of milliseconds. About half of the
   * operations in a batch start together, and each of the others starts when a client becomes idle, or else with the
   * next batch. A real system often responds long before the next operation is due, so operations would otherwise rarely
   * overlap or follow each other closely, which is what races and stale reads need. Batches also take less CPU time.
   */
  startArrivals(
    random: Random,
    onArrival: () => void,
    load: { usesBatches(): boolean; hasIdleClient(): boolean },
  ): void {
    const time = this.#time;
    // Round the interval between operations up to whole nanoseconds. Timers have no finer resolution, so a fraction
    // would cause the timer to be set over and over.
    const gap = (): number => Math.ceil((-Math.log(1 - random.fraction()) * 1e9) / this.perSecond);
    let due = time.now() + gap();
    const tick = (): void => {
      const now = time.now();
      // If this process has stalled for more than a second, skip the overdue operations instead of invoking them all at
      // once.
      if (now - due > 1e9) due = now;
      const isBatch = load.usesBatches();
      while (this.#waiting.length > 0) this.startWaiting();
      for (let count = 0; due <= now && !this.#isStopped; due += gap(), count++) {
        const waits = isBatch && (!load.hasIdleClient() || (count > 0 && random.fraction() < 0.5));
        if (waits) this.#waiting.push(onArrival);
        else onArrival();
      }
      const untilDueMs = this.#waiting.length > 0 ? 0 : (due - now) / 1e6;
      if (this.#isStopped) return;
      if (isBatch) this.#nextBatch = { due: now + (untilDueMs + MIN_BATCH_MS) * 1e6, start: tick };
      else this.#arrivalTimer = time.after(untilDueMs, tick);
    };
    tick();
  }

  /**
   * Starts the next batch if it is due. Call this on every tick of the event loop's monitor. Batches share that timer,
   * because waking up takes about as much CPU time as an operation does.
   */
  onTick(): void {
    const batch = this.#nextBatch;
    if (batch === undefined || this.#time.now() < batch.due) return;
    this.#nextBatch = undefined;
    batch.start();
  }

  /** Starts one of the waiting operations of the current batch, if there is any. */
  startWaiting(): void {
    this.#waiting.pop()?.();
  }

  stop(): void {
    this.#isStopped = true;
    this.#waiting.length = 0;
    this.#stopTimer?.cancel();
    this.#arrivalTimer?.cancel();
    this.endIfDrained();
  }

  endIfDrained(): void {
    if (this.#isStopped && this.#isDrained()) this.#end.resolve();
  }
}
