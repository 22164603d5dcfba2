import { scenario } from '../shared/scenario.ts';
import { shiftMajorities, SHIFTS_MS } from '../shared/shifts.ts';

/**
 * As `shifting-majorities`, but the leader is always outside the majority, and a turn lasts until its successor has acknowledged writes.
 * A real product needs seconds for an election or a restart, so a test has only about ten turns. Here each of them is a failover.
 *
 * ```
 *   n1  ── leads ──┤ frozen ├────────── reads arrive first ── leads ──┤ held ├──────
 *   n2  ────────────── leads ── writes ──┤ deaf ├───────────────────── leads ── writes
 * ```
 */
export default scenario({
  name: 'shifting-leaders',
  about: 'takes one leader after the other out of the majority, each time in another way',
  needs: ['cut', 'shape', 'kill', 'pause'],
  needsFeatures: ['leaders'],
  continuous: true,
  durationMs: SHIFTS_MS,
  minHealthyNodes: 3,
  run: (cluster) =>
    shiftMajorities(cluster, {
      absences: ['frozen', 'frozen', 'frozen', 'deaf', 'deaf', 'held'],
      deposes: 0.4,
      alternates: 1,
      complete: 1,
      stays: 0,
      crashes: 0,
      writes: 1,
    }),
});
