import { setTimeout as sleep } from 'node:timers/promises';
import type { NodeGroup } from '../../runtime.ts';
import { EnvironmentError } from '../../errors.ts';
import { type Agent, AgentRefusal } from '../agent.ts';

/**
 * When a fault triggers the OOM killer, the node may allocate this much memory beyond its current usage before it is
 * killed. See `trigger-oom-kill` in `groups.pl`.
 */
const SPARE_BYTES = 32 * 1024 * 1024;
/**
 * How long to wait for the kernel's OOM killer to kill the node. If it has killed only some of the node's processes by
 * then, the agent kills the rest. This must be well below the agent's response timeout.
 */
const OOM_TIMEOUT_MS = 8000;

/**
 * How often to compare a group's processes with the node's. A process that starts or exits at that moment may appear in
 * only one of the lists.
 */
const COMPARISONS = { times: 20, everyMs: 25 };

const userHint =
  'Run as root, or, if systemd delegates control groups to users, run under `systemd-run --user --scope`';
const sharedHint =
  'Labrys limits only a control group that contains nothing but the node. Use a machine or container engine that provides the cpu and memory controllers, or use the faults stutter and out-of-memory, which need no control groups';

/**
 * Returns an object that manages a node's control group on the agent's machine. Each of its methods first moves the
 * node's processes into the group. Any processes that they fork later belong to the group from the start. The methods
 * that impose a limit reject with an {@link EnvironmentError} if the group contains any other process.
 *
 * @param name The beginning of the group's name, which is also used to find the group if it is left behind.
 */
export function managedGroup(agent: Agent, name: string, list: () => Promise<readonly number[]>): NodeGroup {
  const request = (command: string, ...parameters: readonly (string | number)[]): Promise<string[]> =>
    agent.request(command, ...parameters).catch((cause: unknown) => {
      if (!(cause instanceof AgentRefusal) || cause.isProcessGone) throw cause;
      const hint = /Permission denied/.test(cause.message) ? userHint : sharedHint;
      throw new EnvironmentError(cause.message, { hint, cause });
    });
  /** Returns one of the node's processes, and the members of the group that were not among the node's processes. */
  const moveToGroup = async (): Promise<{ readonly pid: number; readonly others: readonly number[] }> => {
    const pids = await list();
    const [pid] = pids;
    if (pid === undefined) throw new Error('it is not running');
    const members = (await request('move-to-group', name, ...pids)).map(Number);
    return { pid, others: members.filter((member) => !pids.includes(member)) };
  };
  const moveToOwnGroup = async (): Promise<number> => {
    let strangers: readonly number[] | undefined;
    for (let comparison = 0; comparison < COMPARISONS.times; comparison++) {
      const { pid, others } = await moveToGroup();
      strangers = others.filter((other) => strangers?.includes(other) ?? true);
      if (strangers.length === 0) return pid;
      await sleep(COMPARISONS.everyMs);
    }
    throw new EnvironmentError(`its control group also contains process ${strangers?.[0]}`, {
      hint: sharedHint,
    });
  };
  return {
    async limitCpu(share = 0) {
      await request('limit-cpu', share > 0 ? await moveToOwnGroup() : (await moveToGroup()).pid, share);
    },

    async measureCpu(ms) {
      const [share, , throttled] = await request('measure-cpu', (await moveToGroup()).pid, ms);
      return { share: Number(share), throttled: Number(throttled) };
    },

    async triggerOomKill() {
      const limits = [SPARE_BYTES, OOM_TIMEOUT_MS];
      const [outcome, killed] = await request('trigger-oom-kill', await moveToOwnGroup(), ...limits);
      if (outcome !== 'killed') throw new Error(`the kernel did not kill it in ${OOM_TIMEOUT_MS / 1000} s`);
      if (Number(killed) > 0) return 'killed by the kernel’s OOM killer, according to its control group';
      throw new Error('it exited, but its control group did not record an OOM kill');
    },
  };
}
