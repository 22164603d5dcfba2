import { createHash } from 'node:crypto';
import type { Member } from 'labrys';

const DIGITS = '0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz';

/** Where a server keeps {@link peersOf}, in the folder of JetStream. */
export const PEERS_FILE = 'jetstream/$SYS/_js_/_meta_/peers.idx';

/**
 * The members of the Raft group that manages JetStream, as the servers store them when all have joined.
 *
 * Without this file, the servers find each other while they elect their first leader. In 2.10.27, a server whose vote arrives
 * after the election is then never admitted, and 1 of 20 clusters of three stays one of two.
 */
export function peersOf(members: readonly Member[]): string {
  const size = `${String.fromCharCode(members.length)}\0\0\0`;
  return `${size}${size}${members.map(({ name }) => idOf(name)).join('')}\0\0`;
}

/** A server's ID is derived from its name. */
const idOf = (name: string): string =>
  [...createHash('sha256').update(name).digest().subarray(0, 8)]
    .map((byte) => DIGITS[byte % DIGITS.length])
    .join('');
