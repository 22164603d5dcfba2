import type { Key } from 'knossos-js';
import type { Call, RunningSystem, StartedWorkload } from '../../client.ts';
import { EnvironmentError, Inexcusable, NotApplied } from '../../errors.ts';
import { seeded, type Random } from '../../random.ts';
import { soundsLikeMissing } from '../../support/error-kinds.ts';
import { isViolation } from '../../support/inspect-error.ts';
import { deadline } from '../../time.ts';
import type { Evaluation, Probe } from '../../workload.ts';
import { Replicas } from '../replicas.ts';
import type { ActionCall, ActionContext, Application, SentRequest } from './types.ts';
import { prerequisitesOf, type NamedInvariant } from './definition.ts';
import { Exchanges } from './exchanges.ts';
import { EVERY_REPLICA } from './generators.ts';
import {
  DismissedFailures,
  evaluation,
  isNotApplied,
  Refused,
  resultOfAction,
  SpoiledChecks,
} from './outcomes.ts';
import { EarlierResponses, isNormalRefusal, type OtherCalls } from './refusals.ts';
import { reportRequests, UsualRedirects, type FunctionEnding } from './requests.ts';
import { quote, Routes, servicesFor, UsedServices } from './services.ts';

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
  const services = new UsedServices(run.services);
  const random = seeded(run.seed).fork('clients');
  await setUp(definition, run, services);
  const log = new CallLog();
  const dismissed = new DismissedFailures();
  const spoiled = new SpoiledChecks();
  const responses = new EarlierResponses();
  /** The keys on which an idempotent call has been repeated in the final phase, long after its first attempt. */
  const retriedLate = new Set<Key>();
  const successes = new Map<string, number>();
  const oldSessions = new Map<string, OldSession | undefined>();
  const replicasOf = new Map(Object.keys(definition.actions).map((name) => [name, new Replicas()]));
  const redirectsOf = new Map(Object.keys(definition.actions).map((name) => [name, new UsualRedirects()]));

  /** Returns whether other actions than this one and its prerequisites have been called on a key. */
  const hasRivals = (action: string, key: Key): boolean => {
    const own = [action, ...prerequisitesOf(action, definition.after)];
    return log
      .viewFromNow(key)()
      .some((one) => !own.includes(one.action));
  };
  const perform = async (action: string, place: Place, call: Call): Promise<unknown> => {
    const { key, signal } = call;
    const probe = call.value as Probe | undefined;
    if (probe?.isRetry) retriedLate.add(key);
    const replicas = replicasOf.get(action) as Replicas;
    const old = probe && probe.oldKey === undefined ? oldSessions.get(action) : undefined;
    const via = probe?.oldKey === undefined || probe.isRetry ? old?.node : replicas.forOldKey(key);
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
      ...servicesFor(services, { user: action, random: random.fork(stream), signal }, routes, exchanges),
      key: String(key),
      session: old?.session ?? place.sessionAt(via),
      earlier,
      get node() {
        return routes.choose(place.all, place.own);
      },
    };
    const report = (ending: FunctionEnding): void =>
      reportRequests(
        call,
        { name: action, isInvariant: false, usedServices: services.of(action) },
        exchanges.ended,
        ending,
      );
    const otherCalls = (): OtherCalls => ({
      hasCopy:
        log
          .viewFromNow(key)()
          .filter((one) => one.action === action).length > 1,
      hasRivals: (definition.callsPerKey ?? 1) > 1 || hasRivals(action, key),
    });
    const isNormal = (status: number, message: string): boolean =>
      isNormalRefusal(status, message, otherCalls()) && !replicas.refusesEverything(routes.chosen);
    try {
      const missing = prerequisites.find((name) => !Object.hasOwn(earlier, name));
      if (missing !== undefined) throw new NotApplied(`${missing} has not succeeded on this key`);
      const result = await dismissed.check(
        action,
        exchanges,
        resultOfAction(() => definition.actions[action]?.(context), exchanges, isNormal),
      );
      if (!probe) redirectsOf.get(action)?.check(exchanges.ended);
      report('succeeded');
      end('ok', result);
      if (probe) return { result };
      replicas.count(routes.chosen, 'accepted');
      successes.set(action, (successes.get(action) ?? 0) + 1);
      if (successes.get(action) === SET_ASIDE_AFTER && prerequisites.length === 0 && !signal.aborted)
        oldSessions.set(action, place.setAside());
      return result;
    } catch (error) {
      const isDeclared =
        isNotApplied(error) && !(error instanceof Refused) && exchanges.failure === undefined;
      if (isNotApplied(error)) end('fail');
      // An old key may replay the error of its first call, which needs no new explanation.
      if (probe?.oldKey === undefined) report(isDeclared ? 'declared' : 'failed');
      if (probe === undefined) {
        if (error instanceof Refused) replicas.count(routes.chosen, 'refused');
        responses.add(action, key, exchanges);
        const { status = 0, message = '' } = (error instanceof Refused && exchanges.refusal) || {};
        const isMissing = status === 404 || (status !== 410 && soundsLikeMissing(message));
        if (prerequisites.length > 0 && isMissing && !exchanges.hasPolled && !isNormal(status, message))
          throw new Inexcusable(`after ${prerequisites.at(-1)} had succeeded, ${message}`);
        throw error;
      }
      const ofKey = { hasSucceeded: Object.hasOwn(earlier, action), hasRivals: hasRivals(action, key) };
      if (isDeclared || !responses.isStuck(error, exchanges, probe, ofKey)) return { refused: String(error) };
      // A key or a session may expire, so a failed assertion is no proof.
      throw isViolation(error) ? new Inexcusable((error as Error).message) : error;
    }
  };
  const evaluate = async (invariant: NamedInvariant, place: Place, call: Call): Promise<Evaluation> => {
    const { key, signal } = call;
    const calls = log.viewFromNow(key);
    const stream = random.fork(`${invariant.name} ${key} ${time.now()}`);
    const all: Exchanges[] = [];
    const evaluateWith = async (routes: Routes): Promise<Evaluation> => {
      const exchanges = new Exchanges();
      all.push(exchanges);
      const outcome = evaluation(invariant, exchanges, {
        ...servicesFor(
          services,
          { user: invariant.name, random: stream.fork('values'), signal },
          routes,
          exchanges,
        ),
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
      });
      const checked = dismissed.check(invariant.name, exchanges, outcome);
      return await (invariant.kind === 'eventually'
        ? spoiled.check(`${invariant.name} ${key}`, exchanges, checked)
        : checked);
    };
    let ending: 'succeeded' | 'failed' = 'failed';
    try {
      const found = await (call.value === EVERY_REPLICA
        ? atEveryReplica(evaluateWith, stream)
        : evaluateWith(new Routes(stream)));
      if (found !== true && (key === undefined ? retriedLate.size > 0 : retriedLate.has(key)))
        throw new Inexcusable(
          `after a late retry, whose idempotency key may have expired, ${found.violated}`,
        );
      ending = 'succeeded';
      return found;
    } finally {
      const ended = all.flatMap((exchanges) => exchanges.ended);
      const { name } = invariant;
      reportRequests(call, { name, isInvariant: true, usedServices: services.of(name) }, ended, ending);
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
  services = new UsedServices(all),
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
      setup(
        servicesFor(
          services,
          { user: 'setup', random, signal: limit.signal },
          new Routes(random.fork('routes')),
        ),
      ),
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
