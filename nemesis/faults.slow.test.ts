import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { Fault, Injection, Members } from '../harness/fault.ts';
import type { Capability } from '../harness/runtime.ts';
import { faultConformance } from './testing/conformance.ts';
import { linkFaults, everyFault, variantsOf } from './testing/every-fault.ts';
import { faultContexts } from './testing/fault-context.ts';
import { memoryTestbed } from './testing/memory-testbed.ts';
import bitFlips from './bit-flips.ts';
import clock from './clock.ts';
import diskError from './disk-error.ts';
import diskFull from './disk-full.ts';
import powerFailure from './power-failure.ts';
import slowCpu from './slow-cpu.ts';
import slowDisk from './slow-disk.ts';
import tornWrites from './torn-writes.ts';
import truncatedFiles from './truncated-files.ts';
import lostNames from './lost-names.ts';
import flaky from './flaky.ts';
import kill from './kill.ts';
import membership from './membership.ts';
import outOfFiles from './out-of-files.ts';
import partition from './partition.ts';
import pause from './pause.ts';
import { allLinks } from './shared/shapes.ts';
import slow from './slow.ts';

const capabilities = new Set<Capability>([
  'kill',
  'pause',
  'cut',
  'clock',
  'shape',
  'stop',
  'limit',
  'group',
  'disk',
  'write',
]);
/** The faults whose variants can target a role. */
const targeted: readonly Fault[] = [partition, kill, pause];

for (const size of [3, 5])
  describe(`with ${size} nodes`, () => {
    for (const fault of everyFault)
      faultConformance(fault, async () => memoryTestbed(size), { capabilities, variants: variantsOf(fault) });
  });

test('after any sequence of injections and heals, all nodes run and all links work', async () => {
  const faults = fc.array(
    fc.record({
      fault: fc.constantFrom(...everyFault),
      variant: fc.nat(),
      seed: fc.integer(),
      healAfter: fc.nat({ max: 4 }),
    }),
    { maxLength: 8 },
  );
  await fc.assert(
    fc.property(fc.integer({ min: 1, max: 6 }), faults, async (size, steps) => {
      const testbed = memoryTestbed(size);
      const { context } = faultContexts(testbed);
      const active: Injection[] = [];
      for (const { fault, variant, seed, healAfter } of steps) {
        const impaired = active.flatMap(({ nodes }) => nodes);
        const variants = variantsOf(fault);
        const name = variants[variant % variants.length] as string;
        active.push(
          await fault.inject(context(seed, { quorum: seed % 2 === 0 ? 'never' : 'always', impaired }), name),
        );
        if (healAfter < active.length) await active.splice(healAfter, 1)[0]?.heal();
      }
      for (const injection of active) await injection.heal();
      expect(testbed.nodes.map(({ current }) => current)).toEqual(testbed.nodes.map(() => 'running'));
      expect(
        await testbed.cluster.network.probe(allLinks(testbed.nodes.map(({ name }) => name))),
      ).not.toContain(false);
    }),
  );
});

test('a partition without effect is not confirmed, and the reason names the links', async () => {
  const { evidence } = await partition.inject(
    faultContexts(memoryTestbed(3, { ignoresLinkFaults: true })).context(1),
    'one',
  );
  expect(evidence).toMatchObject({ outcome: 'indeterminate' });
  expect(evidence).toHaveProperty(
    'reason',
    expect.stringMatching(/^n\d→n\d, .* still let messages through$/),
  );
});

test('link faults without effect are not confirmed, and the reason has the measurement', async () => {
  for (const fault of linkFaults) {
    const { evidence } = await fault.inject(
      faultContexts(memoryTestbed(3, { ignoresLinkFaults: true })).context(1),
      'all',
    );
    expect(evidence).toMatchObject({ outcome: 'indeterminate' });
    expect(evidence).toHaveProperty(
      'reason',
      expect.stringMatching(/^n\d→n\d (took|lost|duplicated|corrupted|reordered|kept) /),
    );
  }
});

test('a disk fault does not replace another one, whose heal would then end both', async () => {
  await fc.assert(
    fc.property(fc.integer(), fc.integer(), async (first, second) => {
      const { context } = faultContexts(memoryTestbed(3));
      const active = await slowDisk.inject(context(first), 'all');
      expect((await slowDisk.inject(context(second), 'all')).evidence.outcome).toBe('skipped');
      await active.heal();
      expect((await slowDisk.inject(context(second), 'all')).evidence.outcome).toBe('confirmed');
    }),
    { numRuns: 20 },
  );
});

test('a single node has no links to degrade', async () => {
  const { evidence } = await slow.inject(faultContexts(memoryTestbed(1)).context(1), 'one');
  expect(evidence).toEqual({ outcome: 'skipped', reason: 'a single node has no links to others' });
});

