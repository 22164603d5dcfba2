import { connect, type Socket } from 'node:net';
import { NotApplied, parseAddress, Violation } from 'labrys';
import { splitFrames } from './frames.ts';
import { Reader, Writer } from './jute.ts';

/**
 * The timeout for connecting, including the handshake. The kernel of a paused node accepts connections, but its server
 * does not respond.
 */
const CONNECT_MS = 1_000;
const PING_XID = -2;
const WATCH_EVENT_XID = -1;
const PING = 11;
export const CLOSE = -11;

/** Error codes with which a server rejects a request without executing it. The session continues. */
export const REJECTIONS: Readonly<Record<number, string>> = {
  [-101]: 'no node',
  [-103]: 'bad version',
  [-108]: 'no children for ephemerals',
  [-110]: 'node exists',
  [-111]: 'not empty',
};
const SESSION_EXPIRED = -112;
const DATA_INCONSISTENCY = -3;
/** The message of the violation with which that error ends a session. */
export const INCONSISTENT = 'ZooKeeper found a data inconsistency';

/** Thrown when the server rejects a request with one of the {@link REJECTIONS}. */
export class ZooKeeperError extends Error {}

type ReplyHandler = (reply: Reader | Error) => void;

/**
 * A ZooKeeper session that uses a single connection to one server, and ends when that connection does. We do not use a
 * client library, because it would reconnect to another server and retry, which would hide errors from the test. In
 * addition, one of the two libraries on npm does not support `sync`, and the other has to be compiled.
 */
export class Session {
  /** Called with the path of each watch that fires. */
  onWatchEvent: ((path: string) => void) | undefined;
  readonly #socket: Socket;
  readonly #pending = new Map<number, ReplyHandler>();
  readonly #watches = new Map<string, ReplyHandler>();
  #pingTimer: NodeJS.Timeout | undefined;
  #timeoutMs = 0;
  #lastXid = 0;
  #lastZxid = 0n;
  #ended: Error | undefined;

  /**
   * Opens a new session with a server.
   *
   * @param address the server's address, as `host:port`
   * @param timeoutMs the session timeout. If the server receives no request or ping for this long, the session expires
   * and its ephemeral znodes are deleted.
   * @param pings whether to send pings that keep the session alive
   * @param lastSeen the last zxid that the client has seen. A server that does not have this transaction refuses the
   * session.
   */
  static async open(
    address: string,
    timeoutMs: number,
    { pings = true, lastSeen = 0n }: { readonly pings?: boolean; readonly lastSeen?: bigint } = {},
  ): Promise<Session> {
    const socket = connect({ ...parseAddress(address), noDelay: true });
    let onConnected: (reply: Reader) => void = () => undefined;
    const connected = new Promise<Reader>((resolve, reject) => {
      onConnected = resolve;
      socket.once('close', () => reject(new Error('the server closed the connection')));
      socket.once('error', reject);
      socket.setTimeout(CONNECT_MS, () => reject(new Error(`no reply within ${CONNECT_MS} ms`)));
    });
    const session = new Session(socket, (reply) => onConnected(reply));
    // The fields of a ConnectRequest are the protocol version, the last zxid seen, the timeout, the session id, the
    // password and the read-only flag. A session id and password of zero request a new session.
    socket.write(
      new Writer().int(0).long(lastSeen).int(timeoutMs).long(0n).bytes(Buffer.alloc(16)).bool(false).frame(),
    );
    try {
      const reply = await connected;
      reply.int(); // protocol version
      session.#start(reply.int(), pings);
      return session;
    } catch (cause) {
      socket.destroy();
      throw new NotApplied(`no session with ${address}: ${(cause as Error).message}`, { cause });
    }
  }

