import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { labrys, noNamespaces, scratch, unless } from '../../../test/integration/labrys.ts';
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
    // Each client has read through its node.
    expect(final.match(/"type":"ok","f":"read"/g)).toHaveLength(20);
  },
);
