import { AsyncLocalStorage } from 'node:async_hooks';
import { subscribe } from 'node:diagnostics_channel';
import { ExpectedError } from '../../errors.ts';
import { ROUTINE_STATUSES, soundsLikeDamage } from '../../support/error-kinds.ts';
import type { SentRequest } from './types.ts';

/**
 * The number of responses that an error message quotes. An invariant often compares the responses of two services, and
 * either of them may be wrong.
 */
const MAX_ANSWERS = 2;

/** A request that a user's function has sent to a service. */
export interface Request {
  readonly method: string;
  /** The service and the path, as in `api/orders/k17`. */
  readonly target: string;
  /**
   * The body, or undefined if it is not known. Different writes to one URL, as with GraphQL, differ only in their
   * bodies.
   */
  readonly body?: string | undefined;
  /** The headers that the function has set, if they are known. */
  readonly headers?: Headers;
  /** The node or replica that received the request, if it is known. */
  node?: string | undefined;
  /** The path and query to which the request was first redirected, if they differ from its own. */
  redirectedTo?: string | undefined;
  /**
   * True if a response had the header `Retry-After`, spoke of a rate limit, or redirected the request to a page about an
   * outage.
   */
  isPostponed?: boolean;
  /** True if the response had a successful status, but its body reported an error, as in GraphQL. */
  hasErrorInBody?: boolean;
  /** True if such a body also had some data, or may itself be the data. */
  isPartial?: boolean;
  /** True if only the end of the connection marked the end of the body, and the body is not complete JSON. */
  mayBeTruncated?: boolean;
}

/** A request that has ended, either with a response or with an error. */
export interface EndedRequest extends Request {
  readonly status: number | undefined;
  /** True if the function has canceled the request, for another reason than a timeout. */
  readonly isCanceled?: boolean;
  /** Describes the response or the error. */
  readonly message: string;
}

export type Conflict = EndedRequest & { readonly status: number };

export const isRead = ({ method }: Pick<Request, 'method'>): boolean => /^(GET|HEAD|OPTIONS)$/i.test(method);
const idOf = ({ method, target, body = '' }: Request): string => `${method} ${target} ${body}`.trimEnd();
/** Returns a value that is equal for a request and its retry. A write with an unknown body is never known to be a retry. */
const identityOf = (request: Request): string | symbol =>
  isRead(request) || request.body !== undefined ? idOf(request) : Symbol();

/**
 * Returns whether a status means that the client should ask again later. For a request that changes data, a conflict or
 * a lock can be the final answer, but for a read it cannot.
 */
const isNoAnswer = (request: Request, status: number): boolean =>
  status >= 500 || [408, 424, 425, 429].includes(status) || (isRead(request) && [409, 423].includes(status));

/** Returns whether a status means that the request was not carried out. The three redirects ask to send it elsewhere. */
export const isRefusal = (status: number): boolean => status >= 400 || [301, 307, 308].includes(status);

/** Describes a response that is not the answer that a request asked for. */
export class StatusError extends ExpectedError {
  readonly status: number;

  constructor(message: string, status: number) {
    super(message);
    this.status = status;
  }
}

/** Collects the responses and errors from the services during one call of a user's function. */
export class Exchanges {
  /** The last few responses, each with its request, as in `GET payments/charges/k17 returned 200 {"count":2}`. */
  lastAnswers: readonly string[] = [];
  /** Called for each request that is sent through the `fetch` of `Services`. */
  onRequest: ((request: SentRequest) => void) | undefined;
  /** The status of the last response. */
  lastStatus: number | undefined;
  /** The statuses of all responses, except those that ask the client to try again later. */
  readonly statuses = new Set<number>();
  /** The first error response that speaks of damaged data. A successful retry does not make up for it. */
  damage: StatusError | undefined;
  /** All requests that have ended, even if the function has handled their errors. */
  readonly ended: EndedRequest[] = [];
  /** False as long as it is certain that the call has not changed anything. */
  mayHaveWritten = false;
  /** The writes that have been sent and have not ended yet. They may still take effect. */
  readonly pendingWrites = new Set<object>();
  /** True if a request failed or was told to try again later, and was answered when the function repeated it. */
  hasRetried = false;
  /** True if the function has repeated a read that was answered, as it does when it waits for something. */
  hasPolled = false;
  /** The descriptions of the responses whose status the function has looked at. */
  readonly inspected = new Set<string>();
  /** True if the function has returned, and has not found that its invariant is violated. */
  hasReturned = false;
  /** The message of the function's failure, if Labrys attributed that failure to one of its {@link conflicts}. */
  dismissed: string | undefined;
  /** True if the body of a response may have been cut off without an error. */
  mayBeCutOff = false;
  /** The error of each request that has failed or was told to try again later, and has not been answered since. */
  readonly #unanswered = new Map<string | symbol, { readonly error: unknown; readonly isWrite: boolean }>();
  readonly #accepted = new Set<string | symbol>();
  readonly #refused = new Set<string | symbol>();
  readonly #inProgress = new Set<Promise<unknown>>();
  #hasWritten = false;
  #refusal: StatusError | undefined;

  /** The error of a request that has not been answered. The function lacks some data that it asked for. */
  get failure(): unknown {
    return this.#unanswered.values().next().value?.error;
  }

  /** The error of a write that has not been answered, so that the call may have done only a part of its work. */
  get failedWrite(): unknown {
    return this.#unanswered.values().find(({ isWrite }) => isWrite)?.error;
  }

  /**
   * The response with which the system refused the call. A call is refused if its last write was refused,
   * unless the same write had been accepted before. A call without writes is refused if all of its reads were.
   */
  get refusal(): StatusError | undefined {
    return this.#hasWritten || this.#accepted.size === 0 ? this.#refusal : undefined;
  }

