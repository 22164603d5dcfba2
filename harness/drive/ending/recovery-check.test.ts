/**
 * These tests check under which conditions a violation is reported for a cluster that acknowledges no writes.
 * `drive.test.ts` tests the same logic in complete runs.
 */
import { expect, test } from 'vitest';
import type { Node } from '../../runtime.ts';
import { traitsOf } from '../../traits.ts';
import { RecoveryCheck, type RecoveryCheckRequest } from './recovery-check.ts';
import { basePlan } from '../testing/driven.ts';
import { virtualTime } from '../testing/virtual-time.ts';
import { SteadyState } from './steady-state.ts';

/**
 * An acknowledged write in the main phase. `seconds` is the time of its invocation, and `name` is the name of the
 * operation. `without` names a node that was down from second 1 until the write.
 */
type Write = readonly [seconds: number, name?: string, without?: string];

interface Given {
  readonly writes?: readonly Write[];
  readonly healedAt?: readonly number[];
  /**
   * Decides whether a write succeeds now, given the nodes that the check has killed so far and the node that is
   * currently down.
   */
  readonly serves?: (now: { seconds: number; killed: readonly string[]; down?: string }) => boolean;
  /** A node that does not become ready after it has been killed. */
  readonly lost?: string;
  readonly runtime?: 'sim' | 'local';
  readonly outages?: boolean;
  readonly nodes?: readonly string[];
  readonly slowdown?: number;
  /** The time after which the load stops on its own. */
  readonly loadSeconds?: number;
  readonly request?: object;
}

/**
 * Runs the recovery check. By default, the check begins at second 10, faults were healed at seconds 2 and 9, and a
 * write succeeded between those two faults.
 */
async function checked(given: Given) {
  const { writes = [[3]], healedAt = [2, 9], serves = () => false, runtime = 'local', outages } = given;
  const { nodes = ['n1', 'n2', 'n3'], slowdown = 1, loadSeconds = Infinity } = given;
  const time = Object.assign(virtualTime(), { slowdown: () => slowdown });
  const [killed, found]: [string[], string[]] = [[], []];
  const nemesis = {
    healedAt: healedAt.map((seconds) => seconds * 1e9),
    downNodes: [] as { node: string; since: number }[],
    takeDown: async ({ name }: Node) => {
      killed.push(name);
      nemesis.downNodes = [{ node: name, since: time.now() }];
      return async () => (name === given.lost ? 'not ready' : void (nemesis.downNodes = []));
    },
  };
  const runLoad: RecoveryCheckRequest['runLoad'] = async (_, source) => {
    while (source.next({} as never) !== 'done' && time.now() < (10 + loadSeconds) * 1e9) {
      await time.sleep(490);
      const now = { seconds: time.now() / 1e9 - 10, killed, down: nemesis.downNodes[0]?.node };
      if (serves(now)) check.onWrite('write', time.now());
    }
  };
  const faults = { hadFaults: () => true, healedAt: () => nemesis.healedAt.at(-1) ?? -Infinity };
  const check = new RecoveryCheck({
    plan: {
      ...basePlan,
      outages,
      faults: [{ number: 0, fault: 'kill', variant: 'one', atMs: 0, durationMs: 1 }],
    },
    system: {},
    workload: {},
    faults: [],
    cluster: { nodes: nodes.map((name) => ({ name, state: async () => 'running' })) },
    traits: traitsOf(runtime, {}),
    // We poll less often than a real run does, to make the tests faster.
    time: { ...time, sleep: (ms: number) => time.sleep(Math.max(ms, 500)) },
    signal: new AbortController().signal,
    log: () => {},
    recorder: {
      annotate: (name: string, _: string, { details }: { details: { kind?: string } }) =>
        found.push(details.kind ?? name),
    },
    nemesis,
    ...faults,
    steady: new SteadyState(faults),
    runLoad,
    ...given.request,
  } as unknown as RecoveryCheckRequest);
  for (const [seconds, name = 'write', node] of writes) {
    nemesis.downNodes = node === undefined ? [] : [{ node, since: 1e9 }];
    check.onWrite(name, seconds * 1e9);
  }
  nemesis.downNodes = [];
  await time.run(async () => {
    await time.sleep(10_000);
    await check.run({ name: 'main', faultsAllowed: true }, { next: () => 'wait' });
  });
  return { found: found.join(), killed: killed.join(' ') };
}

const after =
  (wait: number): Given['serves'] =>
  ({ seconds }) =>
    seconds > wait;

test.each<readonly [string, Given, string]>([
  ['it has recovered from an earlier fault', {}, 'no recovery'],
  ['it recovers after 58 s', { serves: after(58) }, ''],
  ['it recovers after 62 s', { serves: after(62) }, 'no recovery'],
  ['it recovers after 62 s on a busy machine', { serves: after(62), slowdown: 2 }, ''],
  [
    'it recovers within two elections',
    { serves: after(78), request: { system: { electionSeconds: 40 } } },
    '',
  ],
  ['the machine is overloaded', { slowdown: 17 }, 'checked'],
  ['a single write has succeeded since the last fault', { writes: [[9.5], [3]] }, 'no recovery'],
  ['it has never recovered before', { writes: [[1]] }, 'checked'],
  ['it has never recovered before, in the simulation', { writes: [[1]], runtime: 'sim' }, 'no recovery'],
  ['no write has ever succeeded', { writes: [], runtime: 'sim' }, ''],
  ['one fault has damaged files', { request: { faults: [{}, { outsideFaultModel: true }] } }, 'checked'],
  ['it is an application', { request: { workload: { hasProperties: true } } }, ''],
  ['the workload has no more operations', { loadSeconds: 5 }, ''],
  ['the run is interrupted', { request: { signal: AbortSignal.abort() } }, ''],
  ['a client program has failed', { request: { programs: { hasFailedSince: () => true } } }, 'checked'],
  ['the client programs work', { request: { programs: { hasFailedSince: () => false } } }, 'no recovery'],
])('a cluster is silent after the faults, and %s', async (_, given, expected) => {
  expect((await checked(given)).found).toBe(expected);
});

