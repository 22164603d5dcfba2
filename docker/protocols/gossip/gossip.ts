import {
  NotApplied,
  Unreachable,
  type Host,
  type Key,
  type ProtocolNode,
  type Protocol,
  withRules,
} from 'labrys/kit';
import { isBug, type Bug } from './bugs.ts';
import type { Digest, GossipMessages, GossipOperations, Update } from './messages.ts';
import { Rumours } from './rumours.ts';
import { UpdateLog } from './update-log.ts';
import { gossipRules } from './rules.ts';

/** The duration of a gossip round, in which each node contacts one random peer. */
export const ROUND_MS = 100;
const CALL_MS = 500;

interface GossipOptions {
  readonly antiEntropy: boolean;
  readonly rumourMongering: boolean;
  readonly push: boolean;
  readonly pull: boolean;
  /** When a peer already knows a rumor, the node stops spreading that rumor with probability 1/k. */
  readonly k: number;
}

/**
 * Implements two algorithms from “Epidemic Algorithms for Replicated Database Maintenance” (Demers et al. 1987): rumor
 * mongering, and anti-entropy with digests, which can push updates, pull them or do both.
 */
const gossip: Protocol<GossipMessages, GossipOperations> = ({ bug, options }) => {
  if (bug !== undefined && !isBug(bug)) throw new Error(`gossip has no bug ${bug}`);
  const { spread = 'both', direction = 'push-pull', k = '2' } = options;
  if (!(Number(k) >= 1)) throw new Error(`k should be a number of at least 1, but is ${k}`);
  const gossipOptions: GossipOptions = {
    antiEntropy: spread !== 'rumours',
    rumourMongering: spread !== 'anti-entropy',
    push: direction !== 'pull',
    pull: direction !== 'push',
    k: Number(k),
  };
  return (host) => makeNode(host, gossipOptions, bug);
};
export default withRules(gossip, gossipRules);

function makeNode(
  host: Host<GossipMessages>,
  { antiEntropy, rumourMongering, push, pull, k }: GossipOptions,
  bug: Bug | undefined,
): ProtocolNode<GossipMessages, GossipOperations> {
  const { id, peers, clock, disk, random } = host;
  const log = new UpdateLog(host, bug);
  const rumours = new Rumours(k, () => random.fraction());
  let number = bug === 'restarts-numbers' ? 0 : log.highest(id);
  const call = bug === 'gives-up-peers' ? givingUp(host.call) : host.call;

  /**
   * For each peer, a summary of the updates that this node has sent to it. Only the seeded bug `assumes-delivery` uses
   * this map.
   */
  const sent = new Map<string, Digest>();
  /**
   * Returns a peer's digest, which summarizes the updates that the peer has. Only the digest that the peer has just
   * reported can be trusted, because the peer may have lost updates in a crash. The seeded bug `remembers-digests`
   * instead keeps the highest counts that the peer has ever reported.
   */
  const digestOf = (peer: string, digest: Digest): Digest => {
    if (bug !== 'remembers-digests') return digest;
    const highest = { ...disk.get<Digest>(peer) };
    for (const [origin, upTo] of Object.entries(digest))
      highest[origin] = Math.max(highest[origin] ?? 0, upTo);
    disk.set(peer, highest);
    return highest;
  };
  const randomPeer = (): string => peers[random.below(peers.length)] as string;
  /** Stores the updates, and returns for each one whether it was new. */
  const receive = (updates: readonly Update[]): boolean[] => updates.map((update) => log.receive(update));

  const resolveDifference = async (): Promise<void> => {
    const peer = randomPeer();
    if (bug === 'assumes-delivery') {
      const unsent = log.missingFrom(sent.get(peer) ?? {});
      sent.set(peer, log.digest());
      return call(peer, 'push', unsent, CALL_MS);
    }
    const { digest, lacks } = await call(peer, 'compare', { digest: log.digest(), wants: pull }, CALL_MS);
    receive(lacks);
    const missing = push ? log.missingFrom(digestOf(peer, digest)) : [];
    if (missing.length > 0) await call(peer, 'push', missing, CALL_MS);
  };
  const spreadRumours = async (): Promise<void> => {
    const hot = rumours.hot();
    if (hot.length === 0) return;
    const wereNew = await call(randomPeer(), 'rumours', hot, CALL_MS);
    hot.forEach((rumour, i) => rumours.onFeedback(rumour, wereNew[i] === true));
  };
  /** Runs `action` once per round. Errors are ignored, because the next round chooses another peer. */
  const everyRound = (action: () => Promise<void>): void => {
    action().catch(() => {});
    clock.after(ROUND_MS, () => everyRound(action));
  };

  return {
    start() {
      host.report({ role: 'peer' });
      if (peers.length === 0) return;
      // Start after a random delay, so that the rounds of different nodes do not coincide.
      if (antiEntropy) clock.after(ROUND_MS * random.fraction(), () => everyRound(resolveDifference));
      if (rumourMongering) clock.after(ROUND_MS * random.fraction(), () => everyRound(spreadRumours));
    },
    peer: {
      compare: ({ digest, wants }, from) => {
        const lacks = wants ? log.missingFrom(digestOf(from, digest)) : [];
        return { digest: log.digest(), lacks };
      },
      push: (updates) => void receive(updates),
      rumours: (updates) => {
        const wereNew = receive(updates);
        if (rumourMongering) updates.forEach((update, i) => wereNew[i] === true && rumours.add(update));
        return wereNew;
      },
    },
    client: {
      async broadcast(value: number, topic: Key) {
        if (typeof value !== 'number') throw new NotApplied('broadcast takes a number');
        const update: Update = { origin: id, number: ++number, topic, value };
        log.append(update);
        // The update must be durable before it spreads. Otherwise, this node could assign the same sequence number to a
        // different update after a crash.
        if (bug !== 'ack-before-sync') await disk.sync();
        host.decided(`update ${update.number} of ${id}`, [topic, value]);
        log.publish(update);
        if (rumourMongering) rumours.add(update);
      },
      async read(_, topic) {
        const values = log.values(topic).slice();
        await disk.sync();
        return values;
      },
    },
  };
}

/**
 * Implements the seeded bug `gives-up-peers`: once a call to a peer has failed, all later calls to that peer also fail.
 */
function givingUp(call: Host<GossipMessages>['call']): typeof call {
  const givenUp = new Set<string>();
  return async (peer, ...message) => {
    if (givenUp.has(peer)) throw new Unreachable(`gave up on ${peer}`);
    return call(peer, ...message).catch((error: unknown) => {
      givenUp.add(peer);
      throw error;
    });
  };
}
