import type { KnownProblem } from 'labrys';
import { EXITS, inWorkloads, LOST_WRITES, NO_RECOVERY, STALE_READS } from '../../shared/signatures.ts';
import { serverProblems } from '../postgresql/known.ts';

/** A running primary prints this when it finds that another node has its lock. */
const LOST_LOCK = 'Demoting self (immediate-nolock)';
const REPLAY_PANICS = ['invalid lp', 'could not locate a valid checkpoint record'];
const TWO_TIMELINES = {
  reason:
    'If a former primary takes the leader lock back, two nodes can begin timelines with the same number, and a standby then cannot replay the log.',
  issue: 'https://github.com/patroni/patroni/pull/2689',
};

const INTERRUPTED_REWIND = {
  reason:
    'If the primary fails while a former primary is being rewound, Patroni keeps the half-copied files, and the server cannot start.',
  issue: 'docker/products/patroni/README.md#known-problems',
};
/** Patroni prints this if `pg_rewind` has lost its connection after it began to replace files. */
const LOST_SOURCE = 'unexpected result while fetching remote files';

export const known: readonly KnownProblem[] = [
  ...serverProblems,
  {
    signature: EXITS,
    ...INTERRUPTED_REWIND,
    when: { versions: ['3.0.2'], printed: [LOST_SOURCE], message: ['read 0 of'] },
  },
  { signature: NO_RECOVERY, ...INTERRUPTED_REWIND, when: { versions: ['3.0.2'], printed: [LOST_SOURCE] } },
  {
    signature: STALE_READS,
    reason:
      'Without a watchdog, a primary that has been replaced serves stale reads until Patroni shuts it down.',
    issue: 'https://patroni.readthedocs.io/en/latest/watchdog.html',
    when: { during: ['leader change'] },
  },
  {
    signature: inWorkloads(LOST_WRITES, 'sessions'),
    reason:
      'A new primary advances past the log position of a session even if a failover has lost that session’s write.',
    issue: 'docs/results/session-guarantees.md',
    when: { during: ['leader change'], options: { replication: ['asynchronous'] } },
  },
  {
    signature: NO_RECOVERY,
    reason:
      'If a paused primary takes the leader lock back, the standbys cannot follow it, and synchronous commits block.',
    issue: 'https://github.com/patroni/patroni/pull/2689',
    when: {
      versions: ['3.0.2'],
      after: ['pause', 'zombie-leader'],
      printed: ['of the primary is behind recovery timeline'],
    },
  },
  {
    signature: EXITS,
    ...TWO_TIMELINES,
    when: {
      versions: ['3.0.2'],
      printed: [LOST_LOCK],
      message: [...REPLAY_PANICS, 'record with incorrect prev-link'],
    },
  },
  {
    // The node's last output may consist only of Patroni's messages.
    signature: NO_RECOVERY,
    ...TWO_TIMELINES,
    when: { versions: ['3.0.2'], printed: REPLAY_PANICS },
  },
  // A successor that has a fault of its own may never notice that it has lost the lock.
  ...[{ printed: [LOST_LOCK] }, { after: ['pause', 'zombie-leader'] }].map((evidence) => ({
    signature: LOST_WRITES,
    reason:
      'A primary that was paused or isolated can take the leader lock back from its successor, whose acknowledged writes are then lost.',
    issue: 'https://github.com/patroni/patroni/pull/2689',
    when: { versions: ['3.0.2'], during: ['leader change'], ...evidence },
  })),
  {
    signature: '*/recovery/lasting damage',
    reason:
      'If the primary fails before it has registered a new synchronous standby, no other node takes over.',
    issue: 'docker/products/patroni/README.md#known-problems',
    when: {
      options: { replication: ['synchronous'] },
      message: ['acknowledged no write'],
      printed: ['because i am not the healthiest node'],
    },
  },
  {
    signature: 'unique-ids/unique ids/duplicate id',
    reason:
      'After a crash, a sequence of PostgreSQL can repeat a value that a committed transaction has received.',
    issue: 'findings/postgresql-repeated-sequence-value.sh',
    when: { printed: ['database system was interrupted; last known up'] },
  },
  {
    signature: NO_RECOVERY,
    reason: 'A standby that was killed around a change of timeline can reject its own log at every start.',
    issue: 'docker/products/patroni/README.md#known-problems',
    when: { message: ['but previous recovered WAL file came from timeline'] },
  },
];
