/**
 * Simulates long network and disk delays, in the form of late messages and slow syncs. A few of these occur even when
 * no fault is active.
 */
import { KindCounter } from '../drive/faults/kind-counter.ts';
import { logUniform, type Random } from '../random.ts';
import type { LateMessages, RareDelay, RareDelays, SimulatedDelays } from '../runtime.ts';
import type { NetworkConditions } from './conditions.ts';

const LATE_MS = [20, 2500] as const;
const SLOW_SYNC_MS = [50, 800] as const;
/**
 * The maximum probability that a single message or sync incurs a long delay. The rarer a kind of message is, the more
 * likely it is to be delayed. Without this limit, every vote request would be late, for example, and no election could
 * ever succeed.
 */
const MAX_CHANCE = 0.2;
/**
 * One disk in the cluster is chosen to be worse than the others. Its rate of slow syncs is multiplied by this factor.
 */
const WORST_DISK = 4;
/** When a disk handles this many syncs per second, slow syncs are twice as frequent as on an idle disk. */
const BUSY_SYNCS = 100;
/**
 * Settings for runs in which disks vary in speed. Time is divided into periods of `periodMs`, and in each period a disk
 * is slow with probability `share`. A sync on a slow disk takes at least `leastMs`, so other nodes finish the same
 * write first.
 */
const UNEVEN = { periodMs: 700, share: 0.35, leastMs: 20 } as const;

/** Chooses the delays of messages and syncs at random. All times are in milliseconds of virtual time. */
export class Delays implements SimulatedDelays {
  allowed: RareDelays = { messages: false, syncs: false };
  isSuspended = false;
  onDelay: ((delay: RareDelay) => void) | undefined;
  late: LateMessages | undefined;
  readonly #clock: { readonly now: number };
  readonly #conditions: NetworkConditions;
  readonly #random: Random;
  readonly #kinds = new KindCounter();
  /**
   * The state of each disk. `last` is when its last sync began, `slowUntil` is when its last slow sync ends, and `ms`
   * is how long its syncs currently take. `ms` is chosen again at regular intervals (see {@link UNEVEN}).
   */
  readonly #disks = new Map<string, { last: number; slowUntil: number; period: number; ms: number }>();
  readonly #stalledUntil = new Map<string, number>();
  #worstDisk: string | undefined;
  #lateUntil = 0;

  constructor(conditions: NetworkConditions, random: Random, clock: { readonly now: number }) {
    this.#clock = clock;
    this.#conditions = conditions;
    this.#random = random;
  }

  get kinds(): readonly string[] {
    return this.#kinds.names;
  }

  /**
   * Returns the extra delay for a message between two nodes. The delay is usually 0.
   *
   * @param of `connection` if the caller breaks the connection of a late message
   */
  ofMessage(kind: string, from: string, to: string, of: 'message' | 'connection' = 'message'): number {
    const weight = this.#kinds.weigh(kind, this.#clock.now / 1000);
    const chance = Math.min(MAX_CHANCE, this.#conditions.latePerSecond * weight);
    let ms = this.late?.(kind, from, to, weight) ?? 0;
    if (ms <= 0 && this.allowed.messages && !this.isSuspended && this.#random.fraction() < chance) {
      ms = logUniform(...LATE_MS, this.#random);
      this.onDelay?.({ of, message: kind, nodes: [from, to], ms });
    }
    this.#lateUntil = Math.max(this.#lateUntil, this.#clock.now + ms);
    return ms;
  }

  get pendingMs(): number {
    return Math.max(0, this.#lateUntil - this.#clock.now);
  }

  stallSyncs(node: string, ms: number): void {
    this.#stalledUntil.set(node, this.#clock.now + ms);
  }

  /** Returns how much longer this node's syncs will remain stalled. */
  stalledMs(node: string): number {
    return Math.max(0, (this.#stalledUntil.get(node) ?? 0) - this.#clock.now);
  }

  /**
   * Returns how long a sync that begins now will take. If a slow sync is in progress, the new sync has to wait for it.
   */
  ofSync(node: string): number {
    const { now } = this.#clock;
    const { syncMs, slowSyncsPerSecond, unevenSyncMs } = this.#conditions;
    const mayBeSlow = this.allowed.syncs && !this.isSuspended;
    let disk = this.#disks.get(node);
    if (disk === undefined)
      this.#disks.set(node, (disk = { last: now, slowUntil: 0, period: -1, ms: syncMs }));
    if (mayBeSlow && now >= disk.slowUntil) {
      this.#worstDisk ??= this.#random.pick([...this.#disks.keys()]);
      const seconds = Math.min(1, (now - disk.last) / 1000) + 1 / BUSY_SYNCS;
      const chance = slowSyncsPerSecond * seconds * (node === this.#worstDisk ? WORST_DISK : 1);
      if (this.#random.fraction() < Math.min(MAX_CHANCE, chance)) {
        const ms = logUniform(...SLOW_SYNC_MS, this.#random);
        disk.slowUntil = now + ms;
        this.onDelay?.({ of: 'sync', nodes: [node], syncMs: ms, ms });
      }
    }
    disk.last = now;
    const period = Math.floor(now / UNEVEN.periodMs);
    if (mayBeSlow && unevenSyncMs > 0 && period !== disk.period) {
      const isSlow = this.#random.fraction() < UNEVEN.share;
      disk.period = period;
      disk.ms = isSlow ? logUniform(UNEVEN.leastMs, unevenSyncMs, this.#random) : syncMs;
      const ms = (period + 1) * UNEVEN.periodMs - now + disk.ms;
      if (isSlow) this.onDelay?.({ of: 'sync', nodes: [node], syncMs: disk.ms, ms });
    }
    return Math.max(mayBeSlow ? disk.ms : syncMs, disk.slowUntil - now, this.stalledMs(node));
  }
}
