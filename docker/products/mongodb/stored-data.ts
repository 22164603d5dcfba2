/** Sets up, changes and checks the workload's collection, with the filler documents of `ballast.ts`. */
import {
  type AdminOperation,
  type Node,
  seeded,
  type SystemContext,
  type SystemOption,
  Violation,
} from 'labrys';
import { namesOf, requireAgreement } from '../../shared/stored-data/agreement.ts';
import {
  amidChanges,
  ballastOption,
  fillerKey,
  FIRST,
  ignoreUnlessViolation,
  requireAllFound,
  requireSlices,
  rowsAddedBy,
  SLICE,
  slicesOf,
  strideOf,
} from '../../shared/stored-data/ballast.ts';
import {
  type ClientSession,
  DATABASE,
  type Db,
  type Document,
  helloOf,
  type MongoClient,
  withClient,
} from './connection.ts';
import { COLLECTION_OF, INDEXES, type Stored } from './forms.ts';
import { MAINTENANCE_TIMEOUT_MS } from './server.ts';

/** The collection that has the version of each slice, and the name of the collection that holds the slice. */
export const VERSIONS = 'ballast_versions';
const MAJORITY = { writeConcern: { w: 'majority' } } as const;
const TRANSACTION = { ...MAJORITY, readConcern: { level: 'snapshot' }, readPreference: 'primary' } as const;
/** The indexes that `create-index` builds. Clients change their fields. */
const ADDED = [{ value: 1 }, { elements: 1 }, { '$**': 1 }, { value: -1, _id: 1 }] as const;

interface Version {
  readonly _id: number;
  readonly version: number;
  readonly collection: string;
}

/** A swarm uses fewer filler documents than rows, because each of them is a separate entry of a small oplog. */
export const ballast: SystemOption = {
  ...ballastOption,
  choices: ['0', '2000', '10000', '100000'],
  variations: ['0', '10000'],
};

const documentsOf = (slice: number, version: number): Stored[] =>
  rowsAddedBy(slice, version).map(([_id, value]) => ({ _id, value }));

/** Creates the indexes that the options and the enabled forms need, and inserts the filler documents. */
export async function prepareCollection(node: Node, context: SystemContext, workload: string): Promise<void> {
  const name = COLLECTION_OF[workload];
  if (name === undefined) return;
  const { settings } = context;
  await withClient(node, context, 2 * MAINTENANCE_TIMEOUT_MS, async (client) => {
    const db = client.db(DATABASE);
    // The index is sparse because the filler documents lack its field.
    if (settings.options['key-field'] === 'key')
      await db.collection(name, MAJORITY).createIndex({ key: 1 }, { unique: true, sparse: true });
    for (const [form, keys] of Object.entries(INDEXES))
      if (settings.forms?.includes(form)) await db.collection(name, MAJORITY).createIndex(keys);
    for (let slice = 0; slice < slicesOf(settings); slice++) {
      await db.collection<Stored>(name).insertMany(documentsOf(slice, 0));
      await db
        .collection<Version>(VERSIONS)
        .insertOne({ _id: slice, version: 0, collection: name }, MAJORITY);
    }
  });
}

async function inTransaction(
  client: MongoClient,
  act: (db: Db, session: ClientSession) => Promise<void>,
): Promise<void> {
  await client.withSession(async (session) => {
    session.startTransaction(TRANSACTION);
    await act(client.db(DATABASE), session);
    await session.commitTransaction();
  });
}

const changeSlice = (client: MongoClient, slice: number): Promise<void> =>
  inTransaction(client, async (db, session) => {
    const { version, collection: name } = (await db
      .collection<Version>(VERSIONS)
      .findOneAndUpdate(
        { _id: slice },
        { $inc: { version: 1 } },
        { session, returnDocument: 'after' },
      )) as Version;
    const collection = db.collection<Stored>(name);
    const range = { _id: { $gte: fillerKey(slice * SLICE), $lt: fillerKey((slice + 1) * SLICE) } };
    const dropped: Document = { ...range, value: { $not: { $mod: [strideOf(version), 0] } } };
    const { deletedCount } = await collection.deleteMany(dropped, { session });
    const { matchedCount } = await collection.updateMany(range, { $inc: { value: SLICE } }, { session });
    requireAllFound(name, slice, version, deletedCount + matchedCount);
    const added = documentsOf(slice, version);
    if (added.length > 0) await collection.insertMany(added, { session });
  });

/**
 * Throws a `Violation` if the filler documents do not match the versions of their slices. During faults, the check must
 * run in a transaction. The final check omits the session, because a server may limit transactions to two seconds.
 * Without a session, this function throws an ordinary error if a slice changes during the check.
 */
