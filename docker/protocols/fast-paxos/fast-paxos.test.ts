import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { MakeNode, Messages } from '../../../harness/kit/index.ts';
import { runSimulation } from '../../../harness/simulation/loop.ts';
import { timeOf } from '../../../harness/simulation/time.ts';
import { Timeline } from '../../../harness/simulation/timeline.ts';
import { World } from '../../../harness/kit/sim/world.ts';
import basicPaxos from '../basic-paxos/basic-paxos.ts';
import fastPaxos from './fast-paxos.ts';
import { classicQuorum, FAST_BALLOT, fastQuorum, possiblyChosen } from './fast-round.ts';

/** Returns all subsets of the acceptors 0 to n − 1 that have the given size. */
function subsets(n: number, size: number): readonly (readonly number[])[] {
  return Array.from({ length: 2 ** n }, (_, bits) =>
    Array.from({ length: n }, (_each, i) => i).filter((i) => (bits >> i) & 1),
  ).filter((subset) => subset.length === size);
}

test('fast quorums are the smallest with which recovery is unambiguous', () => {
  expect([3, 4, 5, 6, 7].map(fastQuorum)).toEqual([3, 3, 4, 5, 6]);
  for (const n of [1, 2, 3, 4, 5, 6, 7]) {
    const overlap = (size: number): number => 2 * size + classicQuorum(n) - 2 * n;
    expect(overlap(fastQuorum(n))).toBeGreaterThan(0);
    expect(overlap(fastQuorum(n) - 1)).toBeLessThanOrEqual(0);
  }
});

test('recovery finds each value that a fast quorum may have chosen, whoever responds', async () => {
  const votes = fc
    .integer({ min: 1, max: 6 })
    .chain((n) => fc.array(fc.constantFrom(1, 1, 2, null), { minLength: n, maxLength: n }));
  await fc.assert(
    fc.property(votes, (cast) => {
      const n = cast.length;
      for (const quorum of subsets(n, classicQuorum(n))) {
        // The votes outside the quorum are unknown, so they could be for any value.
        const possible = [1, 2].filter((value) =>
          subsets(n, fastQuorum(n)).some((fast) =>
            fast.every((i) => !quorum.includes(i) || cast[i] === value),
          ),
        );
        const promises = quorum.map((i) => {
          const value = cast[i] ?? null;
          return { accepted: value === null ? null : { ballot: FAST_BALLOT, value } };
        });
        expect([possiblyChosen(promises, n)]).toEqual(possible.length === 0 ? [undefined] : possible);
      }
    }),
    { numRuns: 100 },
  );
});

test('a single proposal takes one round trip and one sync, and two of each with Basic Paxos', async () => {
  /** Measures the simulated time that a protocol needs to choose a proposal. */
  const durationWith = async (protocol: typeof fastPaxos | typeof basicPaxos): Promise<number> => {
    const timeline = new Timeline();
    const time = timeOf(timeline);
    const world = new World({
      timeline,
      seed: 1,
      nodes: ['n1', 'n2', 'n3', 'n4', 'n5'],
      conditions: { jitterMs: 0, syncMs: 5, lossFraction: 0, duplicateFraction: 0 },
      make: protocol({ options: {}, bug: undefined }) as unknown as MakeNode<Messages, Messages>,
    });
    return runSimulation(timeline, async () => {
      for (const machine of world.machines.values()) machine.start();
      const began = time.now();
      expect(await world.ask('n1', 'propose', 'x', 1)).toBe(1);
      return time.now() - began;
    });
  };
  const [fast, basic] = [await durationWith(fastPaxos), await durationWith(basicPaxos)];
  expect(fast / basic).toBeGreaterThan(0.35);
  expect(fast / basic).toBeLessThan(0.65);
});
