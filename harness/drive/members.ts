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
/** How long the nodes may take to agree on their members at the end of a run. */
const agreeTimeoutMs = 30_000;

/** The members of the cluster during one run. Only a node whose membership a fault has asked to change is ever replaced. */
export interface RunMembers extends Members {
  /** Makes those nodes voters again, in case a request has taken effect late. The other nodes must be running. */
  restore(note: FaultContext['note']): Promise<void>;
  /**
   * Returns a clause about a node that does not list every node as a voter, or undefined if there is none. Nodes that do not
   * respond are ignored. If `waits` is true, the nodes get some time to agree.
   */
  disagreement(waits: boolean): Promise<string | undefined>;
}

/**
 * Returns an object for listing and changing the cluster's members, with a timeout on every request. Returns undefined
 * if the system does not support membership changes, or if its nodes existed before the run, because only the operator
 * of such a cluster should change its members.
 *
 * @param interrupted ends all retries, because nothing needs to be healed after the run has been interrupted
 */
export function membersOf(
  readiness: Readiness,
  nodes: readonly Node[],
  interrupted: AbortSignal = new AbortController().signal,
): RunMembers | undefined {
  const { system, settings, time } = readiness;
  const { membership } = system;
  if (membership === undefined || nodes.some(({ restartedBy }) => restartedBy !== undefined))
    return undefined;
  const request = <T>(work: (context: MembershipContext) => Promise<T>): Promise<T> =>
    withTimeout(time, changeTimeoutMs, undefined, (signal) => work({ settings, time, signal, nodes }));
  const list: Members['list'] = (at) => request((context) => membership.list(at, context));
  /** The nodes that a fault has asked to remove or to add. */
  const changed = new Set<string>();

  const viaAnother = <T>(
    node: Node,
    first: Node | undefined,
    what: string,
    work: (at: Node) => Promise<T>,
  ): Promise<T> => askAnyOf(time, interrupted, othersOf(node, nodes, first), what, work);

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
        return await untilReady(readiness, node, interrupted);
      } catch (error) {
        if (time.now() >= end || interrupted.aborted || (await node.state()) !== 'dead') throw error;
      }
    }
  };

  /** Looks up a node in the cluster's member list. The other nodes are asked first. */
  const memberOn = (node: Node, first?: Node) =>
    askAnyOf(time, interrupted, [...othersOf(node, nodes, first), node], 'list the members', async (at) => {
      const listed = await list(at);
      // A removed node may still list itself as a member. Its own list is therefore trusted only if that list contains no
      // other voter that could be queried instead.
      if (at === node && listed.some((one) => one.role === 'voter' && one.node !== node.name))
        throw new Error(`${node.name} is the only node that responds`);
      return listed.find((one) => one.node === node.name);
    });

  const join: Members['join'] = async (node, as, note, first) => {
    changed.add(node.name);
    const member = await memberOn(node, first);
    const { promote } = membership;
    if (member?.role === 'learner' && as === 'voter' && promote && (await node.state()) === 'running') {
      await viaAnother(node, first, `promote ${node.name}`, (at) =>
        request((context) => promote.call(membership, node, at, context)),
      );
      await untilReady(readiness, node, interrupted);
    } else if (member?.role !== as || !(await isReady(readiness, node)))
      await addAndStart(node, as, note, first);
  };

  const disagreementAt = async (at: Node): Promise<string | undefined> => {
    const listed = await list(at).catch(() => undefined);
    const voters = new Set(listed?.flatMap(({ node, role }) => (role === 'voter' ? node : [])));
    const missing = listed && nodes.find(({ name }) => !voters.has(name))?.name;
    if (missing === undefined) return undefined;
    const although = changed.has(missing) ? 'it was added again' : 'nobody asked to remove it';
    return `${at.name} does not list ${missing} as a voter, although ${although}`;
  };

  return {
    learners: membership.promote !== undefined,
    list,
    remove: (node, at) => (
      changed.add(node.name),
      request((context) => membership.remove(node, at, context))
    ),
    join: (...given) =>
      join(...given).catch((error: unknown) => {
        if (!interrupted.aborted) throw error;
      }),
    async restore(note) {
      for (const node of nodes.filter(({ name }) => changed.has(name))) {
        if ((await memberOn(node))?.role === 'voter') continue;
        await join(node, 'voter', note);
        note(`${node.name} is a voter again`, [node.name]);
      }
    },
    async disagreement(waits) {
      for (const end = time.now() + (waits ? agreeTimeoutMs * 1e6 : 0); ; await time.sleep(retryMs)) {
        const found = (await Promise.all(nodes.map(disagreementAt))).find((one) => one !== undefined);
        if (interrupted.aborted) return undefined;
        if (found === undefined || time.now() >= end) return found;
      }
    },
  };
}

const othersOf = (node: Node, nodes: readonly Node[], first?: Node): readonly Node[] =>
  nodes.filter((one) => one !== node).toSorted((a, b) => Number(b === first) - Number(a === first));

/** Tries `work` on each running node in turn until it succeeds. Rejects if it has not succeeded after a minute. */
async function askAnyOf<T>(
  time: Time,
  interrupted: AbortSignal,
  nodes: readonly Node[],
  what: string,
  work: (at: Node) => Promise<T>,
): Promise<T> {
  for (const end = time.now() + joinTimeoutMs * 1e6; ; await time.sleep(retryMs)) {
    let lastError: unknown = new Error('none of them is running');
    for (const at of nodes) {
      interrupted.throwIfAborted();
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
