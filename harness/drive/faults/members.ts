import type { FaultContext, Members } from '../../fault.ts';
import type { Node } from '../../runtime.ts';
import type { ClusterMember, MembershipContext, MemberRole } from '../../system.ts';
import { untilReady, type Readiness } from '../start/ready.ts';
import { messageOf, withTimeout } from '../timeout.ts';

/** The timeout for a membership change, which completes only after a majority has agreed to it. */
const changeTimeoutMs = 5000;
const retryMs = 200;
/**
 * How long to keep retrying a membership change. Systems reject changes while the state of a member is uncertain. For
 * example, etcd rejects them for five seconds after a member has been unreachable.
 */
const joinTimeoutMs = 60_000;
/** Once this many requests have been retried in vain, further ones get only this long, until a node has joined again. */
const STUCK = { requests: 2, timeoutMs: 5000 };
const readyTimeoutMs = 5000;
/** How long the nodes may take to agree on their members at the end of a run. */
const agreeTimeoutMs = 30_000;
/** How long a node that has joined may be missing from the lists before it is added again. */
const listedTimeoutMs = 5000;
/** While a node is joining, the members that have exited are restarted this often. */
const restartMs = 2000;

/** The members of the cluster during one run. Only a node whose membership a fault has asked to change is ever replaced. */
export interface RunMembers extends Members {
  /** Makes those nodes voters again, in case a request has taken effect late. The other nodes must be running. */
  restore(note: FaultContext['note']): Promise<void>;
  /**
   * Returns a clause about a node that does not list every node as a voter, or whose voters differ from those of
   * another node. Returns undefined if there is none. Nodes that do not respond are ignored. If `waits` is true, the nodes get some time to agree.
   */
  disagreement(waits: boolean): Promise<string | undefined>;
  /** Returns whether a request may have taken a node's vote, so that the node need not become ready after a restart. */
  mayLackVote(node: Node): boolean;
}

/** What the driver does while the members change. */
export interface MemberEvents {
  /** Called once for each requested change that another member's list has confirmed. */
  onChange(what: string, node: string): void;
  /** Called before a node starts without its data. */
  onErased(node: string): void;
  /** Called repeatedly for each member while a node is joining, because that may need a majority of them. */
  needsRunning(node: Node): void;
}

/**
 * What is known about a node's membership. A `leaving` node's removal was requested, but may have been refused. A
 * `joining` node may have lost its data, and is not known to be a member yet.
 */
type Standing = MemberRole | 'leaving' | 'removed' | 'joining';

