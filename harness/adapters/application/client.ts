import type { Key } from 'knossos-js';
import type { AdapterCall, Call, CallDetails, RunningSystem, StartedWorkload } from '../../client.ts';
import { EnvironmentError, NotApplied, RoutineError, Surprise } from '../../errors.ts';
import { seeded, type Random } from '../../random.ts';
import { isViolation } from '../../support/inspect-error.ts';
import { deadline } from '../../time.ts';
import type { Evaluation, Probe } from '../../workload.ts';
import type { ActionCall, ActionContext, Application, InvariantContext, SentRequest } from './types.ts';
import { prerequisitesOf, type NamedInvariant } from './definition.ts';
import { Exchanges, type EndedRequest } from './exchanges.ts';
import { EVERY_REPLICA } from './generators.ts';
import { isNotApplied } from '../../support/inspect-error.ts';
import { evaluation, Refused, resultOfAction, SpoiledChecks } from './outcomes.ts';
import { quote, Routes, servicesFor, type RunningServices } from './services.ts';

const SETUP_MS = 120_000;
const MAX_SHOWN_REQUESTS = 12;
/** After an action has succeeded this many times, the session of its client is set aside until the faults are over. */
const SET_ASIDE_AFTER = 5;

/** A request with the time at which it was sent, in seconds since the start of the run. */
type TimedRequest = SentRequest & { readonly at: number };

const resultsOf = (calls: readonly ActionCall[]): ActionContext['earlier'] =>
  Object.fromEntries(
    calls.flatMap(({ action, outcome, result }) => (outcome === 'ok' ? [[action, result]] : [])),
  );

/** The node of a client, the names of all nodes that serve clients, and the client's sessions. */
class Place {
  readonly own: string;
  readonly all: readonly string[];
  readonly #sessions = new Map<string, ActionContext['session']>();

  constructor(own: string, all: readonly string[]) {
    this.own = own;
    this.all = all;
  }

  /** Returns the session for a call that must go to the replica `via`. A login may be valid at one replica only. */
  sessionAt(via = this.own): ActionContext['session'] {
    const session = this.#sessions.get(via) ?? {};
    this.#sessions.set(via, session);
    return session;
  }

  /** Takes the client's usual session away, unless it is empty. The client goes on like a new user. */
  setAside(): OldSession | undefined {
    const session = this.sessionAt();
    if (Object.keys(session).length === 0) return undefined;
    this.#sessions.delete(this.own);
    return { session, node: this.own };
  }
}

/** The session of a user who comes back after the faults. */
interface OldSession {
  readonly session: ActionContext['session'];
  readonly node: string;
}

