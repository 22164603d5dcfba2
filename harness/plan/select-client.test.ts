import { expect, test } from 'vitest';
import { defineSystem } from '../system.ts';
import { selectClient } from './select-client.ts';

const system = defineSystem({
  name: 'store',
  ports: {},
  recipe: () => ({ command: ['store'] }),
  ready: async () => {},
  clients: [],
});

test('a system needs no clients of its own if a program is given', async () => {
  expect((await selectClient(system, { client: process.execPath })).clients).not.toEqual([]);
  await expect(selectClient(system, {})).rejects.toThrow('store has no clients');
});

test.each([
  ['./no-such-client --flag', 'no such program'],
  ['examples/clients/replicas.go', 'is not an executable file'],
  ['etcd', 'only for compose files'],
  ['postgres:5433', 'only for compose files'],
])('--client %s is refused', async (client, message) => {
  await expect(selectClient(system, { client })).rejects.toThrow(message);
});
