import type { Key } from 'knossos-js';
import type { Random } from '../../random.ts';

/** How actions, invariants and `setup` reach the system. A service is a service of the compose file, or else a node such as `n1`. */
export interface Services {
  /**
   * The standard `fetch`, in which the host is the name of a service: `http://api/orders`, `http://payments:9000/charges`. It throws
   * an error if the status is 500 or more, because such a reply does not tell what the service has done.
   */
  readonly fetch: (url: string | URL, init?: RequestInit) => Promise<Response>;
  /**
   * The `host:port` of a service, for a driver of your own. `port` is the number inside the container, or a name from the `ports` of
   * the system. The default is the first port of the service. Of a service with replicas, one replica is chosen at random.
   */
  readonly address: (service: string, port?: number | string) => string;
  /** Runs a program inside a service and resolves with its trimmed standard output. Throws if the exit code is not 0. */
  readonly exec: (service: string, command: readonly string[]) => Promise<string>;
  /** Is aborted when nobody waits for the call any more. `fetch` and `exec` use it already. */
  readonly signal: AbortSignal;
  /** Random numbers that the seed of the run determines. */
  readonly random: Random;
}

export interface ActionContext extends Services {
  /** What this call is about, such as the id of a new order: `k17`. See {@link Application.callsPerKey}. */
  readonly key: string;
  /** The node of this client. The clients are spread evenly over the nodes that serve them. */
  readonly node: string;
}

/** A call of an action, as an invariant sees it. */
export interface ActionCall {
  readonly action: string;
  readonly key: Key;
  /**
   * `ok` if the action had returned before the evaluation of the invariant began, and `fail` if it had thrown `NotApplied` by then.
   * Every other call is `unknown`: it may or may not have taken effect.
   */
  readonly outcome: 'ok' | 'fail' | 'unknown';
  /** What the action returned, if the outcome is `ok`. */
  // oxlint-disable-next-line typescript/no-explicit-any
  readonly result?: any;
}

export interface InvariantContext extends ActionContext {
  /**
   * The calls of actions so far: those on {@link key} for an invariant with `forEachKey`, and otherwise all of them. Call it after you
   * have read the state of the system, so that it includes every call that can have had an effect on that state.
   */
  readonly calls: () => readonly ActionCall[];
  /** Whether one of these calls has the outcome `ok`. If not, it is possible that none of them has reached the system. */
  readonly acknowledged: boolean;
}

/**
 * Evaluates an invariant once. The invariant is violated if the function returns `false`, or if an assertion of `node:assert` or of
 * Chai fails in it. Any other error means that the invariant could not be evaluated, and so does an HTTP request or an `exec` that
 * has failed during the call. That is never a violation.
 */
export type Check = (context: InvariantContext) => Promise<boolean | void> | boolean | void;

export type Invariant = {
  /** Evaluate it for each key, instead of for the system as a whole. */
  readonly forEachKey?: boolean;
} & (
  | {
      /** Is evaluated again and again during the faults, and once more after they have ended. */
      readonly always: Check;
    }
  | {
      /** Is evaluated when the load and the faults have ended, and the time {@link within} has passed since then. */
      readonly eventually: Check;
      /** A duration with a unit, such as `10s`. */
      readonly within: string;
    }
);

export interface Application {
  /** The name of the workload, for `-w`. The default is `application`. */
  readonly name?: string;
  /** Is called once before the load, for example to fill the stock. */
  readonly setup?: (services: Services) => Promise<unknown>;
  /**
   * What the users of the application do. Each call is of an action that is chosen at random. An action that returns has succeeded,
   * and its result is recorded as JSON. If it throws `NotApplied`, it has had no effect. After any other error its outcome is unknown.
   */
  readonly actions: Readonly<Record<string, (context: ActionContext) => Promise<unknown>>>;
  /** What must hold, by a sentence in your own words. */
  readonly invariants: Readonly<Record<string, Invariant>>;
  /**
   * How many calls of actions get the same key. They are made at the same time or shortly after one another, which provokes races
   * between different requests, such as two customers who want the last seat. For one request that arrives twice, see {@link idempotent}.
   * The default is 1, and `--with callsPerKey=3` overrides it.
   */
  readonly callsPerKey?: number;
  /**
   * The actions that are safe to repeat, for example because they send the key as an idempotency key. Some of their calls are sent twice,
   * either at once or after the first one has ended without an answer. Both calls get the same key and the same random numbers.
   */
  readonly idempotent?: readonly string[];
}
