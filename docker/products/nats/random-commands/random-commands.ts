/** Removes messages from scratch streams in many ways, and requires every way of reading them to agree with a model. */
import { type Node, type Random, seeded, type SystemContext, type SystemOption } from 'labrys';
import { PerCluster, wrongResult } from '../../../shared/stored-data/random-commands.ts';
import { checksumOf } from '../../../shared/stored-data/agreement.ts';
import { eventually } from '../../../shared/clients/http-api.ts';
import {
  addConsumer,
  type NatsClient,
  withClient,
  type ConsumerConfig,
  type StoredMsg,
} from '../connection.ts';
import { jetStreamOf } from '../monitoring.ts';
import { isBefore210 } from '../version.ts';
import { matches, type Message, ScratchStream } from './scratch-stream.ts';

export const randomCommandsOption: SystemOption = {
  about:
    'on: send random commands to scratch streams, and then read them in every way; workqueue, interest: use that retention policy instead of limits',
  default: 'none',
  choices: ['none', 'on', 'workqueue', 'interest'],
  // Version 2.9.10 gives wrong answers to most sequences of commands, even with one server and no faults.
  variations: (options) =>
    isBefore210(options) ? ['none'] : ['on', 'on', 'on', 'workqueue', 'interest', 'none'],
};

/** How long the final check sends new commands, in ns. */
const SEARCH_NS = 4e9;
/** For how many seconds some read must keep being wrong. Consumers and their acknowledgments may lag briefly. */
const LASTING_SECONDS = 5;

const scratches = new PerCluster<ScratchStream[]>();
const streamsOf = (node: Node): readonly ScratchStream[] => scratches.get(node) ?? [];

/** Creates and fills the scratch streams, whose files then have to survive the test's faults. */
export async function createScratchStreams(
  nodes: readonly Node[],
  replicas: number,
  context: SystemContext,
): Promise<void> {
  const { 'random-commands': choice = 'none', compression } = context.settings.options;
  const streams = scratches.setFor(nodes, []);
  if (choice === 'none') return;
  const retention = choice === 'on' ? 'limits' : choice;
  const create = async (perSubject: number): Promise<void> => {
    const stream = new ScratchStream(retention as ScratchStream['retention'], seeded(context.time.now()));
    streams.push(stream);
    await eventually(context, `${stream.name} exists`, () =>
      withClient(nodes[0] as Node, (client) =>
        stream.create(client, {
          num_replicas: replicas,
          max_msgs_per_subject: perSubject,
          ...(compression === 's2' && { compression }),
        }),
      ),
    );
  };
  await Promise.all((retention === 'limits' ? [-1, -1, -1, 1, 4] : [-1, -1]).map(create));
  // After a crash, there is no bound on the time that replicas need to remove acknowledged messages.
  if (retention !== 'limits') return;
  await withClient(nodes[0] as Node, (client) =>
    Promise.allSettled(streams.map((stream) => stream.change(client, 100, true))),
  );
}

/** Changes the scratch streams during the faults. Nothing is read, because a former leader might respond. */
export async function changeScratchStreams(at: Node): Promise<void> {
  // The first stream is spared, so that its model is still certain at the end.
  const streams = streamsOf(at).filter(({ retention }, i) => i > 0 && retention === 'limits');
  if (streams.length === 0) return;
  await withClient(at, (client) =>
    Promise.allSettled(
      streams.filter(({ isCertain }) => isCertain).map((stream) => stream.change(client, 30, true)),
    ),
  );
}

type Reading = readonly [what: string, found: unknown, expected: unknown];

const messageOf = (stored: Pick<StoredMsg, 'seq' | 'subject' | 'string'>): Message => ({
  seq: stored.seq,
  subject: stored.subject,
  text: stored.string(),
});
const listOf = (messages: readonly Message[]): string =>
  `the messages [${messages.map(({ seq }) => seq).join(' ')}] with the checksum ${checksumOf(messages)}`;
const present = async (requests: readonly Promise<StoredMsg | null>[]): Promise<readonly Message[]> =>
  (await Promise.all(requests)).flatMap((stored) => (stored === null ? [] : messageOf(stored)));

/** Reads messages by their numbers. Any replica may answer a direct request, so callers ask through every node. */
export const getAll = (
  { manager }: NatsClient,
  from: 'streams' | 'direct',
  stream: string,
  numbers: readonly number[],
): Promise<readonly Message[]> => present(numbers.map((seq) => manager[from].getMessage(stream, { seq })));

