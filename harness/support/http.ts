import { connect, isIP, type Socket } from 'node:net';
import type { buildConnector, Client } from 'undici';
import { NotApplied } from '../client.ts';

export interface HttpRequest {
  /** The server's address in the form `host:port`, as returned by a node's `address` method. */
  readonly address: string;
  /** The path of the request, which must begin with `/`. */
  readonly path: string;
  /** The HTTP method. The default is POST if there is a body, and GET otherwise. */
  readonly method?: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  /** A signal that aborts the request. Pass the signal of the current operation. */
  readonly signal: AbortSignal;
}

export interface HttpReply {
  readonly status: number;
  readonly text: string;
}

/**
 * An HTTP/1.1 client for the operations of one process. It keeps one connection to each node, and sends requests over
 * it one at a time.
 *
 * Requests are never retried. A request rejects with {@link NotApplied} if no connection could be established, because
 * nothing was sent in that case. After any other error, its outcome is unknown.
 */
export class HttpClient implements AsyncDisposable {
  readonly #connections = new Map<string, Promise<Client>>();
  readonly #closed = new AbortController();
  readonly #connectMs: number;
  readonly #selfSigned: boolean;

  /**
   * Creates a client. `connectMs` limits the time for establishing a connection. If `selfSigned` is true, connections
   * use TLS and accept any certificate, which is useful for nodes that generate their own.
   */
  constructor({
    connectMs = 10_000,
    selfSigned = false,
  }: { readonly connectMs?: number; readonly selfSigned?: boolean } = {}) {
    this.#connectMs = connectMs;
    this.#selfSigned = selfSigned;
  }

  async request(request: HttpRequest): Promise<HttpReply> {
    const { address, path } = request;
    if (!/^\/[!-~]*$/.test(path))
      throw new TypeError(`the path ${JSON.stringify(path)} must begin with /, and be percent-encoded`);
    const connection = this.#connections.get(address) ?? this.#open(address);
    this.#connections.set(address, connection);
    return await send(await connection, request);
  }

  /** Closes all connections, and aborts any requests on them. */
  async [Symbol.asyncDispose](): Promise<void> {
    // Without a reason, each of these calls would create an error of its own, which costs more than a request.
    const reason = new Error('the client was closed');
    await Promise.allSettled(this.#connections.values().map(async (one) => (await one).destroy(reason)));
    this.#closed.abort(reason);
  }

  async #open(address: string): Promise<Client> {
    const { default: Connection } = await (undici ??= loadUndici());
    return new Connection(`${this.#selfSigned ? 'https' : 'http'}://${address}`, {
      connect: (options, done) => connectWithin(this.#connectMs, options, this.#closed.signal, done),
      pipelining: 1,
      // Disable undici's timeouts, because each request's signal already limits its duration.
      headersTimeout: 0,
      bodyTimeout: 0,
    });
  }
}

/**
 * Loads undici's client without its main module, which would replace the dispatcher of the user's `fetch`. The client is
 * loaded on demand, because a simulated program reloads its modules for every seed.
 */
const loadUndici = (): Promise<{ readonly default: typeof Client }> =>
  // @ts-expect-error -- Only the main module has types.
  import('undici/lib/dispatcher/client.js');

/** Caches the module, because every call of `import()` runs the module hooks again. */
let undici: ReturnType<typeof loadUndici> | undefined;

function send(connection: Client, request: HttpRequest): Promise<HttpReply> {
  const { path, body, headers, signal, method = body === undefined ? 'GET' : 'POST' } = request;
  signal.throwIfAborted();
  const { promise, resolve, reject } = Promise.withResolvers<HttpReply>();
  const chunks: Buffer[] = [];
  let status = 0;
  let sent: { abort(reason: Error): void } | undefined;
  const onAbort = (): void => {
    reject(signal.reason);
    sent?.abort(signal.reason as Error);
  };
  signal.addEventListener('abort', onAbort);
  connection.dispatch(
    { path, method, headers, body },
    {
      onRequestStart(controller) {
        // Make sure that the request is sent only once. Without this check, undici would send it again after closing a
        // connection on its own initiative.
        if (sent || signal.aborted) controller.abort(new Error('the request was abandoned'));
        else sent = controller;
      },
      onResponseStart: (_, code) => void (status = code),
      onResponseData: (_, chunk) => void chunks.push(chunk),
      onResponseEnd() {
        signal.removeEventListener('abort', onAbort);
        resolve({
          status,
          text: (chunks.length === 1 ? (chunks[0] as Buffer) : Buffer.concat(chunks)).toString(),
        });
      },
      onResponseError(_, cause: NodeJS.ErrnoException) {
        signal.removeEventListener('abort', onAbort);
        if (cause.code === 'UND_ERR_INVALID_ARG') reject(new TypeError(cause.message));
        else reject(sent ? cause : new NotApplied(cause.message || cause.code, { cause }));
      },
    },
  );
  return promise;
}

/**
 * Opens a connection with a precise timeout. The timeout in undici fires up to a second late. By then, the operation
 * would have timed out with an unknown outcome, although it is known to have had no effect.
 */
function connectWithin(
  ms: number,
  to: buildConnector.Options,
  signal: AbortSignal,
  done: buildConnector.Callback,
): Socket {
  const isTls = to.protocol === 'https:';
  const options = { host: to.hostname, port: Number(to.port || (isTls ? 443 : 80)), signal };
  // TLS is loaded on demand, because few systems use it.
  const socket = isTls
    ? process.getBuiltinModule('node:tls').connect({
        ...options,
        servername: isIP(to.hostname) ? undefined : to.hostname,
        rejectUnauthorized: false,
      })
    : connect(options);
  const onError = (error: Error): void => done(error, null);
  const onTimeout = (): void => {
    const error = new Error(`no connection to ${to.host} within ${ms} ms`);
    socket.destroy(Object.assign(error, { code: 'ETIMEDOUT', syscall: 'connect' }));
  };
  return socket
    .setNoDelay()
    .setTimeout(ms, onTimeout)
    .once('error', onError)
    .once(isTls ? 'secureConnect' : 'connect', () => done(null, socket.setTimeout(0).off('error', onError)));
}
