/** Tracks the outcomes of operations during a run, in order to tell whether everything works again after the faults. */
import type { Key } from 'knossos-js';
import type { AttemptFailure } from '../client.ts';
import { soundsLikeComeBackLater } from '../support/error-kinds.ts';

/** The name under which opening a client is tracked like an operation. */
export const CONNECT = 'connect';

/** The number of recent attempts from which the current share of successes is computed. */
const WINDOW = 50;
/** Something has not recovered while its share of successes is this many times lower than usual. */
const DECLINE = 4;
/**
 * An action has not recovered either while this share of its calls fails, if that is {@link DECLINE} times more than
 * usual. In a store, whose share of conflicts varies widely, this applies only to a node that turns requests away with
 * a status such as 503.
 */
const FAILING_SHARE = 0.2;
/** A write counts as failed in these shares if it takes this long, and this many times as long as usual. */
const TOO_SLOW = { ns: 1e9, factor: 20 };
/** A share of successes is trusted only if it is based on this many of them, or if it predicts this many. */
const LEAST_SUCCESSES = 10;
/** An operation has stopped working if it has failed this many times in a row, over at least this time. */
const STOPPED = { failures: 10, ns: 1e9 };
/** An operation counts as broken at some nodes only if it has failed there this many times. */
const LEAST_FAILURES = 5;
/** A series of failures deserves a second look if it is this long, and if its usual chance is less than this. */
const SUSPICIOUS = { failures: 2, chance: 0.01 };
/** A series of failures is no coincidence if it is this long, and if its usual chance is less than this. */
const UNLIKELY = { failures: 10, chance: 1e-6 };
/** At most this many kinds of request are tracked, because their paths may contain random words. */
const MAX_KINDS = 200;
/** If a healthy system takes this many different detours for one kind of request, any other one is usual too. */
const MAX_DETOURS = 5;

/** An operation, one of its requests, or the opening of a client, that has ended. Times are in nanoseconds. */
export interface EndedAttempt {
  /** The name of the operation, a description of the request, or {@link CONNECT}. */
  readonly name: string;
  readonly node: string;
  readonly invokedAt: number;
  readonly endedAt: number;
  /** The attempt has succeeded unless this is set. */
  readonly failure?: AttemptFailure | undefined;
  readonly isRequest?: true;
  /** The client, if it has written or connected and is still in use. */
  readonly process?: number | undefined;
  /** The key that was written, if the workload goes on using it. */
  readonly key?: Key | undefined;
  readonly isWrite?: boolean;
  /** The features that the attempt needs, each as a plural noun phrase. */
  readonly features?: readonly string[] | undefined;
  /** The input of a write. */
  readonly value?: unknown;
}

/** Something that does not work as well as it used to. */
export interface Suspicion {
  /** A clause that says what is wrong, such as `cas did not succeed at n3`. */
  readonly what: string;
  /** A clause that says how it worked before. It is absent if it has never worked. */
  readonly before?: string;
  /** The latest failure. */
  readonly failure: AttemptFailure;
  /** The time since which it has been failing, in nanoseconds. */
  readonly since: number;
  /** The time at which the latest failure ended, in nanoseconds. */
  readonly failedAt: number;
  /** True if there are too many failures for a coincidence. */
  readonly isSignificant: boolean;
  /** The name of the operation or request. It is absent if only a key, a client or a feature is affected. */
  readonly name?: string;
  /** The node, if the share of successes has declined at a particular one. */
  readonly node?: string | undefined;
}

