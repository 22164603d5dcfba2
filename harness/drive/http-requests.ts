import { AsyncLocalStorage } from 'node:async_hooks';
import { subscribe } from 'node:diagnostics_channel';

/** The HTTP requests that a call of a client has made, by `HttpClient`, `fetch`, undici or `node:http`. */
export class HttpRequests {
  #made = 0;
  #unconnected = 0;

  /** Whether nothing can have reached a server: there were requests, and each failed before it had a connection. */
  get areAllUnsent(): boolean {
    return this.#made > 0 && this.#made === this.#unconnected;
  }

  /** Run a call, and count its requests. */
  during<T>(call: () => T): T {
    return current.run(this, call);
  }

  static {
    // An error may be published during another call than the request's own: the one that began to connect.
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

/** Whether an error occurred before there was a connection, to any of the addresses that were tried. */
function wasConnecting(error: unknown): boolean {
  if (error instanceof AggregateError) return error.errors.length > 0 && error.errors.every(wasConnecting);
  const { syscall, code } = error as NodeJS.ErrnoException;
  return syscall === 'connect' || code === 'UND_ERR_CONNECT_TIMEOUT';
}
