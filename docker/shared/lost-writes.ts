const under = (prefix: string, kinds: readonly string[]): string[] =>
  kinds.map((kind) => `${prefix}/${kind}`);

/** The dependency cycles that two primaries can cause. They never show an aborted or a half-finished transaction. */
const CYCLES = ['G0', 'G1c', 'G-single-item', 'G-nonadjacent-item', 'G2-item'].flatMap((cycle) => [
  cycle,
  `${cycle}-process`,
  `${cycle}-realtime`,
]);

/** The signatures under which a register shows that acknowledged writes were lost. */
export const LOST_IN_REGISTERS = under('register/linearizable', [
  'stale read',
  'lost write',
  'lost update',
  'not linearizable',
]);

/**
 * The signatures under which the common workloads show that acknowledged writes were lost. A known problem that loses writes
 * does so under any workload that a swarm chooses.
 */
export const LOST_WRITES = [
  ...LOST_IN_REGISTERS,
  ...under('set/set-full', ['lost', 'stale']),
  ...under('queue/linearizable', ['lost', 'taken twice', 'not empty', 'out of order', 'not linearizable']),
  ...under('list-append/*', ['incompatible order', 'lost update', ...CYCLES]),
  'predicates/*/phantom',
  'counter/counter bounds/lost update',
  'unique-ids/unique ids/duplicate id',
  'bank/*/impossible balances',
];
