import { expect, test } from 'vitest';
import { unlessInside } from '../harness/provision/local/testing/test-environment.ts';
import { localRuntime } from '../harness/provision/local/local.ts';
import clock from './clock.ts';
import { faultContexts } from './testing/fault-context.ts';
import { testbedOn } from './testing/runtime-testbed.ts';

test.skipIf(!unlessInside.here)(
  `a slowed monotonic clock is correct after healing, even if the node was restarted meanwhile${unlessInside.reason}`,
  async () => {
    await using testbed = await testbedOn(localRuntime());
    const { nodes } = testbed.cluster;
    const { context } = faultContexts(testbed);
    for (let seed = 1; seed <= 3; seed++) {
      const injection = await clock.inject(context(seed), 'monotonic-slow');
      // Restart the affected nodes during the fault. The new processes start with correct clocks, and run at normal
      // speed until the fault discovers them.
      for (const node of nodes.filter(({ name }) => injection.nodes.includes(name))) {
        await node.kill();
        await node.start();
      }
      await injection.heal();
      const readings = (await Promise.all(nodes.map(async (node) => await node.clock?.read()))).flat();
      for (const one of readings) expect(Math.abs(one?.monotonic.offsetMs ?? 0)).toBeLessThan(5);
    }
  },
);

test.skipIf(!unlessInside.here)(
  `the monotonic clock of a program that waits for a deadline on it is not skewed${unlessInside.reason}`,
  async () => {
    // The script calls clock_nanosleep with a deadline that is ten minutes away on the monotonic clock.
    const [getTime, sleep] = process.arch === 'x64' ? [228, 230] : [113, 115];
    const script = `syscall(${getTime}, 1, $t = "x" x 16); syscall(${sleep}, 1, 1, $t = pack("qq", unpack("q", $t) + 600, 0), 0)`;
    await using testbed = await testbedOn(localRuntime(), { command: ['perl', '-e', script] });
    for (const node of testbed.cluster.nodes)
      await expect.poll(() => node.clock?.whyNotSkewed?.('monotonic')).toBeDefined();
    const { context } = faultContexts(testbed);

    const named = await clock.inject({ ...context(1), isVariantNamed: true }, 'monotonic-ahead');
    expect(named.evidence).toEqual({
      outcome: 'skipped',
      reason: expect.stringMatching(/passes deadlines.*such as clock:ahead$/),
    });
    const drawn = await clock.inject(context(1), 'monotonic-ahead');
    expect(drawn.what).toContain('wall clock jumps');
    await drawn.heal();
  },
);
