import { clientsOn, deadline, defineSystem, type Node, NotApplied, type SystemContext } from 'labrys';
import register from 'labrys/workloads/register';
import { debianVersions } from '../../shared/install/debian-image.ts';
import { MemcachedConnection } from './connection.ts';
import { known } from './known.ts';
import { Ring } from './ring.ts';

/**
 * The timeout for queries about a node's state. It is short so that a paused or partitioned node does not delay the
 * queries to the other nodes.
 */
const REQUEST_TIMEOUT_MS = 1_000;
/**
 * The maximum number of attempts at a compare-and-set, which is retried if another client writes first. If every
 * attempt fails, nothing was written.
 */
const MAX_ATTEMPTS = 8;
const versions = debianVersions('memcached', import.meta.dirname, {
  '1.6.18': 'bookworm',
  '1.6.38': 'trixie',
  '1.6.45': 'sid',
});

export default defineSystem({
  name: 'memcached',
  known,
  about:
    'memcached from Debian’s packages: independent caches, across which clients spread the keys by consistent hashing',
  limits: { evictions: 'any' },
  ports: { cache: 11211 },
  options: {
    unreachable: {
      about:
        'what a client does when it cannot reach a server: with keep, that server’s keys are unavailable; with leave-out, the next server on the ring takes them for 2 s',
      default: 'keep',
      choices: ['keep', 'leave-out'],
    },
    version: versions.option,
  },
  recipe: (self, _members, { options }) => ({
    command: ['memcached', '-u', 'root', '-l', self.address('cache')],
    ...versions.imageOf(options),
  }),
  async ready(node, context) {
    await versionOf(node, context);
  },
  version: versionOf,
  clients: [
    clientsOn((connection) => new Ring(connection))(register, (ring) => {
      /**
       * Reads a key's value and the version number that the server assigned to it. A cache may evict any key, so a miss
       * proves nothing and counts as a failed read.
       */
      const read = async (key: string | number, signal: AbortSignal) => {
        const server = await ring.serverOf(key, signal);
        const answer = await server.request(`gets ${key}`, signal);
        const [, version, value] = /^VALUE \S+ 0 \d+ (\d+)\r\n(\d+)/.exec(answer) ?? [];
        if (version === undefined) throw new NotApplied('the key is not in the cache');
        return { server, version, value: Number(value) };
      };
      return {
        read: async ({ key, signal }) => (await read(key, signal)).value,
        async write({ key, value, signal }) {
          const server = await ring.serverOf(key, signal);
          await server.request(`set ${key} 0 0 ${String(value).length}\r\n${value}`, signal);
        },
        async cas({ key, value: [from, to], signal }) {
          for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
            const { server, version, value } = await read(key, signal);
            if (value !== from) return false;
            const command = `cas ${key} 0 0 ${String(to).length} ${version}\r\n${to}`;
            const answer = await server.request(command, signal);
            if (answer.startsWith('STORED')) return true;
          }
          throw new NotApplied(`another client wrote first in each of ${MAX_ATTEMPTS} attempts`);
        },
      };
    }),
  ],
});

async function versionOf(node: Node, { time, signal }: SystemContext): Promise<string | undefined> {
  using limit = deadline(time, REQUEST_TIMEOUT_MS, signal);
  const connection = await MemcachedConnection.open(node.address('cache'), limit.signal);
  try {
    return /^VERSION (\S+)/.exec(await connection.request('version', limit.signal))?.[1];
  } finally {
    connection.close();
  }
}
