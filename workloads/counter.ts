import { checkersOf, convergence, counterBounds, SESSION_MODELS } from 'knossos-js';
import type { Random } from '../harness/random.ts';
import type { Invocation, OperationGenerator, Turn, Workload } from '../harness/workload.ts';
import { keyName } from './shared/rotating-keys.ts';
import { dividedFinalReads, finalReads } from './shared/final-reads.ts';
import { milliseconds, numberFrom, wholeNumber } from './shared/options.ts';
import { writesWereKept, type WasSeen } from './shared/kept-writes.ts';
import { readAfterAdd } from './shared/read-after-add.ts';
import { needMovingSessions, sessionsMoved } from './shared/session-evidence.ts';

export type CounterOps = {
  add: { in: number; out: void };
  read: { in: void; out: number };
};

export interface CounterOptions {
  /** Number of counters. Under a model of sessions, it is the number in use at a time, unless it is 1. */
  readonly counters: number;
  /** The share of operations that read. */
  readonly read: number;
  /** Whether amounts may be negative. */
  readonly lowers: boolean;
  /** Whether reads may temporarily miss additions, as in an eventually consistent counter. */
  readonly mayBeStale: boolean;
  /** With `mayBeStale`: time after healing within which all nodes must converge, in ms. */
  readonly within: number;
}

/** Number of reads per counter in the final phase. */
const FINAL_READS = 10;
/** In a run with sessions, a new counter replaces one that has had this many additions. */
const ADDITIONS_PER_COUNTER = 5;
/** The share of a session's reads that go to any earlier counter, since an addition may be lost long after it was seen. */
const REVISIT_SHARE = 0.2;

const counter: Workload<CounterOps, CounterOptions> = {
  name: 'counter',
  about: 'adds to a few counters and reads them; every read must return a possible sum',
  defaults: { counters: 3, read: 0.4, lowers: false, mayBeStale: false, within: 5000 },
  reads: ['read'],
  allowedValues: {
    counters: wholeNumber(),
    read: numberFrom({ above: 0, below: 1 }),
    within: milliseconds(),
  },
  main: (options, random) => new Additions(options, random),
  final({ counters, mayBeStale, within }, _, main) {
    const length = main instanceof Additions ? main.created : counters;
    const keys = Array.from({ length }, (__, i) => keyName(i));
    if (length > counters) return dividedFinalReads(keys, mayBeStale ? within : 0);
    return mayBeStale ? finalReads(keys, within) : readAll(counters);
  },
  finalWaitMs: ({ mayBeStale, within }) => (mayBeStale ? within : 0),
  models: { refutes: SESSION_MODELS, usual: [] },
  sessions: (_, models) => (needMovingSessions(models) ? 'move' : undefined),
  checkers: ({ mayBeStale, within }, models) => [
    ...checkersOf(models),
    ...(mayBeStale ? [convergence({ withinMs: within })] : models.length === 0 ? [counterBounds()] : []),
  ],
  sometimes: (_, size, models) => ({
    ...(needMovingSessions(models) && sessionsMoved(size)),
    ...(models.length > 0 && writesWereKept(size, sumNeeds)),
    'a counter was read after an addition': readAfterAdd,
  }),
};

export default counter;

/** Each read is compared with all additions to its counter, so only about this many reads of a counter are examined. */
const EXAMINED_READS = 500;

/** Whether a read has returned a sum that is impossible without one of the matching additions. */
const sumNeeds: WasSeen<CounterOps> = (history, matches) =>
  [...Map.groupBy(history, ({ key }) => key).values()].some((operations) => {
    const additions = operations.filter(({ f, outcome }) => f === 'add' && outcome !== 'fail');
    const reads = operations.filter(({ f, outcome }) => f === 'read' && outcome === 'ok');
    const stride = Math.ceil(reads.length / EXAMINED_READS);
    return reads.some((read, i) => {
      if (i % stride !== 0) return false;
      let [least, most] = [0, 0];
      for (const add of additions) {
        if (add.call > read.return || matches(add, read)) continue;
        least += Math.min(0, Number(add.input));
        most += Math.max(0, Number(add.input));
      }
      return Number(read.output) < least || Number(read.output) > most;
    });
  });

function* readAll(counters: number): Iterable<Invocation<CounterOps>> {
  for (let i = 0; i < FINAL_READS * counters; i++) yield { f: 'read', key: keyName(i % counters) };
}

class Additions implements OperationGenerator<CounterOps> {
  readonly #options: CounterOptions;
  readonly #random: Random;
  /** The counters in use, each with the number of its additions. */
  readonly #slots: { readonly key: string; additions: number }[];
  /** For each session, the counter of its last operation. */
  readonly #lastKeys = new Map<number, string>();
  /** The number of counters so far. */
  created: number;

  constructor(options: CounterOptions, random: Random) {
    this.#options = options;
    this.#random = random;
    this.#slots = Array.from({ length: options.counters }, (_, i) => ({ key: keyName(i), additions: 0 }));
    this.created = options.counters;
  }

  next({ session }: Turn): Invocation<CounterOps> {
    const { counters, read } = this.#options;
    // A system that is tested with one counter may have no keys.
    if (session !== undefined && counters > 1) return this.#nextOfSession(session);
    const key = keyName(this.#random.below(counters));
    const amount = 1 + this.#random.below(5);
    return this.#random.fraction() < read ? { f: 'read', key } : this.#add(key, amount);
  }

  /**
   * A weak model lets a read miss the additions of other sessions, so in a large sum those can stand in for an addition that the read must
   * not miss. Therefore a counter gets only a few additions, each larger than all earlier ones together, and a session mostly reads the
   * counter that it has just used.
   */
  #nextOfSession(session: number): Invocation<CounterOps> {
    const random = this.#random;
    if (random.fraction() < this.#options.read) {
      const lastKey = random.fraction() < REVISIT_SHARE ? undefined : this.#lastKeys.get(session);
      const key = lastKey ?? keyName(random.below(this.created));
      this.#lastKeys.set(session, key);
      return { f: 'read', key };
    }
    const index = random.below(this.#slots.length);
    if (this.#slots[index]?.additions === ADDITIONS_PER_COUNTER)
      this.#slots[index] = { key: keyName(this.created++), additions: 0 };
    const slot = this.#slots[index]!;
    this.#lastKeys.set(session, slot.key);
    return this.#add(slot.key, 2 ** slot.additions++);
  }

  #add(key: string, amount: number): Invocation<CounterOps> {
    const isNegative = this.#options.lowers && this.#random.fraction() < 0.5;
    return { f: 'add', key, value: isNegative ? -amount : amount };
  }
}
