import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { EnvironmentError } from '../errors.ts';
import { parseAddress } from '../support/sockets.ts';
import type { RemoteProcess } from './machine.ts';

const HEADER = 9;
/** The relay numbers the connections that it accepts from here upward, and this process uses the lower numbers. */
const FIRST_ACCEPTED = 2 ** 31;
/** The interval between attempts to connect to a port that refuses connections. */
const RETRY_MS = 10;
/** How long to wait for the result of such an attempt. There is no result if a fault drops the packets. */
const ATTEMPT_MS = 1000;

/** Handles a frame from the relay. The kinds of frame are listed in relay.pl. */
type Receiver = (kind: string, content: Buffer) => void;

/**
 * Connects this process to the nodes, through a relay program that can reach them. All connections are multiplexed over
 * the relay's stdin and stdout, in the format that relay.pl describes.
 *
 * Clients connect to a port on 127.0.0.1. That port is closed for as long as the node refuses connections, because a
 * refusal tells a client that its request was not sent, whereas a reset leaves the outcome unknown. Only the connections
 * that reveal an unexpected refusal are accepted first and then reset.
 */
export class ClientRelay implements AsyncDisposable {
  readonly #relay: RemoteProcess;
  readonly #receivers = new Map<number, Receiver>();
  /** The local ports, keyed by the address to which they forward. */
  readonly #ports = new Map<string, Promise<LocalPort>>();
  #last = 0;
  #unread: Buffer = Buffer.alloc(0);
  #isClosed = false;

