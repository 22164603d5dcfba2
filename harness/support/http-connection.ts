/**
 * HTTP/1.1 on a socket. Against etcd, undici's `dispatch` took twice the processor time of this, and `node:http` takes more than undici.
 * Whatever is not understood ends the connection with an error, so the outcome of that operation is unknown.
 */
import { connect, isIP, type Socket } from 'node:net';
import { NotApplied } from '../client.ts';

export interface HttpReply {
  readonly status: number;
  readonly text: string;
}

/** Less than most servers keep an idle connection. A request that is sent while the server closes it has an unknown outcome. */
const IDLE_MS = 4_000;
const MAX_HEAD_LENGTH = 2 ** 16;
/** All sockets read into it. */
const buffer = Buffer.allocUnsafeSlow(2 ** 16);

interface Pending {
  readonly message: string;
  readonly resolve: (reply: HttpReply) => void;
  readonly reject: (error: unknown) => void;
  readonly signal: AbortSignal;
  readonly onAbort: () => void;
}

/** Sends requests to one address, one after another. It connects whenever it has a request and no socket. */
export class HttpConnection {
  readonly #address: string;
  readonly #connectMs: number;
  readonly #selfSigned: boolean;
  /** The first one is under way. */
  readonly #requests: Pending[] = [];
  #socket: Socket | undefined;
  #input = new Input();
  /** Present from the moment at which the first request is written. */
  #reading: ReturnType<typeof readReply> | undefined;
  #isClosed = false;

  constructor(address: string, connectMs: number, selfSigned: boolean) {
    this.#address = address;
    this.#connectMs = connectMs;
    this.#selfSigned = selfSigned;
  }

