/**
 * Simulates libuv's UDP handles, on top of which Node's real `dgram` module runs. `../../udp.ts` transports the
 * datagrams.
 */
import { AsyncResource } from 'node:async_hooks';
import { isBroadcast, isGroup, isMulticast } from '../addresses.ts';
import type { Address, Datagram } from '../protocol.ts';
import type { Replacements } from './bindings.ts';
import { internalBinding } from './internals.ts';
import { call, ownAddress, refuse, resets, run, soon } from './kernel.ts';
import { describe, errorNumber, freePort, isAny, isLoopback } from './sockets.ts';

const MAX_BYTES = { 4: 65_507, 6: 65_527 } as const;
/** Linux's default size for socket buffers, which is also the largest size that a program can request. */
const BUFFER_BYTES = 212_992;
/** The number of bytes that Linux charges to a buffer for each datagram, in addition to its content. */
const OVERHEAD_BYTES = 768;

/** The UDP sockets that are currently bound to a port. */
const sockets = new Set<UDP>();
resets.push(() => sockets.clear());

const withoutPrefix = (address: string): string => address.replace(/^::ffff:(?=\d+\.)/, '');

/**
 * A simulated UDP handle. Node's library calls its methods and sets its `onmessage` callback. The methods return 0 on
 * success and an error code on failure.
 */
class UDP {
  declare onmessage: (size: number, handle: UDP, bytes: Buffer, from: object) => void;
  readonly fd = -1;
  local: Address | undefined;
  isShared = false;
  loopsBack = true;
  #isOnlyIPv6 = false;
  #remote: Address | undefined;
  readonly #resource = new AsyncResource('UDPWRAP', { requireManualDestroy: true });
  #isReferenced = true;
  #isReading = false;
  #mayBroadcast = false;
  readonly #groups = new Set<string>();
  readonly #buffers = { receive: BUFFER_BYTES, send: BUFFER_BYTES };
  #unreadBytes = 0;

  getAsyncId(): number {
    return this.#resource.asyncId();
  }

  ref(): void {
    this.#isReferenced = true;
  }

  unref(): void {
    this.#isReferenced = false;
  }

  hasRef(): boolean {
    return this.#isReferenced;
  }

  get keepsAlive(): boolean {
    return this.#isReferenced && this.#isReading;
  }

