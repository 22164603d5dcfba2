import {
  load,
  NEW,
  NEWER,
  object,
  OPERATIONS,
  testViolations,
  type AddedOperation,
  type Row,
} from './testing/mutations.ts';
import { bank } from './invariants/bank/bank.ts';
import { causal } from './causal/causal.ts';
import type { Checker } from './checker.ts';
import { convergence } from './invariants/convergence/convergence.ts';
import { counterBounds } from './invariants/counter-bounds/counter-bounds.ts';
import { containerHistory } from './testing/container-history.ts';
import { growingHistory } from './testing/growing-history.ts';
import { growingSetHistory } from './testing/growing-set-history.ts';
import { lockHistory } from './testing/lock-history.ts';
import * as objects from './testing/objects.ts';
import { registerHistory } from './testing/register-history.ts';
import { setHistory } from './testing/set-history.ts';
import type { History, Key, Operations } from './history.ts';
import { linearizable } from './linearizable/linearizable.ts';
import { longFork } from './transactions/long-fork/long-fork.ts';
import type { Model } from './model.ts';
import * as models from './linearizable/models/index.ts';
import { regularRegister, safeRegister, stronglyRegularRegister } from './registers/regular/regular.ts';
import { sequential } from './sequential/sequential.ts';
import { sessions } from './sessions/sessions.ts';
import { setFull } from './invariants/set-full/set-full.ts';
import { staleness } from './registers/staleness/staleness.ts';
import { totalQueue } from './invariants/total-queue/total-queue.ts';
import { listAppend } from './transactions/lists/list-append.ts';
import { rwRegister } from './transactions/registers/rw-register.ts';
import { uniqueIds } from './invariants/unique-ids/unique-ids.ts';

const registers =
  (crashed: number) =>
  (seed: number): History =>
    registerHistory({ ...load(seed), crashed }).history as unknown as History;
const linearizableWith = (model: unknown): Checker => linearizable(model as Model<Operations, unknown>);

/**
 * Violations of real-time order in a register. Writes with unknown outcomes cannot explain them, because each value
 * involved is written exactly once, by a completed write, and `null` is never written.
 */
const registerViolations: Row['injections'] = {
  'stale read of a value overwritten before the read began': ({ input, key }) =>
    input('write') === undefined
      ? undefined
      : { after: [write(NEW, key), { f: 'read', output: input('write'), key, client: 1 }] },
  'lost write, initial value read': ({ key }) => ({
    after: [write(NEW, key), { f: 'read', output: null, key, client: 1 }],
  }),
  'value read before its only write began': ({ input, key }) =>
    input('write') === undefined ? undefined : { before: [{ f: 'read', output: input('write'), key }] },
};

/** Violations that involve only a single client, and so do not depend on real time. */
const sessionViolations: Row['injections'] = {
  'stale read of a value that the reader has overwritten': ({ key }) => ({
    after: [write(NEW, key), write(NEWER, key), { f: 'read', output: NEW, key }],
  }),
  'the reader’s own write lost': ({ key }) => ({
    after: [write(NEW, key), { f: 'read', output: null, key }],
  }),
};

function write(value: number, key: Key | undefined): AddedOperation {
  return { f: 'write', input: value, key };
}

/**
 * Violations for queues, stacks and priority queues. They assume that elements are unique, and that no unfinished
 * operation could have removed the element in question.
 */
const containerViolations = (put: string, take: string): Row['injections'] => ({
  'element taken a second time': ({ output }) =>
    typeof output(take) === 'number' ? { after: [{ f: take, output: output(take) }] } : undefined,
  'element lost': () => ({
    after: [
      { f: put, input: NEW },
      { f: take, output: null },
    ],
  }),
  'element taken before it was put in': ({ input }) =>
    input(put) === undefined ? undefined : { before: [{ f: take, output: input(put) }] },
});

/**
 * Violations for counters. They rely on all additions being positive, so that the total is at least `NEW` once `NEW`
 * has been added.
 */
const counterViolations: Row['injections'] = {
  lost: () => ({
    after: [
      { f: 'add', input: NEW },
      { f: 'read', output: 0 },
    ],
  }),
  'total read before the first addition': () => ({ before: [{ f: 'read', output: 1 }] }),
};

const step = (...steps: readonly unknown[][]): Pick<AddedOperation, 'f' | 'input' | 'output'> => ({
  f: 'txn',
  input: steps.map(([f, key, value]) => [f, key, f === 'r' ? null : value]),
  output: steps,
});

