import { stripVTControlCharacters } from 'node:util';
import { expect, test } from 'vitest';
import * as samples from './testing/runs.ts';
import { verdictBlock } from './terminal.ts';

const plain = (run: samples.SampleRun, width = 104) =>
  verdictBlock(run.plan, run.result, { colour: false, width });

test('a violation has a sentence, a figure, all checks, and commands', () => {
  expect(plain(samples.staleRead())).toBe(
    `
✗ toykv · register: 0.014 % of reads returned stale values (2 of 14,801)                          51.4 s

  Client 5 read x246 at 12.343 s and got 14, although client 24’s write of 15 had completed 196 ms
  earlier. The response came from n1. Active faults, which may be unrelated: partition n1 | n2 n3 n4
  n5. 0.78 % of keys returned contradictory results (2 of 256).

      time    client 33 → n4    client 24 → n5    client 5 → n1    x246 can be
     9.383    write 14 ok                                          only 14
    10.200    ░░ partition n1 | n2 n3 n4 n5 ░░░░░░░░░░░░░░░░░░░
    12.138                      ┌ write 15                         14 or 15
    12.147                      └ ok                               only 15
    12.343                                        ┌ read           only 15
    12.345                                        └ 14  ✗

  ✗ linearizable  2 of 14,801 reads   ✓ sequential   ✓ causal   ✓ monotonic reads   ✓ monotonic writes
  ✓ read your writes   ✓ writes follow reads
  29,893 operations: 29,310 ok, 459 failed, 124 unknown. 8,071 overlapped a fault. 3 of 3 faults confirmed.
  Weaker models that hold: sequential.

  report      results/2026-11-21T02-14-07-toykv-register-4711/index.html
  reproduce   npx labrys test toykv -w register --nemesis partition,pause,kill --seed 4711 --time 50s
  re-check    npx labrys check results/2026-11-21T02-14-07-toykv-register-4711
  shrink      npx labrys shrink results/2026-11-21T02-14-07-toykv-register-4711`.trim(),
  );
});

test('the figure of a lost element shows when the element was present', () => {
  const block = plain(samples.lostElement());
  expect(block).toContain('failed the check “no lost elements”');
  expect(block).toMatch(/8\.431 +└ ok +only present/);
  expect(block).toContain('└ 900 elements, without 117  ✗');
});

test('if a read returned a rejected write, a possible bug in the client is mentioned', () => {
  const advice = 'it must not throw NotApplied';
  const run = samples.staleRead();
  expect(plain(run, 200)).not.toContain(advice);
  const { counterexample } = run.result;
  const explanation = 'Client 5 read x246 at 12.343 s and got 14, but the write of 14 was rejected (503).';
  const anomaly = { ...counterexample!.anomaly, kind: 'aborted read', explanation };
  const operations = counterexample!.operations.map((one) =>
    one.f === 'write' ? { ...one, outcome: 'fail' as const } : one,
  );
  const result = { ...run.result, counterexample: { ...counterexample!, anomaly, operations } };
  expect(plain({ ...run, result }, 200)).toContain(advice);
});

test.each([
  [['n1'], 11, 'The response came from n1, 1.34 s after its restart, before it was ready.'],
  [
    ['n1', 'n2'],
    11,
    'The response came from n1, 1.34 s after its restart, before all restarted nodes were ready.',
  ],
  [['n2'], 11, 'The response came from n1. Active faults, which may be unrelated: kill n2.'],
])('the response of a node that was killed counts from its restart: %s', (nodes, restart, sentence) => {
  const run = samples.staleRead();
  const faults = [{ name: 'kill', what: nodes.join(' '), nodes, from: 10, restart, to: 20 }];
  const result = { ...run.result, counterexample: { ...run.result.counterexample!, faults } };
  expect(plain({ ...run, result }).replaceAll('\n ', '')).toContain(sentence);
});

test('the election and the restart that preceded the response come before the faults', () => {
  const run = samples.staleRead();
  const changes = { election: { node: 'n3', term: 4, at: 12 }, restart: { node: 'n1', at: 9 } };
  const result = { ...run.result, counterexample: { ...run.result.counterexample!, ...changes } };
  expect(plain({ ...run, result }).replaceAll('\n ', '')).toContain(
    'came from n1, 3.34 s after its restart. A new leader (n3, term 4) was seen 343 ms before the request. Active faults',
  );
});

test('the models that a history still satisfies, and the number of skipped faults, follow the checks', () => {
  const run = samples.staleRead();
  const map = [
    { promise: 'linearizable', proof: 'refuted', by: 'a check' },
    { promise: 'strongly regular', proof: 'proven', by: 'a check' },
    { promise: 'regular', proof: 'proven', by: 'a check' },
    { promise: 'causal', proof: 'proven', by: 'a check' },
  ] as const;
  const block = plain({
    ...run,
    result: { ...run.result, map, metrics: { ...run.result.metrics, faultsSkipped: 34 } },
  });
  expect(block).toContain(
    '\n  Weaker models that hold: strongly regular, causal (causes before effects, one order of writes).\n',
  );
  expect(block).toContain('3 of 3 faults confirmed. 34 skipped.');
});

