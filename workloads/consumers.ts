import { convergence, log as appendOnlyLog, restrictTo, type Checker, type History } from 'knossos-js';
import type { Random } from '../harness/random.ts';
import type { Invocation, Observation, OperationGenerator, Turn, Workload } from '../harness/workload.ts';
import { dividedFinalReads, finalReads } from './shared/final-reads.ts';
import type { LogOps } from './log.ts';
import { milliseconds, numberFrom, wholeNumber } from './shared/options.ts';
import { keyName } from './shared/rotating-keys.ts';
import { committedOffsets } from './rules/committed-offsets.ts';

/** The operations of the `consumers` workload. Each key identifies a log. */
export type ConsumerOps = LogOps & {
  /**
   * Records that the log has been processed up to and including the given entry. The client that commits an entry has
   * always read it first.
   */
  commit: { in: number; out: void };
  /**
   * Starts a new consumer, and returns the first entries that it receives. The consumer may receive committed entries
   * again, but it must not skip any entry after the last committed one.
   */
  resume: { in: void; out: readonly number[] };
};

export interface ConsumerOptions {
  /** The number of logs in use at a time. */
  readonly logs: number;
  /** The number of appends to a log before a new log replaces it. If it is 0, logs are never replaced. */
  readonly perLog: number;
  /** The fraction of operations that read a whole log. */
  readonly read: number;
  /** The fraction of operations that commit an entry. An equal fraction resume from the committed entry. */
  readonly commit: number;
  /** How soon all nodes must have every entry once all faults are healed, in ms. */
  readonly within: number;
}

const consumers: Workload<ConsumerOps, ConsumerOptions> = {
  name: 'consumers',
  about:
    'appends to a few logs and commits the processed offsets; consumers that resume must not skip entries',
  defaults: { logs: 3, perLog: 0, read: 0.05, commit: 0.05, within: 5000 },
  reads: ['read', 'resume'],
  takes: ['resume'],
  allowedValues: {
    logs: wholeNumber(),
    perLog: wholeNumber(0, 1e9),
    read: numberFrom(),
    commit: numberFrom({ to: 0.5 }),
    within: milliseconds(),
  },
  main: (options, random) => new Consumers(options, random),
  final: ({ logs, perLog, within }, _, main) =>
    (perLog > 0 ? dividedFinalReads : finalReads)(
      Array.from({ length: main instanceof Consumers ? main.created : logs }, (_, i) => keyName(i)),
      within,
    ),
  finalWaitMs: ({ within }) => within,
  checkers: ({ within }) => [
    onLogs(convergence({ withinMs: within })),
    onLogs(appendOnlyLog()),
    committedOffsets(),
  ],
  sometimes: () => ({ 'a consumer resumed a log past its first entry': resumedLater }),
};

export default consumers;

const onLogs = (checker: Checker): Checker<ConsumerOps> => restrictTo(['append', 'read'], checker);

/** Generates the main phase, in which each process commits the last entry that it has read. */
class Consumers implements OperationGenerator<ConsumerOps> {
  readonly #options: ConsumerOptions;
  readonly #random: Random;
  /** Maps each process to the last entry that it received, together with the key of that entry's log. */
  readonly #processed = new Map<number, { readonly key: string; readonly value: number }>();
  /** The logs that are currently in use. */
  readonly #logs: { readonly key: string; appends: number }[];
  #value = 1;
  /** The number of logs created so far. */
  created: number;

  constructor(options: ConsumerOptions, random: Random) {
    this.#options = options;
    this.#random = random;
    this.created = options.logs;
    this.#logs = Array.from({ length: options.logs }, (_, i) => ({ key: keyName(i), appends: 0 }));
  }

  next({ process, readOnly = false }: Turn): Invocation<ConsumerOps> {
    const { logs, perLog, read, commit } = this.#options;
    const slot = this.#random.below(logs);
    const log = this.#logs[slot]!;
    const { key } = log;
    const chosen = this.#random.fraction();
    const processed = this.#processed.get(process);
    if (chosen < commit) return { f: 'resume', key };
    if (chosen < 2 * commit && processed && !readOnly) return { f: 'commit', ...processed };
    if (chosen < 2 * commit + read || readOnly) return { f: 'read', key };
    if (++log.appends === perLog) this.#logs[slot] = { key: keyName(this.created++), appends: 0 };
    return { f: 'append', key, value: this.#value++ };
  }

  replay(recorded: Invocation<ConsumerOps>, { process }: Turn): Invocation<ConsumerOps> | undefined {
    const processed = this.#processed.get(process);
    return recorded.f === 'commit' ? processed && { f: 'commit', ...processed } : recorded;
  }

  observe({ process, type, f, key, value }: Observation<ConsumerOps>): void {
    if (type === 'info') this.#processed.delete(process);
    if (type !== 'ok' || (f !== 'read' && f !== 'resume') || !Array.isArray(value)) return;
    const last = (value as readonly number[]).at(-1);
    if (last !== undefined) this.#processed.set(process, { key: String(key), value: last });
  }
}

function resumedLater(history: History<ConsumerOps>): boolean {
  const first = new Map<unknown, number | undefined>();
  for (const { f, key, outcome, output } of history)
    if (f === 'read' && outcome === 'ok' && output?.length) first.set(key, output[0]);
  for (const { f, key, outcome, output } of history)
    if (f === 'resume' && outcome === 'ok' && output?.length && output[0] !== first.get(key)) return true;
  return false;
}
