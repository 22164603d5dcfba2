/**
 * Adds and removes filler messages, runs maintenance commands, and compares the replicas of the stream.
 *
 * A stream cannot change many messages atomically. Instead, each batch of filler messages ends with a marker, which is
 * published after all changes to the batch have been acknowledged. Only batches that have a marker are checked.
 */
import { type AdminOperation, type Node, type SystemContext, Violation } from 'labrys';
import { namesOf, requireAgreement } from '../agreement.ts';
import { ignoreUnlessViolation } from '../ballast.ts';
import { connectTo, type NatsClient, STREAM } from './connection.ts';
import { jetStreamOf } from './monitoring.ts';

/** A batch has this many messages that stay, and as many that are purged. The two kinds alternate. */
const BATCH = 200;
const PAYLOAD = '.'.repeat(2000);
const REQUEST_MS = 3000;

async function withClient<T>(node: Node, act: (client: NatsClient) => Promise<T>): Promise<T> {
  const client = await connectTo(node.address('client'), REQUEST_MS);
  try {
    return await act(client);
  } finally {
    await client.nats.close();
  }
}

/** Throws a {@link Violation} if a finished batch lacks a message, or has one that was removed. */
async function checkBatches({ manager }: NatsClient): Promise<void> {
  const { state } = await manager.streams.info(STREAM, { subjects_filter: 'ballast.>' });
  const subjects = Object.keys(state.subjects ?? {}).map((subject) => subject.split('.'));
  for (const [batch, own] of Map.groupBy(subjects, ([, name]) => name)) {
    const { done, kept = [], purged = [], deleted = [] } = Object.groupBy(own, ([, , kind = '']) => kind);
    const removed = purged.length + deleted.length;
    if (done && (kept.length !== BATCH || removed > 0))
      throw new Violation(
        `the filler batch ${batch} has ${kept.length} of its ${BATCH} messages, and ${removed} that were removed`,
      );
  }
}

export const admin: Readonly<Record<string, AdminOperation>> = {
  purge: {
    about: 'publish filler messages among those of the workload, and delete or purge every second one',
    run: (at, { time }) =>
      withClient(at, async (client) => {
        const { stream, manager } = client;
        const batch = `ballast.${Math.round(time.now())}`;
        const { seq } = await stream.publish(`${batch}.deleted`, PAYLOAD);
        const subjects = Array.from(
          { length: 2 * BATCH },
          (_, i) => `${batch}.${i % 2 === 0 ? 'kept' : 'purged'}.${i}`,
        );
        await Promise.all(subjects.map((subject) => stream.publish(subject, PAYLOAD)));
        await manager.streams.deleteMessage(STREAM, seq, false);
        const { purged } = await manager.streams.purge(STREAM, { filter: `${batch}.purged.*` });
        await stream.publish(`${batch}.done`);
        await checkBatches(client).catch(ignoreUnlessViolation);
        return `the stream has purged ${purged} messages`;
      }),
  },
  'step-down': {
    about: 'make the leader of the stream hand over to another replica',
    atLeader: true,
    async run(at, context) {
      await withClient(at, ({ nats }) =>
        nats.request(`$JS.API.STREAM.LEADER.STEPDOWN.${STREAM}`, '', { timeout: REQUEST_MS }),
      );
      if ((await jetStreamOf(at, context)).stream?.leader === at.name)
        throw new Error(`${at.name} is still the leader`);
      return `${at.name} no longer leads the stream`;
    },
  },
};

/** Compares the number of messages in each replica, and checks the filler messages. See {@link System.verify}. */
export async function verify(nodes: readonly Node[], context: SystemContext): Promise<string> {
  const replicasOf = (some: readonly Node[]) =>
    Promise.all(some.map(async (node) => (await jetStreamOf(node, context)).replica));
  const found = await replicasOf(nodes);
  const holders = nodes.filter((_, i) => found[i] !== undefined);
  await requireAgreement('the stream', holders, context, async () => {
    const replicas = await replicasOf(holders);
    const ends = replicas.map((replica) => replica?.last_seq);
    if (new Set(ends).size > 1)
      throw new Error(`the replicas end at the sequence numbers ${ends.join(', ')}`);
    return replicas.map((replica) => `${replica?.messages} messages up to number ${replica?.last_seq}`);
  });
  await withClient(nodes[0] as Node, checkBatches);
  return `the stream on ${namesOf(holders)}`;
}