/** The arguments of {@link Members.join}. */
interface Joining {
  readonly node: Node;
  readonly as: MemberRole;
  readonly note?: FaultContext['note'] | undefined;
  readonly first?: Node | undefined;
  readonly onAccepted?: (() => void) | undefined;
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
  events?: MemberEvents,
): RunMembers | undefined {
  const { system, settings, time } = readiness;
  const { membership } = system;
  if (membership === undefined || nodes.some(({ restartedBy }) => restartedBy !== undefined))
    return undefined;
  const { erasesItself } = readiness.traits;
  const add = membership.add?.bind(membership);
  const askToJoin = membership.join?.bind(membership);
  const promote = membership.promote?.bind(membership);
  const request = <T>(work: (context: MembershipContext) => Promise<T>): Promise<T> =>
    withTimeout(time, changeTimeoutMs, undefined, (signal) => work({ settings, time, signal, nodes }));
  /** Has an entry for each node that a fault has asked to remove or to add. */
  const standings = new Map<Node, Standing>();
  const standingOf = (node: Node): Standing => standings.get(node) ?? 'voter';
  const mayVote = (node: Node): boolean => ['voter', 'leaving'].includes(standingOf(node));
  /** The nodes for which a removal has failed, and so may still take effect. */
  const doubted = new Set<Node>();
  /** Returns whether a node has rejoined for certain. If it then vanishes from a list, that is the system's doing. */
  const hasRejoined = (node: Node): boolean =>
    !erasesItself && standings.get(node) === 'voter' && !doubted.has(node);
  /** The requested changes that no list has confirmed yet. A role of undefined stands for a removal. */
  const unconfirmed = new Map<Node, MemberRole | undefined>();

  const confirmChanges = (at: Node, listed: readonly ClusterMember[]): void => {
    if (!mayVote(at) || roleIn(listed, at) !== 'voter') return;
    for (const [node, role] of unconfirmed) {
      if (node === at || roleIn(listed, node) !== role) continue;
      unconfirmed.delete(node);
      if (role === undefined) standings.set(node, 'removed');
      const what = role ? `lists ${node.name} as a ${role}` : `no longer lists ${node.name}`;
      events?.onChange(`${at.name} ${what}`, node.name);
    }
  };

  const list: Members['list'] = (at) => {
    const listing = request((context) => membership.list(at, context));
    return erasesItself ? listing : listing.then((listed) => (confirmChanges(at, listed), listed));
  };

  /** Returns the nodes to ask about a node. A former member is of no use, because its list may be outdated. */
  const othersFor = ({ node, first }: Pick<Joining, 'node' | 'first'>): readonly Node[] =>
    othersOf(node, erasesItself ? nodes : nodes.filter(mayVote), first);

  let unanswered = 0;

  /** Tries `work` on each running node in turn until it succeeds. Rejects if it has not succeeded after a minute. */
  const askAnyOf = async <T>(
    some: readonly Node[],
    what: string,
    work: (at: Node) => Promise<T>,
  ): Promise<T> => {
    const isStuck = unanswered >= STUCK.requests;
    const end = time.now() + (isStuck ? STUCK.timeoutMs : joinTimeoutMs) * 1e6;
    for (; ; await time.sleep(retryMs)) {
      interrupted.throwIfAborted();
      let lastError: unknown = new Error('none of them is running');
      for (const at of some) {
        interrupted.throwIfAborted();
        if ((await at.state()) !== 'running') continue;
        try {
          return await work(at);
        } catch (error) {
          lastError = error;
        }
      }
      if (time.now() < end) continue;
      unanswered++;
      const when = isStuck
        ? 'although earlier requests had been retried for a minute'
        : `within ${joinTimeoutMs / 1000} s`;
      const names = some.map(({ name }) => name).join(' ');
      throw new Error(`none of ${names} could ${what} ${when}: ${messageOf(lastError)}`, {
        cause: lastError,
      });
    }
  };

  const viaAnother = <T>(joining: Joining, what: string, work: (at: Node) => Promise<T>): Promise<T> =>
    askAnyOf(othersFor(joining), what, work);

  const accepted = ({ node, as, onAccepted }: Joining): void => {
    unconfirmed.set(node, as);
    onAccepted?.();
  };

  /**
   * Removes a node if any member still lists it. A node that asks to join loses its data before the cluster hears of
   * it, and must not come back as a member that has forgotten its votes and its log.
   */
  const ensureRemoved = (joining: Joining): Promise<void> =>
    viaAnother(joining, `remove ${joining.node.name}`, async (at) => {
      const { node } = joining;
      const others = othersFor(joining).filter((other) => other !== at);
      const lists = await Promise.all([list(at), ...others.map((other) => list(other).catch(() => []))]);
      if (lists.every((listed) => roleIn(listed, node) === undefined)) return;
      await request((context) => membership.remove(node, at, context));
      throw new Error(`${node.name} was still listed`);
    });

  /** Restarts a node once with its data if it exits after it has joined, because even its removal may need its vote. */
  const untilReadyAsVoter = (node: Node): Promise<void> =>
    untilReady(readiness, node, interrupted).catch(async (error: unknown) => {
      if (interrupted.aborted || (await node.state()) !== 'dead') throw error;
      await node.start();
      if ((await roleOnAny(node)) !== undefined) return await untilReady(readiness, node, interrupted);
      // An earlier request to remove the node has arrived late.
      await node.kill();
      throw error;
    });

  /**
   * Adds a node to the cluster and starts it. This is retried if the new node's process exits, which happens if it
   * cannot reach a member or if another node has joined in the meantime.
   */
  const addAndStart = async (joining: Joining): Promise<void> => {
    const { node, as, note } = joining;
    for (const end = time.now() + joinTimeoutMs * 1e6; ; await time.sleep(retryMs)) {
      note?.(`kill ${node.name}, to add it as a new ${as}`, [node.name], {
        actsAs: 'kill',
        replacesMember: true,
      });
      await node.kill();
      if (askToJoin) await ensureRemoved(joining);
      standings.set(node, 'joining');
      unconfirmed.delete(node);
      await (add
        ? viaAnother(joining, `add ${node.name}`, (at) => request((context) => add(node, at, context, as)))
        : wipe(node));
      if (!erasesItself) events?.onErased(node.name);
      if (!askToJoin) accepted(joining);
      await node.start();
      const hasAsked =
        askToJoin &&
        (await viaAnother(joining, `let ${node.name} join`, async (at) => {
          if ((await node.state()) === 'dead') return false;
          // An earlier request may have succeeded without a response.
          if (![as, 'voter'].includes(roleIn(await list(at), node) ?? ''))
            await request((context) => askToJoin(node, at, context, as));
          accepted(joining);
          return true;
        }));
      if (as === 'learner') return;
      try {
        return await (hasAsked ? untilReadyAsVoter(node) : untilReady(readiness, node, interrupted));
      } catch (error) {
        if (time.now() >= end || interrupted.aborted || (await node.state()) !== 'dead') throw error;
      }
    }
  };

  /** Returns a member list in which to look up a node. The other nodes are asked first. */
  const listFor = (node: Node, first?: Node): Promise<readonly ClusterMember[]> =>
    askAnyOf([...othersFor({ node, first }), node], 'list the members', async (at) => {
      const listed = await list(at);
      // A removed node may still list itself as a member. Its own list is therefore trusted only if that list contains no
      // other voter that could be queried instead.
      if (at === node && listed.some((one) => one.role === 'voter' && one.node !== node.name))
        throw new Error(`${node.name} is the only node that responds`);
      if (!erasesItself && at !== node && roleIn(listed, at) === undefined)
        throw new Error(`${at.name} does not list itself`);
      return listed;
    });

  const roleOf = async (node: Node, first?: Node): Promise<MemberRole | undefined> =>
    roleIn(await listFor(node, first), node);

  /**
   * Returns a node's role for a decision that may erase it. If the first member does not list the node but another one
   * does, one of them lags. They get `waitMs` to agree, after which the node counts as listed.
   */
  const roleOnAny = async (
    node: Node,
    first?: Node,
    waitMs = agreeTimeoutMs,
  ): Promise<MemberRole | undefined> => {
    for (const end = time.now() + waitMs * 1e6; ; await time.sleep(retryMs)) {
      const listed = await listFor(node, first);
      const isRemovalAccepted = standingOf(node) === 'removed' && !doubted.has(node);
      if (roleIn(listed, node) !== undefined || erasesItself || isRemovalAccepted)
        return roleIn(listed, node);
      const voters = nodes.filter((at) => roleIn(listed, at) === 'voter');
      const lists = await Promise.all(voters.map((at) => list(at).catch(() => [])));
      const role = roleIn(lists.flat(), node);
      if (role === undefined || time.now() >= end) return role;
    }
  };

  /** Sends the requests that give a node its role, unless it has that role and is ready. */
  const change = async (joining: Joining): Promise<void> => {
    const { node, as, first } = joining;
    const role = await roleOf(node, first);
    if (role === 'learner' && as === 'voter' && promote && (await node.state()) === 'running') {
      const promoteAt = (at: Node) => request((context) => promote(node, at, context));
      // A learner that has exited will never catch up, and a second promotion may be refused.
      const promoteIfNeeded = async (at: Node): Promise<void> => {
        if ((await node.state()) === 'running' && roleIn(await list(at), node) === 'learner')
          await promoteAt(at);
      };
      await viaAnother(joining, `promote ${node.name}`, erasesItself ? promoteAt : promoteIfNeeded);
      if (!erasesItself && (await node.state()) === 'dead') return await addAndStart(joining);
      accepted(joining);
      await untilReady(readiness, node, interrupted);
    } else if (role !== as || !(await isReady(readiness, node))) await addAndStart(joining);
  };

  /** Returns whether a node is still a voter. If so, it must become ready with the data that it has. */
  const staysVoter = async ({ node, first }: Joining): Promise<boolean> => {
    const isListed = async (): Promise<boolean> => (await roleOnAny(node, first)) === 'voter';
    if (!(await isListed())) return false;
    await node.start();
    try {
      await untilReady(readiness, node, interrupted);
      return true;
    } catch (error) {
      if (await isListed()) throw error;
      return false;
    }
  };

  /** Changes a node's role, and waits until a list confirms it. A node whose removal was refused is never erased. */
  const changeAndConfirm = async (joining: Joining): Promise<void> => {
    const { node, as, first } = joining;
    if (mayVote(node) && (await staysVoter(joining))) return void standings.set(node, 'voter');
    // The first list confirms the removal. It may be outdated, so it does not decide whether the node is added.
    if (standingOf(node) === 'removed') await listFor(node, first).then(() => addAndStart(joining));
    else await change(joining);
    const end = time.now() + joinTimeoutMs * 1e6;
    for (let listedAt = time.now(); ; await time.sleep(retryMs / 4, interrupted)) {
      const isOverdue = time.now() >= listedAt + listedTimeoutMs * 1e6;
      const role = await (isOverdue ? roleOnAny(node, first, 0) : roleOf(node, first));
      if (role === as) return void standings.set(node, as);
      if (time.now() >= end)
        throw new Error(
          `${node.name} was added, but was not listed as a ${as} within ${joinTimeoutMs / 1000} s`,
        );
      // An earlier request to remove the node may have arrived late.
      const isLost = role === undefined && isOverdue;
      if (isLost) await addAndStart(joining);
      if (isLost || role !== undefined) listedAt = time.now();
    }
  };

  const join = (joining: Joining): Promise<void> => {
    const { node, as } = joining;
    if (hasRejoined(node)) return Promise.resolve();
    standings.set(node, standingOf(node));
    const restartOthers = (): void => {
      for (const other of othersOf(node, nodes.filter(mayVote))) events?.needsRunning(other);
      timer = time.after(restartMs, restartOthers);
    };
    let timer = time.after(restartMs, restartOthers);
    const joined = (erasesItself ? change : changeAndConfirm)(joining);
    joined.then(
      () => (timer.cancel(), (unanswered = 0), erasesItself && standings.set(node, as)),
      () => timer.cancel(),
    );
    return joined;
  };

  const findDisagreement = async (): Promise<string | undefined> => {
    const lists = await Promise.all(
      nodes.map((at) =>
        list(at).then(
          (listed) => [{ at, listed }],
          () => [],
        ),
      ),
    );
    for (const { at, listed } of lists.flat()) {
      const missing = nodes.find((node) => roleIn(listed, node) !== 'voter');
      if (missing === undefined) continue;
      const although = standings.has(missing) ? 'it was added again' : 'nobody asked to remove it';
      return `${at.name} does not list ${missing.name} as a voter, although ${although}`;
    }
    const [one, ...others] = lists
      .flat()
      .map(({ at, listed }) => ({ name: at.name, voters: votersIn(listed) }));
    const other = others.find(({ voters }) => voters !== one?.voters);
    return (
      one && other && `${one.name} lists the voters ${one.voters}, but ${other.name} lists ${other.voters}`
    );
  };

  return {
    learners: promote !== undefined,
    list,
    remove(node, at) {
      if (standingOf(node) !== 'removed') unconfirmed.set(node, undefined);
      if (standingOf(node) === 'voter') standings.set(node, 'leaving');
      const removal = request((context) => membership.remove(node, at, context));
      removal.then(
        () => standingOf(node) === 'leaving' && standings.set(node, 'removed'),
        () => doubted.add(node),
      );
      return removal;
    },
    join: (node, as, note, first, onAccepted) =>
      join({ node, as, note, first, onAccepted }).catch((error: unknown) => {
        if (!interrupted.aborted) throw error;
      }),
    mayLackVote: (node) => !erasesItself && standingOf(node) !== 'voter',
    async restore(note) {
      for (const node of nodes.filter((one) => standings.has(one) && !hasRejoined(one))) {
        if ((await roleOnAny(node)) === 'voter') {
          standings.set(node, 'voter');
          continue;
        }
        await join({ node, as: 'voter', note });
        note(`${node.name} is a voter again`, [node.name]);
      }
    },
    async disagreement(waits) {
      for (const end = time.now() + (waits ? agreeTimeoutMs * 1e6 : 0); ; await time.sleep(retryMs)) {
        const found = await findDisagreement();
        if (interrupted.aborted) return undefined;
        if (found === undefined || time.now() >= end) return found;
      }
    },
  };
}

const roleIn = (listed: readonly ClusterMember[], { name }: Node): MemberRole | undefined =>
  listed.find(({ node }) => node === name)?.role;

const votersIn = (listed: readonly ClusterMember[]): string =>
  listed
    .flatMap(({ node, id, role }) => (role === 'voter' ? `${node} (ID ${id})` : []))
    .toSorted()
    .join(', ');

const wipe = (node: Node): Promise<void> =>
  node.wipe?.() ??
  Promise.reject(
    new Error(`this runtime cannot wipe ${node.name}, so \`membership.add\` must erase its data`),
  );

const othersOf = (node: Node, nodes: readonly Node[], first?: Node): readonly Node[] =>
  nodes.filter((one) => one !== node).toSorted((a, b) => Number(b === first) - Number(a === first));

async function isReady({ system, settings, time }: Readiness, node: Node): Promise<boolean> {
  if ((await node.state()) !== 'running') return false;
  return withTimeout(time, readyTimeoutMs, undefined, (signal) =>
    system.ready(node, { settings, time, signal }),
  ).then(
    () => true,
    () => false,
  );
}
