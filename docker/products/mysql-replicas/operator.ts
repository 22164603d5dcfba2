import { deadline, type Node, type SystemContext } from 'labrys';
import { connectTo, type MysqlProduct } from '../../shared/mysql/mysql-session.ts';
import { WAIT_MS } from '../../shared/clients/session-tokens.ts';
import type { Query } from '../../shared/sql/sql-session.ts';
import type { SqlTokens } from '../../shared/sql/sql-tokens.ts';

/**
 * During a failover, the old primary keeps acknowledging writes for this long after replication has stopped. No replica
 * receives those writes.
 */
const UNREPLICATED_MS = 500;
/** How long a failover waits for the future primary to catch up before it stops replication. */
const CATCH_UP_MS = 3_000;
/**
 * The minimum time between failovers. It gives the former primary time to copy the new primary's data, and gives
 * sessions time to observe the effects of the failover.
 */
const BETWEEN_FAILOVERS_MS = 3_000;
/** How long the operator works on one server. It attends to one at a time, so a server that hangs would block the others. */
const PER_SERVER_MS = 15_000;
/**
 * An offset that is added to a server's `server_id` while it is the primary. A replica skips transactions that are
 * tagged with its own `server_id`. Without the offset, a former primary would therefore skip its own earlier writes
 * when it copied the data from the new primary.
 */
const PRIMARY_IDS = 1000;

type Positions = Pick<SqlTokens<unknown>, 'position' | 'hasReached'>;

/** The administrator's account, which is allowed to modify a read-only server. */
export const ADMIN: MysqlProduct = { account: { user: 'labrys' }, conflicts: [], rejections: [] };

/** The replication statements that differ between MySQL and MariaDB. */
export interface Replication {
  /** The statements that clear the binary log and the server's record of executed transactions. */
  readonly forget: readonly string[];
  /**
   * Returns the statement that makes a server a replica of the primary at `address` (`host:port`). The primary then
   * sends it all the transactions that it is missing.
   */
  follow(address: string): string;
  /**
   * True if a former primary must never be promoted again. A server that has been emptied keeps its identity, so it would
   * give the ids of its lost transactions to new ones, and a session's token would no longer reveal the loss.
   */
  readonly promotesOnce?: true;
}

/**
 * Does the job of a human operator, because asynchronous replication has no leader election. It decides which server is
 * the primary and assigns each server its role. All servers start in read-only mode, so that a former primary does not
 * accept writes.
 */
export class Operator {
  readonly #replication: Replication;
  readonly #tokens: Positions;
  readonly #nodes: readonly Node[];
  #primary: Node;
  /** The servers that have not yet been told which server is the primary. */
  readonly #uninformed: Set<Node>;
  /**
   * The servers that may have diverged from the current primary by executing transactions that it does not have. None
   * of these servers has been notified of the new primary yet.
   */
  readonly #diverged = new Set<Node>();
  /** The earliest time at which the next failover may start, in ns. */
  #nextFailover = 0;
  #previous: Promise<unknown> = Promise.resolve();

  constructor(replication: Replication, tokens: Positions, nodes: readonly Node[]) {
    this.#replication = replication;
    this.#tokens = tokens;
    this.#nodes = nodes;
    this.#primary = nodes[0] as Node;
    this.#uninformed = new Set(nodes.slice(1));
  }

  /**
   * Configures the server as the primary or as a replica, unless it already has the right role. Resolves with a
   * description of the change, if there was one.
   */
  repair(node: Node, context: SystemContext): Promise<string | undefined> {
    return this.#inTurn(() => this.#repair(node, context));
  }

  /** Returns whether a replica reaches the primary's current position within {@link WAIT_MS}. */
  async hasCaughtUp(node: Node, context: SystemContext): Promise<boolean> {
    const position = await this.#at(this.#primary, context, (query) => this.#tokens.position(query));
    return await this.#at(node, context, (query) => this.#tokens.hasReached(query, position, ''));
  }