async function checkBallast(db: Db, session?: ClientSession): Promise<void> {
  const readVersions = () => db.collection<Version>(VERSIONS).find({}, { session }).sort('_id').toArray();
  const versions = await readVersions();
  const name = versions[0]?.collection;
  if (name === undefined) return;
  const stages = [
    { $match: { _id: { $gte: fillerKey(0), $lte: fillerKey(FIRST) } } },
    { $group: { _id: { $substrBytes: ['$_id', 8, 5] }, count: { $sum: 1 }, sum: { $sum: '$value' } } },
  ];
  const groups = await db
    .collection(name)
    .aggregate<{ _id: string; count: number; sum: number }>(stages, { session })
    .toArray();
  if (JSON.stringify(await readVersions()) !== JSON.stringify(versions))
    throw new Error('the filler documents changed while they were being counted');
  requireSlices(
    name,
    new Map(versions.map(({ _id, version }) => [_id, version])),
    new Map(groups.map(({ _id, count, sum }) => [Number(_id) - FIRST / SLICE, [count, sum]])),
  );
}

/** Runs a maintenance command amid bulk changes, and checks the filler documents afterward. */
export async function amidBulkChanges(
  client: MongoClient,
  context: SystemContext,
  command: () => Promise<unknown>,
): Promise<void> {
  const slices = await client.db(DATABASE).collection(VERSIONS).countDocuments();
  await amidChanges(slices, (slice) => changeSlice(client, slice), context, command);
  if (slices > 0) await inTransaction(client, checkBallast).catch(ignoreUnlessViolation);
}

/** The index stays until the next command, so that it takes part in failovers and in the final check. */
export const createIndex: AdminOperation = {
  about:
    'build an index on the workload’s collection amid bulk changes, in place of the one that was built last time',
  atLeader: true,
  run: (at, context) =>
    withClient(at, context, MAINTENANCE_TIMEOUT_MS, async (client) => {
      const db = client.db(DATABASE);
      const used: string[] = [];
      for (const name of Object.values(COLLECTION_OF))
        if (await db.collection(name).findOne()) used.push(name);
      if (used[0] === undefined) throw new Error('no collection of the workload has any documents');
      const collection = db.collection(used[0]);
      if (await collection.indexExists('added')) await collection.dropIndex('added');
      const keys = seeded(context.time.now() / 1000).pick(ADDED);
      await amidBulkChanges(client, context, () =>
        collection.createIndex(keys, { name: 'added', unique: '_id' in keys }),
      );
      if (!(await collection.indexExists('added'))) throw new Error('the index does not exist');
      return `${used[0]} has an index on ${Object.keys(keys).join(', ')}`;
    }),
};

/** Validates the workload's collection on every member, and compares the members. See {@link System.verify}. */
export async function verify(
  nodes: readonly Node[],
  context: SystemContext,
  workload: string,
): Promise<string | undefined> {
  const name = COLLECTION_OF[workload];
  if (name === undefined) return undefined;
  const on = <T>(node: Node, act: (db: Db) => Promise<T>): Promise<T> =>
    withClient(node, context, MAINTENANCE_TIMEOUT_MS, (client) => act(client.db(DATABASE)));
  const hellos = await Promise.all(nodes.map((node) => helloOf(node, context)));
  const primary = nodes.find((_, i) => hellos[i]?.ismaster);
  if (primary === undefined) throw new Error('there is no primary');
  await requireAgreement(name, nodes, context, async () => {
    // Once every member has this write, it has all earlier ones.
    await on(primary, (db) => db.collection('markers').insertOne({}, { writeConcern: { w: nodes.length } }));
    const hashOf = async (db: Db) =>
      `the hash ${String((await db.command({ dbHash: 1, collections: [name] }))['md5'])}`;
    return await Promise.all(nodes.map((node) => on(node, hashOf)));
  });
  await on(primary, checkBallast);
  for (const node of nodes) await on(node, (db) => validate(db, name, node));
  return `${name} on ${namesOf(nodes)}`;
}

/** Checks the filler documents through the router, which also has every shard validate its part of the collection. */
export async function verifyShards(
  router: Node,
  context: SystemContext,
  workload: string,
): Promise<string | undefined> {
  const name = COLLECTION_OF[workload];
  if (name === undefined) return undefined;
  await withClient(router, context, MAINTENANCE_TIMEOUT_MS, async (client) => {
    await checkBallast(client.db(DATABASE));
    await validate(client.db(DATABASE), name, router);
  });
  return `${name} on all shards`;
}

export async function validate(db: Db, name: string, node: Node): Promise<void> {
  if (!(await db.listCollections({ name }).hasNext())) return;
  const reply = await db.command({ validate: name });
  // A router returns the reply of each shard.
  for (const { valid, errors } of Object.values<Document>(reply['raw'] ?? [reply]))
    if (valid === false)
      throw new Violation(`validate at ${node.name} found that ${name} is invalid: ${String(errors)}`);
}
