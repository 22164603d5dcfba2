import { type Collection, MongoClient, ObjectId } from 'mongodb';
import type { DatabaseLogin } from '../../../harness/fault.ts';
import {
  busyTables,
  type Conflicts,
  GATHER_MS,
  type OpenRival,
  PROBE_MS,
  REQUEST_MS,
  type Rival,
  type RivalContext,
} from './rival.ts';

/** How long the application's writes are observed, in milliseconds. */
const STATISTICS_MS = 500;
/** How many of a collection's newest documents are claimed in one round, and how many others. */
const DOCUMENTS = 24;
/** How many documents one transaction claims. It fails as a whole if the application has one of them. */
const PER_TRANSACTION = 4;
const MAX_TIME_EXPIRED = 50;

const isOfApplication = (namespace: string): boolean =>
  /^[^.]+\../.test(namespace) && !/^(admin|config|local)\.|^[^.]+\.(system\.|\$cmd)/.test(namespace);

export const open: OpenRival = async (login, context) => {
  const client = connect(login);
  try {
    const hello = await client.db('admin').command({ isMaster: 1 });
    if (hello['ismaster'] !== true) throw new Error('it is not a primary');
    const count = () => countWrites(client).catch(() => countDocuments(client));
    const collections = (await busyTables(count, STATISTICS_MS, context)).map((name) =>
      collectionOf(client, name),
    );
    return new MongodbRival(client, collections, hello['setName'] !== undefined, context);
  } catch (error) {
    await client.close();
    throw error;
  }
};

async function countWrites(client: MongoClient): Promise<ReadonlyMap<string, number>> {
  const { totals } = await client.db('admin').command({ top: 1 });
  const usage = Object.entries(totals as Record<string, { readonly writeLock: { readonly count: number } }>);
  return new Map(
    usage.filter(([name]) => isOfApplication(name)).map(([name, one]) => [name, one.writeLock.count]),
  );
}

/** Stands in for {@link countWrites} if the account may not monitor the server. */
async function countDocuments(client: MongoClient): Promise<ReadonlyMap<string, number>> {
  const counts = new Map<string, number>();
  for (const { name } of (await client.db('admin').admin().listDatabases({ nameOnly: true })).databases)
    for (const collection of await client.db(name).collections())
      if (isOfApplication(collection.namespace))
        counts.set(collection.namespace, await collection.estimatedDocumentCount());
  return counts;
}

function collectionOf(client: MongoClient, namespace: string): Collection {
  const dot = namespace.indexOf('.');
  return client.db(namespace.slice(0, dot)).collection(namespace.slice(dot + 1));
}

class MongodbRival implements Rival {
  readonly #client: MongoClient;
  readonly #collections: readonly Collection[];
  readonly #hasTransactions: boolean;
  readonly #context: RivalContext;
  #isLocked = false;

  constructor(
    client: MongoClient,
    collections: readonly Collection[],
    hasTransactions: boolean,
    context: RivalContext,
  ) {
    this.#client = client;
    this.#collections = collections;
    this.#hasTransactions = hasTransactions;
    this.#context = context;
  }

  /** Takes the lock of a backup. Unlike an SQL lock, it outlives the session, so {@link close} also releases it. */
  async lock(): Promise<string> {
    this.#isLocked = true;
    await this.#client.db('admin').command({ fsync: 1, lock: true });
    return 'all collections';
  }

  async unlock(): Promise<void> {
    if (!this.#isLocked) return;
    await this.#client
      .db('admin')
      .command({ fsyncUnlock: 1 })
      .catch((error: unknown) => {
        // A restart has released the lock.
        if (!/not locked/.test(String(error))) throw error;
      });
    this.#isLocked = false;
  }

  async blocksWrites(): Promise<boolean> {
    try {
      await this.#collections[0]?.deleteOne({ _id: new ObjectId() }, { maxTimeMS: PROBE_MS });
      return false;
    } catch (error) {
      if ((error as { readonly code?: number }).code === MAX_TIME_EXPIRED) return true;
      throw error;
    }
  }

  /**
   * Writes documents of one collection in transactions that are never committed. Meanwhile, the server aborts any other
   * transaction that writes one of them.
   */
  async compete(round: number): Promise<Conflicts> {
    if (!this.#hasTransactions) throw new Error('it has no transactions, because it is not in a replica set');
    const collection = this.#collections[round % this.#collections.length] as Collection;
    const projection = { _id: 1 };
    const newest = await collection
      .find({}, { projection, hint: { $natural: -1 }, limit: DOCUMENTS })
      .toArray();
    const others = await collection
      .aggregate([{ $sample: { size: DOCUMENTS } }, { $project: projection }])
      .toArray();
    const ids = [
      ...new Map([...newest, ...others].map(({ _id }) => [JSON.stringify(_id), _id as ObjectId])).values(),
    ];
    const groups = [...Map.groupBy(ids, (_, i) => Math.floor(i / PER_TRANSACTION)).values()];
    const before = await this.#countAborts();
    const claims = await Promise.all(groups.map((group) => this.#claim(collection, group)));
    const aborts = (await this.#countAborts()) - before - groups.length;
    await this.#context.time.sleep(GATHER_MS / 2);
    return { refused: aborts > 0 ? aborts : 0, rewritten: claims.reduce((sum, one) => sum + one, 0) };
  }

  async close(): Promise<void> {
    await this.unlock().catch(() => {});
    await this.#client.close().catch(() => {});
  }

  /** Keeps an uncommitted write on these documents for a moment, and returns how many of them it got. */
  async #claim(collection: Collection, ids: ObjectId[]): Promise<number> {
    const session = this.#client.startSession();
    try {
      session.startTransaction();
      // The server ignores a write that changes nothing, so this one has to add a field.
      const { modifiedCount } = await collection.updateMany(
        { _id: { $in: ids } },
        { $set: { labrysNeverCommitted: true } },
        { session, bypassDocumentValidation: true },
      );
      await this.#context.time.sleep(GATHER_MS);
      return modifiedCount;
    } catch {
      return 0;
    } finally {
      // Ending a session aborts its transaction.
      await session.endSession();
    }
  }

  /** Returns the number of transactions that the server has aborted, or NaN if the account may not see it. */
  async #countAborts(): Promise<number> {
    const status = await this.#client
      .db('admin')
      .command({ serverStatus: 1, metrics: 0, wiredTiger: 0 })
      .catch(() => undefined);
    return Number((status?.['transactions'] as { readonly totalAborted?: number } | undefined)?.totalAborted);
  }
}

const connect = ({ address, user, password, database }: DatabaseLogin): MongoClient =>
  new MongoClient(`mongodb://${address()}`, {
    appName: 'labrys',
    directConnection: true,
    connectTimeoutMS: REQUEST_MS,
    serverSelectionTimeoutMS: REQUEST_MS,
    socketTimeoutMS: 2 * REQUEST_MS,
    retryWrites: false,
    ...(user !== '' && { auth: { username: user, password }, authSource: database || 'admin' }),
  });
