/**
 * What Labrys must say about each mistake of the reference store, for each workload and model.
 *
 * Each result follows from the definition in its row, and not from a run. If a run disagrees, correct the workload or its checker.
 * Change an expectation only if it has misread the definition, and say so in the commit.
 */
import type { ModelName } from 'knossos-js';
import type { Pairs } from '../../harness/plan/test-options.ts';
import { QUEUE_PROMISES } from '../../workloads/testing/job-workers.ts';
import type { Mistake, Timing, Variant } from './store/mistakes.ts';

/**
 * - `found`: the mistake leads to histories that the definition forbids, so a test must end with a violation.
 * - `no pass`: the history may be legal, but it is no evidence of a working store, so the test must not pass.
 * - `allowed`: the definition allows every history with this mistake, so the test must not end with a violation.
 * - `not applicable`: the operations give the store no opportunity for the mistake, so the test must pass.
 */
export type Expected = 'found' | 'no pass' | 'allowed' | 'not applicable';

interface Expectation {
  readonly result: Expected;
  /** The timings that have another result. */
  readonly except?: Partial<Record<Timing, Expected>>;
  /** Why. A mistake that is found needs no reason besides the definition of its row. */
  readonly reason?: string;
}

export interface Row {
  readonly workload: string;
  readonly model?: ModelName;
  readonly with?: Pairs;
  /** Options that the title omits. They shorten histories whose violations take long to explain, or describe the reference store. */
  readonly cheaper?: Pairs;
  /** What the workload and the model require, with its source. */
  readonly definition: string;
  readonly mistakes: Readonly<Record<Mistake, Expectation>>;
  /** The variants that are correct only under a weak definition like this one. The other variants must pass in every row. */
  readonly alsoCorrect?: readonly Variant[];
}

/** The workloads that have no rows, because the reference store cannot show them anything, each with the reason. */
export const WITHOUT_ROWS: Readonly<Record<string, string>> = {
  echo: 'An echo stores nothing.',
  membership: 'A list of the live members stores nothing.',
  'unique-ids': 'Ids can be unique without stored data, as random ones are.',
};

const found: Expectation = { result: 'found' };
const allowed = (reason: string, except?: Expectation['except']): Expectation => ({
  result: 'allowed',
  reason,
  ...(except && { except }),
});
const noPass = (reason: string, except?: Expectation['except']): Expectation => ({
  ...allowed(reason, except),
  result: 'no pass',
});
const notApplicable = (reason: string): Expectation => ({ result: 'not applicable', reason });

const noEvents = notApplicable('No answer is a sequence of events.');
const nothingDeleted = notApplicable('Nothing is deleted.');
const idempotent = notApplicable('A write that is executed again changes nothing.');
const noReads = notApplicable('Every operation may write, so the primary executes it.');
const oneKeyPerWrite = notApplicable('A write changes only one item.');

/** The results for single operations on single values, under a definition that respects real time. */
const STRICT: Row['mistakes'] = {
  lose: found,
  twice: found,
  refused: found,
  stale: found,
  revive: nothingDeleted,
  half: oneKeyPerWrite,
  own: notApplicable('No operation reads what it has written.'),
  forget: found,
  damage: noPass(
    'A refusal violates no model, but a key that cannot be read in the end may have lost its data.',
  ),
  cut: notApplicable('No answer is a collection.'),
  split: found,
  skip: noEvents,
  repeat: noEvents,
  swap: noEvents,
  apart: noPass(
    'Some models allow separate copies, but a pass requires a write that was seen at another node.',
  ),
  stall: found,
  relay: found,
  undo: found,
};

const REGISTERS = { ...STRICT, revive: found };
const SETS = { ...STRICT, twice: idempotent, cut: found };
const LOGS = { ...STRICT, cut: found, skip: found, repeat: found, swap: found };
const QUEUES: Row['mistakes'] = {
  ...STRICT,
  refused: {
    result: 'found',
    except: { always: 'no pass' },
    reason: 'If every removal is refused as well, no client ever receives an element, which is legal.',
  },
  stale: noReads,
  stall: noReads,
  revive: found,
};
const REGISTER_TRANSACTIONS = { ...STRICT, half: found, own: found };
const LIST_TRANSACTIONS = { ...REGISTER_TRANSACTIONS, cut: found };
const TABLES = { ...LIST_TRANSACTIONS, revive: found };

