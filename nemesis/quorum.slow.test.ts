import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { ActiveFaults } from '../harness/drive/faults/active-faults.ts';
import type { FaultContext, Injection } from '../harness/fault.ts';
import { majoritySurvives, leavesMajority, type Unavailable, majorityOf } from '../harness/quorum.ts';
import type { Link } from '../harness/runtime.ts';
import { everyFault, variantsOf } from './testing/every-fault.ts';
import { faultContexts } from './testing/fault-context.ts';
import { faultyDisks } from './testing/faulty-disks.ts';
import { memoryTestbed } from './testing/memory-testbed.ts';
import { resourceStarved } from './testing/resource-starved.ts';
import { wrongClocks } from './testing/wrong-clocks.ts';
import { allLinks, sameLink } from './shared/shapes.ts';
import { onFixedSeed } from '../checkers/src/linearizable/testing/reference-comparison.ts';

/**
 * Returns whether some node can reach a majority of the cluster. It uses brute force, trying every majority and every
 * node within that majority.
 */
function hasMajority(nodes: readonly string[], cut: readonly Link[], out: ReadonlySet<string>): boolean {
  const connected = (a: string, b: string): boolean =>
    a === b || !cut.some((link) => sameLink(link, { from: a, to: b }) || sameLink(link, { from: b, to: a }));
  return subsets(nodes).some(
    (some) =>
      some.length >= majorityOf(nodes.length) &&
      some.every((node) => !out.has(node)) &&
      some.some((centre) => some.every((node) => connected(centre, node))),
  );
}

const subsets = (of: readonly string[]): string[][] =>
  of.reduce<string[][]>((all, one) => [...all, ...all.map((some) => [...some, one])], [[]]);

const names = ['n1', 'n2', 'n3', 'n4', 'n5'] as const;
const cuts = fc.subarray(allLinks(names));
const some = fc.subarray([...names]);

test('leavesMajority agrees with a brute-force search', async () => {
  await fc.assert(
    fc.property(fc.integer({ min: 1, max: 5 }), cuts, some, (size, cut, out) => {
      const nodes = names.slice(0, size);
      expect(leavesMajority(nodes, cut, new Set(out))).toBe(hasMajority(nodes, cut, new Set(out)));
    }),
  );
});

test('if a fault disables only some of its nodes at a time, a majority must survive each combination', async () => {
  const outage = fc.record({
    nodes: some,
    maxNodes: fc.nat({ max: 3 }),
    cuts: fc.subarray(allLinks(names), { maxLength: 4 }),
  });
  await fc.assert(
    fc.property(fc.array(outage, { maxLength: 3 }), (unavailable) => {
      const survives = (
        left: readonly Required<Omit<Unavailable, 'intermittent'>>[],
        out: readonly string[],
      ): boolean => {
        const [first, ...others] = left;
        if (!first)
          return hasMajority(
            names,
            unavailable.flatMap((one) => one.cuts),
            new Set(out),
          );
        return subsets(first.nodes)
          .filter((taken) => taken.length <= first.maxNodes)
          .every((taken) => survives(others, [...out, ...taken]));
      };
      expect(majoritySurvives(names, unavailable)).toBe(survives(unavailable, []));
    }),
  );
});

const step = fc.oneof(
  {
    weight: 3,
    arbitrary: fc.record({ fault: fc.constantFrom(...everyFault), variant: fc.nat(), seed: fc.integer() }),
  },
  { weight: 1, arbitrary: fc.record({ heal: fc.nat() }) },
  { weight: 1, arbitrary: fc.record({ passMs: fc.integer({ min: 1, max: 1500 }) }) },
);

/**
 * Injects and heals faults on one cluster, as the harness does. Returns the largest number of faults that were active
 * at once, and the number of steps after which there was no majority.
 */
async function run(
  size: number,
  quorum: FaultContext['quorum'],
  steps: readonly (typeof step extends fc.Arbitrary<infer S> ? S : never)[],
) {
  const testbed = memoryTestbed(size);
  const nodes = testbed.nodes.map(({ name }) => name);
  const { context } = faultContexts(testbed);
  const activeFaults = new ActiveFaults(nodes);
  const active: { readonly injection: Injection; readonly settle: () => void }[] = [];
  let [maxActive, stepsWithoutMajority] = [0, 0];
  for (const one of steps) {
    if ('fault' in one) {
      const { fault, variant, seed } = one;
      const variants = variantsOf(fault);
      const state = {
        quorum,
        impaired: activeFaults.nodesAffectedBy(['kill', 'pause']),
        unavailable: activeFaults.unavailable,
      };
      const injection = await fault.inject(
        context(seed, state),
        variants[variant % variants.length] as string,
      );
      if (injection.evidence.outcome === 'skipped') await injection.heal();
      else active.push({ injection, settle: activeFaults.add(injection, fault) });
    } else if ('heal' in one) {
      const [healed] = active.splice(one.heal % Math.max(1, active.length), 1);
      await healed?.injection.heal();
      healed?.settle();
    } else await testbed.time.sleep(one.passMs);
    maxActive = Math.max(maxActive, active.length);
    if (!(await majorityIsUp())) stepsWithoutMajority++;
  }
  for (const { injection } of active) await injection.heal();
  return { maxActive, stepsWithoutMajority };

  /**
   * Returns whether a majority is up, based on the actual state of the testbed rather than on what the faults report.
   */
  async function majorityIsUp(): Promise<boolean> {
    const up = new Set(testbed.nodes.filter(({ current }) => current === 'running').map(({ name }) => name));
    const impaired = [
      ...(await wrongClocks(testbed.nodes, testbed.time)),
      ...(await resourceStarved(testbed.nodes)),
      ...(await faultyDisks(testbed.nodes)),
    ];
    const out = nodes.filter((name) => !up.has(name) || impaired.some((line) => line.startsWith(name)));
    return hasMajority(nodes, testbed.cuts(), new Set(out));
  }
}

test('with quorum `never`, concurrent faults always leave a majority', async () => {
  const runs = { overlapped: 0, lostOtherwise: 0 };
  await fc.assert(
    fc.property(
      fc.integer({ min: 3, max: 5 }),
      fc.array(step, { minLength: 3, maxLength: 10 }),
      async (size, steps) => {
        const { maxActive, stepsWithoutMajority } = await run(size, 'never', steps);
        expect(stepsWithoutMajority).toBe(0);
        if (maxActive >= 2) runs.overlapped++;
        if ((await run(size, 'always', steps)).stepsWithoutMajority > 0) runs.lostOtherwise++;
      },
    ),
  );
  onFixedSeed(() => {
    // Make sure that the property is not trivially true: faults did overlap, and with quorum `always` the same faults did
    // break the majority.
    expect(runs.overlapped).toBeGreaterThan(5);
    expect(runs.lostOtherwise).toBeGreaterThan(5);
  });
});
