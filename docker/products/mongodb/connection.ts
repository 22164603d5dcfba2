import type {
  ClientSession,
  Collection,
  Db,
  Document,
  Long,
  MongoClient,
  MongoClientOptions,
  Timestamp,
} from 'mongodb';
import {
  type Connection,
  deadline,
  type Node,
  NotApplied,
  type Settings,
  type SystemContext,
  Violation,
} from 'labrys';
import { libraryRetries } from '../../shared/clients/library-retries.ts';
import { untilAborted } from '../../shared/sql/sql-session.ts';
import { pacerOf } from '../../shared/sql/sql-variations.ts';
import { SET } from './config.ts';
import { isVersion42 } from './versions.ts';

export type { ClientSession, Collection, Db, Document, Long, MongoClient, Timestamp };

/**
 * The connection timeout. It is long enough for any live node, because the kernel accepts connections even while the
 * node's processes are paused.
 */
const CONNECT_MS = 1_000;
/**
 * The timeout for queries about a node's state. It is short so that a paused or partitioned node does not delay the
 * queries to the other nodes.
 */
const REQUEST_TIMEOUT_MS = 1_000;
/**
 * The maximum number of attempts at a transaction, which is retried after a conflict. If every attempt fails, nothing
 * was written.
 */
const MAX_ATTEMPTS = 8;
/**
 * The server aborts a transaction immediately on a conflict, so the client backs off before it retries. It waits this
 * long, multiplied by the number of attempts so far.
 */
const BACK_OFF_MS = 10;

/** The command that commits a transaction. No other command in a transaction can make its writes take effect. */
const COMMIT = 'commitTransaction';

/** Error codes that prove that a command had no effect, because the server either rejected it or rolled it back. */
const REJECTIONS = new Set<unknown>([
  112, // WriteConflict
  10107, // NotWritablePrimary
  11000, // DuplicateKey
]);

/** The name of the database that holds the data of all workloads. */
export const DATABASE = 'labrys';

/**
 * Returns the options that make the library send each command only once. `maxAdaptiveRetries` also disables the second
 * attempt at a commit, but version 6 of the library does not have that option.
 */
const withoutRetries = (settings: Settings): MongoClientOptions => ({
  retryReads: false,
  retryWrites: false,
  ...(!isVersion42(settings) && { maxAdaptiveRetries: 0 }),
});

/**
 * The options that make the library retry a command after 2 s without a reply. Before it retries, it waits until a
 * server is available again.
 */
const WITH_RETRIES: MongoClientOptions = {
  retryReads: true,
  retryWrites: true,
  socketTimeoutMS: 2_000,
  serverSelectionTimeoutMS: 10_000,
  // The connection timeout is long so that commits can be retried. To retry a commit, the library has to reconnect, and
  // it abandons the commit if reconnecting times out.
  connectTimeoutMS: 10_000,
};

/** The options that make the library talk to a single server. */
const DIRECT: MongoClientOptions = {
  directConnection: true,
  connectTimeoutMS: CONNECT_MS,
  serverSelectionTimeoutMS: CONNECT_MS,
  // Make the library's health checks as infrequent as possible. When a check fails, the library closes its connections,
  // and any late responses on them would be lost.
  serverMonitoringMode: 'poll',
  heartbeatFrequencyMS: 600_000,
};

/** The options that let the library find the primary and detect failovers on its own. */
const DISCOVERING: MongoClientOptions = { replicaSet: SET, heartbeatFrequencyMS: 1_000 };

/** Creates a client of the [official library](https://github.com/mongodb/node-mongodb-native). It connects on first use. */
async function connectTo(
  nodes: readonly Node[],
  settings: Settings,
  options: MongoClientOptions,
): Promise<MongoClient> {
  const { account } = settings;
  // The cast is safe because the parts of the library that we use are the same in versions 6 and 8.
  const library = isVersion42(settings)
    ? ((await import('mongodb6')) as unknown as { MongoClient: typeof MongoClient })
    : await import('mongodb');
  return new library.MongoClient(`mongodb://${nodes.map((node) => node.address('client')).join()}`, {
    ...options,
    ...(account?.user && {
      auth: { username: account.user, password: account.password },
      authSource: account.database,
    }),
    monitorCommands: true,
  });
}

