import { KindCounter } from './kind-counter.ts';
import type { EventKind } from '../../fault.ts';
import { logUniform, type Random } from '../../random.ts';
import type { NodeActivity } from '../../runtime.ts';
import type { Time } from '../../time.ts';
import { withTimeout } from '../timeout.ts';

/** An event that has just occurred in a run, and that a fault was waiting for. */
export interface Trigger {
  /**
   * The kind of event. It is either the name of a message, or a phrase such as `write was acknowledged` or
   * `became leader`.
   */
  readonly kind: string;
  /** The node at which the event occurred. For a message, this is either its receiver or its sender. */
  readonly node: string;
  /** The delay between the event and the moment at which the waiting fault proceeds, in milliseconds. */
  readonly afterMs: number;
}

/** A fault gives up if no trigger event has occurred within this multiple of the average waiting time. */
const MAX_WAIT = 3;
/**
 * No single event is chosen as a fault's trigger with a higher probability than this. Rare kinds of event are favored,
 * so without this limit the first message of an election would always be chosen, and never a later one.
 */
const MAX_CHANCE = 0.3;
/**
 * The parameters for choosing an unusual event as the trigger of a fault. An event is unusual if its kind makes up at
 * most `share` of all events. The nth event of such a kind is chosen with the probability (`count` / n)², but at most
 * `chance`.
 */
const UNUSUAL = { chance: 0.8, count: 3, share: 0.1 } as const;
/** An event is rare if its kind occurs at most `perSecond` times per second. It is then chosen with the given chance. */
const RARE = { perSecond: 4, chance: 0.3 } as const;
const AFTER_MS = [1, 100] as const;

/**
 * Lets a fault wait for an event, such as a message, an operation or a role change, instead of striking at a fixed
 * time. Many bugs appear only if a fault strikes within a window of a few milliseconds, for example between an election
 * and the first commit.
 */
export class Triggers {
  readonly #time: Time;
  readonly #began: number;
  readonly #activity: NodeActivity | undefined;
  readonly #ofActivity: Partial<Record<NodeActivity, Triggers>> = {};
  readonly #kinds = new KindCounter();
  readonly #waiting = new Set<(kind: string, weight: number, nodes: readonly string[]) => void>();

  /** The number of events that have occurred so far. */
  count = 0;

  /**
   * @param activity the only kind of node activity that this instance receives. By default, it receives messages,
   * operations and role changes instead.
   */
  constructor(time: Time, activity?: NodeActivity) {
    this.#time = time;
    this.#began = time.now();
    this.#activity = activity;
  }

  /** Returns the triggers for one kind of node activity, which is counted separately from all other events. */
  ofActivity(event: NodeActivity): Triggers {
    return (this.#ofActivity[event] ??= new Triggers(this.#time, event));
  }

  /**
   * Reports that an event has occurred at `node`.
   *
   * @param sender the sending node, if the event is the arrival of a message
   */
  happened(kind: string, node: string, sender = node): void {
    this.count++;
    const weight = this.#kinds.weigh(kind, (this.#time.now() - this.#began) / 1e9);
    if (this.#waiting.size === 0) return;
    for (const offer of this.#waiting) offer(kind, weight, [node, sender]);
  }

  /**
   * Waits for an event of the requested kind (see {@link ScenarioContext.next}). Half of the time, it then adds a
   * random delay of up to 100 ms, unless the event is rare, an election or a node activity such as a sync. Resolves with
   * `undefined` if no event was chosen in time or the signal is aborted.
   */
  async next(
    wanted: EventKind,
    ms: number,
    random: Random,
    signal: AbortSignal,
  ): Promise<Trigger | undefined> {
    const isChosen = this.#chooser(wanted, ms, random);
    // A fault that waits for a node activity or an election must be injected immediately. A moment later, the writes
    // would already be synced, or the new leader established.
    const isExact = this.#activity !== undefined || wanted === 'election' || wanted === 'rare';
    const afterMs = isExact || random.fraction() < 0.5 ? 0 : Math.round(logUniform(...AFTER_MS, random));
    const { promise, resolve } = Promise.withResolvers<Trigger>();
    const offer = (kind: string, weight: number, nodes: readonly string[]): void => {
      if (isChosen(kind, weight)) resolve({ kind, node: random.pick(nodes), afterMs });
    };
    this.#waiting.add(offer);
    const withinMs = wanted === 'any' ? MAX_WAIT * ms : ms;
    const trigger = await withTimeout(this.#time, withinMs, signal, () => promise).catch(() => undefined);
    this.#waiting.delete(offer);
    if (trigger && afterMs > 0) await this.#time.sleep(afterMs, signal).catch(() => {});
    return trigger;
  }

  #chooser(wanted: EventKind, ms: number, random: Random): (kind: string, weight: number) => boolean {
    switch (wanted) {
      case 'any':
        return (_, weight) => random.fraction() < Math.min(MAX_CHANCE, (1000 / ms) * weight);
      case 'one kind': {
        const { names } = this.#kinds;
        const drawn = names[random.below(names.length)];
        return (kind) => kind === drawn;
      }
      case 'unusual': {
        // Two activities always count as unusual, however frequent they are. A `late write` is caused by a delayed
        // message. A `further write` follows a write that is not yet synced, so a crash at that point may preserve only
        // part of the data.
        const share =
          this.#activity === 'late write' || this.#activity === 'further write' ? 1 : UNUSUAL.share;
        return (kind) =>
          this.#kinds.countOf(kind) <= share * this.count &&
          random.fraction() < Math.min(UNUSUAL.chance, (UNUSUAL.count / this.#kinds.countOf(kind)) ** 2);
      }
      case 'rare':
        return (kind) =>
          this.#kinds.countOf(kind) <= (RARE.perSecond * (this.#time.now() - this.#began)) / 1e9 &&
          random.fraction() < RARE.chance;
      case 'election':
        return (kind) => kind === 'became leader';
    }
  }
}
