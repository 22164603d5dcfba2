import { expect, test } from 'vitest';
import type { MakeNode, Messages } from '../../../harness/kit/index.ts';
import { runSimulation } from '../../../harness/simulation/loop.ts';
import { timeOf } from '../../../harness/simulation/time.ts';
import { Timeline } from '../../../harness/simulation/timeline.ts';
import { World } from '../../../harness/kit/sim/world.ts';
import { crashCoordinator, type CrashPoint } from '../two-phase-commit/testing/crash-points.ts';
import protocol from './three-phase-commit.ts';

const make = protocol({ options: {}, bug: undefined }) as unknown as MakeNode<Messages, Messages>;

const at =
  (name: string, to: string, when: ReturnType<CrashPoint>): CrashPoint =>
  (step) =>
    step.does === 'call' && step.name === name && step.to === to ? when : undefined;

/**
 * Test cases in which the coordinator crashes and stays down for five seconds. Each gives the crash point, and the
 * decision that n2 and n3 reach long before the coordinator restarts.
 */
const crashPoints: Record<string, { readonly crashPoint: CrashPoint; readonly decision: string }> = {
  'before the first vote request': { crashPoint: at('vote', 'n2', 'crash'), decision: 'unknown' },
  'after one of two vote requests': { crashPoint: at('vote', 'n3', 'crash later'), decision: 'abort' },
  'after all votes': { crashPoint: at('precommit', 'n2', 'crash'), decision: 'abort' },
  'after one of two preCommits': { crashPoint: at('precommit', 'n3', 'crash later'), decision: 'commit' },
  'after both preCommits': { crashPoint: at('decide', 'n2', 'crash'), decision: 'commit' },
  'when it has told one participant': { crashPoint: at('decide', 'n3', 'crash later'), decision: 'commit' },
};

test.each(Object.keys(crashPoints))(
  'participants are not blocked if the coordinator crashes %s',
  async (name) => {
    const { crashPoint, decision } = crashPoints[name] ?? expect.unreachable();
    const { inDoubtMs, decisions } = await crashCoordinator(make, crashPoint);
    if (process.env['LABRYS_SHOW']) console.log(name, inDoubtMs, decisions);
    expect(decisions).toEqual([decision, decision]);
    expect(Math.max(...inDoubtMs)).toBeLessThan(2_500);
  },
);

test('a late preCommit of a dead coordinator is rejected after another node has taken over', async () => {
  const timeline = new Timeline();
  const time = timeOf(timeline);
  const never = new Promise<never>(() => {});
  const world: World = new World({
    timeline,
    seed: 1,
    nodes: ['n1', 'n2', 'n3'],
    conditions: { jitterMs: 2, syncMs: 2, lossFraction: 0, duplicateFraction: 0 },
    make: (host) =>
      make({
        ...host,
        call: async (to, name, ...rest) => {
          // n1 crashes while its preCommits are in transit.
          if (host.id === 'n1' && name === 'precommit') world.machine('n1').kill();
          // n2 takes over, aborts, and crashes before it has announced the decision.
          if (host.id === 'n2' && name === 'decide') timeline.after(20, () => world.machine('n2').kill());
          if (host.id !== 'n3' && (name === 'precommit' || name === 'decide')) return never;
          const answer = await host.call(to, name, ...rest);
          // The preCommit from n1 reaches n3 only now.
          if (host.id === 'n2' && name === 'state' && to === 'n3')
            Promise.resolve(world.machine('n3').node?.peer['precommit']?.('x', 'n1')).catch(() => {});
          return answer;
        },
      }),
  });
  const decisions = await runSimulation(timeline, async () => {
    for (const machine of world.machines.values()) machine.start();
    world.ask('n1', 'transact', 'x', [5, null]).catch(() => {});
    await time.sleep(5_000);
    world.machine('n2').start();
    await time.sleep(2_000);
    return Promise.all(['n2', 'n3'].map((node) => world.ask(node, 'outcome', 'x', undefined)));
  });
  expect(decisions).toEqual([
    ['abort', null],
    ['abort', null],
  ]);
});