/** The outcomes of one kind of attempt, either at one node or at all of them. */
class Outcomes {
  /** The times at which the first and the last success before the first fault were invoked. */
  beforeFaults: { readonly first: number; last: number } | undefined;
  /** The times at which the latest success and the latest failure were invoked. */
  lastSuccess = -Infinity;
  lastFailure = -Infinity;
  /** The times at which the latest attempt and the latest failure ended. */
  endedAt = -Infinity;
  failedAt = -Infinity;
  /** The number of failures since the latest success. */
  failures = 0;
  failure: AttemptFailure | undefined;
  hasErred = false;
  /** True if the latest failure told the client to come back later. */
  isTurningAway = false;
  /** The number of attempts since the faults were healed, or since the latest error if that came later. */
  withoutError = 0;
  /** Whether each of the latest attempts since the faults were healed was accepted, and how many of them were. */
  recent: boolean[] = [];
  accepted = 0;
  recentFailure: EndedAttempt | undefined;
  /** The time since which the share of accepted attempts has been much lower than usual. */
  declinedSince: number | undefined;

  add({ invokedAt, endedAt, failure }: EndedAttempt, hadFaults: boolean): void {
    this.endedAt = endedAt;
    if (failure === undefined) {
      this.lastSuccess = Math.max(this.lastSuccess, invokedAt);
      this.failures = 0;
      if (!hadFaults) (this.beforeFaults ??= { first: invokedAt, last: invokedAt }).last = invokedAt;
    } else {
      this.lastFailure = Math.max(this.lastFailure, invokedAt);
      this.failures++;
      this.failedAt = endedAt;
      this.failure = failure;
      this.isTurningAway = soundsLikeComeBackLater(failure.message);
      this.hasErred ||= failure.kind === 'error';
    }
  }

  /**
   * Adds an attempt that was invoked after the faults were healed.
   *
   * @param least the share of accepted attempts below which they have declined
   */
  addRecent(attempt: EndedAttempt, least: number): void {
    this.withoutError = attempt.failure?.kind === 'error' ? 0 : this.withoutError + 1;
    if (isAccepted(attempt)) this.accepted++;
    if (this.recent.push(isAccepted(attempt)) > WINDOW && this.recent.shift()) this.accepted--;
    if (!isAccepted(attempt)) this.recentFailure = attempt;
    const required = least * this.recent.length;
    // A few failures prove nothing if they are the usual outcome anyway, which slowness never is.
    const isTelling = required >= 1 / DECLINE || attempt.failure?.kind === 'slowness';
    const hasDeclined = isTelling && this.accepted < required;
    this.declinedSince = hasDeclined ? (this.declinedSince ?? attempt.invokedAt) : undefined;
  }

  forgetRecent(): void {
    this.recent = [];
    this.accepted = this.withoutError = 0;
    this.declinedSince = undefined;
  }
}

const isAccepted = ({ failure }: EndedAttempt): boolean =>
  failure === undefined || failure.kind === 'fruitless';

/** Everything that is known about the attempts that have the same name. */
class Kind {
  readonly anywhere = new Outcomes();
  readonly byNode = new Map<string, Outcomes>();
  readonly isRequest: boolean;
  /** The detours that the healthy system has taken, which are then proper answers at any time. */
  readonly #detours = new Set<string>();
  /** Both counts begin at 1, so that a few attempts do not make either outcome look impossible. */
  readonly #counts = { accepted: 1, others: 1 };
  #best = 0;
  /** The number and the total duration of the first successes. */
  readonly #first = { count: 0, ns: 0 };

  constructor(isRequest: boolean) {
    this.isRequest = isRequest;
  }