/** Runs the application's `setup` function, and returns the application's clients for one run. */
export async function startApplication(
  definition: Application,
  invariants: readonly NamedInvariant[],
  run: RunningSystem,
): Promise<StartedWorkload> {
  const { time } = run;
  const services: RunningServices = { all: run.services };
  const random = seeded(run.seed).fork('clients');
  await setUp(definition, run, services);
  const log = new CallLog();
  const spoiled = new SpoiledChecks();
  /** The keys on which an idempotent call has been repeated in the final phase, long after its first attempt. */
  const retriedLate = new Set<Key>();
  const successes = new Map<string, number>();
  const oldSessions = new Map<string, OldSession | undefined>();
  /** The replicas at which each action has succeeded. Old keys go to them in turn, because a key may be stuck at only one. */
  const replicasOf = new Map(Object.keys(definition.actions).map((name) => [name, new Set<string>()]));
  const oldKeys: Key[] = [];
  const replicaFor = (action: string, oldKey: Key): string | undefined => {
    const replicas = [...(replicasOf.get(action) ?? [])].toSorted();
    if (!oldKeys.includes(oldKey)) oldKeys.push(oldKey);
    return replicas[oldKeys.indexOf(oldKey) % replicas.length];
  };

  const perform = async (action: string, place: Place, call: Call): Promise<unknown> => {
    const { key, signal } = call;
    const probe = call.value as Probe | undefined;
    if (probe?.isRetry) retriedLate.add(key);
    const old = probe && probe.oldKey === undefined ? oldSessions.get(action) : undefined;
    const via = probe?.oldKey === undefined || probe.isRetry ? old?.node : replicaFor(action, key);
    const earlier = resultsOf(log.viewFromNow(key)());
    const requests: TimedRequest[] = [];
    const end = log.begin(action, key, requests);
    const isIdempotent = definition.idempotent?.includes(action) === true;
    const stream = isIdempotent ? `${action} ${key}` : `${action} ${key} ${log.size}`;
    // The two copies of an idempotent call share their random numbers, but each chooses its own replicas.
    const routes = new Routes(random.fork(`routes ${log.size}`), via);
    const exchanges = new Exchanges();
    exchanges.onRequest = (request) => requests.push({ ...request, at: time.now() / 1e9 });
    const prerequisites = prerequisitesOf(action, definition.after);
    const context: ActionContext = {
      ...servicesFor(services, { random: random.fork(stream), signal }, routes, exchanges),
      key: String(key),
      session: old?.session ?? place.sessionAt(via),
      earlier,
      get node() {
        return routes.choose(place.all, place.own);
      },
    };
    try {
      const missing = prerequisites.find((name) => !Object.hasOwn(earlier, name));
      if (missing !== undefined) throw new NotApplied(`${missing} has not succeeded on this key`);
      const result = await resultOfAction(() => definition.actions[action]?.(context), exchanges);
      reportRequests(call, exchanges.ended);
      end('ok', result);
      if (probe) return { result };
      for (const name of routes.chosen) replicasOf.get(action)?.add(name);
      successes.set(action, (successes.get(action) ?? 0) + 1);
      if (successes.get(action) === SET_ASIDE_AFTER && prerequisites.length === 0 && !signal.aborted)
        oldSessions.set(action, place.setAside());
      return result;
    } catch (error) {
      const hadOutage = exchanges.unanswered.some(({ ending }) => ending === 'outage');
      const isProperAnswer = isNotApplied(error) && !(error instanceof Refused) && !hadOutage;
      if (isNotApplied(error)) end('fail');
      reportRequests(call, exchanges.ended, isProperAnswer);
      if (probe === undefined) throw error;
      // The duplicate of a successful call only shows whether the application accepts duplicates.
      const isRefusal = error instanceof Refused || error instanceof RoutineError;
      if (isProperAnswer || (isRefusal && Object.hasOwn(earlier, action))) return { refused: String(error) };
      // A key or a session may expire, so a failed assertion is no proof.
      throw isViolation(error) ? new Surprise((error as Error).message) : error;
    }
  };
  const evaluate = async (invariant: NamedInvariant, place: Place, call: Call): Promise<Evaluation> => {
    const { key, signal } = call;
    const calls = log.viewFromNow(key);
    const stream = random.fork(`${invariant.name} ${key} ${time.now()}`);
    const isFinal = call.value === EVERY_REPLICA;
    const all: Exchanges[] = [];
    const evaluateWith = async (routes: Routes): Promise<Evaluation> => {
      const exchanges = new Exchanges();
      all.push(exchanges);
      const context: InvariantContext = {
        ...servicesFor(services, { random: stream.fork('values'), signal, isFinal }, routes, exchanges),
        get node() {
          return routes.choose(place.all, place.own);
        },
        calls,
        session: place.sessionAt(routes.via),
        get earlier() {
          return key === undefined ? {} : resultsOf(calls());
        },
        get acknowledged() {
          return calls().some(({ outcome }) => outcome === 'ok');
        },
        get key() {
          if (key === undefined) throw new TypeError('an invariant that uses `key` needs `forEachKey: true`');
          return String(key);
        },
      };
      const outcome = evaluation(() => invariant.check(context), exchanges);
      return await (invariant.kind === 'eventually'
        ? spoiled.check(`${invariant.name} ${key}`, exchanges, outcome)
        : outcome);
    };
    try {
      const found = await (isFinal ? atEveryReplica(evaluateWith, stream) : evaluateWith(new Routes(stream)));
      if (found !== true && (key === undefined ? retriedLate.size > 0 : retriedLate.has(key)))
        throw new Surprise(`after a late retry, whose idempotency key may have expired, ${found.violated}`);
      return found;
    } finally {
      reportRequests(
        call,
        all.flatMap(({ ended }) => ended),
      );
    }
  };
  /** Adds the requests on a key to a failed evaluation, so that the report can show them. */
  const withRequests = (found: Evaluation, key: Key | undefined): Evaluation => {
    if (found === true || key === undefined) return found;
    const requests = log
      .viewFromNow(key)()
      .flatMap((one) => one.requests as readonly TimedRequest[]);
    return {
      ...found,
      requests: requests.slice(0, MAX_SHOWN_REQUESTS).map(({ at, method, url, body, node }) => ({
        at,
        text: `${[method, url, quote(body ?? '')].join(' ').trimEnd()}${node === undefined ? '' : ` goes to ${node}`}`,
      })),
    };
  };
  return {
    properties: invariants.map(({ name, kind, source, forEachKey, withinMs }) => ({
      name,
      kind,
      source,
      forEachKey,
      withinMs,
    })),
    async open({ node, nodes }) {
      const place = new Place(
        node.name,
        nodes.map(({ name }) => name),
      );
      return Object.fromEntries([
        ...Object.keys(definition.actions).map((name) => [name, (call: Call) => perform(name, place, call)]),
        ...invariants.map((one) => [
          one.name,
          async (call: Call) => withRequests(await evaluate(one, place, call), call.key),
        ]),
      ]) as Awaited<ReturnType<StartedWorkload['open']>>;
    },
  };
}

/**
 * Tells the driver how the requests of a call have ended, because retries and fallbacks would otherwise hide their errors.
 *
 * @param isProperAnswer whether the function has thrown `NotApplied` itself, which turns its refusals into answers
 */
