import type { ClientSession, Db, Document, Long, MongoClient, MongoClientOptions, Timestamp } from 'mongodb';
import { type Account, type Connection, deadline, type Node, NotApplied, type SystemContext } from 'labrys';
import { untilAborted } from '../sql-session.ts';

export type { ClientSession, Db, Document, Long, Timestamp };

/** Enough for any live node: even while its processes are paused, the kernel accepts connections. */
const CONNECT_MS = 1_000;
/** A paused or partitioned node must not delay the queries to the other nodes. */
const REQUEST_TIMEOUT_MS = 1_000;
/** Attempts for a transaction that conflicts with others. If all fail, nothing was written. */
const MAX_ATTEMPTS = 8;
/** The server aborts at once on a conflict, so the next attempt waits for this long, times the number of attempts. */
const BACK_OFF_MS = 10;

/** The server refused the command before it changed anything, or has undone it. */
const REJECTIONS = new Set<unknown>([
  112, // WriteConflict
  10107, // NotWritablePrimary
  11000, // DuplicateKey
]);

/** The database with the data of all workloads. */
const DATABASE = 'labrys';

/**
 * A connection to this server only, by the [official library](https://github.com/mongodb/node-mongodb-native), which does
 * not retry with these options: `maxAdaptiveRetries` also turns off the second attempt of each commit.
 *
 * @param address `host:port`
 */
async function connectTo(
  address: string,
  account: Account | undefined,
  concerns: MongoClientOptions = {},
): Promise<MongoClient> {
  const { MongoClient } = await import('mongodb');
  return new MongoClient(`mongodb://${address}`, {
    ...concerns,
    ...(account?.user && {
      auth: { username: account.user, password: account.password },
      authSource: account.database,
    }),
    directConnection: true,
    retryReads: false,
    retryWrites: false,
    maxAdaptiveRetries: 0,
    connectTimeoutMS: CONNECT_MS,
    serverSelectionTimeoutMS: CONNECT_MS,
    // The library checks from time to time whether the server answers. If not, it closes the connections, and their late
    // answers would be lost.
    serverMonitoringMode: 'poll',
    heartbeatFrequencyMS: 600_000,
    monitorCommands: true,
  });
}

/** The least time after this one. */
export async function timeAfter({ t, i }: Timestamp): Promise<Timestamp> {
  const { Timestamp } = await import('mongodb');
  return new Timestamp({ t, i: i + 1 });
}

/** Run one administrative command on this node. */
export async function commandOnce(
  node: Node,
  command: Document,
  context: SystemContext,
  timeoutMs: number = REQUEST_TIMEOUT_MS,
): Promise<Document> {
  using limit = deadline(context.time, timeoutMs, context.signal);
  const client = await connectTo(node.address('client'), context.settings.account);
  const close = (): void => void client.close();
  try {
    return await untilAborted(limit.signal, close, () => client.db('admin').command(command));
  } finally {
    close();
  }
}

/** The replica set as one client process uses it. */
export class ReplicaSet {
  readonly #connection: Connection;
  readonly #clients = new Map<Node, MongoClient>();
  #primary: Node | undefined;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** Run one command that changes data. */
  async write<T>(act: (db: Db) => Promise<T>, signal: AbortSignal): Promise<T> {
    return await this.#onPrimary(signal, (client) => act(client.db(DATABASE)));
  }

  /** Run one read-only command, on the server that the option `reads` selects. */
  async read<T>(act: (db: Db) => Promise<T>, signal: AbortSignal): Promise<T> {
    const { node, settings } = this.#connection;
    if (settings.options['reads'] !== 'own') return await this.write(act, signal);
    return await this.#run(node, signal, (client) => act(client.db(DATABASE)));
  }