  private constructor(socket: Socket, onConnected: (reply: Reader) => void) {
    this.#socket = socket;
    let first = true;
    socket.on(
      'data',
      splitFrames((message) => {
        if (!first) return this.#receive(message);
        first = false;
        onConnected(new Reader(message));
      }),
    );
    socket.on('error', (error) => this.#end(error));
    socket.on('close', () => this.#end(new Error('the connection was closed')));
  }

  /** The session timeout that was negotiated with the server. */
  get timeoutMs(): number {
    return this.#timeoutMs;
  }

  /** The zxid of the server's last applied transaction, as of its most recent reply. */
  get lastZxid(): bigint {
    return this.#lastZxid;
  }

  get closed(): boolean {
    return this.#ended !== undefined;
  }

  /**
   * Sends a request and returns the parsed reply.
   *
   * @param op the operation code
   * @param parse reads the body of the reply
   */
  async request<T>(op: number, body: Writer, parse: (reply: Reader) => T, signal: AbortSignal): Promise<T> {
    signal.throwIfAborted();
    if (this.#ended) throw new NotApplied(this.#ended.message);
    const xid = ++this.#lastXid;
    const reply = await this.#reply(signal, (handler) => {
      this.#pending.set(xid, handler);
      this.#send(xid, op, body);
    });
    const code = reply.int();
    if (code === 0) return parse(reply);
    const rejection = REJECTIONS[code];
    if (rejection !== undefined) throw new ZooKeeperError(rejection);
    this.#end(new Error(`ZooKeeper answered ${code}`));
    if (code === DATA_INCONSISTENCY) throw new Violation(INCONSISTENT);
    throw code === SESSION_EXPIRED
      ? new NotApplied('the session has expired')
      : new Error(`ZooKeeper answered ${code}`);
  }

  /** Resolves with the next event for the watch at this path. Call it before setting the watch. */
  async watchEvent(path: string, signal: AbortSignal): Promise<void> {
    await this.#reply(signal, (handler) => this.#watches.set(path, handler));
  }

  /** Ends the session. The server immediately deletes the session's ephemeral znodes. */
  close(): void {
    if (this.#ended) return;
    this.#send(++this.#lastXid, CLOSE, new Writer());
    this.#ended = new Error('closed');
    clearInterval(this.#pingTimer);
    this.#socket.end();
  }

  #start(timeoutMs: number, pings: boolean): void {
    if (timeoutMs <= 0) throw new Error('the server rejected the session');
    this.#socket.setTimeout(0);
    this.#timeoutMs = timeoutMs;
    // Send three pings per timeout period, so that the session survives if one ping is late and another is lost.
    if (pings) this.#pingTimer = setInterval(() => this.#send(PING_XID, PING, new Writer()), timeoutMs / 3);
  }

  #send(xid: number, op: number, body: Writer): void {
    this.#socket.write(new Writer().int(xid).int(op).append(body).frame());
  }

  /** Registers a reply handler, and waits until it is called or the signal is aborted. */
  #reply(signal: AbortSignal, register: (handler: ReplyHandler) => void): Promise<Reader> {
    return new Promise((resolve, reject) => {
      const onAbort = (): void => reject(signal.reason);
      signal.addEventListener('abort', onAbort, { once: true });
      register((reply) => {
        signal.removeEventListener('abort', onAbort);
        if (reply instanceof Error) reject(reply);
        else resolve(reply);
      });
    });
  }

  /** Dispatches a message from the server, which is either a watch event or the reply to a request or ping. */
  #receive(message: Buffer): void {
    const reader = new Reader(message);
    const xid = reader.int();
    const zxid = reader.long();
    if (xid > 0) this.#lastZxid = zxid;
    if (xid === WATCH_EVENT_XID) {
      reader.int(); // error code, always 0
      reader.int(); // event type
      reader.int(); // session state
      const path = reader.text();
      this.onWatchEvent?.(path);
      this.#watches.get(path)?.(reader);
      this.#watches.delete(path);
      return;
    }
    this.#pending.get(xid)?.(reader);
    this.#pending.delete(xid);
  }

  #end(reason: Error): void {
    this.#ended ??= reason;
    clearInterval(this.#pingTimer);
    this.#socket.destroy();
    for (const handlers of [this.#pending, this.#watches]) {
      for (const handler of handlers.values()) handler(reason);
      handlers.clear();
    }
  }
}
