import type { Node } from 'labrys';
import { linksTo, scenario } from 'labrys/nemesis';

/**
 * Reproduces etcd-io/etcd#20418: linearizable reads that return stale data after pauses. Use it to see
 * whether a version of etcd has this bug.
 *
 * A leader answers a read after a majority has confirmed its leadership, in answer to a heartbeat that
 * carries the read's number. A follower that forwards a read and gets no answer within 500 ms forwards it
 * again under the *same* number. So:
 *
 * ```
 *   1  Read A, forwarded by F, is in the leader's socket. From now on, messages from F are held back: its answers to
 *      heartbeats that carry A, and after 500 ms read A again, with more answers.
 *   2  G resumes and confirms the leadership: A is answered. The leader is paused. F and G elect another leader, which
 *      acknowledges writes.
 *   3  The leader resumes and gets a read B. Then the messages from F arrive: A is queued again, behind B. The old answers
 *      to A's number count for it, and confirming A also confirms B, which is before it in the queue.
 * ```
 */
export default scenario({
  name: 'etcd-20418',
  about: 'reproduces the stale linearizable reads of etcd-io/etcd#20418',
  needs: ['pause', 'cut', 'shape'],
  needsFeatures: ['leaders'],
  durationMs: 5000,
  minHealthyNodes: 3,
  async run(cluster) {
    const old = await cluster.leader();
    const [f, g] = cluster.random.shuffle(cluster.nodes.filter((node) => node !== old)) as [Node, Node];

    const resumeClients = cluster.clients.pause([old, g]);
    await cluster.sleep(30);
    await cluster.pause(g, old);
    await cluster.sleep(100);
    const release = await cluster.hold(linksTo(old, [f]));
    await cluster.resume(old);
    await cluster.sleep(740);
    await cluster.resume(g);
    await cluster.sleep(30);

    await cluster.pause(old);
    const heal = await cluster.hold(linksTo(old, [g]));
    await cluster.leader([f, g]);
    await cluster.writes(20);

    resumeClients();
    await cluster.sleep(40);
    await cluster.resume(old);
    await cluster.sleep(40);
    await release();
    await cluster.sleep(300);
    await heal();
    await cluster.sleep(500);
  },
});
