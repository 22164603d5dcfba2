import type { Node } from '../../harness/runtime.ts';
import { scenario } from '../shared/scenario.ts';
import { shiftMajorities, SHIFTS_MS } from '../shared/shifts.ts';
import { inLargeClusters } from '../shared/swarm-weights.ts';

/**
 * Like `shifting-majorities`, except that members also leave and rejoin the cluster. Each time a majority has been
 * chosen, a random node is asked to remove another node. The nodes outside the majority miss several membership
 * changes, and may take part in an election while their member lists are still outdated.
 */
export default scenario({
  name: 'shifting-members',
  about: 'removes and adds members while a series of bare majorities serve in turn',
  needs: ['cut', 'shape', 'kill'],
  swarmWeight: inLargeClusters,
  needsFeatures: ['membership'],
  pacedByElections: true,
  continuous: true,
  durationMs: SHIFTS_MS,
  minHealthyNodes: 3,
  async run(cluster) {
    const { random, nodes } = cluster;
    // Exempt a random node from removal, so that the cluster always has a member. Real nodes keep two, because a product
    // may lose its majority for good if a fault interrupts the change from two members to one.
    const removable = random.shuffle(nodes).slice(cluster.isSimulated ? 1 : 2);
    const removed = new Set<Node>();
    const remove = (at: Node | undefined): void => {
      const [leaving] = random.shuffle(removable.filter((node) => !removed.has(node)));
      if (leaving === undefined || at === undefined) return;
      removed.add(leaving);
      void cluster.removeMember(leaving, at);
    };
    return shiftMajorities(cluster, {
      alternates: 0.6,
      withoutLeader: 0.4,
      stays: 0.4,
      crashes: 0.3,
      // Do not use pauses, because the process of a removed node may exit, and then it cannot be paused.
      absences: ['cut', 'held'],
      complete: 0.7,
      writes: 0.85,
      onTurn({ running, reserve }) {
        for (const node of running.filter((one) => removed.has(one) && random.fraction() < 0.6)) {
          const as = random.pick(['voter', 'learner'] as const);
          if (as === 'voter') removed.delete(node);
          reserve(node, cluster.returnMember(node, as));
        }
        remove(random.shuffle(running)[0]);
      },
    });
  },
});
