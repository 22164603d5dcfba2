import { setTimeout as sleep } from 'node:timers/promises';
import { Waiters, call } from './peers.mjs';
import { State } from './state.mjs';

const { BUG } = process.env;
const ATTEMPTS = 10;

/** Stores the primary's log entries, serves reads from its own copy, and forwards writes to the primary. */
export class Backup {
  #storage;
  #primary;
  #storing = Promise.resolve();
  #waiters = new Waiters();

  routes = {
    '/replicate': (message) => {
      const stored = this.#storing.then(() => this.#store(message));
      this.#storing = stored.catch(() => {});
      return stored;
    },
  };

  constructor(storage, primary) {
    this.#storage = storage;
    this.#primary = primary;
  }

  /** Returns a value after this node has applied every entry that the primary had when the read began. */
  async read(key) {
    const { position } = await call(this.#primary, '/position', {}, 1500);
    const current = await this.#waiters.until(() => this.#storage.state.position >= position, 1000);
    if (!current && BUG !== 'reads-after-timeout') throw new Error('this backup is behind the primary');
    return this.#storage.state.values.get(key) ?? null;
  }

  /** Forwards a command. All attempts have the same ID, which lets the primary recognize duplicates. */
  async write(command) {
    let { id } = command;
    for (let attempt = 1; ; attempt++) {
      try {
        return await call(this.#primary, '/submit', { ...command, id }, 500);
      } catch (error) {
        if (attempt === ATTEMPTS) throw error;
        if (BUG === 'new-id-after-reset' && error.code === 'ECONNRESET') id = `${command.id}.${attempt}`;
        await sleep(50 * attempt);
      }
    }
  }

  /** Stores the part of a message that is new. Messages may be duplicated or delayed. */
  async #store({ snapshot, entries = [] }) {
    const { position } = this.#storage.state;
    const state = snapshot && State.fromRecords(snapshot);
    const unseen = entries.filter((entry) => entry.position > position);
    if (state && state.position > position) await this.#storage.compact(state);
    else if (unseen[0]?.position === position + 1) await this.#storage.append(unseen);
    this.#waiters.notify();
    return { position: this.#storage.state.position };
  }
}
