import { checkersOf, restrictTo, SESSION_MODELS, type History } from 'knossos-js';
import { OK } from 'knossos-js/authoring';
import type { Random } from '../harness/random.ts';
import type {
  Invocation,
  AllowedValues,
  Observation,
  OperationGenerator,
  Source,
  Turn,
  Workload,
} from '../harness/workload.ts';
import { RotatingKeys, keyName, type RotatingKeysOptions, type LiveKey } from './shared/rotating-keys.ts';
import { numberFrom, oneOf, wholeNumber } from './shared/options.ts';
import { needMovingSessions, sessionsMet, sessionsMoved } from './shared/session-evidence.ts';
import { DeletedKeys } from './shared/deleted-keys.ts';
import { ignoreRealTime, seenAfterKill, writesWereKept, type Values } from './shared/kept-writes.ts';
import { MAX_TRIES } from './shared/final-reads.ts';

export type RegisterOps = {
  /** Returns the key's value, or `null` if the key was never written or has been deleted. */
  read: { in: void; out: number | null };
  write: { in: number; out: void };
  /**
   * Compare-and-set. Returns `false` if the current value is not `from`, which counts as a successful operation and not
   * as a failure. For stores without compare-and-set, `--with cas=0` disables it.
   */
  cas: { in: readonly [from: number, to: number]; out: boolean };
  /** Deletes the key, and succeeds even if the key has no value. Clients do not have to implement this operation. */
  delete: { in: void; out: void };
};

export interface RegisterOptions extends RotatingKeysOptions {
  /**
   * `unique`: every value is written at most once, so a read identifies its write and histories of any size are checked
   * quickly. `small`: values range from 0 to 4, which may reveal bugs in systems that compare values, but takes longer
   * to check.
   */
  readonly values: 'unique' | 'small';
  /** The relative frequency of each kind of operation: `read`, `write` and `cas`. */
  readonly read: number;
  readonly write: number;
  readonly cas: number;
  /** The relative frequency of deletes. Each delete has its own key, which is also written once and read twice. */
  readonly delete: number;
}

const SMALL_VALUES = 5;
/**
 * The fraction of reads that revisit a random key from earlier in the run. Such reads are needed because a value may be
 * lost long after its key was last used.
 */
const REVISIT_SHARE = 1 / 40;
/** The fraction of compare-and-sets that expect an outdated value and should therefore be refused. */
const OUTDATED_SHARE = 1 / 8;

const WEIGHT: AllowedValues<number, RegisterOptions> = {
  should: 'a number from 0 to 1,000, and read, write and cas must not all be 0',
  holds: (value, { read, write, cas }) => value >= 0 && value <= 1000 && read + write + cas > 0,
};

const register: Workload<RegisterOps, RegisterOptions> = {
  name: 'register',
  about: 'reads, writes and compare-and-sets many registers; the history should be linearizable',
  defaults: {
    keys: 10,
    zipf: 0.8,
    perKey: 250,
    values: 'unique',
    read: 5,
    write: 3,
    cas: 2,
    delete: 0.2,
  },
  variations: { keys: [2, 2, 5, 30], perKey: [60, 250], read: [2, 5], cas: [0, 2, 4] },
  reads: ['read'],
  hasRegisters: true,
  operationsPerKey: ({ perKey }) => perKey,
  optional: ['delete'],
  allowedValues: {
    keys: wholeNumber(),
    zipf: numberFrom({ to: 100 }),
    perKey: wholeNumber(1, 1e9),
    values: oneOf('unique', 'small'),
    read: WEIGHT,
    write: WEIGHT,
    cas: WEIGHT,
    delete: numberFrom({ to: 1000 }),
  },
  main: (options, random) => new Registers(options, random),
  final: ({ keys }, _, main) =>
    main instanceof Registers ? finalReadsPerNode(keys, main.usedKeys()) : finalReadsPerNode(keys),
  models: {
    refutes: ['linearizable', ...SESSION_MODELS, 'strongly-regular', 'regular', 'safe', 'staleness'],
    usual: ['linearizable'],
  },
  sessions: (_, models) => (needMovingSessions(models) ? 'move' : undefined),
  checkers: (_, models) =>
    checkersOf(models).map((checker) => restrictTo(['read', 'write', 'cas', 'delete'], checker)),
  sometimes: ({ read, write, cas }, size, models) => ({
    ...(needMovingSessions(models) && { ...sessionsMoved(size), ...sessionsMet(size) }),
    ...(read > 0 &&
      write > 0 &&
      ignoreRealTime(models) &&
      (needMovingSessions(models) ? seenAfterKill : writesWereKept)(size, VALUES)),
    ...(size.clients > 1 && read > 0 && write > 0 && { 'a read overlapped a write': readOverlappedWrite }),
    ...(read > 0 &&
      write > 0 && {
        'a read returned a value': hasResult('read', (output) => output !== null),
      }),
    ...(cas > 0 && {
      'a compare-and-set succeeded': hasResult('cas', (output) => output === true),
    }),
    ...(cas > 0 && {
      'a compare-and-set was rejected': hasResult('cas', (output) => output === false),
    }),
  }),
};