  /**
   * Promotes the next server to primary. Replication is stopped shortly beforehand, so that the new primary misses the
   * latest writes, as it would after a real failure. The former primary then discards its data and copies the new
   * primary's.
   */
  failOver(context: SystemContext): Promise<string> {
    const { time, signal } = context;
    return this.#inTurn(async () => {
      const old = this.#primary;
      const successor = this.#nodes[(this.#nodes.indexOf(old) + 1) % this.#nodes.length] as Node;
      if (successor === old || this.#uninformed.has(successor)) throw new Error('no replica can take over');
      if (this.#replication.promotesOnce && successor === this.#nodes[0])
        throw new Error('every server has already been the primary');
      await time.sleep(Math.max(0, (this.#nextFailover - time.now()) / 1e6), signal);
      try {
        await this.#stopReplicas(successor, context);
        await time.sleep(UNREPLICATED_MS, signal);
        await this.#at(old, context, (query) => query('SET GLOBAL read_only = ON'));
        this.#primary = successor;
        this.#diverged.add(old);
        this.#uninformed.add(old).delete(successor);
      } finally {
        // Ignore errors. If a fault prevents a server from taking its new role now, the server is repaired after the
        // fault has been healed.
        await Promise.allSettled(this.#nodes.map((node) => this.#repair(node, context)));
      }
      this.#nextFailover = time.now() + BETWEEN_FAILOVERS_MS * 1e6;
      if (!(await this.#at(successor, context, isWritable)))
        throw new Error(`${successor.name} is read-only`);
      return `${successor.name} accepts writes in place of ${old.name}`;
    });
  }

  /**
   * Stops replication on all replicas. The future primary, `successor`, stops last, so that no other replica is ahead
   * of it. Each replica forgets its primary, because it would otherwise resume replication if it were restarted.
   */
  async #stopReplicas(successor: Node, context: SystemContext): Promise<void> {
    const stop = (node: Node, query: Query): Promise<void> => {
      this.#uninformed.add(node);
      return detach(query, this.#nodes.indexOf(node) + 1);
    };
    for (const node of this.#nodes)
      if (node !== this.#primary && node !== successor)
        await this.#at(node, context, (query) => stop(node, query));
    const position = await this.#at(this.#primary, context, (query) => this.#tokens.position(query));
    await this.#at(successor, context, async (query) => {
      for (let waited = 0; !(await this.#tokens.hasReached(query, position, '')); waited += WAIT_MS)
        if (waited >= CATCH_UP_MS) throw new Error(`${successor.name} lags too far behind`);
      await stop(successor, query);
    });
  }

  #repair(node: Node, context: SystemContext): Promise<string | undefined> {
    const number = this.#nodes.indexOf(node) + 1;
    return this.#at(node, context, async (query, signal) => {
      if (node === this.#primary) {
        if (await isWritable(query)) return undefined;
        await detach(query, PRIMARY_IDS + number);
        // In MariaDB, a connection keeps the `server_id` that was in effect when it was opened, so clients must
        // reconnect.
        await disconnectClients(query);
        await query('SET GLOBAL read_only = OFF');
        return 'it accepts writes';
      }
      const isUninformed = this.#uninformed.has(node);
      if (isUninformed) {
        await detach(query, number);
        if (this.#diverged.has(node)) await this.#empty(node, query, signal);
        await query(this.#replication.follow(this.#primary.address('sql')));
        this.#diverged.delete(node);
        this.#uninformed.delete(node);
      }
      // This statement does nothing if replication is already running. It fails if a kill has left MariaDB without the relay
      // log that it expects, so the next repair then sets up replication anew.
      await query('START REPLICA').catch((error: unknown) => {
        this.#uninformed.add(node);
        throw error;
      });
      return isUninformed ? `it follows ${this.#primary.name}` : undefined;
    });
  }

  /**
   * Erases a server's data so that it can copy everything again. This works because the primary's binary log contains
   * every transaction since the start.
   */
  async #empty(node: Node, query: Query, signal: AbortSignal): Promise<void> {
    for (const sql of [
      'SET sql_log_bin = 0',
      'DROP TABLE IF EXISTS test.registers',
      ...this.#replication.forget,
    ])
      await query(sql);
    // Disconnect the clients. Otherwise, a client that had just found this server sufficiently up to date for its
    // session could go on to read from the emptied database.
    await disconnectClients(query);
    // The server does not sync the directory of its binary logs. If a power failure brought back the old ones, it would skip
    // their transactions, including the one that creates the table.
    await node.exec?.(['sync', 'database'], signal);
  }

  async #at<T>(
    node: Node,
    context: SystemContext,
    act: (query: Query, signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    using limit = deadline(context.time, PER_SERVER_MS, context.signal);
    const { signal } = limit;
    const session = await connectTo(ADMIN, node, { options: {} }, signal);
    try {
      return await act((sql, values = []) => session.query(sql, values, signal), signal);
    } finally {
      session.close();
    }
  }

  #inTurn<T>(act: () => Promise<T>): Promise<T> {
    const result = this.#previous.then(act);
    this.#previous = result.catch(() => undefined);
    return result;
  }
}

/** Whether the server is the primary. */
export async function isWritable(query: Query): Promise<boolean> {
  const [row] = await query("SHOW GLOBAL VARIABLES LIKE 'read_only'");
  return row?.['Value'] === 'OFF';
}

/** Stops replication on a server and sets its `server_id`. */
async function detach(query: Query, id: number): Promise<void> {
  for (const sql of ['STOP REPLICA', 'RESET REPLICA ALL', `SET GLOBAL server_id = ${id}`]) await query(sql);
}

async function disconnectClients(query: Query): Promise<void> {
  for (const { id } of await query("SELECT id FROM information_schema.processlist WHERE user = 'client'"))
    // The client may have disconnected already.
    await query('KILL $1', [id]).catch(() => undefined);
}