  constructor(relay: RemoteProcess) {
    this.#relay = relay;
    relay.stdout.on('data', (chunk: Buffer) => this.#receive(chunk));
    relay.stdout.on('end', () => this.#closeAll());
  }

  /**
   * Returns a local address that forwards connections to `target`. Both addresses have the form `host:port`.
   */
  async forward(target: string): Promise<string> {
    const port =
      this.#ports.get(target) ??
      LocalPort.open(
        (socket, onRefused) => this.#open(socket, target, onRefused),
        () => this.#refuses(target),
      );
    this.#ports.set(target, port);
    return (await port).address;
  }

  /** Runs `kill`, and refuses connections to `host` from its start until the host accepts them again. */
  async refusing(host: string, kill: () => Promise<void>): Promise<void> {
    const ofHost = [...this.#ports].filter(([target]) => parseAddress(target).host === host);
    const ports = await Promise.all(ofHost.map(([, port]) => port));
    const killed = kill();
    for (const port of ports) port.refuse(killed);
    await killed;
  }

  /**
   * Accepts connections on the relay's machine, at the address from which that machine reaches the host `towards`.
   * `accept` receives each connection together with the IP address of its other end. Returns the address in the form
   * `host:port`.
   */
  listen(
    towards: string,
    accept: (connection: Duplex, from: string) => void,
  ): Promise<{ readonly address: string } & Disposable> {
    return new Promise((resolve, reject) => {
      const number = this.#begin('l', towards, (kind, content) => {
        if (kind === 'l') resolve({ address: String(content), [Symbol.dispose]: () => this.#end(number) });
        else if (kind === 'a') accept(this.#accepted(content.readUInt32BE(0)), String(content.subarray(4)));
        else reject(new EnvironmentError(`the relay cannot open a port that ${towards} can reach`));
      });
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closeAll();
    for (const port of await Promise.all(this.#ports.values())) port.close();
    this.#relay.close();
  }

  #open(socket: Socket, target: string, onRefused: () => void): void {
    const number = this.#begin('o', target, (kind, content) => {
      if (kind === 'd') socket.write(content);
      else if (kind === 'e') socket.end();
      else if (kind !== 'o') socket.resetAndDestroy();
      if (kind === 'r') onRefused();
    });
    socket.on('data', (chunk: Buffer) => this.#send(number, 'd', chunk));
    socket.on('end', () => this.#send(number, 'e'));
    socket.on('error', () => {});
    socket.on('close', () => this.#end(number));
  }

  /** Returns a stream for a connection that the relay has accepted. */
  #accepted(number: number): Duplex {
    const connection = new Duplex({
      read: () => {},
      write: (chunk: Buffer, _, done) => (this.#send(number, 'd', chunk), done()),
      final: (done) => (this.#send(number, 'e'), done()),
    }).on('close', () => this.#end(number));
    this.#receivers.set(number, (kind, content) => {
      if (kind === 'c') connection.destroy();
      else connection.push(kind === 'd' ? content : null);
    });
    return connection;
  }

  /** Tries to connect to `target`, and returns whether the connection was refused. */
  async #refuses(target: string): Promise<boolean> {
    const result = Promise.withResolvers<string>();
    const number = this.#begin('o', target, result.resolve);
    const timer = setTimeout(result.resolve, ATTEMPT_MS, 'timeout');
    const kind = await result.promise;
    clearTimeout(timer);
    this.#end(number);
    return kind === 'r';
  }

  /** Asks the relay to open a connection or a port, and returns the number that identifies it. */
  #begin(kind: 'o' | 'l', address: string, receiver: Receiver): number {
    const number = (this.#last = (this.#last + 1) % FIRST_ACCEPTED);
    this.#receivers.set(number, receiver);
    if (this.#isClosed) queueMicrotask(() => this.#handle(number, 'c'));
    this.#send(number, kind, Buffer.from(address));
    return number;
  }

  /** Closes a connection or a port, unless the relay has already closed it. */
  #end(number: number): void {
    if (this.#receivers.delete(number)) this.#send(number, 'c');
  }

  #send(number: number, kind: string, content: Buffer = Buffer.alloc(0)): void {
    if (this.#isClosed) return;
    const header = Buffer.alloc(HEADER);
    header.writeUInt32BE(number, 0);
    header.write(kind, 4, 'latin1');
    header.writeUInt32BE(content.length, 5);
    this.#relay.stdin.write(Buffer.concat([header, content]));
  }

  #receive(chunk: Buffer): void {
    this.#unread = this.#unread.length === 0 ? chunk : Buffer.concat([this.#unread, chunk]);
    while (this.#unread.length >= HEADER) {
      const end = HEADER + this.#unread.readUInt32BE(5);
      if (this.#unread.length < end) return;
      const [number, kind] = [this.#unread.readUInt32BE(0), this.#unread.toString('latin1', 4, 5)];
      this.#handle(number, kind, this.#unread.subarray(HEADER, end));
      this.#unread = this.#unread.subarray(end);
    }
  }

  #handle(number: number, kind: string, content: Buffer = Buffer.alloc(0)): void {
    const receiver = this.#receivers.get(number);
    if (kind === 'c' || kind === 'r') this.#receivers.delete(number);
    receiver?.(kind, content);
  }

  #closeAll(): void {
    this.#isClosed = true;
    for (const number of this.#receivers.keys()) this.#handle(number, 'c');
  }
}

/** A port on 127.0.0.1 that stands for a port of a node, and that is closed while the node refuses connections. */
class LocalPort {
  readonly #server = createServer({ noDelay: true, allowHalfOpen: true });
  /**
   * Both ends of a connection to this port. They keep the kernel from assigning the port to another program while it is
   * closed. Clients could otherwise reach the nodes of another run.
   */
  readonly #reservation: Socket[] = [];
  readonly #isRefused: () => Promise<boolean>;
  #port = 0;
  /** The number of reasons for which the port is currently closed. */
  #refusals = 0;

  private constructor(isRefused: () => Promise<boolean>) {
    this.#isRefused = isRefused;
  }

  /**
   * @param accept Forwards a connection, and calls `onRefused` if the node refuses it.
   * @param isRefused Tests whether the node still refuses connections.
   */
  static async open(
    accept: (socket: Socket, onRefused: () => void) => void,
    isRefused: () => Promise<boolean>,
  ): Promise<LocalPort> {
    const local = new LocalPort(isRefused);
    const server = local.#server;
    await once(server.listen(0, '127.0.0.1'), 'listening');
    local.#port = (server.address() as AddressInfo).port;
    const client = connect(local.#port, '127.0.0.1').on('error', () => {});
    const [accepted] = (await once(server, 'connection')) as [Socket];
    local.#reservation.push(
      client,
      accepted.on('error', () => {}),
    );
    server.on('connection', (socket) => accept(socket, () => server.listening && local.refuse()));
    // If the port cannot be opened again, try later, and keep refusing connections in the meantime.
    server.on('error', () => local.refuse());
    return local;
  }

  get address(): string {
    return `127.0.0.1:${this.#port}`;
  }

  /** Closes the port until `after` has settled and the node no longer refuses connections. */
  refuse(after: Promise<void> = Promise.resolve()): void {
    this.#refusals++;
    this.#server.close();
    void after.catch(() => {}).then(() => this.#reopen());
  }

  /** Closes the port for good. */
  close(): void {
    this.#refusals = Infinity;
    this.#server.close();
    for (const socket of this.#reservation) socket.destroy();
  }

  async #reopen(): Promise<void> {
    // If there are several reasons to keep the port closed, only the last one that remains has to watch the node.
    do await sleep(RETRY_MS);
    while (this.#refusals === 1 && (await this.#isRefused()));
    if (--this.#refusals === 0) this.#server.listen(this.#port, '127.0.0.1');
  }
}
