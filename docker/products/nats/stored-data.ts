/**
 * Adds and removes filler messages, runs maintenance commands, and compares the replicas of the stream.
 *
 * A stream cannot change many messages atomically. Instead, each batch of filler messages ends with a marker, which is
 * published after all changes to the batch have been acknowledged. Only batches that have a marker are checked.
 */
import { type AdminOperation, type Node, type SystemContext, Violation } from 'labrys';
import { checksumOf, namesOf, requireAgreement } from '../../shared/stored-data/agreement.ts';
import { ignoreUnlessViolation } from '../../shared/stored-data/ballast.ts';
import { type NatsClient, STREAM, withClient } from './connection.ts';
import { jetStreamOf } from './monitoring.ts';
import { changeScratchStreams, checkScratchStreams, getAll } from './random-commands/random-commands.ts';

/** A batch has this many messages that stay, and as many that are purged. The two kinds alternate. */
const BATCH = 200;
const PAYLOAD = '.'.repeat(2000);
const REQUEST_MS = 3000;
/** The replicas' contents are compared for about this many sequence numbers, which are spread evenly. */
const COMPARED = 3000;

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
        await changeScratchStreams(at);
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
      await changeScratchStreams(at);
      await withClient(at, ({ nats }) =>
        nats.request(`$JS.API.STREAM.LEADER.STEPDOWN.${STREAM}`, '', { timeout: REQUEST_MS }),
      );
      if ((await jetStreamOf(at, context)).stream?.leader === at.name)
        throw new Error(`${at.name} is still the leader`);
      return `${at.name} no longer leads the stream`;
    },
  },
};

async function checksumAt(client: NatsClient, last: number): Promise<string> {
  const step = Math.ceil(last / COMPARED) || 1;
  const numbers = Array.from({ length: Math.ceil(last / step) }, (_, i) => last - i * step);
  let checksum = '';
  while (numbers.length > 0)
    checksum = checksumOf([checksum, await getAll(client, 'direct', STREAM, numbers.splice(0, 100))]);
  return checksum;
}

/** Reads the stream through each node. The checksums of diverged replicas may vary, because any of them may respond. */
async function compareContents(nodes: readonly Node[], context: SystemContext): Promise<void> {
  await requireAgreement('the contents of the stream', nodes, context, async () => {
    const states = await Promise.all(nodes.map((node) => jetStreamOf(node, context)));
    const [last = 0, ...others] = new Set(states.map(({ replica }) => replica?.last_seq));
    if (others.length > 0) throw new Error('the replicas end at different sequence numbers');
    const checksums = await Promise.all(
      nodes.map((node) => withClient(node, (client) => checksumAt(client, last))),
    );
    return checksums.map(
      (checksum) =>
        `${checksum === checksums[0] ? 'one' : 'another'} version of the messages up to number ${last}`,
    );
  });
}

/** Compares the replicas, and checks the filler messages and the scratch streams. See {@link System.verify}. */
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
  await compareContents(holders, context);
  await withClient(nodes[0] as Node, checkBatches);
  await checkScratchStreams(nodes, context);
  return `the stream on ${namesOf(holders)}`;
}
