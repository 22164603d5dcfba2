/**
 * Simulates libuv's TCP handles and the DNS resolver, on top of which Node's real `net`, `http` and `fetch` run. The
 * connections themselves are simulated in `../../tcp.ts`.
 */
import { AsyncResource } from 'node:async_hooks';
import { beginsTls } from '../../tls-records.ts';
import type { Address, Event, SocketEvent } from '../protocol.ts';
import type { Replacements } from './bindings.ts';
import { internalBinding, type Internal } from './internals.ts';
import { afterJob, call, clock, launch, ownAddress, refuse, resets, run, soon } from './kernel.ts';
import { kernelFraction } from './random.ts';

/**
 * How much unread data a writer can send over a connection. This models the kernel buffers at both ends as a single
 * buffer. A socket's initial buffer size is `leastBytes` with probability `smallShare`, and `mostBytes` otherwise.
 * Whenever a write has to wait for space, the buffer doubles in size, up to `mostBytes`.
 */
const BUFFER = { smallShare: 0.75, leastBytes: 2 ** 17, mostBytes: 2 ** 22 };
/** After sending this many bytes, a writer sends a window probe to find out whether the peer has read them. */
const PROBE_BYTES = BUFFER.leastBytes / 4;
const NO_BYTES: Uint8Array = new Uint8Array();
/** The maximum number of bytes that Node reads from a socket at once. */
const READ_BYTES = 2 ** 16;
/**
 * The default settings for keep-alive probes, with times in seconds. libuv's values normally apply, and Linux's values
 * apply if the program does not specify a delay.
 */
const PROBES = { libuv: { interval: 1, count: 10 }, linux: { idle: 7200, interval: 75, count: 9 } };
const [FIRST_PORT, LAST_PORT] = [32_768, 60_999];

export const errorNumber = (code: string): number => internalBinding('uv')[`UV_${code}`] as number;
export const isLoopback = (address: string): boolean => address.startsWith('127.') || address === '::1';
export const isAny = (address: string): boolean => address === '0.0.0.0' || address === '::';

/** The sockets that are listening, connecting or connected, keyed by number. Accepted sockets have negative numbers. */
const sockets = new Map<number, TCP>();
const listeners = new Set<TCP>();
let lastSocket = 0;
let lastPort = FIRST_PORT;
resets.push(() => {
  sockets.clear();
  listeners.clear();
  [lastSocket, lastPort] = [0, FIRST_PORT];
});
/** The binding through which handles report the results of reads and writes to Node's streams. */
let streams: Internal;

export function freePort(): number {
  // Give each thread its own range of ports, so that the threads of a process do not choose the same one.
  if (lastPort === FIRST_PORT) lastPort += (launch.threadId % 28) * 1000;
  do lastPort = lastPort === LAST_PORT ? FIRST_PORT : lastPort + 1;
  while ([...listeners].some(({ local }) => local?.port === lastPort));
  return lastPort;
}

/**
 * A simulated TCP handle. Node's library calls its methods and sets its callbacks. The methods return 0 on success and
 * an error code on failure.
 */
class TCP {
  declare onread: (buffer: ArrayBufferLike | undefined) => Uint8Array | undefined;
  declare onconnection: (status: number, socket: TCP) => void;
  readonly fd = -1;
  bytesRead = 0;
  bytesWritten = 0;
  writeQueueSize = 0;
  id = ++lastSocket;
  local: Address | undefined;
  #remote: Address | undefined;
  #resource = new AsyncResource('TCPWRAP', { requireManualDestroy: true });
  /** Whether `SO_REUSEPORT` is set. If several listeners share a port, the first one receives all connections. */
  #sharesPort = false;
  #isReferenced = true;
  #isReading = false;
  #isClosed = false;
  #hasEnded = false;
  /** The code of the error that broke the connection, if any. */
  #error: string | undefined;
  /** The pending connect request and the pending write request, if any. */
  #connecting: Internal;
  #writing: Internal;
  /**
   * The part of the pending write that the kernel has not accepted yet. It refers to the program's own buffer rather
   * than a copy.
   */
  #unsent = NO_BYTES;
  #bufferBytes = kernelFraction() < BUFFER.smallShare ? BUFFER.leastBytes : BUFFER.mostBytes;
  #probeBytes = PROBE_BYTES;
  /**
   * How many bytes have been sent without confirmation that the peer has read them. The writer asks for confirmation by
   * sending a window probe. `#probedBytes` is how many bytes the answer to the pending probe will confirm.
   */
  #unconfirmedBytes = 0;
  #probedBytes = 0;
  #unread: SocketEvent[] = [];
  #keepAlive: readonly number[] = [];
  #userBuffer: Uint8Array | undefined;

