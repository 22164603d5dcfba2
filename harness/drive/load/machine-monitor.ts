import type { Time } from '../../time.ts';

/** How often the machine's load is sampled, in nanoseconds. */
const SAMPLE_NS = 1e9;
/** The machine counts as busy while its processes run at least this many times slower than on an idle machine. */
const BUSY = 2;
/** A timer that fires this late, although this process used little CPU time, shows that the machine stood still. */
const STALL_NS = 500e6;

/** A period in which the machine was short of CPU time, or stood still. Times are in nanoseconds. */
export interface BusyPeriod {
  readonly since: number;
  until: number;
  /** The factor by which processes were slowed down, rounded down to a power of two. It is absent for a stall. */
  readonly slowdown?: number;
}

/** Collects the periods in which the machine, and not the system under test, may have caused delays. */
export class MachineMonitor {
  readonly periods: BusyPeriod[] = [];
  readonly #time: Time;
  #sampledAt: number;
  #latest: BusyPeriod | undefined;
  #cpuNs = 0;

  constructor(time: Time) {
    this.#time = time;
    this.#sampledAt = time.now();
    time.slowdown?.();
  }

  /** Called from a frequent timer, with the time at which that timer was due. */
  onTick(due: number): void {
    if (this.#time.slowdown === undefined) return;
    const now = this.#time.now();
    const { user, system } = process.cpuUsage();
    const usedNs = (user + system) * 1000 - this.#cpuNs;
    this.#cpuNs += usedNs;
    if (now - due - usedNs >= STALL_NS) this.periods.push({ since: due, until: now });
    if (now < this.#sampledAt + SAMPLE_NS) return;
    const slowdown = 2 ** Math.floor(Math.log2(this.#time.slowdown()));
    if (slowdown < BUSY) this.#latest = undefined;
    else if (this.#latest?.slowdown === slowdown) this.#latest.until = now;
    else this.periods.push((this.#latest = { since: this.#sampledAt, until: now, slowdown }));
    this.#sampledAt = now;
  }
}
