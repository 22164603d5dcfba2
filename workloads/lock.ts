import type { History, Operation } from 'knossos-js';
import type { Random } from '../harness/random.ts';
import { lowerBound } from '../harness/support/lower-bound.ts';
import type {
  Invocation,
  Observation,
  OperationGenerator,
  RunSize,
  Turn,
  Workload,
} from '../harness/workload.ts';
import { withHint } from './shared/kept-writes.ts';
import { keyName } from './shared/rotating-keys.ts';
import { milliseconds, numberFrom, oneOf, wholeNumber } from './shared/options.ts';
import { mutualExclusion } from './rules/mutual-exclusion/mutual-exclusion.ts';

/**
 * The result of a successful acquire. `token` is the fencing token for the protected resource, and `leaseMs` is the
 * duration of the lease. Either is null if the service does not provide it. `leaseMs` is the string `renewed` if a
 * client library keeps the lease alive and notifies the holder when the lock is lost.
 */
export type Grant = readonly [token: number | null, leaseMs: number | null | 'renewed'];

/** The operations of the `lock` workload. Each key identifies a lock. */
export type LockOps = {
  /**
   * Acquires the lock. Returns `false` if the lock is already held, or if it remained held for longer than the service
   * is willing to wait. Once all faults have been healed, the input is `settled`, which the service can ignore.
   */
  acquire: { in: void | 'settled'; out: false | Grant };
  /**
   * Accesses the protected resource with the given token, and returns `false` if the resource rejects the token. If a
   * client library keeps the lease alive (the grant contained `renewed`), the client must first ask the library whether
   * it still holds the lock. If the lock has been lost, the client returns `lost` without accessing the resource.
   */
  use: { in: number | null; out: boolean | 'lost' };
  /**
   * Releases the lock. Returns `false` if the lock had already been lost or released. Some releases are deliberately
   * sent twice.
   */
  release: { in: number | null; out: boolean };
};

export interface LockOptions {
  /** The number of locks. Fewer locks mean more contention. */
  readonly locks: number;
  /** The average time for which a lock is held, in ms. */
  readonly hold: number;
  /** The fraction of holders that die and never use or release their lock again. */
  readonly deaths: number;
  /**
   * The fraction of holders that stall between checking their lease and using the lock. This simulates a long garbage
   * collection pause.
   */
  readonly stalls: number;
  /**
   * The duration of a stall, in ms. If the lease would outlast the stall, the stall is extended to two and a half
   * leases.
   */
  readonly stall: number;
  /**
   * `exclusion`: no process uses a lock that another holds. `fencing`: the resource rejects uses with a stale
   * token.
   */
  readonly promise: 'exclusion' | 'fencing';
  /**
   * Whether a lock may stay taken after its holder has died. Note that all holders die at the end of the main phase.
   */
  readonly mayBeLost: boolean;
  /**
   * How soon a lock must become available once its holder has died and all faults are healed, in ms. The service is
   * always allowed twice the longest lease that it has granted. Set this option if it needs longer, for example because
   * it imposes a delay after each lease.
   */
  readonly recovery: number;
}

/** The average time that a process waits after a refused acquire or a release. */
const RETRY_NS = 50e6;
/**
 * After a lock is granted, all other processes wait so that the new holder can use the lock first. This is the longest
 * that they wait.
 */
const GO_FIRST_NS = 400e6;
/**
 * Returns how long the final phase keeps trying to acquire a lock. The checker gives an abandoned lock a certain time
 * to become available, and the final phase waits 1.5 times as long.
 */
const finalWaitMs = ({ recovery }: LockOptions, leaseMs: number): number =>
  1.5 * Math.max(recovery, 2 * leaseMs);
/**
 * The planner assumes that no lease lasts longer than this. It needs an assumption because it sets the time limit of
 * the final phase before the service has granted any lease. If leases are longer, set the option `recovery`.
 */
const MAX_LEASE_MS = 60_000;
const STALL_LEASES = 2.5;
/**
 * The probability that a lock holder dies after a stall, without releasing its lock. This case matters because a
 * stalled holder uses its lock late, and some services treat a late use as a new acquire. The probability applies only
 * if the test lets holders die.
 */
