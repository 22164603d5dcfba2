import { Kinds } from './kinds.ts';
import { logUniform, type Random } from '../random.ts';
import type { Reaction } from '../runtime.ts';
import type { Time } from '../time.ts';
import { withTimeout } from './timeout.ts';

/** Something that has just happened in a run. */
export interface Moment {
  /** The name of a message, `write was acknowledged`, or `became leader`. */
  readonly kind: string;
  /** The node at which it happened. For a message, its receiver or its sender. */
  readonly node: string;
  /** How much later the wait ended. */
  readonly afterMs: number;
}

/** Without a moment, a wait ends after this many times its mean duration. */
const MAX_WAIT = 3;
/** Otherwise the first message of an election would always be chosen, and never a later one. */
const MAX_CHANCE = 0.3;
/** An event is chosen as unusual with this chance at most. After `count` events of its kind, the chance falls quadratically. */
const UNUSUAL = { chance: 0.8, count: 3, share: 0.1 } as const;
const AFTER_MS = [1, 100] as const;

/**
 * Lets faults aim at an event instead of a time: at a message, an operation or a change of role. Many bugs need a fault within a
 * few milliseconds, such as those between an election and the first commit.
 */
export class Moments {
  readonly #time: Time;
  readonly #began: number;
  readonly #isExact: boolean;
  readonly #ofReaction: Partial<Record<Reaction, Moments>> = {};
  readonly #kinds = new Kinds();
  readonly #waiting = new Set<(kind: string, weight: number, nodes: readonly string[]) => void>();

  /** How many events there have been. */
  count = 0;

  /** @param isExact whether every wait ends at its event. Otherwise half of them last up to 100 ms longer. */
  constructor(time: Time, isExact = false) {
    this.#time = time;
    this.#began = time.now();
    this.#isExact = isExact;
  }

  /** Reactions are counted apart. A fault that comes a little later would find the writes synced. */
  ofReaction(event: Reaction): Moments {
    return (this.#ofReaction[event] ??= new Moments(this.#time, true));
  }

  /** @param sender for a message that has arrived at `node`. */
  happened(kind: string, node: string, sender = node): void {
    this.count++;
    const weight = this.#kinds.weigh(kind, (this.#time.now() - this.#began) / 1e9);
    if (this.#waiting.size === 0) return;
    for (const offer of this.#waiting) offer(kind, weight, [node, sender]);
  }

  /**
   * Wait for an event, of each kind as likely as of any other. Resolves with
   * `undefined` if none was chosen in time, or the signal is aborted.
   *
   * @param meanMs the mean time until an event is chosen
   */
  next(random: Random, signal: AbortSignal, meanMs = 500): Promise<Moment | undefined> {
    const isChosen = (_: string, weight: number): boolean =>
      random.fraction() < Math.min(MAX_CHANCE, (1000 / meanMs) * weight);
    return this.#wait(isChosen, random, MAX_WAIT * meanMs, signal);
  }

  /** As {@link next}, but the kind is chosen beforehand. That suits a caller who has just provoked rare events, such as an election. */
  async nextOfOneKind(random: Random, withinMs: number, signal: AbortSignal): Promise<void> {
    const { names } = this.#kinds;
    const wanted = names[random.below(names.length)];
    await this.#wait((kind) => kind === wanted, random, withinMs, signal);
  }

  /** Resolves with the next node that becomes a leader, in that instant. */
  async nextLeader(random: Random, withinMs: number, signal: AbortSignal): Promise<string | undefined> {
    return (await this.#wait((kind) => kind === 'became leader', random, withinMs, signal, true))?.node;
  }

  /** Wait for one of the first few events of a kind that has at most this `share` of all. Code that seldom runs has caused it. */
  nextUnusual(
    random: Random,
    withinMs: number,
    signal: AbortSignal,
    share: number = UNUSUAL.share,
  ): Promise<Moment | undefined> {
    const isChosen = (kind: string): boolean =>
      this.#kinds.countOf(kind) <= share * this.count &&
      random.fraction() < Math.min(UNUSUAL.chance, (UNUSUAL.count / this.#kinds.countOf(kind)) ** 2);
    return this.#wait(isChosen, random, withinMs, signal);
  }

  async #wait(
    isChosen: (kind: string, weight: number) => boolean,
    random: Random,
    withinMs: number,
    signal: AbortSignal,
    isExact = this.#isExact,
  ): Promise<Moment | undefined> {
    const afterMs = isExact || random.fraction() < 0.5 ? 0 : Math.round(logUniform(...AFTER_MS, random));
    const { promise, resolve } = Promise.withResolvers<Moment>();
    const offer = (kind: string, weight: number, nodes: readonly string[]): void => {
      if (isChosen(kind, weight)) resolve({ kind, node: random.pick(nodes), afterMs });
    };
    this.#waiting.add(offer);
    const moment = await withTimeout(this.#time, withinMs, signal, () => promise).catch(() => undefined);
    this.#waiting.delete(offer);
    if (moment && afterMs > 0) await this.#time.sleep(afterMs, signal).catch(() => {});
    return moment;
  }
}
