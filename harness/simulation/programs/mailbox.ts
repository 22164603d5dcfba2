/** Saved before a program's thread replaces them. */
const { wait } = Atomics;
const { parse, stringify } = JSON;

/** The most bytes in one turn. */
const MAX_BYTES = 2 ** 30;
const FIRST_BYTES = 2 ** 16;
/** The fields of the header: whose turn it is, and the length of the text that follows. */
const [TURN, LENGTH] = [0, 1];
const HEADER_BYTES = 8;

const sides = { simulation: 0, program: 1 } as const;

/**
 * Passes the turn between the simulation and the thread of a program, so that only one of them runs at a time. With it go
 * messages: arrays of JSON values, of which the last may be bytes.
 */
export class Mailbox<Out extends readonly unknown[], In extends readonly unknown[]> {
  readonly memory: SharedArrayBuffer;
  readonly #side: number;
  readonly #header: Int32Array;
  #data: Buffer;

  constructor(
    side: keyof typeof sides,
    memory: SharedArrayBuffer = new SharedArrayBuffer(FIRST_BYTES, { maxByteLength: MAX_BYTES }),
  ) {
    this.memory = memory;
    this.#side = sides[side];
    this.#header = new Int32Array(memory, 0, 2);
    this.#data = Buffer.from(memory, HEADER_BYTES, FIRST_BYTES - HEADER_BYTES);
  }

  /** Hand the turn to the other side. */
  send(messages: readonly Out[]): void {
    const blobs: Uint8Array[] = [];
    /** Pairs of a message's index and the number of its bytes. */
    const sizes: number[] = [];
    let total = 0;
    const plain = messages.map((message, i) => {
      const last = message[message.length - 1];
      if (!(last instanceof Uint8Array)) return message;
      blobs.push(last);
      sizes.push(i, last.length);
      total += last.length;
      return message.slice(0, -1);
    });
    const text = stringify([plain, sizes]);
    const data = this.#reserve(3 * text.length + total);
    let at = data.write(text);
    this.#header[LENGTH] = at;
    for (const blob of blobs) {
      data.set(blob, at);
      at += blob.length;
    }
    Atomics.store(this.#header, TURN, 1 - this.#side);
    Atomics.notify(this.#header, TURN);
  }

  /** Wait for the turn. Returns undefined if it has not come after `timeoutMs` of real time. */
  receive(timeoutMs = Infinity): In[] | undefined {
    while (Atomics.load(this.#header, TURN) !== this.#side)
      if (wait(this.#header, TURN, 1 - this.#side, timeoutMs) === 'timed-out') return undefined;
    let at = this.#header[LENGTH] as number;
    const [messages, sizes] = parse(this.#reserve(at).toString('utf8', 0, at)) as [unknown[][], number[]];
    for (let i = 0; i < sizes.length; i += 2) {
      const size = sizes[i + 1] as number;
      // A copy, because the next turn overwrites it. Buffers of the pool share their memory.
      const blob = Buffer.allocUnsafe(size);
      at += this.#reserve(at + size).copy(blob, 0, at, at + size);
      messages[sizes[i] as number]?.push(blob);
    }
    return messages as unknown as In[];
  }

  /** A view with at least this many bytes. */
  #reserve(bytes: number): Buffer {
    if (bytes <= this.#data.length) return this.#data;
    const { memory } = this;
    if (HEADER_BYTES + bytes > memory.byteLength)
      memory.grow(2 ** Math.ceil(Math.log2(HEADER_BYTES + bytes)));
    this.#data = Buffer.from(memory, HEADER_BYTES, memory.byteLength - HEADER_BYTES);
    return this.#data;
  }
}
