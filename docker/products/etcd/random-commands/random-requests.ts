import type { Random } from 'labrys';
import {
  ABSENT,
  type Compare,
  covers,
  FIELDS,
  type Keys,
  type Model,
  type Operation,
  type Put,
  type Range,
  type Watch,
} from './model.ts';

const NAMES = ['a', 'a\0', 'a/a', 'a/b', 'aa', 'b', 'c', 'd', 'e', 'f'];

/** Chooses requests that are valid in the current state of a model. */
export class RandomRequests {
  /** The ids of the leases that exist. */
  readonly leases = new Set<number>();
  readonly #keys: readonly string[];
  readonly #model: Model;
  readonly #random: Random;

  constructor(prefix: string, model: Model, random: Random) {
    this.#keys = NAMES.map((name) => prefix + name);
    this.#model = model;
    this.#random = random;
  }

  /** Returns the revision of a recent change. */
  revision(): number {
    const recent = this.#model.events.slice(-this.#random.pick([3, 20, 100]));
    return recent.length > 0 ? this.#random.pick(recent).kv.mod_revision : 0;
  }

  /** @param written the keys that the transaction already writes, because etcd lets it write each key only once */
  operation(depth = 0, written = new Set<string>()): Operation {
    const { below, pick } = this.#random;
    const kind = pick(['put', 'put', 'put', 'delete', 'txn', depth === 0 ? 'txn' : 'range']);
    if (kind === 'txn' && depth < 3) {
      const branch = (): Operation[] =>
        Array.from({ length: below(5) }, () => this.operation(depth + 1, written));
      const compare = Array.from({ length: below(3) }, () => this.#compare());
      const [success, failure] = [branch(), branch()];
      // A transaction without operations may see stale data (findings/etcd-stale-comparison.sh).
      if (success.length + failure.length > 0) return { request_txn: { compare, success, failure } };
    }
    const keys = kind === 'put' ? { key: pick(this.#keys) } : this.#someKeys();
    const covered = this.#keys.filter((key) => covers(keys, key));
    // A transaction reads no old revision, because members are known to diverge if it has been compacted.
    if (kind === 'range' || covered.some((key) => written.has(key))) return { request_range: this.#range() };
    for (const key of covered) written.add(key);
    return kind === 'put'
      ? { request_put: this.#put(keys.key) }
      : { request_delete_range: { ...keys, prev_kv: this.#oneIn(2) } };
  }

  read(): Range {
    const revision = this.#oneIn(3) ? 0 : this.revision();
    const range = { ...this.#range(), revision, serializable: revision > 0 && this.#oneIn(2) };
    const sort_target = this.#random.pick(['VALUE', 'VERSION', 'CREATE', 'MOD'] as const);
    const values = this.#model.entries(range, revision).map((kv) => kv[FIELDS[sort_target]]);
    // The order of equal values is not defined.
    return range.sort_order === 'NONE' || new Set(values).size < values.length
      ? range
      : { ...range, sort_target };
  }

  watch(now: number): Watch {
    const { below, pick } = this.#random;
    return {
      ...this.#someKeys(),
      start_revision: pick([0, this.revision(), this.revision(), now + below(8)]),
      prev_kv: this.#oneIn(2),
      filters: pick<Watch['filters']>([[], [], ['NOPUT'], ['NODELETE']]),
    };
  }

  #oneIn(count: number): boolean {
    return this.#random.below(count) === 0;
  }

  #someKeys(): Keys {
    const [key = '', end = ''] = this.#random.shuffle(this.#keys).slice(0, 2).toSorted();
    return this.#oneIn(3) ? { key } : { key, range_end: end + this.#random.pick(['', '\0']) };
  }

  #put(key: string): Put {
    const { below, pick } = this.#random;
    const exists = this.#model.entries({ key }).length > 0;
    return {
      key,
      prev_kv: this.#oneIn(2),
      ...(exists && this.#oneIn(4) ? { ignore_value: true } : { value: `${below(100)}`.repeat(below(4)) }),
      ...(exists && this.#oneIn(4) ? { ignore_lease: true } : { lease: pick([0, ...this.leases]) }),
    };
  }

  #range(): Range {
    const bounds = ['min_mod', 'max_mod', 'min_create', 'max_create'].filter(() => this.#oneIn(6));
    return {
      ...this.#someKeys(),
      ...Object.fromEntries(bounds.map((bound) => [`${bound}_revision`, this.revision()])),
      limit: this.#random.pick([0, 0, 1, 2, 4]),
      sort_order: this.#random.pick(['NONE', 'ASCEND', 'DESCEND'] as const),
      keys_only: this.#oneIn(4),
      count_only: this.#oneIn(6),
    };
  }

  #compare(): Compare {
    const { pick } = this.#random;
    const keys = this.#someKeys();
    const target = pick(['VALUE', 'VERSION', 'CREATE', 'MOD', 'LEASE'] as const);
    const result = pick(['EQUAL', 'NOT_EQUAL', 'LESS', 'GREATER'] as const);
    return {
      ...keys,
      target,
      result,
      [FIELDS[target]]: pick([ABSENT, ...this.#model.entries(keys)])[FIELDS[target]],
    };
  }
}