const DEATHS_AFTER_STALL = 1 / 4;
/**
 * The interval between attempts to acquire a lock in the final phase. Some faulty services renew the holder's lease
 * whenever they refuse an acquire. The interval is shorter than any lease, so such a service never frees the lock and
 * is caught.
 */
const FINAL_RETRY_NS = 0.3e9;
/**
 * `LONG_HOLD_SHARE` is the fraction of holders that keep their lock for a long time, and `LONG_HOLD_USES` is how many
 * times each of them uses it. Other holders use a lock two or three times.
 */
const LONG_HOLD_SHARE = 1 / 3;
const LONG_HOLD_USES = 15;
/**
 * The longest lease that counts as short. With a short lease, a long-term holder keeps using its lock until the lease
 * expires. Doing so with longer leases would make the lock change hands too rarely.
 */
const SHORT_LEASE_MS = 3000;
/**
 * The fraction of releases that are sent twice, as if the client had missed the first response. By the time of the
 * second release, another process may hold the lock.
 */
const REPEATED_RELEASES = 1 / 5;

const lock: Workload<LockOps, LockOptions> = {
  name: 'lock',
  about: 'acquires, uses and releases locks while some holders crash or stall; no lock may have two holders',
  defaults: {
    locks: 3,
    hold: 60,
    deaths: 0.03,
    stalls: 0,
    stall: 2500,
    promise: 'exclusion',
    mayBeLost: false,
    recovery: 8000,
  },
  variations: { locks: [1, 3, 8], hold: [20, 200, 1000] },
  intolerantOf: ['clock'],
  reads: [],
  // Close a client as soon as one of these operations times out, instead of waiting for a late response. Some services
  // release a client's locks when its connection is closed.
  ignoreLateAnswers: ['acquire', 'use', 'release'],
  allowedValues: {
    locks: wholeNumber(),
    hold: milliseconds(),
    deaths: numberFrom(),
    stalls: {
      should: 'a non-negative number, and stalls plus deaths must not exceed 1',
      holds: (stalls, { deaths }) => stalls >= 0 && deaths + stalls <= 1,
    },
    stall: milliseconds(),
    promise: oneOf('exclusion', 'fencing'),
    recovery: milliseconds(),
  },
  main: (options, random) => new Holders(options, random),
  final: (options, random, main) =>
    new FinalHolders(options, random, main instanceof Holders ? main.longestLeaseMs : 0),
  finalWaitMs: (options) => finalWaitMs(options, MAX_LEASE_MS),
  checkers: ({ promise, mayBeLost, recovery }) => [
    mutualExclusion({ promise, recoveryMs: mayBeLost ? Infinity : recovery }),
  ],
  sometimes: ({ deaths, stalls, promise, mayBeLost }, { clients, kills = [] }) => ({
    ...(clients > 1 && {
      'a lock passed from one process to another': changedHands,
      'a process tried to acquire a lock that another process held': acquireOverlappedHold,
    }),
    'a lock was used': (history) =>
      hasOperation(history, ({ f, outcome, output }) => f === 'use' && outcome === 'ok' && output !== 'lost'),
    ...(kills.length > 0 && {
      'a lock or its fencing token survived a kill, unless the outage was longer than the leases': (
        history,
      ) => couldShowLostState(history, kills) || leasesExpiredInEveryOutage(history, kills),
    }),
    ...(!mayBeLost && {
      'every lock was acquired after all faults were healed': withHint(
        'Does the service grant locks again after the faults? If it needs more time, raise --with recovery=.',
        allAcquiredInTheEnd,
      ),
    }),
    ...(deaths > 0 && { 'a lock was acquired again after its holder had died': recoveredFromDeath }),
    ...(promise === 'fencing' &&
      stalls > 0 && {
        'a use of a lock was rejected': (history: History<LockOps>) =>
          hasOperation(history, ({ f, output }) => f === 'use' && output === false),
      }),
  }),
};

export default lock;

/** A lock that a process holds. */
interface Holding {
  readonly key: string;
  readonly token: number | null;
  /** The time at which the holder stops using the lock, because its lease may have expired by then. */
  readonly until: number;
  /** The time of the holder's next operation. */
  next: number;
  /** The number of remaining uses of the lock by this holder. */
  uses: number;
  readonly dies: boolean;
  /** Whether the holder stalls, in which case it uses the lock without checking its lease. */
  readonly stalled: boolean;
}

