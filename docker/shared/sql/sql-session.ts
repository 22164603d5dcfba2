import { NotApplied, Violation } from 'labrys';

/**
 * The maximum number of attempts at a transaction, which is retried after a conflict. If every attempt fails, nothing
 * was written.
 */
const MAX_ATTEMPTS = 5;

export type Row = Readonly<Record<string, unknown>>;
export type Query = (sql: string, values?: readonly unknown[]) => Promise<readonly Row[]>;

/**
 * A session on one server, through a client library that never retries on its own. Its methods reject with
 * {@link NotApplied} if an error occurred before the commit, or if the server rejected the transaction. Concurrent
 * calls run one after another.
 */
export interface Session {
  readonly closed: boolean;
  /** Runs a single statement as a transaction, and retries it after a conflict. */
  query(sql: string, values: readonly unknown[], signal: AbortSignal): Promise<readonly Row[]>;
  /** Runs a multi-statement transaction. After a conflict, the transaction is rolled back and `act` is called again. */
  transaction<T>(act: (query: Query) => Promise<T>, signal: AbortSignal): Promise<T>;
  close(): void;
}

/** The interface through which one client process uses a SQL database. */
export interface SqlDatabase {
  /** Runs one statement that modifies data. */
  write(sql: string, values: readonly unknown[], signal: AbortSignal): Promise<readonly Row[]>;
  /** Runs one read-only statement. */
  read(sql: string, values: readonly unknown[], signal: AbortSignal): Promise<readonly Row[]>;
  transaction<T>(
    act: (query: Query) => Promise<T>,
    signal: AbortSignal,
    options?: { readonly readOnly?: boolean },
  ): Promise<T>;
  close(): void;
}

/** Adapts one connection of a database client library for use by {@link sessionOf}. */
export interface Driver {
  readonly closed: boolean;
  /** Runs a statement, in which parameters are written as `$1`, `$2` and so on. */
  readonly query: Query;
  /**
   * Given an error from a commit, returns whether the transaction was definitely not applied. That is the case if it
   * was rolled back, or if the commit was never sent.
   */
  isRejection(error: Error): boolean;
  /**
   * Whether a rejected transaction may succeed if it is retried, as it may after a serialization failure or a deadlock.
   */
  isConflict(error: Error): boolean;
  /**
   * Whether an error is normal even without a fault, as a conflict or a duplicate key is. Any other error prevents a
   * pass unless a fault explains it.
   */
  isExpected(error: Error): boolean;
  /** Whether the server reports that its data or one of its indexes is corrupt, which is a violation. */
  isCorruption(error: Error): boolean;
  /** Commits a multi-statement transaction. The default implementation sends `COMMIT`. */
  commit?(): Promise<unknown>;
  close(): void;
}

export function sessionOf(driver: Driver): Session {
  const close = (): void => driver.close();
  /** Converts an error after which the transaction was not applied, or which reports corruption. */
  const errorFor = (cause: Error): Error =>
    cause instanceof NotApplied
      ? cause
      : driver.isCorruption(cause)
        ? new Violation(cause.message, { cause })
        : new NotApplied(cause.message, { cause, unexpected: !driver.isExpected(cause) });
  /**
   * Awaits a commit, and throws a NotApplied if the server refused to commit. Any other error means that the session or
   * the server has died, possibly after the commit took effect.
   */
  const commitOutcome = async <T>(commit: Promise<T>): Promise<T> => {
    try {
      return await commit;
    } catch (error) {
      const cause = error as Error;
      throw driver.isRejection(cause) || driver.isCorruption(cause) ? errorFor(cause) : cause;
    }
  };
  /**
   * Ends a transaction for certain. A Galera server without a majority refuses both COMMIT and ROLLBACK, and leaves the
   * transaction open, so that a later BEGIN would commit it (findings/galera-refused-commit.sh).
   */
  const rollBack = (): Promise<unknown> => driver.query('ROLLBACK').catch(close);
  const run = async <T>(act: (query: Query) => Promise<T>): Promise<T> => {
    let result: T;
    try {
      await driver.query('BEGIN');
      result = await act(driver.query);
    } catch (cause) {
      // COMMIT was not sent, so the transaction was not applied.
      await rollBack();
      throw errorFor(cause as Error);
    }
    try {
      await commitOutcome(driver.commit?.() ?? driver.query('COMMIT'));
    } catch (error) {
      if (error instanceof NotApplied) await rollBack();
      throw error;
    }
    return result;
  };
  const retryConflicts = async <T>(act: () => Promise<T>): Promise<T> => {
    for (let attempt = 1; ; attempt++) {
      try {
        return await act();
      } catch (error) {
        const { cause } = error as Error;
        if (attempt === MAX_ATTEMPTS || !(error instanceof NotApplied) || !(cause instanceof Error))
          throw error;
        if (!driver.isConflict(cause) || driver.closed) throw error;
      }
    }
  };
  let previous: Promise<unknown> = Promise.resolve();
  const inTurn = <T>(act: () => Promise<T>, limit: AbortSignal): Promise<T> =>
    untilAborted(limit, close, () => {
      const result = previous.then(() => retryConflicts(act));
      previous = result.catch(() => undefined);
      return result;
    });
  return {
    get closed() {
      return driver.closed;
    },
    query: (sql, values, limit) => inTurn(() => commitOutcome(driver.query(sql, values)), limit),
    transaction: (act, limit) => inTurn(() => run(act), limit),
    close,
  };
}

/**
 * Runs `act`, and closes the session if `signal` is aborted. The server may still execute the pending query, and its
 * result must not be mistaken for the result of a later query. The promise then rejects at once, because a library may
 * never settle the requests of a session that has been closed.
 */
export async function untilAborted<T>(
  signal: AbortSignal,
  close: () => void,
  act: () => Promise<T>,
): Promise<T> {
  signal.throwIfAborted();
  const aborted = Promise.withResolvers<never>();
  const abort = (): void => {
    aborted.reject(signal.reason);
    close();
  };
  signal.addEventListener('abort', abort, { once: true });
  try {
    return await Promise.race([act(), aborted.promise]);
  } catch (error) {
    if (signal.aborted) throw signal.reason;
    throw error;
  } finally {
    signal.removeEventListener('abort', abort);
  }
}
