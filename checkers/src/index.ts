export { assertValid, check, type CheckOptions } from './check.ts';
export * from './checker.ts';
export * from './history.ts';
export * from './model.ts';
export { dataOf, historyWith, type TableData } from './history/table.ts';
export { tabulate, type Tabulated } from './history/tabulate.ts';
export type { ReadHistory } from './history/format/file-format.ts';
export { printEvent, readJsonl } from './history/format/jsonl.ts';
export type { Torn } from './history/format/lines.ts';
export type { Pieces } from './history/format/source.ts';
export { MalformedHistory } from './history/format/malformed.ts';
export { HistoryTooLong } from './history/builder.ts';
export * from './linearizable/models/index.ts';
export { linearizable, type LinearizableOptions } from './linearizable/linearizable.ts';
export { verify } from './linearizable/verify/verify.ts';
export {
  regularRegister,
  safeRegister,
  stronglyRegularRegister,
  type RegularOptions,
} from './registers/regular/regular.ts';
export { staleness, type StalenessOptions } from './registers/staleness/staleness.ts';
export { bank, type BankOptions } from './invariants/bank/bank.ts';
export { convergence, type ConvergenceOptions } from './invariants/convergence/convergence.ts';
export { counterBounds } from './invariants/counter-bounds/counter-bounds.ts';
export { log } from './invariants/log/log.ts';
export { longFork } from './transactions/long-fork/long-fork.ts';
export { totalQueue, type TotalQueueOptions } from './invariants/total-queue/total-queue.ts';
export { uniqueIds } from './invariants/unique-ids/unique-ids.ts';
export { timestamps } from './invariants/unique-ids/timestamps.ts';
export { redelivery, type RedeliveryOptions } from './invariants/total-queue/redelivery.ts';
export { checkTrace } from './trace/check-trace.ts';
export type { Specification, TraceEvent } from './trace/specification.ts';
export { setFull, type SetFullOptions } from './invariants/set-full/set-full.ts';
export { readHistory, type Format, type ReadOptions } from './history/format/read-history.ts';
export type { Semantics } from './history/format/semantics.ts';
export { checkers, type NamedOptions } from './named-checkers.ts';
export {
  aboutModel,
  checkersOf,
  isAboutSessions,
  LEVEL_MODELS,
  MODEL_NAMES,
  modelImplies,
  modelsNamed,
  SESSION_GUARANTEES,
  SESSION_MODELS,
  titleOf,
  type ModelName,
  type ModelOptions,
} from './consistency-models.ts';
export type { MapLine } from './registers/map/inferred.ts';
export { registerMap } from './registers/map/register-map.ts';
export type { MicroOperation, TransactionOperations } from './transactions/from-history.ts';
export { consistencyMap, implies, levelNamed, LEVELS } from './transactions/levels.ts';
export type { Consistency, Level, Proof } from './transactions/levels.ts';
export { listAppend, type TransactionOptions } from './transactions/lists/list-append.ts';
export { rwRegister } from './transactions/registers/rw-register.ts';
export type { TransactionVerdict } from './transactions/verdict.ts';
export { causal, type CausalLevel, type CausalOptions } from './causal/causal.ts';
export { GUARANTEES, sessions, type Guarantee, type SessionOptions } from './sessions/sessions.ts';
export { sequential } from './sequential/sequential.ts';
export { linearizableKeys } from './transactions/linearizable-keys.ts';
export { predicates } from './transactions/predicates/predicates.ts';
export type { Predicate, RowStep } from './transactions/predicates/steps.ts';
export { restrictTo } from './restrict-to.ts';
