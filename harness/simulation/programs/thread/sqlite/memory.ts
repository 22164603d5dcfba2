/** The memory of SQLite. An address is a number, and 0 is the null pointer. */
import type { Internal } from '../internals.ts';

const PAGE_BYTES = 2 ** 16;

export class Memory {
  /** With the limits that the binary asks for. */
  readonly native = new (globalThis as Internal).WebAssembly.Memory({ initial: 128, maximum: 32_768 });
  bytes = Buffer.from(this.native.buffer as ArrayBuffer);

  /** Returns whether it has at least `size` bytes now. */
  grow(size: number): boolean {
    try {
      this.native.grow(Math.ceil((size * 1.2 - this.bytes.length) / PAGE_BYTES));
    } catch {
      return false;
    }
    this.bytes = Buffer.from(this.native.buffer as ArrayBuffer);
    return true;
  }

  get(address: number): number {
    return this.bytes.readInt32LE(address);
  }

  set(address: number, ...values: number[]): void {
    for (const [i, value] of values.entries()) this.bytes.writeInt32LE(value, address + 4 * i);
  }

  /** Without `length`, the text ends at a zero. */
  text(address: number, length = this.bytes.indexOf(0, address) - address): string {
    return this.bytes.toString('utf8', address, address + length);
  }

  textOrNull(address: number): string | null {
    return address === 0 ? null : this.text(address);
  }

  copy(address: number, length: number): Uint8Array {
    return new Uint8Array(this.bytes.subarray(address, address + length));
  }
}
