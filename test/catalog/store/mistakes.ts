/** The switches of the reference store: its mistakes, when they occur, and its correct but unusual variants. */

/** The descriptions are shown in docs/reference/catalog.md. */
export const MISTAKES = {
  lose: 'The primary acknowledges a write and discards it.',
  twice: 'The primary executes a write again up to 600 ms later, as if the request had been duplicated.',
  refused: 'The primary applies a write and tells the client that it was refused.',
  stale: 'A backup answers reads from a copy that is up to 300 ms old.',
  revive: 'A deleted item comes back 300 ms later.',
  half: 'For up to 100 ms, reads see only the first half of the changes of a transaction.',
  own: 'A transaction does not see its own writes.',
  forget: 'The store has no data after a restart.',
  damage: 'All operations on some keys fail for good.',
  cut: 'An answer contains only the first four items of a longer collection.',
  split: 'One backup acts as a second primary on its own copy.',
  skip: 'A sequence of events or log entries lacks its first one.',
  repeat: 'A sequence of events or log entries contains its last one twice.',
  swap: 'The last two of a sequence of events or log entries are exchanged.',
  apart: 'The nodes never replicate: each one works on its own copy.',
  stall: 'One backup stops replicating for good, and goes on answering reads.',
  relay: 'One backup acknowledges the writes that it should pass on to the primary, and discards them.',
  undo: 'The primary refuses one write in three, but shows it for 300 ms before it rolls it back.',
} as const;

export type Mistake = keyof typeof MISTAKES;

/** The catalog runs these mistakes only with the timing `always`. */
export const LASTING: readonly Mistake[] = ['apart', 'stall', 'relay', 'undo'];

export const TIMINGS = {
  always: 'The mistake occurs at every opportunity.',
  rarely:
    'It occurs once a second on each node until the load ends. An old copy or a second primary then lasts for 300 ms, and only the second of three restarts forgets.',
  'after-fault': 'It occurs at every opportunity after all nodes were killed and restarted.',
  'near-end': 'It occurs at every opportunity in the last fifth of the load, and afterwards.',
} as const;

export type Timing = keyof typeof TIMINGS;

export const VARIANTS = {
  plain: 'Every node answers, and the store is strictly serializable.',
  'only-primary': 'The backups redirect every request to the primary.',
  'only-backups-read':
    'The primary redirects reads to a backup, and the backups redirect writes to the primary.',
  sharded: 'Each key has an owner, to which the other nodes redirect its requests.',
  retries: 'The nodes refuse one request in five, and the client tries again within the same call.',
  'late-replies': 'One reply in fifty arrives after the client’s deadline.',
  'drops-token':
    'Backups lag unless the session’s token shows newer data. Sometimes a node refuses a token, and the client drops it and asks again within the same call.',
  slow: 'Work settles slowly: backups lag by three seconds, and an order is pending for thirty, which its test allows with the option `within`.',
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

/** Decides for one process of a node whether a mistake occurs. */
export class Mistakes {
  readonly #settings: MistakeSettings;
  readonly #now: () => number;
  readonly #restarts: number;
  /** When a rare mistake last began. */
  #lastMs = 0;

  /**
   * @param now returns the time since the run began, in ms.
   * @param restarts how often the node has been restarted.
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
   * Call this only if the mistake would have an effect now, so that rare occurrences are not wasted.
   *
   * @param lastsMs for how long a rare mistake goes on, if it is a state and not a single event.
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
