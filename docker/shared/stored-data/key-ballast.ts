/** Stores the filler rows of `ballast.ts` in a key-value store that can change many keys atomically. */
import { type AdminOperation, type Node, type SystemContext, type SystemOption, Violation } from 'labrys';
import { amidChanges, ballastOption, ignoreUnlessViolation, rowsOf, slicesOf } from './ballast.ts';

/** A swarm uses few filler keys, because the client has to send and to read every one of them. */
export const keyBallastOption: SystemOption = {
  ...ballastOption,
  choices: ['0', '5000', '100000'],
  variations: ['0', '5000'],
};

export interface Slice {
  readonly version: number;
  readonly rows: ReadonlyMap<string, number>;
}

/** Reads and writes the slices of one product. */
export interface SliceStore {
  /** Reads a slice from one snapshot. Returns undefined if its version is not stored. */
  read(node: Node, slice: number, context: SystemContext): Promise<Slice | undefined>;
  /**
   * Replaces a slice atomically. If the slice is no longer `before`, it must either reject or still leave exactly the
   * rows of `after`.
   */
  write(
    node: Node,
    slice: number,
    change: { readonly before?: Slice; readonly after: Slice },
    context: SystemContext,
  ): Promise<void>;
}

const sliceAt = (slice: number, version: number): Slice => ({
  version,
  rows: new Map(rowsOf(slice, version)),
});

/** Returns the keys that a slice can have, but that this version of it lacks. */
export const absentKeysOf = (slice: number, { rows }: Slice): readonly string[] =>
  rowsOf(slice, 0).flatMap(([key]) => (rows.has(key) ? [] : key));

/** Creates, changes and checks as many filler keys as the option `ballast` says. */
export class KeyBallast {
  readonly #store: SliceStore;

  constructor(store: SliceStore) {
    this.#store = store;
  }

  async create(node: Node, context: SystemContext): Promise<void> {
    for (let slice = 0; slice < slicesOf(context.settings); slice++)
      await this.#store.write(node, slice, { after: sliceAt(slice, 0) }, context);
  }

  /** Throws a {@link Violation} unless every slice at a node has exactly the keys and values of its version. */
  async check(node: Node, context: SystemContext): Promise<void> {
    for (let slice = 0; slice < slicesOf(context.settings); slice++) await this.#read(node, slice, context);
  }

  /** Checks one slice, and advances it to its next version. */
  async change(node: Node, slice: number, context: SystemContext): Promise<void> {
    const before = await this.#read(node, slice, context);
    await this.#store.write(node, slice, { before, after: sliceAt(slice, before.version + 1) }, context);
  }

  /** Returns an operation that runs a maintenance command amid bulk changes, and checks the filler keys afterward. */
  around(operation: AdminOperation): AdminOperation {
    return {
      ...operation,
      run: async (at, context) => {
        const effect = await amidChanges(
          slicesOf(context.settings),
          (slice) => this.change(at, slice, context),
          context,
          () => operation.run(at, context),
        );
        await this.check(at, context).catch(ignoreUnlessViolation);
        return effect;
      },
    };
  }

  async #read(node: Node, slice: number, context: SystemContext): Promise<Slice> {
    const stored = await this.#store.read(node, slice, context);
    if (stored === undefined) throw new Violation(`${node.name} has lost slice ${slice} of the filler keys`);
    const { rows } = sliceAt(slice, stored.version);
    const wrong = [...rows.keys(), ...stored.rows.keys()].find(
      (key) => rows.get(key) !== stored.rows.get(key),
    );
    if (wrong === undefined) return stored;
    throw new Violation(
      `the filler key ${wrong} is ${stored.rows.get(wrong) ?? 'absent'} at ${node.name}, but should be ${rows.get(wrong) ?? 'absent'}`,
    );
  }
}
