import type { KnownProblem } from 'labrys';
import { inWorkloads, LOST_WRITES, NO_RECOVERY } from '../../shared/signatures.ts';

/** The problems of asynchronous replication, which Redis and Valkey have both with Sentinel and in a cluster. */
export const failoverProblems: readonly KnownProblem[] = [
  {
    signature: LOST_WRITES,
    reason:
      'Replication is asynchronous, so a failover can lose acknowledged writes, and a primary that has been replaced goes on serving its clients for a while.',
    issue: 'https://redis.io/docs/latest/operate/oss_and_stack/management/replication/',
    when: { during: ['leader change'], options: { wait: ['0'] } },
  },
  {
    signature: inWorkloads(LOST_WRITES, 'register'),
    reason:
      'Even with WAIT, a read can return a write that no replica has received, and a failover then discards that write.',
    issue: 'https://redis.io/docs/latest/commands/wait/',
    when: { during: ['leader change'] },
  },
  {
    signature: '*/no verdict/writes acknowledged by an isolated node',
    reason:
      'Replication is asynchronous, so a primary acknowledges writes even while it cannot reach any replica.',
    issue: 'https://redis.io/docs/latest/operate/oss_and_stack/management/replication/',
    when: { options: { wait: ['0'] } },
  },
];

export const known: readonly KnownProblem[] = [
  ...failoverProblems,
  {
    signature: 'queue/stored data/wrong stored data',
    reason: 'A replica does not learn how many entries a consumer group has read.',
    issue: 'https://github.com/redis/redis/issues/12898',
    when: { versions: ['7.0'], options: { queues: ['stream'] }, message: ['about their consumer groups'] },
  },
  {
    signature: [...NO_RECOVERY, '*/no verdict/errors that no fault explains'],
    reason: 'After a single failed disk sync, a primary rejects writes until it is restarted.',
    issue: 'docs/results/bugs-found.md#new',
    when: { after: ['disk-error'], message: ['MISCONF Errors writing to the AOF file'] },
  },
];
