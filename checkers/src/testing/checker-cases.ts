import { bank } from '../invariants/bank/bank.ts';
import { causal } from '../causal/causal.ts';
import { remaining } from '../check.ts';
import type { Checker } from '../checker.ts';
import { convergence } from '../invariants/convergence/convergence.ts';
import { counterBounds } from '../invariants/counter-bounds/counter-bounds.ts';
import type { History, Operations } from '../history.ts';
import { linearizable } from '../linearizable/linearizable.ts';
import { log } from '../invariants/log/log.ts';
import { longFork } from '../transactions/long-fork/long-fork.ts';
import type { Model } from '../model.ts';
import * as models from '../linearizable/models/index.ts';
import { registerMap } from '../registers/map/register-map.ts';
import { regularRegister, safeRegister, stronglyRegularRegister } from '../registers/regular/regular.ts';
import { sequential } from '../sequential/sequential.ts';
import { sessions } from '../sessions/sessions.ts';
import { setFull } from '../invariants/set-full/set-full.ts';
import { staleness } from '../registers/staleness/staleness.ts';
import { totalQueue } from '../invariants/total-queue/total-queue.ts';
import { listAppend } from '../transactions/lists/list-append.ts';
import { rwRegister } from '../transactions/registers/rw-register.ts';
import { redelivery } from '../invariants/total-queue/redelivery.ts';
import { timestamps } from '../invariants/unique-ids/timestamps.ts';
import { linearizableKeys } from '../transactions/linearizable-keys.ts';
import { predicates } from '../transactions/predicates/predicates.ts';
import { uniqueIds } from '../invariants/unique-ids/unique-ids.ts';
import { containerHistory, type ContainerLoad } from './container-history.ts';
import { growingHistory } from './growing-history.ts';
import { growingSetHistory } from './growing-set-history.ts';
import { lockHistory } from './lock-history.ts';
import { objectHistory, type SimulatedObject } from './object-history.ts';
import * as objects from './objects.ts';
import { registerHistory, type RegisterLoad } from './register-history.ts';
import { setHistory } from './set-history.ts';

/** A checker, together with a generator of histories that the checker should accept. */
export interface CheckerCase {
  readonly name: string;
  readonly checker: Checker;
  /** The name of the data type's model, if the checker is `linearizable`. */
  readonly model?: string;
  readonly history: (operations: number, seed?: number) => History;
  /** The largest number of operations that the checker can handle in practice. */
  readonly maxOperations?: number;
  /**
   * True if the checker performs a search, and therefore must stop at the deadline. The other checkers run in linear
   * time, so they finish quickly even without a deadline.
   */
  readonly searches?: true;
  /** True if the checker starts its work regardless of the memory limit. */
  readonly ignoresMemory?: true;
}

const CLIENTS = 10;
const NODES = 5;
const load = (operations: number, seed = 1) => ({ operations, clients: CLIENTS, seed });

const registers =
  (overrides: Partial<RegisterLoad> = {}) =>
  (operations: number, seed?: number): History =>
    registerHistory({ ...load(operations, seed), crashed: 0.02, ...overrides }).history as unknown as History;
const container =
  (kind: ContainerLoad['kind']) =>
  (operations: number, seed?: number): History =>
    containerHistory({ ...load(operations, seed), kind, crashed: 0.01 });
const object =
  (make: (operations: number) => SimulatedObject, overrides: { nodes?: number; clients?: number } = {}) =>
  (operations: number, seed?: number): History =>
    objectHistory({ ...load(operations, seed), ...overrides }, make(operations));

// Creates a case for a model. The casts let the tests treat all models alike, although their operation types differ.
const linearizableCase = (model: unknown): Pick<CheckerCase, 'checker' | 'model'> => {
  const checker = linearizable(model as Model<Operations, unknown>, { proof: false });
  return { checker, model: (model as Model<Operations, unknown>).name };
};
/**
 * Creates a test case that forces the checker to use its general search, by removing the properties of the model that
 * enable faster algorithms.
 */
const searchCase = ({ name, initial, step, equals, hash, readOnly }: Partial<Model<never, never>>) =>
  linearizableCase({ name, initial, step: step?.bind(undefined), equals, hash, readOnly });

/**
 * A checker that computes the consistency map, that is, the verdicts for all register models that are weaker than
 * linearizability. It assumes that the history is not linearizable.
 */
const consistencyMap: Checker = {
  name: 'consistency map',
  async check(history, context) {
    const notLinearizable = {
      checker: 'linearizable',
      valid: false,
      disproves: ['linearizable'],
      anomalies: [],
      facts: {},
    };
    const map = await registerMap(history, remaining(context), [notLinearizable]);
    const stopped = map.find(({ reason = '' }) => reason.startsWith('out of '));
    return {
      checker: 'consistency map',
      valid: stopped ? 'unknown' : true,
      ...(stopped?.reason !== undefined && { reason: stopped.reason }),
      anomalies: [],
      facts: {},
    };
  },
};

