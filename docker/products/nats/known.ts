import type { KnownProblem } from 'labrys';
import { evenWithoutFaults, LOST_WRITES, POWER_FAILURES, STAYS_DOWN } from '../../shared/signatures.ts';

const kindsOf = (check: string, ...kinds: readonly string[]): readonly string[] =>
  kinds.map((kind) => `${check}/${kind}`);

const SECOND_DELIVERIES = ['queue/*/duplicated', 'redelivery/*/delivered after ack'];
/** The signatures by which the workloads show that a replica lacks messages. */
const LOSSES = [
  ...LOST_WRITES.filter((signature) => !SECOND_DELIVERIES.includes(signature)),
  ...kindsOf('log/log', 'lost entry', 'skipped entry', 'inconsistent offset'),
  ...kindsOf('log/convergence', 'lost', 'diverged'),
  'watch/convergence/diverged',
];
/** The signatures by which they show that a replica has a message twice, or at another position than the others. */
const REPETITIONS = [
  'set/set-full/duplicated',
  ...kindsOf('log/log', 'duplicate entry', 'reordered entries'),
  ...kindsOf('log/convergence', 'duplicated', 'reordered'),
  ...kindsOf('watch/watches', 'repeated event', 'reordered event'),
  ...SECOND_DELIVERIES,
];
const DESTROYED_STREAM = {
  reason: 'A stream is synced to disk only every two minutes, so a power failure can destroy it.',
  issue: 'https://jepsen.io/analyses/nats-2.12.1',
};
const LOST_DEFINITION = {
  options: { sync: ['2m', '10s'] },
  after: POWER_FAILURES,
  printed: ['labrys/meta.inf": checksums do not match'],
};
const DIVERGENCE = {
  reason:
    'After a change of leader, the replicas of a stream can diverge, and some of them then lack or repeat messages.',
  issue: 'docs/results/bugs-found.md#new',
};
const REPLAYED_PURGE = {
  reason: 'A server that replays a purge after a restart also removes the messages of other subjects.',
  issue: 'https://github.com/nats-io/nats-server/issues/4196',
};

