import { majorityOf } from '../../harness/quorum.ts';
import { logUniform } from '../../harness/random.ts';
import type { Node } from '../../harness/runtime.ts';
import { scenario, type ScenarioCluster } from '../shared/scenario.ts';

const DURATION_MS = 12_200;
/** How long the other nodes may take to notice a crash. */
const RECOVERY_MS = 2000;
/**
 * When the scenario crashes a node, the node's last messages are lost. This is the range for how long before the crash
 * the loss begins, in ms. That time is shorter than the longest network latency, so the loss does not trigger any
 * timeouts.
 */
const LAST_MESSAGES_MS = [15, 60] as const;

/**
 * Crashes a node while many operations are in progress. The next node crashes at an unusual write, which is usually a
 * step of the recovery.
 *
 * ```
 *   n1  ── tells only n2 ─╳
 *   n2  ──────────────────── takes over, decides ─╳
 *   n3  ──────────────────────────────────────────── takes over
 * ```
 *
 * The nodes stay down until the others have given up on them. They then return in the order in which they crashed, so
 * the node with the oldest state comes back first.
 */
export default scenario({
  name: 'cascade',
  about: 'kills a node under heavy load, then kills the nodes that take over its work',
  needs: ['kill'],
  pacedByElections: true,
  continuous: true,
  durationMs: DURATION_MS,
  minHealthyNodes: 3,
  async run(cluster) {
    const end = cluster.time.now() + (DURATION_MS - RECOVERY_MS) * 1e6;
    while (cluster.time.now() < end) await cascade(cluster);
  },
});

async function cascade(cluster: ScenarioCluster): Promise<void> {
  const { random, nodes, clients, keepsMajority } = cluster;
  const happens = (share: number): boolean => random.fraction() < share;
  // The clients are paused for most of a round, so these waits are stretched only as far as two elections require.
  const recoveryMs = Math.max(RECOVERY_MS / cluster.pace, cluster.pace > 1 ? cluster.successorMs / 2 : 0);
  await cluster.sleep(100);
  const slowDown = clients.fullSpeed();
  await cluster.sleep(logUniform(2, 40, random));
  slowDown();
  let next = await cluster.next('any', 10, 'write');
  const resumeClients = clients.pause(nodes);
  const down: Node[] = [];
  /**
   * Restarts run in the background, because a node may need the others in order to become ready. A node that fails to
   * start is retried when the scenario ends.
   */
  const starting = new Map<Node, Promise<unknown>>();
  const start = (node: Node): void =>
    void starting.set(
      node,
      Promise.allSettled([cluster.restart(node)]).then(() => starting.delete(node)),
    );
  await using _ = {
    async [Symbol.asyncDispose]() {
      down.forEach(start);
      await Promise.all(starting.values());
    },
  };
  const crashes = keepsMajority ? nodes.length - majorityOf(nodes.length) : random.pick([2, 2, 3]);
  for (let left = crashes; left > 0; left--) {
    const up = nodes.filter((node) => !down.includes(node) && !starting.has(node));
    const victim = next && up.includes(next) ? next : random.pick(up);
    const reached = down.length === 0 && happens(0.6) ? 1 : 0;
    const peers = random
      .shuffle(up)
      .filter((node) => node !== victim)
      .slice(reached);
    await cluster.killWhileSending(victim, peers, logUniform(...LAST_MESSAGES_MS, random));
    down.push(victim);
    if (down.length > 1 && happens(0.4)) start(down.shift() as Node);
    // Sometimes wait a little before the next crash. Nodes react to a crash twice, first when their connections break
    // and later when timeouts expire, and waiting skips the first reaction.
    if (left > 1 && happens(0.4)) await cluster.sleep(200);
    if (left > 1) next = await cluster.next('unusual', recoveryMs, 'write');
  }
  await cluster.sleep(logUniform(recoveryMs / 5, recoveryMs, random));
  while (down.length > 0) {
    start(down.shift() as Node);
    await cluster.sleep(logUniform(30, 500, random));
  }
  resumeClients();
}
