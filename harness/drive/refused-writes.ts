import type { Key } from 'knossos-js';

/** The number of recent writes from which the current share of successes is computed. */
const WINDOW = 50;
/** Writes have not recovered while their share of successes is this many times lower than before the faults. */
const DECLINE = 4;
/** A series of failures is no coincidence if it is this long, and its chance before the faults was less than this. */
const UNLIKELY = { failures: 10, chance: 1e-6 };

/** A write that has ended. Times in this file are in nanoseconds. */
export interface EndedWrite {
  readonly f: string;
  readonly invokedAt: number;
  readonly process?: number;
  readonly node?: string;
  readonly key?: Key | undefined;
  readonly value?: unknown;
  /** The write was acknowledged unless this is set. */
  readonly error?: string | undefined;
}

/** A group of writes that used to succeed, and have all failed since the faults were healed. */
interface Series {
  readonly name: string;
  readonly failures: number;
  readonly last: EndedWrite;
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

  add(group: Group | undefined, last: EndedWrite, healedAt: number): void {
    if (group === undefined) return;
    if (last.error === undefined) {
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
function featureOf({ f, value }: EndedWrite): string | undefined {
  const [first] = Array.isArray(value) ? (value as unknown[]) : [];
  if (typeof first !== 'object' || first === null) return undefined;
  if (!Array.isArray(first)) return `calls of ${f} with ${Object.keys(first).join(' and ')}`;
  const keys = (value as unknown[]).flatMap((step) =>
    Array.isArray(step) && step[0] !== 'r' ? [step[1] as unknown] : [],
  );
  if (keys.length === 0) return undefined;
  return `calls of ${f} that write ${keys.every((key) => key === keys[0]) ? 'one key' : 'several keys'}`;
}

/**
 * Notices if some writes keep failing after the faults although others succeed. A single refusal needs no explanation,
 * so nothing else would reveal a key that stays locked, a client whose session stays broken, a feature that stays
 * switched off, or a pool that has lost most of its connections.
 */
export class RefusedWrites {
  /** Both counts begin at 1, so that a few writes do not make either outcome look impossible. */
  readonly #beforeFaults = { ok: 1, failed: 1 };
  readonly #keys = new Groups<Key>((key) => `writes to ${key}`);
  readonly #clients = new Groups<number>((process) => `writes of client ${process}`);
  readonly #features = new Groups<string>((name) => name);
  readonly #all = [this.#features, this.#keys, this.#clients];
  #healedAt = -Infinity;
  /** The latest writes since the latest healing. */
  #recent: EndedWrite[] = [];

  /** @param healedAt the time at which a fault was last healed */
  add(write: EndedWrite, hadFaults: boolean, healedAt: number): void {
    if (healedAt !== this.#healedAt) {
      this.#healedAt = healedAt;
      for (const { failing } of this.#all) failing.clear();
      this.#recent = [];
    }
    if (!hadFaults) this.#beforeFaults[write.error === undefined ? 'ok' : 'failed']++;
    else if (write.invokedAt >= healedAt && this.#recent.push(write) > WINDOW) this.#recent.shift();
    // A node that accepts no writes at all may have lost its role, which says nothing about a key or a client.
    if (write.error !== undefined && !this.#isWritable(write.node)) return;
    this.#keys.add(write.key, write, healedAt);
    this.#clients.add(write.process, write, healedAt);
    this.#features.add(featureOf(write), write, healedAt);
  }

  /** Returns whether more load is needed to see if writes recover. A group that was last tried before `since` is ignored. */
  areInDoubt(since: number): boolean {
    return this.#hasDeclined || this.#failingAt(since).some(({ failures }) => failures > 1);
  }

  /** Describes the writes that have not recovered, if any. A group counts only if it still failed at the time `since`. */
  problem(since: number): { readonly what: string; readonly error: string | undefined } | undefined {
    for (const { name, failures, last } of this.#failingAt(since))
      if (failures >= UNLIKELY.failures && (1 - this.#usualShare) ** failures < UNLIKELY.chance)
        return { what: `${failures} ${name} failed in a row`, error: last.error };
    if (!this.#hasDeclined || this.#recent.length < WINDOW) return undefined;
    const errors = this.#recent.flatMap(({ error }) => error ?? []);
    return { what: `${errors.length} of the last ${WINDOW} writes still failed`, error: errors.at(-1) };
  }

  #isWritable(node: string | undefined): boolean {
    return this.#recent.some((one) => one.node === node && one.error === undefined);
  }

  #failingAt(since: number): readonly Series[] {
    return this.#all
      .flatMap(({ failing }) => [...failing.values()])
      .filter(({ last }) => last.invokedAt >= since);
  }

  get #usualShare(): number {
    const { ok, failed } = this.#beforeFaults;
    return ok / (ok + failed);
  }

  get #hasDeclined(): boolean {
    const successes = this.#recent.filter(({ error }) => error === undefined).length;
    return this.#beforeFaults.ok > 10 && DECLINE * successes < this.#usualShare * this.#recent.length;
  }
}