  /** The highest share of accepted attempts that the run has had so far, counted from its beginning. */
  get usual(): number {
    const { accepted, others } = this.#counts;
    return Math.max(this.#best, accepted / (accepted + others));
  }

  /** Returns whether a failure is a detour that the system also took before the first fault. */
  isUsualDetour(failure: AttemptFailure | undefined, hadFaults: boolean): boolean {
    if (failure?.detour === undefined) return false;
    if (this.#detours.size >= MAX_DETOURS) return true;
    if (!hadFaults) this.#detours.add(failure.detour);
    return this.#detours.has(failure.detour);
  }

  /** Returns a failure if a successful write has taken much longer than the first ones did. */
  slownessOf({ invokedAt, endedAt, failure, isWrite }: EndedAttempt): AttemptFailure | undefined {
    const [ns, usualNs] = [endedAt - invokedAt, this.#first.ns / this.#first.count];
    if (failure || !isWrite || !(ns > Math.max(TOO_SLOW.ns, TOO_SLOW.factor * usualNs))) return undefined;
    const [took, usual] = [ns, usualNs].map((one) => Math.ceil(one / 1e6));
    return { kind: 'slowness', message: `the response took ${took} ms, instead of ${usual} ms as at first` };
  }

  count(attempt: EndedAttempt): void {
    if (attempt.failure === undefined && this.#first.count < LEAST_SUCCESSES) {
      this.#first.count++;
      this.#first.ns += attempt.endedAt - attempt.invokedAt;
    }
    this.#counts[isAccepted(attempt) ? 'accepted' : 'others']++;
    if (this.#counts.accepted > LEAST_SUCCESSES) this.#best = this.usual;
  }

  at(node: string): Outcomes {
    let outcomes = this.byNode.get(node);
    if (outcomes === undefined) this.byNode.set(node, (outcomes = new Outcomes()));
    return outcomes;
  }
}

/** The failures in a row of the attempts that have one thing in common, such as their key. */
interface Series {
  readonly failures: number;
  /** The probability that a healthy system has this many failures in a row. */
  readonly chance: number;
  readonly since: number;
  readonly last: EndedAttempt;
}

/** Divides attempts into groups by one of their properties, and tracks the groups whose latest attempts have failed. */
class Groups<Group> {
  readonly failing = new Map<Group, Series>();
  readonly #nameOf: (group: Group) => string;
  /** The groups that have worked. It is absent if every group is expected to work. */
  readonly #working: Set<Group> | undefined;

  constructor(nameOf: (group: Group) => string, mustWork: 'always' | 'if it has worked') {
    this.#nameOf = nameOf;
    this.#working = mustWork === 'always' ? undefined : new Set();
  }

  /** @param chance the probability that the attempt fails in a healthy system, or 1 if its failure does not count */
  add(group: Group | undefined, last: EndedAttempt, chance: number): void {
    if (group === undefined) return;
    if (isAccepted(last)) {
      this.#working?.add(group);
      this.failing.delete(group);
    } else if (chance < 1 && this.#working?.has(group) !== false) {
      const earlier = this.failing.get(group) ?? { failures: 0, chance: 1, since: last.invokedAt };
      this.failing.set(group, {
        ...earlier,
        failures: earlier.failures + 1,
        chance: earlier.chance * chance,
        last,
      });
    }
  }

  get suspicions(): Suspicion[] {
    return [...this.failing]
      .filter(([, series]) => exceeds(series, SUSPICIOUS))
      .map(([group, series]) => ({
        what: `${series.failures} ${this.#nameOf(group)} failed in a row`,
        before: 'others succeeded',
        failure: series.last.failure as AttemptFailure,
        since: series.since,
        failedAt: series.last.endedAt,
        isSignificant: exceeds(series, UNLIKELY),
      }));
  }
}

const exceeds = ({ failures, chance }: Series, limit: Pick<Series, 'failures' | 'chance'>): boolean =>
  failures >= limit.failures && chance < limit.chance;

/**
 * Names the feature that a write needs, if its input is a list of steps, as in a transaction, or a list of records,
 * such as jobs.
 */
function featureOf({ name, value }: EndedAttempt): string | undefined {
  const [first] = Array.isArray(value) ? (value as unknown[]) : [];
  if (typeof first !== 'object' || first === null) return undefined;
  const batch = (value as unknown[]).length > 1 ? 'several records that have ' : '';
  if (!Array.isArray(first)) return `calls of ${name} with ${batch}${Object.keys(first).join(' and ')}`;
  const keys = (value as unknown[]).flatMap((step) =>
    Array.isArray(step) && step[0] !== 'r' ? [step[1] as unknown] : [],
  );
  if (keys.length === 0) return undefined;
  return `calls of ${name} that write ${keys.every((key) => key === keys[0]) ? 'one key' : 'several keys'}`;
}

/**
 * Tracks the outcomes of all attempts. A single refusal needs no explanation, so nothing else would reveal the three
 * problems that {@link suspicions} looks for:
 *
 * - An operation or a request works at fewer nodes than before the faults. Roles may move from one node to another, so
 *   these need not be the same nodes.
 * - Its share of timely successes has collapsed, as it does if a pool has lost most of its connections.
 * - One key, client or feature keeps failing at nodes that serve the others.
 *
 * Adding an attempt takes constant time.
 */
export class WorkingOperations {
  /** The latest error: when its attempt was invoked and ended, and its message. */
  readonly lastError = { invokedAt: -Infinity, endedAt: -Infinity, message: '' };
  readonly #kinds = new Map<string, Kind>();
  readonly #keys = new Groups<Key>((key) => `writes to ${key}`, 'always');
  readonly #features = new Groups<string>((name) => name, 'if it has worked');
  readonly #writers = new Groups<number>((process) => `writes of client ${process}`, 'if it has worked');
  readonly #logins = new Groups<number>((process) => `attempts to open client ${process}`, 'always');
  readonly #groups = [this.#features, this.#keys, this.#writers, this.#logins];
  readonly #faults: { readonly hadFaults: () => boolean; readonly healedAt: () => number };
  readonly #areActions: boolean;
  #healedAt = -Infinity;
  #withoutError = 0;
  #longestPause = 0;
  /** True if a client could not be opened before the first fault, so that the system may simply limit their number. */
  #limitsClients = false;

  /**
   * @param faults tells whether there has been a fault, and when one was last healed
   * @param areActions whether the writes are the actions or the driver commands of an application
   */
  constructor(
    faults: { readonly hadFaults: () => boolean; readonly healedAt: () => number },
    areActions = false,
  ) {
    this.#areActions = areActions;
    this.#faults = faults;
  }

  add(given: EndedAttempt): void {
    const { name, node, invokedAt, endedAt, failure, isRequest = false, process } = given;
    const [hadFaults, healedAt] = [this.#faults.hadFaults(), this.#noticeHealing()];
    if (failure?.kind === 'error' && invokedAt >= this.lastError.invokedAt) {
      Object.assign(this.lastError, { invokedAt, endedAt, message: failure.message });
      this.#longestPause = Math.max(this.#longestPause, this.#withoutError);
      this.#withoutError = 0;
    } else if (!isRequest && name !== CONNECT && invokedAt >= healedAt) this.#withoutError++;
    let kind = this.#kinds.get(name);
    if (kind === undefined && isRequest && this.#kinds.size >= MAX_KINDS) return;
    if (kind === undefined) this.#kinds.set(name, (kind = new Kind(isRequest)));
    const attempt = kind.isUsualDetour(failure, hadFaults) ? { ...given, failure: undefined } : given;
    const [here, { anywhere, usual }] = [kind.at(node), kind];
    here.add(attempt, hadFaults);
    anywhere.add(attempt, hadFaults);
    kind.count(attempt);
    const isRecent = invokedAt >= healedAt;
    if (name === CONNECT) {
      if (failure && !hadFaults) this.#limitsClients = true;
      const counts = failure && isRecent && !this.#limitsClients && this.#servesOthers(node, invokedAt);
      // Most attempts to connect are made during faults, so the usual share says nothing about a healthy system.
      return this.#logins.add(process, attempt, counts ? 0.5 : 1);
    }
    if (isRecent) {
      const slowness = hadFaults ? kind.slownessOf(attempt) : undefined;
      const isAction = this.#areActions && hadFaults && attempt.isWrite;
      const lenient = usual / DECLINE;
      const strict = Math.max(lenient, 1 - Math.max(FAILING_SHARE, DECLINE * (1 - usual)));
      const counted = slowness ? { ...attempt, failure: slowness } : attempt;
      here.addRecent(
        counted,
        isAction || (!this.#areActions && hadFaults && here.isTurningAway) ? strict : lenient,
      );
      anywhere.addRecent(counted, isAction ? strict : lenient);
    }
    // A node that accepts nothing may have lost its role.
    const chance = isRecent && here.accepted > 0 ? 1 - usual : 1;
    this.#keys.add(attempt.key, attempt, chance);
    this.#writers.add(process, attempt, chance);
    this.#features.add(featureOf(attempt), attempt, chance);
    // Without a fault, a request that is refused from some point on has probably asked for something that has run out.
    for (const feature of attempt.features ?? [])
      this.#features.add(feature, attempt, hadFaults ? chance : 1);
  }

  /** Returns whether any operation that was invoked in the last second before the given time has succeeded at a node. */
  #servesOthers(node: string, now: number): boolean {
    return this.#kinds
      .values()
      .some(({ byNode }) => (byNode.get(node)?.lastSuccess ?? -Infinity) > now - 1e9);
  }

  /** Forgets the recent outcomes if another fault has been healed. Returns the time of the latest healing. */
  #noticeHealing(): number {
    const healedAt = this.#faults.healedAt();
    if (healedAt === this.#healedAt) return healedAt;
    this.#withoutError = this.#longestPause = 0;
    this.forgetRecent();
    return (this.#healedAt = healedAt);
  }

  /** Makes the shares of successes and the series of failures begin anew, because the conditions have changed. */
  forgetRecent(): void {
    for (const { failing } of this.#groups) failing.clear();
    for (const { anywhere, byNode } of this.#kinds.values())
      for (const outcomes of [anywhere, ...byNode.values()]) outcomes.forgetRecent();
  }

  /** Returns everything that works less well than it used to. Operations that fail at whole nodes come first. */
  suspicions(): Suspicion[] {
    const healedAt = this.#noticeHealing();
    const kinds = [...this.#kinds];
    return [
      ...kinds.flatMap(([name, kind]) => tooFewNodes(name, kind, healedAt) ?? []),
      ...this.#groups.flatMap(({ suspicions }) => suspicions),
      ...kinds.flatMap(([name, kind]) => declines(name, kind)),
    ];
  }

  /** Returns whether the suspected operation has ended at its node since {@link forgetRecent} was last called. */
  wasTriedRecently({ name = '', node }: Suspicion): boolean {
    const kind = this.#kinds.get(name);
    return Boolean((node === undefined ? kind?.anywhere : kind?.byNode.get(node))?.recent.length);
  }

  /** The number of operations that have been answered since the latest error, and since the faults were healed. */
  get withoutError(): number {
    this.#noticeHealing();
    return this.#withoutError;
  }

  /** The length of the longest series of operations that an error has ended since the faults were healed. */
  get longestPause(): number {
    this.#noticeHealing();
    return this.#longestPause;
  }

  /** True if an operation that has worked has not ended once since the faults were healed. */
  get hasUntried(): boolean {
    this.#noticeHealing();
    return [...this.#kinds].some(
      ([name, { isRequest, anywhere }]) =>
        name !== CONNECT && !isRequest && anywhere.lastSuccess > -Infinity && anywhere.recent.length === 0,
    );
  }

  /**
   * Returns the lowest number of attempts that any operation or request has had at a node, since the faults were healed
   * and since its latest error there. It ignores those that have never worked, or that last ended before `since`.
   */
  fewestWithoutError(since: number): number {
    this.#noticeHealing();
    return Math.min(
      ...[...this.#kinds]
        .flatMap(([name, { byNode }]) => (name === CONNECT ? [] : [...byNode.values()]))
        .filter(({ lastSuccess, endedAt }) => lastSuccess > -Infinity && endedAt >= since)
        .map(({ withoutError }) => withoutError),
    );
  }

  /** Returns the number of failures since each node's latest success, for all operations but the given ones. */
  failuresExcept(names: readonly string[]): number {
    return [...this.#kinds]
      .flatMap(([name, { byNode }]) => (names.includes(name) ? [] : [...byNode.values()]))
      .reduce((sum, { failures }) => sum + failures, 0);
  }
}

/**
 * Checks whether a kind of attempt works at as many nodes as it did at one time before the faults. It works at a node if
 * it has succeeded there since `healedAt`, or has not failed since its last success. If it has lately only failed, at
 * every node, it does not work even if it has succeeded since `healedAt`. A kind that has only ever been refused is
 * ignored.
 */
function tooFewNodes(name: string, { anywhere, byNode }: Kind, healedAt: number): Suspicion | undefined {
  const hasWorked = anywhere.lastSuccess > -Infinity;
  if (!hasWorked && !anywhere.hasErred) return undefined;
  // Clients that are connected do not connect again, so the failures of a single client would look like a series.
  const hasStopped = ({ failures, failedAt, lastSuccess }: Outcomes): boolean =>
    name !== CONNECT && failures >= STOPPED.failures && failedAt > lastSuccess + STOPPED.ns;
  const failing = [...byNode].filter(
    ([, one]) =>
      (hasStopped(anywhere) || hasStopped(one) || one.lastSuccess < healedAt) &&
      one.lastSuccess < one.lastFailure,
  );
  const outcomes = failing.map(([, one]) => one).toSorted((a, b) => b.failedAt - a.failedAt);
  const [latest] = outcomes;
  if (latest === undefined) return undefined;
  const spans = [...byNode.values()].flatMap(({ beforeFaults }) => beforeFaults ?? []);
  const workedAt = Math.max(
    1,
    ...spans.map((one) => spans.filter(({ first, last }) => first <= one.first && one.first <= last).length),
  );
  if (byNode.size - failing.length >= workedAt) return undefined;
  const nodes = new Intl.ListFormat('en-GB').format(failing.map(([node]) => node).toSorted());
  return {
    what: `${name} did not succeed at ${nodes}`,
    ...(hasWorked && {
      before: `it had worked ${workedAt > 1 ? `at ${workedAt} nodes earlier` : 'earlier'}`,
    }),
    failure: latest.failure as AttemptFailure,
    since: latest.lastSuccess,
    failedAt: latest.failedAt,
    isSignificant: outcomes.reduce((sum, { failures }) => sum + failures, 0) >= LEAST_FAILURES,
    name,
  };
}

/** Checks the recent share of successes of a kind of attempt, in the whole cluster and at each node that serves it. */
function declines(name: string, { anywhere, byNode, usual }: Kind): Suspicion[] {
  return [[undefined, anywhere] as const, ...byNode].flatMap(([node, outcomes]) => {
    const { declinedSince, accepted, recent, recentFailure } = outcomes;
    const isSlow = recentFailure?.failure?.kind === 'slowness';
    // A slow node holds up its clients, so it gets few attempts.
    const hasEnough = isSlow || usual * recent.length >= LEAST_SUCCESSES;
    // A node that accepts nothing has either lost its role, or is among the failing nodes of `tooFewNodes`.
    const isServed = accepted > 0 || isSlow || (node === undefined && anywhere.lastSuccess > -Infinity);
    if (declinedSince === undefined || !isServed) return [];
    return {
      what: `${name} still failed in ${recent.length - accepted} of its last ${recent.length} attempts${node === undefined ? '' : ` at ${node}`}`,
      before: `${Math.round(100 * usual)} % had succeeded earlier`,
      failure: recentFailure?.failure as AttemptFailure,
      since: declinedSince,
      failedAt: recentFailure?.endedAt as number,
      isSignificant: hasEnough && recent.length - accepted >= LEAST_FAILURES,
      name,
      node,
    };
  });
}
