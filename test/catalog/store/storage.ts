/**
 * The storage of the reference store. Each key has fields, like a hash in Redis, and transactions change them. The mistakes of
 * reading are made here, so that the operations of the workloads know nothing of them.
 */
import { NotApplied, type Key } from 'labrys/kit';
import type { Mistakes } from './mistakes.ts';

/** A value of `null` means that the field is absent. */
export interface Change {
  readonly key: string;
  readonly field: string;
  readonly before: unknown;
  readonly value: unknown;
}

/** A committed transaction. `time` is in ms since the run began. */
export interface Entry {
  readonly time: number;
  readonly changes: readonly Change[];
}

type Fields = ReadonlyMap<string, unknown>;

/** The field of keys that have a single value. */
export const VALUE = '';
/** The fields of this key name the keys that the mistake `damage` has made unreadable. */
export const DAMAGED = 'damaged keys';

const NO_FIELDS: Fields = new Map();
const PAGE_SIZE = 4;
const HALF_VISIBLE_MS = 100;

/** One node's copy of the data: a log of transactions, and the state that results from it. */
export class Copy {
  readonly log: Entry[] = [];
  readonly #keys = new Map<string, Map<string, unknown>>();

  constructor(entries: readonly Entry[] = []) {
    for (const entry of entries) this.apply(entry);
  }

  apply(entry: Entry): void {
    this.log.push(entry);
    for (const { key, field, value } of entry.changes) {
      const fields = this.#keys.get(key) ?? new Map<string, unknown>();
      this.#keys.set(key, setField(fields, field, value));
    }
  }

  fields(key: string): Fields {
    return this.#keys.get(key) ?? NO_FIELDS;
  }

  /** All keys that were ever written. */
  keys(): string[] {
    return [...this.#keys.keys()].filter((key) => key !== DAMAGED);
  }
}

export interface TransactionContext {
  readonly copy: Copy;
  readonly mistakes: Mistakes;
  /** The time since the run began, in ms. */
  readonly now: number;
  readonly isReadOnly: boolean;
}

/** Reads a copy and collects changes. The caller runs it without interruption and then commits it, so transactions are serial. */
export class Transaction {
  readonly #context: TransactionContext;
  readonly #changes = new Map<string, Change>();
  /** Whether the mistake `half` has occurred. It then lasts until the transaction ends. */
  #seesHalf = false;

  constructor(context: TransactionContext) {
    this.#context = context;
  }

  get now(): number {
    return this.#context.now;
  }

  /** The number of committed transactions. It is also a field name that no earlier transaction has used. */
  get position(): number {
    return this.#context.copy.log.length;
  }

  /** The last change of each field that was written. */
  get changes(): Change[] {
    return [...this.#changes.values()];
  }

  /** The fields of a key, in the order in which they were added. */
  fields(key: Key): Fields {
    const committed = this.#committedFields(String(key));
    const own = this.changes.filter((change) => change.key === String(key));
    if (own.length === 0 || this.#context.mistakes.occurs('own')) return committed;
    return own.reduce((fields, { field, value }) => setField(fields, field, value), new Map(committed));
  }

  /** Returns `null` if the field is absent. Only the caller knows the type of what it has stored. */
  get<T = number>(key: Key, field: Key = VALUE): T | null {
    return (this.fields(key).get(String(field)) ?? null) as T | null;
  }

  /** A value of `null` deletes the field. */
  put(key: Key, field: Key, value: unknown): void {
    const name = { key: String(key), field: String(field) };
    const before = this.#committedFields(name.key).get(name.field) ?? null;
    this.#changes.set(`${key}/${field}`, { ...name, before, value });
  }

  /** All keys that have a single value, with that value. */
  entries(): [key: string, value: number][] {
    return this.#context.copy.keys().flatMap((key) => {
      const value = this.get(key);
      return value === null ? [] : [[key, value] as [string, number]];
    });
  }

  /** The changes that were committed after a position, oldest first. */
  changesAfter(position: number): Change[] {
    const entries = this.#context.copy.log.slice(position);
    return entries.flatMap(({ changes }) => changes).filter(({ key }) => key !== DAMAGED);
  }

  /** Every answer that lists a whole collection passes through this method. */
  collection<T>(items: readonly T[]): readonly T[] {
    const isCut = items.length > PAGE_SIZE && this.#context.mistakes.occurs('cut');
    return isCut ? items.slice(0, PAGE_SIZE) : items;
  }

  /** Every answer that is a sequence of events or log entries passes through this method. */
  events<T>(items: readonly T[]): readonly T[] {
    const { mistakes } = this.#context;
    if (items.length > 0 && mistakes.occurs('skip')) return items.slice(1);
    if (items.length > 0 && mistakes.occurs('repeat')) return [...items, ...items.slice(-1)];
    if (items.length > 1 && mistakes.occurs('swap'))
      return [...items.slice(0, -2), ...items.slice(-2).toReversed()];
    return items;
  }

  #committedFields(key: string): Fields {
    const { copy, mistakes, now, isReadOnly } = this.#context;
    if (copy.fields(DAMAGED).has(key)) throw new NotApplied(`the data of ${key} is damaged`);
    const fields = copy.fields(key);
    const latest = copy.log.at(-1);
    if (!isReadOnly || latest === undefined || now - latest.time > HALF_VISIBLE_MS) return fields;
    const secondHalf = latest.changes.slice(Math.ceil(latest.changes.length / 2));
    const hidden = secondHalf.filter((change) => change.key === key);
    this.#seesHalf ||= hidden.length > 0 && mistakes.occurs('half');
    if (!this.#seesHalf) return fields;
    return hidden.reduce((shown, { field, before }) => setField(shown, field, before), new Map(fields));
  }
}

function setField(fields: Map<string, unknown>, field: string, value: unknown): Map<string, unknown> {
  if (value === null) fields.delete(field);
  else fields.set(field, value);
  return fields;
}
