import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Evidence, Fault, Injection } from '../../harness/fault.ts';
import { majorityOf } from '../../harness/quorum.ts';
import { CLIENTS, type Capability, type Link, type Node } from '../../harness/runtime.ts';
import { allLinks } from '../shared/shapes.ts';
import { faultContexts, type FaultContextOptions } from './fault-context.ts';
import { faultyDisks } from './faulty-disks.ts';
import { degradedLinks } from './degraded-links.ts';
import type { UnavailableCapabilities } from './available-runtimes.ts';
import { nonVoters } from './memory-members.ts';
import type { Testbed } from './testbed.ts';
import { resourceStarved } from './resource-starved.ts';
import { wrongClocks } from './wrong-clocks.ts';

/**
 * Defines tests of the contract that a fault must satisfy on every runtime. A probe must confirm that the fault took
 * effect. Healing must undo all of the fault's effects, even if nodes have died in the meantime, and must not undo the
 * effects of other faults. `open` should start five nodes if nodes are cheap to start, and three otherwise.
 */
export function faultConformance(
  fault: Fault,
  open: () => Promise<Testbed>,
  {
    capabilities,
    unavailable = {},
    variants = fault.variants,
    brief = false,
  }: {
    readonly capabilities: ReadonlySet<Capability>;
    /** The capabilities that are unavailable on this machine, each with the reason. */
    readonly unavailable?: UnavailableCapabilities;
    /**
     * The variants to test, by default all of them. Each variant takes seconds on real nodes, so test only a few there,
     * and test all of them in memory.
     */
    readonly variants?: readonly string[];
    /**
     * Whether to test only that the fault takes effect and heals. This is enough if a similar fault is fully tested,
     * and the two differ only in their effect and in how they probe for it.
     */
    readonly brief?: boolean;
  },
): void {
  const missing = fault.needs.filter((need) => !capabilities.has(need));
  const reason =
    missing.length > 0
      ? ` (skipped: this runtime lacks ${missing.map((one) => `${one}${unavailable[one] === undefined ? '' : `: ${unavailable[one]}`}`).join(', ')})`
      : '';

  describe.skipIf(missing.length > 0)(`fault ${fault.name}${reason}`, () => {
    let testbed: Testbed;
    let names: readonly string[];
    beforeAll(async () => {
      testbed = await open();
      names = testbed.cluster.nodes.map(({ name }) => name);
    });
    afterAll(async () => {
      await testbed[Symbol.asyncDispose]();
    });

    test('has a valid name, a one-line description and distinct variants', () => {
      expect(fault.name).toMatch(/^[a-z][a-z0-9-]*$/);
      expect(fault.about).toMatch(/^[^\n]{10,100}$/);
      expect(variants.length).toBeGreaterThan(0);
      expect(new Set(variants).size).toBe(variants.length);
    });

    describe.each(variants)('%s', (variant) => {
      const inject = (seed: number, options?: FaultContextOptions) =>
        fault.inject(faultContexts(testbed).context(seed, options), variant);

      test('is confirmed by a probe, or skipped with a reason; healing it leaves nothing behind', async () => {
        const injection = await inject(1);
        const { outcome } = injection.evidence;
        const healed = await injection.heal();
        expect(['confirmed', 'skipped']).toContain(outcome);
        expect(textOf(injection.evidence)).toMatch(DESCRIPTION);
        expect(injection.what).toMatch(/^[^\n]{2,120}$/);
        if (outcome === 'confirmed') expect(injection.nodes).not.toEqual([]);
        expect(names).toEqual(expect.arrayContaining([...injection.nodes]));
        expect(healed?.outcome).toBe(outcome === 'confirmed' ? 'confirmed' : undefined);
        expect(await remainingEffects()).toEqual([]);
      });

      if (brief) return;

      test('can be healed twice, even concurrently', async () => {
        const injection = await inject(2);
        await Promise.all([injection.heal(), injection.heal()]);
        await injection.heal();
        expect(await remainingEffects()).toEqual([]);
      });

      const unless = capabilities.has('kill') ? '' : ' (skipped: this runtime cannot kill)';
      test.skipIf(unless !== '')(`can be healed after its nodes have died${unless}`, async () => {
        const injection = await inject(3);
        const dead = testbed.cluster.nodes.filter(({ name }) => injection.nodes.includes(name));
        await Promise.all(dead.map((node) => node.kill()));
        await injection.heal();
        await Promise.all(dead.map((node) => testbed.restart(node)));
        expect(await remainingEffects()).toEqual([]);
      });

      test('has the same effect for the same seed', async () => {
        const effects: object[] = [];
        for (let round = 0; round < 2; round++) {
          const injection = await inject(4);
          effects.push({ what: injection.what, nodes: injection.nodes });
          await injection.heal();
        }
        expect(effects[0]).toEqual(effects[1]);
      });

      test('two concurrent injections can be healed in either order, each without affecting the other', async () => {
        for (const order of [0, 1]) {
          const contexts = faultContexts(testbed);
          const first = await fault.inject(contexts.context(5), variant);
          const second = await fault.inject(contexts.context(6, { impaired: first.nodes }), variant);
          const [sooner, later] = order === 0 ? [first, second] : [second, first];
          await sooner.heal();
          expect(await isActive(later)).toBe(true);
          await later.heal();
          expect(await remainingEffects()).toEqual([]);
        }
      });

      test('leaves a majority up and connected with quorum `never`', async () => {
        const injection = await inject(7, { quorum: 'never' });
        expect(textOf(injection.evidence)).toMatch(DESCRIPTION);
        const states = await Promise.all(testbed.cluster.nodes.map((node) => node.state()));
        const running = names.filter((_, i) => states[i] === 'running');
        const links = allLinks(running);
        const reachable = await testbed.cluster.network.probe(links);
        const connected = (a: string, b: string): boolean =>
          a === b ||
          [
            [a, b],
            [b, a],
          ].every(([from, to]) => reachable[links.findIndex((link) => link.from === from && link.to === to)]);
        const largest = Math.max(0, ...running.map((a) => running.filter((b) => connected(a, b)).length));
        await injection.heal();
        expect(largest).toBeGreaterThanOrEqual(majorityOf(names.length));
        expect(await remainingEffects()).toEqual([]);
      });
    });

    /**
     * Lists all the ways in which the cluster differs from a healthy cluster, after waiting up to 2 s for them to
     * disappear.
     */
    async function remainingEffects(): Promise<string[]> {
      const links = allLinks([...names, CLIENTS]);
      for (let attempt = 0; ; attempt++) {
        const states = await Promise.all(testbed.cluster.nodes.map((node) => node.state()));
        const reachable = await testbed.cluster.network.probe(links);
        const effects = [
          ...names.filter((_, i) => states[i] !== 'running'),
          ...links.filter((_, i) => reachable[i] !== true).map(({ from, to }) => `${from} → ${to}`),
          ...(await wrongClocks(testbed.cluster.nodes, testbed.time)),
          ...(await degraded(allLinks(names))),
          ...(await resourceStarved(testbed.cluster.nodes)),
          ...(await faultyDisks(testbed.cluster.nodes)),
          ...(await throttledNodes(testbed.cluster.nodes)),
          ...(await nonVoters(testbed.members, testbed.cluster.nodes)),
        ];
        if (effects.length === 0 || attempt === 40) return effects;
        await testbed.time.sleep(50);
      }
    }

    /** Lists the degraded links. Measuring links is slow, so we do it only for faults that shape them. */
    async function degraded(links: readonly Link[]): Promise<string[]> {
      return fault.needs.includes('shape') ? await degradedLinks(testbed.cluster.network, links) : [];
    }

    /** Lists the nodes whose CPU time is limited. We measure this only for faults that can limit it. */
    async function throttledNodes(nodes: readonly Node[]): Promise<string[]> {
      if (!fault.needs.includes('group')) return [];
      const found = nodes.map(async ({ name, group }) =>
        // We ignore errors, because the measurement fails on a dead node.
        ((await group?.measureCpu(100).catch(() => undefined))?.throttled ?? 0) > 0
          ? [`${name} is throttled`]
          : [],
      );
      return (await Promise.all(found)).flat();
    }

    /**
     * Returns whether an injection still has an effect. An injection that was skipped, or that finished by itself, also
     * counts as active.
     */
    async function isActive({ evidence, nodes, finished }: Injection): Promise<boolean> {
      if (evidence.outcome !== 'confirmed' || finished === true) return true;
      const affected = testbed.cluster.nodes.filter(({ name }) => nodes.includes(name));
      const links = allLinks([...names, CLIENTS]).filter(
        ({ from, to }) => nodes.includes(from) || nodes.includes(to),
      );
      // We check several times, because some effects are intermittent, such as a strobing clock or a node in a crash
      // loop.
      for (let attempt = 0; attempt < 20; attempt++) {
        const states = await Promise.all(affected.map((node) => node.state()));
        const blocked = (await testbed.cluster.network.probe(links)).includes(false);
        if (blocked || states.some((state) => state !== 'running')) return true;
        if ((await wrongClocks(affected, testbed.time, { lenient: false })).length > 0) return true;
        if ((await degraded(links.filter(({ from, to }) => from !== CLIENTS && to !== CLIENTS))).length > 0)
          return true;
        if ((await nonVoters(testbed.members, testbed.cluster.nodes)).length > 0) return true;
        if ((await throttledNodes(affected)).length > 0) return true;
        if ((await resourceStarved(affected)).length > 0 || (await faultyDisks(affected)).length > 0)
          return true;
        await testbed.time.sleep(37 * attempt);
      }
      return false;
    }
  });
}

const DESCRIPTION = /^[^\n]{10,300}$/;

function textOf(evidence: Evidence): string {
  return evidence.outcome === 'confirmed' ? evidence.how : evidence.reason;
}
