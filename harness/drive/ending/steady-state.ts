/** Compares the load after the faults with the load before them. docs/reference/verdicts.md states the same rules. */
import type { Key } from 'knossos-js';
import type { CallEnding } from '../../client.ts';
import { isNoAnswer } from '../../support/error-kinds.ts';
import { chanceOfExcess, type Share } from '../../support/fisher-test.ts';
import { CONTROL } from '../../workload.ts';

/** The name under which opening a client is counted like an operation. */
export const CONNECT = 'connect';

/** A share of failures has risen if it is this much higher than in the control, and its odds are this many times higher. */
const RISE = { share: 0.05, odds: 4 };
/** A briefer control may have missed a store's periodic refusals, so only this fraction of its share of answers must be kept. */
const BRIEF = { ns: 2e9, kept: 0.25 };
/** A rise counts if chance explains it with less than this probability, or if no call at all was answered. */
const SUSPICIOUS = 0.02;
/** An answer is slow if it takes this long, and this many times as long as the slowest one of the control. */
const SLOW = { ns: 1e9, factor: 2 };
/** Calls are counted in slices of time, and only the latest slices are kept. */
const SLICES = { ns: 1e8, most: 2000 };
/** A key is locked once its writes have all been refused for this long. Labrys waits for a suspicious key until it has been idle. */
const LOCKED = { ns: 10e9, suspicious: 1e-3, idleNs: 3e9, mostKeys: 1000 };
/** A key or a node stands out only if at least this many of its calls have failed. */
const LEAST_CALLS = 10;
/** A decline is reported only if chance explains it with less than this probability. */
export const CERTAIN = 1e-4;

/** An operation, one of its requests, or the opening of a client, that has ended. Times are in nanoseconds. */
export interface EndedCall {
  readonly name: string;
  readonly node: string;
  readonly invokedAt: number;
  readonly endedAt: number;
  readonly ending: CallEnding;
  readonly message?: string | undefined;
  /** Set only for an operation of the workload. */
  readonly access?: 'read' | 'write' | undefined;
  /** The key of a write, if the workload uses its keys many times. */
  readonly key?: Key | undefined;
  /** True for a refusal that only its status makes one, so that nobody has declared that the node may be a standby. */
  readonly isUndeclared?: boolean | undefined;
}

/** A kind of call that fails more often than in the control. */
export interface Decline {
  /** A clause such as `cas failed in 20 of 20 calls at n3, but in only 0 of 9 at first`. */
  readonly what: string;
  /** The message of a recent failure. */
  readonly message: string;
  /** The probability of such a rise in a system that has not changed. */
  readonly chance: number;
}

/** Some calls, with the message of a recent failure among them. */
type Tally = Share & { readonly message: string };
const NO_CALLS: Tally = { calls: 0, failures: 0, message: '' };
const oneCall = (failed: boolean, message = ''): Tally => ({ calls: 1, failures: Number(failed), message });
const plus = (a: Tally, b: Tally): Tally => ({
  calls: a.calls + b.calls,
  failures: a.failures + b.failures,
  message: b.failures > 0 ? b.message : a.message,
});
const sum = (tallies: Iterable<Tally>): Tally => [...tallies].reduce(plus, NO_CALLS);
const shareOf = ({ calls, failures }: Share): number => failures / calls;

/** The calls of one period, counted by their name and their node. */
export class Stretch {
  readonly tallies = new Map<string, Map<string, Tally>>();
  operations = 0;
  outages = NO_CALLS;

  count(name: string, node: string, tally: Tally): void {
    const byNode = this.tallies.get(name) ?? new Map<string, Tally>();
    this.tallies.set(name, byNode.set(node, plus(byNode.get(node) ?? NO_CALLS, tally)));
  }

  add({ tallies, operations, outages }: Stretch): void {
    for (const [name, byNode] of tallies) for (const [node, tally] of byNode) this.count(name, node, tally);
    this.operations += operations;
    this.outages = plus(this.outages, outages);
  }
}