  send(message: string, signal: AbortSignal): Promise<HttpReply> {
    return new Promise((resolve, reject) => {
      signal.throwIfAborted();
      const onAbort = (): void => {
        const at = this.#requests.indexOf(request);
        if (at === 0) this.#fail(signal.reason);
        else this.#remove(at)?.reject(signal.reason);
      };
      const request = { message, resolve, reject, signal, onAbort };
      signal.addEventListener('abort', onAbort);
      if (this.#requests.push(request) === 1) this.#sendFirst();
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#fail(new Error('the client is closed'));
  }

  #sendFirst(): void {
    const request = this.#requests[0];
    if (!request) this.#socket?.unref();
    else if (this.#isClosed) this.close();
    else if (this.#socket) {
      this.#reading = readReply(this.#input);
      this.#socket.ref().write(request.message);
    } else
      try {
        this.#connect();
      } catch (error) {
        this.#fail(error);
      }
  }

  #connect(): void {
    const [, name, inBrackets, port = this.#selfSigned ? 443 : 80] =
      /^(\[(.*)\]|.*?)(?::(\d+))?$/s.exec(this.#address) ?? [];
    const host = inBrackets ?? name ?? '';
    const input = (this.#input = new Input());
    const callback = (length: number): boolean => {
      input.text += buffer.toString('latin1', 0, length);
      if (socket === this.#socket) this.#read();
      return true;
    };
    const options = { host, port: Number(port), onread: { buffer, callback } };
    const socket = this.#selfSigned
      ? process
          .getBuiltinModule('node:tls')
          .connect({ ...options, rejectUnauthorized: false, ...(!isIP(host) && { servername: host }) })
      : connect(options);
    const on = (event: string, handle: (error: Error) => void): unknown =>
      socket.on(event, (error: Error) => socket === this.#socket && handle(error));
    const onError = (cause: NodeJS.ErrnoException): void =>
      this.#fail(this.#reading ? cause : new NotApplied(cause.message || cause.code, { cause }));
    this.#socket = socket.setNoDelay().setTimeout(this.#connectMs);
    on(this.#selfSigned ? 'secureConnect' : 'connect', () => {
      socket.setTimeout(IDLE_MS);
      this.#sendFirst();
    });
    on(
      'timeout',
      () => this.#reading ?? onError(new Error(`no connection to ${this.#address} in ${this.#connectMs} ms`)),
    );
    on('error', onError);
    on('end', () => {
      input.hasEnded = true;
      if (this.#reading) this.#read();
      if (socket === this.#socket) onError(new Error('other side closed'));
    });
  }

  #read(): void {
    try {
      if (!this.#reading) throw new Error(`${this.#address} has sent something that is no reply`);
      const { done, value } = this.#reading.next();
      if (!done) return;
      this.#reading = undefined;
      if (value.isLast || this.#input.text !== '') this.#disconnect();
      this.#remove(0)?.resolve(value.reply);
    } catch (error) {
      return this.#fail(error);
    }
    this.#sendFirst();
  }

  /** End the socket, and the first request if there is one. */
  #fail(error: unknown): void {
    this.#disconnect();
    this.#remove(0)?.reject(error);
    this.#sendFirst();
  }

  #disconnect(): void {
    this.#socket?.destroy();
    this.#socket = this.#reading = undefined;
  }

  #remove(at: number): Pending | undefined {
    const [request] = this.#requests.splice(at, 1);
    request?.signal.removeEventListener('abort', request.onAbort);
    return request;
  }
}

/** What has arrived and was not read yet, a character for each byte. Its generators yield until more has arrived. */
class Input {
  text = '';
  hasEnded = false;

  *until(separator: string): Generator<undefined, string> {
    for (; !this.text.includes(separator); yield)
      if (this.text.length > MAX_HEAD_LENGTH) throw malformed(this.text);
    return this.#take(this.text.indexOf(separator), separator.length);
  }

  /** With `Infinity`, everything until the end of the connection. */
  *bytes(count: number): Generator<undefined, string> {
    while (count === Infinity ? !this.hasEnded : this.text.length < count) yield;
    return this.#take(count, 0);
  }

  #take(count: number, skipped: number): string {
    const { text } = this;
    this.text = text.slice(count + skipped);
    return text.slice(0, count);
  }
}

/** RFC 9112, §6.3 and §7.1. `isLast`: the connection must not be used again. */
function* readReply(input: Input): Generator<undefined, { reply: HttpReply; isLast: boolean }> {
  const head = yield* input.until('\r\n\r\n');
  if (!/^HTTP\/1\.[01] [1-5]\d\d\b/.test(head)) throw malformed(head);
  const status = Number(head.slice(9, 12));
  if (status < 200) return yield* readReply(input);
  const length = /^content-length:(.*)/im.exec(head)?.[1];
  const coding = /^transfer-encoding:(.*)/im.exec(head)?.[1];
  let body = '';
  if (status === 204 || status === 304) body = '';
  else if (coding?.trim().toLowerCase() === 'chunked') body = yield* readChunks(input);
  else if (coding !== undefined || !/^\s*\d+\s*$/.test(length ?? '0')) throw malformed(head);
  else body = yield* input.bytes(Number(length ?? Infinity));
  const text = /[\x80-\xff]/.test(body) ? Buffer.from(body, 'latin1').toString() : body;
  return {
    reply: { status, text },
    isLast: input.hasEnded || head[7] === '0' || /^connection:.*close/im.test(head),
  };
}

function* readChunks(input: Input): Generator<undefined, string> {
  for (let body = ''; ;) {
    const line = yield* input.until('\r\n');
    if (!/^[\da-f]{1,12}\s*(;|$)/i.test(line)) throw malformed(line);
    const length = Number.parseInt(line, 16);
    if (length === 0) {
      while ((yield* input.until('\r\n')) !== '');
      return body;
    }
    body += yield* input.bytes(length);
    if ((yield* input.bytes(2)) !== '\r\n') throw malformed(line);
  }
}

const malformed = (text: string): Error =>
  new Error(`the reply is not valid HTTP: ${JSON.stringify(text.slice(0, 100))}`);
