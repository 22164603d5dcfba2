import type { Node } from '../../harness/runtime.ts';
import { scenario } from '../shared/scenario.ts';
import { shiftMajorities, SHIFTS_MS } from '../shared/shifts.ts';

/**
 * As `shifting-majorities`, while members leave and return. In each turn, a random node is asked to remove another one. It may be a
 * leader that has no majority any more. Nodes outside the majority miss several changes, and meet an election before they learn of them.
 */
export default scenario({
  name: 'shifting-members',
  about: 'removes and adds members, while one bare majority after the other serves',
  needs: ['cut', 'shape', 'kill'],
  needsFeatures: ['membership'],
  forSimulation: true,
  continuous: true,
  durationMs: SHIFTS_MS,
  minHealthyNodes: 3,
  run(cluster) {
    const { random, nodes } = cluster;
    // One node always remains.
    const removable = random.shuffle(nodes).slice(1);
    const removed = new Set<Node>();
    return shiftMajorities(cluster, {
      // The process of a removed node may end, and cannot be paused then.
      absences: ['cut', 'held'],
      alternates: 0.4,
      complete: 0.7,
      stays: 0.5,
      crashes: 0.3,
      writes: 0.85,
      onTurn({ running, reserve }) {
        const [leaving] = random.shuffle(removable.filter((node) => !removed.has(node)));
        for (const node of running.filter((one) => removed.has(one) && random.fraction() < 0.6)) {
          const as = random.pick(['voter', 'learner'] as const);
          if (as === 'voter') removed.delete(node);
          reserve(node, cluster.returnMember(node, as));
        }
        if (leaving === undefined || running.length === 0) return;
        removed.add(leaving);
        cluster.removeMember(leaving, random.pick(running));
      },
    });
  },
});
