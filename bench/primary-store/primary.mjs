import { setTimeout as sleep } from 'node:timers/promises';
import { Waiters, call } from './peers.mjs';
import { REMEMBERED } from './state.mjs';

const { BUG } = process.env;
/** The number of entries that are kept in memory. A backup that is further behind receives a snapshot. */
const TAIL = 50;

/** Orders all writes. An entry is sent to the backups only after it is durable here, so the logs never diverge. */
export class Primary {
  #storage;
  #queue = [];
  #committing = false;
  #tail = [];
  #replicated = 0;
  #waiters = new Waiters();

  routes = {
    '/position': () => ({ position: this.#storage.state.position }),
    '/submit': (command) => this.write(command),
  };

  constructor(storage, backups) {
    this.#storage = storage;
    // A cluster of one node has no backup to wait for.
    if (backups.length === 0) this.#replicated = Infinity;
    for (const backup of backups) void this.#replicate(backup);
  }

  read(key) {
    return this.#storage.state.values.get(key) ?? null;
  }

  /** Executes a command at most once, and responds when at least one backup has stored it as well. */
  async write(command) {
    const ok = await new Promise((resolve, reject) => {
      this.#queue.push({ command, resolve, reject });
      if (!this.#committing) void this.#commit();
    });
    const { position } = this.#storage.state;
    if (!(await this.#waiters.until(() => this.#replicated >= position, 2000))) {
      throw new Error('no backup has stored the write');
    }
    return { ok };
  }

  /** Commits the queued commands in batches, with one sync for each batch. */
  async #commit() {
    this.#committing = true;
    while (this.#queue.length > 0) {
      const batch = this.#queue.splice(0);
      const { entries, replies } = this.#execute(batch);
      try {
        if (entries.length > 0) await this.#storage.append(entries);
        this.#tail = [...this.#tail, ...entries].slice(-TAIL);
        this.#waiters.notify();
        for (const reply of replies) reply();
      } catch (error) {
        if (BUG === 'remembers-failed-request')
          for (const { id, ok } of entries) this.#storage.state.outcomes.set(id, ok);
        for (const { reject } of batch) reject(error);
      }
    }
    this.#committing = false;
  }

  /** Determines the entries and the replies for a batch, without changing the state. */
  #execute(batch) {
    const { state } = this.#storage;
    const entries = [];
    const replies = [];
    for (const { command, resolve, reject } of batch) {
      const { id, since, key, value, expected } = command;
      let ok = state.outcomes.get(id) ?? entries.find((entry) => entry.id === id)?.ok;
      if (ok === undefined) {
        // The outcome of an earlier attempt may have been forgotten, so the command cannot be executed safely.
        if (since < state.position - REMEMBERED) {
          reject(new Error('the request is too old'));
          continue;
        }
        const pending = entries.findLast((entry) => entry.ok && entry.key === key);
        ok = expected === undefined || expected === (pending ? pending.value : this.read(key));
        entries.push({ position: state.position + entries.length + 1, id, key, value, ok });
      }
      replies.push(() => resolve(ok));
    }
    return { entries, replies };
  }

  /**
   * Keeps a backup up to date. An empty message serves as a heartbeat and asks for the backup's position in the log.
   */
  async #replicate(backup) {
    let position;
    for (;;) {
      await this.#waiters.until(() => position === undefined || position < this.#storage.state.position, 500);
      const { state } = this.#storage;
      const missing = Math.max(0, state.position - (position ?? state.position));
      const message =
        missing > this.#tail.length
          ? { snapshot: state.toRecords() }
          : { entries: this.#tail.slice(this.#tail.length - missing) };
      try {
        ({ position } = await call(backup, '/replicate', message, 1500));
        this.#replicated = Math.max(this.#replicated, position);
        this.#waiters.notify();
      } catch {
        position = undefined;
        await sleep(100);
      }
    }
  }
}
