import { expect, test } from 'vitest';
import type { Model } from '../../provision/docker/compose/model.ts';
import { serversOf, usualClients, usualNodes } from './select-services.ts';

const started = { condition: 'service_started' };
const model: Model = {
  name: 'shop',
  services: {
    primary: {
      image: 'postgres',
      ports: [{ target: 5432 }],
      environment: { STORE: 'http://consensus:2379' },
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
