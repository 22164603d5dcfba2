/** Sorts the built-in systems into the groups that `labrys list` shows. */
import { basename, dirname } from 'node:path';
import { systemFile } from '../plan/plugins.ts';

/**
 * Maps each heading of `labrys list` to the products under it. Any product that is missing here is listed under "Other
 * products".
 */
export const PRODUCTS: Readonly<Record<string, readonly string[]>> = {
  'SQL databases': ['galera', 'mariadb-replicas', 'mysql', 'mysql-replicas', 'patroni', 'postgresql'],
  'Other data stores': [
    'couchdb',
    'garage',
    'memcached',
    'mongodb',
    'mongodb-sharded',
    'ovsdb',
    'redis',
    'redis-cluster',
    'seaweedfs',
    'valkey',
  ],
  Coordination: ['consul', 'etcd', 'kubernetes', 'locks', 'nomad', 'serf', 'vault', 'zookeeper'],
  'Queues and workflows': ['bullmq', 'graphile-worker', 'nats', 'pg-boss', 'rabbitmq', 'temporal'],
  'CRDT libraries': ['automerge', 'loro', 'yjs'],
};

const OTHER_PRODUCTS = 'Other products';
const PROTOCOLS = 'Reference protocols';

/** The kinds of system, in the order in which they are listed. */
export const SYSTEM_KINDS: readonly string[] = [...Object.keys(PRODUCTS), OTHER_PRODUCTS, PROTOCOLS];

/** Returns the heading under which the built-in system with this name is listed. */
export function kindOfSystem(name: string): string {
  if (basename(dirname(dirname(systemFile(name) ?? ''))) === 'protocols') return PROTOCOLS;
  return Object.keys(PRODUCTS).find((kind) => PRODUCTS[kind]?.includes(name)) ?? OTHER_PRODUCTS;
}
