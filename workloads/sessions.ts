import { checkersOf, restrictTo, type History, type Key } from 'knossos-js';
import type { Random } from '../harness/random.ts';
import type { Invocation, OperationGenerator, Turn, Workload } from '../harness/workload.ts';
import { numberFrom, wholeNumber } from './shared/options.ts';

/** Each key is a session that belongs to one process. */
export type SessionOps = {
  /** Returns `null` if the session is empty. */
  read: { in: void; out: number | null };
  write: { in: number; out: void };
};

export interface SessionsOptions {
  /** The share of operations that write. */
  readonly write: number;
  /** How often in a row a client reads another one's session after a fault, as a second tab would. Only such reads overlap its writes. */
  readonly visits: number;
}

/** Average time between two operations of a client. */
const THINK_TIME_NS = 20e6;
/** In the final phase, the number of operations of a client on its own session. */
const FINAL_VISITS = 10;
/** Then it reads some sessions of others, each of them several times. That reveals replicas that differ. */
const ABANDONED_SESSIONS = { least: 2, most: 10, perWrite: 1 / 100 } as const;
const READS_PER_SESSION = 5;

const workload: Workload<SessionOps, SessionsOptions> = {
  name: 'sessions',
  about: 'each client writes to its own session and reads it; it must never read an older value',
  defaults: { write: 0.4, visits: 0 },
  variations: { write: [0.2, 0.4, 0.7], visits: [4] },
  reads: ['read'],
  // A process must continue its session to observe that a later read returns less.
  ignoreLateAnswers: ['read'],
  allowedValues: {
    write: numberFrom({ above: 0, below: 1 }),
    visits: wholeNumber(0),
  },
  main: (options, random) => new SessionVisits(options, random),
  final: (_, random, main) =>
    new FinalSessionVisits(random, main instanceof SessionVisits ? main.values : Infinity),
  models: {
    refutes: ['read-your-writes', 'monotonic-reads'],
    usual: ['read-your-writes', 'monotonic-reads'],
  },
  checkers: (_, models) => checkersOf(models).map((checker) => restrictTo(['read', 'write'], checker)),
  sometimes: () => ({ 'a session was read after a write': readAfterWrite }),
};

export default workload;

class SessionVisits implements OperationGenerator<SessionOps> {
  readonly #options: SessionsOptions;
  /** The session of another client that each process reads next. */
  readonly #visited = new Map<number, { readonly key: Key; left: number }>();
  readonly #random: Random;
  readonly #nextVisit = new Map<number, number>();
  /** The last value that was written. */
  values: number;

  /** Writes the values `values + 1`, `values + 2` and so on. */
  constructor(options: SessionsOptions, random: Random, values = 0) {
    this.#options = options;
    this.#random = random;
    this.values = values;
  }

  next({ process, time, written }: Turn): Invocation<SessionOps> | 'wait' {
    if (written !== undefined) this.#visited.set(process, { key: written, left: this.#options.visits });
    const visited = this.#visited.get(process);
    if (visited && visited.left-- > 0) return { f: 'read', key: visited.key };
    if (time < (this.#nextVisit.get(process) ?? 0)) return 'wait';
    this.#nextVisit.set(process, time + Math.round(THINK_TIME_NS * (0.5 + this.#random.fraction())));
    const key = sessionOf(process);
    return this.#random.fraction() < this.#options.write
      ? { f: 'write', key, value: ++this.values }
      : { f: 'read', key };
  }
}

/**
 * The final phase: each client uses its own session, and then reads abandoned ones. A process is retired
 * after a write of unknown outcome, and its session is never written again. If replicas differ there, they
 * differ forever.
 */
class FinalSessionVisits implements OperationGenerator<SessionOps> {
  readonly #random: Random;
  readonly #visits: SessionVisits;
  readonly #count = new Map<number, number>();
  readonly #abandoned = new Map<number, string>();
  readonly #sessions: number;

  /** @param writes how many the main phase has had. After few, this phase would take most of a test's time. */
  constructor(random: Random, writes: number) {
    const { least, most, perWrite } = ABANDONED_SESSIONS;
    this.#sessions = Math.min(most, Math.max(least, Math.round(writes * perWrite)));
    this.#random = random;
    // Values below those of the main phase.
    this.#visits = new SessionVisits({ write: 0.2, visits: 0 }, random, -1e9);
  }

  next(turn: Turn): Invocation<SessionOps> | 'wait' | 'done' {
    const { process } = turn;
    const count = this.#count.get(process) ?? 0;
    const reads = count - FINAL_VISITS;
    if (reads >= this.#sessions * READS_PER_SESSION) return 'done';
    const operation = reads < 0 ? this.#visits.next(turn) : this.#readAbandoned(process, reads);
    if (operation !== 'wait') this.#count.set(process, count + 1);
    return operation;
  }

  /** Reads a session of an earlier process. Process numbers increase. */
  #readAbandoned(process: number, reads: number): Invocation<SessionOps> {
    const key =
      reads % READS_PER_SESSION === 0
        ? sessionOf(this.#random.below(process + 1))
        : this.#abandoned.get(process);
    this.#abandoned.set(process, key as string);
    return { f: 'read', key: key as string };
  }
}

const sessionOf = (process: number): string => `s${process}`;

function readAfterWrite(history: History<SessionOps>): boolean {
  const written = new Set<unknown>();
  for (const { f, key, outcome, output } of history) {
    if (outcome !== 'ok') continue;
    if (f === 'write') written.add(key);
    else if (written.has(key) && output !== null) return true;
  }
  return false;
}
