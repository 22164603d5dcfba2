/**
 * Lists of signatures for the known problems of the included products. One problem has different signatures under
 * different workloads, and a swarm may choose any workload, so name all that the system has.
 */

/** The signatures of a system that does not work again after the faults. Which one applies depends on what it did before. */
export const NO_RECOVERY = ['*/recovery', '*/no verdict/recovery', '*/no verdict/could not run'];

/** The signatures of a node that exits by itself. Which one applies depends on when it does. */
export const EXITS = ['*/crash', ...NO_RECOVERY];

/** Adds the signatures that the same anomalies have in a test without faults. Each signature must begin with a workload. */
export const evenWithoutFaults = (...signatures: readonly string[]): string[] =>
  signatures.flatMap((signature) => [signature, signature.replace('/', ' without faults/')]);

/** The signatures by which the workload `sessions` shows a violation of causal consistency. */
export const CAUSAL_ANOMALIES = ['missed write', 'overwritten value', 'conflicting orders'].map(
  (kind) => `sessions/causal/${kind}`,
);

/** The dependency cycles that two primaries can cause. They never show an aborted or a half-finished transaction. */
const CYCLES = ['G0', 'G1c', 'G-single-item', 'G-nonadjacent-item', 'G2-item'].flatMap((cycle) => [
  cycle,
  `${cycle}-process`,
  `${cycle}-realtime`,
]);

/** Returns a function that lists signatures, given the check and the kinds of anomaly for each workload. */
const signaturesFrom =
  <Workload extends string>(
    table: Readonly<Record<Workload, readonly [check: string, ...kinds: string[]]>>,
  ) =>
  (...workloads: readonly Workload[]): string[] =>
    workloads.flatMap((workload) => {
      const [check, ...kinds] = table[workload];
      return kinds.map((kind) => `${workload}/${check}/${kind}`);
    });

/** Returns the signatures by which these workloads show that acknowledged writes were lost. */
export const lostWritesIn = signaturesFrom({
  register: ['linearizable', 'stale read', 'lost write', 'lost update', 'not linearizable'],
  set: ['set-full', 'lost', 'stale'],
  queue: ['linearizable', 'lost', 'taken twice', 'not empty', 'out of order', 'not linearizable'],
  'list-append': ['*', 'incompatible order', 'lost update', ...CYCLES],
  predicates: ['*', 'phantom'],
  counter: ['counter bounds', 'lost update'],
  'unique-ids': ['unique ids', 'duplicate id'],
  bank: ['*', 'impossible balances'],
});

/**
 * Returns the signatures by which these workloads show a stale read. A counter that is too low looks the same whether
 * the read was stale or an addition was lost, so only the other workloads can reveal a loss in the same circumstances.
 */
export const staleReadsIn = signaturesFrom({
  register: ['linearizable', 'stale read'],
  set: ['set-full', 'stale'],
  queue: ['linearizable', 'not empty'],
  'list-append': ['*', 'G-single-item-realtime', 'G-single-item-process'],
  counter: ['counter bounds', 'lost update'],
});
