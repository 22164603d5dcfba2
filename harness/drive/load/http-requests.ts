import { AsyncLocalStorage } from 'node:async_hooks';
import { subscribe } from 'node:diagnostics_channel';

/**
 * Tracks the HTTP requests of one call to a client's method. It sees requests that are made through `HttpClient`,
 * `fetch`, undici or `node:http`.
 */
export class HttpRequests {
  #made = 0;
  #unconnected = 0;

  /**
   * True if nothing can have reached a server, because the call made at least one request and every request failed
   * before a connection was established.
   */
  get areAllUnsent(): boolean {
    return this.#made > 0 && this.#made === this.#unconnected;
  }

  /** Runs `call`, and counts the HTTP requests that it makes. */
  during<T>(call: () => T): T {
    return current.run(this, call);
  }

  static {
    // Remember which call to a client's method made each HTTP request. When an error arrives, the async context does
    // not reliably identify that call, because Node may publish the error in the context of whichever call began the
    // connection attempt.
    const owners = new WeakMap<object, HttpRequests>();
    const onMade = (message: unknown): void => {
      const owner = current.getStore();
      if (!owner) return;
      owner.#made++;
      owners.set((message as Published).request, owner);
    };
    const onError = (message: unknown): void => {
      const { request, error } = message as Published;
      const owner = owners.get(request);
      if (owner && wasConnecting(error)) owner.#unconnected++;
    };
    for (const made of ['undici:request:create', 'http.client.request.created']) subscribe(made, onMade);
    for (const failed of ['undici:request:error', 'http.client.request.error']) subscribe(failed, onError);
  }
}

interface Published {
  readonly request: object;
  readonly error?: unknown;
}

const current = new AsyncLocalStorage<HttpRequests>();

/**
 * Returns whether an error occurred before a connection was established. If several addresses were tried, this must be
 * true for all of them.
 */
function wasConnecting(error: unknown): boolean {
  if (error instanceof AggregateError) return error.errors.length > 0 && error.errors.every(wasConnecting);
  const { syscall, code } = error as NodeJS.ErrnoException;
  return syscall === 'connect' || code === 'UND_ERR_CONNECT_TIMEOUT';
}
