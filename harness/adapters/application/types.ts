import type { Key } from 'knossos-js';
import type { Random } from '../../random.ts';

/**
 * The functions that actions, invariants and `setup` use to reach the system under test. A service is identified by its
 * name in the Compose file or, without such a file, by a node name such as `n1`.
 */
export interface Services {
  /**
   * Works like the standard `fetch`, except that the host is the name of a service, as in `http://api/orders` or
   * `http://payments:9000/charges`. It resolves only with an answer, which has a 2xx status, 404 or 410 for a read, or a
   * status in `accept`. Otherwise it throws an error, which has the response's `status` if there was one. It follows
   * redirects only with `redirect: 'follow'`.
   */
  readonly fetch: (url: string | URL | Request, init?: RequestOptions) => Promise<Response>;
  /**
   * Returns the `host:port` of a service, for use with your own driver. `port` is either the port number inside the
   * container or a name from the system's `ports`, and defaults to the service's first port. If the service has
   * replicas, one of them is chosen at random.
   */
  readonly address: (service: string, port?: number | string) => string;
  /** Runs a program inside a service and resolves with its trimmed standard output. Throws if the exit code is not 0. */
  readonly exec: (service: string, command: readonly string[]) => Promise<string>;
  /** A signal that is aborted when Labrys stops waiting for this call. `fetch` and `exec` already use it. */
  readonly signal: AbortSignal;
  /** A source of random numbers that is derived from the run's seed. */
  readonly random: Random;
}

export interface RequestOptions extends RequestInit {
  /** The statuses that count as answers to this request, whatever the body says, as in `accept: [404, 409]`. */
  readonly accept?: readonly number[];
}

export interface ActionContext extends Services {
  /**
   * The key that this call works on, such as `k17`. You can use it as the ID of a new order, for example. See
   * {@link Application.callsPerKey}.
   */
  readonly key: string;
  /**
   * The name of the node that this client is assigned to. Clients are spread evenly over the nodes that serve clients.
   */
  readonly node: string;
  /**
   * An object in which this client can keep a login or other state from one call to the next. After a call with an
   * unknown outcome, the client is replaced, and its successor begins with an empty object. So does a client whose
   * session Labrys has set aside, in order to use it again after the faults.
   */
  // oxlint-disable-next-line typescript/no-explicit-any
  readonly session: Record<string, any>;
  /**
   * The result of each action that had succeeded on this key when the call began, by the name of the action. See
   * {@link Application.after}. If an action has succeeded more than once, it is the result of the latest call, so the
   * copies of an idempotent call must return the same result.
   */
  // oxlint-disable-next-line typescript/no-explicit-any
  readonly earlier: Readonly<Record<string, any>>;
}

/** A request that an action has sent with {@link Services.fetch}. */
export interface SentRequest {
  readonly method: string;
  readonly url: string;
  /** The body, unless it was binary or a stream. */
  readonly body: string | undefined;
  /** The name of the node or replica that the request was sent to, unless the URL had an address. */
  readonly node: string | undefined;
}

/** A record of one call of an action, which invariants can inspect. */
export interface ActionCall {
  readonly action: string;
  readonly key: Key;
  /**
   * The outcome of the call as of the moment when Labrys began to evaluate the invariant. It is `ok` if the action had
   * succeeded by then. It is `fail` if the action had thrown `NotApplied`, or if a 4xx status had refused all of its
   * writes. In every other case it is `unknown`, which means that the call may or may not have taken effect.
   */
  readonly outcome: 'ok' | 'fail' | 'unknown';
  /** The action's return value, if the outcome is `ok`. */
  // oxlint-disable-next-line typescript/no-explicit-any
  readonly result?: any;
  /** The requests that the call has sent so far, whether or not they were answered. */
  readonly requests: readonly SentRequest[];
}

export interface InvariantContext extends ActionContext {
  /**
   * Lists the calls that have been made to actions so far. For an invariant with `forEachKey`, only the calls on
   * {@link key} are listed. Use this function after you have read the state of the system, so that the list includes
   * every call that could have affected that state.
   */
  readonly calls: () => readonly ActionCall[];
  /**
   * Whether at least one of the {@link calls} has the outcome `ok`. If this is false, it is possible that no call
   * reached the system.
   */
  readonly acknowledged: boolean;
}

/**
 * A function that evaluates an invariant once. The invariant is violated if the function returns `false`, or if it
 * fails an assertion from `node:assert`, Chai, Vitest or Jest. Neither counts as a violation if the function has caught
 * the error of a request, and no other error does.
 */
export type Check = (context: InvariantContext) => Promise<boolean | void> | boolean | void;

export type Invariant = {
  /** Whether to evaluate the invariant separately for each key, instead of for the system as a whole. */
  readonly forEachKey?: boolean;
} & (
  | {
      /** A check that is evaluated repeatedly during the faults, and again after they have ended. */
      readonly always: Check;
    }
  | {
      /**
       * A check that is evaluated after the load and the faults have ended and the time given in {@link within} has
       * passed.
       */
      readonly eventually: Check;
      /** How long the system may take to satisfy the invariant, as a duration with a unit, such as `10s`. */
      readonly within: string;
    }
);

export interface Application {
  /** The name of the workload, which you can pass to `-w`. The default is `application`. */
  readonly name?: string;
  /** A function that is called once before the load starts, for example to stock a shop's inventory. */
  readonly setup?: (services: Services) => Promise<unknown>;
  /**
   * The actions that the application's users perform. Labrys chooses an action at random for each call. If the action
   * returns, it has succeeded, and its result is recorded as JSON, unless one of its writes got no answer.
   * If it throws `NotApplied`, it had no effect. A failed assertion is a violation. After any other error, its outcome
   * is unknown.
   */
  readonly actions: Readonly<Record<string, (context: ActionContext) => Promise<unknown>>>;
  /**
   * The conditions that must hold. The key of each entry is a sentence that describes the condition in your own words.
   */
  readonly invariants: Readonly<Record<string, Invariant>>;
  /**
   * The number of action calls that share the same key. These calls are made at the same time or in quick succession,
   * which provokes races between different requests, such as two customers who both want the last seat. To test a
   * single request that arrives twice, see {@link idempotent}. The default is 1, and you can override the value with an
   * option such as `--with callsPerKey=3`.
   */
  readonly callsPerKey?: number;
  /**
   * The names of the actions that are safe to repeat, for example because they send the key as an idempotency key.
   * Labrys sends some calls to these actions twice, either immediately or after the first call has ended without a
   * response. Both calls use the same key and the same random numbers, but they may go to different replicas.
   */
  readonly idempotent?: readonly string[];
  /**
   * Maps an action to the action that must come first, as in `{ close: 'open' }`. Such an action does not get a new key,
   * but one on which the other action has succeeded, and finds that action's result in {@link ActionContext.earlier}.
   */
  readonly after?: Readonly<Record<string, string>>;
}