/** The test cases for all checkers in the package, including a case for each algorithm of `linearizable`. */
export const checkerCases: readonly CheckerCase[] = [
  { name: 'registers, by zones', ...linearizableCase(models.casRegister), history: registers() },
  {
    name: 'registers with many keys',
    ...linearizableCase(models.register),
    history: registers({ keys: 1000 }),
  },
  {
    name: 'registers with repeated values',
    searches: true,
    ...linearizableCase(models.casRegister),
    history: registers({ clients: 5, crashed: 0, cas: true, values: 5 }),
  },
  { name: 'queues', ...linearizableCase(models.queue), history: container('queue') },
  { name: 'stacks', ...linearizableCase(models.stack), history: container('stack') },
  {
    name: 'priority queues',
    ...linearizableCase(models.priorityQueue),
    history: container('priority-queue'),
  },
  {
    name: 'sets',
    ...linearizableCase(models.set),
    history: (operations, seed) => setHistory(load(operations, seed)),
  },
  {
    name: 'sets with reads of the whole set',
    ...linearizableCase(models.set),
    history: (operations, seed) => setHistory({ ...load(operations, seed), reads: 20 / operations }),
  },
  {
    name: 'locks',
    searches: true,
    ...linearizableCase(models.lock),
    history: (operations, seed) => lockHistory({ ...load(operations, seed), owned: true }),
  },
  {
    name: 'mutexes',
    searches: true,
    ...linearizableCase(models.mutex),
    history: (operations, seed) => lockHistory({ ...load(operations, seed), owned: false }),
  },
  {
    name: 'append-only lists',
    ...linearizableCase(models.appendList),
    history: object(objects.growingList, { clients: 4 }),
    maxOperations: 2000,
  },
  {
    name: 'texts with appends',
    ...linearizableCase(models.kv),
    history: (operations, seed) => growingHistory(load(operations, seed)) as unknown as History,
  },
  {
    name: 'ambiguous texts with appends',
    searches: true,
    ...linearizableCase(models.kv),
    history: (operations, seed) =>
      growingHistory({ ...load(operations, seed), write: String }) as unknown as History,
    maxOperations: 2e5,
  },
  {
    name: 'counters, by search',
    searches: true,
    ...linearizableCase(models.counter),
    history: object(objects.counter, { clients: 4 }),
  },
  {
    name: 'transactions over several registers, by search',
    searches: true,
    ...linearizableCase(models.multiRegister),
    history: object(objects.pairsOfRegisters, { clients: 4 }),
    maxOperations: 2e5,
  },
  {
    name: 'mutexes, by search',
    searches: true,
    ...searchCase(models.mutex as never),
    history: (operations, seed) => lockHistory({ ...load(operations, seed), owned: false }),
  },
  { name: 'safe registers', checker: safeRegister(), history: registers() },
  { name: 'regular registers', checker: regularRegister(), history: registers() },
  { name: 'strongly regular registers', checker: stronglyRegularRegister(), history: registers() },
  { name: 'staleness', checker: staleness(), history: registers() },
  {
    name: 'staleness with many keys',
    checker: staleness(),
    history: registers({ keys: 1000, behind: 1, crashed: 0 }),
  },
  { name: 'causal consistency', checker: causal(), history: registers(), ignoresMemory: true },
  { name: 'sessions', checker: sessions(), history: registers(), ignoresMemory: true },
  {
    name: 'sequential consistency',
    checker: sequential(),
    history: registers(),
    searches: true,
    ignoresMemory: true,
  },
  {
    name: 'all consistency models of registers',
    searches: true,
    checker: consistencyMap,
    history: registers(),
  },
  {
    name: 'transactions over registers',
    checker: rwRegister(),
    history: registers(),
    searches: true,
    ignoresMemory: true,
  },
  {
    name: 'transactions over lists',
    checker: listAppend(),
    history: object(objects.listsOfTwenty),
    ignoresMemory: true,
  },
  {
    name: 'append-only sets',
    checker: setFull(),
    history: (operations, seed = 1) =>
      growingSetHistory({ adds: operations, reads: 50, clients: CLIENTS, seed }),
  },
  { name: 'total queue', checker: totalQueue(), history: object(objects.drainedQueue) },
  { name: 'logs with offsets', checker: log(), history: object(objects.offsetLogs) },
  { name: 'counter bounds', checker: counterBounds(), history: object(objects.counter) },
  { name: 'unique ids', checker: uniqueIds(), history: object(objects.idGenerator) },
  { name: 'timestamps', checker: timestamps(), history: object(objects.idGenerator) },
  { name: 'redelivery', checker: redelivery(), history: object(objects.broker) },
  { name: 'predicates', checker: predicates(), history: object(objects.tablesOfTwenty), maxOperations: 2e5 },
  {
    name: 'linearizable keys',
    checker: linearizableKeys(),
    history: object(objects.listsOfTwenty),
    ignoresMemory: true,
  },
  { name: 'banks', checker: bank(), history: object(objects.accounts) },
  { name: 'long forks', searches: true, checker: longFork(), history: object(objects.groupsOfKeys) },
  {
    name: 'convergence',
    checker: convergence(),
    history: object(objects.convergingRegisters, { nodes: NODES }),
  },
];