/** Returns the smallest timestamp that is later than the given one. */
export async function timeAfter({ t, i }: Timestamp): Promise<Timestamp> {
  const { Timestamp } = await import('mongodb');
  return new Timestamp({ t, i: i + 1 });
}

/** Runs one administrative command on the given node. */
export const commandOnce = (
  node: Node,
  command: Document,
  context: SystemContext,
  timeoutMs: number = REQUEST_TIMEOUT_MS,
): Promise<Document> => withClient(node, context, timeoutMs, (client) => client.db('admin').command(command));

/** Calls `act` with a client for the given node, and closes the client when `act` finishes or times out. */
export async function withClient<T>(
  node: Node,
  { settings, time, signal }: SystemContext,
  timeoutMs: number,
  act: (client: MongoClient) => Promise<T>,
): Promise<T> {
  using limit = deadline(time, timeoutMs, signal);
  const client = await connectTo([node], settings, { ...DIRECT, ...withoutRetries(settings) });
  const close = (): void => void client.close();
  try {
    return await untilAborted(limit.signal, close, () => act(client));
  } finally {
    close();
  }
}

/** The state that a server reports. */
export interface Hello {
  /** This field is set only if the server does not belong to a replica set yet. */
  readonly isreplicaset?: true;
  /** Whether the server accepts writes. */
  readonly ismaster?: boolean;
  readonly secondary?: boolean;
  /** The address of the primary, as far as this server knows. */
  readonly primary?: string;
  readonly electionId?: { toHexString(): string };
}

/**
 * The `hello` command under its former name. Every version accepts this name, whereas early releases of 4.2 do not
 * recognize `hello`.
 */
const HELLO = { isMaster: 1 };

/** A client that has not polled its node for this long is closed, in ms. */
const POLLER_IDLE_MS = 3_000;
/** For each node, a client whose last poll succeeded and that is not in use, with the timer that will close it. */
const pollers = new WeakMap<Node, { readonly client: MongoClient; readonly timer: NodeJS.Timeout }>();

/**
 * Asks a node for its state, and keeps the connection for the next call. Every node is polled five times a second, and a new
 * client costs both sides far more than the command does.
 */
export async function helloOf(node: Node, context: SystemContext): Promise<Hello> {
  const { settings, time, signal } = context;
  using limit = deadline(time, REQUEST_TIMEOUT_MS, signal);
  const reused = takePoller(node);
  const client = reused ?? (await connectTo([node], settings, { ...DIRECT, ...withoutRetries(settings) }));
  const close = (): void => void client.close();
  try {
    const hello = await untilAborted(limit.signal, close, () => client.db('admin').command(HELLO));
    const closeIdle = (): void => void takePoller(node)?.close();
    closeIdle();
    pollers.set(node, { client, timer: setTimeout(closeIdle, POLLER_IDLE_MS).unref() });
    return hello;
  } catch (error) {
    close();
    // The node may merely have been restarted since the last poll.
    if (reused && !limit.signal.aborted)
      return await commandOnce(node, HELLO, { ...context, signal: limit.signal });
    throw error;
  }
}

function takePoller(node: Node): MongoClient | undefined {
  const { client, timer } = pollers.get(node) ?? {};
  clearTimeout(timer);
  pollers.delete(node);
  return client;
}

/** A placeholder for whichever server the library selects. */
const DISCOVERED = Symbol('discovered');
type Server = Node | typeof DISCOVERED;

/** Tells {@link ReplicaSet} that the node of this connection is the router of a sharded cluster. */
export const throughRouter = (connection: Connection): Connection & { readonly isRouter: true } => ({
  ...connection,
  isRouter: true,
});

/** Connects one client process to a replica set, or to the router of a sharded cluster. */
export class ReplicaSet {
  /** The field that identifies the workload's documents. */
  readonly keyField: string;
  /** Pauses after a statement of a transaction, as the option `pauses` specifies. */
  readonly pause: (signal: AbortSignal) => Promise<void>;
  readonly #connection: Connection;
  readonly #clients = new Map<Server, MongoClient>();
  #primary: Node | undefined;

