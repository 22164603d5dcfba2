import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { describe, expect, test } from 'vitest';
import type { Leftover } from '../harness/runtime.ts';
import { testFolder } from '../harness/support/testing/test-folder.ts';
import { dockerMaintenance } from '../harness/provision/docker/maintenance.ts';
import { findTestEnvironment } from '../harness/provision/docker/testing/test-environment.ts';
import { bareTestbedOn } from './testing/bare-image.ts';
import { availableDockerRuntime } from './testing/available-runtimes.ts';
import { randomFaults } from './testing/random-faults.ts';
import { realNodeFaults } from './testing/real-node-faults.ts';

const { engine, unless } = await findTestEnvironment();
const { runtime } = await availableDockerRuntime(engine);
const faults = realNodeFaults.map(({ fault }) => fault);
/**
 * The number of rounds of random faults. The environment variables BATTLES and FROM set this number and the first seed,
 * as in `BATTLES=50 FROM=100`.
 */
const rounds = Number(process.env['BATTLES'] ?? 1);
const firstSeed = Number(process.env['FROM'] ?? 1);

describe.skipIf(!engine)(`docker${unless}`, () => {
  test(
    'after random faults, no container, network or packet filter rule is left',
    async () => {
      for (let seed = firstSeed; seed < firstSeed + rounds; seed++) {
        const testbed = await bareTestbedOn(runtime);
        const injections = await randomFaults(testbed, faults, runtime, seed);
        expect((await ours()).length).toBeGreaterThan(3);
        await testbed[Symbol.asyncDispose]();
        expect({ seed, injections, leftovers: await ours() }).toEqual({ seed, injections, leftovers: [] });
      }
    },
    60_000 + 40_000 * rounds,
  );

  const logs = testFolder('killed');

  test('if the harness is killed during faults, only idle containers and the network remain, and `labrys clean` removes them', async () => {
    const fixture = new URL('testing/killed-harness.ts', import.meta.url).pathname;
    const harness = spawn(process.execPath, [...process.execArgv, fixture, 'docker', logs], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    const run = `faults-${harness.pid}-1`;
    const [output] = (await Promise.race([once(harness.stdout, 'data'), once(harness, 'exit')])) as [Buffer];
    expect(output.toString()).toBe('all faults are active\n');
    const leftovers = async (): Promise<readonly Leftover[]> =>
      (await dockerMaintenance.leftovers()).filter((leftover) => leftover.run === run);
    const names = async (): Promise<string[]> =>
      (await leftovers()).map(({ what }) => what.split(' ', 1)[0] ?? '');
    expect(await names()).toEqual([...Array<string>(4).fill('container'), 'network']);
    harness.kill('SIGKILL');
    await once(harness, 'exit');
    // The agent stops the nodes, which ends all faults, and then exits.
    await expect.poll(names, { timeout: 15_000 }).toEqual([...Array<string>(3).fill('container'), 'network']);
    const filters = { label: [`labrys.run=${run}`] };
    await expect.poll(() => engine?.docker.listContainers({ filters }), { timeout: 15_000 }).toEqual([]);
    for (const leftover of await leftovers()) await leftover.remove();
    expect(await leftovers()).toEqual([]);
  });

  test('if the agent was killed too, `labrys clean` removes everything', async () => {
    const testbed = await bareTestbedOn(runtime);
    const run = (await ours())[0]?.match(/labrys-(\S+)-(?:n\d|agent)$/)?.[1] ?? 'none';
    await testbed.cluster.network.setCuts([{ from: 'n1', to: 'n2' }]);
    await engine?.docker.getContainer(`labrys-${run}-agent`).kill();
    for (const leftover of await dockerMaintenance.leftovers())
      if (leftover.run === run) await leftover.remove();
    expect(await ours()).toEqual([]);
    await testbed[Symbol.asyncDispose]();
  });

  const ours = async (): Promise<string[]> =>
    (await dockerMaintenance.leftovers())
      .filter(({ run }) => run.startsWith(`faults-${process.pid}-`))
      .map(({ what }) => what);
});
