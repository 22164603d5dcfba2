/** Records how the requests of a user's function end. docs/reference/verdicts.md states the same rules. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { subscribe } from 'node:diagnostics_channel';
import type { CallEnding } from '../../client.ts';
import { ExpectedError } from '../../errors.ts';
import type { SentRequest } from './types.ts';

/** An error message quotes this many answers, because an invariant often compares those of two services. */
const MAX_ANSWERS = 2;
/** The statuses of a conflict, a failed precondition, a lock and a rate limit. */
const REFUSALS: readonly number[] = [409, 412, 423, 425, 429];

/** A request that a user's function has sent to a service. */
export interface Request {
  readonly method: string;
  /** The service and the path, as in `api/orders/k17`. */
  readonly target: string;
  /** The body, if it is known. Different writes to one URL, as with GraphQL, differ only in their bodies. */
  readonly body?: string | undefined;
  /** The node or replica that received the request, if it is known. */
  node?: string | undefined;
}

export interface EndedRequest extends Request {
  readonly ending: CallEnding;
  readonly status?: number;
  /** Describes the response or the error. */
  readonly message: string;
  /** What the function is given instead of an answer. */
  readonly error?: unknown;
}

export const isRead = ({ method }: Pick<Request, 'method'>): boolean => /^(GET|HEAD|OPTIONS)$/i.test(method);
export const idOf = ({ method, target, body = '' }: Request): string =>
  `${method} ${target} ${body}`.trimEnd();
/** A write with an unknown body is never known to repeat another one. */
const isRepeat = (a: Request, b: Request): boolean =>
  idOf(a) === idOf(b) && (isRead(a) || a.body !== undefined);

/** Returns how a request with this status has ended, unless the user has declared otherwise. */
export function endingOfStatus(request: Request, status: number): CallEnding {
  if (status < 300 || (isRead(request) && (status === 404 || status === 410))) return 'answer';
  return REFUSALS.includes(status) ? 'refusal' : status === 408 || status >= 500 ? 'outage' : 'surprise';
}

/** Collects the responses and errors from the services during one call of a user's function. */
export class Exchanges {
  /** The last few answers, each with its request, as in `GET payments/charges/k17 returned 200 {"count":2}`. */
  lastAnswers: readonly string[] = [];
  /** Called for each request that is sent through the `fetch` of `Services`. */
  onRequest: ((request: SentRequest) => void) | undefined;
  /** All requests that have ended, even if the function has handled their errors. */
  readonly ended: EndedRequest[] = [];
  /** The requests that have got no answer, and have not been repeated with success. */
  unanswered: readonly EndedRequest[] = [];
  /** A clause that says why the function may lack some of its data, so that a failed assertion proves nothing. */
  doubt: string | undefined;
  /** False as long as it is certain that the call has not changed anything. */
  mayHaveWritten = false;
  /** The writes that have been sent and have not ended yet. They may still take effect. */
  readonly pendingWrites = new Set<object>();
  readonly #inProgress = new Set<Promise<unknown>>();
  /** Returns whether the test may reach a service in a way that Labrys cannot see. */
  hasOwnDriver = (): boolean => false;

  /** Records a response, and returns the error to throw unless it is an answer. */
  responded(request: Request, status: number, message: string, ending: CallEnding): Error | undefined {
    // A proxy responds with 408 or 499 when it stops waiting, whether or not the service goes on with the request. A
    // service responds with 424 when it has lost the response of another one.
    this.mayHaveWritten ||=
      !isRead(request) && (status < 400 || status === 408 || status === 424 || status >= 499);
    const error = ending === 'answer' ? undefined : Object.assign(new ExpectedError(message), { status });
    this.#add({ ...request, ending, status, message, error });
    return error;
  }

  /** Records that a request has got no complete response. */
  failed(request: Request, error: unknown): void {
    this.mayHaveWritten ||= !isRead(request);
    const message = error instanceof Error ? error.message : String(error);
    this.#add({ ...request, ending: 'outage', message, error });
  }

  #add(request: EndedRequest): void {
    this.ended.push(request);
    this.unanswered = this.unanswered.filter((one) => !isRepeat(one, request));
    if (request.ending === 'answer') return this.note(request.message);
    this.unanswered = [...this.unanswered, request];
    this.doubt ??= `it had caught the error “${request.message}”`;
  }

  /** Returns whether an identical request has been answered. */
  hasAnswered(request: Request): boolean {
    return this.ended.some((one) => one.ending === 'answer' && isRepeat(one, request));
  }

  /** Returns the promise of a request, and remembers it for {@link untilAllEnded}. */
  track<T>(request: Promise<T>): Promise<T> {
    this.#inProgress.add(request);
    return request.finally(() => this.#inProgress.delete(request));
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

/** Connections are shared, so the asynchronous context of a response may belong to another call than its request. */
const owners = new WeakMap<object, Exchanges | undefined>();
let isSubscribed = false;

function subscribeOnce(): void {
  if (isSubscribed) return;
  isSubscribed = true;
  for (const name of ['undici:request:create', 'http.client.request.created']) subscribe(name, onStart);
  for (const name of ['undici:request:headers', 'http.client.response.finish']) subscribe(name, onEnd);
  for (const name of ['undici:request:error', 'http.client.request.error']) subscribe(name, onEnd);
}

function onStart(message: unknown): void {
  const { request } = message as Published;
  owners.set(request, current.getStore());
  if (!isRead(request)) current.getStore()?.pendingWrites.add(request);
}

function onEnd(message: unknown): void {
  const { request, response, error } = message as Published;
  const { method, path, host, origin = host } = request;
  const sent = { method, target: `${origin}${path}`, node: origin };
  const [owner, status] = [owners.get(request), response?.statusCode];
  if (status !== undefined && status < 200) return;
  owner?.pendingWrites.delete(request);
  if (status === undefined) owner?.failed(sent, error);
  else owner?.responded(sent, status, `${idOf(sent)} returned ${status}`, endingOfStatus(sent, status));
}
