import type { Readable, Writable } from 'node:stream';
import { escapeControls, parseJsonForPrinting, printJson } from 'knossos-js/results';
import { EnvironmentError } from '../../errors.ts';
import type { Random } from '../../random.ts';
import { CLIENTS, type ClusterSpec, type Node } from '../../runtime.ts';
import { onLines } from '../../support/sockets.ts';
import type { MessageBatch, MessageEvent, MessageEventKind } from '../../system.ts';
import type { Time } from '../../time.ts';
import { Links } from './links.ts';
import { parseMessage, type Body, type MaelstromMessage } from './message.ts';
import type { ProgramOptions } from './options.ts';
import { createServices, type MaelstromService } from './services.ts';
import { truncate } from '../../support/truncate.ts';
import { masked } from '../../support/secrets.ts';

/** The stdin and stdout of a program. */
export interface Pipes {
  readonly stdin: Writable;
  readonly stdout: Readable;
}

/** One process of a node's program. */
export interface Process {
  /** Resolves with the process's reply to `init`, or with undefined if the process exits without replying. */
  readonly initialized: Promise<Body | undefined>;
  /** The functions to call when the process closes its stdout. */
  readonly onEnd: Set<() => void>;
}

interface Attached extends Process {
  readonly stdin: Writable;
  /**
   * Maps the `msg_id` of each request from Labrys itself ({@link HARNESS}) to the function that handles the process's
   * reply.
   */
  readonly onReply: Map<unknown, (reply: Body) => void>;
  /**
   * The callbacks that deliver messages to the process. They are queued here until the process has received `init` and
   * the setup request. After that, this field is undefined.
   */
  waiting: (() => void)[] | undefined;
}

/** The client name under which Labrys sends `init` and the setup request. */
const HARNESS = 'c0';
/**
 * How many bytes of unread messages may be queued for all nodes combined. Without a limit, a program that floods the
 * network with messages would make Labrys run out of memory.
 */
const MAX_UNREAD_BYTES = 256e6;
/** How many undeliverable lines of each node's output are recorded in `run.log`. Only the first one is also printed. */
const MAX_COMPLAINTS = 100;
/** How long the first clients wait for the nodes to reply to the setup request, such as the `topology` message. */
const SETUP_MS = 2000;

const routers = new WeakMap<Node, Router>();

/** Returns the router of the cluster that a node belongs to. */
export const routerOf = (node: Node): Router => routers.get(node)!;

/**
 * Acts as the network for programs that speak Maelstrom's protocol. It reads each message from the sender's stdout, and
 * passes it to a node's stdin, a client or a service. As in Maelstrom, client messages have no latency, and partitions
 * never affect the services.
 */
export class Router {
  readonly links: Links;
  /** Aborted if the nodes fall too far behind in reading their messages. */
  readonly overflow = new AbortController();
  readonly #clients = new Map<string, (reply: Body) => void>();
  readonly #names: readonly string[];
  readonly #log: ClusterSpec['log'];
  readonly #options: ProgramOptions;
  readonly #time: Time;
  readonly #random: Random;
  readonly #services: ReadonlyMap<string, MaelstromService>;
  readonly #processes = new Map<string, Attached>();
  readonly #events: ReadonlyMap<string, MessageEvent[]>;
  readonly #complaints = new Map<string, number>();
  #setup: { readonly body: Body; readonly done: Promise<unknown> } | undefined;
  #lastId = 0;
  #lastClient = 0;

  constructor(
    { nodes, log }: Pick<ClusterSpec, 'nodes' | 'log'>,
    options: ProgramOptions,
    time: Time,
    random: Random,
  ) {
    this.#names = nodes;
    this.#log = log;
    this.#options = options;
    this.#time = time;
    this.#random = random.fork('latency');
    this.links = new Links(time, random.fork('links'));
    this.#services = new Map(Object.entries(createServices(random.fork('services'))));
    this.#events = new Map(nodes.map((name) => [name, []]));
  }

