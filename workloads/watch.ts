import { convergence, restrictTo, type History } from 'knossos-js';
import type { Random } from '../harness/random.ts';
import type { Invocation, Observation, OperationGenerator, Turn, Workload } from '../harness/workload.ts';
import { watches } from './rules/watches/watches.ts';
import type { Beginning, PromisedEvents, WatchEvent } from './rules/watches/watchers.ts';
import { finalReads } from './shared/final-reads.ts';
import { hasOneNodePerKey } from './shared/kept-writes.ts';
import { milliseconds, numberFrom, oneOf, wholeNumber } from './shared/options.ts';
import { keyName } from './shared/rotating-keys.ts';

export type { WatchEvent };

/**
 * The operations of the `watch` workload. Each session watches all keys, and `session.token` is its position in the
 * stream of events, such as a revision or a resume token.
 */
export type WatchOps = {
  write: { in: number; out: void };
  delete: { in: void; out: void };
  read: { in: void; out: number | null };
  /**
   * Returns the events after the token, oldest first, and advances the token. If there are no events, it waits for
   * about 200 ms. Without a token, it returns the current entries and their position.
   *
   * If the system no longer has the position, set the token to `undefined`, which starts a new watcher. Then either
   * throw `NotApplied`, or return the current entries and set the token to their position.
   *
   * A client may ignore the input, which has these meanings:
   *
   * - `restart`: act as if the watcher had crashed since its last call. Close its stream, drop the events that were
   *   received but not returned, and resume from the token.
   * - `progress`: do the same as for `restart`, but also ask the system how far the stream has progressed, and advance
   *   the token to that position.
   * - `trim`: first tell the system to discard the events up to the token.
   */
  watch: { in: void | 'restart' | 'progress' | 'trim'; out: readonly WatchEvent[] };
};

export interface WatchOptions {
  /**
   * `all`: every change produces an event. `coalesced`: an event may replace earlier events of its key. `concurrent`:
   * events come from independent replicas and have no common order.
   */
  readonly events: PromisedEvents;
  /**
   * `entries`: a watcher's first response has the current entries. `now`: it is empty, and the watcher receives only
   * later changes.
   */
  readonly begins: Beginning;
  /** The number of keys in use at a time. */
  readonly keys: number;
  /** The fraction of operations that ask for events. */
  readonly watch: number;
  /**
   * The fraction of clients that do nothing but watch. They stay on their node until a watch fails. Every third such
   * client is slow, and asks for events only once a second.
   */
  readonly dedicated: number;
  /**
   * The fraction of watches that ask the system for a progress notification. If `trim` is set too, half of the watchers
   * use this option, and the other half use `trim`.
   */
  readonly progress: number;
  /** The fraction of watches that first tell the system to discard the events that the watcher has processed. */
  readonly trim: number;
  /** How soon all watchers must have every event once all faults are healed, in ms. */
  readonly within: number;
}

const watch: Workload<WatchOps, WatchOptions> = {
  name: 'watch',
  about: 'writes and deletes keys while watching them; no event may be skipped, repeated or reordered',
  defaults: {
    events: 'all',
    begins: 'entries',
    keys: 4,
    watch: 0.5,
    dedicated: 0,
    progress: 0,
    trim: 0,
    within: 5000,
  },
  variations: { keys: [2, 4, 16], dedicated: [0.2, 0.4, 0.6] },
  reads: ['read', 'watch'],
  // Ignore responses that arrive after the timeout. Waiting for one would require replacing the client's session with a
  // new session, but each watcher must keep its session across faults.
  ignoreLateAnswers: ['write', 'delete', 'watch'],
  // Sessions move rarely, so that some watches stay open while their node falls behind and catches up.
  sessions: ({ events }) => (events === 'concurrent' ? 'stay' : 'move seldom'),
  allowedValues: {
    events: oneOf('all', 'coalesced', 'concurrent'),
    begins: oneOf('entries', 'now'),
    keys: wholeNumber(2, 100),
    watch: numberFrom({ above: 0, below: 1 }),
    dedicated: numberFrom({ below: 1 }),
    progress: numberFrom({ below: 1 }),
    trim: numberFrom({ below: 1 }),
    within: milliseconds(),
  },
  main: (options) => new Changes(options),
  final: ({ within }, _, main) => new CatchUp(main instanceof Changes ? [...main.keys] : [], within),
  finalWaitMs: ({ within }) => within,
  checkers: ({ events, begins, within }) => [
    watches({ events, begins, withinMs: within }),
    restrictTo(['write', 'delete', 'read'], convergence({ withinMs: within })),
  ],
  sometimes: ({ events }, { nodes }) => ({
    ...(nodes > 1 && { 'a watcher received a write that was made at another node': receivedFromOtherNode }),
    ...(nodes > 1 &&
      events !== 'concurrent' && {
        'a watcher resumed at another node and received events': resumedElsewhere,
      }),
  }),
};

