import type { Time, TimerHandle } from '../../time.ts';
import { MachineMonitor } from './machine-monitor.ts';

const intervalMs = 20;
/** If the event loop is delayed by more than this, it is too busy to start new operations. */
const lateMs = 10;

export interface LoopDelay {
  readonly p99Ms: number;
  readonly maxMs: number;
  /**
   * True if the machine was overloaded, which makes the recorded times imprecise. Operations then appear longer than
   * they really were, which can hide a violation but cannot create one.
   */
  readonly coarse: boolean;
}

/**
 * Measures the delay of the event loop with a periodic timer. The driver also uses it to give other timers a chance to
 * run. Otherwise, clients that respond without ever yielding to the event loop would delay faults, deadlines and Ctrl-C
 * indefinitely.
 */
export class EventLoopMonitor {
  readonly machine: MachineMonitor;
  readonly #time: Time;
  readonly #onTick: () => void;
  readonly #delaysMs: number[] = [];
  #due = 0;
  #timer: TimerHandle | undefined;

  constructor(time: Time, onTick: () => void) {
    this.machine = new MachineMonitor(time);
    this.#time = time;
    this.#onTick = onTick;
    this.#schedule();
  }

  /**
   * Returns whether the event loop is running behind at the time `now`, in nanoseconds. If it is, new operations should
   * wait for the next tick.
   */
  isLate(now: number): boolean {
    return now > this.#due + lateMs * 1e6;
  }

  stop(): LoopDelay {
    this.#timer?.cancel();
    const sorted = Float64Array.from(this.#delaysMs).toSorted();
    const rounded = (ms = 0): number => Math.round(ms * 10) / 10;
    const [p99Ms, maxMs] = [rounded(sorted[Math.floor(0.99 * sorted.length)]), rounded(sorted.at(-1))];
    return { p99Ms, maxMs, coarse: p99Ms > 50 || maxMs > 500 };
  }

  #schedule(): void {
    this.#due = this.#time.now() + intervalMs * 1e6;
    this.#timer = this.#time.after(intervalMs, () => {
      // Keep at most about a day's worth of samples.
      if (this.#delaysMs.length < 4_000_000)
        this.#delaysMs.push(Math.max(0, (this.#time.now() - this.#due) / 1e6));
      this.machine.onTick(this.#due);
      this.#schedule();
      this.#onTick();
    });
  }
}