  /** Registers this router for the given nodes, so that {@link routerOf} can find it. */
  serve(nodes: readonly Node[]): void {
    for (const node of nodes) routers.set(node, this);
  }

  /** Returns the node's current process, or undefined if the node is down or its pipes are not attached yet. */
  processOf(node: string): Process | undefined {
    return this.#processes.get(node);
  }

  /**
   * Connects the router to the stdin and stdout of a node's newly started process, and sends `init` to the process as
   * its first message.
   */
  attach(node: string, { stdin, stdout }: Pipes): void {
    const { promise: initialized, resolve } = Promise.withResolvers<Body | undefined>();
    const process: Attached = { stdin, initialized, onEnd: new Set(), onReply: new Map(), waiting: [] };
    this.#processes.set(node, process);
    onLines(
      stdout,
      (line) => line.trim() !== '' && this.#route(node, line.trim()),
      () =>
        this.#fail(
          `${node} wrote a line of more than 32 MB to stdout`,
          'End each message with a line break.',
        ),
    );
    stdout.on('close', () => {
      if (this.#processes.get(node) === process) this.#processes.delete(node);
      resolve(undefined);
      for (const end of process.onEnd) end();
    });
    void this.#ask(node, 1, { type: 'init', node_id: node, node_ids: this.#names }).then((reply) => {
      resolve(reply);
      if (this.#processes.get(node) !== process) return;
      if (this.#setup) void this.#ask(node, 2, this.#setup.body);
      const { waiting = [] } = process;
      process.waiting = undefined;
      for (const deliver of waiting) deliver();
    });
  }

  /**
   * Sends a setup request to every node. A process that starts later receives the same request right after its `init`.
   * Only the first call of this method sends anything. Resolves when all nodes have replied or the time limit has
   * passed.
   */
  async setUp(body: Body): Promise<void> {
    if (!this.#setup) {
      const replies = [...this.#processes].flatMap(([node, { waiting }]) =>
        waiting ? [] : this.#ask(node, 2, body),
      );
      const { promise: done, resolve } = Promise.withResolvers<void>();
      const timer = this.#time.after(SETUP_MS, resolve);
      void Promise.all(replies).then(() => (timer.cancel(), resolve()));
      this.#setup = { body, done };
    }
    await this.#setup.done;
  }

  /**
   * Registers a client and returns its name, such as `c1` or `c2`. Names are never reused, so that a late reply cannot
   * be mistaken for the reply to a later request.
   */
  addClient(onReply: (reply: Body) => void): string {
    const name = `c${++this.#lastClient}`;
    this.#clients.set(name, onReply);
    return name;
  }

  removeClient(name: string): void {
    this.#clients.delete(name);
  }

  /** Sends a client's request to a node. */
  request(message: MaelstromMessage): void {
    const line = this.#lineOf(message);
    this.links.send({ from: CLIENTS, to: message.dest }, line.length, 0, () =>
      this.#deliver(message.dest, line, true),
    );
  }

  /** Returns the messages that a node has exchanged with other nodes and with services since the last call. */
  messages(node: string): MessageBatch {
    return { at: Number(process.hrtime.bigint()), next: '', events: this.#events.get(node)?.splice(0) ?? [] };
  }

  #ask(node: string, id: number, body: Body): Promise<Body> {
    return new Promise((resolve) => {
      this.#processes.get(node)?.onReply.set(id, resolve);
      this.#deliver(node, this.#lineOf({ src: HARNESS, dest: node, body: { ...body, msg_id: id } }), false);
    });
  }

