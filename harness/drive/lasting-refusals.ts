import type { Key } from 'knossos-js';

/** The number of recent operations from which the current share of successes is computed. */
const WINDOW = 50;
/** Operations have not recovered while their share of successes is this many times lower than before the faults. */
const DECLINE = 4;
/** The share of successes before the faults is known only if there were this many. */
const LEAST_SUCCESSES = 10;
/** A series of failures is no coincidence if it is this long, and its chance before the faults was less than this. */
const UNLIKELY = { failures: 10, chance: 1e-6 };

/** An operation that has ended. Times in this file are in nanoseconds. */
export interface EndedOperation {
  readonly f: string;
  readonly invokedAt: number;
  readonly process: number;
  readonly node: string;
  readonly isRead?: boolean;
  readonly key?: Key | undefined;
  readonly value?: unknown;
  /** The operation has succeeded unless this is set. */
  readonly error?: string | undefined;
}

/** A group of writes that used to succeed, and have all failed since the faults were healed. */
interface Series {
  readonly name: string;
  readonly failures: number;
  readonly last: EndedOperation;
}

/** Divides the writes into groups by one of their properties, such as the key. */
class Groups<Group> {
  readonly failing = new Map<Group, Series>();
  /** The time at which the latest successful write of each group was invoked. */
  readonly #succeededAt = new Map<Group, number>();
  readonly #nameOf: (group: Group) => string;

  constructor(nameOf: (group: Group) => string) {
    this.#nameOf = nameOf;
  }

  add(group: Group | undefined, last: EndedOperation, healedAt: number): void {
    if (group === undefined) return;
    if (isSuccess(last)) {
      this.#succeededAt.set(group, Math.max(last.invokedAt, this.#succeededAt.get(group) ?? 0));
      this.failing.delete(group);
    } else if (last.invokedAt >= healedAt && (this.#succeededAt.get(group) ?? Infinity) < healedAt) {
      const failures = (this.failing.get(group)?.failures ?? 0) + 1;
      this.failing.set(group, { name: this.#nameOf(group), failures, last });
    }
  }
}

/**
 * Names the feature that a write needs, if its input is a list of steps, as in a transaction, or a list of records,
 * such as jobs.
 */
function featureOf({ f, value }: EndedOperation): string | undefined {
  const [first] = Array.isArray(value) ? (value as unknown[]) : [];
  if (typeof first !== 'object' || first === null) return undefined;
  if (!Array.isArray(first)) return `calls of ${f} with ${Object.keys(first).join(' and ')}`;
  const keys = (value as unknown[]).flatMap((step) =>
    Array.isArray(step) && step[0] !== 'r' ? [step[1] as unknown] : [],
  );
  if (keys.length === 0) return undefined;
  return `calls of ${f} that write ${keys.every((key) => key === keys[0]) ? 'one key' : 'several keys'}`;
}

/** Compares the share of successes among the latest reads or writes with that before the faults. */
class Shares {
  /** The latest operations since the latest healing, for each node. Those of all nodes have the key `undefined`. */
  readonly recent = new Map<string | undefined, EndedOperation[]>();
  /** Both counts begin at 1, so that a few operations do not make either outcome look impossible. */
  readonly beforeFaults = { ok: 1, failed: 1 };

  get usual(): number {
    const { ok, failed } = this.beforeFaults;
    return ok / (ok + failed);
  }

  add(operation: EndedOperation): void {
    for (const node of [undefined, operation.node]) {
      const recent = this.recent.get(node);
      if (recent === undefined) this.recent.set(node, [operation]);
      else if (recent.push(operation) > WINDOW) recent.shift();
    }
  }

  /** Returns whether any recent operation has succeeded at a node. If none has, the node may have lost its role. */
  serves(node: string): boolean {
    return this.recent.get(node)?.some(isSuccess) === true;
  }

  /** The entries of {@link recent} whose share of successes has declined. */
  get declined(): readonly (readonly [node: string | undefined, recent: readonly EndedOperation[]])[] {
    if (this.beforeFaults.ok <= LEAST_SUCCESSES) return [];
    return [...this.recent].filter(
      ([node, recent]) =>
        (node === undefined || this.serves(node)) &&
        DECLINE * recent.filter(isSuccess).length < this.usual * recent.length,
    );
  }
}

const isSuccess = ({ error }: EndedOperation): boolean => error === undefined;

/**
 * Notices if some operations keep failing after the faults although others succeed. A single refusal needs no
 * explanation, so nothing else would reveal a key that stays locked, a client whose session stays broken, a feature that
 * stays switched off, or a pool that has lost most of its connections.
 */
export class LastingRefusals {
  readonly #shares = { writes: new Shares(), reads: new Shares() };
  readonly #keys = new Groups<Key>((key) => `writes to ${key}`);
  readonly #clients = new Groups<number>((process) => `writes of client ${process}`);
  readonly #features = new Groups<string>((name) => name);
  readonly #groups = [this.#features, this.#keys, this.#clients];
  #healedAt = -Infinity;

  /** @param healedAt the time at which a fault was last healed */
  add(operation: EndedOperation, hadFaults: boolean, healedAt: number): void {
    if (healedAt !== this.#healedAt) {
      this.#healedAt = healedAt;
      for (const { failing } of this.#groups) failing.clear();
      for (const { recent } of Object.values(this.#shares)) recent.clear();
    }
    const { isRead, invokedAt, node, key, process } = operation;
    const shares = this.#shares[isRead ? 'reads' : 'writes'];
    if (!hadFaults) shares.beforeFaults[isSuccess(operation) ? 'ok' : 'failed']++;
    else if (invokedAt >= healedAt) shares.add(operation);
    if (isRead || !(isSuccess(operation) || shares.serves(node))) return;
    this.#keys.add(key, operation, healedAt);
    this.#clients.add(process, operation, healedAt);
    this.#features.add(featureOf(operation), operation, healedAt);
  }

  /**
   * Returns whether more load is needed to see if the refusals stop. It ignores the operations that were last tried
   * before `since`.
   */
  areInDoubt(since: number): boolean {
    return this.#declinedAt(since).length > 0 || this.#failingAt(since).some(({ failures }) => failures > 1);
  }

  /** Describes some operations that have not recovered, and were still being tried at the time `since`. */
  problem(since: number): { readonly what: string; readonly error: string | undefined } | undefined {
    for (const { name, failures, last } of this.#failingAt(since))
      if (failures >= UNLIKELY.failures && (1 - this.#shares.writes.usual) ** failures < UNLIKELY.chance)
        return { what: `${failures} ${name} failed in a row`, error: last.error };
    for (const { name, recent } of this.#declinedAt(since)) {
      const errors = recent.flatMap(({ error }) => error ?? []);
      if (errors.length >= WINDOW / 2)
        return {
          what: `${errors.length} of the last ${recent.length} ${name} still failed`,
          error: errors.at(-1),
        };
    }
    return undefined;
  }

  #failingAt(since: number): readonly Series[] {
    return this.#groups
      .flatMap(({ failing }) => [...failing.values()])
      .filter(({ last }) => last.invokedAt >= since);
  }

  #declinedAt(since: number): readonly { name: string; recent: readonly EndedOperation[] }[] {
    return Object.entries(this.#shares)
      .flatMap(([kind, { declined }]) =>
        declined.map(([node, recent]) => ({
          name: node === undefined ? kind : `${kind} at ${node}`,
          recent,
        })),
      )
      .filter(({ recent }) => recent.some(({ invokedAt }) => invokedAt >= since));
  }
}
