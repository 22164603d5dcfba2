import type { KnownProblem } from 'labrys';
import {
  EXITS,
  LOST_WRITES,
  POWER_FAILURES,
  STALE_READS,
  withComparingWatchers,
} from '../../shared/signatures.ts';

const LOSSES = [...LOST_WRITES, '*/stored data/wrong stored data', '*/convergence/diverged'];

export const known: readonly KnownProblem[] = [
  {
    signature: STALE_READS,
    reason:
      'A leader that has been replaced responds to `sync` without consulting a majority, so the next read can be stale.',
    issue: 'https://issues.apache.org/jira/browse/ZOOKEEPER-1675',
    when: { during: ['leader change'] },
  },
  ...withComparingWatchers({
    signature: LOSSES,
    reason:
      'A full disk leaves part of a record in the transaction log, and at its next start the server ignores everything behind it.',
    issue: 'docs/results/bugs-found.md#new',
    when: { after: ['disk-full'] },
  }),
  ...withComparingWatchers({
    signature: LOSSES,
    reason:
      'After a disk error, a server goes on without logging some committed transactions, and lacks them once it has lost its snapshot.',
    issue: 'https://issues.apache.org/jira/browse/ZOOKEEPER-4882',
    when: { after: ['disk-error'], printed: ['First digest mismatch on txn'] },
  }),
  ...withComparingWatchers({
    signature: LOSSES,
    reason:
      'A server does not sync the directory of a new transaction log, so a power failure can lose acknowledged writes.',
    issue: 'https://www.usenix.org/conference/osdi14/technical-sessions/presentation/pillai',
    when: { after: ['lost-names'] },
  }),
  {
    signature: '*/stored data/wrong stored data',
    reason:
      'A follower whose synchronization with its leader has failed can permanently lack some transactions.',
    issue: 'https://issues.apache.org/jira/browse/ZOOKEEPER-4394',
    when: {
      versions: ['3.8.0'],
      message: ['disagree about their znodes'],
      printed: ['because "pif" is null'],
    },
  },
  ...withComparingWatchers({
    signature: LOSSES,
    reason:
      'A follower stores a new epoch before the transactions that belong to it, so it can be elected without them.',
    issue: 'https://issues.apache.org/jira/browse/ZOOKEEPER-4643',
    when: { versions: ['3.8.0'], after: ['leader change'], printed: ['Truncating log to get in sync'] },
  }),
  {
    signature: EXITS,
    reason: 'A crash can leave the newest transaction log empty, and the server then never starts again.',
    issue: 'https://issues.apache.org/jira/browse/ZOOKEEPER-2332',
    when: { versions: ['3.8.0'], message: ['FileHeader.deserialize'] },
  },
  {
    signature: EXITS,
    reason:
      'A snapshot can refer to an ACL that it does not contain, and the server then never starts again.',
    issue: 'https://issues.apache.org/jira/browse/ZOOKEEPER-4846',
    when: { message: ['Failed to fetch acls for'] },
  },
  {
    signature: EXITS,
    reason:
      'A power failure can undo the renaming of the file with the current epoch, and the server then never starts again.',
    issue: 'docker/products/zookeeper/README.md#known-problems',
    when: { after: ['lost-names'], message: ['is older than the last zxid'] },
  },
  {
    signature: EXITS,
    reason:
      'A server does not sync its snapshots, so it may never start again after a power failure soon after its first start.',
    issue: 'docs/results/bugs-found.md#new',
    when: {
      after: POWER_FAILURES,
      message: ['No snapshot found', 'Unable to load database on disk'],
    },
  },
];
