/**
 * Lists of signatures for the known problems of the included products. One problem has different signatures under
 * different workloads, and a swarm may choose any workload, so each list covers them all. test/products/signatures.slow.test.ts
 * plants each cause in a store, and compares what the workloads report with these lists.
 */
import type { KnownProblem } from 'labrys';

/** The signatures of a system that does not work again after the faults. Which one applies depends on what it did before. */
export const NO_RECOVERY = ['*/recovery', '*/no verdict/recovery', '*/no verdict/could not run'];

/** Like {@link NO_RECOVERY}, but without a cluster that works again and has suffered lasting damage. */
export const STAYS_DOWN = ['*/recovery/no recovery', '*/no verdict/recovery', '*/no verdict/could not run'];

/** The signatures of a node that exits by itself. Which one applies depends on when it does. */
export const EXITS = ['*/crash', ...NO_RECOVERY];

/** The faults that discard what a node has not synced, for the conditions `after` and `during`. */
export const POWER_FAILURES = ['power-failure', 'torn-writes', 'lost-names'];

/** Adds the signatures that the same anomalies have in a test without faults. Each signature must begin with a workload. */
export const evenWithoutFaults = (...signatures: readonly string[]): string[] =>
  signatures.flatMap((signature) => [signature, signature.replace('/', ' without faults/')]);

/** The kinds of anomaly in which a session misses a write. The last two arise if only a node knows the order of the writes. */
const MISSED_WRITES = [
  'missed write',
  'overwritten value',
  'conflicting orders',
  'read your writes',
  'monotonic reads',
];

/** The signatures by which the workload `sessions` shows a violation of causal consistency. */
export const CAUSAL_ANOMALIES = MISSED_WRITES.map((kind) => `sessions/causal/${kind}`);

/** The dependency cycles that two primaries can cause. They never show an aborted or a half-finished transaction. */
export const CYCLES = ['G0', 'G1c', 'G-single-item', 'G-nonadjacent-item', 'G2-item'].flatMap((cycle) => [
  cycle,
  `${cycle}-process`,
  `${cycle}-realtime`,
]);

/** The cycles that a read from an old snapshot can cause. Without the order of processes and of real time, they are legal. */
const STALE_CYCLES = CYCLES.filter((cycle) => /-item-/.test(cycle));

/** The cycles that violate sequential consistency. The last one is reported if the order of some writes is unknown. */
const SESSION_CYCLES = [...CYCLES.filter((cycle) => cycle.endsWith('-process')), 'G-SI-process'];

/** Returns the signatures of a table that lists the kinds of anomaly for each workload, whichever check finds them. */
const signaturesFrom = (table: Readonly<Record<string, readonly string[]>>): readonly string[] =>
  Object.entries(table).flatMap(([workload, kinds]) => kinds.map((kind) => `${workload}/*/${kind}`));

/** The signatures that show that acknowledged writes were lost. A lost dequeue shows as a second delivery. */
export const LOST_WRITES = signaturesFrom({
  register: ['stale read', 'lost write', 'lost update', 'not linearizable'],
  set: ['lost', 'stale'],
  queue: ['lost', 'taken twice', 'duplicated', 'not empty', 'out of order', 'not linearizable'],
  redelivery: ['lost', 'not redelivered', 'delivered after ack'],
  'list-append': ['incompatible order', 'lost update', ...CYCLES],
  predicates: ['phantom', 'lost update', ...CYCLES],
  counter: ['lost update'],
  'unique-ids': ['duplicate id'],
  bank: ['impossible balances'],
  sessions: [...MISSED_WRITES, ...SESSION_CYCLES, 'not sequential', 'lost', 'resurrected'],
  watch: ['skipped event', 'wrong copy', 'watchers disagree', 'lost', 'resurrected'],
});

/**
 * Returns a known loss of writes, and its effects on a watcher that derives its events by comparing the data with its own copy.
 * Such a watcher sees old values again, and takes a lost key for a deleted one. The problem must not have a `message`.
 */
export const withComparingWatchers = (loss: KnownProblem): KnownProblem[] => [
  loss,
  { ...loss, signature: ['old', 'repeated', 'reordered'].map((kind) => `watch/watches/${kind} event`) },
  {
    ...loss,
    signature: 'watch/watches/event without cause',
    when: { ...loss.when, message: ['received the deletion of'] },
  },
];

/**
 * The signatures that show a stale read. A counter that is too low looks the same whether the read was stale or an
 * addition was lost, so only the other workloads can reveal a loss in the same circumstances. `sessions` is absent,
 * because a session's guarantees must hold on a stale node too.
 */
export const STALE_READS = signaturesFrom({
  register: ['stale read'],
  set: ['stale'],
  queue: ['not empty'],
  'list-append': STALE_CYCLES,
  counter: ['lost update'],
});

/** Returns those of the signatures that belong to these workloads. */
export const inWorkloads = (signatures: readonly string[], ...workloads: readonly string[]): string[] =>
  signatures.filter((signature) => workloads.some((workload) => signature.startsWith(`${workload}/`)));
