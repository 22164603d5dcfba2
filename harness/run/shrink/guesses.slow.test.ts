import { expect, test } from 'vitest';
import { historyOfSmallRun, type SmallAnnotation } from '../../judge/testing/small-run.ts';
import { parseTest } from '../../plan/command-line.ts';
import { prepare } from '../../plan/prepare.ts';
import { guessesFor } from './guesses.ts';
import type { RecordedViolation } from './suspect-faults.ts';

const leads = (at: number, node: string): SmallAnnotation => [
  at,
  'role',
  '',
  { nodes: [node], details: { role: 'leader' } },
];

test('a read just after an election is sought with a dense load and the fault that deposed the leader', async () => {
  const original = parseTest(
    'raft --runtime sim --nemesis kill,slow,pause --rate 50 --time 30s --seed 1'.split(' '),
  );
  const { plan } = await prepare(original.system, original.options, { checkMachine: false });
  const anomaly = { kind: 'stale read', operations: [0, 1] };
  const operations = [
    { id: 0, f: 'write', call: 8.9 },
    { id: 1, f: 'read', call: 11 },
  ];
  const run = {
    ...historyOfSmallRun({
      operations: operations.map(({ f, call }) => ({ f, at: call })),
      annotations: [leads(0, 'n1'), leads(10.9, 'n2')],
      faults: [
        { from: 3, to: 4, details: { fault: 'pause', variant: 'one', leaves: 'paused' } },
        { from: 9.5, to: 9.6, details: { fault: 'kill', variant: 'one', leaves: 'dead' } },
        { from: 8, to: 12, nodes: ['n3'], details: { fault: 'slow' } },
      ],
    }),
    plan,
    result: {
      checks: [{ checker: 'linearizable', valid: false, anomalies: [anomaly] }],
      counterexample: { checker: 'linearizable', anomaly, operations },
    },
  } as unknown as RecordedViolation;
  const { simple } = await guessesFor(original, run);
  expect(simple[0]?.test.nemesis).toBeUndefined();
  expect(simple[1]?.test).toMatchObject({
    nemesis: 'kill:leader',
    nemesisInterval: 2000,
    rate: 300,
    clients: 60,
    with: { keys: 2 },
  });
  for (const options of simple.flatMap((guess) => [guess.test, ...guess.smaller, ...guess.stronger])) {
    expect(options.nemesis?.split(',').length ?? 0).toBeLessThanOrEqual(2);
    await expect(prepare('raft', options, { checkMachine: false })).resolves.toBeDefined();
  }
});
