import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { release } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { labrys, labrysInProcess, noNamespaces, scratch, unless } from '../../../test/integration/labrys.ts';
import type { Plan } from '../../record/plan.ts';
import type { Result } from '../../record/result.ts';

test.skipIf(noNamespaces)(
  unless(
    noNamespaces,
    'for a fault of clocks the nodes are in namespaces, and are connected again after a kill',
  ),
  async () => {
    using results = scratch();
    const line =
      '-w broadcast --nemesis clock:ahead,kill:one --nemesis-interval 1s --time 5s --rate 30 --with within=0 --seed 2';
    const program = 'harness/cli/templates/maelstrom/broadcast.mjs';
    const { stdout } = await labrys('test', program, ...line.split(' '), '--results', results.path, '--json');
    const { run, metrics } = JSON.parse(stdout) as Result;
    const read = (file: string): string => readFileSync(join(results.path, run, file), 'utf8');
    const { nodes, faults } = JSON.parse(read('plan.json')) as Plan;
    expect([nodes, faults.map(({ fault }) => fault)]).toEqual([
      ['n0', 'n1', 'n2'],
      ['kill', 'clock'],
    ]);
    expect(metrics.faults).toBeGreaterThan(0);
    expect(metrics.faultsConfirmed).toBe(metrics.faults);
    const [, final = ''] = read('history.jsonl').split('"what":"final"');
    // Every client must have completed a final read through its node.
    expect(final.match(/"type":"ok","f":"read"/g)).toHaveLength(20);
  },
);

/** A Maelstrom program that generates ids from an in-memory counter. On n0, it exits after the twentieth id. */
const TIRED = `#!/usr/bin/env node
let ids = 0;
require('node:readline').createInterface({ input: process.stdin }).on('line', (line) => {
  const { src, dest, body } = JSON.parse(line);
  if (ids > 20 && dest === 'n0') process.exit(1);
  const reply = { type: body.type + '_ok', in_reply_to: body.msg_id, id: dest + ids++ };
  console.log(JSON.stringify({ src: dest, dest: src, body: reply }));
});
`;

test('a program that exits is reported, and is not started again to be blamed for what it forgot', async () => {
  using results = scratch();
  const program = join(results.path, 'tired.cjs');
  writeFileSync(program, TIRED, { mode: 0o755 });
  const words = '-w unique-ids --nodes 2 --clients 2 --time 3s --rate 100 --deadline 200ms --json'.split(' ');
  const { stdout } = await labrys('test', program, ...words, '--results', results.path);
  expect(JSON.parse(stdout)).toMatchObject({
    verdict: 'violation',
    sentence: expect.stringContaining('n0 crashed with exit code 1'),
    symptoms: [{ name: expect.stringMatching(/^crash/) }],
  });
});

/** A correct Maelstrom program with a helper process, which receives SIGSEGV after 2.5 s. Nobody mentions that. */
const SILENT = `#!/usr/bin/env node
const helper = require('node:child_process').spawn('sleep', ['60']);
setTimeout(() => helper.kill('SIGSEGV'), 2500);
let ids = 0;
require('node:readline').createInterface({ input: process.stdin }).on('line', (line) => {
  const { src, dest, body } = JSON.parse(line);
  const reply = { type: body.type + '_ok', in_reply_to: body.msg_id, id: dest + ids++ };
  console.log(JSON.stringify({ src: dest, dest: src, body: reply }));
});
`;

test.skipIf(process.platform !== 'linux' || release().localeCompare('6.15', 'en', { numeric: true }) < 0)(
  'the silent crash of a child of the program is reported (needs Linux 6.15)',
  async () => {
    using results = scratch();
    const program = join(results.path, 'silent.cjs');
    writeFileSync(program, SILENT, { mode: 0o755 });
    const words = '-w unique-ids --nodes 1 --clients 2 --time 4s --rate 100 --json'.split(' ');
    const { stdout } = await labrys('test', program, ...words, '--results', results.path);
    expect(JSON.parse(stdout)).toMatchObject({
      verdict: 'violation',
      symptoms: [{ name: expect.stringMatching(/^crash\/SIGSEGV/) }],
    });
    expect(globSync(join(results.path, '**/core*'))).toEqual([]);
  },
);

test('a fault that would become an argument of the program is rejected', async () => {
  const words = ['maelstrom', 'test', '--bin', 'harness/cli/templates/maelstrom/broadcast.mjs'];
  for (const option of ['–-nemesis', '-nemesis', 'nemesis'])
    expect(await labrysInProcess(...words, option, 'partition')).toMatchObject({
      code: 64,
      stderr: expect.stringContaining('--nemesis'),
    });
});
