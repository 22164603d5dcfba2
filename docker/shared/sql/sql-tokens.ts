import type { Key } from 'knossos-js';
import { type Connection, type Node, NotApplied } from 'labrys';
import type { TokenStore } from '../clients/session-tokens.ts';
import type { Query, Session } from './sql-session.ts';

/**
 * Describes how to get and compare replication positions in a SQL database with a single primary. Each query runs as a
 * separate transaction.
 */
export interface SqlTokens<Token> {
  connect(node: Node, signal: AbortSignal): Promise<Session>;
  readonly isPrimary: (query: Query) => Promise<boolean>;
  /** The statement that writes a row of `registers`. Its parameters are the name and the value. */
  readonly writeRegister: string;
  /**
   * Returns the server's replication position, for use as a session token. The position must include every write that
   * earlier statements on this server have made or seen.
   */
  position(query: Query): Promise<Token>;
  /**
   * Whether the server has caught up with `token`, a replication position. If so, the next statement will see every
   * write to `key` up to that position.
   */
  hasReached(query: Query, token: Token, key: Key): Promise<boolean>;
  /**
   * True if writes, like reads, wait until the server has reached the replication position in the session's token.
   * Waiting is useful only if it can reveal a lost write. That requires that a server can never reach the replication
   * position of a write that it has lost.
   */
  readonly writesWait?: true;
  readonly merge: TokenStore<Token>['merge'];
}

/**
 * Returns a store that reads from the client's own node, and writes to the first server that claims to be the primary.
 * The search for the primary starts at the client's own node.
 */
export function sqlTokenStore<Token>(
  product: SqlTokens<Token>,
  { node, nodes }: Connection,
): TokenStore<Token> {
  const open = new Map<Node, Session>();
  let primary: Node | undefined;
  /**
   * All statements of an operation must use the same connection. A new connection might reach a server that has
   * restarted and lost data in the meantime.
   */
  const connectionTo = async (at: Node, signal: AbortSignal): Promise<Query> => {
    if (open.get(at)?.closed !== false) open.set(at, await product.connect(at, signal));
    const session = open.get(at) as Session;
    return (sql, values = []) => session.query(sql, values, signal);
  };
  const findPrimary = async (signal: AbortSignal): Promise<Node> => {
    for (const one of [node, ...nodes.filter((other) => other !== node)])
      if (
        await connectionTo(one, signal)
          .then(product.isPrimary)
          .catch(() => false)
      )
        return one;
    throw new NotApplied('there is no primary');
  };
  return {
    async read(key, token, signal) {
      const query = await connectionTo(node, signal);
      if (token !== undefined && !(await product.hasReached(query, token, key))) return 'behind';
      const [row] = await query('SELECT value FROM registers WHERE name = $1', [`${key}`]);
      return { value: (row?.['value'] ?? null) as number | null, token: await product.position(query) };
    },
    async write(key, value, token, signal) {
      const at = primary ?? (await findPrimary(signal));
      // Clear the cached primary until this write has succeeded, so that after a failure the next write looks up the
      // primary again.
      primary = undefined;
      const query = await connectionTo(at, signal);
      if (product.writesWait && token !== undefined) {
        const isReached = await product.hasReached(query, token, key).catch((cause: unknown) => {
          throw new NotApplied(`the wait before a write: ${(cause as Error).message}`, { cause });
        });
        if (!isReached) return 'behind';
      }
      await (value === null
        ? query('DELETE FROM registers WHERE name = $1', [`${key}`])
        : query(product.writeRegister, [`${key}`, value]));
      // The write has been applied, so this error must not be a NotApplied.
      const position = await product.position(query).catch((cause: unknown) => {
        throw new Error(`no token after a write: ${(cause as Error).message}`, { cause });
      });
      primary = at;
      return { node: at.name, token: position };
    },
    merge: product.merge,
    close: () => open.forEach((session) => session.close()),
  };
}
