import { dockerRuntime } from '../../harness/provision/docker/docker.ts';
import { findTestEnvironment } from '../../harness/provision/docker/testing/test-environment.ts';
import { consulConformance } from '../../docker/products/consul/testing/conformance.ts';
import { etcdConformance } from '../../docker/products/etcd/testing/conformance.ts';
import { PROVIDER } from '../../docker/products/galera/start.ts';
import { galeraConformance } from '../../docker/products/galera/testing/conformance.ts';
import { libraryConformance } from '../../docker/shared/local-first/testing/conformance.ts';
import { locksConformance } from '../../docker/products/locks/testing/conformance.ts';
import mariadbReplicas from '../../docker/products/mariadb-replicas/system.ts';
import loro from '../../docker/products/loro/system.ts';
import { memcachedConformance } from '../../docker/products/memcached/testing/conformance.ts';
import { mongodbConformance } from '../../docker/products/mongodb/testing/conformance.ts';
import { replicasConformance } from '../../docker/products/mysql-replicas/testing/conformance.ts';
import { natsConformance } from '../../docker/products/nats/testing/conformance.ts';
import { ovsdbConformance } from '../../docker/products/ovsdb/testing/conformance.ts';
import { patroniConformance } from '../../docker/products/patroni/testing/conformance.ts';
import { postgresqlConformance } from '../../docker/products/postgresql/testing/conformance.ts';
import { rabbitmqConformance } from '../../docker/products/rabbitmq/testing/conformance.ts';
import { redisClusterConformance } from '../../docker/products/redis-cluster/testing/conformance.ts';
import redis from '../../docker/products/redis/system.ts';
import { sentinelConformance } from '../../docker/products/redis/testing/conformance.ts';
import { serfConformance } from '../../docker/products/serf/testing/conformance.ts';
import { describeProducts, has, needs } from '../../docker/shared/testing/suites.ts';
import valkey from '../../docker/products/valkey/system.ts';
import { zookeeperConformance } from '../../docker/products/zookeeper/testing/conformance.ts';

/** We skip the tests that do not depend on the runtime, because they already run on local nodes. */
const thorough = false;

/** These products also run on local nodes, so their suites here add only a test of their images. */
const exhaustive = ['nats', 'rabbitmq', 'zookeeper', 'mongodb', 'ovsdb', 'serf', 'patroni', 'redis-cluster'];

describeProducts(
  dockerRuntime,
  (await findTestEnvironment()).unless,
  [
    // Few machines have these three products installed, so their full suites usually run here.
    ['galera', (on) => galeraConformance(on, { thorough: !has(PROVIDER) })],
    ['consul', (on) => consulConformance(on, { thorough: !has('consul') })],
    ['valkey', (on) => sentinelConformance(valkey, on, { thorough: !has('valkey-server') })],
    ['postgresql', (on) => postgresqlConformance(on, { thorough })],
    ['etcd', etcdConformance],
    ['redis', (on) => sentinelConformance(redis, on)],
    ['nats', natsConformance],
    ['rabbitmq', (on) => rabbitmqConformance(on, { size: 1 })],
    ['zookeeper', (on) => zookeeperConformance(on, { thorough })],
    // The image is built from the `mongod` that is installed on this machine.
    ['mongodb', (on) => mongodbConformance(on, { thorough }), needs('mongod')],
    ['ovsdb', (on) => ovsdbConformance(on, { thorough })],
    ['serf', serfConformance],
    // Loro is tested in Docker because its image must include a WebAssembly file.
    ['loro', libraryConformance(loro)],
    ['memcached', memcachedConformance],
    // These suites run late, so that they can reuse the PostgreSQL, MariaDB and Redis images that earlier suites have
    // built.
    ['patroni', (on) => patroniConformance(on, { thorough })],
    ['mariadb-replicas', (on) => replicasConformance(mariadbReplicas, on)],
    ['redis-cluster', (on) => redisClusterConformance(on, { thorough })],
    // We test only this lock service here. The images of the others are already covered by their own products' tests.
    ['locks by unique-index', (on) => locksConformance(on, 'unique-index', { size: 2 })],
  ],
  exhaustive,
);
