import type { KnownProblem } from 'labrys';
import { CAUSAL_ANOMALIES, lostWritesIn, staleReadsIn } from '../../shared/signatures.ts';

export const known: readonly KnownProblem[] = [
  {
    signature: staleReadsIn('register', 'set', 'list-append', 'counter'),
    reason:
      'Without a watchdog, a primary that has been replaced serves stale reads until Patroni shuts it down.',
    issue: 'https://patroni.readthedocs.io/en/latest/watchdog.html',
    when: { during: ['leader change'] },
  },
  {
    signature: [...CAUSAL_ANOMALIES, 'sessions/convergence/lost', 'sessions/convergence/resurrected'],
    reason:
      'A new primary advances past the log position of a session even if a failover has lost that session’s write.',
    issue: 'docs/results/session-guarantees.md',
    when: { during: ['leader change'], options: { replication: ['asynchronous'] } },
  },
  {
    signature: lostWritesIn(
      'register',
      'set',
      'queue',
      'counter',
      'unique-ids',
      'list-append',
      'bank',
      'predicates',
    ),
    reason:
      'A primary that was paused can take the leader lock back from its successor, whose acknowledged writes are then lost.',
    issue: 'https://github.com/patroni/patroni/pull/2689',
    when: { versions: ['3.0.2'], after: ['pause', 'zombie-leader'], during: ['leader change'] },
  },
  {
    signature: ['*/recovery', '*/no verdict/recovery'],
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
    signature: '*/crash',
    reason:
      'If a paused primary takes the leader lock back, two nodes can begin timelines with the same number, and a standby then cannot replay the log.',
    issue: 'https://github.com/patroni/patroni/pull/2689',
    when: {
      versions: ['3.0.2'],
      after: ['pause', 'zombie-leader'],
      printed: ['updated leader lock during demoting self'],
      message: ['invalid lp'],
    },
  },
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
    signature: ['*/recovery', '*/no verdict/recovery'],
    reason: 'A standby that was killed around a change of timeline can reject its own log at every start.',
    issue: 'docker/products/patroni/README.md#known-problems',
    when: { message: ['but previous recovered WAL file came from timeline'] },
  },
];
