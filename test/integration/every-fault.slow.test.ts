import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Mark } from 'knossos-js';
import { expect, test } from 'vitest';
import type { Plan } from '../../harness/record/plan.ts';
import { labrys, scratch } from './labrys.ts';

test('with --nemesis all, each supported fault is injected by itself and confirmed, and the run passes', async () => {
  using results = scratch();
  const command =
    'test raft --runtime sim --nemesis all --quorum always --time 6m --rate 50 --seed 3 --json --results';
  const { code, stdout, stderr } = await labrys(...command.split(' '), results.path);
  expect([code, JSON.parse(stdout)]).toMatchObject([0, { verdict: 'pass' }]);
  expect(stderr).toContain('unavailable: changing-members, failpoint: sim cannot write files into nodes');
  const [run = ''] = readdirSync(results.path).filter((name) => name.includes('raft-register'));
  const read = (file: string): string => readFileSync(join(results.path, run, file), 'utf8');
  // Select the first occurrence of each exclusive fault. A fault is exclusive if it must run while no other fault is
  // active, which is true of all scenarios.
  const { faults } = JSON.parse(read('plan.json')) as Plan;
  const single = faults.filter(
    ({ exclusive, fault }, i) => exclusive && faults.findIndex((other) => other.fault === fault) === i,
  );
  expect(single.length).toBeGreaterThan(20);
  const annotations = read('history.jsonl')
    .split('\n')
    .filter((line) => line.includes('"mark"'))
    .map((line) => JSON.parse(line) as Mark);
  for (const { number, fault } of single) {
    const annotation = annotations.find(
      ({ name, details }) => name !== 'step' && details?.['number'] === number,
    );
    // Two faults may be skipped: the message that `message-crash` waits for may not arrive in time, and `disk-error`
    // may target reads that never happen.
    const outcome = ['message-crash', 'disk-error'].includes(fault)
      ? expect.stringMatching(/^(confirmed|skipped)$/)
      : 'confirmed';
    expect([fault, annotation?.details?.['evidence']]).toMatchObject([fault, { outcome }]);
  }
}, 120_000);
