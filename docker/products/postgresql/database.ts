import { type Connection, type Node, NotApplied } from 'labrys';
import type { Query, Row, Session, SqlDatabase } from '../../shared/sql/sql-session.ts';
import { pacerOf } from '../../shared/sql/sql-variations.ts';
import { connectTo, type Isolation } from './connection.ts';

/** The longest time for which a transaction stays prepared, in ms, as if it were waiting for another participant. */
const PREPARED_MS = 200;

/**
 * Holds one client process's sessions, one per server. A session is opened when it is first needed, and reopened if it
 * has been closed.
 */
export class Database implements SqlDatabase {
  readonly #connection: Connection;
  readonly #isolation: Isolation;
  readonly #hasFailover: boolean;
  readonly #open = new Map<string, Session>();
  readonly #pace: (signal: AbortSignal) => Promise<void>;
  #primaryNode: Node | undefined;

  /**
   * @param isolation the isolation level. The default is the value of the `isolation` option.
   * @param hasFailover whether the primary may change. By default, the first node is always the primary.
   */
  constructor(
    connection: Connection,
    {
      isolation,
      hasFailover = false,
    }: { readonly isolation?: Isolation; readonly hasFailover?: boolean } = {},
  ) {
    this.#connection = connection;
    this.#hasFailover = hasFailover;
    this.#pace = pacerOf(connection, PREPARED_MS);
    if (!hasFailover) [this.#primaryNode] = connection.nodes;
    this.#isolation =
      isolation ??
      ((connection.settings.options['isolation'] ?? 'serializable').replace('-', ' ') as Isolation);
  }

  /** Runs one data-modifying statement on the primary. */
  async write(sql: string, values: readonly unknown[], signal: AbortSignal): Promise<readonly Row[]> {
    return await (await this.#primary(signal)).query(sql, values, signal);
  }

  /** Runs one read-only statement on the server that the `reads` option selects. */
  async read(sql: string, values: readonly unknown[], signal: AbortSignal): Promise<readonly Row[]> {
    return await (await this.#reader(signal)).query(sql, values, signal);
  }

  async transaction<T>(
    act: (query: Query) => Promise<T>,
    signal: AbortSignal,
    { readOnly = false }: { readonly readOnly?: boolean } = {},
  ): Promise<T> {
    const session = await (readOnly ? this.#reader(signal) : this.#primary(signal));
    return await session.transaction(act, signal);
  }

  close(): void {
    for (const session of this.#open.values()) session.close();
  }

  /** Returns the primary's address, as `host:port`. Throws {@link NotApplied} if there is no primary. */
  async primaryAddress(signal: AbortSignal): Promise<string> {
    if (this.#hasFailover && this.#open.get(this.#primaryNode?.address('sql') ?? '')?.closed !== false)
      this.#primaryNode = await this.#findPrimary(signal);
    if (this.#primaryNode === undefined) throw new NotApplied('there is no primary');
    return this.#primaryNode.address('sql');
  }

  #primary(signal: AbortSignal): Session | Promise<Session> {
    const existing = this.#open.get(this.#primaryNode?.address('sql') ?? '');
    if (existing && !existing.closed) return existing;
    return this.primaryAddress(signal).then((address) => this.#session(address, this.#isolation, signal));
  }

  /**
   * Asks each server for its role, starting with the server on the client's own node, much as libpq does with
   * `target_session_attrs=primary`.
   */
  async #findPrimary(signal: AbortSignal): Promise<Node | undefined> {
    const { node, nodes } = this.#connection;
    for (const one of [node, ...nodes.filter((other) => other !== node)]) {
      signal.throwIfAborted();
      const [row] = await this.#session(one.address('sql'), this.#isolation, signal)
        .then((session) => session.query('SELECT pg_is_in_recovery() AS standby', [], signal))
        // An error means that the server is unreachable, or that it is a standby, which rejects serializable
        // transactions.
        .catch((): Row[] => []);
      if (row?.['standby'] === false) return one;
    }
    return undefined;
  }

  /**
   * Returns the session to use for a read. Standbys reject serializable transactions, so sessions on a standby use the
   * next weaker level.
   */
  #reader(signal: AbortSignal): Session | Promise<Session> {
    const { node, nodes, settings } = this.#connection;
    if (settings.options['reads'] !== 'own' || (!this.#hasFailover && node === nodes[0]))
      return this.#primary(signal);
    const isolation = this.#isolation === 'serializable' ? 'repeatable read' : this.#isolation;
    return this.#session(node.address('sql'), isolation, signal);
  }

  async #session(address: string, isolation: Isolation, signal: AbortSignal): Promise<Session> {
    const existing = this.#open.get(address);
    if (existing && !existing.closed) return existing;
    const { settings } = this.#connection;
    const session = await connectTo(address, isolation, signal, {
      account: settings.account,
      reusesStatements: settings.options['plans'] === 'generic',
      // Use two-phase commit only on the primary, because a standby cannot prepare transactions. The pause between the
      // phases must not use `signal`, which belongs to the operation that opened the session and not to later
      // operations.
      whilePrepared:
        settings.options['two-phase'] === 'on' && address === this.#primaryNode?.address('sql')
          ? () => this.#pace(new AbortController().signal)
          : undefined,
    });
    this.#open.set(address, session);
    return session;
  }
}
