/** Plays the TCP of the machines' kernels: connections over simulated links, which retransmit and time out as in Linux. */
import { CLIENTS } from '../runtime.ts';
import type { Link } from './link.ts';
import type { SimulatedNetwork } from './network.ts';
import type { Address, SocketCall, SocketEvent } from './programs/protocol.ts';
import type { PacketOutcome } from './shaped-path.ts';
import { beginsTls, TlsRecords, type TlsRecord } from './tls-records.ts';

/** The first retransmission timeout, which then doubles, and the number of retransmissions. */
const RETRIES = { data: { firstMs: 200, count: 15 }, connect: { firstMs: 1000, count: 6 } } as const;
const MAX_RETRY_MS = 120_000;
const HEADER_BYTES = 52;
/** The most that Node reads at once. */
const SEGMENT_BYTES = 2 ** 16;
export const LOOPBACK_MS = 0.05;

/** A process with sockets. */
export interface SocketOwner {
  /** The name of its machine. */
  readonly name: string;
  deliver(event: SocketEvent): void;
}

interface Segment {
  readonly bytes: number;
  readonly retries: (typeof RETRIES)[keyof typeof RETRIES];
  readonly arrive: () => void;
  /** Of its latest transmission. */
  outcome: PacketOutcome;
  arrivesAt: number;
}

/** One direction of a connection. Segments arrive in order, so those behind a lost one wait for its retransmission. */
class Stream {
  #segments: Segment[] = [];
  readonly #network: SimulatedNetwork;
  readonly #link: Link;
  readonly #delay: () => number;
  readonly #onBroken: (code: 'ETIMEDOUT' | 'ECONNRESET') => void;

  constructor(network: SimulatedNetwork, from: string, to: string, onBroken: (code: string) => void) {
    const link = network.link(from, to);
    this.#network = network;
    this.#link = link;
    this.#delay = from === to ? () => LOOPBACK_MS : () => link.randomDelay();
    this.#onBroken = onBroken;
  }

  send(bytes: number, arrive: () => void, retries: Segment['retries'] = RETRIES.data, lateMs = 0): void {
    const segment = { bytes, retries, arrive, ...this.#transmit(bytes) };
    segment.arrivesAt += lateMs;
    if (this.#segments.push(segment) === 1) this.#await(segment, 0);
  }

  /** Forget what has not arrived. */
  discard(): void {
    this.#segments = [];
  }

  #transmit(bytes: number): Pick<Segment, 'outcome' | 'arrivesAt'> {
    const { now } = this.#network;
    const outcome = this.#link.path.transmit(now, HEADER_BYTES + bytes);
    return { outcome, arrivesAt: now + this.#delay() + outcome.delayMs };
  }

  #await(segment: Segment, retried: number): void {
    this.#network.after(segment.arrivesAt - this.#network.now, () => this.#arrive(segment, retried));
  }

  #arrive(segment: Segment, retried: number): void {
    if (this.#segments[0] !== segment) return;
    const link = this.#link;
    const { outcome, retries } = segment;
    if (link.path.held && !link.cut && segment.bytes > 0)
      return link.whenReleased(() => this.#arrive(segment, retried));
    if (link.cut || outcome.lost || outcome.corrupted)
      return void this.#network.after(Math.min(retries.firstMs * 2 ** retried, MAX_RETRY_MS), () => {
        if (this.#segments[0] !== segment) return;
        if (retried === retries.count) return this.#onBroken('ETIMEDOUT');
        this.#await(Object.assign(segment, this.#transmit(segment.bytes)), retried + 1);
      });
    if (outcome.resetsConnection && segment.bytes > 0) return this.#onBroken('ECONNRESET');
    this.#segments.shift();
    const [next] = this.#segments;
    if (next) this.#await(next, 0);
    segment.arrive();
  }
}

/** One end of a connection. */
interface Endpoint {
  readonly owner: SocketOwner;
  readonly socket: number;
  readonly toPeer: Stream;
  peer: Endpoint | undefined;
  /** Whether its process has not closed it, and it has not broken. */
  isOpen: boolean;
  hasEnded: boolean;
  /** Set when it has begun to write TLS. */
  records?: TlsRecords;
}

interface Listener extends Address {
  readonly owner: SocketOwner;
  readonly socket: number;
}

export class Tcp {
  readonly #network: SimulatedNetwork;
  /** The names of the machines, by address. */
  readonly #machines: ReadonlyMap<string, string>;
  readonly #trace: (text: string, data?: Uint8Array | string) => void;
  readonly #endpoints = new Map<SocketOwner, Map<number, Endpoint>>();
  #listeners: readonly Listener[] = [];
  #accepted = 0;

