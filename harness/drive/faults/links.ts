import type { Link, Network, ShapedLink, Shaping } from '../../runtime.ts';

/**
 * Lets several faults cut links, or shape their traffic, at the same time. If two faults cut the same link, the link
 * stays cut until both have been healed.
 *
 *     partition  |---- n1→n2, n2→n1 ----|
 *     one-way             |---- n1→n2 ----|
 *     network    |---- both ------------|--| n1→n2 only
 */
export interface SharedLinks<L extends Link> {
  /**
   * Cuts or shapes these links, in addition to the links that other faults affect. Returns a function that undoes the
   * change. That function can be called again if it fails. Once it has succeeded, later calls have no effect.
   */
  add(links: readonly L[]): Promise<() => Promise<void>>;
}

export const sharedCuts = (network: Network): SharedLinks<Link> =>
  sharedLinks((links) => network.setCuts(mergeDuplicates(links, ([link]) => link)));

export const sharedShaping = (network: Network): SharedLinks<ShapedLink> =>
  sharedLinks(async (links) => {
    if (network.setShaping === undefined) throw new Error('this runtime cannot shape links');
    await network.setShaping(mergeDuplicates(links, (duplicates) => duplicates.reduce(combineShaping)));
  });

function sharedLinks<L extends Link>(update: (links: readonly L[]) => Promise<void>): SharedLinks<L> {
  const active = new Set<readonly L[]>();
  let last: Promise<unknown> = Promise.resolve();

  /**
   * Applies the active faults' links to the network. Updates run one at a time, so that a stale update cannot overwrite
   * a newer one.
   */
  const apply = (): Promise<void> => {
    const next = last.then(() => update([...active].flat()));
    last = next.catch(() => undefined);
    return next;
  };

  return {
    async add(links) {
      // Copy the array, because two faults may pass the same array and the set must distinguish between them.
      const added = [...links];
      active.add(added);
      const undo = (): Promise<void> => {
        active.delete(added);
        return apply();
      };
      try {
        await apply();
      } catch (error) {
        active.delete(added);
        throw error;
      }
      return undo;
    },
  };
}

/** Merges all entries for the same link into a single entry. */
function mergeDuplicates<L extends Link>(
  links: readonly L[],
  merge: (duplicates: readonly [L, ...L[]]) => L,
): readonly L[] {
  const byName = Map.groupBy(links, ({ from, to }) => `${from} ${to}`);
  return [...byName.values()].map((duplicates) => merge(duplicates as [L, ...L[]]));
}

/** Returns the combined effect (such as delay and loss) on a packet that passes through both shaped links in series. */
function combineShaping(one: ShapedLink, other: ShapedLink): ShapedLink {
  const sum = (a = 0, b = 0): number => a + b;
  const either = (a = 0, b = 0): number => 1 - (1 - a) * (1 - b);
  const rates = [one.bytesPerSecond, other.bytesPerSecond].filter((rate) => rate !== undefined);
  const shaping: Required<Omit<Shaping, 'bytesPerSecond'>> = {
    delayMs: sum(one.delayMs, other.delayMs),
    jitterMs: sum(one.jitterMs, other.jitterMs),
    loss: either(one.loss, other.loss),
    duplicate: either(one.duplicate, other.duplicate),
    corrupt: either(one.corrupt, other.corrupt),
    reorder: either(one.reorder, other.reorder),
    overtakeMs: sum(one.overtakeMs, other.overtakeMs),
    reset: either(one.reset, other.reset),
    lostReplies: either(one.lostReplies, other.lostReplies),
    hold: one.hold === true || other.hold === true,
  };
  const { from, to } = one;
  return { from, to, ...shaping, ...(rates.length > 0 && { bytesPerSecond: Math.min(...rates) }) };
}