type SlowAnswer = Pick<EndedCall, 'name' | 'node' | 'invokedAt' | 'endedAt'>;

/** The calls that ended in one slice of time. Its tallies count the slow answers as successes. */
class Slice extends Stretch {
  readonly slowAnswers: SlowAnswer[] = [];
}

/**
 * Returns the slow answers that count as failures. One stall delays all the calls that are in progress, so slow answers come
 * in bursts, and the control may simply have fallen between two of them. A slow answer is therefore excused if its node also
 * served that kind of call in a calm period, which has as many operations as the control and no slow call in progress.
 *
 * @param slices the slices by their keys, beginning with the latest
 */
function unexcused(slices: readonly (readonly [number, Slice])[], control: Stretch): SlowAnswer[] {
  const periods: Stretch[] = [];
  // The time after the latest slow answer is not known to be calm, because a slow call may still be in progress.
  let slowSince = Infinity;
  for (const [key, slice] of slices) {
    for (const { invokedAt } of slice.slowAnswers) slowSince = Math.min(slowSince, invokedAt);
    if (slice.slowAnswers.length > 0) periods.push(new Stretch());
    else if ((key + 1) * SLICES.ns <= slowSince) periods.at(-1)?.add(slice);
  }
  const calm = periods.filter(({ operations }) => operations >= control.operations);
  const wasServed = ({ name, node }: SlowAnswer): boolean =>
    calm.some(({ tallies }) => shareOf(tallies.get(name)?.get(node) ?? oneCall(true)) < 1);
  return slices.flatMap(([, { slowAnswers }]) => slowAnswers).filter((answer) => !wasServed(answer));
}

/**
 * Counts how the calls of a run end. The first calls before any fault form the control, and the calls since the latest fault
 * can be compared with it. Adding a call takes constant time.
 */
export class SteadyState {
  readonly #faults: { readonly hadFaults: () => boolean; readonly healedAt: () => number };
  #control = new Stretch();
  /** For each name, the duration of the slowest answer in the control. */
  readonly #slowest = new Map<string, number>();
  /** The calls since the faults were last healed, keyed by the slice in which they ended. */
  readonly #slices = new Map<number, Slice>();
  /** All answers and undeclared refusals of the run. */
  readonly #whole = new Stretch();
  /** For each operation that has ever been answered, the time at which the latest call that has ended was invoked. */
  readonly #triedAt = new Map<string, number>();
  /** For each key, the writes that have been refused since the latest one that was answered. */
  readonly #series = new Map<Key, Tally & { from: number; to: number }>();
  #ofAllKeys = NO_CALLS;
  #controlBegan = 0;
  #controlEnded = 0;
  #now = 0;
  #writtenAt = -Infinity;
  #healedAt = -Infinity;
  #hasWritten = false;
  failedWrites = 0;

  /** @param faults tells whether there has been a fault, and when one was last healed, in nanoseconds */
  constructor(faults: { readonly hadFaults: () => boolean; readonly healedAt: () => number }) {
    this.#faults = faults;
  }