const catchesUp = allowed('An old copy catches up long before the nodes must agree.');
/** The results that differ if only the end state must be complete. */
const EVENTUAL = {
  stale: catchesUp,
  cut: {
    result: 'found',
    except: { rarely: 'allowed' },
    reason: 'A read may lack items during the load, but not in the end.',
  },
} satisfies Partial<Row['mistakes']>;

const neverCatchesUp = noPass(
  'An old copy is consistent in itself, but a pass requires that the last write reaches every node.',
);
/** The results that differ if transactions need not respect real time. */
const OLD_SNAPSHOTS = {
  stale: allowed('A transaction that only reads can be ordered where its old snapshot was current.'),
  stall: neverCatchesUp,
} satisfies Partial<Row['mistakes']>;
const fracturedRead = allowed(
  'Each read returns a committed version, and this level does not require atomic visibility.',
);
const neverSeenAfterKill = noPass(
  'The definition allows a read of the initial state, but a pass requires a write that was seen after a kill.',
  { rarely: 'allowed' },
);
/** Read committed does not say which committed version a read returns. */
const ANY_COMMITTED_VERSION = {
  lose: noPass('A read may return any committed version, but a pass requires that the last write is seen.', {
    rarely: 'allowed',
  }),
  relay: allowed('A read may return any committed version.'),
  twice: allowed('The repeated write shows an older committed version again, which a read may return.'),
  ...OLD_SNAPSHOTS,
  half: fracturedRead,
  forget: neverSeenAfterKill,
  split: noPass(
    'Each primary returns committed versions, but a pass requires that the second one steps down.',
    { rarely: 'allowed' },
  ),
} satisfies Partial<Row['mistakes']>;

const AGREEMENT =
  'The workload also requires that all nodes end with the latest acknowledged write of each key.';
const prefixOfOneOrder = allowed(
  'Every copy is a prefix of the one order of all writes, so it has the predecessors of each of its writes.',
);

