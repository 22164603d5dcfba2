import type { Node, SystemContext } from 'labrys';
import { connectTo, type MysqlProduct } from '../mysql-session.ts';
import { WAIT_MS } from '../session-tokens.ts';
import type { Query } from '../sql-session.ts';
import type { SqlTokens } from '../sql-tokens.ts';

/** For how long the primary acknowledges writes that no replica receives, before a failover. */
const UNREPLICATED_MS = 500;
/** How long the successor may take to catch up before that. */
const CATCH_UP_MS = 3_000;
/** Time for the former primary to copy the data, and for sessions to meet the consequences. */
const BETWEEN_FAILOVERS_MS = 3_000;
/** A replica skips transactions with its own `server_id`. So a server writes under another id than the one under which it copies. */
const PRIMARY_IDS = 1000;

type Positions = Pick<SqlTokens<unknown>, 'position' | 'hasReached'>;

/** It may change a read-only server. */
export const ADMIN: MysqlProduct = { account: { user: 'labrys' }, conflicts: [], rejections: [] };

/** The statements of replication that differ between MySQL and MariaDB. */
export interface Replication {
  /** Empties the binary log, and the list of transactions that the server has executed. */
  readonly forget: readonly string[];
  /** Makes the server a replica of this `host:port`, which sends it all transactions that it lacks. */
  follow(address: string): string;
}

/**
 * Asynchronous replication elects nobody. This does what an operator would: it decides which server is the primary, and gives each
 * one its role. Every server starts read-only, so that a former primary accepts no writes.
 */
export class Operator {
  readonly #replication: Replication;
  readonly #tokens: Positions;
  readonly #nodes: readonly Node[];
  #primary: Node;
  /** The servers that have not been told of the primary yet. */
  readonly #uninformed: Set<Node>;
  /** Those of them that may have transactions which it lacks. */
  readonly #diverged = new Set<Node>();
  /** In ns. */
  #nextFailover = 0;
  #previous: Promise<unknown> = Promise.resolve();

  constructor(replication: Replication, tokens: Positions, nodes: readonly Node[]) {
    this.#replication = replication;
    this.#tokens = tokens;
    this.#nodes = nodes;
    this.#primary = nodes[0] as Node;
    this.#uninformed = new Set(nodes.slice(1));
  }

  /** Give the server its role, unless it has it. Resolves with what was done. */
  repair(node: Node, context: SystemContext): Promise<string | undefined> {
    return this.#inTurn(() => this.#repair(node, context));
  }

  /** Promote the next server while it lacks the last writes, as after the loss of the primary. That one then copies all data again. */
  failOver(context: SystemContext): Promise<string> {
    const { time, signal } = context;
    return this.#inTurn(async () => {
      const old = this.#primary;
      const successor = this.#nodes[(this.#nodes.indexOf(old) + 1) % this.#nodes.length] as Node;
      if (successor === old || this.#uninformed.has(successor)) throw new Error('no replica can take over');
      await time.sleep(Math.max(0, (this.#nextFailover - time.now()) / 1e6), signal);
      try {
        await this.#stopReplicas(successor, context);
        await time.sleep(UNREPLICATED_MS, signal);
        await this.#at(old, context, (query) => query('SET GLOBAL read_only = ON'));
        this.#primary = successor;
        this.#diverged.add(old);
        for (const node of this.#nodes) if (node !== successor) this.#uninformed.add(node);
      } finally {
        // What fails here is repaired when the fault that prevents it has been healed.
        await Promise.allSettled(this.#nodes.map((node) => this.#repair(node, context)));
      }
      this.#nextFailover = time.now() + BETWEEN_FAILOVERS_MS * 1e6;
      if (!(await this.#at(successor, context, isWritable)))
        throw new Error(`${successor.name} is read-only`);
      return `${successor.name} accepts writes in place of ${old.name}`;
    });
  }

  /** The successor stops last, when it has all that the others may have. */
  async #stopReplicas(successor: Node, context: SystemContext): Promise<void> {
    for (const node of this.#nodes)
      if (node !== this.#primary && node !== successor)
        await this.#at(node, context, (query) => query('STOP REPLICA'));
    const position = await this.#at(this.#primary, context, (query) => this.#tokens.position(query));
    await this.#at(successor, context, async (query) => {
      for (let waited = 0; !(await this.#tokens.hasReached(query, position, '')); waited += WAIT_MS)
        if (waited >= CATCH_UP_MS) throw new Error(`${successor.name} lags too far behind`);
      await query('STOP REPLICA');
    });
  }

  #repair(node: Node, context: SystemContext): Promise<string | undefined> {
    const number = this.#nodes.indexOf(node) + 1;
    return this.#at(node, context, async (query) => {
      if (node === this.#primary) {
        if (await isWritable(query)) return undefined;
        await detach(query, PRIMARY_IDS + number);
        // In MariaDB, a connection keeps the id that the server had when it was opened.
        await disconnectClients(query);
        await query('SET GLOBAL read_only = OFF');
        return 'it accepts writes';
      }
      const isUninformed = this.#uninformed.has(node);
      if (isUninformed) {
        await detach(query, number);
        if (this.#diverged.has(node)) await this.#empty(query);
        await query(this.#replication.follow(this.#primary.address('sql')));
        this.#diverged.delete(node);
        this.#uninformed.delete(node);
      }
      // This does nothing if it runs.
      await query('START REPLICA');
      return isUninformed ? `it follows ${this.#primary.name}` : undefined;
    });
  }

  /** The primary's binary log has all transactions since the beginning. */
  async #empty(query: Query): Promise<void> {
    for (const sql of [
      'SET sql_log_bin = 0',
      'DROP TABLE IF EXISTS test.registers',
      ...this.#replication.forget,
    ])
      await query(sql);
    // A client that has waited for its token must not read from the new copy.
    await disconnectClients(query);
  }

  async #at<T>(node: Node, { signal }: SystemContext, act: (query: Query) => Promise<T>): Promise<T> {
    const session = await connectTo(ADMIN, node, { options: {} }, signal);
    try {
      return await act((sql, values = []) => session.query(sql, values, signal));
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

/** Stop replicating, and take this `server_id`. */
async function detach(query: Query, id: number): Promise<void> {
  for (const sql of ['STOP REPLICA', 'RESET REPLICA ALL', `SET GLOBAL server_id = ${id}`]) await query(sql);
}

async function disconnectClients(query: Query): Promise<void> {
  for (const { id } of await query("SELECT id FROM information_schema.processlist WHERE user = 'client'"))
    // It may have left already.
    await query('KILL $1', [id]).catch(() => undefined);
}