const rows: readonly Row[] = [
  {
    name: 'register',
    checker: linearizableWith(models.register),
    history: registers(0.05),
    injections: registerViolations,
  },
  {
    name: 'cas-register',
    checker: linearizableWith(models.casRegister),
    history: registers(0.05),
    injections: registerViolations,
  },
  // Every operation in this history returns. A write that never returns would overlap all later reads, and in a safe
  // register, a read that overlaps a write may return anything.
  { name: 'safe register', checker: safeRegister(), history: registers(0), injections: registerViolations },
  {
    name: 'regular register',
    checker: regularRegister(),
    history: registers(0.05),
    injections: registerViolations,
  },
  {
    name: 'strongly regular register',
    checker: stronglyRegularRegister(),
    history: registers(0.05),
    injections: registerViolations,
  },
  {
    name: 'staleness, k = 1',
    checker: staleness({ k: 1 }),
    history: registers(0.05),
    injections: registerViolations,
  },
  { name: 'sequential', checker: sequential(), history: registers(0.05), injections: sessionViolations },
  { name: 'causal', checker: causal(), history: registers(0.05), injections: sessionViolations },
  { name: 'sessions', checker: sessions(), history: registers(0.05), injections: sessionViolations },
  {
    name: 'transactions over registers',
    checker: rwRegister({ level: 'strict serializable' }),
    history: registers(0.05),
    injections: { ...registerViolations, ...sessionViolations },
  },
  {
    name: 'multi-register',
    checker: linearizableWith(models.multiRegister),
    history: object(objects.pairsOfRegisters),
    injections: {
      stale: () => ({ after: [step(['w', 0, NEW]), step(['w', 0, NEWER]), step(['r', 0, NEW])] }),
      lost: () => ({ after: [step(['w', 0, NEW]), step(['r', 0, null])] }),
      'value read before the first write': () => ({ before: [step(['r', 0, 1])] }),
    },
  },
  {
    name: 'kv',
    checker: linearizableWith(models.kv),
    // This history is short because only the checker's general search can find a violation here, and that search may
    // take 10 s for 60 operations.
    history: (seed) => growingHistory({ ...load(seed), operations: 20 }) as unknown as History,
    injections: {
      stale: ({ key }) => ({
        after: [
          { f: 'put', input: 'new', key },
          { f: 'put', input: 'newer', key },
          { f: 'get', output: 'new', key },
        ],
      }),
      lost: ({ key }) => ({
        after: [
          { f: 'append', input: 'new', key },
          { f: 'get', output: '', key },
        ],
      }),
      'value read before the first write': ({ key }) => ({
        before: [{ f: 'get', output: 'new', key }],
      }),
    },
  },
  ...(
    [
      ['queue', models.queue, 'enqueue', 'dequeue'],
      ['stack', models.stack, 'push', 'pop'],
      ['priority-queue', models.priorityQueue, 'insert', 'take'],
    ] as const
  ).map(([kind, model, put, take]) => ({
    name: kind,
    checker: linearizableWith(model),
    history: (seed: number): History => containerHistory({ ...load(seed), kind }),
    injections: containerViolations(put, take),
  })),
  {
    name: 'set',
    checker: linearizableWith(models.set),
    history: (seed) => setHistory(load(seed)),
    injections: {
      'element found after its removal': () => ({
        after: [
          { f: 'add', input: NEW },
          { f: 'remove', input: NEW },
          { f: 'contains', input: NEW, output: true },
        ],
      }),
      lost: () => ({
        after: [
          { f: 'add', input: NEW },
          { f: 'contains', input: NEW, output: false },
        ],
      }),
      'element found before its only add began': ({ input }) =>
        input('add') === undefined
          ? undefined
          : { before: [{ f: 'contains', input: input('add'), output: true }] },
    },
  },
  {
    name: 'append-list',
    checker: linearizableWith(models.appendList),
    history: object(objects.growingList),
    injections: {
      'elements in the wrong order': () => ({
        after: [
          { f: 'append', input: NEW },
          { f: 'append', input: NEWER },
          { f: 'read', output: [NEWER, NEW] },
        ],
      }),
      lost: () => ({
        after: [
          { f: 'append', input: NEW },
          { f: 'read', output: [] },
        ],
      }),
      future: ({ input }) =>
        input('append') === undefined ? undefined : { before: [{ f: 'read', output: [input('append')] }] },
    },
  },
  {
    name: 'counter',
    checker: linearizableWith(models.counter),
    history: object(objects.counter),
    injections: counterViolations,
  },
  {
    name: 'counter within bounds',
    checker: counterBounds(),
    history: object(objects.counter),
    injections: counterViolations,
  },
  {
    name: 'lock with fencing',
    checker: linearizableWith(models.lock),
    history: (seed) => lockHistory({ ...load(seed), owned: true }),
    injections: {
      'two acquires without a release in between': () => ({
        after: [
          { f: 'acquire', output: NEW },
          { f: 'acquire', output: NEWER, client: 1 },
        ],
        // The checker may blame either of the two added acquires. If the lock is still held at the end of the valid
        // history, even the first acquire is illegal.
        either: true,
      }),
      'release before the first acquire': () => ({ before: [{ f: 'release', output: true }] }),
    },
  },
  {
    name: 'mutex',
    checker: linearizableWith(models.mutex),
    history: (seed) => lockHistory({ ...load(seed), owned: false }),
    injections: {
      'two acquires without a release in between': () => ({
        after: [
          { f: 'acquire', output: true },
          { f: 'acquire', output: true, client: 1 },
        ],
        // The checker may blame either of the two added acquires. If the lock is still held at the end of the valid
        // history, even the first acquire is illegal.
        either: true,
      }),
      'release before the first acquire': () => ({ before: [{ f: 'release', output: true }] }),
    },
  },
  {
    name: 'transactions over lists',
    checker: listAppend(),
    history: object(objects.listsOfTwenty),
    injections: {
      // The same client performs the append and the read, so that the violation does not depend on real time.
      lost: () => ({ after: [step(['append', 0, NEW]), step(['r', 0, []])] }),
      'own append lost inside a transaction': () => ({ after: [step(['append', 0, NEW], ['r', 0, []])] }),
      // Element 0 is appended either after this read or not at all.
      'element read before the first append': () => ({ before: [step(['r', 0, [0]])] }),
      'element read that was never appended': () => ({ after: [step(['r', 0, [NEW]])] }),
    },
  },
  {
    name: 'set-full',
    checker: setFull(),
    history: (seed) => growingSetHistory({ adds: OPERATIONS, reads: 10, clients: 4, seed }),
    injections: {
      'element missing from the last read': ({ key }) => ({
        after: [
          { f: 'add', input: NEW, key },
          { f: 'read', output: [], key },
        ],
      }),
      'element read before its add began': ({ input, key }) =>
        input('add') === undefined ? undefined : { before: [{ f: 'read', output: [input('add')], key }] },
    },
  },
  {
    name: 'total-queue',
    checker: totalQueue(),
    history: object(objects.drainedQueue),
    injections: {
      'element taken a second time': ({ output }) =>
        typeof output('dequeue') === 'number'
          ? { after: [{ f: 'dequeue', output: output('dequeue') }] }
          : undefined,
      'element lost': () => ({
        after: [
          { f: 'enqueue', input: NEW },
          { f: 'drain', output: [] },
        ],
      }),
      'element taken before it was put in': () => ({
        before: [
          { f: 'dequeue', output: NEW },
          { f: 'enqueue', input: NEW },
        ],
      }),
    },
  },
  {
    name: 'unique ids',
    checker: uniqueIds(),
    history: object(objects.idGenerator),
    injections: {
      'id generated twice': ({ output }) => ({ after: [{ f: 'generate', output: output('generate') }] }),
    },
  },
  {
    name: 'bank',
    checker: bank({ total: 800 }),
    history: object(objects.accounts),
    injections: {
      'total too low': () => ({ after: [{ f: 'read', output: balances(99) }] }),
      'total too high': () => ({ before: [{ f: 'read', output: balances(101) }] }),
    },
  },
  {
    name: 'long fork',
    checker: longFork(),
    history: object(objects.groupsOfKeys),
    injections: {
      'two reads that each miss the other one’s write': () => ({
        after: [
          { f: 'write', input: [['w', NEW, 1]], output: [['w', NEW, 1]] },
          { f: 'write', input: [['w', NEWER, 1]], output: [['w', NEWER, 1]] },
          pair([NEW, 1], [NEWER, null]),
          pair([NEWER, 1], [NEW, null]),
        ],
      }),
    },
  },
  {
    name: 'convergence',
    checker: convergence(),
    history: object(() => objects.convergingRegisters(2 * OPERATIONS), 3),
    injections: {
      'write missing on one node': () => ({
        after: [
          { f: 'write', input: NEW, key: 'injected', node: 'n1' },
          { f: 'read', output: NEW, key: 'injected', node: 'n1' },
          { f: 'read', output: null, key: 'injected', node: 'n2', client: 1 },
        ],
      }),
    },
  },
];

function balances(first: number): Record<string, number> {
  return Object.fromEntries(Array.from({ length: 8 }, (_, i) => [i, i === 0 ? first : 100]));
}

function pair(...seen: readonly (readonly [number, number | null])[]): AddedOperation {
  return {
    f: 'read',
    input: seen.map(([key]) => ['r', key, null]),
    output: seen.map(([key, value]) => ['r', key, value]),
  };
}

testViolations(rows);
