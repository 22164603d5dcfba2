import { expect, onTestFinished, test } from 'vitest';
import set from '../../workloads/set.ts';
import { clientFor, type Call, type Connection } from '../client.ts';
import { quoted } from '../support/shell-words.ts';
import { defineSystem } from '../system.ts';
import { selectClient } from './select-client.ts';
import { usualWorkload } from './select-models.ts';
import { selectSystem } from './select-system.ts';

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
  ['no workload', {}, 'register'],
  ['only settings for jobs', { workloads: { jobs: { workload: 'jobs' } } }, 'jobs'],
  ['only a client for sets', { clients: [clientFor(set, () => expect.unreachable())] }, 'set'],
])('with a program, a system that has %s gets the right workload by default', async (_, own, expected) => {
  const selected = await selectClient({ ...system, ...own }, { client: process.execPath });
  expect(usualWorkload(selected, {}, new Map())).toBe(expected);
});

test.each([
  ['./no-such-client --flag', 'no such program'],
  ['examples/clients/replicas.go', 'is not an executable file'],
  ['etcd', 'only with compose files'],
  ['postgres:5433', 'only with compose files'],
])('--client %s is refused', async (client, message) => {
  await expect(selectClient(system, { client })).rejects.toThrow(message);
});

/**
 * A client program that echoes the key of each request as the value of its response. The built-in workload `counter`
 * would reject such a value. For the key `none`, the program omits the value.
 */
const ECHO = `require('readline').createInterface(process.stdin).on('line', (line) => {
  const { src, dest, body: { type, msg_id, key } } = JSON.parse(line);
  const body = { type: type + '_ok', in_reply_to: msg_id, value: key === 'none' ? undefined : key };
  console.log(JSON.stringify({ src: dest, dest: src, body }));
})`;

test.each([
  ['the file of the system', 'examples/counter/system.ts', undefined],
  ['a file of its own', 'examples/toykv/system.ts', './examples/counter/workload.ts'],
])('a program can run a user’s workload from %s', async (_, specifier, workload) => {
  const client = [process.execPath, '-e', ECHO].map(quoted).join(' ');
  const { system: selected } = await selectSystem(specifier, { client, workload });
  const [binding, ...others] = selected.clients.filter((one) => one.workload === 'counter');
  expect(others).toEqual([]);
  const node = { name: 'n1', address: () => '127.0.0.1:1' };
  const methods = await binding?.open({
    node,
    nodes: [node],
    process: 0,
    settings: {},
  } as unknown as Connection);
  onTestFinished(async () => await methods?.[Symbol.asyncDispose]?.());
  const read = async (key: string) =>
    await methods?.['read']?.({ key, signal: new AbortController().signal } as Call<never>);
  expect(await read('c1')).toBe('c1');
  await expect(read('none')).rejects.toThrow('it should have a value');
});