  constructor(
    network: SimulatedNetwork,
    hosts: Readonly<Record<string, string>>,
    trace: (text: string, data?: Uint8Array | string) => void,
  ) {
    this.#network = network;
    this.#machines = new Map(Object.entries(hosts).map(([name, address]) => [address, name]));
    this.#trace = trace;
  }

  perform(owner: SocketOwner, call: SocketCall): void {
    const socket = call[1];
    if (call[0] === 'listen')
      return void (this.#listeners = [...this.#listeners, { owner, socket, ...call[2] }]);
    if (call[0] === 'connect') return this.#connect(owner, socket, call[2], call[3]);
    const endpoint = this.#endpoints.get(owner)?.get(socket);
    if (endpoint === undefined) {
      this.#listeners = this.#listeners.filter(
        (listener) => listener.owner !== owner || listener.socket !== socket,
      );
      return;
    }
    switch (call[0]) {
      case 'write':
        if (beginsTls(call[2])) endpoint.records ??= new TlsRecords();
        if (endpoint.records) return this.#writeRecords(endpoint, endpoint.records.add(call[2]));
        for (let at = 0; at < call[2].length; at += SEGMENT_BYTES)
          this.#write(endpoint, call[2].subarray(at, at + SEGMENT_BYTES));
        return;
      case 'end':
        return this.#end(endpoint);
      case 'close':
        this.#remove(endpoint);
        return endpoint.peer ? this.#end(endpoint) : endpoint.toPeer.discard();
      case 'reset':
        this.#remove(endpoint);
        return this.#reset(endpoint);
      default:
        return this.#notify(endpoint, call[0]);
    }
  }

  /** A process has ended. Its kernel still sends what it has written. `unread` has the sockets with data that it has not read. */
  closeAll(owner: SocketOwner, unread: ReadonlySet<number>): void {
    this.#listeners = this.#listeners.filter((listener) => listener.owner !== owner);
    for (const socket of this.#endpoints.get(owner)?.keys() ?? [])
      this.perform(owner, [unread.has(socket) ? 'reset' : 'close', socket]);
    this.#endpoints.delete(owner);
  }

  #open(owner: SocketOwner, socket: number, to: string): Endpoint {
    const toPeer = new Stream(this.#network, owner.name, to, (code) => {
      this.#break(endpoint, code);
      if (code === 'ECONNRESET' && endpoint.peer) this.#break(endpoint.peer, code);
    });
    const endpoint: Endpoint = { owner, socket, toPeer, peer: undefined, isOpen: true, hasEnded: false };
    this.#endpoints.set(
      owner,
      (this.#endpoints.get(owner) ?? new Map<number, Endpoint>()).set(socket, endpoint),
    );
    return endpoint;
  }