/** Reads through a new consumer that has a random filter and starting point. */
async function consume(
  client: NatsClient,
  { name, filters }: ScratchStream,
  messages: readonly Message[],
  random: Random,
): Promise<readonly Reading[]> {
  const filter = random.pick(filters);
  const all = messages.filter(({ subject }) => matches(filter, subject));
  const start = Math.max(1, random.pick(messages).seq - random.below(2));
  const [policy, expected] = random.pick<[Partial<ConsumerConfig>, readonly Message[]]>([
    // The policy `last` is missing, because it is known to start too early after a deletion.
    [{ deliver_policy: 'all' }, all],
    [{ deliver_policy: 'by_start_sequence', opt_start_seq: start }, all.filter(({ seq }) => seq >= start)],
    [
      { deliver_policy: 'last_per_subject' },
      all.filter((one) => one === all.findLast(({ subject }) => subject === one.subject)),
    ],
  ]);
  const info = await addConsumer(client.manager, name, {
    ...policy,
    filter_subject: filter,
    ack_policy: 'none',
    mem_storage: true,
    num_replicas: 1,
  });
  const found: Message[] = [];
  if (expected.length > 0) {
    const consumer = await client.stream.consumers.get(name, info.name);
    for await (const message of await consumer.fetch({ max_messages: expected.length, expires: 1000 }))
      found.push(messageOf(message));
  }
  await client.manager.consumers.delete(name, info.name);
  const what = `a new consumer of ${filter} with ${JSON.stringify(policy)}`;
  return [
    [what, listOf(found), listOf(expected)],
    [`the pending count of ${what}`, info.num_pending, expected.length],
  ];
}

/** Reads a stream in every way. If its model is uncertain, the messages of its leader take the model's place. */
async function read(
  client: NatsClient,
  stream: ScratchStream,
  nodes: readonly Node[],
  random: Random,
  context: SystemContext,
): Promise<readonly Reading[]> {
  const { name, subjects } = stream;
  const { state } = await client.manager.streams.info(name, { subjects_filter: '>' });
  const first = Math.max(1, state.first_seq - 3);
  const numbers = Array.from({ length: state.last_seq - first + 1 }, (_, i) => first + i);
  const stored = await getAll(client, 'streams', name, numbers);
  const messages = stream.isCertain ? stream.messages : stored;
  const bySubject = subjects.map((subject) => messages.filter((message) => message.subject === subject));
  const readings: Reading[] = [
    ['reading by number', listOf(stored), listOf(messages)],
    [
      'counting by subject',
      subjects.map((subject) => state.subjects?.[subject] ?? 0),
      bySubject.map(({ length }) => length),
    ],
  ];
  for (const node of nodes) {
    const { replica } = await jetStreamOf(node, context, name);
    if (replica === undefined) continue;
    if (replica.last_seq !== state.last_seq)
      throw new Error(
        `${name} ends at ${replica.last_seq} on ${node.name}, and at ${state.last_seq} on its leader`,
      );
    await withClient(node, async (own) => {
      const last = await present(
        subjects.map((subject) => own.manager.direct.getMessage(name, { last_by_subj: subject })),
      );
      readings.push(
        [
          `reading directly through ${node.name}`,
          listOf(await getAll(own, 'direct', name, numbers)),
          listOf(messages),
        ],
        [
          `reading the last of each subject through ${node.name}`,
          listOf(last),
          listOf(bySubject.flatMap((all) => all.slice(-1))),
        ],
        [`the number of messages at ${node.name}`, replica.messages, messages.length],
      );
    });
  }
  if (stream.retention !== 'limits' || messages.length === 0) return readings;
  for (let i = 0; i < 3; i++) readings.push(...(await consume(client, stream, messages, random)));
  return readings;
}

async function check(
  client: NatsClient,
  stream: ScratchStream,
  nodes: readonly Node[],
  context: SystemContext,
): Promise<void> {
  const { time, signal } = context;
  const seed = time.now();
  for (let repeats = 0; ; await time.sleep(repeats++ === 0 ? 50 : 1000, signal)) {
    const readings = await read(client, stream, nodes, seeded(seed), context);
    const wrong = readings.find(([, found, expected]) => String(found) !== String(expected))?.map(String);
    if (wrong === undefined) return;
    const text = `${wrong[0]} gives ${wrong[1]} instead of ${wrong[2]}`;
    if (repeats > LASTING_SECONDS)
      throw wrongResult(
        `in ${stream.name}, ${text}. The last removals were: ${stream.removals.slice(-8).join('; ')}`,
      );
  }
}

/** Checks what the faults have left of the scratch streams, and then changes and checks them for some seconds. */
export async function checkScratchStreams(
  nodes: readonly Node[],
  context: SystemContext,
  searchNs = SEARCH_NS,
): Promise<void> {
  const { time } = context;
  const streams = streamsOf(nodes[0] as Node);
  await withClient(nodes[0] as Node, async (client) => {
    for (const stream of streams) await check(client, stream, nodes, context);
    const certain = streams.filter(({ isCertain }) => isCertain);
    for (const end = time.now() + searchNs; certain.length > 0 && time.now() < end;)
      for (const stream of certain) {
        await stream.change(client, 20, false);
        await eventually(context, `the replicas of ${stream.name} have caught up`, async () => {
          const all = await Promise.all(nodes.map((node) => jetStreamOf(node, context, stream.name)));
          return new Set(all.flatMap(({ replica }) => replica?.last_seq ?? [])).size === 1;
        });
        await check(client, stream, nodes, context);
      }
  });
}
