import { localRuntime } from '../../harness/provision/local/local.ts';
import { unlessInside } from '../../harness/provision/local/testing/test-environment.ts';
import automerge from '../../docker/products/automerge/system.ts';
import { consulConformance } from '../../docker/products/consul/testing/conformance.ts';
import { couchdbConformance } from '../../docker/products/couchdb/testing/conformance.ts';
import { etcdConformance } from '../../docker/products/etcd/testing/conformance.ts';
import { etcdSessions } from '../../docker/products/etcd/testing/sessions.ts';
import { PROVIDER } from '../../docker/products/galera/start.ts';
import { galeraConformance } from '../../docker/products/galera/testing/conformance.ts';
import { garageConformance } from '../../docker/products/garage/testing/conformance.ts';
import { kubernetesConformance } from '../../docker/products/kubernetes/testing/conformance.ts';
import { libraryConformance } from '../../docker/shared/local-first/testing/conformance.ts';
import { locksConformance } from '../../docker/products/locks/testing/conformance.ts';
import loro from '../../docker/products/loro/system.ts';
import { memcachedConformance } from '../../docker/products/memcached/testing/conformance.ts';
import { mongodbConformance, secondaryKey } from '../../docker/products/mongodb/testing/conformance.ts';
import { mysqlConformance } from '../../docker/products/mysql/testing/conformance.ts';
import mysqlReplicas from '../../docker/products/mysql-replicas/system.ts';
import { replicasConformance } from '../../docker/products/mysql-replicas/testing/conformance.ts';
import { natsConformance, natsPowerFailure } from '../../docker/products/nats/testing/conformance.ts';
import { nomadConformance } from '../../docker/products/nomad/testing/conformance.ts';
import { ovsdbConformance } from '../../docker/products/ovsdb/testing/conformance.ts';
import { patroniConformance } from '../../docker/products/patroni/testing/conformance.ts';
import {
  latePublication,
  postgresqlConformance,
} from '../../docker/products/postgresql/testing/conformance.ts';
import { rabbitmqConformance } from '../../docker/products/rabbitmq/testing/conformance.ts';
import { redisClusterConformance } from '../../docker/products/redis-cluster/testing/conformance.ts';
import redis from '../../docker/products/redis/system.ts';
import { sentinelConformance } from '../../docker/products/redis/testing/conformance.ts';
import { seaweedfsConformance } from '../../docker/products/seaweedfs/testing/conformance.ts';
import { serfConformance } from '../../docker/products/serf/testing/conformance.ts';
import { shopConformance } from '../../docker/products/shop/testing/conformance.ts';
import { temporalConformance } from '../../docker/products/temporal/testing/conformance.ts';
import { describeProducts, needs, type Suite } from '../../docker/shared/testing/suites.ts';
import valkey from '../../docker/products/valkey/system.ts';
import { vaultConformance } from '../../docker/products/vault/testing/conformance.ts';
import yjs from '../../docker/products/yjs/system.ts';
import { ZOOKEEPER_JAR } from '../../docker/products/zookeeper/system.ts';
import { zookeeperConformance } from '../../docker/products/zookeeper/testing/conformance.ts';

const thorough = true;
const failingDisks = unlessInside.here && (await localRuntime().whyUnavailable?.('disk')) === undefined;
const unlessDisks = failingDisks ? '' : ' (skipped: disks cannot fail on this machine)';

const suites: readonly Suite[] = [
  ['mysql', mysqlConformance, needs('mysqld')],
  ['mysql-replicas', (on) => replicasConformance(mysqlReplicas, on, failingDisks), needs('mysqld')],
  ['etcd', etcdConformance, needs('etcd')],
  ['etcd with sessions', etcdSessions, needs('etcd')],
  ['rabbitmq', (on) => rabbitmqConformance(on, { size: 3 }), needs('/usr/lib/rabbitmq')],
  ['nats', natsConformance, needs('nats-server')],
  ['nats with failing disks', natsPowerFailure, needs('nats-server') || unlessDisks],
  ['patroni', (on) => patroniConformance(on, { thorough }), needs('patroni', 'etcd')],
  ['mongodb', (on) => mongodbConformance(on, { thorough }), needs('mongod')],
  ['redis', (on) => sentinelConformance(redis, on), needs('redis-server')],
  ['kubernetes', kubernetesConformance, needs('kube-apiserver', 'etcd')],
  ['redis-cluster', (on) => redisClusterConformance(on, { thorough }), needs('redis-server')],
  ['zookeeper', (on) => zookeeperConformance(on, { thorough }), needs('java', ZOOKEEPER_JAR)],
  ['ovsdb', (on) => ovsdbConformance(on, { thorough }), needs('ovsdb-server')],
  ['postgresql', (on) => postgresqlConformance(on, { thorough, failingDisks }), needs('/usr/lib/postgresql')],
  ['postgresql with a late publication', latePublication, needs('/usr/lib/postgresql')],
  ['mongodb with a secondary key', secondaryKey, needs('mongod')],
  ['shop', shopConformance, needs('/usr/lib/postgresql', 'redis-server')],
  ['vault', vaultConformance, needs('vault')],
  ['nomad', nomadConformance, needs('nomad')],
  ['couchdb', couchdbConformance, needs('couchdb')],
  ['seaweedfs', seaweedfsConformance, needs('weed', 'etcd')],
  ['garage', garageConformance, needs('garage')],
  ['temporal', temporalConformance, needs('temporal')],
  ['serf', serfConformance, needs('serf')],
  ...[yjs, automerge, loro].map((system): Suite => [system.name, libraryConformance(system)]),
  ['memcached', memcachedConformance, needs('memcached')],
  ['locks by unique-index', (on) => locksConformance(on, 'unique-index')],
  ['locks by setnx', (on) => locksConformance(on, 'setnx'), needs('redis-server')],
  ['locks by redlock', (on) => locksConformance(on, 'redlock', { size: 5 }), needs('redis-server')],
  ['locks by zookeeper', (on) => locksConformance(on, 'zookeeper'), needs('java', ZOOKEEPER_JAR)],
  ['locks by etcd', (on) => locksConformance(on, 'etcd'), needs('etcd')],
];

/**
 * Few machines have these programs installed. If a program is missing, the Docker tests run that product's full suite
 * instead.
 */
const rare: readonly Suite[] = [
  ['consul', (on) => consulConformance(on, { thorough }), needs('consul')],
  ['galera', (on) => galeraConformance(on, { thorough }), needs(PROVIDER)],
  ['valkey', (on) => sentinelConformance(valkey, on), needs('valkey-server')],
];

describeProducts(localRuntime, unlessInside.reason, [
  ...suites,
  ...rare.filter(([, , unless]) => unless === ''),
]);
