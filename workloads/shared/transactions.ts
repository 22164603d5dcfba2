import {
  checkersOf,
  LEVEL_MODELS,
  linearizableKeys,
  SESSION_MODELS,
  type Checker,
  type History,
  type Level,
  type MicroOperation,
  modelImplies,
} from 'knossos-js';
import type { Random } from '../../harness/random.ts';
import type { Invocation, OperationGenerator, Source, Turn, Workload } from '../../harness/workload.ts';
import { ignoreRealTime, writesWereKept, type Values } from './kept-writes.ts';
import { CATCH_UP_MS, lastWriteWasSeen, withLastWrite, type LastWrite } from './last-write.ts';
import { RotatingKeys, keyName, type RotatingKeysOptions } from './rotating-keys.ts';
import { needMovingSessions, sessionsMoved } from './session-evidence.ts';
import { milliseconds, numberFrom, wholeNumber } from './options.ts';

/**
 * The operations of the transactional workloads. A transaction has a few steps, each of which is either
 * `[write, key, value]` or `["r", key, null]`. A read step returns the value that it read in place of `null`. The steps
 * take effect atomically or not at all.
 */
export type TransactionOps = {
  txn: { in: readonly MicroOperation[]; out: readonly MicroOperation[] };
};

export interface TransactionOptions extends RotatingKeysOptions {
  /** The maximum number of steps per transaction. */
  readonly steps: number;
  /** The fraction of steps that are reads. */
  readonly read: number;
  /** Whether each key must also be linearizable, even at an isolation level that ignores real time. */
  readonly linearizableKeys: boolean;
  /** How soon a write must reach every node in the final phase, in ms (only for models that ignore real time). */
  readonly within: number;
}

/** The differences between the transactional workloads: the kind of write and the checker. */
export interface TransactionKind {
  readonly name: string;
  readonly about: string;
  /** The operation name of a transaction's write steps: `append` for lists, or `w` for registers. */
  readonly write: 'append' | 'w';
  readonly checker: (options: { readonly level: Level }) => Checker;
}

/** In the final phase, a process gives up after this many failed transactions in a row. */
const MAX_TRIES = 5;
/** The number of keys that each transaction reads in the final phase. */
const KEYS_PER_READ = 4;
/**
 * With more keys than this, the final phase reads each key once per node instead of once per process. Otherwise, a test
 * with short-lived keys would have more final reads than other transactions.
 */
const MANY_KEYS = 400;
const SESSION_GUARANTEES = ['read-your-writes', 'monotonic-reads'] as const;

export function transactions(kind: TransactionKind): Workload<TransactionOps, TransactionOptions> {
  const { name, about, write } = kind;
  const lastWrite: LastWrite<TransactionOps> = {
    write: (key, value) => ({ f: 'txn', value: [[write, key, value]] }),
    read: (key) => ({ f: 'txn', value: [['r', key, null]] }),
    isShownBy: (steps) => valuesIn((steps as readonly MicroOperation[])[0]?.[2]).length > 0,
  };
  return {
    name,
    about,
    defaults: {
      keys: 6,
      zipf: 0.6,
      perKey: 60,
      steps: 4,
      read: 0.5,
      linearizableKeys: false,
      within: CATCH_UP_MS,
    },
    variations: { keys: [2, 6, 20], perKey: [8, 30, 60], steps: [2, 4, 8], read: [0.3, 0.5] },
    reads: [],
    operationsPerKey: ({ perKey }) => perKey,
    allowedValues: {
      keys: wholeNumber(),
      zipf: numberFrom({ to: 100 }),
      perKey: wholeNumber(1, 1e9),
      steps: wholeNumber(1, 100),
      read: numberFrom(),
      within: milliseconds(),
    },
    main: (options, random) => new Transactions(write, options, random),
    final({ keys, within }, _, main, models) {
      const created = main instanceof Transactions ? main.keys.created : undefined;
      // Under a session guarantee without real-time order, a read can be wrong for one process and right for the others.
      const isPerSession =
        models &&
        ignoreRealTime(models) &&
        models.some((model) => SESSION_GUARANTEES.some((one) => modelImplies(model, one)));
      const reads =
        created !== undefined && created > MANY_KEYS && !isPerSession
          ? readsPerNode(created)
          : finalReads(keys, created);
      return models && ignoreRealTime(models) ? withLastWrite(reads, lastWrite, within) : reads;
    },
    finalWaitMs: ({ within }) => within,
    models: { refutes: ['linearizable', ...SESSION_MODELS, ...LEVEL_MODELS], usual: ['strict-serializable'] },
    sessions: (_, models) => (needMovingSessions(models) ? 'move' : undefined),
    checkers: (options, models) =>
      // For transactions, linearizability is the same as strict serializability.
      checkersOf(
        [...new Set(models.map((model) => (model === 'linearizable' ? 'strict-serializable' : model)))],
        {
          ofLevel: (level) =>
            options.linearizableKeys ? linearizableKeys({ level }) : levelChecker(kind, level),
        },
      ),
    sometimes: ({ read, steps, within }, size, models) => ({
      ...(needMovingSessions(models) && sessionsMoved(size)),
      ...(read > 0 && read < 1 && ignoreRealTime(models) && writesWereKept(size, VALUES)),
      ...(ignoreRealTime(models) && lastWriteWasSeen(lastWrite, within)),
      ...(read > 0 &&
        read < 1 && { 'a transaction read a value written by another transaction': readFromAnother }),
      ...(steps > 1 && { 'a transaction on several keys succeeded': usedSeveralKeys }),
      ...(size.clients > 1 && { 'transactions overlapped': overlapped }),
    }),
  };
}

