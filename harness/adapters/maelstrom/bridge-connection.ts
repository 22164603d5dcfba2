import { parseJsonForPrinting, printJson } from 'knossos-js/results';
import { connect, type Socket } from 'node:net';
import { onLines, parseAddress } from '../../index.ts';

/**
 * A message of Maelstrom's protocol. Besides `type`, `msg_id` and `in_reply_to`, its body has fields that
 * depend on the type.
 */
export interface Message {
  readonly src: string;
  readonly dest: string;
  readonly body: Body;
}

export type Body = Readonly<Record<string, unknown>> & { readonly type: string };

export interface BridgeClient {
  /** The node's program can send messages to these names. */
  readonly names: readonly string[];
  readonly onMessage: (message: Message) => void;
  readonly onClose?: (reason: Error) => void;
}

/** A connection to a node's bridge. `bridge.pl` describes the protocol. */
export class BridgeConnection implements Disposable {
  readonly #socket: Socket;
  /** Handlers for replies of the bridge itself, by the type of the reply, in the order of the requests. */
  readonly #pending = new Map<string, ((reply: unknown) => void)[]>();
  #ended: Error | undefined;

  /** Resolves when the connection is established. */
  static async open(address: string, client: BridgeClient, signal?: AbortSignal): Promise<BridgeConnection> {
    const socket = connect({ ...parseAddress(address), noDelay: true });
    const connection = new BridgeConnection(socket, client);
    const onAbort = (): void => connection.#end(signal?.reason as Error);
    signal?.addEventListener('abort', onAbort, { once: true });
    try {
      await new Promise<void>((resolve, reject) => {
        socket.once('connect', resolve).once('close', () => reject(connection.#ended ?? new Error('closed')));
        if (signal?.aborted) onAbort();
      });
    } finally {
      signal?.removeEventListener('abort', onAbort);
    }
    socket.write(`names ${client.names.join(' ')}\n`);
    return connection;
  }

  private constructor(socket: Socket, { onMessage, onClose }: BridgeClient) {
    this.#socket = socket;
    socket
      .on('error', (error) => this.#end(error))
      .on('close', () => {
        this.#end(new Error('the node closed the connection'));
        onClose?.(this.#ended as Error);
      });
    onLines(
      socket,
      (text) => {
        const value = parseMessage(text);
        if (Array.isArray(value)) this.#pending.get(String(value[0]))?.shift()?.(value[1]);
        else if (isMessage(value)) onMessage(value);
      },
      () => this.#end(new Error('the node sent a message that is too long')),
    );
  }

  get open(): boolean {
    return this.#ended === undefined;
  }

  send(message: Message): void {
    this.#socket.write(`${printJson(message)}\n`);
  }

  /** Send a message that each process of the program receives only once, even if several clients send it. */
  sendOncePerProcess(message: Message): void {
    this.#socket.write(`once ${printJson(message)}\n`);
  }

  /** Send `init` to the program, unless that has been done. Resolves when the program has replied to it. */
  start(signal: AbortSignal): Promise<unknown> {
    return this.#request('start', 'started', signal);
  }

  /** The log of messages that the node has sent to and received from other nodes since `cursor`. */
  messages(cursor: string, signal: AbortSignal): Promise<unknown> {
    return this.#request(`messages ${cursor}`, 'messages', signal);
  }

  [Symbol.dispose](): void {
    this.#end(new Error('closed'));
  }

  #request(command: string, replyType: string, signal: AbortSignal): Promise<unknown> {
    return new Promise((resolve, reject) => {
      if (this.#ended) return reject(this.#ended);
      // The handler stays in its queue after an abort, because the reply will still arrive.
      signal.addEventListener('abort', () => reject(signal.reason as Error), { once: true });
      this.#pending.set(replyType, [...(this.#pending.get(replyType) ?? []), resolve]);
      this.#socket.write(`${command}\n`);
    });
  }

  #end(reason: Error): void {
    this.#ended ??= reason;
    this.#socket.destroy();
  }
}

/** Returns `undefined` for text that is not JSON. */
function parseMessage(text: string): unknown {
  try {
    return parseJsonForPrinting(text);
  } catch {
    return undefined;
  }
}

function isMessage(value: unknown): value is Message {
  if (typeof value !== 'object' || value === null || !('body' in value)) return false;
  const { body } = value;
  return typeof body === 'object' && body !== null && 'type' in body && typeof body.type === 'string';
}
