import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { describe, expect, onTestFinished, test } from 'vitest';
import { localRuntime } from '../../provision/local/local.ts';
import { unlessInside } from '../../provision/local/testing/test-environment.ts';
import { thisMachine } from '../../provision/local/this-machine.ts';
import type { Agent } from '../agent.ts';
import { groupName } from './local-groups.ts';
import { managedGroup } from './node-group.ts';

const why = unlessInside.here ? await localRuntime().whyUnavailable?.('group') : undefined;
const reason = unlessInside.reason || (why === undefined ? '' : ` (skipped: ${why})`);

// The callbacks of `onTestFinished` run in reverse order, so the agent exits last, and removes the empty groups.
async function startAgent(): Promise<Agent> {
  const machine = await thisMachine(() => {});
  onTestFinished(() => machine[Symbol.asyncDispose]());
  return machine.agent;
}

function startProcess(script = 'exec sleep 600'): number {
  const child = spawn('bash', ['-c', script]);
  const exited = once(child, 'exit');
  onTestFinished(async () => void (child.kill('SIGKILL') && (await exited)));
  return child.pid as number;
}

// These tests put their processes into groups of their own first, so that a broken check could not limit anything else.
describe.skipIf(reason !== '')(`a control group is not limited${reason}`, () => {
  test('if it contains another process', async () => {
    const agent = await startAgent();
    const [node, stranger] = [startProcess(), startProcess()];
    const name = groupName('group-test', 'n1', node);
    const group = managedGroup(agent, name, async () => [node]);
    await group.limitCpu(0.5);
    await agent.request('move-to-group', name, stranger);
    const refusal = `its control group also contains process ${stranger}`;
    await expect(group.limitCpu(0.1)).rejects.toThrow(refusal);
    await expect(group.triggerOomKill()).rejects.toThrow(refusal);
    // A limit can always be lifted.
    await group.limitCpu(undefined);
  });

  test('if the agent did not create it', async () => {
    const [owner, agent] = [await startAgent(), await startAgent()];
    const node = startProcess();
    await owner.request('move-to-group', groupName('group-test', 'n1', node), node);
    await expect(agent.request('limit-cpu', node, 0.1)).rejects.toThrow('may contain more than the node');
    await expect(agent.request('trigger-oom-kill', node, 1, 1)).rejects.toThrow(
      'may contain more than the node',
    );
  });
});

test.skipIf(reason !== '')(`an OOM kill also ends a process that the kernel spares${reason}`, async () => {
  const agent = await startAgent();
  // The kernel prefers the agent's helper to a small process that keeps restoring its own score.
  const spared = 'while :; do echo 0 > /proc/self/oom_score_adj; done';
  const pids = [startProcess(), startProcess(spared)] as const;
  const group = managedGroup(agent, groupName('group-test', 'n1', pids[0]), async () => pids);
  expect(await group.triggerOomKill()).toMatch(/^killed by the kernel/);
});
