import type { CausalBase } from '../causal/base.ts';
import { WRITE } from '../transactions/columns.ts';
import type { Clients } from './clients.ts';
import { grouped } from '../tools/groups.ts';

/**
 * Writes that are certainly newer than a version: the next one by the same client to the same key. Every
 * write is newer than the initial value.
 */
export interface NewerWrites {
  /** For each version, the transaction with its client's next write to the same key, or −1. */
  readonly next: Int32Array;
  /** The first transaction of each client that wrote key `k`: `first[firstStart[k]] … first[firstStart[k + 1] − 1]`. */
  readonly first: Int32Array;
  readonly firstStart: Int32Array;
  /** For each version, the index of its client and key in {@link first}. */
  readonly writerIndex: Int32Array;
}

export function newerWrites(base: CausalBase, clients: Clients): NewerWrites {
  const { txns } = base;
  const { start, kind, key, value } = txns;
  const keys = txns.keys.length;
  const writerOf = new Int32Array(kind.length);
  const { start: end, members: writes } = grouped(keys, (add) => {
    for (let t = 0; t < txns.length; t++)
      for (let m = start[t]; m < start[t + 1] && base.position[t] >= 0; m++) {
        writerOf[m] = t;
        if (kind[m] === WRITE) add(key[m], m);
      }
  });
  const next = new Int32Array(txns.versions).fill(-1);
  const writerIndex = new Int32Array(txns.versions).fill(-1);
  const first: number[] = [];
  const firstStart = new Int32Array(keys + 1);
  // For each client, going backwards from its last write to a key: its index in `first`, and its next write
  // to the key.
  const position = new Int32Array(clients.count).fill(-1);
  const nextWrite = new Int32Array(clients.count);
  for (let k = 0; k < keys; k++) {
    for (let i = end[k + 1] - 1; i >= end[k]; i--) {
      const t = writerOf[writes[i]];
      const client = clients.of(t);
      if (position[client] < firstStart[k]) {
        position[client] = first.push(t) - 1;
        nextWrite[client] = -1;
      }
      const at = position[client];
      if (first[at] !== t) {
        nextWrite[client] = first[at];
        first[at] = t;
      }
      next[value[writes[i]]] = nextWrite[client];
      writerIndex[value[writes[i]]] = at;
    }
    firstStart[k + 1] = first.length;
  }
  return { next, first: Int32Array.from(first), firstStart, writerIndex };
}
