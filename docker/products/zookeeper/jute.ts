/**
 * Writes Jute, ZooKeeper's serialization format: big-endian numbers, and strings preceded by their length.
 */
export class Writer {
  readonly #parts: Buffer[] = [];

  int(value: number): this {
    const part = Buffer.alloc(4);
    part.writeInt32BE(value);
    return this.#add(part);
  }

  long(value: bigint): this {
    const part = Buffer.alloc(8);
    part.writeBigInt64BE(value);
    return this.#add(part);
  }

  bool(value: boolean): this {
    return this.#add(Buffer.from([value ? 1 : 0]));
  }

  bytes(value: Buffer | string): this {
    const part = Buffer.from(value);
    return this.int(part.length).#add(part);
  }

  append(other: Writer): this {
    for (const part of other.#parts) this.#add(part);
    return this;
  }

  /** Returns everything written so far as one message, preceded by its length. */
  frame(): Buffer {
    const content = Buffer.concat(this.#parts);
    const length = Buffer.alloc(4);
    length.writeInt32BE(content.length);
    return Buffer.concat([length, content]);
  }

  #add(part: Buffer): this {
    this.#parts.push(part);
    return this;
  }
}

/** Reads Jute, ZooKeeper's serialization format. Its methods throw a RangeError if the message is truncated. */
export class Reader {
  readonly #content: Buffer;
  #offset = 0;

  constructor(content: Buffer) {
    this.#content = content;
  }

  int(): number {
    this.#offset += 4;
    return this.#content.readInt32BE(this.#offset - 4);
  }

  long(): bigint {
    this.#offset += 8;
    return this.#content.readBigInt64BE(this.#offset - 8);
  }

  bool(): boolean {
    return this.#content.readUInt8(this.#offset++) !== 0;
  }

  /** Reads a byte string. A negative length means null, as for a znode without data, and yields an empty buffer. */
  bytes(): Buffer {
    const length = Math.max(0, this.int());
    if (this.#offset + length > this.#content.length)
      throw new RangeError(`the message is truncated: ${length} bytes expected`);
    this.#offset += length;
    return this.#content.subarray(this.#offset - length, this.#offset);
  }

  text(): string {
    return this.bytes().toString();
  }

  list<T>(one: () => T): T[] {
    return Array.from({ length: Math.max(0, this.int()) }, one);
  }
}
