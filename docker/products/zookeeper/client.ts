import { type Connection, NotApplied } from 'labrys';
import { create, type NodeData, getChildren, getData, setData, sync } from './requests.ts';
import { ZooKeeperError, Session } from './session.ts';

/** A session expires after this time without a request or ping from its client. */
export const SESSION_TIMEOUT_MS = 4_000;
/** Attempts for an update that conflicts with others. If all fail, nothing was written. */
const MAX_ATTEMPTS = 8;

/** One client process. It keeps a session with its own node, and opens a new one when that has ended. */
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

  async getData(path: string, signal: AbortSignal): Promise<NodeData | undefined> {
    return await getData(await this.#sessionForRead(signal), path, signal);
  }

  async getChildren(path: string, signal: AbortSignal): Promise<readonly string[]> {
    return await getChildren(await this.#sessionForRead(signal), path, signal);
  }

  /** Set the data of a node, and create the node if necessary. */
  async write(path: string, data: string, signal: AbortSignal): Promise<void> {
    const session = await this.session();
    // If both fail, another client has created the node in between.
    for (;;) {
      if (await succeedsUnless('no node', setData(session, path, data, -1, signal))) return;
      if (await succeedsUnless('node exists', create(session, path, data, 'persistent', signal))) return;
    }
  }

  /** Create a node without data, and its parent if necessary. */
  async createWithParent(path: string, signal: AbortSignal): Promise<void> {
    const session = await this.session();
    if (await succeedsUnless('no node', create(session, path, '', 'persistent', signal))) return;
    await this.ensureExists(path.slice(0, path.lastIndexOf('/')), signal);
    await create(session, path, '', 'persistent', signal);
  }

  /** Create a node without data unless it exists. */
  async ensureExists(path: string, signal: AbortSignal): Promise<void> {
    await succeedsUnless('node exists', create(await this.session(), path, '', 'persistent', signal));
  }

  /**
   * Read a node, compute its new data, and write it if the node has not changed since. Retries conflicts.
   * Returns false if `next` returned undefined, in which case nothing is written.
   */
  async update(
    path: string,
    signal: AbortSignal,
    next: (data: string | undefined) => string | undefined,
  ): Promise<boolean> {
    for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
      const current = await this.getData(path, signal);
      const data = next(current?.data);
      if (data === undefined) return false;
      const session = await this.session();
      const written =
        current === undefined
          ? await succeedsUnless('node exists', create(session, path, data, 'persistent', signal))
          : await succeedsUnless('bad version', setData(session, path, data, current.version, signal));
      if (written) return true;
    }
    throw new NotApplied(`the update conflicted with others ${MAX_ATTEMPTS} times`);
  }

  close(): void {
    this.#session?.close();
  }

  /** With `reads=sync`, the server first catches up with the leader. */
  async #sessionForRead(signal: AbortSignal): Promise<Session> {
    const session = await this.session();
    if (this.#connection.settings.options['reads'] !== 'local') await sync(session, signal);
    return session;
  }
}

/** Returns false if the request fails with this error, and throws any other error. */
async function succeedsUnless(expected: string, request: Promise<unknown>): Promise<boolean> {
  try {
    await request;
    return true;
  } catch (error) {
    if (error instanceof ZooKeeperError && error.message === expected) return false;
    throw error;
  }
}
