import { checkersOf, convergence, counterBounds, SESSION_MODELS } from 'knossos-js';
import type { Random } from '../harness/random.ts';
import type { Invocation, Workload } from '../harness/workload.ts';
import { keyName } from './shared/rotating-keys.ts';
import { finalReads } from './shared/final-reads.ts';
import { milliseconds, numberFrom, wholeNumber } from './shared/options.ts';
import { readAfterAdd } from './shared/read-after-add.ts';
import { needMovingSessions, sessionsMoved } from './shared/session-evidence.ts';

export type CounterOps = {
  add: { in: number; out: void };
  read: { in: void; out: number };
};

export interface CounterOptions {
  /** Number of counters. */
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
  main: additions,
  final: ({ counters, mayBeStale, within }) =>
    mayBeStale
      ? finalReads(
          Array.from({ length: counters }, (_, i) => keyName(i)),
          within,
        )
      : readAll(counters),
  finalWaitMs: ({ mayBeStale, within }) => (mayBeStale ? within : 0),
  models: { refutes: SESSION_MODELS, usual: [] },
  sessions: (_, models) => (needMovingSessions(models) ? 'move' : undefined),
  checkers: ({ mayBeStale, within }, models) => [
    ...checkersOf(models),
    ...(mayBeStale ? [convergence({ withinMs: within })] : models.length === 0 ? [counterBounds()] : []),
  ],
  sometimes: (_, size, models) => ({
    ...(needMovingSessions(models) && sessionsMoved(size)),
    'a counter was read after an addition': readAfterAdd,
  }),
};

export default counter;

function* readAll(counters: number): Iterable<Invocation<CounterOps>> {
  for (let i = 0; i < FINAL_READS * counters; i++) yield { f: 'read', key: keyName(i % counters) };
}

function* additions(
  { counters, read, lowers }: CounterOptions,
  random: Random,
): Iterable<Invocation<CounterOps>> {
  for (;;) {
    const key = keyName(random.below(counters));
    const amount = 1 + random.below(5);
    if (random.fraction() < read) yield { f: 'read', key };
    else yield { f: 'add', key, value: lowers && random.fraction() < 0.5 ? -amount : amount };
  }
}