  /** The responses that have a status such as 409, or an error in their body. A function may be prepared for them. */
  get conflicts(): readonly Conflict[] {
    return this.ended.filter(
      (one): one is Conflict => one.hasErrorInBody || ROUTINE_STATUSES.includes(one.status ?? 0),
    );
  }

  /** Describes each write that has been accepted. The descriptions of identical writes are equal. */
  get acceptedWrites(): readonly string[] {
    return this.ended
      .filter((one) => !isRead(one) && !isRefusal(one.status ?? 500) && !one.hasErrorInBody)
      .map(idOf);
  }

  /** Records a response. `answer` describes the request and the response for error messages. */
  answered(request: Request, status: number, answer: string): void {
    const id = identityOf(request);
    this.note(answer);
    this.ended.push({ ...request, status, message: answer });
    this.lastStatus = status;
    if (isNoAnswer(request, status)) this.#markUnanswered(id, request, new StatusError(answer, status));
    else {
      this.statuses.add(status);
      if (this.#unanswered.delete(id)) this.hasRetried = true;
    }
    if ((request.hasErrorInBody || (isRead(request) && status >= 400)) && soundsLikeDamage(answer))
      this.damage ??= new StatusError(answer, status);
    this.hasPolled ||= isRead(request) && (this.#accepted.has(id) || this.#refused.has(id));
    if (!isRefusal(status) && !request.hasErrorInBody) this.#accepted.add(id);
    else if (isRefusal(status) && !ROUTINE_STATUSES.includes(status)) this.#refused.add(id);
    if (isRead(request) && this.#hasWritten) return;
    this.#refusal = this.#accepted.has(id) ? undefined : new StatusError(answer, status);
    if (isRead(request)) return;
    this.#hasWritten = true;
    // A proxy responds with 408 or 499 when it stops waiting, whether or not the service goes on with the request. A
    // service responds with 424 when it has lost the response of another one.
    this.mayHaveWritten ||= !isRefusal(status) || status === 408 || status === 424 || status >= 499;
  }

  /** Returns whether an identical request has been accepted. */
  hasAccepted(request: Request): boolean {
    return this.#accepted.has(identityOf(request));
  }

  /** Records that a request ended with an error that the function had to handle. */
  failed(request: Request, error: unknown): void {
    const status = error instanceof StatusError ? error.status : undefined;
    const { name, message } = error instanceof Error ? error : { name: '', message: String(error) };
    this.ended.push({ ...request, status, message, isCanceled: name === 'AbortError' });
    this.#markUnanswered(identityOf(request), request, error);
    this.mayHaveWritten ||= !isRead(request);
    this.#refusal = undefined;
  }

  #markUnanswered(id: string | symbol, request: Request, error: unknown): void {
    this.#unanswered.set(id, { error, isWrite: !isRead(request) });
    if (error instanceof StatusError && soundsLikeDamage(error.message)) this.damage ??= error;
  }

  /** Returns the promise of a request, and remembers it for {@link untilAllEnded}. */
  track<T>(request: Promise<T>): Promise<T> {
    const tracked = request.finally(() => this.#inProgress.delete(request));
    this.#inProgress.add(request);
    return tracked;
  }

  /** Waits for the requests that the function has not waited for itself. */
  async untilAllEnded(): Promise<void> {
    while (this.#inProgress.size > 0) await Promise.allSettled(this.#inProgress);
  }

  /** Records an answer for error messages. */
  note(answer: string): void {
    this.lastAnswers = [...this.lastAnswers, answer].slice(-MAX_ANSWERS);
  }

  /** Calls a function, and records the requests that it makes with its own HTTP client. */
  during<T>(call: () => T): T {
    subscribeOnce();
    return current.run(this, call);
  }
}

const current = new AsyncLocalStorage<Exchanges | undefined>();

/** Calls a function that records its own requests, so that {@link Exchanges.during} does not record them again. */
export const unobserved = <T>(call: () => T): T => current.run(undefined, call);

interface Published {
  /** Undici's requests have an `origin`, and those of `node:http` have a `host`. */
  readonly request: { method: string; path: string; origin?: string; host?: string };
  readonly response?: { readonly statusCode: number };
  readonly error?: unknown;
}

let isSubscribed = false;

function subscribeOnce(): void {
  if (isSubscribed) return;
  isSubscribed = true;
  // Remember which call of a user's function made each HTTP request. The caller cannot be determined from the
  // asynchronous context of the response, because connections are shared and that context may belong to a different
  // call.
  const owners = new WeakMap<object, Exchanges | undefined>();
  const onEnd = ({ request, response, error }: Published): void => {
    const { method, path, host, origin = host } = request;
    const sent = { method, target: `${origin}${path}`, node: origin };
    const status = response?.statusCode;
    const owner = owners.get(request);
    if (owner === undefined) return;
    owner.mayBeCutOff = true;
    if (status === undefined || status >= 200) owner.pendingWrites.delete(request);
    if (status === undefined) owner.failed(sent, error);
    else if (status >= 200) owner.answered(sent, status, `${idOf(sent)} returned ${status}`);
  };
  for (const name of ['undici:request:create', 'http.client.request.created'])
    subscribe(name, (message) => {
      const [{ request }, owner] = [message as Published, current.getStore()];
      owners.set(request, owner);
      if (!isRead(request)) owner?.pendingWrites.add(request);
    });
  for (const name of [
    'undici:request:headers',
    'undici:request:error',
    'http.client.response.finish',
    'http.client.request.error',
  ])
    subscribe(name, (message) => onEnd(message as Published));
}