/** Generates the main phase, in which each process acquires a lock, uses it several times and releases it. */
class Holders implements OperationGenerator<LockOps> {
  readonly #options: LockOptions;
  readonly #random: Random;
  readonly #pending = new Map<number, { readonly key: string; readonly time: number }>();
  readonly #holding = new Map<number, Holding>();
  readonly #refused = new Set<number>();
  /** For each process, the release that it will resend before its next acquire. */
  readonly #repeated = new Map<number, Invocation<LockOps>>();
  readonly #idleUntil = new Map<number, number>();
  /**
   * Maps each process that has priority to the time at which its priority expires. When a lock is granted, every
   * process that believes it holds the lock gets to use it before any other process continues. The checker needs these
   * uses to prove that two processes held the lock at once. Without priority, a lease could expire before its holder's
   * next turn if the request rate is low.
   */
  readonly #goFirst = new Map<number, number>();
  #lastTurn = 0;
  longestLeaseMs = 0;

  constructor(options: LockOptions, random: Random) {
    this.#options = options;
    this.#random = random;
  }

  next({ process, time, written }: Turn): Invocation<LockOps> | 'wait' {
    this.#lastTurn = time;
    for (const [holder, until] of this.#goFirst) if (time >= until) this.#goFirst.delete(holder);
    const goesFirst = this.#goFirst.delete(process);
    if (!goesFirst && this.#goFirst.size > 0) return 'wait';
    const holding = this.#holding.get(process);
    if (holding) {
      if (time < holding.next && !goesFirst) return 'wait';
      const mayUse = holding.stalled || time < holding.until;
      if ((holding.uses > 0 || goesFirst) && mayUse) {
        holding.uses--;
        holding.next = time + this.#pause();
        return { f: 'use', key: holding.key, value: holding.token };
      }
      this.#holding.delete(process);
      this.#delayNextAcquire(process, time);
      if (!holding.dies) {
        const release = { f: 'release', key: holding.key, value: holding.token } as const;
        if (this.#random.fraction() < REPEATED_RELEASES) this.#repeated.set(process, release);
        return release;
      }
    }
    if (this.#refused.delete(process)) this.#delayNextAcquire(process, time);
    if (time < (this.#idleUntil.get(process) ?? 0)) return 'wait';
    const repeated = this.#repeated.get(process);
    if (repeated && this.#repeated.delete(process)) return repeated;
    const key = String(written ?? keyName(this.#random.below(this.#options.locks)));
    this.#pending.set(process, { key, time });
    return { f: 'acquire', key, value: undefined };
  }

  replay(recorded: Invocation<LockOps>, { process, time }: Turn): Invocation<LockOps> | undefined {
    if (recorded.f === 'acquire') {
      this.#holding.delete(process);
      this.#pending.set(process, { key: String(recorded.key), time });
      return recorded;
    }
    const holding = this.#holding.get(process);
    if (!holding || holding.key !== recorded.key) return undefined;
    if (recorded.f === 'release') this.#holding.delete(process);
    else if (!holding.stalled && time >= holding.until) return undefined;
    return { ...recorded, value: holding.token };
  }

  observe({ process, type, f, value }: Observation<LockOps>): void {
    const pending = this.#pending.get(process);
    if (type === 'invoke') return;
    if (type === 'info') this.#holding.delete(process);
    const lost = value === 'lost' && this.#holding.get(process);
    if (lost) lost.uses = 0;
    if (f !== 'acquire' || !pending) return;
    this.#pending.delete(process);
    if (type !== 'ok' || value === false) return void this.#refused.add(process);
    const [token, lease] = value as Grant;
    const leaseMs = lease === 'renewed' ? null : lease;
    this.longestLeaseMs = Math.max(this.longestLeaseMs, leaseMs ?? 0);
    const { deaths, stalls, stall } = this.#options;
    const stallMs = leaseMs !== null && leaseMs >= stall ? STALL_LEASES * leaseMs : stall;
    const fate = this.#random.fraction();
    const stalled = fate >= deaths && fate < deaths + stalls;
    const isLongHold = this.#random.fraction() < LONG_HOLD_SHARE;
    this.#holding.set(process, {
      key: pending.key,
      token,
      // The lease began after the acquire was sent, so it lasts at least until this time.
      until: pending.time + (leaseMs === null ? Infinity : leaseMs * 1e6),
      // Start the stall at the time when the generator was last called, which approximates the current time. Measuring
      // from the invocation of the acquire would not work, because waiting for the lock may have taken longer than the
      // whole stall.
      next: stalled ? this.#lastTurn + stallMs * 1e6 : pending.time,
      uses: !isLongHold
        ? 2 + this.#random.below(2)
        : !stalled && (leaseMs ?? Infinity) <= SHORT_LEASE_MS
          ? Infinity
          : LONG_HOLD_USES,
      dies: deaths > 0 && fate < deaths + stalls * DEATHS_AFTER_STALL,
      stalled,
    });
    for (const [holder, held] of this.#holding)
      if (held.key === pending.key && !held.stalled)
        this.#goFirst.set(holder, Math.min(held.until, pending.time + GO_FIRST_NS));
  }

  #delayNextAcquire(process: number, time: number): void {
    this.#idleUntil.set(process, time + Math.round(RETRY_NS * (0.5 + this.#random.fraction())));
  }

  /** Returns a random pause between two uses of a lock, in ns. */
  #pause(): number {
    return Math.round(this.#options.hold * 1e6 * (0.2 + 0.6 * this.#random.fraction()));
  }
}

/**
 * Generates the final phase, which acquires and releases each lock once more. If the test lets holders die, the first
 * process to acquire each lock dies without releasing it, and the other processes keep trying to acquire that lock.
 */
class FinalHolders implements OperationGenerator<LockOps> {
  readonly #random: Random;
  readonly #remaining: Set<string>;
  /** The locks whose next holder will die. */
  readonly #deaths: Set<string>;
  readonly #pending = new Map<number, string>();
  readonly #holding = new Map<number, { readonly key: string; readonly token: number | null }>();
  readonly #nextTry = new Map<string, number>();
  readonly #waitMs: number;
  #deadline: number | undefined;

  constructor(options: LockOptions, random: Random, leaseMs: number) {
    const { locks, deaths, mayBeLost } = options;
    this.#waitMs = finalWaitMs(options, leaseMs);
    this.#remaining = new Set(Array.from({ length: locks }, (_, i) => keyName(i)));
    this.#deaths = new Set(deaths > 0 && !mayBeLost ? this.#remaining : []);
    this.#random = random;
  }

  next({ process, time }: Turn): Invocation<LockOps> | 'wait' | 'done' {
    this.#deadline ??= time + this.#waitMs * 1e6;
    const held = this.#holding.get(process);
    if (held) {
      this.#holding.delete(process);
      return { f: 'release', key: held.key, value: held.token };
    }
    if (this.#remaining.size === 0 || time > this.#deadline) return 'done';
    const due = [...this.#remaining].filter((key) => time >= (this.#nextTry.get(key) ?? 0));
    if (due.length === 0) return 'wait';
    const key = this.#random.pick(due);
    this.#nextTry.set(key, time + FINAL_RETRY_NS);
    this.#pending.set(process, key);
    return { f: 'acquire', key, value: 'settled' };
  }

  observe({ process, type, f, value }: Observation<LockOps>): void {
    const key = this.#pending.get(process);
    if (f !== 'acquire' || type === 'invoke' || key === undefined) return;
    this.#pending.delete(process);
    if (type !== 'ok' || value === false || this.#deaths.delete(key)) return;
    this.#remaining.delete(key);
    this.#holding.set(process, { key, token: (value as Grant)[0] });
  }
}

type Op = Operation<LockOps>;
type Kill = NonNullable<RunSize['kills']>[number];

function hasOperation(history: History<LockOps>, matches: (operation: Op) => boolean): boolean {
  for (const operation of history) if (matches(operation)) return true;
  return false;
}

const granted = ({ f, outcome, output }: Op): boolean =>
  f === 'acquire' && outcome === 'ok' && output !== false;

/**
 * Returns whether every lock was granted in the final phase. The checker tolerates refused acquires as long as other
 * acquires are failing, so without this requirement, a service could pass without ever granting a lock.
 */
function allAcquiredInTheEnd(history: History<LockOps>): boolean {
  const final = [...history].filter(({ f, input }) => f === 'acquire' && input === 'settled');
  const acquired = new Set(final.filter(granted).map(({ key }) => key));
  return final.every(({ key }) => acquired.has(key));
}

function changedHands(history: History<LockOps>): boolean {
  const last = new Map<unknown, number>();
  return hasOperation(history, (operation) => {
    if (!granted(operation)) return false;
    const before = last.get(operation.key);
    last.set(operation.key, operation.process);
    return before !== undefined && before !== operation.process;
  });
}

/** Whether a process tried to acquire a lock while another one held it. */
function acquireOverlappedHold(history: History<LockOps>): boolean {
  const holder = new Map<unknown, Op>();
  return hasOperation(history, (operation) => {
    const { f, key, process, outcome } = operation;
    const held = holder.get(key);
    if (f === 'release' && held?.process === process) holder.delete(key);
    if (f !== 'acquire' || outcome === 'fail') return false;
    if (held && held.process !== process && operation.return > held.return) return true;
    if (granted(operation)) holder.set(key, operation);
    return false;
  });
}

/**
 * Returns whether the run could have detected a service that loses its state when it is killed. There are two ways to
 * detect that. The fencing tokens may stop increasing after the kill. Or a lock may have been held during the kill, in
 * which case its holder can no longer release it, and other processes can acquire it.
 */
function couldShowLostState(history: History<LockOps>, kills: readonly Kill[]): boolean {
  /** Maps each lock to the latest acquire that succeeded or may have succeeded. */
  const last = new Map<unknown, Op>();
  return hasOperation(history, (operation) => {
    const { f, key, process, outcome, output, callTime } = operation;
    if (f === 'use' || outcome === 'fail') return false;
    if (granted(operation) && (output as Grant)[0] !== null) return true;
    if (f === 'acquire' && output !== false) return (last.set(key, operation), false);
    const held = last.get(key);
    const isHeld = f === 'acquire' || (output === true && held?.process === process);
    return (
      isHeld && kills.some(([before, after]) => (held?.returnTime ?? Infinity) < before && after < callTime)
    );
  });
}

/**
 * Returns whether every kill silenced the service for longer than its leases last. All locks had then expired before the
 * service answered again, so it had nothing to remember, and no number of such kills could show that a lock survives.
 * Kills that precede the first grant do not count.
 */
function leasesExpiredInEveryOutage(history: History<LockOps>, kills: readonly Kill[]): boolean {
  const answers: number[] = [];
  let [leaseNs, firstGrant] = [0, Infinity];
  for (const operation of history) {
    const { f, outcome, output, returnTime } = operation;
    if (f !== 'use' && outcome === 'ok') answers.push(returnTime);
    if (!granted(operation)) continue;
    const [, lease] = output as Grant;
    leaseNs = Math.max(leaseNs, typeof lease === 'number' ? lease * 1e6 : Infinity);
    firstGrant = Math.min(firstGrant, returnTime);
  }
  answers.sort((a, b) => a - b);
  const relevant = kills.filter(([, after]) => firstGrant <= after);
  return (
    relevant.length > 0 &&
    relevant.every(([before, after]) => {
      const i = lowerBound(0, answers.length, (index) => (answers[index] as number) <= after);
      const [last = NaN, next = NaN] = [answers[i - 1], answers[i]];
      // A fault such as a crash loop spans many kills, so the silence must also cover its beginning.
      return next - last > leaseNs && last < before + leaseNs;
    })
  );
}

/** Returns whether some lock was acquired even though its previous holder had not released it. */
function recoveredFromDeath(history: History<LockOps>): boolean {
  const holder = new Map<unknown, number>();
  return hasOperation(history, (operation) => {
    const { f, key, process, outcome } = operation;
    if (f === 'release' && outcome !== 'fail' && holder.get(key) === process) holder.delete(key);
    if (!granted(operation)) return false;
    if (holder.has(key)) return true;
    holder.set(key, process);
    return false;
  });
}
