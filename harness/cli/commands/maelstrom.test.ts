import { join } from 'node:path';
import { expect, test } from 'vitest';
import { prepare } from '../../plan/prepare.ts';
import { parseOptions } from '../../plan/test-options.ts';
import { maelstromTestCommand, withMaelstromCommand, type MaelstromFlags } from '../maelstrom-command.ts';
import { translate } from './maelstrom.ts';

const program = join(import.meta.dirname, '../templates/maelstrom/broadcast.mjs');

async function planOf(line: string) {
  const command = maelstromTestCommand().exitOverride();
  command.parse(['--bin', program, ...line.split(' ').filter(Boolean)], { from: 'user' });
  return (await prepare(program, parseOptions(translate(command.args, command.opts<MaelstromFlags>())))).plan;
}

test.each<[string, object]>([
  [
    '',
    {
      workload: { name: 'register' },
      nodes: ['n1', 'n2', 'n3', 'n4', 'n5'],
      clients: 5,
      phases: [{ perSecond: 5, seconds: 60 }, {}],
      faults: [],
      deadlineMs: 5000,
    },
  ],
  ['-w echo --nodes n1 --time-limit 10 --log-stderr', { nodes: ['n1'], options: { log: 'stderr' } }],
  ['-w echo -n a -n b -- --id 7', { nodes: ['a', 'b'], options: { args: '--id 7' } }],
  ['-w g-set --nodes a --node-count 2 --concurrency 3', { nodes: ['n0', 'n1'], clients: 3 }],
  ['-w g-counter --rate 0.5', { phases: [{ perSecond: 0.5 }, {}] }],
  ['-w pn-counter --rate 0', { phases: [{ operations: [] }, {}] }],
  [
    '-w unique-ids --node-count 3 --availability total --nemesis partition',
    { requires: { availability: 1 }, quorum: 'always' },
  ],
  [
    '-w broadcast --node-count 25 --topology tree4 --latency 100 --latency-dist exponential',
    { options: { topology: 'tree4', latency: '100', 'latency-dist': 'exponential' } },
  ],
  [
    '-w kafka --node-count 2 --concurrency 2n --key-count 4',
    { clients: 4, workload: { name: 'consumers', options: { logs: 4, perLog: 16 } } },
  ],
  [
    '-w txn-rw-register --node-count 2 --consistency-models read-committed --nemesis partition --time-limit 5',
    { models: ['read-committed'], faults: [{ fault: 'partition', variant: 'one' }] },
  ],
  ['-w txn-list-append --max-txn-length 2 --availability 0.9', { workload: { options: { steps: 2 } } }],
  ['--node-count 1 --nemesis partition', { faults: [] }],
])('maelstrom test %s', async (line, plan) => {
  expect(await planOf(line)).toMatchObject(plan);
});

test.each([
  ['-w bank', 'Maelstrom has no workload called "bank"'],
  ['--time-limit 10s', '--time-limit 10s: should be a number, without a unit'],
  ['--concurrency n2', '--concurrency'],
  ['--nodes n1,c1', 'a node cannot be called "c1"'],
  ['--nodes ../n1', 'a node cannot be called "../n1"'],
])('maelstrom test %s is rejected', async (line, message) => {
  await expect(planOf(line)).rejects.toThrow(message);
});

test.each([
  ['./maelstrom test --bin a', 'maelstrom test --bin a'],
  ['test -w echo --bin=a', 'maelstrom test -w echo --bin=a'],
  ['./maelstrom serve', 'serve'],
  ['test ./maelstrom', 'test ./maelstrom'],
])('labrys %s is labrys %s', (given, meant) => {
  expect(withMaelstromCommand(given.split(' ')).join(' ')).toBe(meant);
});
