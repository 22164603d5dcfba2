import { isDeepStrictEqual } from 'node:util';
import type { Key, Operations } from 'knossos-js';
import { usedKeys, writtenKeys } from '../../record/used-keys.ts';
import type { Invocation, Observation, OperationGenerator } from '../../workload.ts';
import { readOf } from './unread-keys.ts';

/**
 * The maximum number of distinct reads that are repeated for each key. Reads of the same key can differ in their input,
 * for example when they read different paths on one disk.
 */
const MAX_READS_PER_KEY = 20;
/** If a workload has no reads, the final phase runs at most this many additional operations per key. */
const MAX_OPERATIONS_PER_KEY = 20;

/**
 * Provides the final operations for a workload that does not define its own.
 *
 * The reads of the main phase are repeated at every node. If there were no reads, the main phase's generator keeps
 * running until every written key has had a successful operation. The generator is used because only the workload knows
 * which of its writes are safe to repeat.
 */
export class DefaultFinal {
  readonly #readNames: readonly string[];
  readonly #reads = new Map<Key | undefined, Invocation<Operations>[]>();
  readonly #written = new Set<Key | undefined>();

  /** @param readNames the names of the operations that are reads (see {@link Workload.reads}) */
  constructor(readNames: readonly string[]) {
    this.#readNames = readNames;
  }

  /** Records an operation that was invoked in the main phase. */
  invoked({ f, key, value }: Observation<Operations>): void {
    const written = this.#readNames.includes(String(f)) ? [] : writtenKeys(key, value);
    for (const one of written) this.#written.add(one);
    if (written.length > 0) return;
    for (const used of usedKeys(key, value)) {
      const read = readOf(used, { f: String(f), key, value });
      const known = this.#reads.get(used) ?? [];
      this.#reads.set(used, known);
      if (known.length < MAX_READS_PER_KEY && !known.some((one) => isDeepStrictEqual(one, read)))
        known.push(read);
    }
  }

  /**
   * Returns the generator for the final phase.
   *
   * @param main the generator of the main phase
   */
  source(main: OperationGenerator<Operations>): OperationGenerator<Operations> {
    const reads = [...this.#reads.values()].flat();
    return reads.length > 0 ? atEachNode(reads) : untilEachKeyIsUsed(main, this.#written);
  }
}

/**
 * Returns a generator that performs all of the given reads at every node. The processes of each node divide the reads
 * among themselves.
 */
function atEachNode(reads: readonly Invocation<Operations>[]): OperationGenerator<Operations> {
  const counts = new Map<string, number>();
  return {
    next({ node }) {
      const count = counts.get(node) ?? 0;
      counts.set(node, count + 1);
      return reads[count] ?? 'done';
    },
  };
}

function untilEachKeyIsUsed(
  main: OperationGenerator<Operations>,
  keys: ReadonlySet<Key | undefined>,
): OperationGenerator<Operations> {
  const unused = new Set(keys);
  let operationsLeft = MAX_OPERATIONS_PER_KEY * keys.size;
  return {
    next: (turn) => (unused.size === 0 || operationsLeft <= 0 ? 'done' : main.next(turn)),
    observe(event) {
      main.observe?.(event);
      if (event.type === 'invoke') operationsLeft--;
      if (event.type === 'ok') for (const key of usedKeys(event.key, event.value)) unused.delete(key);
    },
  };
}
