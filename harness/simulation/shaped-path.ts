import type { Random } from '../random.ts';
import type { Shaping } from '../runtime.ts';

/**
 * The length of the queue in front of a link with limited bandwidth. Packets that would wait for longer are
 * dropped.
 */
const MAX_QUEUE_MS = 500;

/** What happens to a packet. */
export interface PacketOutcome {
  readonly lost: boolean;
  /** It arrives damaged, and the receiver drops it. */
  readonly corrupted: boolean;
  readonly copies: number;
  readonly delayMs: number;
  /** It resets its connection. */
  readonly resetsConnection: boolean;
  /** If it has data, a reset arrives in its place, and it counts as a lost reply. */
  readonly losesReply: boolean;
}

const UNSHAPED: PacketOutcome = {
  lost: false,
  corrupted: false,
  copies: 1,
  delayMs: 0,
  resetsConnection: false,
  losesReply: false,
};

/**
 * The effect of {@link Shaping} on one direction of a link. Without shaping it takes no random numbers, so an
 * unshaped link does not change the run of a seed.
 */
export class ShapedPath {
  shaping: Shaping = {};
  /** How many segments have been lost because of {@link Shaping.lostReplies}. */
  lostReplies = 0;
  readonly #random: Random;
  /** When the link has finished sending the earlier packets, in virtual ms. */
  #busyUntil = 0;

  constructor(random: Random) {
    this.#random = random;
  }

  get held(): boolean {
    return this.shaping.hold === true;
  }

  transmit(now: number, bytes: number): PacketOutcome {
    const { delayMs = 0, jitterMs = 0, overtakeMs = 0, bytesPerSecond } = this.shaping;
    const { loss, corrupt, duplicate, reorder, reset, lostReplies } = this.shaping;
    let delay = delayMs + (this.#chance(reorder) ? 0 : overtakeMs);
    if (delay > 0 && jitterMs > 0) delay = Math.max(0, delay + (2 * this.#random.fraction() - 1) * jitterMs);
    if (bytesPerSecond !== undefined) {
      const startsAt = Math.max(now, this.#busyUntil);
      if (startsAt - now > MAX_QUEUE_MS) return { ...UNSHAPED, lost: true };
      this.#busyUntil = startsAt + (1000 * bytes) / bytesPerSecond;
      delay += this.#busyUntil - now;
    }
    return {
      lost: this.#chance(loss),
      corrupted: this.#chance(corrupt),
      copies: this.#chance(duplicate) ? 2 : 1,
      delayMs: delay,
      resetsConnection: this.#chance(reset),
      losesReply: this.#chance(lostReplies),
    };
  }

  #chance(probability = 0): boolean {
    return probability > 0 && this.#random.fraction() < probability;
  }
}