/**
 * Returns the checker for an isolation level. It is named after the level alone, because the report already shows the
 * workload.
 */
function levelChecker(kind: TransactionKind, level: Level): Checker {
  const checker = kind.checker({ level });
  return {
    ...checker,
    name: level,
    check: async (history, context) => ({ ...(await checker.check(history, context)), checker: level }),
  };
}

/** Generates random transactions. Written values are unique, so each read identifies its write. */
class Transactions implements OperationGenerator<TransactionOps> {
  readonly #write: string;
  readonly #options: TransactionOptions;
  readonly keys: RotatingKeys<undefined>;
  #values = 0;

  constructor(write: string, options: TransactionOptions, random: Random) {
    this.#write = write;
    this.#options = options;
    this.keys = new RotatingKeys(options, random, () => undefined);
  }

  next({ random }: Turn): { readonly f: 'txn'; readonly value: readonly MicroOperation[] } {
    const { steps, read } = this.#options;
    const value = Array.from({ length: 1 + random.below(steps) }, (): MicroOperation => {
      const { key } = this.keys.next(random);
      return random.fraction() < read ? ['r', key, null] : [this.#write, key, ++this.#values];
    });
    return { f: 'txn', value };
  }
}

/**
 * Generates the final phase, in which every process reads all keys, several per transaction. These reads are needed
 * because a write that is never read could hide a dependency cycle. Keys are numbered from 0 without gaps, and
 * `created` is the number of keys. If it is not given, a process continues until it finds many empty keys in a row.
 */
function finalReads(keys: number, created?: number): Source<TransactionOps> {
  const maxEmpty = Math.max(2 * keys, 10);
  const processes = new Map<number, { next: number; empty: number; failed: number }>();
  const progressOf = (process: number) => {
    const progress = processes.get(process) ?? { next: 0, empty: 0, failed: 0 };
    processes.set(process, progress);
    return progress;
  };
  return {
    next({ process }) {
      const { next, empty, failed } = progressOf(process);
      if ((created === undefined ? empty >= maxEmpty : next >= created) || failed >= MAX_TRIES) return 'done';
      return readFrom(next);
    },
    observe({ process, type, value }) {
      const progress = progressOf(process);
      if (type === 'fail' || type === 'info') progress.failed++;
      if (type !== 'ok') return;
      progress.next += KEYS_PER_READ;
      progress.failed = 0;
      for (const [, , found] of value as readonly MicroOperation[])
        progress.empty = valuesIn(found).length > 0 ? 0 : progress.empty + 1;
    },
  };
}

/**
 * Generates a final phase in which each of the `created` keys is read once on every node. The processes of a node take
 * turns, so that another process continues if one of them gives up or times out.
 */
function readsPerNode(created: number): Source<TransactionOps> {
  const nodes = new Map<string, { next: number; isBusy: boolean }>();
  const processes = new Map<number, { progress: { next: number; isBusy: boolean }; failed: number }>();
  return {
    next({ process, node }) {
      const progress = nodes.get(node) ?? { next: 0, isBusy: false };
      const failed = processes.get(process)?.failed ?? 0;
      nodes.set(node, progress);
      processes.set(process, { progress, failed });
      if (progress.next >= created || failed >= MAX_TRIES) return 'done';
      return progress.isBusy ? 'wait' : readFrom(progress.next);
    },
    observe({ process, type }) {
      const reader = processes.get(process);
      if (reader === undefined) return;
      reader.progress.isBusy = type === 'invoke';
      if (type === 'invoke') return;
      reader.failed = type === 'ok' ? 0 : reader.failed + 1;
      if (type === 'ok') reader.progress.next += KEYS_PER_READ;
    },
  };
}

/** Returns a transaction that reads {@link KEYS_PER_READ} consecutive keys, starting with key number `first`. */
const readFrom = (first: number): Invocation<TransactionOps> => ({
  f: 'txn',
  value: Array.from({ length: KEYS_PER_READ }, (_, i): MicroOperation => ['r', keyName(first + i), null]),
});

/** Returns the values in the result of a read: all elements of a list, or the value of a register if it has one. */
const valuesIn = (found: unknown): readonly unknown[] =>
  Array.isArray(found) ? found : found === null || found === undefined ? [] : [found];

const VALUES: Values<TransactionOps> = {
  written: ({ input }) => input.flatMap(([f, , value]) => (f === 'r' ? [] : [value])),
  seen: ({ output = [] }) => output.flatMap(([f, , found]) => (f === 'r' ? valuesIn(found) : [])),
};

function succeeded(history: History<TransactionOps>): readonly (readonly MicroOperation[])[] {
  return [...history].flatMap(({ outcome, output }) =>
    outcome === 'ok' && output !== undefined ? [output] : [],
  );
}

function usedSeveralKeys(history: History<TransactionOps>): boolean {
  return succeeded(history).some((steps) => new Set(steps.map(([, key]) => key)).size > 1);
}

function readFromAnother(history: History<TransactionOps>): boolean {
  return succeeded(history).some((steps) => {
    const own = new Set(steps.flatMap(([f, , value]) => (f === 'r' ? [] : [value])));
    return steps.some(([f, , found]) => f === 'r' && valuesIn(found).some((value) => !own.has(value)));
  });
}

function overlapped(history: History<TransactionOps>): boolean {
  let latest = -1;
  for (const { outcome, call, return: returned } of history) {
    if (outcome !== 'ok') continue;
    if (call < latest) return true;
    latest = Math.max(latest, returned);
  }
  return false;
}