test('session guarantees are said to hold each on its own, because they may be violated together', () => {
  const run = samples.staleRead();
  const map = [
    { promise: 'causal', proof: 'refuted', by: 'a check' },
    { promise: 'read your writes', proof: 'proven', by: 'a check' },
    { promise: 'monotonic writes', proof: 'proven', by: 'a check' },
  ] as const;
  expect(plain({ ...run, result: { ...run.result, map } })).toContain(
    'models that hold: read your writes, monotonic writes (each on its own).',
  );
});

test('the text is the same with and without colour', () => {
  const { plan, result } = samples.staleRead();
  const coloured = verdictBlock(plan, result, { colour: true, width: 104 });
  expect(coloured).not.toBe(plain(samples.staleRead()));
  expect(stripVTControlCharacters(coloured)).toBe(plain(samples.staleRead()));
});

test('a narrow terminal gets one client a line, and a wrapped sentence', () => {
  const block = plain(samples.staleRead(), 60);
  expect(block).toContain('12.345  client 5 → n1  └ 14  ✗');
  const sentence = block.split('\n').slice(1, 6);
  expect(Math.max(...sentence.map((line) => line.length))).toBeLessThanOrEqual(60);
});

test('no line begins with a full stop or a comma', () => {
  const { plan, result } = samples.staleRead();
  const sentence = 'Client 5 read x246 and got 14, although client 24 had already read 15.';
  for (let width = 40; width < 110; width++) {
    const block = verdictBlock(
      plan,
      { ...result, sentence, statement: [sentence] },
      { colour: false, width },
    );
    expect(block).not.toMatch(/^ *[.,]/m);
    expect(
      Math.max(
        ...block
          .split('\n')
          .slice(1, 4)
          .map((line) => line.length),
      ),
    ).toBeLessThanOrEqual(width);
  }
});

test('an undecided run gives the reason and the missing evidence', () => {
  const block = plain(samples.undecided());
  expect(block).toContain('? toykv · register is undecided  the checker ran out of its 60 s on 1 of 40 keys');
  expect(block).toContain('? linearizable');
  expect(block).toContain('! a compare-and-set was rejected: never (required: at least once)');
});

test('a violation needs no evidence, so none is missed', () => {
  const { plan, result } = samples.staleRead();
  const { evidence } = samples.undecided().result;
  expect(verdictBlock(plan, { ...result, evidence }, { colour: false, width: 100 })).not.toContain(
    'required',
  );
});

test('a run that could not start has no metrics', () => {
  const block = plain(samples.couldNotRun());
  expect(block).toContain('! toykv · register could not run');
  expect(block).not.toContain('operations');
});

test('control characters from nodes and clients are escaped', () => {
  const { plan, result } = samples.hostile();
  const lines = verdictBlock(plan, result, { colour: false, width: 100 }).split('\n');
  for (const line of lines) expect(line).not.toMatch(/[\p{Cc}\p{Cf}]/u);
});

test('after broadcasts, the number of messages is shown', () => {
  const { plan, result } = samples.pass();
  const shown = (name: string): string =>
    verdictBlock(
      { ...plan, workload: { ...plan.workload, name } },
      { ...result, metrics: { ...result.metrics, operations: 200, messages: 500 } },
      { colour: false, width: 100 },
    );
  expect(shown('broadcast')).toContain('500 messages between nodes, 2.5 per operation.');
  expect(shown('register')).not.toContain('messages');
});

test('a pass says if most faults of an application did not fit into the run', () => {
  const run = samples.pass();
  const planning = (count: number): samples.SampleRun => {
    const fault = { fault: 'kill', variant: 'service', atMs: 0, durationMs: 1 };
    const faults = Array.from({ length: count }, (_, number) => ({ ...fault, number, turn: number }));
    return { ...run, plan: { ...run.plan, faults } };
  };
  expect(plain(planning(100))).toMatch(/Only \d+ of 100 planned faults fit into the run/);
  expect(plain(planning(run.result.metrics.faults))).not.toContain('planned fault');
});

test('the anomalies of transactions are shown once each, with their usual names', () => {
  const { plan, result, ...rest } = samples.staleRead();
  const anomalies = ['G2-item', 'lost update', 'G2-item'].map((kind) => ({
    kind,
    operations: [],
    explanation: '',
  }));
  const checks = [
    { checker: 'serializable', valid: false, facts: {}, levels: {}, anomalies },
  ] as unknown as typeof result.checks;
  expect(plain({ ...rest, plan, result: { ...result, checks } })).toContain(
    '  Anomalies: write skew (G2-item), lost update.\n',
  );
});
