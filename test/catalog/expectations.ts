/**
 * The result that Labrys must report for each mistake of the reference store, for every workload and model.
 *
 * Each result is derived from the definition in its row, not from a run. If a run disagrees, fix the workload or its
 * checker. Change an expectation only if it misreads the definition, and say so in the commit message.
 */
import type { ModelName } from 'knossos-js';
import type { Pairs } from '../../harness/plan/test-options.ts';
import { QUEUE_PROMISES } from '../../workloads/testing/job-workers.ts';
import type { Mistake, Timing, Variant } from './store/mistakes.ts';

/**
 * The expected result of testing a store that makes a particular mistake:
 *
 * - `found`: the mistake produces histories that the definition forbids, so the test must report a violation.
 * - `no pass`: the history may be legal, but it is not evidence of a working store, so the test must not pass.
 * - `allowed`: the definition allows every history with this mistake, so the test must not report a violation.
 * - `not applicable`: the operations give the store no opportunity to make the mistake, so the test must pass.
 */
export type Expected = 'found' | 'no pass' | 'allowed' | 'not applicable';

interface Expectation {
  readonly result: Expected;
  /** Overrides `result` for particular timings of the mistake, such as `rarely`. */
  readonly except?: Partial<Record<Timing, Expected>>;
  /**
   * Why this result is expected. The result `found` needs no reason, because it follows directly from the definition of
   * the guarantee.
   */
  readonly reason?: string;
}

export interface Row {
  readonly workload: string;
  readonly model?: ModelName;
  readonly with?: Pairs;
  /**
   * Additional workload options that are omitted from this row's title in the catalog. Some of them shorten the
   * history, because explaining a violation in a long history takes too much time. Others describe the reference store.
   */
  readonly cheaper?: Pairs;
  /** The guarantee that the workload and model require, with a citation of its source. */
  readonly definition: string;
  readonly mistakes: Readonly<Record<Mistake, Expectation>>;
  /**
   * Additional variants of the reference store that must pass with this workload and model, because the guarantee is
   * weak enough to allow them. A variant that appears in no such list must pass with every workload and model.
   */
  readonly alsoCorrect?: readonly Variant[];
}

/**
 * The workloads that are omitted from the catalog because the reference store's mistakes cannot affect them. Each is
 * mapped to the reason.
 */
