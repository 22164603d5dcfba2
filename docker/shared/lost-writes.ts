/** The dependency cycles that two primaries can cause. They never show an aborted or a half-finished transaction. */
const CYCLES = ['G0', 'G1c', 'G-single-item', 'G-nonadjacent-item', 'G2-item'].flatMap((cycle) => [
  cycle,
  `${cycle}-process`,
  `${cycle}-realtime`,
]);

/** For each workload, the check and the kinds of anomaly by which it shows that acknowledged writes were lost. */
const SYMPTOMS = {
  register: ['linearizable', 'stale read', 'lost write', 'lost update', 'not linearizable'],
  set: ['set-full', 'lost', 'stale'],
  queue: ['linearizable', 'lost', 'taken twice', 'not empty', 'out of order', 'not linearizable'],
  'list-append': ['*', 'incompatible order', 'lost update', ...CYCLES],
  predicates: ['*', 'phantom'],
  counter: ['counter bounds', 'lost update'],
  'unique-ids': ['unique ids', 'duplicate id'],
  bank: ['*', 'impossible balances'],
} as const;

/**
 * Returns the signatures of lost writes in these workloads. A known problem that loses writes does so under any workload
 * that a swarm chooses, so name all that the system has.
 */
export const lostWritesIn = (...workloads: readonly (keyof typeof SYMPTOMS)[]): string[] =>
  workloads.flatMap((workload) => {
    const [check, ...kinds] = SYMPTOMS[workload];
    return kinds.map((kind) => `${workload}/${check}/${kind}`);
  });
