/**
 * The settings of the reference store: the mistakes that it can make, when they occur, and its correct but unusual
 * variants.
 */

/** The mistakes that the store can make. Their descriptions appear in docs/results/catalog.md. */
export const MISTAKES = {
  lose: 'The primary acknowledges a write but discards it.',
  twice: 'The primary executes a write again up to 600 ms later, as if the request had been duplicated.',
  refused: 'The primary applies a write but tells the client that it was rejected.',
  stale: 'A backup serves reads from a copy that is up to 300 ms old.',
  revive: 'A deleted item comes back 300 ms later.',
  half: 'Reads see only the first half of a transaction’s changes for up to 100 ms.',
  own: 'A transaction does not see its own writes.',
  forget: 'The store loses all of its data when it restarts.',
  damage: 'All operations on some keys fail permanently.',
  cut: 'A response contains only the first four items of a longer collection.',
  split: 'One backup acts as a second primary, using its own copy of the data.',
  skip: 'The first item is missing from a sequence of events or log entries.',
  repeat: 'The last item in a sequence of events or log entries appears twice.',
  swap: 'The last two items in a sequence of events or log entries are swapped.',
  apart: 'The nodes never replicate, so each node works on its own copy of the data.',
  stall: 'One backup permanently stops replicating, but continues to serve reads.',
  relay: 'One backup acknowledges writes, but discards them instead of forwarding them to the primary.',
  undo: 'The primary rejects one write in three, but the write is visible for 300 ms before it is rolled back.',
} as const;

export type Mistake = keyof typeof MISTAKES;

/** The mistakes that last for the whole test. The catalog runs them only with the timing `always`. */
export const LASTING: readonly Mistake[] = ['apart', 'stall', 'relay', 'undo'];

export const TIMINGS = {
  always: 'The store makes the mistake at every opportunity.',
  rarely:
    'The store makes the mistake once per second on each node until the clients stop generating load. A stale copy or a second primary lasts for 300 ms, and the store loses its data on only the second of three restarts.',
  'after-fault':
    'The store makes the mistake at every opportunity once all nodes have been killed and restarted.',
  'near-end': 'The store makes the mistake at every opportunity once 80% of the test’s duration has elapsed.',
} as const;

export type Timing = keyof typeof TIMINGS;

export const VARIANTS = {
  plain: 'Every node serves requests, and the store is strictly serializable.',
  'only-primary': 'The backups redirect every request to the primary.',
  'only-backups-read':
    'The primary redirects reads to a backup, and the backups redirect writes to the primary.',
  sharded: 'Each key is owned by one node, and the other nodes redirect requests for that key to its owner.',
  retries: 'The nodes reject one request in five, and the client retries within the same call.',
  'late-replies': 'One reply in fifty arrives after the client’s deadline.',
  'drops-token':
    'Backups serve stale data unless the session’s token requires newer data. A node sometimes rejects a token, in which case the client drops the token and retries within the same call.',
  slow: 'The store takes a long time to settle. Backups lag by three seconds, and in the `orders` workload an order stays pending for thirty seconds. The test allows for these delays with the `within` option.',
} as const;

export type Variant = keyof typeof VARIANTS;

const RARE_INTERVAL_MS = 1000;
const NEAR_END_SHARE = 0.8;

export interface MistakeSettings {
  readonly mistakes: readonly string[];
  readonly timing: Timing;
  /** The duration of the load. */
  readonly loadMs: number;
}

/** Decides when each mistake occurs, for one incarnation of a node. */
export class Mistakes {
  readonly #settings: MistakeSettings;
  readonly #now: () => number;
  readonly #restarts: number;
  /** The time at which a mistake with the timing `rarely` last began. */
  #lastMs = 0;

  /**
   * @param now returns the time since the run began, in ms.
   * @param restarts the number of times that the node has been restarted.
   */
  constructor(settings: MistakeSettings, now: () => number, restarts: number) {
    this.#settings = settings;
    this.#now = now;
    this.#restarts = restarts;
  }

  has(mistake: Mistake): boolean {
    return this.#settings.mistakes.includes(mistake);
  }

  /**
   * Returns whether the mistake occurs now. Call this only when the mistake would have an effect, so that rare
   * occurrences are not wasted.
   *
   * @param lastsMs how long a rare mistake lasts, if it is a state rather than a single event.
   */
  occurs(mistake: Mistake, lastsMs = 0): boolean {
    if (!this.has(mistake)) return false;
    const { timing, loadMs } = this.#settings;
    const now = this.#now();
    if (timing === 'always') return true;
    if (timing === 'after-fault') return this.#restarts > 0;
    if (timing === 'near-end') return now >= NEAR_END_SHARE * loadMs;
    if (mistake === 'forget') return this.#restarts === 2;
    if (now >= loadMs) return false;
    if (now < this.#lastMs + RARE_INTERVAL_MS) return this.#lastMs > 0 && now < this.#lastMs + lastsMs;
    this.#lastMs = now;
    return true;
  }
}
