import { AsyncLocalStorage } from 'node:async_hooks';
import { subscribe } from 'node:diagnostics_channel';
import { wasConnecting } from '../support/http.ts';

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
    const onMade = (): void => {
      const requests = current.getStore();
      if (requests) requests.#made++;
    };
    const onUnconnected = (): void => {
      const requests = current.getStore();
      if (requests) requests.#unconnected++;
    };
    const onError = (message: unknown): void => {
      if (wasConnecting((message as { readonly error: unknown }).error)) onUnconnected();
    };
    for (const made of ['labrys:request:create', 'undici:request:create', 'http.client.request.created'])
      subscribe(made, onMade);
    for (const failed of ['undici:request:error', 'http.client.request.error']) subscribe(failed, onError);
    subscribe('labrys:request:unconnected', onUnconnected);
  }
}

const current = new AsyncLocalStorage<HttpRequests>();