const WITHOUT_N2: readonly Write[] = [[3, 'write', 'n2']];
const onKit = { traits: traitsOf('sim', { simulation: () => expect.unreachable() }) };
const serving = (serves: (name: string) => boolean) => ({
  system: { serves: ({ name }: Node) => serves(name) },
});
const fixedLeader = (leaders: () => Promise<unknown>) => ({ system: { fixedLeader: true, leaders } });

test.each<readonly [string, Given, string]>([
  ['all nodes of a product, the dispensable ones first', { writes: WITHOUT_N2 }, 'n2 n1 n3'],
  [
    'none if the system needs every node',
    { writes: WITHOUT_N2, request: { system: { needs: 'every node' } } },
    '',
  ],
  ['none without outages', { outages: false }, ''],
  ['neither of two nodes, even if one seemed dispensable', { writes: WITHOUT_N2, nodes: ['n1', 'n2'] }, ''],
  ['on the kit, only a dispensable one', { writes: WITHOUT_N2, request: onKit }, 'n2'],
  ['not one that some kind of write may need', { writes: [...WITHOUT_N2, [4, 'lock']], request: onKit }, ''],
  ['not one that was up when the write began', { writes: [[1, 'write', 'n2']], request: onKit }, ''],
  ['not the only node that serves clients', { request: serving((name) => name === 'n1') }, 'n2 n3'],
  ['not the only node that serves none', { request: serving((name) => name !== 'n1') }, 'n2 n3'],
  ['not a fixed leader', { request: fixedLeader(async () => [{ node: 'n1' }, { node: 'n3' }]) }, 'n2'],
  [
    'not a fixed leader that was dispensable before it became the leader',
    { writes: WITHOUT_N2, request: fixedLeader(async () => [{ node: 'n2' }]) },
    'n1 n3',
  ],
  [
    'only a dispensable one if the fixed leader is unknown',
    { writes: WITHOUT_N2, request: fixedLeader(() => Promise.reject(new Error())) },
    'n2',
  ],
])('outages kill %s', async (_, given, killed) => {
  expect(await checked({ outages: true, serves: () => true, ...given })).toEqual({ found: '', killed });
});

/**
 * Simulates a cluster that cannot serve requests while n2 is down. It stops depending on n2 once the recovery check has
 * killed nodes more than `kills` times.
 */
const needsN2 =
  (kills: number): Given['serves'] =>
  ({ down, killed }) =>
    down !== 'n2' || killed.length > kills;

test.each<readonly [string, Given, string, string]>([
  ['it has done without it before', { writes: WITHOUT_N2, serves: needsN2(9) }, 'lasting damage', 'n2 n2'],
  ['a second attempt succeeds', { writes: WITHOUT_N2, serves: needsN2(1) }, '', 'n2 n2 n1 n3'],
  [
    'the simulation has no second attempt',
    { writes: WITHOUT_N2, serves: needsN2(1), runtime: 'sim' },
    'lasting damage',
    'n2',
  ],
  ['a restart of all nodes helps', { serves: needsN2(6) }, 'lasting damage', 'n1 n2 n2 n1 n2 n3 n2'],
  ['nothing helps', { serves: needsN2(9) }, '', 'n1 n2 n2 n1 n2 n3 n2'],
  [
    'it needs only 25 s',
    { writes: WITHOUT_N2, runtime: 'sim', serves: ({ down, seconds }) => !down || seconds > 25 },
    '',
    'n2 n1 n3',
  ],
])('a cluster is silent without n2, and %s', async (_, given, found, killed) => {
  expect(await checked({ outages: true, ...given })).toEqual({ found, killed });
});

test.each([
  ['n1', 'n1'],
  ['n3', 'n1 n2 n3'],
])('if %s does not come back, that is reported and no other node is killed', async (lost, killed) => {
  expect(await checked({ outages: true, serves: () => true, lost })).toEqual({
    found: 'no recovery',
    killed,
  });
});

test.each(['signal', 'endOfLoad'])(
  'a cluster that always needs n2 is not accused, whenever `%s` ends the check',
  async (name) => {
    for (let kills = 1; kills <= 7; kills++) {
      const end = new AbortController();
      const serves: Given['serves'] = ({ down, killed }) => {
        if (killed.length >= kills) end.abort();
        return down !== 'n2';
      };
      const { found, killed } = await checked({ outages: true, serves, request: { [name]: end.signal } });
      expect([found, killed.split(' ').length]).toEqual(['', kills]);
    }
  },
);

test('a cluster that always needs n2 is not accused, whenever the workload runs out of operations', async () => {
  for (let loadSeconds = 5; loadSeconds < 70; loadSeconds += 5)
    expect((await checked({ outages: true, serves: needsN2(9), loadSeconds })).found).toBe('');
});
