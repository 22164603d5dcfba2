import { expect, test } from 'vitest';
import type { Model } from '../../provision/docker/compose/model.ts';
import { ownPort, serversOf, shareProtocol, usualClients, usualNodes } from './select-services.ts';

const started = { condition: 'service_started' };
const model: Model = {
  name: 'shop',
  services: {
    primary: {
      image: 'postgres',
      ports: [{ target: 5432 }],
      environment: { STORE: 'http://consensus:2379', POSTGRES_DB: 'adminer' },
    },
    standby: { image: 'postgres' },
    etcd: { image: 'etcd', container_name: 'consensus' },
    migrate: { image: 'postgres', depends_on: { primary: started } },
    users: { image: 'postgres', entrypoint: ['psql'], depends_on: { primary: started } },
    exporter: { image: 'exporter', network_mode: 'service:primary' },
    adminer: { image: 'adminer', ports: [{ target: 8080 }], depends_on: { primary: started } },
  },
};

test('jobs and sidecars cannot be nodes', () => {
  expect(serversOf(model)).toEqual(['primary', 'standby', 'etcd', 'adminer']);
});

test('clients connect to the services with the port, and to their replicas', () => {
  expect(usualClients(model, serversOf(model), 5432)).toEqual(['primary', 'standby']);
});

test('the nodes are what those services need, and not what needs them', () => {
  expect(usualNodes(model, ['primary'])).toEqual(['primary', 'standby', 'etcd']);
});

test('each replica may have a port of its own, and a sentinel is none', () => {
  const services = {
    a: { image: 'redis', command: ['redis-server', '--port', '7001'] },
    b: { image: 'redis', ports: [{ target: 17_002 }, { target: 7002 }] },
    c: { image: 'redis' },
    watcher: { image: 'redis', command: ['redis-server', '--sentinel'] },
  };
  const redis = { name: 'redis', services };
  const clients = usualClients(redis, Object.keys(services), 7001);
  expect(clients.map((name) => [name, ownPort(redis, name, clients, 7001)])).toEqual([
    ['a', 7001],
    ['b', 7002],
    ['c', 7001],
  ]);
});

test('a program cannot talk to both a database and its dashboard', () => {
  expect([
    shareProtocol(model, ['primary', 'standby']),
    shareProtocol(model, ['primary', 'adminer']),
  ]).toEqual([true, false]);
});

test('if no service declares a port, idle containers, tools and applications are not taken for servers', () => {
  const services = {
    store: { image: 'redis:7', command: ['sh', '-c', 'sleep 1; exec redis-server'] },
    shell: { image: 'redis:7', command: ['sleep', 'infinity'] },
    debug: { image: 'busybox', entrypoint: ['/bin/sh', '-c', 'tail -f /dev/null'] },
    metrics: { image: 'oliver006/redis_exporter' },
    worker: { image: 'shop', command: ['worker', '--queue', 'redis://store'] },
  };
  const shop = { name: 'shop', services };
  expect(serversOf(shop)).toEqual(['store', 'metrics', 'worker']);
  expect(usualClients(shop, serversOf(shop), 6379, 'redis')).toEqual(['store']);
});

test('a sentinel is no server, even at the port of the servers', () => {
  const expose = ['6379'];
  const services = {
    'sentinel-primary': { image: 'redis', expose },
    both: { image: 'redis', expose, command: ['sh', '-c', 'redis-server & redis-sentinel /s.conf'] },
    a: { image: 'redis', expose, command: ['redis-server', '/s.conf', '--sentinel'] },
    b: { image: 'bitnami/redis-sentinel', expose },
  };
  expect(usualClients({ name: 'redis', services }, Object.keys(services), 6379)).toEqual([
    'sentinel-primary',
    'both',
  ]);
});
