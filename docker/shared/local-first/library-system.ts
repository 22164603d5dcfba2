import type { System } from 'labrys';
import { kitClient, kitSystem, type KitSystem } from 'labrys/kit/system';
import map from 'labrys/workloads/map';
import sessions from 'labrys/workloads/sessions';
import watch from 'labrys/workloads/watch';
import type { SyncMessages, SyncOperations } from './node.ts';
import { library, versionOf } from './replica.ts';

type Simulation = ReturnType<NonNullable<System['simulation']>>;

interface Library extends Omit<KitSystem<SyncMessages, SyncOperations>, 'clients'> {
  /** The name of the npm package, and the oldest supported major version. */
  readonly npm: readonly [name: string, major: number];
  /** The default value of the system's `send` option. */
  readonly send: 'own' | 'all';
  readonly rate?: number;
}

/** Creates the system that tests a replication library. Its nodes are implemented by `syncProtocol`. */
export function librarySystem({ npm: [name, major], send, rate = 150, options, ...kit }: Library): System {
  const system = kitSystem({
    nodePackages: [name],
    // With more nodes, each merge has to combine more concurrent updates.
    size: 5,
    options: {
      send: {
        about:
          'which updates a node sends to each peer: own sends only its own, in order; all also forwards other nodes’ updates, so that they arrive in causal order',
        default: send,
        choices: ['own', 'all'],
        variations: ['own', 'all'],
      },
      ...options,
    },
    clients: [kitClient(map), kitClient(sessions), kitClient(watch)],
    workloads: { watch: { workload: 'watch', with: { events: 'concurrent' } } },
    limits: { isolatedWrites: 'any' },
    ...kit,
  });
  return {
    ...system,
    // Load the library first, because its initialization performs operations that are forbidden once a simulation is
    // running.
    simulation: (seed, settings) => (library(name), system.simulation?.(seed, settings) as Simulation),
    rate,
    packages: () => [`${name}@${major}`],
    version: async () => versionOf(name),
  };
}
