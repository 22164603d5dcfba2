import { expect, test } from 'vitest';
import type { Fault } from '../fault.ts';
import { majorityOf } from '../quorum.ts';
import { injectedFaults, recordedFaults } from '../record/recorded-faults.ts';
import { STANDARD_SCENARIOS } from './composed-scenarios.ts';
import { loadAll } from './plugins.ts';
import { prepare } from './prepare.ts';
import { simulateTest } from '../run/simulate.ts';
import type { TestOptions } from '../cli/test-command.ts';

const prepared = (system: string, nemesis: string, more: TestOptions = {}) =>
  prepare(system, { runtime: 'sim', time: '60s', rate: '30', seed: '1', nemesis, ...more });

async function simulated(...test: Parameters<typeof prepared>) {
  const { marks } = await simulateTest(await prepared(...test));
  return { marks, faults: injectedFaults(recordedFaults(marks)) };
}

test('every built-in scenario that is made of other faults is a standard one', async () => {
  const all = [...(await loadAll('fault')).values()] as Fault[];
  expect(all.flatMap(({ name, madeOf }) => (madeOf ? name : [])).toSorted()).toEqual(STANDARD_SCENARIOS);
});

test.each([
  ['raft', 'kill,slow', STANDARD_SCENARIOS, ['kill']],
  ['raft', 'partition,kill:leader', ['failover', 'lost-vote', 'weakened-successor'], ['partition']],
  ['raft', 'pause,kill,lost-vote', ['lost-vote'], ['pause', 'kill']],
  ['raft', 'partition:leader,clock,membership', [], []],
  ['nwr', 'kill', ['lost-promise', 'majority-restart'], ['kill']],
  ['nwr', 'partition,flaky', [], []],
])('%s with %s has the scenarios %j, made of %j', async (system, nemesis, scenarios, parts) => {
  const { plan } = await prepared(system, nemesis);
  const composed = plan.faults.filter((entry) => entry.parts !== undefined);
  expect(new Set(composed.map(({ fault }) => fault))).toEqual(new Set(scenarios));
  expect(new Set(composed.flatMap((entry) => entry.parts))).toEqual(new Set(parts));
  expect(plan.reproduce).toContain(`--nemesis ${nemesis} `);
});

test('a scenario that was named without a fault that suits it is refused', async () => {
  await expect(prepared('raft', 'partition,majority-restart')).rejects.toMatchObject({
    message: 'majority-restart is made of other faults, and none of those selected suits it',
    hint: expect.stringContaining('without a variant: kill'),
  });
});

test.each(['kill', 'pause', 'partition', 'stutter,crash-loop'])(
  'with --nemesis %s, scenarios inject nothing else, and probes confirm what they inject',
  async (nemesis) => {
    const { marks, faults } = await simulated('raft', nemesis);
    expect(marks.filter(({ name }) => name === 'step').length).toBeGreaterThan(5);
    expect(new Set(faults.map(({ name }) => name))).toEqual(new Set(nemesis.split(',')));
    expect(faults.filter(({ evidence }) => evidence.outcome !== 'confirmed')).toEqual([]);
  },
);

test('scenarios take a majority down, unless --quorum is never', async () => {
  const mostDown = async (quorum: 'never' | 'mix'): Promise<number> => {
    const { faults } = await simulated('raft', 'kill,majority-restart', { quorum, nodes: '5' });
    const steady = faults.flatMap(({ nodes, steady: times }) => (times ? [{ nodes, times }] : []));
    return Math.max(
      ...steady.map(
        ({ times: [at] }) =>
          steady.flatMap(({ nodes, times: [from, to] }) => (from <= at && at < to ? nodes : [])).length,
      ),
    );
  };
  expect(await mostDown('never')).toBe(majorityOf(5) - 1);
  expect(await mostDown('mix')).toBe(5);
});

test('lost-vote waits for the election, and then hits the new leader', async () => {
  const { marks } = await simulated('raft', 'kill,partition,lost-vote');
  let seen = 0;
  for (const step of marks.filter(({ name }) => name === 'step')) {
    const end = marks.find(({ name, index }) => name === 'step' && index > step.index)?.index ?? Infinity;
    const later = marks.filter(({ index }) => index > step.index && index < end);
    const [old, next] = later.filter(({ name }) => name === 'fault');
    if (old === undefined || next === undefined) continue;
    const elected = later.findLast(
      ({ index, details }) => index < next.index && details?.['role'] === 'leader',
    );
    expect([old.details?.['fault'], next.details?.['fault']]).toEqual(['kill', 'partition']);
    expect(next.nodes).toEqual(elected?.nodes);
    // Now and then, the old leader has just been replaced when it is killed.
    if (elected && elected.index > old.index) seen++;
  }
  expect(seen).toBeGreaterThan(10);
});

test('the only scenario of a run leaves the system time to recover before it is repeated', async () => {
  const { marks, faults } = await simulated('primary-backup', 'unasked-leader', { seed: '2' });
  expect(marks.filter(({ name }) => name === 'skipped')).toEqual([]);
  expect(faults.length).toBeGreaterThan(15);
});
