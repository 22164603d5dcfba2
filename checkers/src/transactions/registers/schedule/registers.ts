import { INITIAL, WRITE } from '../../columns.ts';
import type { Transactions } from '../../columns.ts';
import { NOT_EXTERNAL } from '../register-reads.ts';
import type { RegisterReads } from '../register-reads.ts';
import type { RegisterVersions } from '../register-versions.ts';

/**
 * The state of the registers while transactions are executed one by one, and the reads that are still to
 * come. A version that will still be read must not be overwritten.
 *
 * Under snapshot isolation a transaction reads first and writes later, and locks the keys that it will write
 * in between.
 */
export class Registers {
  /** 1 for transactions that have executed their reads, and their writes. */
  readonly hasRead: Uint8Array;
  readonly hasWritten: Uint8Array;
  readonly #txns: Transactions;
  readonly #reads: RegisterReads;
  readonly #versions: RegisterVersions;
  readonly #current: Int32Array;
  /** The version that each write replaced, to undo it. */
  readonly #replaced: Int32Array;
  /** The number of readers that each version, and each key's initial value, still has to wait for. */
  readonly #pendingReaders: Int32Array;
  readonly #pendingInitialReaders: Int32Array;
  /** For each key, a position among the readers of its current version before which all have read. */
  readonly #readUpTo: Int32Array;
  /** The transaction that locked each key, or −1. */
  readonly #lockedBy: Int32Array;

  constructor(txns: Transactions, reads: RegisterReads, versions: RegisterVersions) {
    this.#txns = txns;
    this.#reads = reads;
    this.#versions = versions;
    this.hasRead = new Uint8Array(txns.length);
    this.hasWritten = new Uint8Array(txns.length);
    this.#current = new Int32Array(txns.keys.length).fill(INITIAL);
    this.#replaced = new Int32Array(txns.kind.length);
    this.#pendingReaders = differences(versions.readersStart);
    this.#pendingInitialReaders = differences(versions.initialStart);
    this.#readUpTo = new Int32Array(txns.keys.length);
    this.#lockedBy = new Int32Array(txns.keys.length).fill(-1);
  }

  read(t: number): void {
    const { start, key, value } = this.#txns;
    this.hasRead[t] = 1;
    for (let m = start[t]; m < start[t + 1]; m++) {
      if (this.#reads.source[m] === NOT_EXTERNAL) continue;
      if (value[m] === INITIAL) this.#pendingInitialReaders[key[m]]--;
      else this.#pendingReaders[value[m]]--;
    }
  }

  undoRead(t: number): void {
    const { start, key, value } = this.#txns;
    this.hasRead[t] = 0;
    for (let m = start[t]; m < start[t + 1]; m++) {
      if (this.#reads.source[m] === NOT_EXTERNAL) continue;
      this.#readUpTo[key[m]] = 0;
      if (value[m] === INITIAL) this.#pendingInitialReaders[key[m]]++;
      else this.#pendingReaders[value[m]]++;
    }
  }

  write(t: number): void {
    const { start, kind, key, value } = this.#txns;
    this.hasWritten[t] = 1;
    for (let m = start[t]; m < start[t + 1]; m++) {
      if (kind[m] !== WRITE) continue;
      const k = key[m];
      this.#replaced[m] = this.#current[k];
      this.#current[k] = value[m];
      this.#readUpTo[k] = 0;
    }
  }

  /** Undoes the latest write. */
  undoWrite(t: number): void {
    const { start, kind, key } = this.#txns;
    this.hasWritten[t] = 0;
    for (let m = start[t + 1] - 1; m >= start[t]; m--) {
      if (kind[m] !== WRITE) continue;
      this.#current[key[m]] = this.#replaced[m];
      this.#readUpTo[key[m]] = 0;
    }
  }

  /** Locks the keys that a transaction writes. Unlocks them if `by` is −1. */
  lock(t: number, by: number): void {
    const { start, kind, key } = this.#txns;
    for (let m = start[t]; m < start[t + 1]; m++) if (kind[m] === WRITE) this.#lockedBy[key[m]] = by;
  }

  /** A key that the transaction writes and that another one has locked, or −1. */
  lockedKey(t: number): number {
    const { start, kind, key } = this.#txns;
    for (let m = start[t]; m < start[t + 1]; m++)
      if (kind[m] === WRITE && this.#lockedBy[key[m]] !== -1) return key[m];
    return -1;
  }

  holderOf(k: number): number {
    return this.#lockedBy[k];
  }

  /**
   * A key that the transaction writes although other transactions still have to read its current version, or
   * −1.
   */
  unreadKey(t: number): number {
    const { start, kind, key } = this.#txns;
    for (let m = start[t]; m < start[t + 1]; m++) {
      if (kind[m] !== WRITE) continue;
      const k = key[m];
      const version = this.#current[k];
      const remaining = version === INITIAL ? this.#pendingInitialReaders[k] : this.#pendingReaders[version];
      if (remaining > 0 && remaining > this.#ownPendingReads(t, k, version)) return k;
    }
    return -1;
  }

  /** Another transaction that still has to read the current version of a key. */
  readerOf(k: number, t: number): number {
    const { readers, readersStart, initial, initialStart } = this.#versions;
    const version = this.#current[k];
    const list = version === INITIAL ? initial : readers;
    const from = version === INITIAL ? initialStart[k] : readersStart[version];
    const to = version === INITIAL ? initialStart[k + 1] : readersStart[version + 1];
    while (this.hasRead[list[from + this.#readUpTo[k]]]) this.#readUpTo[k]++;
    for (let r = from + this.#readUpTo[k]; r < to; r++) {
      const reader = list[r];
      if (reader !== t && !this.hasRead[reader]) return reader;
    }
    throw new Error(`no transaction waits for key ${k}: this is a bug`);
  }

  /** The current version of a key. */
  currentVersion(k: number): number {
    return this.#current[k];
  }

  /** A transaction whose write `t` reads and that has not written yet, or −1. */
  missingSource(t: number): number {
    const { start } = this.#txns;
    for (let m = start[t]; m < start[t + 1]; m++) {
      const from = this.#reads.source[m];
      if (from >= 0 && !this.hasWritten[from]) return from;
    }
    return -1;
  }

  /** 1 if the transaction itself still has to read this version. */
  #ownPendingReads(t: number, k: number, version: number): number {
    if (this.hasRead[t]) return 0;
    const { start, key, value } = this.#txns;
    for (let m = start[t]; m < start[t + 1]; m++)
      if (key[m] === k && this.#reads.source[m] !== NOT_EXTERNAL && value[m] === version) return 1;
    return 0;
  }
}

function differences(start: Int32Array): Int32Array {
  const size = new Int32Array(Math.max(0, start.length - 1));
  for (let i = 0; i < size.length; i++) size[i] = start[i + 1] - start[i];
  return size;
}
