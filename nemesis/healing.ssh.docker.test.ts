import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Engine } from '../harness/provision/docker/engine/engine.ts';
import { findTestEnvironment } from '../harness/provision/docker/testing/test-environment.ts';
import { sshRuntime } from '../harness/provision/ssh/ssh.ts';
import { inventory } from '../harness/provision/ssh/testing/inventory.ts';
import { startMachines, type SshTestMachines } from '../harness/provision/ssh/testing/machines.ts';
import { randomFaults } from './testing/random-faults.ts';
import { testbedOn } from './testing/runtime-testbed.ts';
import { realNodeFaults } from './testing/real-node-faults.ts';

const { engine, unless } = await findTestEnvironment();
const faults = realNodeFaults.map(({ fault }) => fault);
/**
 * The number of rounds of random faults. The environment variables BATTLES and FROM set this number and the first seed,
 * as in `BATTLES=50 FROM=100`.
 */
const rounds = Number(process.env['BATTLES'] ?? 1);
const firstSeed = Number(process.env['FROM'] ?? 1);

describe.skipIf(!engine)(`ssh${unless}`, () => {
  let environment: SshTestMachines;
  beforeAll(async () => {
    environment = await startMachines(engine as Engine, 3);
  });
  afterAll(() => environment?.[Symbol.asyncDispose]());

  test(
    'after random faults, no process, packet filter rule, mount or file is left on the machines',
    async () => {
      const runtime = sshRuntime(environment.config);
      for (let seed = firstSeed; seed < firstSeed + rounds; seed++) {
        const before = await inventory(environment);
        const testbed = await testbedOn(runtime);
        const injections = await randomFaults(testbed, faults, runtime, seed);
        expect((await inventory(environment)).length).toBeGreaterThan(before.length);
        await testbed[Symbol.asyncDispose]();
        expect({ seed, injections, left: await inventory(environment) }).toEqual({
          seed,
          injections,
          left: before,
        });
      }
    },
    60_000 + 90_000 * rounds,
  );
});