  /**
   * Run one command in a causally consistent session of its own, on the client's node or on the primary. Resolves with the node too.
   */
  async inSession<T>(
    where: 'own' | 'primary',
    act: (db: Db, session: ClientSession) => Promise<T>,
    signal: AbortSignal,
  ): Promise<{ readonly result: T; readonly node: Node }> {
    const { node: own } = this.#connection;
    const run = async (client: MongoClient) => {
      const node = where === 'own' ? own : (this.#primary as Node);
      const options = { causalConsistency: true };
      return { node, result: await client.withSession(options, (one) => act(client.db(DATABASE), one)) };
    };
    return await (where === 'own' ? this.#run(own, signal, run) : this.#onPrimary(signal, run));
  }

  /** Retries conflicts, as `withTransaction` of the library does. */
  async transaction<T>(act: (db: Db, session: ClientSession) => Promise<T>, signal: AbortSignal): Promise<T> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.#onPrimary(
          signal,
          (client) => this.#transactOnce(client, act),
          'commitTransaction',
        );
      } catch (error) {
        const { cause } = error as Error;
        if (attempt === MAX_ATTEMPTS || !(error instanceof NotApplied) || !isConflict(cause)) throw error;
        await this.#connection.time.sleep(attempt * BACK_OFF_MS, signal);
      }
    }
  }

  async close(): Promise<void> {
    await Promise.all([...this.#clients.values()].map((client) => client.close()));
  }

  async #transactOnce<T>(
    client: MongoClient,
    act: (db: Db, session: ClientSession) => Promise<T>,
  ): Promise<T> {
    const session = client.startSession();
    try {
      session.startTransaction({ readConcern: { level: 'snapshot' } });
      const result = await act(client.db(DATABASE), session);
      await session.commitTransaction();
      return result;
    } finally {
      // Aborts the transaction if it has not been committed. Until then, it conflicts with the next attempt.
      await session.endSession();
    }
  }

  async #onPrimary<T>(
    signal: AbortSignal,
    act: (client: MongoClient) => Promise<T>,
    decisive?: string,
  ): Promise<T> {
    this.#primary ??= await this.#findPrimary(signal);
    if (this.#primary === undefined) throw new NotApplied('there is no primary');
    try {
      return await this.#run(this.#primary, signal, act, decisive);
    } catch (error) {
      if (!isConflict((error as Error).cause)) this.#primary = undefined;
      throw error;
    }
  }

  /** Ask each server whether it is the primary, the one on the client’s node first. */
  async #findPrimary(signal: AbortSignal): Promise<Node | undefined> {
    const { node, nodes, time } = this.#connection;
    for (const one of [node, ...nodes.filter((other) => other !== node)]) {
      signal.throwIfAborted();
      using limit = deadline(time, REQUEST_TIMEOUT_MS, signal);
      const hello = await this.#run(one, limit.signal, (client) => client.db('admin').command({ hello: 1 }))
        // It cannot be reached.
        .catch(() => undefined);
      if (hello?.['isWritablePrimary'] === true) return one;
    }
    return undefined;
  }

  /**
   * @param decisive the command without which nothing takes effect. Default: any
   * @throws NotApplied if it was not sent, or the server refused it
   */
  async #run<T>(
    node: Node,
    signal: AbortSignal,
    act: (client: MongoClient) => Promise<T>,
    decisive?: string,
  ): Promise<T> {
    const client =
      this.#clients.get(node) ??
      (await connectTo(node.address('client'), this.#connection.settings.account, this.#concerns));
    this.#clients.set(node, client);
    let sent = false;
    const onCommand = ({ commandName }: { readonly commandName: string }): void => {
      sent ||= decisive === undefined || commandName === decisive;
    };
    client.on('commandStarted', onCommand);
    const close = (): void => {
      this.#clients.delete(node);
      void client.close();
    };
    try {
      return await untilAborted(signal, close, () => act(client));
    } catch (cause) {
      // If its first connection fails, a client of the library refuses all later commands.
      if ((cause as Error).name === 'MongoServerSelectionError') close();
      // The library numbers its connections.
      const message = (cause as Error).message.replace(/^connection \d+ to/, 'the connection to');
      throw sent && !isRejection(cause) ? new Error(message, { cause }) : new NotApplied(message, { cause });
    } finally {
      client.off('commandStarted', onCommand);
    }
  }

  get #concerns(): MongoClientOptions {
    const { 'write-concern': w = 'majority', reads = 'linearizable' } = this.#connection.settings.options;
    return {
      ...(w === 'majority' ? { w, journal: true } : { w: Number(w) }),
      readConcernLevel: reads === 'own' ? 'local' : (reads as 'linearizable'),
    };
  }
}

/** A write that was applied but not confirmed by enough members has an error, too: the `writeConcernError`. */
const isRejection = (error: unknown): boolean =>
  REJECTIONS.has(codeOf(error)) && (error as Error).name !== 'MongoWriteConcernError';

const isConflict = (error: unknown): boolean => [112, 11000].includes(codeOf(error) as number);

const codeOf = (error: unknown): unknown => (error as { readonly code?: unknown } | undefined)?.code;