export const WITHOUT_ROWS: Readonly<Record<string, string>> = {
  echo: 'Echoing a message does not store any data.',
  membership: 'Listing the live members does not store any data.',
  'unique-ids': 'IDs can be unique without any stored data, for example if they are random.',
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

const noEvents = notApplicable('No response contains a sequence of events.');
const nothingDeleted = notApplicable('Nothing is deleted.');
const idempotent = notApplicable('Executing a write a second time has no effect.');
const noReads = notApplicable('Every operation may write, so the primary executes it.');
const oneKeyPerWrite = notApplicable('A write changes only one item.');

/**
 * The expected result of each mistake under a strict guarantee. This applies to workloads that respect real time and
 * access a single value per operation.
 */
const STRICT: Row['mistakes'] = {
  lose: found,
  twice: found,
  refused: found,
  stale: found,
  revive: nothingDeleted,
  half: oneKeyPerWrite,
  own: notApplicable('No operation reads its own writes.'),
  forget: found,
  damage: noPass(
    'Rejecting a request does not violate any model, but a key that cannot be read at the end may have lost its data.',
  ),
  cut: notApplicable('No response contains a collection.'),
  split: found,
  skip: noEvents,
  repeat: noEvents,
  swap: noEvents,
  apart: noPass(
    'Some models allow separate copies, but a pass requires a write that was seen on another node.',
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
    reason:
      'A store that rejects every request also rejects every dequeue, so no client ever receives an element, and such a history is legal.',
  },
  stale: noReads,
  stall: noReads,
  revive: found,
};
const REGISTER_TRANSACTIONS = { ...STRICT, half: found, own: found };
const LIST_TRANSACTIONS = { ...REGISTER_TRANSACTIONS, cut: found };
const TABLES = { ...LIST_TRANSACTIONS, revive: found };

const catchesUp = allowed('A stale copy catches up long before the nodes are required to agree.');
/**
 * Overrides of the expected results for eventually consistent workloads, in which only the final reads have to be
 * complete.
 */
const EVENTUAL = {
  stale: catchesUp,
  cut: {
    result: 'found',
    except: { rarely: 'allowed' },
    reason: 'A read may be missing items while the load is running, but the final reads must be complete.',
  },
} satisfies Partial<Row['mistakes']>;

const neverCatchesUp = noPass(
  'The backup’s stale copy is internally consistent, so the history is legal, but a pass requires the last write to reach every node.',
);
/** The expected results that change when transactions do not have to respect real time. */
const OLD_SNAPSHOTS = {
  stale: allowed(
    'A read-only transaction can be ordered at the point where its stale snapshot was still current.',
  ),
  stall: neverCatchesUp,
} satisfies Partial<Row['mistakes']>;
const fracturedRead = allowed(
  'Each read returns a committed version, and read committed does not require atomic visibility.',
);
const neverSeenAfterKill = noPass(
  'The guarantee allows a read to return the initial state, but a pass requires evidence that a write survived a kill.',
  { rarely: 'allowed' },
);
/**
 * The expected results that change under read committed, which does not specify which committed version a read returns.
 */
const ANY_COMMITTED_VERSION = {
  lose: noPass('A read may return any committed version, but a pass requires the last write to be seen.', {
    rarely: 'allowed',
  }),
  relay: allowed('A read may return any committed version.'),
  twice: allowed(
    'The repeated write brings back an older committed version, which a read is allowed to return.',
  ),
  ...OLD_SNAPSHOTS,
  half: fracturedRead,
  forget: neverSeenAfterKill,
  split: noPass(
    'Each primary returns committed versions, but a pass requires the second primary to step down.',
    { rarely: 'allowed' },
  ),
} satisfies Partial<Row['mistakes']>;

const AGREEMENT =
  'The workload also requires all nodes to end up with the latest acknowledged write to each key.';
const prefixOfOneOrder = allowed(
  'All writes have a single order and every copy holds a prefix of it, so a copy that has a write also has all earlier writes.',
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
    definition:
      'A read returns the last value written before it, or a value written concurrently with it (Lamport, 1986).',
    mistakes: REGISTERS,
  },
  {
    workload: 'register',
    model: 'sequential',
    definition:
      'There is a single order of all operations that preserves each client’s order, so a client sees its own writes (Lamport, 1979).',
    mistakes: REGISTERS,
  },
  {
    workload: 'sessions',
    model: 'causal',
    definition: `A read sees every write that causally precedes it (Bouajjani et al., 2017). ${AGREEMENT}`,
    mistakes: REGISTERS,
    alsoCorrect: ['drops-token'],
  },
  {
    workload: 'sessions',
    model: 'read-your-writes',
    definition: `A read reflects the earlier writes of its session (Terry et al., 1994). ${AGREEMENT}`,
    mistakes: REGISTERS,
    alsoCorrect: ['drops-token'],
  },
  {
    workload: 'sessions',
    model: 'monotonic-reads',
    definition: `A read reflects every write that its session has already observed (Terry et al., 1994). ${AGREEMENT}`,
    mistakes: REGISTERS,
    alsoCorrect: ['drops-token'],
  },
  {
    workload: 'sessions',
    model: 'monotonic-writes',
    definition: `A node that has a write also has the earlier writes from the same session (Terry et al., 1994). ${AGREEMENT}`,
    mistakes: { ...REGISTERS, stale: prefixOfOneOrder },
    alsoCorrect: ['drops-token', 'slow'],
  },
  {
    workload: 'sessions',
    model: 'writes-follow-reads',
    definition: `A node that has a write also has every write that the writing session had read (Terry et al., 1994). ${AGREEMENT}`,
    mistakes: { ...REGISTERS, stale: prefixOfOneOrder },
    alsoCorrect: ['drops-token', 'slow'],
  },
  {
    workload: 'map',
    definition:
      'For each key, the nodes converge on a value that no later update has overwritten (Shapiro et al., 2011). Once a node has acknowledged or returned a key, the key disappears from that node only after a delete.',
    mistakes: REGISTERS,
  },
  {
    workload: 'map',
    with: { mayVanish: true },
    definition:
      'Reads return only values that were written, and the nodes converge on a value that no later update has overwritten (Shapiro et al., 2011).',
    mistakes: { ...REGISTERS, stale: catchesUp },
    alsoCorrect: ['slow'],
  },
  {
    workload: 'hash-slots',
    definition: 'The registers are linearizable, and every key has exactly one owner (Karger et al., 1997).',
    mistakes: { ...STRICT, cut: found },
  },
  {
    workload: 'set',
    definition:
      'A read returns every element whose addition was acknowledged before the read began, and no element that was rejected (Jepsen’s set-full).',
    mistakes: SETS,
  },
  {
    workload: 'set',
    with: { mayBeStale: true, within: 5000 },
    definition:
      'At the end, every node returns every acknowledged element, and no element that was rejected (Jepsen’s set-full).',
    mistakes: { ...SETS, ...EVENTUAL },
    alsoCorrect: ['slow'],
  },
  {
    workload: 'set',
    model: 'causal',
    definition:
      'A read returns every element whose addition causally precedes it, and only elements that were added (Burckhardt, 2014).',
    mistakes: SETS,
    alsoCorrect: ['drops-token'],
  },
  {
    workload: 'broadcast',
    definition:
      'Every node eventually has every message that was broadcast, and no other messages (Hadzilacos and Toueg, 1994).',
    mistakes: { ...SETS, ...EVENTUAL },
    alsoCorrect: ['slow'],
  },
  {
    workload: 'counter',
    definition:
      'A read returns at least the sum of the additions that completed before it began, and at most the sum of the additions that began before it completed (Jepsen’s counter).',
    mistakes: STRICT,
  },
  {
    workload: 'counter',
    with: { mayBeStale: true },
    definition: 'The nodes converge on the sum of the additions that took effect (Shapiro et al., 2011).',
    mistakes: { ...STRICT, stale: catchesUp },
    alsoCorrect: ['slow'],
  },
  {
    workload: 'counter',
    model: 'read-your-writes',
    definition:
      'A read returns the sum of a subset of the additions that took effect. That subset must include the earlier additions of the same session (Terry et al., 1994).',
    mistakes: STRICT,
    alsoCorrect: ['drops-token'],
  },
  {
    workload: 'log',
    cheaper: { logs: 12, read: 0.15 },
    definition: 'Each log is a linearizable append-only list (Herlihy and Wing, 1990).',
    mistakes: LOGS,
  },
  {
    workload: 'log',
    with: { mayBeStale: true, within: 5000 },
    definition:
      'The acknowledged entries have a single order. Every read returns a prefix of that order, and the final reads return all of it (Jepsen’s tests of Kafka).',
    mistakes: { ...LOGS, ...EVENTUAL },
    alsoCorrect: ['slow'],
  },
  {
    workload: 'consumers',
    definition:
      'The acknowledged entries have a single order. Every read returns a prefix of that order, and the final reads return all of it. A consumer that resumes does not skip any uncommitted entry (Kafka’s at-least-once delivery).',
    mistakes: { ...LOGS, ...EVENTUAL },
    alsoCorrect: ['slow'],
  },
  {
    workload: 'watch',
    definition:
      'A watcher receives the current entries and then every change once, in order (etcd’s watch guarantees). At the end, all copies agree.',
    mistakes: { ...LOGS, stale: allowed('A watcher is allowed to receive events late.'), revive: found },
    alsoCorrect: ['drops-token', 'slow'],
  },
  {
    workload: 'watch',
    with: { events: 'coalesced' },
    definition:
      'A watcher receives the changes to each key in order, and may skip some but never the last (Consul’s blocking queries). At the end, all copies agree.',
    mistakes: {
      ...LOGS,
      stale: allowed('A watcher is allowed to receive events late.'),
      revive: found,
      repeat: allowed(
        'A response may repeat the current value of a key, because that does not change the watcher’s copy.',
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
      'Every acknowledged element is dequeued exactly once, and a rejected element is never dequeued (Jepsen’s total-queue).',
    mistakes: QUEUES,
  },
  {
    workload: 'redelivery',
    definition:
      'A message that the broker has accepted is delivered until it is acknowledged, and never afterward (AMQP 0-9-1).',
    mistakes: {
      ...QUEUES,
      refused: { ...QUEUES.refused, except: { always: 'no pass', 'near-end': 'no pass' } },
    },
  },
  {
    workload: 'jobs',
    cheaper: { ...QUEUE_PROMISES, batch: 2, work: 100 },
    definition:
      'Unless it is canceled or replaced, an acknowledged job is retried until an attempt succeeds. It runs on one worker at a time, and in order within its group.',
    mistakes: {
      ...QUEUES,
      lose: {
        ...found,
        except: { always: 'no pass' },
        reason:
          'If no job ever runs, the cause might just be that the workers cannot reach Labrys, so Labrys cannot blame the queue.',
      },
      refused: noPass(
        'Once a store starts to reject every request, it does not hand out any more jobs, so the rejected jobs never run.',
        {
          rarely: 'found',
        },
      ),
      damage: notApplicable('All jobs are stored under a single key.'),
      skip: {
        ...found,
        except: { rarely: 'allowed' },
        reason:
          'If a job fails to reach its worker just once, it is handed out again when its lease expires.',
      },
      repeat: found,
      swap: allowed('Jobs that a worker receives in the same batch may run in any order.'),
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
      'A transaction reads from a single snapshot, and concurrent transactions do not write the same key (PL-SI in Adya, 1999).',
    mistakes: { ...LIST_TRANSACTIONS, ...OLD_SNAPSHOTS },
    alsoCorrect: ['slow'],
  },
  {
    workload: 'list-append',
    model: 'read-committed',
    definition:
      'Apart from its own writes, a transaction sees only committed versions (PL-2 in Adya, 1999). Each version of a list extends the previous version, with one new element per append (Kingsbury and Alvaro, 2020).',
    mistakes: { ...LIST_TRANSACTIONS, ...OLD_SNAPSHOTS, half: fracturedRead },
    alsoCorrect: ['slow'],
  },
  {
    workload: 'list-append',
    model: 'causal',
    definition:
      'A transaction sees all writes of the transactions that causally precede it (Biswas and Enea, 2019).',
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
    definition: 'Apart from its own writes, a transaction sees only committed versions (PL-2 in Adya, 1999).',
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
      'Apart from its own writes, a transaction sees only committed versions, even in its selects (PL-2 in Adya, 1999).',
    mistakes: {
      ...TABLES,
      ...ANY_COMMITTED_VERSION,
      revive: allowed(
        'The row that comes back is an older committed version, which a read is allowed to return.',
      ),
    },
    alsoCorrect: ['slow'],
  },
  {
    workload: 'bank',
    definition:
      'Every read returns all accounts, no balance is negative, and the total balance is constant (Jepsen’s bank).',
    mistakes: {
      ...STRICT,
      lose: noPass(
        'Losing a transfer does not change the total balance, but a pass requires the last transfer to be seen.',
        {
          rarely: 'allowed',
        },
      ),
      relay: allowed('Losing a transfer does not change the total balance.'),
      undo: {
        ...found,
        reason:
          'The rollback restores only the balances that no later transfer has changed, which changes the total.',
      },
      stall: neverCatchesUp,
      twice: allowed('Repeating a transfer does not change the total balance.'),
      refused: allowed(
        'Applying a rejected transfer does not change the total balance. If every transfer is rejected, the test cannot pass, because at least one must succeed.',
        {
          always: 'no pass',
        },
      ),
      stale: allowed('A stale copy still has the correct total balance.'),
      half: found,
      forget: neverSeenAfterKill,
      cut: found,
      split: noPass(
        'Each primary’s copy has the correct total, but a pass requires the second primary to step down.',
        { rarely: 'allowed' },
      ),
    },
    alsoCorrect: ['slow'],
  },
  {
    workload: 'atomic-commit',
    definition:
      'All nodes eventually reach the same decision on a requested transaction, and store its value if and only if it commits (Bernstein, Hadzilacos and Goodman, 1987).',
    mistakes: {
      ...STRICT,
      twice: idempotent,
      stale: allowed('A node may learn the outcome of a transaction later than the client does.'),
      half: found,
    },
    alsoCorrect: ['slow'],
  },
  {
    workload: 'orders',
    definition:
      'An accepted order is never forgotten, and is eventually either carried out exactly once or not at all. A rejected order has no effect (Garcia-Molina and Salem, 1987).',
    mistakes: {
      ...STRICT,
      half: allowed('The payment records and the inventory may disagree until the order has settled.'),
    },
    alsoCorrect: ['slow'],
  },
  {
    workload: 'consensus',
    definition:
      'Only one value is ever decided, and it must come from a proposal that was not rejected (Lamport, 2001).',
    mistakes: {
      ...STRICT,
      twice: idempotent,
      stale: allowed('A node is allowed to learn the decided value late.'),
      stall: allowed('Consensus does not require every node to learn the decided value.'),
    },
    alsoCorrect: ['slow'],
  },
  {
    workload: 'lock',
    definition:
      'Two processes never use a lock at the same time, fencing tokens increase, and a lock eventually becomes available again (Kleppmann, 2016).',
    mistakes: {
      ...STRICT,
      twice: allowed('A repeated acquire only makes other clients wait until its lease expires.'),
      refused: noPass(
        'A rejected acquire that takes effect only makes other clients wait until its lease expires. If every acquire is rejected, the test cannot pass, because no lock can be acquired at the end.',
        { rarely: 'allowed' },
      ),
      stale: noReads,
      stall: noReads,
      undo: allowed(
        'A rejected acquire only makes other clients wait, and no client ever receives its token.',
      ),
      revive: allowed(
        'If a released lock becomes held again, other clients only have to wait until its lease expires.',
      ),
      half: noReads,
    },
  },
  {
    workload: 'lease',
    definition:
      'A lease exists from the time it is granted until its term ends, and no longer (Gray and Cheriton, 1989). A rejected grant does not create a lease.',
    mistakes: {
      ...STRICT,
      twice: allowed(
        'A repeated grant or renewal extends the lease slightly, and the service is allowed to expire a lease late.',
      ),
      revive: notApplicable('Leases expire on their own, so nothing is deleted.'),
      half: {
        result: 'found',
        reason: 'If a grant is only half visible, its lease is missing from the list of leases.',
      },
      cut: found,
    },
  },
];
