/**
 * Predicts the responses of etcd's KV API for keys that have only one writer. The messages have the fields of the API
 * reference, but their keys and values are plain text.
 */
export interface Keys {
  readonly key: string;
  readonly range_end?: string;
}

/** Maps the targets of comparisons and sorts to the fields of an entry. */
export const FIELDS = {
  KEY: 'key',
  VALUE: 'value',
  VERSION: 'version',
  CREATE: 'create_revision',
  MOD: 'mod_revision',
  LEASE: 'lease',
} as const;

export const ABSENT = { key: '', value: '', version: 0, create_revision: 0, mod_revision: 0, lease: 0 };
export type Entry = Readonly<typeof ABSENT>;

export interface Range
  extends Keys, Partial<Record<`${'min' | 'max'}_${'mod' | 'create'}_revision`, number>> {
  readonly revision?: number;
  readonly serializable?: boolean;
  readonly limit?: number;
  readonly sort_order?: 'NONE' | 'ASCEND' | 'DESCEND';
  readonly sort_target?: keyof typeof FIELDS;
  readonly keys_only?: boolean;
  readonly count_only?: boolean;
}

export interface Put {
  readonly key: string;
  readonly value?: string;
  readonly lease?: number;
  readonly prev_kv?: boolean;
  readonly ignore_value?: boolean;
  readonly ignore_lease?: boolean;
}

export interface Compare extends Keys, Partial<Omit<Entry, 'key'>> {
  readonly target: keyof typeof FIELDS;
  readonly result: 'EQUAL' | 'NOT_EQUAL' | 'LESS' | 'GREATER';
}

export interface Txn {
  readonly compare: readonly Compare[];
  readonly success: readonly Operation[];
  readonly failure: readonly Operation[];
}

export type Operation =
  | { readonly request_range: Range }
  | { readonly request_put: Put }
  | { readonly request_delete_range: Keys & { readonly prev_kv?: boolean } }
  | { readonly request_txn: Txn };

export interface Watch extends Keys {
  readonly start_revision: number;
  readonly prev_kv: boolean;
  readonly filters: readonly ('NOPUT' | 'NODELETE')[];
}

export interface Event {
  readonly type?: 'DELETE';
  readonly kv: Entry;
  readonly prev_kv: Entry | undefined;
}

export const covers = ({ key, range_end }: Keys, other: string): boolean =>
  range_end === undefined ? other === key : key <= other && other < range_end;

const order = <T>(a: T, b: T): number => (a < b ? -1 : a > b ? 1 : 0);

export class Model {
  readonly events: Event[] = [];

  /** Returns the entries at a revision, sorted by key. The revision 0 is the newest one. */
  entries(keys: Keys, revision = 0): Entry[] {
    const last = new Map<string, Entry>();
    for (const { kv } of this.events)
      if (kv.mod_revision <= (revision || Infinity) && covers(keys, kv.key)) last.set(kv.key, kv);
    return [...last.values()].filter(({ version }) => version > 0).toSorted((a, b) => order(a.key, b.key));
  }

  range(range: Range): object {
    const all = this.entries(range, range.revision);
    if (range.count_only) return { count: all.length };
    const field = FIELDS[range.sort_target ?? 'KEY'];
    const isWithin = (kv: Entry, name: 'mod_revision' | 'create_revision'): boolean =>
      kv[name] >= (range[`min_${name}`] ?? 0) && kv[name] <= (range[`max_${name}`] || Infinity);
    const found = all
      .filter((kv) => isWithin(kv, 'mod_revision') && isWithin(kv, 'create_revision'))
      .toSorted((a, b) => order(a[field], b[field]) * (range.sort_order === 'DESCEND' ? -1 : 1));
    const kvs = found
      .slice(0, range.limit || Infinity)
      .map((kv) => (range.keys_only ? { ...kv, value: '' } : kv));
    return { kvs, more: kvs.length < found.length, count: all.length };
  }

  /** Applies an operation whose changes have the given revision, and returns its response. */
  apply(operation: Operation, revision: number, before = this.entries({ key: '', range_end: '~' })): object {
    if ('request_range' in operation) return { response_range: this.range(operation.request_range) };
    if ('request_put' in operation) return { response_put: this.#put(operation.request_put, revision) };
    if ('request_txn' in operation) {
      const { compare, success, failure } = operation.request_txn;
      // Even the comparisons of a nested transaction see the state before the outermost one.
      const succeeded = compare.every((one) => holds(one, before));
      const responses = (succeeded ? success : failure).map((one) => this.apply(one, revision, before));
      return { response_txn: { succeeded, responses } };
    }
    const old = this.entries(operation.request_delete_range);
    for (const prev_kv of old)
      this.events.push({
        type: 'DELETE',
        kv: { ...ABSENT, key: prev_kv.key, mod_revision: revision },
        prev_kv,
      });
    return {
      response_delete_range: { deleted: old.length, prev_kvs: operation.request_delete_range.prev_kv && old },
    };
  }

  eventsFor(watch: Watch): readonly Event[] {
    return this.events
      .filter(({ kv }) => covers(watch, kv.key) && kv.mod_revision >= watch.start_revision)
      .filter(({ type }) => !watch.filters.includes(`NO${type ?? 'PUT'}`))
      .map((event) => (watch.prev_kv ? event : { ...event, prev_kv: undefined }));
  }

  #put(put: Put, revision: number): object {
    const [old] = this.entries(put);
    const kv = {
      key: put.key,
      value: (put.ignore_value ? old : put)?.value ?? '',
      lease: (put.ignore_lease ? old : put)?.lease ?? 0,
      version: (old?.version ?? 0) + 1,
      create_revision: old?.create_revision ?? revision,
      mod_revision: revision,
    };
    this.events.push({ kv, prev_kv: old });
    return { prev_kv: put.prev_kv && old };
  }
}

function holds(compare: Compare, entries: readonly Entry[]): boolean {
  const field = FIELDS[compare.target];
  const holdsFor = (kv: Entry): boolean => {
    const sign = order(kv[field], compare[field]);
    return { EQUAL: sign === 0, NOT_EQUAL: sign !== 0, LESS: sign < 0, GREATER: sign > 0 }[compare.result];
  };
  const found = entries.filter(({ key }) => covers(compare, key));
  return found.length > 0 ? found.every(holdsFor) : field !== 'value' && holdsFor(ABSENT);
}