  #route(from: string, written: string): void {
    const message = parseMessage(written);
    if (typeof message === 'string') return this.#complain(from, `a line on its stdout ${message}`, written);
    const { dest, body } = message;
    const id = ++this.#lastId;
    // Forward the original line instead of serializing the message again, so that large numbers do not lose precision.
    const line = 'id' in message ? written : `{"id":${id},${written.slice(1)}`;
    this.#print('net-send', line);
    const type = typeof body.type === 'string' ? body.type : '';
    const service = this.#services.get(dest);
    if (this.#events.has(dest)) {
      this.#record(from, 'sent', id, dest, type);
      this.links.send({ from, to: dest }, line.length, this.#options.latency(this.#random), () => {
        // After a restart, messages from other nodes must not arrive before the setup request.
        if (this.#deliver(dest, line, this.#setup !== undefined))
          this.#record(dest, 'arrived', id, from, type);
      });
    } else if (service) {
      this.#record(from, 'sent', id, dest, type);
      this.#afterLatency(() => {
        const { src, body: request } = this.#received(line);
        const reply = { ...service(src, { ...request, type }), in_reply_to: request['msg_id'] };
        const answer = this.#lineOf({ src: dest, dest: from, body: reply });
        this.#record(from, 'answered', id, dest, type);
        this.#afterLatency(() => this.#deliver(from, answer, false));
      });
    } else if (dest === HARNESS)
      this.#processes.get(from)?.onReply.get(body['in_reply_to'])?.(this.#received(line).body);
    else if (/^c\d+$/.test(dest))
      // The client may no longer exist if it has timed out.
      this.links.send({ from, to: CLIENTS }, line.length, 0, () =>
        this.#clients.get(dest)?.(this.#received(line).body),
      );
    else this.#complain(from, 'a message has a `dest` that is not a node, client or service', written);
  }

  /** Writes a message to a node's stdin. Returns false if the node is down. */
  #deliver(node: string, line: string, needsInit: boolean): boolean {
    const process = this.#processes.get(node);
    if (!process || this.overflow.signal.aborted) return false;
    const { stdin, waiting } = process;
    if (needsInit && waiting) return waiting.push(() => this.#deliver(node, line, false)) > 0;
    this.#print('net-recv', line);
    // Batch all messages from this turn of the event loop into a single system call.
    if (stdin.writableCorked === 0) {
      stdin.cork();
      setImmediate(() => stdin.uncork());
    }
    stdin.write(`${line}\n`);
    if (
      stdin.writableLength > MAX_UNREAD_BYTES / this.#names.length &&
      this.#unreadBytes() > MAX_UNREAD_BYTES
    )
      this.#fail(
        `${node} is not keeping up with its messages: ${Math.round(stdin.writableLength / 1e6)} MB are queued for it`,
        'Check whether the nodes forward or repeat messages endlessly. If they do not, lower --rate.',
      );
    return true;
  }

  #unreadBytes(): number {
    return this.#processes.values().reduce((sum, { stdin }) => sum + stdin.writableLength, 0);
  }

  #afterLatency(then: () => void): void {
    const ms = this.#options.latency(this.#random);
    if (ms > 0) this.#time.after(ms, then);
    else then();
  }

  #lineOf(message: MaelstromMessage): string {
    const line = printJson({ id: ++this.#lastId, ...message });
    this.#print('net-send', line);
    return line;
  }

  /** Logs and parses a message that has arrived at a client or a service. */
  #received(line: string): MaelstromMessage {
    this.#print('net-recv', line);
    return parseJsonForPrinting(line) as MaelstromMessage;
  }

  #record(node: string, kind: MessageEventKind, id: number, peer: string, type: string): void {
    this.#events.get(node)?.push([kind, id, peer, type, null, Number(process.hrtime.bigint())]);
  }

  #print(what: 'net-send' | 'net-recv', line: string): void {
    if (this.#options.logs.has(what)) this.#log({ progress: `${what.slice(4)} ${escapeControls(line)}` });
  }

  #complain(node: string, problem: string, line: string): void {
    const count = (this.#complaints.get(node) ?? 0) + 1;
    this.#complaints.set(node, count);
    const text = `${node}: ${problem}, so it was ignored: ${escapeControls(truncate(masked(line), 300))}`;
    if (count === 1) this.#log({ progress: text });
    else if (count <= MAX_COMPLAINTS) this.#log({ node, message: text });
  }

  #fail(reason: string, hint: string): void {
    this.overflow.abort(new EnvironmentError(reason, { hint }));
  }
}