export default watch;

const WATCH = { f: 'watch', value: undefined } as const;
/** A `watch` operation that ends its session. The process then starts a new watcher. */
const LAST_WATCH = { ...WATCH, afterwards: 'end' } as const;

const STAYING_WATCH = { ...WATCH, afterwards: 'stay' } as const;
/** The interval between two `watch` calls by a slow watcher, in ns. */
const SLOW = 1e9;

/**
 * On odd-numbered keys, this fraction of the updates are deletes. Even-numbered keys are never deleted, so it is always
 * an error if one of them disappears.
 */
const DELETES = 0.3;
/** Watchers are periodically closed and replaced. The first replacement happens after this many updates. */
const FIRST_END = 20;
/**
 * The fraction of `watch` calls in which the watcher acts as if it had crashed and restarted since its previous call.
 */
const RESTARTS = 0.02;
/**
 * From time to time, one watcher stalls, which means that it stops polling for events. This is the maximum duration of
 * a stall, and also the maximum time between two stalls, in ns.
 */
const STALL = 4e9;
/**
 * `LULL` is the maximum length of a period without updates, and `BUSY` is the maximum time between two such periods.
 * Both are in ns.
 */
const LULL = 2.5e9;
const BUSY = 4e9;

/** Returns a random duration between a quarter of `longest` and `longest`. */
const upTo = (longest: number, random: Random): number => longest * (0.25 + 0.75 * random.fraction());

/** An interval of time during the run, in ns. */
interface Period {
  readonly from: number;
  readonly until: number;
}

/** A period without updates. */
interface Lull extends Period {
  /**
   * The processes that have already replaced their watcher during this lull (a period without updates). Each process
   * does so at most once per lull.
   */
  readonly replaced: Set<number>;
}

function nextPeriod(time: number, longestPause: number, longest: number, random: Random): Period {
  const from = time + upTo(longestPause, random);
  return { from, until: from + upTo(longest, random) };
}

/**
 * Generates the main phase.
 *
 * The keys in use form a sliding window that advances more and more slowly. As a result, the last change to some key
 * occurs during each fault, and no later write can repair a copy that missed that change. After n updates, there are
 * about √n / 2 keys.
 *
 * Every other process closes its watcher from time to time, so that new watchers start during faults and list keys that
 * no longer change. This becomes rarer as the run goes on, because a system may send its whole log to each new watcher.
 *
 * Watchers also crash and restart. One watcher at a time first stalls for a few seconds, so that it dies with events
 * that it has received but not processed.
 *
 * A watcher that starts in the mode `now` has no position until its first event. To let faults catch watchers in this
 * state, such runs have lulls without updates, and every other process replaces its watcher when a lull begins.
 */
class Changes implements OperationGenerator<WatchOps> {
  /** All keys that have been used so far. */
  readonly keys = new Set<string>();
  readonly #options: WatchOptions;
  #updates = 0;
  /** When the total number of updates reaches this value, a watcher is closed and replaced by a new watcher. */
  #nextEnd = FIRST_END;
  /**
   * The current or next stall, which is a period in which one watcher stops polling for events. It affects the first
   * session that tries to watch during that period.
   */
  #stall: (Period & { session?: number }) | undefined;
  /** The current or next period without updates. */
  #lull: Lull | undefined;
  /**
   * The role of each process. A `mixed` process performs all kinds of operations, and a `dedicated` process only
   * watches. A slow watcher also only watches, and `next` is the earliest time at which it may do so again.
   */
  readonly #roles = new Map<number, 'mixed' | 'dedicated' | { next: number }>();
  #dedicated = 0;
  /** The number of dedicated watchers that started on each node. */
  readonly #dedicatedAt = new Map<string, number>();
  /**
   * Whether any operation has had an unknown outcome. Such an operation ends its process, so from then on, every new
   * process replaces a process that has ended.
   */
  #hasReplacements = false;

  constructor(options: WatchOptions) {
    this.#options = options;
  }

