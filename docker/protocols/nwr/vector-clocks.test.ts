import { array, assert, integer, property, record } from 'fast-check';
import { expect, test } from 'vitest';
import { EMPTY, type Copy } from './copy.ts';
import { addVersion, vectorClocks } from './vector-clocks.ts';

/**
 * The complete history that a vector clock summarizes. `known` holds all events that a replica has seen, and `current`
 * holds the events that have not been superseded.
 */
interface EventHistory {
  readonly known: ReadonlySet<number>;
  readonly current: ReadonlySet<number>;
}

const REPLICAS = 3;
const replica = integer({ min: 0, max: REPLICAS - 1 });
/**
 * Generates an action for the replica `replicaIndex`. The replica either writes a new version on behalf of a client
 * that has read from the replica `sourceIndex`, or merges the data of `sourceIndex` into its own.
 */
const step = record({
  does: integer({ min: 0, max: 2 }).map((n) => (n === 0 ? ('write' as const) : ('merge' as const))),
  replicaIndex: replica,
  sourceIndex: replica,
});

test('vector clocks track replaced versions as exactly as a complete list of events', async () => {
  const { merge, covers } = vectorClocks(undefined);
  await assert(
    property(array(step, { maxLength: 40 }), (steps) => {
      const copies: Copy[] = Array(REPLICAS).fill(EMPTY);
      const histories: EventHistory[] = Array.from(copies, () => ({ known: new Set(), current: new Set() }));
      for (const [event, { does, replicaIndex, sourceIndex }] of steps.entries()) {
        const [own, other] = [copies[replicaIndex], copies[sourceIndex]] as [Copy, Copy];
        const [ownHistory, otherHistory] = [histories[replicaIndex], histories[sourceIndex]] as [
          EventHistory,
          EventHistory,
        ];
        expect(covers(own, other)).toBe(otherHistory.known.isSubsetOf(ownHistory.known));
        if (does === 'write') {
          copies[replicaIndex] = addVersion(own, other.clock, event, `n${replicaIndex}`, undefined);
          histories[replicaIndex] = {
            known: ownHistory.known.union(otherHistory.known).union(new Set([event])),
            current: ownHistory.current.difference(otherHistory.known).union(new Set([event])),
          };
        } else {
          copies[replicaIndex] = merge(own, other);
          histories[replicaIndex] = {
            known: ownHistory.known.union(otherHistory.known),
            current: new Set([
              ...ownHistory.current.intersection(otherHistory.current),
              ...ownHistory.current.difference(otherHistory.known),
              ...otherHistory.current.difference(ownHistory.known),
            ]),
          };
        }
        const contents = copies[replicaIndex]?.siblings.map(({ content }) => content);
        expect(new Set(contents)).toEqual(histories[replicaIndex]?.current);
        expect(contents?.length).toBe(histories[replicaIndex]?.current.size);
      }
    }),
    { numRuns: 3000 },
  );
});