export const ROWS: readonly Row[] = [
  {
    workload: 'register',
    model: 'linearizable',
    definition:
      'Every operation takes effect once, between its call and its return (Herlihy and Wing, 1990).',
    mistakes: REGISTERS,
  },
  {
    workload: 'register',
    model: 'regular',
    definition: 'A read returns the last value written before it, or one written during it (Lamport, 1986).',
    mistakes: REGISTERS,
  },
  {
    workload: 'register',
    model: 'sequential',
    definition:
      'One order of all operations respects the order of each client, who therefore sees its own writes (Lamport, 1979).',
    mistakes: REGISTERS,
  },
  {
    workload: 'sessions',
    model: 'causal',
    definition: `A read sees every write that precedes it causally (Bouajjani and others, 2017). ${AGREEMENT}`,
    mistakes: REGISTERS,
    alsoCorrect: ['drops-token'],
  },
  {
    workload: 'sessions',
    model: 'read-your-writes',
    definition: `A read reflects the earlier writes of its session (Terry and others, 1994). ${AGREEMENT}`,
    mistakes: REGISTERS,
    alsoCorrect: ['drops-token'],
  },
  {
    workload: 'sessions',
    model: 'monotonic-reads',
    definition: `A read reflects the writes that its session has read before (Terry and others, 1994). ${AGREEMENT}`,
    mistakes: REGISTERS,
    alsoCorrect: ['drops-token'],
  },
  {
    workload: 'sessions',
    model: 'monotonic-writes',
    definition: `A node that has a write also has the earlier writes of that session (Terry and others, 1994). ${AGREEMENT}`,
    mistakes: { ...REGISTERS, stale: prefixOfOneOrder },
    alsoCorrect: ['drops-token', 'slow'],
  },
  {
    workload: 'sessions',
    model: 'writes-follow-reads',
    definition: `A node that has a write also has the writes that its session had read (Terry and others, 1994). ${AGREEMENT}`,
    mistakes: { ...REGISTERS, stale: prefixOfOneOrder },
    alsoCorrect: ['drops-token', 'slow'],
  },
  {
    workload: 'map',
    definition:
      'The nodes converge on a write that no update has replaced (Shapiro and others, 2011), and a node that has acknowledged or returned a key lacks it only after a delete.',
    mistakes: REGISTERS,
  },
  {
    workload: 'map',
    with: { mayVanish: true },
    definition:
      'Reads return written values, and the nodes converge on a write that no update has replaced (Shapiro and others, 2011).',
    mistakes: { ...REGISTERS, stale: catchesUp },
    alsoCorrect: ['slow'],
  },
  {
    workload: 'hash-slots',
    definition:
      'The registers are linearizable, and every key has exactly one owner (Karger and others, 1997).',
    mistakes: { ...STRICT, cut: found },
  },
  {
    workload: 'set',
    definition:
      'A read returns every element whose addition was acknowledged before it, and none that was refused (Jepsen’s set-full).',
    mistakes: SETS,
  },
  {
    workload: 'set',
    with: { mayBeStale: true, within: 5000 },
    definition:
      'In the end, every node returns every acknowledged element, and none that was refused (Jepsen’s set-full).',
    mistakes: { ...SETS, ...EVENTUAL },
    alsoCorrect: ['slow'],
  },
  {
    workload: 'set',
    model: 'causal',
    definition:
      'A read returns every element whose addition precedes it causally, and only elements that were added (Burckhardt, 2014).',
    mistakes: SETS,
    alsoCorrect: ['drops-token'],
  },
  {
    workload: 'broadcast',
    definition:
      'Every node eventually has every message that was broadcast, and no other (Hadzilacos and Toueg, 1994).',
    mistakes: { ...SETS, ...EVENTUAL },
    alsoCorrect: ['slow'],
  },
  {
    workload: 'counter',
    definition:
      'A read lies between the sum of the additions that ended before it and that of those that began before its end (Jepsen’s counter).',
    mistakes: STRICT,
  },
  {
    workload: 'counter',
    with: { mayBeStale: true },
    definition: 'The nodes converge on the sum of the additions that took effect (Shapiro and others, 2011).',
    mistakes: { ...STRICT, stale: catchesUp },
    alsoCorrect: ['slow'],
  },
  {
    workload: 'counter',
    model: 'read-your-writes',
    definition:
      'A read returns the sum of some additions that took effect, which include the earlier ones of its session (Terry and others, 1994).',
    mistakes: STRICT,
    alsoCorrect: ['drops-token'],
  },
  {
    workload: 'log',
    cheaper: { logs: 12, read: 0.15 },
    definition: 'Each log is a linearizable list that grows at its end (Herlihy and Wing, 1990).',
    mistakes: LOGS,
  },
  {
    workload: 'log',
    with: { mayBeStale: true, within: 5000 },
    definition:
      'Every read is a prefix of one order of the acknowledged entries, and in the end it is complete (Jepsen’s tests of Kafka).',
    mistakes: { ...LOGS, ...EVENTUAL },
    alsoCorrect: ['slow'],
  },
  {
    workload: 'consumers',
    definition:
      'Every read is a prefix of one order of the acknowledged entries, in the end it is complete, and a consumer that resumes skips no uncommitted entry (Kafka’s at-least-once delivery).',
    mistakes: { ...LOGS, ...EVENTUAL },
    alsoCorrect: ['slow'],
  },
  {
    workload: 'watch',
    definition:
      'A watcher receives the current entries and then every change once, in order (etcd’s watch guarantees). In the end, all copies agree.',
    mistakes: { ...LOGS, stale: allowed('Events may be delayed.'), revive: found },
    alsoCorrect: ['drops-token', 'slow'],
  },
  {
    workload: 'watch',
    with: { events: 'coalesced' },
    definition:
      'A watcher receives changes of each key in order, and always the last one (Consul’s blocking queries). In the end, all copies agree.',
    mistakes: {
      ...LOGS,
      stale: allowed('Events may be delayed.'),
      revive: found,
      repeat: allowed(
        'An answer may repeat the current value of a key, which leaves the watcher’s copy as it is.',
      ),
    },
    alsoCorrect: ['drops-token', 'slow'],
  },
  {
    workload: 'queue',
    definition: 'Each queue is a linearizable FIFO queue (Herlihy and Wing, 1990).',
    mistakes: QUEUES,
  },
  {
    workload: 'queue',
    with: { promise: 'total' },
    definition:
      'Every acknowledged element is dequeued exactly once, and no refused one is (Jepsen’s total-queue).',
    mistakes: QUEUES,
  },
  {
    workload: 'redelivery',
    definition:
      'A message that the broker has accepted is delivered until it is acknowledged, and never afterwards (AMQP 0-9-1).',
    mistakes: QUEUES,
  },
  {
    workload: 'jobs',
    cheaper: { ...QUEUE_PROMISES, batch: 2, work: 100 },
    definition:
      'An acknowledged job runs until an attempt succeeds, at one worker at a time and in the order of its group, unless it is cancelled or replaced.',
    mistakes: {
      ...QUEUES,
      lose: {
        ...found,
        except: { always: 'no pass' },
        reason: 'If no job ever runs, the workers may be unable to reach Labrys.',
      },
      refused: noPass('A store that refuses every request from some time on hands out no more jobs.', {
        rarely: 'found',
      }),
      damage: notApplicable('All jobs are in one key.'),
      skip: {
        ...found,
        except: { rarely: 'allowed' },
        reason: 'A job that does not reach its worker once is handed out again when its lease ends.',
      },
      repeat: found,
      swap: allowed('The jobs that a worker receives together may run in any order.'),
    },
  },
  {
    workload: 'list-append',
    model: 'strict-serializable',
    definition: 'The transactions have a serial order that respects real time (Papadimitriou, 1979).',
    mistakes: LIST_TRANSACTIONS,
  },
  {
    workload: 'list-append',
    model: 'serializable',
    definition: 'The transactions have a serial order (PL-3 in Adya, 1999).',
    mistakes: { ...LIST_TRANSACTIONS, ...OLD_SNAPSHOTS },
    alsoCorrect: ['slow'],
  },
  {
    workload: 'list-append',
    model: 'snapshot-isolation',
    definition:
      'A transaction reads from one snapshot, and concurrent ones do not write the same key (PL-SI in Adya, 1999).',
    mistakes: { ...LIST_TRANSACTIONS, ...OLD_SNAPSHOTS },
    alsoCorrect: ['slow'],
  },
  {
    workload: 'list-append',
    model: 'read-committed',
    definition:
      'A transaction sees its own writes and committed versions (PL-2 in Adya, 1999). The versions of a list extend each other, by one element for each append (Kingsbury and Alvaro, 2020).',
    mistakes: { ...LIST_TRANSACTIONS, ...OLD_SNAPSHOTS, half: fracturedRead },
    alsoCorrect: ['slow'],
  },
  {
    workload: 'list-append',
    model: 'causal',
    definition:
      'A transaction sees all writes of the transactions that precede it causally (Biswas and Enea, 2019).',
    mistakes: LIST_TRANSACTIONS,
    alsoCorrect: ['drops-token'],
  },
  {
    workload: 'rw-register',
    model: 'strict-serializable',
    definition: 'The transactions have a serial order that respects real time (Papadimitriou, 1979).',
    mistakes: REGISTER_TRANSACTIONS,
  },
  {
    workload: 'rw-register',
    model: 'serializable',
    definition: 'The transactions have a serial order (PL-3 in Adya, 1999).',
    mistakes: { ...REGISTER_TRANSACTIONS, ...OLD_SNAPSHOTS },
    alsoCorrect: ['slow'],
  },
  {
    workload: 'rw-register',
    model: 'read-committed',
    definition: 'A transaction sees its own writes and committed versions (PL-2 in Adya, 1999).',
    mistakes: { ...REGISTER_TRANSACTIONS, ...ANY_COMMITTED_VERSION },
    alsoCorrect: ['slow'],
  },
  {
    workload: 'predicates',
    model: 'serializable',
    cheaper: { perKey: 10 },
    definition:
      'The transactions have a serial order, in which each select returns all matching rows (PL-3 in Adya, 1999).',
    mistakes: { ...TABLES, ...OLD_SNAPSHOTS },
    alsoCorrect: ['slow'],
  },
  {
    workload: 'predicates',
    model: 'read-committed',
    definition:
      'A transaction sees its own writes and committed versions, also in its selects (PL-2 in Adya, 1999).',
    mistakes: {
      ...TABLES,
      ...ANY_COMMITTED_VERSION,
      revive: allowed('The row that comes back is an older committed version, which a read may return.'),
    },
    alsoCorrect: ['slow'],
  },
  {
    workload: 'bank',
    definition:
      'Every read returns all accounts, none is negative, and their total is constant (Jepsen’s bank).',
    mistakes: {
      ...STRICT,
      lose: noPass('A lost transfer keeps the total, but a pass requires that the last one is seen.', {
        rarely: 'allowed',
      }),
      relay: allowed('A lost transfer keeps the total.'),
      undo: {
        ...found,
        reason:
          'The rollback restores only the balances that no later transfer has changed, which changes the total.',
      },
      stall: neverCatchesUp,
      twice: allowed('A repeated transfer keeps the total.'),
      refused: allowed('The transfer keeps the total. If all are refused, a pass lacks one that succeeded.', {
        always: 'no pass',
      }),
      stale: allowed('An old copy has the right total.'),
      half: found,
      forget: neverSeenAfterKill,
      cut: found,
      split: noPass(
        'The copy of each primary has the right total, but a pass requires that the second one steps down.',
        { rarely: 'allowed' },
      ),
    },
    alsoCorrect: ['slow'],
  },
  {
    workload: 'atomic-commit',
    definition:
      'All nodes eventually reach the same decision on a requested transaction, and store its value exactly if it commits (Bernstein, Hadzilacos and Goodman, 1987).',
    mistakes: {
      ...STRICT,
      twice: idempotent,
      stale: allowed('A node may learn the decision later than the client.'),
      half: found,
    },
    alsoCorrect: ['slow'],
  },
  {
    workload: 'orders',
    definition:
      'An accepted order is known from then on, and is eventually carried out once or not at all. A refused one has no effect (Garcia-Molina and Salem, 1987).',
    mistakes: { ...STRICT, half: allowed('Payments and stock may disagree until the order has settled.') },
    alsoCorrect: ['slow'],
  },
  {
    workload: 'consensus',
    definition: 'Only one value is ever decided, and it was proposed and not refused (Lamport, 2001).',
    mistakes: {
      ...STRICT,
      twice: idempotent,
      stale: allowed('A node may learn the decision later.'),
      stall: allowed('The definition does not require that every node learns the decision.'),
    },
    alsoCorrect: ['slow'],
  },
  {
    workload: 'lock',
    definition:
      'Two processes never use a lock at the same time, fencing tokens increase, and a lock becomes available again (Kleppmann, 2016).',
    mistakes: {
      ...STRICT,
      twice: allowed('A repeated acquire only keeps others waiting until its lease ends.'),
      refused: noPass(
        'A refused acquire only keeps others waiting until its lease ends. If all are refused, no lock can be acquired in the end.',
        { rarely: 'allowed' },
      ),
      stale: noReads,
      stall: noReads,
      undo: allowed('A refused acquire only keeps others waiting, and nobody has received its token.'),
      revive: allowed('A released lock that is taken again only keeps others waiting until its lease ends.'),
      half: noReads,
    },
  },
  {
    workload: 'lease',
    definition:
      'A lease exists from its grant until its term ends, and no longer (Gray and Cheriton, 1989). A refused grant creates none.',
    mistakes: {
      ...STRICT,
      twice: allowed(
        'A repeated grant or renewal extends the lease a little, and the service may end it late.',
      ),
      revive: notApplicable('A lease ends by its time, and nothing is deleted.'),
      half: { result: 'found', reason: 'A list lacks a lease whose grant is only half visible.' },
      cut: found,
    },
  },
];
