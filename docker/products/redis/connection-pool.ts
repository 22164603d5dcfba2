import { type Account, NotApplied } from 'labrys';
import { connectTo, type RedisConnection } from './connection.ts';

/**
 * The connections of one client process, by address. Each is opened when it is first needed, and again after
 * it was closed.
 */
export class ConnectionPool {
  readonly #open = new Map<string, RedisConnection>();
  readonly #account: Account | undefined;

  constructor(account?: Account) {
    this.#account = account;
  }

  /** Throws {@link NotApplied} if connecting fails: no command has been sent then. */
  async get(address: string, signal: AbortSignal): Promise<RedisConnection> {
    const existing = this.#open.get(address);
    if (existing && !existing.closed) return existing;
    const connection = await connectTo(address, signal, this.#account).catch((cause: unknown) => {
      throw new NotApplied((cause as Error).message, { cause });
    });
    this.#open.set(address, connection);
    return connection;
  }

  close(): void {
    for (const connection of this.#open.values()) connection.close();
    this.#open.clear();
  }
}
