import type { ClusterMember, Member, Membership, MembershipContext, Node } from 'labrys';
import { filesOf } from './config.ts';
import { commandOnce, helloOf } from './connection.ts';
import { isVersion42 } from './versions.ts';

/**
 * The timeout for a membership change. MongoDB delays a change until a majority of the members has received the
 * previous configuration.
 */
const CHANGE_TIMEOUT_MS = 4_000;
/** The number of possible member ids. Every id is less than this value. */
const IDS = 256;

interface ReplicaSetMember {
  readonly _id: number;
  readonly host: string;
  readonly votes?: number;
  readonly priority?: number;
}

interface ReplicaSetConfig {
  readonly version: number;
  readonly members: readonly ReplicaSetMember[];
}

/**
 * Changes the membership by giving the primary a new configuration, as `rs.add` and `rs.remove` do. A learner is a
 * member without a vote.
 */
export const membership: Membership = {
  async list(at, context) {
    const { members } = await configurationOf(at, context);
    return members.map(({ _id, host, votes }): ClusterMember => ({
      node: context.nodes.find((node) => hostOf(node) === host)?.name ?? host,
      id: String(_id),
      role: votes === 0 ? 'learner' : 'voter',
    }));
  },
  async remove(node, at, context) {
    // MongoDB 4.2 can lose majority-committed writes during a membership change. Later versions delay the change until
    // it is safe.
    if (isVersion42(context.settings))
      throw new Error('MongoDB 4.2 cannot change its members safely under faults');
    const { primary } = await helloOf(at, context);
    // A primary cannot remove itself, so another member must take over first.
    if (primary === hostOf(node)) await commandOnce(at, { replSetStepUp: 1 }, context, CHANGE_TIMEOUT_MS);
    await change(at, context, (members) => members.filter(({ host }) => host !== hostOf(node)));
  },
  async add(node, at, context, as) {
    const host = hostOf(node);
    // Remove any existing entry for this node. The node is about to start with an empty database, whereas the old entry
    // represents a member that may have acknowledged writes.
    const { version, members } = await change(at, context, (all) => all.filter((one) => one.host !== host));
    const used = new Set(members.map(({ _id }) => _id));
    let _id = version % IDS;
    while (used.has(_id)) _id = (_id + 1) % IDS;
    await change(at, context, (all) => [...all, { _id, host, ...votesOf(as === 'voter') }]);
    await node.wipe?.();
    await node.write?.(filesOf(true));
  },
  async promote(node, at, context) {
    await change(at, context, (all) =>
      all.map((one) => (one.host === hostOf(node) ? { ...one, ...votesOf(true) } : one)),
    );
  },
};

const votesOf = (isVoter: boolean) => ({ votes: Number(isVoter), priority: Number(isVoter) });

async function configurationOf(at: Node, context: MembershipContext): Promise<ReplicaSetConfig> {
  return (await commandOnce(at, { replSetGetConfig: 1 }, context))['config'] as ReplicaSetConfig;
}

/** Applies `edit` to the list of members. Returns the new configuration, or the current one if nothing changed. */
async function change(
  at: Node,
  context: MembershipContext,
  edit: (members: readonly ReplicaSetMember[]) => readonly ReplicaSetMember[],
): Promise<ReplicaSetConfig> {
  const current = await configurationOf(at, context);
  const members = edit(current.members);
  if (JSON.stringify(members) === JSON.stringify(current.members)) return current;
  const next = { ...current, members, version: current.version + 1 };
  await commandOnce(at, { replSetReconfig: next, maxTimeMS: CHANGE_TIMEOUT_MS }, context, CHANGE_TIMEOUT_MS);
  return next;
}

const hostOf = (node: Node): string => memberOf(node).address('client');

function memberOf(node: Node): Member {
  if (node.member === undefined) throw new Error(`this runtime does not provide the address of ${node.name}`);
  return node.member;
}
