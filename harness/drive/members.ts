import type { FaultContext, Members } from '../fault.ts';
import type { Node } from '../runtime.ts';
import type { MembershipContext, MemberRole } from '../system.ts';
import type { Time } from '../time.ts';
import { untilReady, type Readiness } from './ready.ts';
import { messageOf, withTimeout } from './timeout.ts';

/** The timeout for a membership change, which completes only after a majority has agreed to it. */
const changeTimeoutMs = 5000;
const retryMs = 200;
/**
 * How long to keep retrying a membership change. Systems reject changes while the state of a member is uncertain. For
 * example, etcd rejects them for five seconds after a member has been unreachable.
 */
const joinTimeoutMs = 60_000;
const readyTimeoutMs = 5000;
const never = new AbortController().signal;

/**
 * Returns an object for listing and changing the cluster's members, with a timeout on every request. Returns undefined
 * if the system does not support membership changes, or if its nodes existed before the run, because only the operator
 * of such a cluster should change its members.
 */
export function membersOf(readiness: Readiness, nodes: readonly Node[]): Members | undefined {
  const { system, settings, time } = readiness;
  const { membership } = system;
  if (membership === undefined || nodes.some(({ restartedBy }) => restartedBy !== undefined))
    return undefined;
  const request = <T>(work: (context: MembershipContext) => Promise<T>): Promise<T> =>
    withTimeout(time, changeTimeoutMs, undefined, (signal) => work({ settings, time, signal, nodes }));

  const viaAnother = <T>(
    node: Node,
    first: Node | undefined,
    what: string,
    work: (at: Node) => Promise<T>,
  ): Promise<T> => askAnyOf(time, othersOf(node, nodes, first), what, work);

  /**
   * Adds a node to the cluster and starts it. This is retried if the new node's process exits, which happens if it
   * cannot reach a member or if another node has joined in the meantime.
   */
  const addAndStart = async (
    node: Node,
    as: MemberRole,
    note?: FaultContext['note'],
    first?: Node,
  ): Promise<void> => {
    for (const end = time.now() + joinTimeoutMs * 1e6; ; await time.sleep(retryMs)) {
      note?.(`kill ${node.name}, to add it as a new ${as}`, [node.name], {
        actsAs: 'kill',
        replacesMember: true,
      });
      await node.kill();
      await viaAnother(node, first, `add ${node.name}`, (at) =>
        request((context) => membership.add(node, at, context, as)),
      );
      await node.start();
      if (as === 'learner') return;
      try {
        return await untilReady(readiness, node, never);
      } catch (error) {
        if (time.now() >= end || (await node.state()) !== 'dead') throw error;
      }
    }
  };

  const members: Members = {
    learners: membership.promote !== undefined,
    list: (at) => request((context) => membership.list(at, context)),
    remove: (node, at) => request((context) => membership.remove(node, at, context)),
    async join(node, as, note, first) {
      const member = await memberOn(node, othersOf(node, nodes, first), members, time);
      const { promote } = membership;
      if (member?.role === 'learner' && as === 'voter' && promote && (await node.state()) === 'running') {
        await viaAnother(node, first, `promote ${node.name}`, (at) =>
          request((context) => promote.call(membership, node, at, context)),
        );
        await untilReady(readiness, node, never);
      } else if (member?.role !== as || !(await isReady(readiness, node)))
        await addAndStart(node, as, note, first);
    },
  };
  return members;
}

/** Makes every node a voting member again after the faults have ended. */
export async function restoreMembers(
  readiness: Readiness,
  nodes: readonly Node[],
  log: (line: Readonly<Record<string, unknown>>) => void,
  note: FaultContext['note'],
): Promise<void> {
  const members = membersOf(readiness, nodes);
  if (members === undefined || nodes.length < 2) return;
  for (const node of nodes) {
    const member = await memberOn(node, othersOf(node, nodes), members, readiness.time);
    if (member?.role === 'voter') continue;
    log({
      node: node.name,
      message: `is ${member ? 'a learner' : 'not a member'} after all faults were healed`,
    });
    await members.join(node, 'voter', note);
    note(`${node.name} is a voter again`, [node.name]);
  }
}

const othersOf = (node: Node, nodes: readonly Node[], first?: Node): readonly Node[] =>
  nodes.filter((one) => one !== node).toSorted((a, b) => Number(b === first) - Number(a === first));

/**
 * Looks up `node` in the cluster's member list, and returns its entry. The `others` are queried first, and `node`
 * itself last.
 */
const memberOn = (node: Node, others: readonly Node[], members: Members, time: Time) =>
  askAnyOf(time, [...others, node], 'list the members', async (at) => {
    const listed = await members.list(at);
    // A removed node may still list itself as a member. Its own list is therefore trusted only if that list contains no
    // other voter that could be queried instead.
    if (at === node && listed.some((one) => one.role === 'voter' && one.node !== node.name))
      throw new Error(`${node.name} is the only node that responds`);
    return listed.find((one) => one.node === node.name);
  });

/** Tries `work` on each running node in turn until it succeeds. Rejects if it has not succeeded after a minute. */
async function askAnyOf<T>(
  time: Time,
  nodes: readonly Node[],
  what: string,
  work: (at: Node) => Promise<T>,
): Promise<T> {
  for (const end = time.now() + joinTimeoutMs * 1e6; ; await time.sleep(retryMs)) {
    let lastError: unknown = new Error('none of them is running');
    for (const at of nodes) {
      if ((await at.state()) !== 'running') continue;
      try {
        return await work(at);
      } catch (error) {
        lastError = error;
      }
    }
    if (time.now() >= end)
      throw new Error(
        `none of ${nodes.map(({ name }) => name).join(' ')} could ${what} within ${joinTimeoutMs / 1000} s: ${messageOf(lastError)}`,
        { cause: lastError },
      );
  }
}

async function isReady({ system, settings, time }: Readiness, node: Node): Promise<boolean> {
  if ((await node.state()) !== 'running') return false;
  return withTimeout(time, readyTimeoutMs, undefined, (signal) =>
    system.ready(node, { settings, time, signal }),
  ).then(
    () => true,
    () => false,
  );
}