  constructor(connection: Connection) {
    this.keyField = connection.settings.options['key-field'] ?? '_id';
    this.pause = pacerOf(connection);
    this.#connection = connection;
  }

  /** Runs one command that changes data. */
  async write<T>(act: (db: Db) => Promise<T>, signal: AbortSignal): Promise<T> {
    return await this.#onWritable(signal, (client) => act(client.db(DATABASE)));
  }

  /** Runs one read-only command on the server that the `reads` option selects. */
  async read<T>(act: (db: Db) => Promise<T>, signal: AbortSignal): Promise<T> {
    const { node, settings } = this.#connection;
    if (settings.options['reads'] !== 'own') return await this.write(act, signal);
    return await this.#run(node, signal, (client) => act(client.db(DATABASE)));
  }

  /**
   * Runs one command in a new causally consistent session, either on the client's own node or on the primary. Resolves
   * with the result and the node that ran the command.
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

  /**
   * Runs a transaction. If the library's retries are enabled, the library retries the transaction. Otherwise, this
   * method retries it, but only after a conflict.
   */
  async transaction<T>(act: (db: Db, session: ClientSession) => Promise<T>, signal: AbortSignal): Promise<T> {
    if (this.#retries)
      return await this.#onWritable(signal, (client) => this.#withTransaction(client, act, signal), COMMIT);
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.#onWritable(signal, (client) => this.#transactOnce(client, act), COMMIT);
      } catch (error) {
        const { cause } = error as Error;
        if (attempt === MAX_ATTEMPTS || !(error instanceof NotApplied) || !isConflict(cause)) throw error;
        await this.#connection.time.sleep(attempt * BACK_OFF_MS, signal);
      }
    }
  }

  /**
   * Runs a transaction with the library's `withTransaction`. That method retries the commit if its outcome is unknown,
   * and retries the whole transaction if the server has aborted it.
   */
  async #withTransaction<T>(
    client: MongoClient,
    act: (db: Db, session: ClientSession) => Promise<T>,
    signal: AbortSignal,
  ): Promise<T> {
    let attempts = 0;
    let reachedCommit = false;
    const attempt = async (session: ClientSession): Promise<T> => {
      // Limit the number of attempts, because the library would otherwise retry for two minutes, during which competing
      // transactions keep aborting each other. A transaction that has already sent a commit is allowed more attempts,
      // because giving up would leave its outcome unknown.
      if (attempts === (reachedCommit ? MAX_ATTEMPTS : 2))
        throw new Error(`the transaction was aborted ${attempts} times`);
      if (attempts > 0) await this.#connection.time.sleep(attempts * BACK_OFF_MS, signal);
      attempts++;
      const result = await act(client.db(DATABASE), session);
      reachedCommit = true;
      return result;
    };
    return await client.withSession((session) => session.withTransaction(attempt, this.#transactionOptions));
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
      session.startTransaction(this.#transactionOptions);
      const result = await act(client.db(DATABASE), session);
      await session.commitTransaction();
      return result;
    } finally {
      // End the session, which aborts the transaction if it was not committed. A transaction that stayed open would
      // conflict with the next attempt.
      await session.endSession();
    }
  }

  /** Runs `act` on a server that accepts writes. */
  async #onWritable<T>(
    signal: AbortSignal,
    act: (client: MongoClient) => Promise<T>,
    decisive?: string,
  ): Promise<T> {
    const { node, nodes } = this.#connection;
    if (this.#isSharded) return await this.#run(node, signal, act, decisive);
    // A retry can reach a new primary only if we let the client library select the server. The library then connects to
    // the members' internal addresses, so this works only on runtimes where clients can reach those addresses.
    const canDiscover = nodes.every((one) => one.address('client') === one.member?.address('client'));
    if (this.#retries && canDiscover) return await this.#run(DISCOVERED, signal, act, decisive);
    return await this.#onPrimary(signal, act, decisive);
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

  /** Asks each server whether it is the primary, starting with the server on the client's own node. */
  async #findPrimary(signal: AbortSignal): Promise<Node | undefined> {
    const { node, nodes, time } = this.#connection;
    for (const one of [node, ...nodes.filter((other) => other !== node)]) {
      signal.throwIfAborted();
      using limit = deadline(time, REQUEST_TIMEOUT_MS, signal);
      const hello = await this.#run(one, limit.signal, (client) => client.db('admin').command(HELLO))
        // Skip a server that cannot be reached.
        .catch(() => undefined);
      if (hello?.['ismaster'] === true) return one;
    }
    return undefined;
  }

  /**
   * Runs `act` with a client for the given server. If it fails, determines whether it may have taken effect.
   *
   * @param decisive the name of the only command that can make `act` take effect, such as `commitTransaction`. By
   * default, any command can.
   * @throws NotApplied if that command was not sent, or if the server rejected it
   */
  async #run<T>(
    server: Server,
    signal: AbortSignal,
    act: (client: MongoClient) => Promise<T>,
    decisive?: string,
  ): Promise<T> {
    const client = this.#clients.get(server) ?? (await this.#connect(server));
    this.#clients.set(server, client);
    let sent = 0;
    const onCommand = ({ commandName }: { readonly commandName: string }): void => {
      if (decisive === undefined || commandName === decisive) sent++;
    };
    client.on('commandStarted', onCommand);
    const close = (): void => {
      this.#clients.delete(server);
      void client.close();
    };
    try {
      return await untilAborted(signal, close, () => act(client));
    } catch (cause) {
      // The library may be about to send the command, so the number of commands proves nothing.
      if (signal.aborted) throw cause;
      // Discard the client, because a client whose first connection has failed rejects all later commands.
      if ((cause as Error).name === 'MongoServerSelectionError') close();
      // Remove the connection's number from the library's message, so that errors of the same kind have the same
      // message.
      const message = (cause as Error).message.replace(/^connection \d+ to/, 'the connection to');
      if ((cause as { codeName?: string }).codeName === 'DataCorruptionDetected')
        throw new Violation(message, { cause });
      // An error describes only the last attempt. An earlier attempt, made by the library or by a router, may have
      // taken effect.
      const isRejected =
        sent === 1 && !this.#retries && isRejection(cause) && (!this.#isSharded || isConflict(cause));
      throw sent === 0 || isRejected ? new NotApplied(message, { cause }) : new Error(message, { cause });
    } finally {
      client.off('commandStarted', onCommand);
    }
  }

  #connect(server: Server): Promise<MongoClient> {
    const { nodes, settings } = this.#connection;
    const options = { ...this.#concerns, ...(this.#retries ? WITH_RETRIES : withoutRetries(settings)) };
    return server === DISCOVERED
      ? connectTo(nodes, settings, { ...DISCOVERING, ...options })
      : connectTo([server], settings, { ...DIRECT, ...options });
  }

  get #transactionOptions(): { readonly readConcern: { readonly level: 'snapshot' | 'majority' } } {
    const { transactions } = this.#connection.settings.options;
    return { readConcern: { level: transactions === 'majority' ? 'majority' : 'snapshot' } };
  }

  get #retries(): boolean {
    return libraryRetries(this.#connection.settings);
  }

  get #isSharded(): boolean {
    return 'isRouter' in this.#connection;
  }

  get #concerns(): MongoClientOptions {
    const { 'write-concern': w = 'majority', reads = 'linearizable' } = this.#connection.settings.options;
    return {
      ...(w === 'majority' ? { w, journal: true } : { w: Number(w) }),
      readConcernLevel: reads === 'own' ? 'local' : (reads as 'linearizable'),
    };
  }
}

/**
 * Whether an error proves that the command had no effect. A `writeConcernError` does not, because it is reported for a
 * write that was applied but not acknowledged by enough members.
 */
const isRejection = (error: unknown): boolean =>
  REJECTIONS.has(codeOf(error)) && (error as Error).name !== 'MongoWriteConcernError';

/**
 * Matches the errors of transactions that conflicted. Their outcome is recorded as unknown if the library or a router
 * may have made an earlier attempt.
 */
export const expectedErrors = [
  /^the transaction was aborted/,
  /write ?conflict/i,
  /E11000/,
  /has been aborted/,
];

/** Whether an error reports a write conflict or a duplicate key. */
export const isConflict = (error: unknown): boolean => [112, 11000].includes(codeOf(error) as number);

const codeOf = (error: unknown): unknown => (error as { readonly code?: unknown } | undefined)?.code;