export const known: readonly KnownProblem[] = [
  {
    signature: evenWithoutFaults(
      'register/linearizable/lost update',
      'register/linearizable/not linearizable',
    ),
    reason: 'Two updates can both succeed in replacing the same revision of a key.',
    issue: 'https://github.com/nats-io/nats-server/issues/4320',
    when: { versions: ['2.9.10'] },
  },
  {
    signature: 'register/linearizable/stale read',
    reason: 'A former leader responds to reads with stale values.',
    issue: 'https://github.com/nats-io/nats-server/issues/7146',
    when: { during: ['leader change'] },
  },
  {
    signature: 'register/linearizable/not linearizable',
    reason: 'A compare-and-set begins with a read, so it fails if a former leader returns a stale value.',
    issue: 'https://github.com/nats-io/nats-server/issues/7146',
    when: { during: ['leader change'], message: ['should have succeeded'] },
  },
  {
    signature: [...LOSSES, ...REPETITIONS],
    reason:
      'Messages and acknowledgments are synced to disk only every two minutes, so a power failure can lose them.',
    issue: 'https://jepsen.io/analyses/nats-2.12.1',
    when: { options: { sync: ['2m', '10s'] }, after: POWER_FAILURES },
  },
  {
    signature: [...STAYS_DOWN, '*/no verdict/stored data'],
    ...DESTROYED_STREAM,
    when: {
      options: { sync: ['2m', '10s'] },
      after: POWER_FAILURES,
      message: ['stream not found', 'no write succeeded'],
    },
  },
  {
    signature: [...STAYS_DOWN, '*/no verdict/longest time without an acknowledged write'],
    ...DESTROYED_STREAM,
    when: { ...LOST_DEFINITION, message: ['no leader received the request'] },
  },
  {
    signature: '*/recovery/lasting damage',
    reason:
      'A power failure can destroy a server’s copy of a stream, which then cannot do without another server.',
    issue: 'docker/products/nats/README.md#known-problems',
    when: LOST_DEFINITION,
  },
  {
    signature: [...LOSSES, ...REPETITIONS],
    ...DIVERGENCE,
    when: { versions: ['2.9.10', '2.10.27'], during: ['leader change'] },
  },
  {
    // Such a message may first be read long after the change of leader.
    signature: 'set/set-full/lost',
    ...DIVERGENCE,
    when: {
      versions: ['2.9.10', '2.10.27'],
      after: ['leader change'],
      message: ['Its add was never acknowledged'],
    },
  },
  {
    // We infer that a consumer redelivers by sequence number. On a replica that has diverged, that number can belong to
    // a message of another queue.
    signature: ['queue/total queue/unexpected', 'redelivery/redelivery/unexpected'],
    ...DIVERGENCE,
    when: { versions: ['2.9.10', '2.10.27'], during: ['leader change'] },
  },
  {
    signature: [
      '*/stored data/wrong stored data',
      '*/no verdict/errors that no fault explains',
      '*/no verdict/recovery',
      '*/progress/a member was left behind under clean failures',
    ],
    ...DIVERGENCE,
    when: {
      versions: ['2.9.10', '2.10.27'],
      after: ['leader change'],
      message: [
        'disagree about the stream',
        'disagree about the contents of the stream',
        'a replica that is behind its leader',
      ],
    },
  },
  {
    signature: '*/stored data/wrong result of random commands',
    reason:
      'Once the newest message of a subject has been deleted, a request for its last message finds none.',
    issue: 'findings/nats-last-of-subject-after-deletion.sh',
    when: { versions: ['2.9.10'], message: ['reading the last of each subject'] },
  },
  {
    signature: '*/stored data/wrong result of random commands',
    reason: 'A new consumer can miscount its pending messages, or miss the last message of a subject.',
    issue: 'findings/nats-miscounts-by-sequence.sh',
    when: { versions: ['2.9.10'], message: ['the pending count of a new consumer', 'last_per_subject'] },
  },
  {
    signature: '*/stored data/wrong result of random commands',
    reason: 'Purging one subject makes a consumer skip other subjects, whose messages may then be deleted.',
    issue: 'findings/nats-purge-skips-messages.sh',
    when: { versions: ['2.9.10'], options: { 'random-commands': ['interest'] } },
  },
  {
    signature: ['*/stored data/wrong stored data', '*/stored data/wrong data during purge'],
    ...REPLAYED_PURGE,
    when: { versions: ['2.9.10'], after: ['admin', 'admin-crash'], message: ['has 0 of its 200 messages'] },
  },
  {
    signature: [...LOSSES, 'log/no verdict/convergence'],
    ...REPLAYED_PURGE,
    // A server prints this when it restarts with a stream on its disk.
    when: { versions: ['2.9.10'], after: ['admin', 'admin-crash'], printed: ['messages for stream'] },
  },
  {
    signature: 'watch/watches/repeated event',
    reason:
      'A consumer starts before the requested sequence number if its server has not reached that number yet.',
    issue: 'docker/products/nats/README.md#known-problems',
    when: { versions: ['2.9.10'], after: ['partition', 'kill', 'pause'], message: ['moved its watch'] },
  },
  {
    signature: SECOND_DELIVERIES,
    reason:
      'A leader confirms an acknowledgment without a majority, so its successor can deliver the message again.',
    issue: 'findings/nats-acknowledged-without-majority.sh',
    when: { versions: ['2.9.10'], during: ['leader change', 'partition', 'kill', 'pause'] },
  },
  {
    signature: STAYS_DOWN,
    reason:
      'After faults, a replica of a stream or a consumer may never catch up, so its server stays unhealthy.',
    issue: 'https://github.com/nats-io/nats-server/issues/5976',
    when: {
      versions: ['2.9.10', '2.10.27'],
      message: ['is not current', 'not current: group node unhealthy'],
    },
  },
  {
    // A read creates a consumer, which needs a leader for the metadata. If only reads fail, the server counts as left behind.
    signature: [
      ...kindsOf(
        '*/progress',
        'a quorum stalled under clean failures',
        'a member was left behind under clean failures',
      ),
      ...STAYS_DOWN,
    ],
    reason: 'A majority of the servers can keep voting without electing a leader for their metadata.',
    issue: 'https://github.com/nats-io/nats-server/issues/3943',
    when: {
      versions: ['2.9.10'],
      message: ['JetStream system temporarily unavailable'],
      printed: ['JetStream cluster no metadata leader'],
    },
  },
  {
    signature: '*/progress/a quorum stalled under clean failures',
    reason:
      'A server does not vote for a candidate whose log is newer but shorter, so a majority may elect no leader.',
    issue: 'docker/products/nats/README.md#known-problems',
    when: {
      versions: ['2.9.10'],
      after: ['partition'],
      during: ['leader change'],
      message: ['no node was the leader'],
    },
  },
  {
    signature: STAYS_DOWN,
    reason: 'A server whose disk has been full may never follow the leader of the metadata again.',
    issue: 'docker/products/nats/README.md#known-problems',
    when: {
      versions: ['2.9.10'],
      after: ['disk-full'],
      message: ['not established contact with a meta leader', 'not current with the meta leader'],
    },
  },
  {
    signature: STAYS_DOWN,
    reason: 'A server that has failed to write its Raft log may stop responding until it is restarted.',
    issue: 'docker/products/nats/README.md#known-problems',
    when: {
      versions: ['2.9.10'],
      after: ['disk-full', 'disk-error'],
      message: ['gave up after'],
      printed: ['Critical write error'],
    },
  },
  {
    signature: '*/crash',
    reason:
      'A server can lose the Raft log of a consumer without any disk fault, and then disables JetStream.',
    issue: 'docker/products/nats/README.md#known-problems',
    when: {
      versions: ['2.9.10'],
      message: ['JetStream Shutdown'],
      printed: ['Critical write error: error opening msg block file'],
    },
  },
  {
    signature: STAYS_DOWN,
    reason: 'After faults, a server may stop answering its health check. The cause is unknown.',
    issue: 'docker/products/nats/README.md#known-problems',
    when: { versions: ['2.9.10'], message: ['gave up after'], printed: ['not cleaned up, retrying'] },
  },
  {
    signature: ['watch/recovery/no recovery', 'watch/no verdict/recovery'],
    reason:
      'After faults, some watchers may get no answer while the servers keep failing to remove old consumers.',
    issue: 'docker/products/nats/README.md#known-problems',
    when: { versions: ['2.9.10'], message: ['no answer in'], printed: ['not cleaned up, retrying'] },
  },
];
