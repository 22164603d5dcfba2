import type { Random } from '../random.ts';

/**
 * The behaviour of links and disks without faults. Loss and duplication apply to datagrams; streams
 * retransmit.
 */
export interface NetworkConditions {
  readonly delayMs: number;
  readonly jitterMs: number;
  readonly lossFraction: number;
  readonly duplicateFraction: number;
  readonly syncMs: number;
  /** In the whole cluster. See `Delays`. */
  readonly latePerSecond: number;
  /** On a disk that is not busy. */
  readonly slowSyncsPerSecond: number;
  /** The longest sync of a disk that is slower than the others for a while. 0 if all are equally fast. */
  readonly unevenSyncMs: number;
  /** Of the writes of Node programs to sockets: those that arrive in two parts, however short they are. */
  readonly splitFraction: number;
  /** Of the jobs in the thread pools of Node programs: those whose thread is held up. */
  readonly slowJobFraction: number;
}

/** Each seed gets its own conditions: many different clusters reveal more bugs than one average cluster. */
export function randomConditions(random: Random): NetworkConditions {
  return {
    delayMs: 1,
    jitterMs: random.pick([2, 2, 4, 4, 30, 80]),
    lossFraction: random.pick([0, 0.02, 0.1]),
    duplicateFraction: random.pick([0, 0.02]),
    syncMs: random.pick([1, 2, 5, 20]),
    latePerSecond: random.pick([0, 0.5, 2]),
    slowSyncsPerSecond: random.pick([0, 0.03, 0.15]),
    unevenSyncMs: random.pick([0, 60, 120]),
    splitFraction: random.pick([0, 0.02, 0.05, 0.2]),
    slowJobFraction: random.pick([0.02, 0.1, 0.3]),
  };
}
