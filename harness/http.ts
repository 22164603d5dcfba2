import type { Client } from 'undici';
import { NotApplied } from './client.ts';

export interface HttpRequest {
  /** `host:port`, as a node's `address` returns it. */
  readonly address: string;
  /** It begins with `/`. */
  readonly path: string;
  /** Default: POST with a body, GET without. */
  readonly method?: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  /** Ends the request. Use the signal of the operation. */
  readonly signal: AbortSignal;
}

export interface HttpReply {
  readonly status: number;
  readonly text: string;
}

/**
 * An HTTP client for the operations of one process. It keeps one connection to each node, over which requests are sent one
 * after another, and takes a third of the processor time of `node:http` or `fetch`, so that two cores generate more load.
 *
 * A request is never repeated. It rejects with {@link NotApplied} if no connection was established, because nothing was sent
 * then. After any other error, the outcome is unknown.
 */
export class HttpClient implements AsyncDisposable {
  readonly #connections = new Map<string, Client>();
  readonly #connectMs: number;
  readonly #selfSigned: boolean;

  /**
   * `connectMs` limits the time to establish a connection. With `selfSigned`, connections use TLS, and accept any certificate:
   * for nodes that create their own.
   */
  constructor({
    connectMs = 10_000,
    selfSigned = false,
  }: { readonly connectMs?: number; readonly selfSigned?: boolean } = {}) {
    this.#connectMs = connectMs;
    this.#selfSigned = selfSigned;
  }

  async request({ address, path, body, headers, signal, ...request }: HttpRequest): Promise<HttpReply> {
    const connection = this.#connections.get(address) ?? (await this.#connectTo(address));
    signal.throwIfAborted();
    const { promise, resolve, reject } = Promise.withResolvers<HttpReply>();
    const method = request.method ?? (body === undefined ? 'GET' : 'POST');
    const chunks: Buffer[] = [];
    let status = 0;
    let abort = (): void => {};
    const onAbort = (): void => {
      reject(signal.reason as Error);
      abort();
    };
    signal.addEventListener('abort', onAbort, { once: true });
    connection.dispatch(
      { path, method, ...(headers && { headers }), ...(body !== undefined && { body }) },
      {
        onRequestStart: (controller) => {
          abort = () => controller.abort(signal.reason as Error);
          if (signal.aborted) abort();
        },
        onResponseStart: (_, code) => {
          status = code;
        },
        onResponseData: (_, chunk) => {
          chunks.push(chunk);
        },
        onResponseEnd: () => {
          signal.removeEventListener('abort', onAbort);
          resolve({
            status,
            text: (chunks.length === 1 ? (chunks[0] as Buffer) : Buffer.concat(chunks)).toString('utf8'),
          });
        },
        onResponseError: (_, error) => {
          signal.removeEventListener('abort', onAbort);
          reject(wasConnecting(error) ? new NotApplied(error.message, { cause: error }) : error);
        },
      },
    );
    return promise;
  }

  /** Closes all connections, and ends their requests. */
  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#connections.values()].map((connection) => connection.destroy()));
  }

  async #connectTo(address: string): Promise<Client> {
    // Most commands need no HTTP client, and it takes 60 ms to load.
    const { Client } = await import('undici');
    const connection =
      this.#connections.get(address) ??
      new Client(`${this.#selfSigned ? 'https' : 'http'}://${address}`, {
        connect: { timeout: this.#connectMs, rejectUnauthorized: false },
      });
    this.#connections.set(address, connection);
    return connection;
  }
}

/** Whether an error occurred before there was a connection, to any of the addresses that were tried. */
export function wasConnecting(error: unknown): boolean {
  if (error instanceof AggregateError) return error.errors.length > 0 && error.errors.every(wasConnecting);
  const { syscall, code } = error as NodeJS.ErrnoException;
  return syscall === 'connect' || code === 'UND_ERR_CONNECT_TIMEOUT';
}
