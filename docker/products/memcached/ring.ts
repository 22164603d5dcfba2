import type { Key } from 'knossos-js';
import { type Connection, NotApplied } from 'labrys';
import { slotOf } from '../../protocols/hashing/hash.ts';
import { ring, type SlotMap } from '../../protocols/hashing/schemes.ts';
import { MemcachedConnection } from './connection.ts';

/** Places of each server on the ring, as in most clients. */
const POINTS = 128;
/** How long a client leaves out a server that it cannot reach, in ms. */
const LEFT_OUT_MS = 2_000;

/**
 * One client’s view of the servers. Consistent hashing assigns each key to a server. The servers do not know of each other.
 */
export class Ring {
  readonly #connection: Connection;
  readonly #open = new Map<string, MemcachedConnection>();
  /** The servers that are left out, and until when, in ns. */
  readonly #leftOut = new Map<string, number>();
  readonly #maps = new Map<string, SlotMap>();

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** A connection to the server that has the key. Throws {@link NotApplied} if there is none. */
  async serverOf(key: Key, signal: AbortSignal): Promise<MemcachedConnection> {
    const { nodes, settings, time } = this.#connection;
    const all = nodes.map(({ name }) => name);
    for (;;) {
      const members = all.filter((name) => (this.#leftOut.get(name) ?? 0) <= time.now());
      if (members.length === 0) throw new NotApplied('no server can be reached');
      const server = nodes[this.#mapOf(all, members)[slotOf(key)] as number];
      if (server === undefined) throw new NotApplied('the ring is empty');
      const existing = this.#open.get(server.name);
      if (existing?.closed === false) return existing;
      try {
        const opened = await MemcachedConnection.open(server.address('cache'), signal);
        this.#open.set(server.name, opened);
        return opened;
      } catch (error) {
        if (settings.options['unreachable'] !== 'leave-out') throw error;
        this.#leftOut.set(server.name, time.now() + LEFT_OUT_MS * 1e6);
      }
    }
  }

  close(): void {
    for (const server of this.#open.values()) server.close();
  }

  #mapOf(all: readonly string[], members: readonly string[]): SlotMap {
    const name = members.join();
    const map = this.#maps.get(name) ?? ring(POINTS)(all, members);
    this.#maps.set(name, map);
    return map;
  }
}
