import type { Operations } from 'knossos-js';
import type { Client, ClientBinding } from '../../client.ts';
import type { Node } from '../../runtime.ts';
import type { Settings } from '../../system.ts';
import type { Time } from '../../time.ts';
import type { ClientNodes } from './client-nodes.ts';
import type { ClientPrograms } from '../start/client-programs.ts';
import { ClientSession } from './sessions.ts';
import { withTimeout } from '../timeout.ts';

export interface ClientOptions {
  readonly binding: ClientBinding;
  readonly clientNodes: ClientNodes;
  readonly settings: Settings;
  readonly time: Time;
  readonly openTimeoutMs: number;
  /** The monitor for client processes. It is set only if the clients are external programs. */
  readonly programs?: ClientPrograms | undefined;
  readonly log: (line: Readonly<Record<string, unknown>>) => void;
}

/**
 * A worker invokes operations against one node, one at a time, on behalf of one process in the history. Whenever it has
 * to discard its client, it connects a new one. It switches to another node while its assigned node is out of the
 * cluster, or when its session moves.
 */
export class ClientWorker {
  home: Node;
  /** The node that the worker's client is connected to, or is currently connecting to. */
  node: Node;
  /** The node that the worker's next client will connect to. */
  targetNode: Node;
  /**
   * The number of the worker's current process. After an `info` result, the process is retired because its operation
   * may still take effect, and the worker continues with a new number.
   */
  process: number;
  session: ClientSession;
  client: Client<Operations> | undefined;
  /** The number of times in a row that the worker has failed to connect or to complete an operation. */
  failures = 0;
  /** True if the workload has no more operations for this worker in the current phase. */
  done = false;
  readonly #options: ClientOptions;
  /**
   * The clients for nodes that the worker's session has moved away from. They stay open so that the session can move
   * back without delay.
   */
  readonly #otherClients = new Map<Node, Client<Operations>>();
  /**
   * Each worker has its own `AbortController`, because adding a listener to a signal gets slower as the signal
   * accumulates listeners.
   */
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
   * How long the worker pauses after a failed operation or connection attempt. Without a pause, a node that rejects
   * requests immediately would attract most of the operations.
   */
  get backoffMs(): number {
    return this.failures === 0 ? 0 : Math.min(10 * 2 ** (this.failures - 1), 320);
  }

  /**
   * Connects a client, retrying until it succeeds, and then calls `onOpen`. Every failed attempt is passed to
   * `onError`.
   */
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

  /**
   * Sets the current client aside without closing it, so that it can be reused when the worker returns to the same
   * node.
   */
  putClientAside(): void {
    if (this.client) this.#otherClients.set(this.node, this.client);
    this.client = undefined;
  }

  /** Closes the current client without waiting for it to finish closing. */
  discardClient(): void {
    void this.detachClient()();
  }

  /**
   * Closes all of the worker's clients, including those that were set aside, without waiting for them to finish
   * closing.
   */
  discardAllClients(): void {
    this.discardClient();
    for (const [node, other] of this.#otherClients) void this.#dispose(other, node);
    this.#otherClients.clear();
  }

  /**
   * Detaches the current client from the worker without closing it. Returns a function that closes the client and never
   * rejects.
   */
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
