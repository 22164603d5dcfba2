import { MAX_LATE_ANSWER_NS } from '../../support/error-kinds.ts';
import type { Time, TimerHandle } from '../../time.ts';
import type { Operation } from './operation.ts';

/**
 * How many calls may stay open after their deadlines to wait for a late response. Each call holds its own connection,
 * and PostgreSQL accepts only 100 connections by default.
 */
const MAX_CALLS = 60;

/**
 * Tracks calls that had no response by their deadline. Their clients stay connected, because a late response can reveal
 * a violation. For example, an isolated leader may respond only after its peers have replaced it.
 */
export class LateAnswers {
  readonly #time: Pick<Time, 'after'>;
  readonly #onGiveUp: (operation: Operation) => void;
  readonly #open = new Map<Operation, { readonly timer: TimerHandle; readonly close: () => Promise<void> }>();

  /** @param onGiveUp called when a call is abandoned because its late response never arrived */
  constructor(time: Pick<Time, 'after'>, onGiveUp: (operation: Operation) => void) {
    this.#time = time;
    this.#onGiveUp = onGiveUp;
  }

  /**
   * Whether there is room to keep another call open. Older calls are never evicted, because they are closer to getting
   * a response.
   */
  get hasRoom(): boolean {
    return this.#open.size < MAX_CALLS;
  }

  /**
   * Keeps an operation's call open in case a response arrives late. `close` must close the operation's client, and is
   * called when the call ends.
   */
  expect(operation: Operation, close: () => Promise<void>): void {
    const timer = this.#time.after(MAX_LATE_ANSWER_NS / 1e6, () => void this.#giveUp(operation));
    this.#open.set(operation, { timer, close });
  }

  /** Records that an operation's call has ended. Returns false if the call had already been abandoned. */
  end(operation: Operation): boolean {
    const isOpen = this.#open.has(operation);
    void this.#close(operation);
    return isOpen;
  }

  /** Abandons all open calls, and resolves when their clients have been closed. */
  async stop(): Promise<void> {
    await Promise.all([...this.#open.keys()].map((operation) => this.#giveUp(operation)));
  }

  async #giveUp(operation: Operation): Promise<void> {
    const closed = this.#close(operation);
    operation.abort('the response is no longer awaited');
    this.#onGiveUp(operation);
    await closed;
  }

  async #close(operation: Operation): Promise<void> {
    const call = this.#open.get(operation);
    this.#open.delete(operation);
    call?.timer.cancel();
    await call?.close();
  }
}
