/**
 * Runs *rounds* of random commands, each on a new {@link ScratchCollection}. A round that meets an error or an election is
 * abandoned, so a command with an unknown outcome cannot affect a later comparison.
 */
import { type AdminOperation, type Node, seeded, type SystemContext } from 'labrys';
import { checksumOf, requireAgreement } from '../../../shared/stored-data/agreement.ts';
import { ignoreUnlessViolation } from '../../../shared/stored-data/ballast.ts';
import { PerCluster, sendsRandomCommands } from '../../../shared/stored-data/random-commands.ts';
import { type Db, type Document, helloOf, withClient } from '../connection.ts';
import { read, SCRATCH, ScratchCollection } from './scratch-collection.ts';
import { MAINTENANCE_TIMEOUT_MS, version } from '../server.ts';
import { validate } from '../stored-data.ts';

/** A round takes about half a second of processor time. */
const MAX_ROUNDS = 2;
const ROUND_MS = 15_000;
/** The longest time between the start of a round and the start of the maintenance command that it accompanies. */
const HEAD_START_MS = 500;

interface Scratch {
  /** The members of the replica set, or the router. */
  readonly servers: readonly Node[];
  readonly shards: readonly Node[];
  /** These promises reject only with a violation. */
  readonly rounds: Promise<void>[];
  /** The final documents of each round that was not abandoned. */
  readonly finished: Map<ScratchCollection, readonly string[]>;
  readonly sessions: Document[];
}

const scratches = new PerCluster<Scratch>();

/** Starts the first round, if the option is enabled. For a sharded cluster, `servers` contains only the router. */
export function startRandomCommands(
  nodes: readonly Node[],
  context: SystemContext,
  servers = nodes,
  shards: readonly Node[] = [],
): void {
  if (!sendsRandomCommands(context.settings)) return;
  const scratch = { servers, shards, rounds: [], finished: new Map(), sessions: [] };
  startRound(scratches.setFor(nodes, scratch), context);
}

/** Makes a round run during a maintenance command. */
export const amidRandomCommands = (operation: AdminOperation): AdminOperation => ({
  ...operation,
  async run(at, context) {
    const scratch = scratches.get(at);
    if (scratch && scratch.rounds.length < MAX_ROUNDS) {
      startRound(scratch, context);
      await context.time.sleep(seeded(context.time.now() / 1000).below(HEAD_START_MS), context.signal);
    }
    return await operation.run(at, context);
  },
});

/** The round outlives the call that starts it, so that it does not delay the test, and meets the next faults. */
function startRound(scratch: Scratch, context: SystemContext): void {
  const round = runRound(scratch, { ...context, signal: new AbortController().signal }).catch(
    ignoreUnlessViolation,
  );
  round.catch(() => {});
  scratch.rounds.push(round);
}

async function runRound(
  { servers, shards, finished, sessions }: Scratch,
  context: SystemContext,
): Promise<void> {
  const primary = await primaryOf(servers, context);
  const major = Number.parseInt(await version(primary, context), 10);
  const collection = new ScratchCollection(
    Math.round(context.time.now() / 1000),
    major,
    shards.map(({ name }) => name),
  );
  const terms = async (): Promise<string> => {
    const hellos = await Promise.all([primary, ...shards].map((node) => helloOf(node, context)));
    if (!hellos.every(({ ismaster }) => ismaster)) throw new Error('a primary has stepped down');
    return hellos.map(({ electionId }) => electionId?.toHexString()).join();
  };
  const before = await terms();
  const documents = withClient(primary, context, ROUND_MS, (client) =>
    client.withSession((session) => {
      sessions.push(session.id as Document);
      return collection.exercise(client, session);
    }),
  );
  await Promise.allSettled([documents]);
  // After an election, some of the round's writes may have been rolled back.
  if ((await terms().catch(terms)) === before) finished.set(collection, await documents);
}

const primaryOf = (servers: readonly Node[], context: SystemContext): Promise<Node> =>
  Promise.any(
    servers.map(async (node) => {
      if (!(await helloOf(node, context)).ismaster) throw new Error(`${node.name} is not the primary`);
      return node;
    }),
  );

/** Checks the scratch collections on every server, and adds them to the description of what else has been `checked`. */
export async function verifyScratch(
  nodes: readonly Node[],
  context: SystemContext,
  checked: string | undefined,
): Promise<string | undefined> {
  const scratch = scratches.get(nodes[0] as Node);
  if (scratch === undefined) return checked;
  const { servers, shards, rounds, finished, sessions } = scratch;
  await Promise.all(rounds);
  const on = <T>(node: Node, act: (db: Db) => Promise<T>): Promise<T> =>
    withClient(node, context, MAINTENANCE_TIMEOUT_MS, (client) => act(client.db(SCRATCH)));
  const primary = await primaryOf(servers, context);
  // An abandoned transaction would block `validate` for a minute.
  if (sessions.length > finished.size)
    await on(primary, (db) => db.admin().command({ killSessions: sessions }));
  if (finished.size === 0 && rounds.length <= MAX_ROUNDS) startRound(scratch, context);
  await Promise.all(rounds);
  if (shards.length === 0)
    await requireAgreement('the scratch collections', servers, context, async () => {
      await on(primary, (db) =>
        db.collection('markers').insertOne({}, { writeConcern: { w: servers.length } }),
      );
      return await Promise.all(servers.map((node) => on(node, describe)));
    });
  for (const node of servers)
    await on(node, async (db) => {
      for (const [collection, documents] of finished) {
        collection.requireSame(`the final read at ${node.name}`, await read(db, collection.name), documents);
        await collection.compareQueries(db, 5);
      }
      for (const name of await namesIn(db)) await validate(db, name, node);
    });
  return `${checked ? `${checked}, and ` : ''}random commands (${finished.size} of ${rounds.length} rounds finished)`;
}

/** Returns the names of all scratch collections, including those of abandoned rounds. */
const namesIn = async (db: Db): Promise<string[]> =>
  (await db.listCollections({ name: /^c\d/ }, { nameOnly: true }).toArray())
    .map(({ name }) => name)
    .toSorted();

async function describe(db: Db): Promise<string> {
  const parts = [];
  for (const name of await namesIn(db))
    parts.push(`${name} with the checksum ${checksumOf(await read(db, name))}`);
  return parts.join(' and ') || 'none';
}