  get #wasDisturbed(): boolean {
    return this.#faults.hadFaults() || this.#faults.healedAt() > -Infinity;
  }

  /** Begins the control anew, because the cluster has only now settled. This does nothing after the first fault. */
  restartControl(): void {
    if (!this.#wasDisturbed) this.#control = new Stretch();
  }

  add({ name, node, invokedAt, endedAt, ending, message, access, key, isUndeclared }: EndedCall): void {
    const [isAnswer, ns, wasDisturbed] = [ending === 'answer', endedAt - invokedAt, this.#wasDisturbed];
    if (access === 'write' && !isAnswer) this.failedWrites++;
    if (access === 'write' && isAnswer && !this.#hasWritten) this.restartControl();
    this.#hasWritten ||= access === 'write' && isAnswer;
    if (access && (isAnswer || this.#triedAt.has(name))) this.#triedAt.set(name, invokedAt);
    if (!access && (isAnswer || isUndeclared)) this.#whole.count(name, node, oneCall(!isAnswer, message));
    // A surprise prevents a pass anyway, so it is no reason to wait.
    const call = oneCall(!isAnswer && ending !== 'surprise', message);
    if (!wasDisturbed && this.#control.operations < CONTROL.operations) {
      this.#control.count(name, node, call);
      if (access && this.#control.operations++ === 0) this.#controlBegan = endedAt;
      this.#controlEnded = endedAt;
      if (isAnswer) this.#slowest.set(name, Math.max(ns, this.#slowest.get(name) ?? 0));
    }
    // If an early fault has left a kind of call out of the control, its first answer at least shows that it can work.
    if (isAnswer && !this.#control.tallies.has(name)) this.#control.count(name, node, call);
    const slice = this.#sliceOf(invokedAt, endedAt);
    if (slice === undefined) return;
    const isSlow = isAnswer && ns > SLOW.ns && ns > SLOW.factor * (this.#slowest.get(name) ?? Infinity);
    if (isSlow) slice.slowAnswers.push({ name, node, invokedAt, endedAt });
    slice.count(name, node, call);
    if (access) slice.operations++;
    this.#now = endedAt;
    if (key !== undefined) this.#addWrite(key, ending, call.message);
    // Without a fault, an outage prevents a pass anyway. Only a timeout may yet turn out to be a slow answer.
    if (ending === 'outage' && (wasDisturbed || isNoAnswer(call.message)))
      slice.outages = plus(slice.outages, call);
  }

  #addWrite(key: Key, ending: CallEnding, message: string): void {
    if (ending === 'answer') this.#writtenAt = this.#now;
    this.#ofAllKeys = plus(this.#ofAllKeys, oneCall(ending === 'refusal', message));
    // A refusal says nothing about its key while no key accepts writes.
    if (ending === 'answer' || this.#now > this.#writtenAt + LOCKED.idleNs)
      return void this.#series.delete(key);
    if (ending !== 'refusal' || this.#series.size >= LOCKED.mostKeys) return;
    const { from = this.#now, calls = 0 } = this.#series.get(key) ?? {};
    this.#series.set(key, { from, to: this.#now, calls: calls + 1, failures: calls + 1, message });
  }

  /** Notes that an operation that had passed its deadline has been answered, so that it was only slow. */
  addLateAnswer(invokedAt: number, deadline: number): void {
    const slice = this.#sliceOf(invokedAt, deadline);
    if (slice?.outages.failures) slice.outages = { ...slice.outages, failures: slice.outages.failures - 1 };
  }

  #sliceOf(invokedAt: number, endedAt: number): Slice | undefined {
    if (invokedAt < this.#noticeHealing()) return undefined;
    const key = Math.floor(endedAt / SLICES.ns);
    if (this.#slices.has(key)) return this.#slices.get(key);
    if (this.#slices.size === SLICES.most) this.#slices.delete(Math.min(...this.#slices.keys()));
    return this.#slices.set(key, new Slice()).get(key);
  }

  #noticeHealing(): number {
    if (this.#faults.healedAt() !== this.#healedAt)
      for (const map of [this.#slices, this.#series]) map.clear();
    return (this.#healedAt = this.#faults.healedAt());
  }

  /** Returns the calls that have ended since the time `from`. If they are fewer than `operations`, it goes back as far as `earliest`. */
  since(from: number, operations = 0, earliest = from): Stretch {
    this.#noticeHealing();
    const stretch = new Stretch();
    const slices: [number, Slice][] = [];
    for (const [key, slice] of [...this.#slices].toSorted(([a], [b]) => b - a)) {
      if ((key + 1) * SLICES.ns <= (stretch.operations < operations ? Math.min(from, earliest) : from)) break;
      stretch.add(slice);
      slices.push([key, slice]);
    }
    for (const { name, node, invokedAt, endedAt } of unexcused(slices, this.#control)) {
      const message = `the response took ${Math.ceil((endedAt - invokedAt) / 1e6)} ms`;
      stretch.count(name, node, { calls: 0, failures: 1, message });
    }
    return stretch;
  }

  /** True if an operation that has worked has not ended once since the faults were healed. */
  get hasUntried(): boolean {
    return this.#triedAt.values().some((time) => time < this.#faults.healedAt());
  }

  /**
   * Returns the least likely rise in a share of failures, for any kind of call in total or at one node. The nodes are
   * compared by their rank, because a role may have moved from one to another. A key whose writes all fail counts
   * too, even when the workload has moved on from it.
   */
  declineIn({ tallies }: Stretch, isStore = false): Decline | undefined {
    const isLenient = isStore && this.#controlEnded - this.#controlBegan < BRIEF.ns;
    const ranked = (byNode: ReadonlyMap<string, Tally>) =>
      [...byNode].toSorted(([, a], [, b]) => shareOf(a) - shareOf(b));
    const declines = [...this.#control.tallies].flatMap(([name, before]) => {
      const [now, usual] = [tallies.get(name) ?? new Map<string, Tally>(), ranked(before)];
      const compare = (where: string, late: Tally, early?: Tally): Decline[] =>
        isLenient && early && 1 - shareOf(late) > BRIEF.kept * (1 - shareOf(early))
          ? []
          : declineOf(name, where, late, early);
      return [
        ...ranked(now).flatMap(([node, tally], i) => compare(` at ${node}`, tally, usual[i]?.[1])),
        ...compare('', sum(now.values()), sum(before.values())),
      ];
    });
    return [...declines, ...this.#lockedKeys].toSorted((a, b) => a.chance - b.chance)[0];
  }

  get #lockedKeys(): Decline[] {
    return [...this.#series].flatMap(([key, series]) => {
      const isLasting = series.calls >= LEAST_CALLS && series.to - series.from >= LOCKED.ns;
      if (!isLasting && this.#now >= series.to + LOCKED.idleNs) return [];
      return declineOf('the writes', ` to ${key}`, series, this.#ofAllKeys, 'to all keys')
        .filter(({ chance }) => chance < (isLasting ? CERTAIN : LOCKED.suspicious))
        .map((decline) => (isLasting ? decline : { ...decline, chance: SUSPICIOUS }));
    });
  }

  /** Returns a node that has refused all requests of one kind although others answer them, unless that was declared. */
  get deadNode(): Decline | undefined {
    const declines = [...this.#whole.tallies].flatMap(([name, byNode]) => {
      const others = sum(byNode.values().filter((tally) => shareOf(tally) < 1));
      return [...byNode]
        .filter(([, tally]) => shareOf(tally) === 1 && tally.calls >= LEAST_CALLS)
        .flatMap(([node, tally]) => declineOf(name, ` at ${node}`, tally, others, 'at the others'));
    });
    return declines.find(({ chance }) => chance < CERTAIN);
  }
}

function declineOf(name: string, where: string, now: Tally, usual?: Tally, when = 'at first'): Decline[] {
  if (usual === undefined) return [];
  const [share, before] = [shareOf(now), shareOf(usual)];
  if (!(share >= before + RISE.share && share * (1 - before) >= RISE.odds * before * (1 - share))) return [];
  const what = `${name} failed in ${now.failures} of ${now.calls} calls${where}, but in only ${usual.failures} of ${usual.calls} ${when}`;
  // Even a tiny control shows that an answer is possible, so a long series without one counts by Laplace's rule of succession.
  const ofSeries = share === 1 ? ((usual.failures + 1) / (usual.calls + 2)) ** now.calls : 1;
  const chance = Math.min(chanceOfExcess(now, usual), ofSeries);
  return share === 1 || chance < SUSPICIOUS ? [{ what, message: now.message, chance }] : [];
}
