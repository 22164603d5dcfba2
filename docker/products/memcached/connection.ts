import { connect, type Socket } from 'node:net';
import { NotApplied, parseAddress } from 'labrys';

/** Enough for any live node: even while its processes are paused, the kernel accepts connections. */
const CONNECT_MS = 500;

/** The last line of an answer. Other lines belong to a value. */
const LAST_LINE =
  /(?:^|\r\n)(?:END|STORED|EXISTS|NOT_FOUND|VERSION [^\r]*|(?:CLIENT_|SERVER_)?ERROR[^\r]*)\r\n$/;

/** A connection to one server, in memcached’s text protocol. One request at a time. */
export class MemcachedConnection {
  readonly #socket: Socket;

  private constructor(socket: Socket) {
    this.#socket = socket;
  }

  /**
   * @param address `host:port`
   * @throws NotApplied if there is no connection.
   */
  static async open(address: string, signal: AbortSignal): Promise<MemcachedConnection> {
    const socket = connect({ ...parseAddress(address), noDelay: true });
    // An error without a listener would end the process.
    socket.on('error', () => undefined);
    const limit = AbortSignal.any([signal, AbortSignal.timeout(CONNECT_MS)]);
    try {
      await settled(socket, 'connect', limit);
    } catch (cause) {
      socket.destroy();
      throw new NotApplied(`no connection to ${address}: ${(cause as Error).message}`, { cause });
    }
    return new MemcachedConnection(socket);
  }

  get closed(): boolean {
    return this.#socket.destroyed || !this.#socket.writable;
  }

  /** Any failure closes the connection, because a late answer must not reach a later request. */
  async request(text: string, signal: AbortSignal): Promise<string> {
    try {
      this.#socket.write(`${text}\r\n`);
      let answer = '';
      while (!LAST_LINE.test(answer)) answer += String(await settled(this.#socket, 'data', signal));
      if (/^(?:CLIENT_|SERVER_)?ERROR/.test(answer)) throw new Error(`memcached answered: ${answer.trim()}`);
      return answer;
    } catch (error) {
      this.close();
      throw error;
    }
  }

  close(): void {
    this.#socket.destroy();
  }
}

/** The next event with this name. Rejects if the socket fails or closes first. */
function settled(socket: Socket, event: 'connect' | 'data', signal: AbortSignal): Promise<unknown> {
  const { promise, resolve, reject } = Promise.withResolvers<unknown>();
  const closed = (): void => reject(new Error('the connection closed'));
  const aborted = (): void => reject(signal.reason as Error);
  socket.once(event, resolve).once('error', reject).once('close', closed);
  signal.addEventListener('abort', aborted, { once: true });
  if (signal.aborted) aborted();
  return promise.finally(() => {
    socket.off(event, resolve).off('close', closed).off('error', reject);
    signal.removeEventListener('abort', aborted);
  });
}
