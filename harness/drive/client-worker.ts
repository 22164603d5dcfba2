import type { Operations } from 'knossos-js';
import type { Client, ClientBinding } from '../client.ts';
import type { Node } from '../runtime.ts';
import type { Settings } from '../system.ts';
import type { Time } from '../time.ts';
import type { ClientNodes } from './client-nodes.ts';
import type { ClientPrograms } from './client-programs.ts';
import { ClientSession } from './sessions.ts';
import { withTimeout } from './timeout.ts';

export interface ClientOptions {
  readonly binding: ClientBinding;
  readonly clientNodes: ClientNodes;
  readonly settings: Settings;
  readonly time: Time;
  readonly openTimeoutMs: number;
  /** Only if the clients are programs. */
  readonly programs?: ClientPrograms | undefined;
  readonly log: (line: Readonly<Record<string, unknown>>) => void;
}

/**
 * A worker: runs one logical process at a time against one node, and connects a new client after each
 * failure. It uses another node while its own has left the cluster, and if its session moves.
 */
export class ClientWorker {
  home: Node;
  /** The node to which its client is, or is being, connected. */
  node: Node;
  /** The node for its next client. */
  targetNode: Node;
  /**
   * The current process. After an `info` result it is retired, because its operation may still take effect,
   * and its successor gets a new number.
   */
  process: number;
  session: ClientSession;
  client: Client<Operations> | undefined;
  /** The number of consecutive failures. */
  failures = 0;
  /** The workload has no more operations for this worker in this phase. */
  done = false;
  readonly #options: ClientOptions;
  /** The clients of the nodes that its session has left. They stay open, so that a move takes no time. */
  readonly #otherClients = new Map<Node, Client<Operations>>();
  /** Its own, because adding a listener to a signal takes as long as the signal has listeners. */
  readonly #closing = new AbortController();

  constructor(process: number, node: Node, opening: ClientOptions) {
    this.process = process;
    this.session = new ClientSession(process);
    this.home = node;
    this.node = node;
    this.targetNode = node;
    this.#options = opening;
  }

  /**
   * The pause after the last failure. Without it, a node that refuses at once would attract most operations.
   */
  get backoffMs(): number {
    return this.failures === 0 ? 0 : Math.min(10 * 2 ** (this.failures - 1), 320);
  }

  /** Connect a client, retrying until it succeeds, then call `onOpen`. Each failure is passed to `onError`. */
  open(onOpen: () => void, onError: (error: unknown) => void): void {
    const { signal } = this.#closing;
    if (signal.aborted) return;
    const { binding, clientNodes, settings, time, programs, openTimeoutMs: limitMs } = this.#options;
    const { targetNode: node, process } = this;
    this.node = node;
    this.client = this.#otherClients.get(node);
    if (this.#otherClients.delete(node)) return onOpen();
    const nodes = clientNodes.seenFrom(node);
    withTimeout(time, limitMs, signal, async (limit) => {
      const connection = { node, nodes, process, settings, time };
      const client = await (programs?.open(binding, connection, limit) ?? binding.open(connection));
      if (limit.aborted) void this.#dispose(client);
      return client;
    }).then(
      (client) => {
        this.client = client;
        onOpen();
      },
      (error: unknown) => {
        if (signal.aborted) return;
        this.failures++;
        if (this.failures === 1)
          this.#options.log({
            node: node.name,
            process,
            message: 'client could not connect',
            error: String(error),
          });
        onError(error);
        time.after(this.backoffMs, () => this.open(onOpen, onError));
      },
    );
  }

  /** Keep the client for the next time that the worker uses its node. */
  putClientAside(): void {
    if (this.client) this.#otherClients.set(this.node, this.client);
    this.client = undefined;
  }

  /** Close the client without waiting for it. */
  discardClient(): void {
    void this.detachClient()();
  }

  /** Close all its clients without waiting for them, also those that were put aside. */
  discardAllClients(): void {
    this.discardClient();
    for (const [node, other] of this.#otherClients) void this.#dispose(other, node);
    this.#otherClients.clear();
  }

  /** Give up the client without closing it. Returns the function that closes it, which never rejects. */
  detachClient(): () => Promise<void> {
    const { client, node } = this;
    this.client = undefined;
    return async () => client && this.#dispose(client, node);
  }

  async close(): Promise<void> {
    this.#closing.abort(new Error('the run is over'));
    const { client } = this;
    this.client = undefined;
    const others = [...this.#otherClients].map(([node, other]) => this.#dispose(other, node));
    this.#otherClients.clear();
    await Promise.all([client?.[Symbol.asyncDispose]?.(), ...others]);
  }

  async #dispose(client: Client<Operations>, { name }: Node = this.node): Promise<void> {
    try {
      await client[Symbol.asyncDispose]?.();
    } catch (error) {
      this.#options.log({ node: name, message: 'client did not close', error: String(error) });
    }
  }
}