  #connect(owner: SocketOwner, socket: number, local: Address, remote: Address): void {
    const to = /^(127\.|::1$)/.test(remote.address) ? owner.name : this.#machines.get(remote.address);
    this.#trace(`${owner.name} connects to ${remote.address}:${remote.port}`);
    if (to === undefined) return owner.deliver(['broken', socket, 'ENETUNREACH']);
    const client = this.#open(owner, socket, to);
    const accepts = ({ owner: { name }, address, port }: Listener): boolean =>
      name === to &&
      port === remote.port &&
      (address === remote.address || address === '::' || (address === '0.0.0.0' && remote.address !== '::1'));
    const onRequest = (): void => {
      const listener = this.#listeners.find(accepts);
      if (listener === undefined) {
        const refusal = new Stream(this.#network, to, owner.name, (code) => this.#break(client, code));
        return refusal.send(0, () => this.#break(client, 'ECONNREFUSED'), RETRIES.connect);
      }
      const server = this.#open(listener.owner, -++this.#accepted, owner.name);
      [server.peer, client.peer] = [client, server];
      server.toPeer.send(0, () => client.isOpen && owner.deliver(['connected', socket]), RETRIES.connect);
      listener.owner.deliver(['connection', server.socket, listener.socket, remote, local]);
    };
    client.toPeer.send(0, onRequest, RETRIES.connect);
  }

  #writeRecords(from: Endpoint, records: readonly TlsRecord[]): void {
    for (const { bytes, size } of records) this.#write(from, bytes, size, 'a record of TLS');
  }

  /** @param shown what stands for the bytes in the trace, and gives their kind */
  #write(from: Endpoint, bytes: Uint8Array, size = bytes.length, shown?: string): void {
    const to = from.peer as Endpoint;
    const [sender, receiver] = [from.owner.name, to.owner.name];
    const kind =
      sender === receiver || sender === CLIENTS || receiver === CLIENTS
        ? undefined
        : (shown ?? kindOf(bytes));
    const lateMs = kind === undefined ? 0 : this.#network.delays.ofMessage(kind, sender, receiver);
    const arrive = (): void => {
      if (kind !== undefined) this.#network.onMessage?.(kind, sender, receiver);
      this.#trace(
        `${to.owner.name} receives from ${from.owner.name}`,
        shown ? `${shown} of ${size} bytes` : bytes,
      );
      if (to.isOpen) to.owner.deliver(['data', to.socket, bytes]);
      else this.#reset(to);
    };
    from.toPeer.send(size, arrive, RETRIES.data, lateMs);
  }

  #notify({ peer, toPeer }: Endpoint, what: 'ended' | 'window-probe' | 'window-open'): void {
    toPeer.send(0, () => {
      if (peer?.isOpen) peer.owner.deliver([what, peer.socket]);
      // A writer must not wait for ever.
      else if (peer && what === 'window-probe') this.#reset(peer);
    });
  }

  #end(endpoint: Endpoint): void {
    if (!endpoint.hasEnded) this.#notify(endpoint, 'ended');
    endpoint.hasEnded = true;
  }

  /** Tell the peer that the connection does not exist any more. What was sent earlier arrives first. */
  #reset({ peer, toPeer }: Endpoint): void {
    if (peer) toPeer.send(0, () => this.#break(peer, 'ECONNRESET'));
    else toPeer.discard();
  }

  #break(endpoint: Endpoint, code: string): void {
    endpoint.toPeer.discard();
    if (!endpoint.isOpen) return;
    this.#remove(endpoint);
    endpoint.owner.deliver(['broken', endpoint.socket, code]);
  }

  #remove(endpoint: Endpoint): void {
    endpoint.isOpen = false;
    this.#endpoints.get(endpoint.owner)?.delete(endpoint.socket);
  }
}

/** The kind of a message is guessed from its first words: `POST /vote`, `type:append`. Binary messages are all of one kind. */
export function kindOf(bytes: Uint8Array): string {
  const text = String.fromCharCode(...bytes.subarray(0, 40)).replaceAll(/["{[]/g, '');
  return /^(?:[A-Z]+ \/[a-zA-Z-]*|[a-zA-Z_]+(?:: ?[a-zA-Z_]+)?)/.exec(text)?.[0] ?? 'a message';
}