test('a resource limit without effect is not confirmed, and the reason has the limit of each process', async () => {
  const { context } = faultContexts(memoryTestbed(3, { ignoresLimits: true }));
  const { evidence } = await outOfFiles.inject(context(1), 'all');
  expect(evidence).toEqual({
    outcome: 'indeterminate',
    reason: ['n1', 'n2', 'n3'].map((name) => `${name}: ${name} has a limit of 1024 and uses 10`).join('; '),
  });
});

test('a CPU limit without effect is not confirmed', async () => {
  const { evidence } = await slowCpu.inject(
    faultContexts(memoryTestbed(3, { ignoresLimits: true })).context(1),
    'one',
  );
  expect(evidence).toEqual({
    outcome: 'indeterminate',
    reason: expect.stringMatching(/^n\d got 90 % of a CPU core and was throttled 0 times$/),
  });
});

test('disk faults without effect are not confirmed', async () => {
  for (const fault of [
    powerFailure,
    tornWrites,
    lostNames,
    bitFlips,
    truncatedFiles,
    diskFull,
    diskError,
    slowDisk,
  ]) {
    const { evidence } = await fault.inject(
      faultContexts(memoryTestbed(3, { ignoresLimits: true })).context(1),
      'minority',
    );
    expect(evidence).toEqual({
      outcome: 'indeterminate',
      reason: expect.stringMatching(
        /^unsynced data: n\d has 64 of 64 pages|^the files of n\d are undamaged|on the disk of n\d worked/,
      ),
    });
  }
});

test('removing a member without effect is not confirmed', async () => {
  const { evidence } = await membership.inject(
    faultContexts(memoryTestbed(3, { ignoresRemovals: true })).context(1),
    'one',
  );
  expect(evidence).toEqual({
    outcome: 'indeterminate',
    reason: expect.stringMatching(/^n\d still lists n\d; its members are n1 n2 n3$/),
  });
});

test('if the system rejects membership changes, the fault is skipped with the reason', async () => {
  for (const variant of membership.variants) {
    const testbed = memoryTestbed(3);
    const rejecting = {
      ...(testbed.members as Members),
      remove: () => Promise.reject(new Error('unhealthy')),
    };
    const { evidence, nodes } = await membership.inject(
      faultContexts({ ...testbed, members: rejecting }).context(1),
      variant,
    );
    expect(evidence).toEqual({ outcome: 'skipped', reason: 'no member could be removed: unhealthy' });
    expect(nodes).toHaveLength(1);
    expect(testbed.nodes.map(({ current }) => current)).toEqual(testbed.nodes.map(() => 'running'));
  }
});

test('a node that only it can remove is removed, although the others hear of that after an election', async () => {
  const testbed = memoryTestbed(3);
  const context = faultContexts(testbed).context(1);
  const usual = testbed.members as Members;
  const members: Members = {
    ...usual,
    async remove(node, at) {
      if (at !== node) throw new Error('not the leader');
      const other = testbed.nodes.find((one) => one !== node) ?? node;
      context.time.after(3000, () => void usual.remove(node, other));
    },
  };
  const { evidence } = await membership.inject(
    { ...context, features: { ...context.features, members } },
    'one',
  );
  expect(evidence.outcome).toBe('confirmed');
});

test('flaky links that are never blocked are not confirmed', async () => {
  const { evidence } = await flaky.inject(
    faultContexts(memoryTestbed(3, { ignoresLinkFaults: true })).context(1),
    'one',
  );
  expect(evidence).toEqual({
    outcome: 'indeterminate',
    reason: expect.stringMatching(/^n\d→n\d was seen open 60 times and blocked 0 times$/),
  });
});

test('a kill without effect is not confirmed', async () => {
  const { evidence } = await kill.inject(
    faultContexts(memoryTestbed(3, { ignoresSignals: true })).context(1),
    'all',
  );
  expect(evidence).toEqual({
    outcome: 'indeterminate',
    reason: 'n1 is running, n2 is running, n3 is running',
  });
});

test('a clock fault without effect is not confirmed, and the reason has the clock reading', async () => {
  for (const variant of clock.variants) {
    const { evidence } = await clock.inject(
      faultContexts(memoryTestbed(3, { ignoresClockSkew: true })).context(1),
      variant,
    );
    expect(evidence).toMatchObject({ outcome: 'indeterminate' });
    expect(evidence).toHaveProperty(
      'reason',
      expect.stringMatching(/^n\d: (the \w+ clock of n\d (has an offset of|runs at)|n\d never saw) /),
    );
  }
});

