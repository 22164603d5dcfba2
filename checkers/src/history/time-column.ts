import { sharedBuffer } from './packed-lists.ts';

/** A block of 2⁶ rows shares a base. */
const BLOCK_BITS = 6;

/**
 * The times of a table's rows, exact and mostly in 4 bytes each, because most checks read them only to explain a violation. A time
 * is stored as its distance from the first one of its block. If that is no 32-bit integer (more than 2 s, or a decimal), the
 * distance is 0 and the time is stored in full. Pages of memory that are never written take no space.
 */
export class TimeColumn {
  readonly #bases: number[] = [];
  #distances = new Int32Array(0);
  #full: Float64Array | undefined;
  #expanded: Float64Array | undefined;

  /** Makes room for this number of rows. */
  grow(rows: number): void {
    const [distances, full] = [this.#distances, this.#full];
    this.#distances = new Int32Array(rows);
    this.#distances.set(distances);
    if (full) (this.#full = new Float64Array(rows)).set(full);
  }

  set(row: number, time: number): void {
    const base = (this.#bases[row >> BLOCK_BITS] ??= time - 1);
    // NaN, the time in formats that have none, is any distance from NaN.
    const distance = (time - base) | 0 || 1;
    const fits = base + distance === time || (Number.isNaN(base) && Number.isNaN(time));
    this.#distances[row] = fits ? distance : 0;
    if (!fits) (this.#full ??= new Float64Array(this.#distances.length))[row] = time;
  }

  /** The time of a row that was set. */
  at(row: number): number {
    if (this.#expanded) return this.#expanded[row];
    const distance = this.#distances[row];
    return distance === 0 ? (this.#full as Float64Array)[row] : this.#bases[row >> BLOCK_BITS] + distance;
  }

  /** The times of all rows as an array, which replaces the distances. Linear the first time. */
  expand(length: number): Float64Array {
    if (this.#expanded) return this.#expanded;
    const times = new Float64Array(sharedBuffer(8 * length));
    for (let row = 0; row < length; row++) times[row] = this.at(row);
    [this.#distances, this.#full] = [new Int32Array(0), undefined];
    return (this.#expanded = times);
  }
}
