import { scenario } from '../shared/scenario.ts';
import { shiftMajorities, SHIFTS_MS } from '../shared/shifts.ts';

/**
 * Like `shifting-majorities`, except that each majority serves for less time than an election takes, and no message is
 * lost.
 *
 * ```
 *   n1  ─ asks n2 ─┤ held ├─ leads, writes ─┤ held ├───
 *   n2  ── votes ──╳ votes ╳────────────────╳──────────     ╳ crashes, and restarts at once
 *   n3  ┤ held ├── asks n2 ┤ held ├──────── leads, writes
 * ```
 *
 * Two competing candidates each advance by a few messages at a time, and receive few messages from each other. If the
 * node between them forgets a vote, both continue until clients see the conflict. If each majority served for longer,
 * the second candidate would have given up by then.
 */
export default scenario({
  name: 'flapping-majorities',
  about: 'picks a new majority several times per second, and delays the messages of the other nodes',
  // Holding back the messages on a link has the effect of a partition, so the scenario also requires that the system
  // tolerates cut links.
  needs: ['cut', 'shape', 'kill'],
  pacedByElections: true,
  continuous: true,
  durationMs: SHIFTS_MS,
  minHealthyNodes: 3,
  run: (cluster) =>
    shiftMajorities(cluster, {
      absences: ['held'],
      alternates: 1,
      withoutLeader: cluster.random.pick([0, 0.8]),
      returns: 0.7,
      complete: 0,
      stays: 0,
      crashes: cluster.random.pick([0.3, 0.8, 0.8]),
      writes: 0,
      turnMs: cluster.random.pick([100, 200, 300]),
    }),
});