test('a monotonic clock never goes backwards, with any clock fault', async () => {
  const testbed = memoryTestbed(3);
  const readings: number[][] = [];
  const readClocks = async (): Promise<void> => {
    const read = await Promise.all(
      testbed.nodes.map(async (node) => (await node.clock.read())[0]?.monotonic),
    );
    readings.push(read.map((one) => (one?.atMs ?? 0) + (one?.offsetMs ?? 0)));
  };
  for (let round = 0; round < 10; round++)
    for (const variant of clock.variants) {
      await readClocks();
      const injection = await clock.inject(faultContexts(testbed).context(round), variant);
      await readClocks();
      await injection.heal();
    }
  for (let i = 1; i < readings.length; i++)
    for (const [node, now] of (readings[i] as number[]).entries())
      expect(now).toBeGreaterThanOrEqual(readings[i - 1]?.[node] as number);
});

test('if the probe fails, the fault is not confirmed, but can still be healed', async () => {
  const testbed = memoryTestbed(3, { failsProbes: true });
  const injection = await partition.inject(faultContexts(testbed).context(1), 'one');
  expect(injection.evidence).toEqual({
    outcome: 'indeterminate',
    reason: 'the probe failed: probes are not available',
  });
  expect(await injection.heal()).toMatchObject({ outcome: 'skipped' });
});

test('a partition between dead nodes is skipped', async () => {
  const testbed = memoryTestbed(3);
  for (const node of testbed.nodes) await node.kill();
  const { evidence } = await partition.inject(faultContexts(testbed).context(1), 'halves');
  expect(evidence).toMatchObject({ outcome: 'skipped' });
});

test('without a leader, a fault that targets the leader is skipped', async () => {
  const testbed = { ...memoryTestbed(3), leaders: async () => [] };
  for (const fault of targeted) {
    const { evidence, nodes } = await fault.inject(faultContexts(testbed).context(1), 'leader');
    expect(nodes).toEqual([]);
    expect(evidence).toEqual({ outcome: 'skipped', reason: 'no healthy node reports that it is the leader' });
  }
});

test('if two nodes report that they lead, the fault targets the one with the later term', async () => {
  const leaders = async () => [
    { node: 'n1', term: 3 },
    { node: 'n2', term: 4 },
  ];
  const testbed = { ...memoryTestbed(3), leaders };
  for (const fault of targeted) {
    const injection = await fault.inject(faultContexts(testbed).context(1), 'leader');
    expect(injection.nodes).toEqual(['n2']);
    await injection.heal();
  }
});

test('a fault that targets a role hits a node that reports it, and is skipped if there is none', async () => {
  const roles = { n1: 'primary', n2: 'witness', n3: 'backup' };
  const testbed = { ...memoryTestbed(3), roles };
  for (const fault of targeted)
    for (const [node, role] of Object.entries(roles)) {
      const injection = await fault.inject(faultContexts(testbed).context(1), `@${role}`);
      expect(injection).toMatchObject({ nodes: [node], evidence: { outcome: 'confirmed' } });
      await injection.heal();
      const none = await fault.inject(faultContexts(testbed).context(1), '@arbiter');
      expect(none.evidence).toEqual({
        outcome: 'skipped',
        reason: 'no healthy node reports the role arbiter',
      });
    }
});

test('with quorum `never`, even the variant `all` leaves a majority', async () => {
  const testbed = memoryTestbed(5);
  const { context } = faultContexts(testbed);
  const first = await kill.inject(context(1, { quorum: 'never' }), 'all');
  expect(first.nodes.length).toBe(2);
  const second = await pause.inject(context(2, { quorum: 'never', impaired: first.nodes }), 'one');
  expect(second.evidence).toMatchObject({ outcome: 'skipped' });
});

test('healing a pause does not restart a node that was killed meanwhile', async () => {
  const testbed = memoryTestbed(3);
  const { context } = faultContexts(testbed);
  const paused = await pause.inject(context(1), 'all');
  for (const node of testbed.nodes) await node.kill();
  expect(await paused.heal()).toEqual({ outcome: 'skipped', reason: 'n1 n2 n3 died in the meantime' });
});

test('a clock fault is skipped if its targets die before the probe', async () => {
  const testbed = memoryTestbed(3);
  const injecting = clock.inject(faultContexts(testbed).context(1), 'fast');
  await testbed.time.sleep(0);
  for (const node of testbed.nodes) await node.kill();
  const { evidence, nodes } = await injecting;
  expect(evidence).toEqual({ outcome: 'skipped', reason: `${nodes.join(' ')} died in the meantime` });
});

test('a clock fault is confirmed at the targets that are still alive', async () => {
  for (let seed = 0; seed < 20; seed++) {
    const testbed = memoryTestbed(3);
    const injecting = clock.inject(faultContexts(testbed).context(seed), 'fast');
    await testbed.time.sleep(0);
    await testbed.nodes[0]?.kill();
    const { evidence, nodes } = await injecting;
    expect(evidence.outcome).toBe(nodes.join() === 'n1' ? 'skipped' : 'confirmed');
  }
});
