// Tests libraries for locks, elections and caches. n1 is the server, and the other nodes are workers that run the
// library. See docs/results/bugs-found.md.
import { join } from 'node:path';
import { type Call, type Capability, clientFor, type Connection, defineSystem, type Settings } from 'labrys';
import lock from 'labrys/workloads/lock';
import map from 'labrys/workloads/map';
import { ports, servers } from './servers.ts';

interface Library {
  readonly workload: 'lock' | 'map';
  /** The server that the library uses. The default is Redis. */
  readonly server?: keyof typeof servers;
  readonly inPython?: true;
  readonly intolerantOf?: readonly Capability[];
}

/**
 * The settings for libraries that renew a lock, and use a timer or a thread to notify the holder when the lock is lost.
 * They cannot tolerate pauses, because after a pause the holder may run before it is notified.
 */
const RENEWED: Library = { workload: 'lock', intolerantOf: ['pause'] };

const LIBRARIES: Readonly<Record<string, Library>> = {
  'redis-semaphore': { workload: 'lock' },
  'redis-semaphore/mutex': RENEWED,
  redlock: { workload: 'lock' },
  '@sesamecare-oss/redlock': RENEWED,
  '@verrou/core': { workload: 'lock' },
  // This library cannot notify the holder that its lock is lost, so the worker must always be able to reach the server.
  'node-redisson': { workload: 'lock', intolerantOf: ['pause', 'cut', 'kill', 'stop', 'disk', 'limit'] },
  etcd3: { ...RENEWED, server: 'etcd' },
  'python3-redis': { workload: 'lock', inPython: true },
  'python3-kazoo': { ...RENEWED, server: 'zookeeper', inPython: true },
  '@redis/client': { workload: 'map' },
  bentocache: { workload: 'map' },
  cacheable: { workload: 'map' },
};

const libraryOf = (options: Settings['options']): Library => LIBRARIES[options['package']];
const serverOf = ({ options }: Settings) => servers[libraryOf(options).server ?? 'redis'];
const isWorker = ({ name }: { readonly name: string }): boolean => name !== 'n1';

/** Returns a client that forwards the specified operations to its worker. */
const passing =
  (...names: readonly string[]) =>
  ({ node }: Connection) => {
    const send =
      (f: string) =>
      async ({ process, key, value, signal }: Call) => {
        const body = JSON.stringify({ f, holder: `${process} ${key}`, key: `${key}`, value });
        const reply = await fetch(`http://${node.address('http')}`, { method: 'POST', body, signal });
        if (!reply.ok) throw new Error(await reply.text());
        return await reply.json();
      };
    return Object.fromEntries(names.map((f) => [f, send(f)]));
  };

export default defineSystem({
  name: 'workers',
  size: 3,
  rate: 60,
  readySeconds: 90,
  ports: { ...ports, http: 8080 },
  options: { package: { about: 'the library', default: 'redlock', choices: Object.keys(LIBRARIES) } },
  recipe(self, [server], settings) {
    if (!isWorker(self)) return serverOf(settings).recipe(self, [self], settings);
    const [program, file] = libraryOf(settings.options).inPython
      ? ['/usr/bin/python3', 'worker.py']
      : ['node', 'worker.mjs'];
    const addresses = [self.address('http'), server.address('client')];
    return { command: [program, join(import.meta.dirname, file), settings.options['package'], ...addresses] };
  },
  serves: isWorker,
  async ready(node, context) {
    if (!isWorker(node)) return await serverOf(context.settings).ready(node, context);
    await (await fetch(`http://${node.address('http')}`, { signal: context.signal })).text();
  },
  intolerantOf: (options) => libraryOf(options).intolerantOf ?? [],
  swarmWorkloads: (options) => [libraryOf(options).workload],
  // Disable two of Labrys' checks. `silence` does not apply because no write can succeed while the single server is
  // down. `isolatedWrites` does not apply because a worker can respond without reaching a majority of the nodes.
  limits: { silence: 'any', isolatedWrites: 'any' },
  clients: [
    clientFor(lock, passing('acquire', 'use', 'release')),
    clientFor(map, passing('read', 'write', 'delete')),
  ],
  // Hold locks for longer than a lease, so that the library has to renew them.
  workloads: { lock: { workload: 'lock', with: { hold: '1000', locks: '3' } } },
});