  next(turn: Turn): Invocation<WatchOps> | 'wait' {
    const { process, random, readOnly = false } = turn;
    const role = this.#roleOf(turn);
    if (role === 'dedicated') return STAYING_WATCH;
    if (role !== 'mixed') {
      if (turn.time < role.next) return 'wait';
      role.next = turn.time + SLOW;
      return STAYING_WATCH;
    }
    const lull = this.#lullAt(turn);
    const mayUpdate = !readOnly && lull === undefined;
    if (mayUpdate && random.fraction() >= this.#options.watch) return this.#update(random);
    const stall = this.#stallOf(turn);
    if (stall === 'goes on') return mayUpdate ? this.#update(random) : 'wait';
    if (stall === 'ends' || random.fraction() < RESTARTS) return { f: 'watch', value: 'restart' };
    const value = this.#extraRequestOf(turn);
    if (value && random.fraction() < this.#options[value]) return { f: 'watch', value };
    if (lull === undefined || process % 2 === 0 || lull.replaced.has(process)) return this.#watch(process);
    lull.replaced.add(process);
    return LAST_WATCH;
  }

  observe({ type }: Observation<WatchOps>): void {
    this.#hasReplacements ||= type === 'info';
  }

  /**
   * Returns the role of a process, and assigns one if this is its first turn. A process that replaces an earlier
   * process is always assigned a role that includes writing. Only writers are ever replaced (after a write with an
   * unknown outcome), so without this rule, all clients would eventually do nothing but watch.
   */
  #roleOf({ process, node }: Turn): 'mixed' | 'dedicated' | { next: number } {
    let role = this.#roles.get(process);
    if (role !== undefined) return role;
    const here = this.#dedicatedAt.get(node) ?? 0;
    // Any node may be the one that falls behind, so the dedicated watchers are spread evenly.
    const isDedicated =
      here <= Math.min(...this.#dedicatedAt.values()) &&
      !this.#hasReplacements &&
      this.#dedicated + 1 <= this.#options.dedicated * (this.#roles.size + 1);
    role = !isDedicated ? 'mixed' : ++this.#dedicated % 3 === 0 ? { next: 0 } : 'dedicated';
    this.#dedicatedAt.set(node, here + Number(isDedicated));
    this.#roles.set(process, role);
    return role;
  }

  /**
   * Returns the additional request that this session's watcher sends from time to time, if the options enable any. Each
   * watcher uses only one kind, because the checker reports only a watcher's first anomaly, so a bug in one kind of
   * request would hide a bug in the other.
   */
  #extraRequestOf({ process, session = process }: Turn): 'progress' | 'trim' | undefined {
    const enabled = (['progress', 'trim'] as const).filter((name) => this.#options[name] > 0);
    return enabled[session % enabled.length];
  }

  /** Returns the lull (period without updates) that this turn falls into, if there is one. */
  #lullAt({ time, random }: Turn): Lull | undefined {
    if (this.#options.begins !== 'now') return undefined;
    if (this.#lull === undefined || time >= this.#lull.until)
      this.#lull = { ...nextPeriod(time, BUSY, LULL, random), replaced: new Set() };
    return time >= this.#lull.from ? this.#lull : undefined;
  }

  /**
   * Reports whether the current session is stalled, that is, has temporarily stopped polling for events. Returns
   * `goes on` during a stall, `ends` if the stall has just ended, and undefined if the session is not stalled.
   */
  #stallOf({ process, session = process, time, random }: Turn): 'goes on' | 'ends' | undefined {
    // Schedule a new stall if there is none, or if the previous stall should have ended long ago. A stall can be left
    // over in this way if its session ended before calling `watch` again.
    if (this.#stall === undefined || time >= this.#stall.until + STALL)
      this.#stall = nextPeriod(time, STALL, STALL, random);
    const stall = this.#stall;
    if (time < stall.from || (stall.session ??= session) !== session) return undefined;
    if (time < stall.until) return 'goes on';
    this.#stall = undefined;
    return 'ends';
  }

  #update(random: Random): Invocation<WatchOps> {
    const value = ++this.#updates;
    const number = Math.floor(Math.sqrt(value) / 2) + random.below(this.#options.keys);
    const key = keyName(number);
    this.keys.add(key);
    return number % 2 === 1 && random.fraction() < DELETES
      ? { f: 'delete', key }
      : { f: 'write', key, value };
  }

  replay(recorded: Invocation<WatchOps>): Invocation<WatchOps> {
    if (recorded.key !== undefined) this.keys.add(`${recorded.key}`);
    return recorded;
  }

  #watch(process: number): Invocation<WatchOps> {
    if (process % 2 === 0 || this.#updates < this.#nextEnd) return WATCH;
    this.#nextEnd = 1.1 * this.#updates + FIRST_END;
    return LAST_WATCH;
  }
}

/** The pause after a watch that returned no events, in ns. */
const PAUSE = 100e6;
/**
 * After its final reads, a watcher calls `watch` at most this many times. It stops earlier if two consecutive responses
 * have no events.
 */
const MAX_LAST_WATCHES = 10;

interface Progress {
  /** The time at which the process last invoked `watch`, in ns. */
  askedAt: number;
  /** Whether the last `watch` returned any events. */
  isBehind: boolean;
  /**
   * `calls` counts the `watch` calls since the final reads. `empty` counts the consecutive calls, up to the latest one,
   * that returned no events.
   */
  readonly last: { calls: number; empty: number };
}

/**
 * Generates the final phase, in which each process watches for `withinMs`, reads all keys, and then watches until there
 * are no more events. Every third process first starts a new watcher. Because the keys no longer change, that watcher
 * learns all of them from its first response.
 */
class CatchUp implements OperationGenerator<WatchOps> {
  readonly #withinMs: number;
  readonly #reads: ReturnType<typeof finalReads>;
  readonly #progress = new Map<number, Progress>();
  #began: number | undefined;

  constructor(keys: readonly string[], withinMs: number) {
    this.#withinMs = withinMs;
    this.#reads = finalReads(keys);
  }

  next(turn: Turn): Invocation<WatchOps> | 'wait' | 'done' {
    const { process, time } = turn;
    this.#began ??= time;
    const isRenewed = !this.#progress.has(process) && this.#progress.size % 3 === 1;
    const own = this.#progress.get(process) ?? {
      askedAt: time,
      isBehind: true,
      last: { calls: 0, empty: 0 },
    };
    this.#progress.set(process, own);
    const isOver = time - this.#began >= this.#withinMs * 1e6;
    const read = isOver ? this.#reads.next(turn) : 'done';
    if (read !== 'done') return read;
    if (own.last.empty === 2 || own.last.calls === MAX_LAST_WATCHES) return 'done';
    if (!own.isBehind && time - own.askedAt < PAUSE) return 'wait';
    own.askedAt = time;
    if (isOver) own.last.calls++;
    return isRenewed && !isOver ? LAST_WATCH : WATCH;
  }

  observe(event: Observation<WatchOps>): void {
    if (event.f === 'read') return this.#reads.observe(event);
    const own = this.#progress.get(event.process);
    if (own === undefined || event.type === 'invoke') return;
    own.isBehind = Array.isArray(event.value) && event.value.length > 0;
    if (own.last.calls > 0) own.last.empty = event.type === 'ok' && !own.isBehind ? own.last.empty + 1 : 0;
  }
}

/**
 * Returns whether a watcher received a write that was made on another node. If each key is served by a single node,
 * such as a primary, any write counts.
 */
function receivedFromOtherNode(history: History<WatchOps>): boolean {
  const writtenAt = new Map<unknown, string | undefined>();
  const isAlone = hasOneNodePerKey(history);
  for (const { f, input, node } of history) if (f === 'write') writtenAt.set(input, node);
  return hasAnswer(history, (events, node) =>
    events.some(([, value]) => writtenAt.has(value) && (isAlone || writtenAt.get(value) !== node)),
  );
}

/**
 * Returns whether a watcher resumed on another node and received events. If one node serves all watches, there is
 * nowhere else to resume, so resuming on that node counts.
 */
function resumedElsewhere(history: History<WatchOps>): boolean {
  const answered = [...history].filter(({ f, outcome }) => f === 'watch' && outcome === 'ok');
  const mustStay = answered.every(({ node }) => node === answered[0]?.node);
  return hasAnswer(
    history,
    (events, node, nodeBefore) => events.length > 0 && (mustStay || node !== nodeBefore),
  );
}

/**
 * Returns whether some `watch` call received a response that satisfies `matches`. The first call of each session is
 * ignored.
 */
function hasAnswer(
  history: History<WatchOps>,
  matches: (events: readonly WatchEvent[], node: unknown, nodeBefore: unknown) => boolean,
): boolean {
  const lastNodes = new Map<unknown, unknown>();
  for (const { session, f, outcome, output, node } of history) {
    if (f !== 'watch' || outcome !== 'ok' || !Array.isArray(output)) continue;
    if (lastNodes.has(session) && matches(output, node, lastNodes.get(session))) return true;
    lastNodes.set(session, node);
  }
  return false;
}
