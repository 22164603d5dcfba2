import { type ChooseForm, type Connection, NotApplied } from 'labrys';
import { beforeWrite } from '../../shared/clients/versioned-store.ts';
import { create, type NodeData, getAll, getChildren, getData, setData, sync } from './requests.ts';
import { ZooKeeperError, Session } from './session.ts';

/** A session expires after this time without a request or ping from its client. */
export const SESSION_TIMEOUT_MS = 4_000;
/**
 * The maximum number of attempts at an update, which is retried after a conflict. If every attempt fails, nothing was
 * written.
 */
const MAX_ATTEMPTS = 8;

/**
 * The ZooKeeper client of one client process. It keeps a session with the server on its own node, and opens a new
 * session when the old one ends.
 */
export class ZooKeeperClient {
  readonly #connection: Connection;
  #session: Session | undefined;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  async session(): Promise<Session> {
    if (this.#session === undefined || this.#session.closed)
      this.#session = await Session.open(this.#connection.node.address('client'), SESSION_TIMEOUT_MS);
    return this.#session;
  }

  async getData(path: string, signal: AbortSignal, form?: ChooseForm): Promise<NodeData | undefined> {
    const session = await this.#sessionForRead(signal);
    if (form?.({ plain: false, 'multi-read': true })) return (await getAll(session, [path], signal))[0];
    return await getData(session, path, signal);
  }

  async getChildren(path: string, signal: AbortSignal, form?: ChooseForm): Promise<readonly string[]> {
    const withStat = form?.({ plain: false, 'children-with-stat': true });
    return await getChildren(await this.#sessionForRead(signal), path, signal, { withStat });
  }

  /** Sets the data of a znode, and creates the znode if necessary. */
  async write(path: string, data: string, signal: AbortSignal, form?: ChooseForm): Promise<void> {
    const session = await this.session();
    // Try to update the znode, and create it if it does not exist. If both requests fail, another client created the
    // znode in between, so we try again.
    for (;;) {
      if (await succeedsUnless('no node', setData(session, path, data, -1, signal, form))) return;
      if (await succeedsUnless('node exists', create(session, path, data, 'persistent', signal, form)))
        return;
    }
  }

  /** Creates an empty znode, and also its parent if necessary. */
  async createWithParent(path: string, signal: AbortSignal, form?: ChooseForm): Promise<void> {
    const session = await this.session();
    if (await succeedsUnless('no node', create(session, path, '', 'persistent', signal, form))) return;
    await this.ensureExists(path.slice(0, path.lastIndexOf('/')), signal);
    await create(session, path, '', 'persistent', signal, form);
  }

  /** Creates an empty znode unless it already exists. */
  async ensureExists(path: string, signal: AbortSignal): Promise<void> {
    await succeedsUnless('node exists', create(await this.session(), path, '', 'persistent', signal));
  }

  /**
   * Reads a znode, computes its new data, and writes that data if the znode has not changed in the meantime. It retries
   * after a conflict. If `next` returns undefined, nothing is written and the result is false.
   */
  async update(
    path: string,
    signal: AbortSignal,
    next: (data: string | undefined) => string | undefined,
    form?: ChooseForm,
  ): Promise<boolean> {
    for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
      const current = await beforeWrite(this.getData(path, signal, form), signal);
      const data = next(current?.data);
      if (data === undefined) return false;
      const session = await this.session();
      const written =
        current === undefined
          ? await succeedsUnless('node exists', create(session, path, data, 'persistent', signal, form))
          : await succeedsUnless('bad version', setData(session, path, data, current.version, signal, form));
      if (written) return true;
    }
    throw new NotApplied(`the update conflicted with others ${MAX_ATTEMPTS} times`);
  }

  close(): void {
    this.#session?.close();
  }

  /** Returns the session to use for a read. With `reads=sync`, it first makes the server catch up with the leader. */
  async #sessionForRead(signal: AbortSignal): Promise<Session> {
    const session = await this.session();
    if (this.#connection.settings.options['reads'] !== 'local') await sync(session, signal);
    return session;
  }
}

/**
 * Returns true if the request succeeds, and false if it fails with the `expected` error. Any other error is rethrown.
 */
async function succeedsUnless(expected: string, request: Promise<unknown>): Promise<boolean> {
  try {
    await request;
    return true;
  } catch (error) {
    if (error instanceof ZooKeeperError && error.message === expected) return false;
    throw error;
  }
}