  bind(address: string, given: number | string, flags: number): number {
    if (!isAny(address) && !isLoopback(address) && !isGroup(address) && address !== ownAddress())
      return errorNumber('EADDRNOTAVAIL');
    const { UV_UDP_IPV6ONLY } = internalBinding('udp_wrap').constants;
    this.#isOnlyIPv6 = (flags & UV_UDP_IPV6ONLY) !== 0;
    this.isShared = (flags & ~UV_UDP_IPV6ONLY) !== 0;
    const at = (port: number): UDP[] => [...sockets].filter(({ local }) => local?.port === port);
    let port = Number(given);
    if (port === 0)
      do port = freePort();
      while (at(port).length > 0);
    this.local = { address, port };
    const overlaps = (other: UDP): boolean =>
      !(this.isShared && other.isShared) &&
      (this.#isFor(other.local?.address ?? '') || other.#isFor(address));
    if (at(port).some(overlaps)) {
      this.local = undefined;
      return errorNumber('EADDRINUSE');
    }
    sockets.add(this);
    return 0;
  }

  #isFor(address: string): boolean {
    const own = this.local?.address;
    const isIPv6 = address.includes(':');
    return (
      own === address || (own === '0.0.0.0' && !isIPv6) || (own === '::' && (isIPv6 || !this.#isOnlyIPv6))
    );
  }

  connect(address: string, port: number): number {
    const remote = { address: withoutPrefix(address), port };
    const error = this.#errorOfSending(remote.address);
    if (error === 0) this.#remote = remote;
    return error;
  }

  disconnect(): number {
    this.#remote = undefined;
    return 0;
  }

  #errorOfSending(address: string): number {
    if (isBroadcast(address) && !this.#mayBroadcast) return errorNumber('EACCES');
    const hasRoute = isAny(address) || isLoopback(address) || isGroup(address) || address.startsWith('10.0.');
    return hasRoute ? 0 : errorNumber('ENETUNREACH');
  }

  /**
   * Sends a datagram. It returns the number of bytes plus 1, which tells Node that the send has already completed. For
   * a connected socket, Node passes no port or address.
   */
  send(_request: unknown, parts: Uint8Array[], _count: number, port: unknown, given: unknown): number {
    const to =
      typeof given === 'string' ? { address: withoutPrefix(given), port: port as number } : this.#remote;
    if (to === undefined || this.local === undefined) return errorNumber('EDESTADDRREQ');
    const bytes = Buffer.concat(parts);
    if (bytes.length > MAX_BYTES[to.address.includes(':') ? 6 : 4]) return errorNumber('EMSGSIZE');
    const error = this.#errorOfSending(to.address);
    if (error !== 0) return error;
    const address = isAny(to.address) ? (to.address === '::' ? '::1' : '127.0.0.1') : to.address;
    call('datagram', this.#source(address), { address, port: to.port }, bytes);
    return bytes.length + 1;
  }

  /** Returns the source address that this socket uses when it sends to the address `to`. */
  #source(to: string): Address {
    const { address, port } = this.local as Address;
    if (!isAny(address) && !isGroup(address)) return { address, port };
    return { address: to === '::1' ? to : isLoopback(to) ? '127.0.0.1' : ownAddress(), port };
  }

  takes(from: Address, to: Address): boolean {
    const peer = this.#remote ?? from;
    if (isMulticast(to.address) && ![...sockets].some((socket) => socket.#groups.has(to.address)))
      return false;
    return (
      this.local?.port === to.port &&
      this.#isFor(to.address) &&
      peer.port === from.port &&
      (peer.address === from.address || isAny(peer.address))
    );
  }

  /**
   * Adds a datagram to the receive buffer, or drops it if the buffer is full. The buffer can overflow if the program
   * has been paused or blocked, because all datagrams that arrived in the meantime are added before the program reads
   * any of them.
   */
  receive({ address, port }: Address, bytes: Uint8Array): void {
    if (this.#unreadBytes > this.#buffers.receive) return;
    this.#unreadBytes += OVERHEAD_BYTES + bytes.length;
    const from = {};
    const isMapped = this.local?.address === '::' && !address.includes(':');
    describe({ address: isMapped ? `::ffff:${address}` : address, port }, from);
    const read = (): void => {
      this.#unreadBytes -= OVERHEAD_BYTES + bytes.length;
      // Copy each datagram into its own memory, as real Node does.
      if (this.#isReading)
        this.onmessage(bytes.length, this, Buffer.from(new Uint8Array(bytes).buffer), from);
    };
    run(() => this.#resource.runInAsyncScope(soon, undefined, read));
  }

  recvStart(): number {
    this.#isReading = true;
    return 0;
  }

  recvStop(): number {
    this.#isReading = false;
    return 0;
  }

  getsockname(result: object): number {
    if (this.local === undefined) return errorNumber('EBADF');
    return describe(this.#remote ? this.#source(this.#remote.address) : this.local, result);
  }

  getpeername(result: object): number {
    return describe(this.#remote, result);
  }

  /**
   * Sets the size of a socket buffer unless `size` is 0, and returns the current size. Linux doubles the requested
   * size.
   */
  bufferSize(size: number, isForReceiving: boolean): number {
    const which = isForReceiving ? 'receive' : 'send';
    if (size > 0)
      this.#buffers[which] = Math.max(isForReceiving ? 2304 : 4608, 2 * Math.min(size, BUFFER_BYTES));
    return this.#buffers[which];
  }

  setBroadcast(isAllowed: number): number {
    this.#mayBroadcast = isAllowed !== 0;
    return 0;
  }

  addMembership(group: string): number {
    if (group.includes(':')) refuse('multicast', group);
    if (!isMulticast(group)) return errorNumber('EINVAL');
    if (this.#groups.has(group)) return errorNumber('EADDRINUSE');
    this.#groups.add(group);
    return 0;
  }

  dropMembership(group: string): number {
    return this.#groups.delete(group) ? 0 : errorNumber('EADDRNOTAVAIL');
  }

  /** Sets whether the multicast datagrams that this socket sends are also delivered to its own machine. */
  setMulticastLoopback(isOn: number): number {
    this.loopsBack = isOn !== 0;
    return 0;
  }

  close(callback?: () => void): void {
    this.#isReading = false;
    sockets.delete(this);
    if (callback) soon(() => callback.call(this), 'closed');
  }
}

const zero = (): number => 0;
Object.assign(UDP.prototype, {
  bind6: UDP.prototype.bind,
  connect6: UDP.prototype.connect,
  send6: UDP.prototype.send,
  open: () => refuse('descriptors'),
  addSourceSpecificMembership: () => refuse('multicast'),
  dropSourceSpecificMembership: () => refuse('multicast'),
  setTTL: zero,
  setMulticastTTL: zero,
  setMulticastInterface: zero,
  getSendQueueSize: zero,
  getSendQueueCount: zero,
});

export function onDatagram([, from, to, bytes]: Datagram): void {
  const isSilent = ({ local, loopsBack }: UDP): boolean => local?.port === from.port && !loopsBack;
  if (isMulticast(to.address) && from.address === ownAddress() && [...sockets].some(isSilent)) return;
  const all = [...sockets].filter((socket) => socket.takes(from, to));
  // If several sockets share a port, all of them receive broadcasts and multicasts, but only the last one receives
  // unicast datagrams.
  for (const socket of isGroup(to.address) ? all : all.slice(-1)) socket.receive(from, bytes);
}

export const openDatagramSockets = (): readonly object[] => [...sockets];

export const hasActiveDatagramSockets = (): boolean => [...sockets].some((socket) => socket.keepsAlive);

export const datagrams: Replacements = { udp_wrap: () => ({ UDP }) };
