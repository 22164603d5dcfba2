import type { Member, Membership, MembershipContext, Node, ClusterMember } from 'labrys';
import { requestOnce } from './api.ts';
import { CONFIG, configOf, peerUrl } from './config.ts';

/**
 * An entry in etcd's list of members. `name` is empty until the member has started for the first time, and `isLearner`
 * is absent for voters.
 */
interface EtcdMember {
  readonly ID: string;
  readonly name?: string;
  readonly peerURLs: readonly string[];
  readonly isLearner?: boolean;
}

/**
 * The timeout for a membership change. A change is a log entry, so it needs a majority and may have to wait for an
 * election.
 */
const CHANGE_TIMEOUT_MS = 4000;

/** Changes the cluster's membership with the same requests that `etcdctl member` sends. */
export const membership: Membership = {
  async list(at, context) {
    return (await listMembers(at, context)).map((one): ClusterMember => {
      const node = context.nodes.find((node) => isOnNode(one, node));
      return {
        node: node?.name ?? one.name ?? one.ID,
        id: one.ID,
        role: one.isLearner === true ? 'learner' : 'voter',
      };
    });
  },
  async remove(node, at, context) {
    const member = await findMember(node, at, context);
    if (member) await requestOnce(at, context, 'cluster/member/remove', { ID: member.ID }, CHANGE_TIMEOUT_MS);
  },
  async add(node, at, context, as) {
    const self = memberOf(node);
    const earlier = await findMember(node, at, context);
    const learner = as === 'learner';
    // etcd may already list a member for this node. If that entry has no name, no running node has ever used it, so it
    // can be reused. An entry with a name refers to the node's previous membership, with its old data, and must be
    // replaced.
    const unused = earlier && !earlier.name && (earlier.isLearner ?? false) === learner;
    if (earlier && !unused)
      await requestOnce(at, context, 'cluster/member/remove', { ID: earlier.ID }, CHANGE_TIMEOUT_MS);
    const added = { peerURLs: [peerUrl(self)], isLearner: learner };
    if (!unused) await requestOnce(at, context, 'cluster/member/add', added, CHANGE_TIMEOUT_MS);
    const cluster = (await listMembers(at, context))
      .map((one) => `${nameOf(one, context) ?? one.ID}=${one.peerURLs[0]}`)
      .join();
    // Every attempt to add a node needs an empty data directory, because a failed attempt can leave the wrong member ID on
    // disk. A new member asks an arbitrary peer for the member list. If that peer has not applied the membership change
    // yet, the new member stores its predecessor's ID, and the cluster rejects it permanently.
    await node.wipe?.();
    await node.write?.({
      [CONFIG]: configOf(self, cluster, { state: 'existing', options: context.settings.options }),
    });
  },
  async promote(node, at, context) {
    const member = await findMember(node, at, context);
    if (member?.isLearner)
      await requestOnce(at, context, 'cluster/member/promote', { ID: member.ID }, CHANGE_TIMEOUT_MS);
  },
};

async function listMembers(at: Node, context: MembershipContext): Promise<readonly EtcdMember[]> {
  return (await requestOnce<{ members: readonly EtcdMember[] }>(at, context, 'cluster/member/list', {}))
    .members;
}

async function findMember(node: Node, at: Node, context: MembershipContext): Promise<EtcdMember | undefined> {
  return (await listMembers(at, context)).find((one) => isOnNode(one, node));
}

const isOnNode = ({ peerURLs }: EtcdMember, node: Node): boolean =>
  peerURLs.includes(peerUrl(memberOf(node)));

/**
 * Returns the name of the node on which a member runs. This also works for members that have not started yet and
 * therefore have no name in etcd's list.
 */
const nameOf = (one: EtcdMember, { nodes }: MembershipContext): string | undefined =>
  nodes.find((node) => isOnNode(one, node))?.name;

function memberOf(node: Node): Member {
  if (node.member === undefined) throw new Error(`this runtime does not provide the address of ${node.name}`);
  return node.member;
}