export default register;

/**
 * Extracts the values that an operation wrote or read. Each value is prefixed with its key, because different keys may
 * hold the same value.
 */
const VALUES: Values<RegisterOps> = {
  written: ({ f, key, input }) =>
    f === 'write' ? [`${key} ${input}`] : f === 'cas' ? [`${key} ${input[1]}`] : [],
  seen: ({ f, key, output }) => (f === 'read' ? [`${key} ${output}`] : []),
};

/** The values that clients have observed for one key: the latest value (`last`) and the previous value (`before`). */
interface KnownValues {
  last?: number;
  before?: number;
}

/**
 * Generates random operations on registers. The generator tracks the values that were read and written, so that a
 * compare-and-set often expects the right value and succeeds.
 */
class Registers implements OperationGenerator<RegisterOps> {
  readonly #options: RegisterOptions;
  readonly keys: RotatingKeys<KnownValues>;
  readonly #deleted: DeletedKeys;
  readonly #pending = new Map<
    number,
    { readonly values: KnownValues; readonly invocation: Invocation<RegisterOps> }
  >();
  #values = 0;

  constructor(options: RegisterOptions, random: Random) {
    this.#options = options;
    this.keys = new RotatingKeys(options, random, () => ({}));
    const { read, write, cas } = options;
    this.#deleted = new DeletedKeys(read > 0 && write > 0 ? options.delete / (read + write + cas) : 0);
  }

