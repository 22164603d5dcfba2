import type { History } from '../history.ts';
import { NOTHING } from '../history/values.ts';
import { seededRandom } from './seeded-random.ts';
import { NamedBuilder } from './named-builder.ts';

export interface GrowingSetLoad {
  readonly adds: number;
  /** The number of reads of the whole set, spread evenly among the adds. */
  readonly reads: number;
  readonly clients: number;
  readonly seed: number;
  /** Whether reads return the elements in insertion order (`kept`) or in a new random order each time (`shuffled`). */
  readonly order?: 'kept' | 'shuffled';
  /** An element to omit from the reads in the second half of the history, as if it had been lost. */
  readonly lost?: number;
}

/**
 * Simulates a set to which several clients add elements concurrently, and which is occasionally read in full. Reads
 * return typed arrays. If `order` is `kept`, all reads return views of the same array, so that a thousand reads of a
 * million elements fit in memory.
 */
export function growingSetHistory({
  adds,
  reads,
  clients,
  seed,
  order = 'kept',
  lost,
}: GrowingSetLoad): History {
  const random = seededRandom(seed);
  const builder = new NamedBuilder();
  const inserted = new Int32Array(adds);
  const insertedWithoutLost = new Int32Array(adds);
  let count = 0;
  let kept = 0;
  let index = 0;
  const end = (process: number, f: string, output: number): void => {
    builder.end(index++, index * 1e3, process, f, output);
  };
  const pending: { readonly process: number; readonly element: number }[] = [];
  const every = Math.max(1, Math.floor(adds / reads));
  let isSecondHalf = false;
  for (let element = 0; element < adds; element++) {
    if (pending.length === clients) {
      const [{ process, element: completed }] = pending.splice(Math.floor(random() * clients), 1) as [
        (typeof pending)[number],
      ];
      inserted[count++] = completed;
      if (completed !== lost) insertedWithoutLost[kept++] = completed;
      end(process, 'add', NOTHING);
    }
    const process = Array.from({ length: clients }, (_, p) => p).find(
      (p) => !pending.some((one) => one.process === p),
    ) as number;
    builder.call(index++, index * 1e3, process, 'add', undefined, element, undefined);
    pending.push({ process, element });
    if (element % every === every - 1) {
      isSecondHalf ||= lost !== undefined && element > adds / 2;
      builder.call(index++, index * 1e3, clients, 'read', undefined, NOTHING, undefined);
      const elements = isSecondHalf ? insertedWithoutLost.subarray(0, kept) : inserted.subarray(0, count);
      end(clients, 'read', builder.encoder.append(order === 'kept' ? elements : shuffled(elements, random)));
    }
  }
  return builder.finish();
}

function shuffled(elements: Int32Array, random: () => number): Int32Array {
  const order = elements.slice();
  for (let i = order.length - 1; i > 0; i--) {
    const j = Math.floor(random() * (i + 1));
    [order[i], order[j]] = [order[j], order[i]];
  }
  return order;
}
