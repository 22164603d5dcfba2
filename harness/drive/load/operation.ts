import type { Key, Operations } from 'knossos-js';
import type { Call, CallDetails, CallEnding, ChooseForm, Session } from '../../client.ts';
import { ExpectedError } from '../../errors.ts';
import { formChooser, usualForm } from '../../support/choose-form.ts';
import type { Afterwards, Invocation } from '../../workload.ts';
import type { ClientWorker } from './client-worker.ts';
import { HttpRequests } from './http-requests.ts';
import type { ClientSession } from './sessions.ts';

/** An operation that a worker has invoked, with the state that the driver keeps while it is pending. */
export class Operation {
  readonly worker: ClientWorker;
  readonly process: number;
  /** The session in which the operation was invoked. */
  readonly session: ClientSession;
  /** The name of the node that the request was sent to. */
  readonly node: string;
  readonly f: string;
  readonly key: Key;
  readonly value: unknown;
  /** Whether the operation is free of side effects. */
  readonly isRead: boolean;
  readonly afterwards: Afterwards | undefined;
  /** The time at which the operation times out, in nanoseconds since the run began. */
  readonly deadline: number;
  /**
   * Tracks the call's HTTP requests, so that a refused connection counts as a definite failure even if the client
   * simply rethrows the error.
   */
  readonly requests: HttpRequests = new HttpRequests();
  /** The node that responded, if the client reported it. */
  answeredBy: string | undefined;
  /** The forms that the client has chosen instead of the usual ones, if any. */
  forms: Set<string> | undefined;
  /** Determines the client's choices of forms. */
  formSeed = 0;
  /**
   * The number of a new session, if the history records this operation in that session instead of the one in which it
   * was invoked. See {@link Sessions.reassign}.
   */
  newSession: number | undefined;
  ended = false;
  /** How the call has ended, unless it was answered. An operation that times out keeps the initial value. */
  ending: CallEnding = 'outage';
  details: CallDetails | undefined;
  #controller: AbortController | undefined;
  #abortedFor: string | undefined;

  constructor(worker: ClientWorker, invocation: Invocation<Operations>, isRead: boolean, deadline: number) {
    const { f, key, value, afterwards } = invocation;
    this.worker = worker;
    this.process = worker.process;
    this.session = worker.session;
    this.node = worker.node.name;
    this.f = f;
    // The cast is safe because a workload uses keys either for all of its operations or for none, and its clients know
    // which.
    this.key = key as Key;
    this.value = value;
    this.isRead = isRead;
    this.afterwards = afterwards;
    this.deadline = deadline;
  }

  /** The node that responded, if it differs from the node that the request was sent to. */
  get otherNode(): string | undefined {
    return this.answeredBy === this.node || typeof this.answeredBy !== 'string' ? undefined : this.answeredBy;
  }

  /**
   * The signal that aborts the call. It is created on first access, because signals are expensive to create and
   * in-process clients never use them.
   */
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

/**
 * The argument that is passed to a client's method. All of its properties are own properties, so that a copy such as
 * `{ ...call, value }` has them too.
 */
export class ClientCall implements Call {
  readonly key: Key;
  readonly value: unknown;
  readonly process: number;
  readonly session: Session;
  readonly answeredBy: (node: string) => void;
  readonly form: ChooseForm;
  declare readonly signal: AbortSignal;
  readonly #operation: Operation;

  /**
   * All calls share a single getter for `signal`. If each call had its own getter, V8 would store the call's properties
   * in a hash table.
   */
  static readonly #signal = {
    enumerable: true,
    get(this: ClientCall): AbortSignal {
      return this.#operation.signal;
    },
  };

  /** @param forms the forms that the test has enabled */
  constructor(operation: Operation, forms?: readonly string[]) {
    this.key = operation.key;
    this.value = operation.value;
    this.process = operation.process;
    this.session = operation.session;
    this.answeredBy = (node) => void (operation.answeredBy = node);
    this.#operation = operation;
    this.form = forms ? formChooser(forms, operation.formSeed, (name) => this.noteForm(name)) : usualForm;
    Object.defineProperty(this, 'signal', ClientCall.#signal);
  }

  /** The seed of the choices of {@link form}, for a client that has to make them in another thread. */
  get formSeed(): number {
    return this.#operation.formSeed;
  }

  noteDetails(details: CallDetails): void {
    this.#operation.details = details;
  }

  /** Records that the client has chosen a form. */
  noteForm(name: string): void {
    (this.#operation.forms ??= new Set()).add(name);
  }
}
