import type { Key, Operations } from 'knossos-js';
import type { Call, Session } from '../client.ts';
import { ExpectedError } from '../errors.ts';
import type { Afterwards, Invocation } from '../workload.ts';
import type { ClientWorker } from './client-worker.ts';
import { HttpRequests } from './http-requests.ts';
import type { ClientSession } from './sessions.ts';

/** A pending operation. */
export class Operation {
  readonly worker: ClientWorker;
  readonly process: number;
  /** The session in which it was invoked. */
  readonly session: ClientSession;
  /** The name of the node that was asked. */
  readonly node: string;
  readonly f: string;
  readonly key: Key;
  readonly value: unknown;
  /** Whether it has no side effects. */
  readonly isRead: boolean;
  readonly afterwards: Afterwards | undefined;
  /** In ns since the run began. */
  readonly deadline: number;
  /** Refused connections are failures, also if the client only passes on the error. */
  readonly requests: HttpRequests = new HttpRequests();
  /** The node that has answered, if the client has named one. */
  answeredBy: string | undefined;
  /** The number of the session to which the history has moved it, see {@link Sessions.reassign}. */
  newSession: number | undefined;
  ended = false;
  #controller: AbortController | undefined;
  #abortedFor: string | undefined;

  constructor(worker: ClientWorker, invocation: Invocation<Operations>, isRead: boolean, deadline: number) {
    const { f, key, value, afterwards } = invocation;
    this.worker = worker;
    this.process = worker.process;
    this.session = worker.session;
    this.node = worker.node.name;
    this.f = f;
    // Either all operations of a workload have keys or none has, and its clients know which.
    this.key = key as Key;
    this.value = value;
    this.isRead = isRead;
    this.afterwards = afterwards;
    this.deadline = deadline;
  }

  /** The node that has answered, if it is not the one that was asked. */
  get otherNode(): string | undefined {
    return this.answeredBy === this.node || typeof this.answeredBy !== 'string' ? undefined : this.answeredBy;
  }

  /** Created on first access, because that is expensive and in-process clients never use it. */
  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    if (this.#abortedFor !== undefined) this.abort(this.#abortedFor);
    return this.#controller.signal;
  }

  abort(reason: string): void {
    this.#abortedFor = reason;
    this.#controller?.abort(new ExpectedError(reason));
  }
}

/** What the client gets. It has all properties itself, so that a copy such as `{ ...call, value }` has them, too. */
export class ClientCall implements Call {
  readonly key: Key;
  readonly value: unknown;
  readonly process: number;
  readonly session: Session;
  readonly answeredBy: (node: string) => void;
  declare readonly signal: AbortSignal;
  readonly #operation: Operation;

  /** One getter for all calls. With one of its own, V8 keeps each call in a hash table. */
  static readonly #signal = {
    enumerable: true,
    get(this: ClientCall): AbortSignal {
      return this.#operation.signal;
    },
  };

  constructor(operation: Operation) {
    this.key = operation.key;
    this.value = operation.value;
    this.process = operation.process;
    this.session = operation.session;
    this.answeredBy = (node) => void (operation.answeredBy = node);
    this.#operation = operation;
    Object.defineProperty(this, 'signal', ClientCall.#signal);
  }
}

/** Compared by name, because a user's file may import another copy of this package. */
export function isNotApplied(error: unknown): boolean {
  return error instanceof Error && error.name === 'NotApplied';
}