function reportRequests(call: AdapterCall, ended: readonly EndedRequest[], isProperAnswer = false): void {
  const requests = ended.flatMap(({ node, ending, message, status }): CallDetails['requests'] => {
    if (node === undefined) return [];
    const isAnswer = ending === 'answer' || (ending === 'refusal' && isProperAnswer);
    return [isAnswer ? { node, ending: 'answer' } : { node, ending, message, status }];
  });
  call.noteDetails?.({ requests, isProperAnswer });
}

/** Evaluates an invariant once, and then again at each other replica that it could have asked. */
async function atEveryReplica(
  evaluateWith: (routes: Routes) => Promise<Evaluation>,
  random: Random,
): Promise<Evaluation> {
  const routes = new Routes(random);
  const first = await evaluateWith(routes);
  if (first !== true) return first;
  const others = [...routes.possible].filter((name) => routes.chosen.size > 1 || !routes.chosen.has(name));
  const results = await Promise.allSettled(others.map((via) => evaluateWith(new Routes(random, via))));
  for (const [i, result] of results.entries())
    if (result.status === 'fulfilled' && result.value !== true)
      return { ...result.value, violated: `at ${others[i]}, ${result.value.violated}` };
  for (const result of results) if (result.status === 'rejected') throw result.reason as Error;
  return true;
}

export async function setUp(
  { setup }: Application,
  { services: all, seed, time, signal }: RunningSystem,
  services: RunningServices = { all },
): Promise<void> {
  if (setup === undefined) return;
  const random = seeded(seed).fork('setup');
  using limit = deadline(time, SETUP_MS, signal);
  const givenUp = new Promise<never>((_, reject) =>
    limit.signal.addEventListener('abort', () => reject(limit.signal.reason as Error)),
  );
  try {
    await Promise.race([
      givenUp,
      setup(servicesFor(services, { random, signal: limit.signal }, new Routes(random.fork('routes')))),
    ]);
  } catch (cause) {
    const { message = String(cause), cause: reason } = Object(cause) as Partial<Error>;
    throw new EnvironmentError(
      `the application’s setup failed: ${message}${reason instanceof Error ? `: ${reason.message}` : ''}`,
      { hint: 'All nodes were ready. If a service needs longer to start, give it a health check.', cause },
    );
  }
}

/** Copies collections and plain objects deeply. Instances of other classes, such as a driver's ids, are shared. */
function copyOf(value: unknown, copies = new Map<unknown, unknown>()): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (copies.has(value)) return copies.get(value);
  // A collection that contains itself shares that reference.
  copies.set(value, value);
  if (value instanceof Set) return new Set(copyOf([...value], copies) as unknown[]);
  if (value instanceof Map) return new Map(copyOf([...value], copies) as [unknown, unknown][]);
  if (!Array.isArray(value) && Object.getPrototypeOf(value) !== Object.prototype) return value;
  const copy = (Array.isArray(value) ? [...(value as unknown[])] : { ...value }) as Record<string, unknown>;
  copies.set(value, copy);
  for (const [name, part] of Object.entries(copy)) copy[name] = copyOf(part, copies);
  return copy;
}

interface LoggedCall {
  readonly unknown: ActionCall;
  /**
   * The result of the call, which is set when the call completes. `call` describes the call and its outcome, and
   * `position` is the number of calls that completed earlier.
   */
  ended?: { readonly call: ActionCall; readonly position: number };
}

/** Records every call of an action, so that invariants can inspect the calls and their outcomes. */
export class CallLog {
  readonly #all: LoggedCall[] = [];
  readonly #byKey = new Map<Key, LoggedCall[]>();
  #ended = 0;

  get size(): number {
    return this.#all.length;
  }

  /**
   * Records the start of a call, and returns a function that records its outcome. The caller adds to `requests` as the
   * call goes on.
   */
  begin(
    action: string,
    key: Key,
    requests: readonly SentRequest[] = [],
  ): (outcome: 'ok' | 'fail', result?: unknown) => void {
    const logged: LoggedCall = {
      unknown: {
        action,
        key,
        outcome: 'unknown',
        get requests() {
          return [...requests];
        },
      },
    };
    this.#all.push(logged);
    const ofKey = this.#byKey.get(key) ?? [];
    ofKey.push(logged);
    this.#byKey.set(key, ofKey);
    return (outcome, result) => {
      // Neither the action nor a reader may change the result afterward.
      const kept = copyOf(result);
      const call = {
        action,
        key,
        outcome,
        get requests() {
          return [...requests];
        },
        get result() {
          return copyOf(kept);
        },
      };
      logged.ended = { call, position: this.#ended++ };
    };
  }

  /**
   * Returns a function that lists the calls on `key`, or all calls if `key` is undefined. The outcomes are frozen when
   * `viewFromNow` is invoked, so a call that ends later is still listed as `unknown`. This is necessary because an
   * invariant that starts now may read the system's state before that call takes effect.
   */
  viewFromNow(key: Key | undefined): () => readonly ActionCall[] {
    const endedBefore = this.#ended;
    return () =>
      (key === undefined ? this.#all : (this.#byKey.get(key) ?? [])).map(({ unknown, ended }) =>
        ended && ended.position < endedBefore ? ended.call : unknown,
      );
  }
}