  getAsyncId(): number {
    return this.#resource.asyncId();
  }

  getProviderType(): number {
    return internalBinding('async_wrap').Providers.TCPWRAP as number;
  }

  /** Called when an HTTP agent reuses the socket for another request. */
  asyncReset(): void {
    this.#resource = new AsyncResource('TCPWRAP', { requireManualDestroy: true });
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
    if (this.#connecting !== undefined || this.#writing !== undefined) return true;
    return this.#isReferenced && (listeners.has(this) || (this.#isReading && !this.#hasEnded));
  }

  open(): never {
    refuse('descriptors');
  }

  bind(address: string, port: number, flags = 0): number {
    this.#sharesPort = (flags & internalBinding('tcp_wrap').constants.UV_TCP_REUSEPORT) !== 0;
    if (!isAny(address) && !isLoopback(address) && address !== ownAddress())
      return errorNumber('EADDRNOTAVAIL');
    this.local = { address, port: port || freePort() };
    return 0;
  }

  listen(): number {
    const local = (this.local ??= { address: '0.0.0.0', port: freePort() });
    const overlaps = ({ address, port }: Address): boolean =>
      port === local.port && (address === local.address || isAny(address) || isAny(local.address));
    const conflicts = (other: TCP): boolean =>
      overlaps(other.local as Address) && !(this.#sharesPort && other.#sharesPort);
    if ([...listeners].some(conflicts)) return errorNumber('EADDRINUSE');
    listeners.add(this);
    sockets.set(this.id, this);
    call('listen', this.id, local);
    return 0;
  }

  connect(request: Internal, given: string, port: number): number {
    const address = isAny(given) ? '127.0.0.1' : given.replace(/^::ffff:(?=\d+\.)/, '');
    const own = address === '::1' ? address : isLoopback(address) ? '127.0.0.1' : ownAddress();
    this.local = { address: own, port: this.local?.port ?? freePort() };
    this.#remote = { address, port };
    this.#connecting = request;
    sockets.set(this.id, this);
    call('connect', this.id, this.local, this.#remote);
    return 0;
  }

  getsockname(result: object): number {
    return describe(this.local, result);
  }

  getpeername(result: object): number {
    return describe(this.#connecting === undefined ? this.#remote : undefined, result);
  }

  setKeepAlive(isOn: boolean, seconds: number, everySeconds?: number, probes?: number): number {
    // Ignore this call if the socket is not connected yet, because Node repeats the call once the connection is
    // established.
    if (!sockets.has(this.id) || this.#connecting !== undefined) return 0;
    const { idle, interval, count } =
      seconds > 0
        ? {
            idle: seconds,
            interval: everySeconds || PROBES.libuv.interval,
            count: probes || PROBES.libuv.count,
          }
        : PROBES.linux;
    const setting = [isOn ? 1000 * idle : 0, 1000 * interval, count] as const;
    // Send the keep-alive setting to the simulation only if it has changed, because an HTTP agent sets it after every
    // request.
    if (setting.some((part, i) => part !== this.#keepAlive[i])) call('keep-alive', this.id, ...setting);
    this.#keepAlive = setting;
    return 0;
  }

  useUserBuffer(buffer: Uint8Array): void {
    this.#userBuffer = buffer;
  }

  readStart(): number {
    this.#isReading = true;
    if (this.#unread.length > 0) soon(() => this.#resource.runInAsyncScope(() => this.#read()));
    return 0;
  }

  readStop(): number {
    this.#isReading = false;
    return 0;
  }

  writev(request: Internal, chunks: Internal[], areBuffers: boolean): unknown {
    if (areBuffers) return this.write(request, Buffer.concat(chunks), true);
    const parts: Uint8Array[] = [];
    // The array alternates between chunks and their encodings.
    for (let i = 0; i < chunks.length; i += 2)
      parts.push(typeof chunks[i] === 'string' ? Buffer.from(chunks[i], chunks[i + 1]) : chunks[i]);
    return this.write(request, Buffer.concat(parts), true);
  }

  /**
   * Writes bytes to the socket. If `request` is null, a write that cannot complete immediately must
   * return a new request object.
   */
  write(request: Internal, bytes: Uint8Array, isCopy = false): unknown {
    const { streamBaseState: state, kBytesWritten, kLastWriteWasAsync, kLastWriteErr } = streams;
    state[kBytesWritten] = bytes.length;
    state[kLastWriteWasAsync] = 0;
    if (this.#isClosed) return errorNumber('EPIPE');
    if (this.#error !== undefined) {
      const hasEnded = this.#hasEnded || this.#unread.some(([name]) => name === 'ended');
      return errorNumber(hasEnded ? 'EPIPE' : this.#error);
    }
    this.bytesWritten += bytes.length;
    // Give TLS connections the largest buffer, so that it fills up as rarely as possible. The length of a TLS handshake
    // differs between runs, so a smaller buffer would fill up at different points and make the run nondeterministic.
    if (beginsTls(bytes)) this.#bufferBytes = this.#probeBytes = BUFFER.mostBytes;
    if (this.#send(bytes, isCopy)) return 0;
    this.#writing = request ?? { writeStatus: null };
    state[request ? kLastWriteWasAsync : kLastWriteErr] = request ? 1 : 0;
    return request ? 0 : this.#writing;
  }

  /**
   * Passes as many bytes to the kernel as it will accept, and returns true if it accepted all of them.
   *
   * @param isCopy Whether `bytes` is already a private copy. If not, the bytes are copied, because the program may
   * modify its buffer before the call is handed to the simulation.
   */
  #send(bytes: Uint8Array, isCopy = false): boolean {
    const taken = Math.min(bytes.length, this.#bufferBytes - this.#unconfirmedBytes);
    const part = taken < bytes.length ? bytes.subarray(0, taken) : bytes;
    if (taken > 0) call('write', this.id, isCopy ? part : Buffer.from(part));
    this.#unconfirmedBytes += taken;
    this.writeQueueSize = bytes.length - taken;
    this.#unsent = taken < bytes.length ? bytes.subarray(taken) : NO_BYTES;
    if (this.#probedBytes === 0 && this.#unconfirmedBytes >= this.#probeBytes) {
      this.#probedBytes = this.#unconfirmedBytes;
      call('window-probe', this.id);
    }
    return taken === bytes.length;
  }

  shutdown(request: Internal): number {
    if (this.#error !== undefined) return errorNumber('ENOTCONN');
    call('end', this.id);
    soon(() => request.oncomplete(0));
    return 0;
  }

  reset(callback?: () => void): number {
    this.#close('reset', callback);
    return 0;
  }

  close(callback?: () => void): void {
    // As in Linux, closing a socket that has unread data sends a reset to the peer.
    this.#close(this.#unread.some(([name]) => name === 'data') ? 'reset' : 'close', callback);
  }

  #close(how: 'close' | 'reset', callback: (() => void) | undefined): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#isReading = false;
    listeners.delete(this);
    if (sockets.delete(this.id)) call(how, this.id);
    if (this.#connecting ?? this.#writing) soon(() => this.#complete(errorNumber('ECANCELED')), 'closed');
    if (callback) soon(() => callback.call(this), 'closed');
  }

  /** Handles an event for this socket. It is called from the event loop. */
  handle(event: SocketEvent): void {
    run(() => this.#resource.runInAsyncScope(this.#handle, this, event));
  }

  #handle(event: SocketEvent): void {
    if (event[0] === 'connection') {
      const socket = new TCP();
      // A dual-stack socket reports IPv4 addresses as IPv4-mapped IPv6 addresses.
      const shown = ({ address, port }: Address): Address => ({
        address: this.local?.address === '::' && !address.includes(':') ? `::ffff:${address}` : address,
        port,
      });
      [socket.id, socket.local, socket.#remote] = [event[1], shown(event[3]), shown(event[4])];
      sockets.set(socket.id, socket);
      return this.onconnection(0, socket);
    }
    if (event[0] === 'connected') return this.#complete(0);
    if (event[0] === 'window-open') {
      this.#unconfirmedBytes -= this.#probedBytes;
      this.#probedBytes = 0;
      if (this.#writing) this.#bufferBytes = Math.min(2 * this.#bufferBytes, BUFFER.mostBytes);
      if (this.#send(this.#unsent)) this.#complete(0);
      return;
    }
    if (event[0] === 'broken') {
      const wasConnecting = this.#connecting !== undefined;
      this.#error = event[2];
      this.#complete(errorNumber(event[2]));
      if (wasConnecting) return;
    }
    this.#unread.push(event);
    this.#read();
  }

  #complete(status: number): void {
    const [connecting, writing] = [this.#connecting, this.#writing];
    this.#connecting = this.#writing = undefined;
    this.#unsent = NO_BYTES;
    this.writeQueueSize = 0;
    connecting?.oncomplete(status, this, connecting, status === 0, status === 0);
    writing?.oncomplete(status);
  }

  #read(): void {
    const { streamBaseState: state, kReadBytesOrError, kArrayBufferOffset } = streams;
    if (this.#isReading) this.#unread = joinData(this.#unread);
    while (this.#isReading && !this.#hasEnded && this.#unread.length > 0) {
      const event = this.#unread.shift() as SocketEvent;
      if (event[0] === 'window-probe') call('window-open', this.id);
      else if (event[0] === 'data') {
        const [, id, bytes] = event;
        const target = this.#userBuffer;
        const length = Math.min(bytes.length, target?.length ?? Infinity);
        if (length < bytes.length) this.#unread.unshift(['data', id, bytes.subarray(length)]);
        target?.set(bytes.subarray(0, length));
        this.bytesRead += length;
        state[kReadBytesOrError] = length;
        state[kArrayBufferOffset] = 0;
        // Copy each read into its own memory, as real Node does. Programs rely on the alignment of that memory, and may
        // transfer it.
        this.#userBuffer = this.onread(target ? undefined : new Uint8Array(bytes).buffer) ?? this.#userBuffer;
      } else {
        this.#hasEnded = true;
        state[kReadBytesOrError] = errorNumber(event[0] === 'broken' ? event[2] : 'EOF');
        this.onread(undefined);
      }
    }
    // A window probe is the writer's way of asking whether its data has been read. Answer it even if the program has
    // stopped reading, since the program has consumed all the data that came before the probe.
    if (this.#unread[0]?.[0] === 'window-probe' && this.#unread.shift()) call('window-open', this.id);
  }
}

const writeString = (encoding: BufferEncoding) =>
  function (this: TCP, request: unknown, text: string): unknown {
    return this.write(request, Buffer.from(text, encoding), true);
  };
const ignoreOption = (): number => 0;

Object.assign(TCP.prototype, {
  bind6: TCP.prototype.bind,
  connect6: TCP.prototype.connect,
  writeBuffer(this: TCP, request: unknown, bytes: Uint8Array): unknown {
    return this.write(request, bytes);
  },
  writeUtf8String: writeString('utf8'),
  writeAsciiString: writeString('latin1'),
  writeLatin1String: writeString('latin1'),
  writeUcs2String: writeString('utf16le'),
  setNoDelay: ignoreOption,
  setBlocking: ignoreOption,
  setSimultaneousAccepts: ignoreOption,
  setTypeOfService: ignoreOption,
  getTypeOfService: ignoreOption,
});

export function describe(known: Address | undefined, result: object): number {
  if (known === undefined) return errorNumber('ENOTCONN');
  const { address, port } = known;
  Object.assign(result, { address, family: address.includes(':') ? 'IPv6' : 'IPv4', port });
  return 0;
}

/**
 * Merges the data events of each socket, as the kernel's receive buffer would, so that one read returns everything that
 * has arrived.
 */
export function joinData<Events extends readonly Event[]>(events: Events): Events {
  if (events.length < 2) return events;
  const joined: (Event | Read)[] = [];
  /** For each socket, the merged `data` event that is being built. More data for the socket is appended to it. */
  const reads = new Map<unknown, Read>();
  for (const event of events) {
    if (event[0] !== 'data') {
      joined.push(event);
      continue;
    }
    for (let [, socket, bytes] = event; bytes.length > 0;) {
      let read = reads.get(socket);
      if (read === undefined || read.room === 0) {
        reads.set(socket, (read = { socket, parts: [], room: READ_BYTES }));
        joined.push(read);
      }
      const part = bytes.subarray(0, read.room);
      read.parts.push(part);
      read.room -= part.length;
      bytes = bytes.subarray(part.length);
    }
  }
  const eventOf = ({ socket, parts }: Read): Event => [
    'data',
    socket,
    parts.length === 1 ? (parts[0] as Uint8Array) : Buffer.concat(parts),
  ];
  return joined.map((one) => ('parts' in one ? eventOf(one) : one)) as readonly Event[] as Events;
}

interface Read {
  readonly socket: number;
  readonly parts: Uint8Array[];
  room: number;
}

export const openSockets = (): readonly object[] => [...sockets.values(), ...listeners];

export function onSocketEvent(event: SocketEvent): void {
  const socket = sockets.get(event[0] === 'connection' ? event[2] : event[1]);
  if (socket) socket.handle(event);
  else if (event[0] === 'connection') call('reset', event[1]);
}

export function hasActiveSockets(): boolean {
  for (const socket of sockets.values()) if (socket.keepsAlive) return true;
  return false;
}

/**
 * Replaces the methods that list an HTTP server's connections. The original methods order the connections by real time
 * and memory address, and apply timeouts in real time. The replacements use virtual time. A request's timeout starts
 * when the server's periodic check first sees the incomplete request.
 */
function replaceConnectionLists({ ConnectionsList: { prototype } }: Internal): Record<string, unknown> {
  const ordered = (list: () => Internal[]) =>
    function (this: object): Internal[] {
      return list.call(this).sort((a, b) => (b.socket?._handle?.id ?? 0) - (a.socket?._handle?.id ?? 0));
    };
  const active = ordered(prototype.active);
  /** For each socket, its latest request and the time at which that request was first seen. */
  const seen = new WeakMap<object, { readonly request: unknown; readonly since: number }>();
  return {
    'ConnectionsList.all': ordered(prototype.all),
    'ConnectionsList.idle': ordered(prototype.idle),
    'ConnectionsList.active': active,
    'ConnectionsList.expired'(this: object, headersMs: number, requestMs: number) {
      return active.call(this).filter(({ socket, incoming }) => {
        if (!socket) return false;
        const request: unknown = incoming ?? socket.bytesWritten;
        if (seen.get(socket)?.request !== request) seen.set(socket, { request, since: clock.monotonic });
        const limitMs = (incoming?.complete === false ? requestMs : headersMs) || requestMs || Infinity;
        return clock.monotonic - (seen.get(socket)?.since ?? 0) >= limitMs;
      });
    },
  };
}

const addressOf = (name: string): string | undefined =>
  new Map(Object.entries({ ...launch.hosts, localhost: '127.0.0.1' })).get(name.toLowerCase());

/**
 * Simulates a DNS query. Each machine has an A record and no other records. Other query types must still be answered,
 * because gRPC looks up a TXT record.
 */
const query = (isForAddress: boolean) => (request: Internal, name: string) => {
  const address = addressOf(name);
  soon(() =>
    address && isForAddress
      ? request.oncomplete(0, [address], [0])
      : request.oncomplete(address ? 'ENODATA' : 'ENOTFOUND'),
  );
  return 0;
};

export const network: Replacements = {
  tcp_wrap() {
    streams = internalBinding('stream_wrap');
    return { TCP };
  },
  http_parser: replaceConnectionLists,
  cares_wrap: ({ ChannelWrap }) => ({
    ...Object.fromEntries(
      Object.getOwnPropertyNames(ChannelWrap.prototype)
        .filter((method) => method.startsWith('query'))
        .map((method) => [`ChannelWrap.${method}`, query(method === 'queryA')]),
    ),
    'ChannelWrap.getServers': () => [],
    getaddrinfo(request: Internal, name: string) {
      const address = addressOf(name);
      afterJob(() =>
        address ? request.oncomplete(0, [address]) : request.oncomplete(errorNumber('EAI_NONAME'), null),
      );
      return 0;
    },
  }),
};
