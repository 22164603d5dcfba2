import { channel } from 'node:diagnostics_channel';
import { NotApplied } from '../client.ts';
import { HttpConnection, type HttpReply } from './http-connection.ts';

export type { HttpReply };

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

/** See `HttpRequests` in drive/http-requests.ts. */
const [made, unconnected] = [channel('labrys:request:create'), channel('labrys:request:unconnected')];

/**
 * An HTTP client for the operations of one process. It keeps one connection to each node, over which requests are sent one
 * after another, and takes a fraction of the processor time of `node:http` or `fetch`, so that two cores generate more load.
 *
 * A request is never repeated. It rejects with {@link NotApplied} if no connection was established, because nothing was sent
 * then. After any other error, the outcome is unknown.
 */
export class HttpClient implements AsyncDisposable {
  readonly #connections = new Map<string, HttpConnection>();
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

  async request(request: HttpRequest): Promise<HttpReply> {
    const { address, signal } = request;
    const message = messageOf(request);
    let connection = this.#connections.get(address);
    if (!connection)
      this.#connections.set(
        address,
        (connection = new HttpConnection(address, this.#connectMs, this.#selfSigned)),
      );
    made.publish(request);
    try {
      return await connection.send(message, signal);
    } catch (error) {
      if (error instanceof NotApplied) unconnected.publish(request);
      throw error;
    }
  }

  /** Closes all connections, and ends their requests. */
  async [Symbol.asyncDispose](): Promise<void> {
    for (const connection of this.#connections.values()) connection.close();
  }
}

function messageOf({
  address,
  path,
  body,
  method = body === undefined ? 'GET' : 'POST',
  headers = {},
}: HttpRequest): string {
  if (!/^\/[!-~]*$/.test(path))
    throw new TypeError(`the path ${JSON.stringify(path)} must begin with /, and be percent-encoded`);
  let fields = '';
  let host = address;
  for (const name in headers) {
    const value = headers[name] as string;
    if (!/^[\w-]+$/.test(name) || /[\r\n]/.test(value))
      throw new TypeError(`the header ${JSON.stringify(name)} is invalid`);
    if (/^host$/i.test(name)) host = value;
    else if (!/^content-length$/i.test(name)) fields += `${name}: ${value}\r\n`;
  }
  if (body !== undefined || method.startsWith('P'))
    fields += `content-length: ${Buffer.byteLength(body ?? '')}\r\n`;
  return `${method} ${path} HTTP/1.1\r\nhost: ${host}\r\n${fields}\r\n${body ?? ''}`;
}

/** Whether an error occurred before there was a connection, to any of the addresses that were tried. */
export function wasConnecting(error: unknown): boolean {
  if (error instanceof AggregateError) return error.errors.length > 0 && error.errors.every(wasConnecting);
  const { syscall, code } = error as NodeJS.ErrnoException;
  return syscall === 'connect' || code === 'UND_ERR_CONNECT_TIMEOUT';
}