  /** Returns the keys that the final phase should read. */
  usedKeys(): readonly string[] {
    return [...Array.from({ length: this.keys.created }, (_, i) => keyName(i)), ...this.#deleted.sample()];
  }

  next({ process, random, readOnly, written }: Turn): Invocation<RegisterOps> {
    const { read, write, cas } = this.#options;
    if (written !== undefined && read > 0) return { f: 'read', key: written };
    const due = readOnly ? undefined : this.#deleted.next(random);
    if (due)
      return due.f === 'write'
        ? { f: due.f, key: due.key, value: this.#nextValue(random) }
        : { f: due.f, key: due.key };
    const choice = random.fraction() * (readOnly && read > 0 ? read : read + write + cas);
    if (choice < read && random.fraction() < REVISIT_SHARE)
      return { f: 'read', key: keyName(random.below(this.keys.created)) };
    const chosen = this.keys.next(random);
    const { key } = chosen;
    const invocation: Invocation<RegisterOps> =
      choice < read
        ? { f: 'read', key }
        : choice < read + write
          ? { f: 'write', key, value: this.#nextValue(random) }
          : this.#cas(chosen, random);
    this.#pending.set(process, { values: chosen.state, invocation });
    return invocation;
  }

  observe({ process, type, f, value }: Observation<RegisterOps>): void {
    if (type === 'invoke') return;
    if (f === 'delete' && type === 'ok') this.#deleted.begin();
    const pending = this.#pending.get(process);
    this.#pending.delete(process);
    if (pending === undefined || type !== 'ok') return;
    const { values, invocation } = pending;
    if (invocation.f === 'write') remember(values, invocation.value);
    else if (invocation.f === 'cas' && value === true) remember(values, invocation.value[1]);
    else if (invocation.f === 'read' && typeof value === 'number') remember(values, value);
  }

  #cas({ key, state: notes }: LiveKey<KnownValues>, random: Random): Invocation<RegisterOps> {
    const to = this.#nextValue(random);
    if (this.#options.values === 'small') return { f: 'cas', key, value: [random.below(SMALL_VALUES), to] };
    const from = random.fraction() < OUTDATED_SHARE ? (notes.before ?? notes.last) : notes.last;
    // A compare-and-set is pointless when no value is known, so write instead.
    return from === undefined ? { f: 'write', key, value: to } : { f: 'cas', key, value: [from, to] };
  }

  #nextValue(random: Random): number {
    return this.#options.values === 'small' ? random.below(SMALL_VALUES) : ++this.#values;
  }
}

function remember(values: KnownValues, value: number): void {
  if (value === values.last) return;
  if (values.last !== undefined) values.before = values.last;
  values.last = value;
}

/**
 * Generates the final phase, which reads every key of the main phase once through each node.
 *
 * If the list of keys (`used`) is not given, the keys are read in numerical order until a node reports many unwritten
 * keys in a row. This works because keys are numbered from 0 without gaps. At the end, a key is retried if no node has
 * responded for it, so that a single lost request does not make the key look unreadable.
 */
function finalReadsPerNode(keys: number, used?: readonly string[]): Source<RegisterOps> {
  const maxEmpty = Math.max(2 * keys, 10);
  const nodes = new Map<string, { next: number; empty: number; failed: number; last?: unknown }>();
  const pending = new Map<number, { readonly node: string; readonly key: string }>();
  const answered = new Set<string>();
  const failures = new Map<string, number>();
  return {
    next({ process, node }) {
      const progress = nodes.get(node) ?? { next: 0, empty: 0, failed: 0 };
      nodes.set(node, progress);
      if (progress.failed >= maxEmpty) return 'done';
      const key = (used === undefined ? progress.empty < maxEmpty : progress.next < used.length)
        ? used
          ? used[progress.next++]
          : keyName(progress.next++)
        : [...failures].find(([one, count]) => count < MAX_TRIES && !answered.has(one))?.[0];
      if (key === undefined) return 'done';
      pending.set(process, { node, key });
      return { f: 'read', key };
    },
    observe({ process, type, value }) {
      const { node = '', key = '' } = pending.get(process) ?? {};
      const progress = nodes.get(node);
      if (progress === undefined || type === 'invoke') return;
      if (type === 'ok') answered.add(key);
      else failures.set(key, (failures.get(key) ?? 0) + 1);
      if (type !== 'ok') progress.failed++;
      // Count a key as never written if it has no value, or the same value as the previous key, because a system may
      // wrongly return a value such as 0 for every missing key.
      else
        [progress.empty, progress.last] = [
          value === null || value === progress.last ? progress.empty + 1 : 0,
          value,
        ];
    },
  };
}

/**
 * Returns a predicate on histories. The predicate is true if some operation named `name` succeeded with an output that
 * satisfies `matches`.
 */
function hasResult(
  name: keyof RegisterOps,
  matches: (output: unknown) => boolean,
): (history: History<RegisterOps>) => boolean {
  return (history) => {
    const f = history.names.indexOf(name);
    // Avoid creating an object for every operation, which would take longer than checking the register itself.
    return history.f.some(
      (one, id) => one === f && history.outcome[id] === OK && matches(history.operation(id).output),
    );
  };
}

/** Whether a read and a write of the same key overlapped. */
function readOverlappedWrite(history: History<RegisterOps>): boolean {
  const latest = new Map<unknown, { read: number; write: number }>();
  for (const { f, key, outcome, call, return: returned } of history) {
    if (f === 'cas' || f === 'delete' || outcome === 'fail') continue;
    const latestReturns = latest.get(key) ?? { read: -1, write: -1 };
    if (call < (f === 'read' ? latestReturns.write : latestReturns.read)) return true;
    latestReturns[f] = Math.max(latestReturns[f], returned);
    latest.set(key, latestReturns);
  }
  return false;
}
