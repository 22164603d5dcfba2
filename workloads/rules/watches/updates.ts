import type { History, Key, Operation } from 'knossos-js';

/** The writes and deletes of a history, in the order of their calls. */
export class Updates {
  readonly all: readonly Operation[];
  /** The successful writes of each key. */
  readonly acknowledged: ReadonlyMap<Key, readonly Operation[]>;
  /**
   * The first write that repeats the key and value of another write, if any. An event with that value could come from
   * either write.
   */
  readonly ambiguous: Operation | undefined;
  /**
   * The writes that had an unknown outcome but are known to have taken effect, because a watcher received them. Each
   * maps to the first `watch` call that returned it.
   */
  readonly confirmed: ReadonlyMap<Operation, Operation>;
  readonly #writes = new Map<Key | undefined, Map<unknown, Operation>>();
  readonly #deletes: ReadonlyMap<Key | undefined, readonly Operation[]>;

  constructor(history: History) {
    this.all = [...history].filter(({ f }) => f === 'write' || f === 'delete');
    const writes = this.all.filter(({ f }) => f === 'write');
    this.acknowledged = Map.groupBy(
      writes.filter(({ outcome }) => outcome === 'ok'),
      ({ key }) => key as Key,
    );
    this.#deletes = Map.groupBy(
      this.all.filter(({ f, outcome }) => f === 'delete' && outcome !== 'fail'),
      ({ key }) => key,
    );
    for (const write of writes) {
      const values = this.#writes.get(write.key) ?? new Map<unknown, Operation>();
      this.#writes.set(write.key, values);
      const other = values.get(write.input);
      if (other === undefined || other.outcome === 'fail') values.set(write.input, write);
      else if (write.outcome !== 'fail') this.ambiguous ??= write;
    }
    const confirmed = new Map<Operation, Operation>();
    for (const watch of writes.some(({ outcome }) => outcome === 'info') ? history : [])
      for (const [key, value] of watch.f === 'watch'
        ? ((watch.output ?? []) as readonly [Key, unknown][])
        : []) {
        const write = this.writeOf(key, value);
        if (write?.outcome === 'info' && watch.return < (confirmed.get(write)?.return ?? Infinity))
          confirmed.set(write, watch);
      }
    this.confirmed = confirmed;
  }

  /** Returns the write of the given value to the given key, even if that write failed. */
  writeOf(key: Key, value: unknown): Operation | undefined {
    return this.#writes.get(key)?.get(value);
  }

  /** Returns the deletes of the given key that may have taken effect. */
  deletesOf(key: Key): readonly Operation[] {
    return this.#deletes.get(key) ?? [];
  }
}
