import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { globSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { unlessInside } from '../harness/provision/local/testing/test-environment.ts';
import { localMaintenance } from '../harness/provision/local/maintenance.ts';
import { namespaceCommand } from '../harness/provision/local/namespace.ts';
import { availableLocalRuntime } from './testing/available-runtimes.ts';
import { machineState } from './testing/machine-state.ts';
import { randomFaults } from './testing/random-faults.ts';
import { testbedOn } from './testing/runtime-testbed.ts';
import { realNodeFaults } from './testing/real-node-faults.ts';

const { runtime, unavailable } = await availableLocalRuntime();
const faults = realNodeFaults.map(({ fault }) => fault);
/**
 * The number of rounds of random faults. The environment variables BATTLES and FROM set this number and the first seed,
 * as in `BATTLES=50 FROM=100`.
 */
const rounds = Number(process.env['BATTLES'] ?? 3);
const firstSeed = Number(process.env['FROM'] ?? 1);

test.skipIf(!unlessInside.here)(
  `after random faults, the machine is in the same state as before${unlessInside.reason}`,
  async () => {
    for (let seed = firstSeed; seed < firstSeed + rounds; seed++) {
      const before = machineState();
      const testbed = await testbedOn(runtime);
      const injections = await randomFaults(testbed, faults, runtime, seed);
      // Check that the comparison can detect leftovers.
      expect(machineState().filter((line) => !before.includes(line)).length).toBeGreaterThan(10);
      await testbed[Symbol.asyncDispose]();
      const changes = (): object => ({
        seed,
        injections,
        added: machineState().filter((line) => !before.includes(line)),
        removed: before.filter((line) => !machineState().includes(line)),
      });
      // Processes may take a moment to exit.
      await expect.poll(changes, { timeout: 5000 }).toEqual({ seed, injections, added: [], removed: [] });
    }
  },
  60_000 + 20_000 * rounds,
);

const unlessDisks =
  unlessInside.reason || (unavailable.disk === undefined ? '' : ` (skipped: ${unavailable.disk})`);

test.skipIf(unlessDisks !== '')(
  `if the harness is killed during clock, link and disk faults, all of their effects end${unlessDisks}`,
  async () => {
    const scratch = mkdtempSync(join(tmpdir(), 'labrys-killed-'));
    const before = machineState();
    const fixture = new URL('testing/killed-harness.ts', import.meta.url).pathname;
    const harness = spawn(
      (namespaceCommand() as [string, ...string[]])[0],
      [...namespaceCommand().slice(1), process.execPath, ...process.execArgv, fixture, 'local', scratch],
      {
        stdio: ['ignore', 'pipe', 'inherit'],
        env: { ...process.env, TMPDIR: scratch },
      },
    );
    const [output] = (await Promise.race([once(harness.stdout, 'data'), once(harness, 'exit')])) as [Buffer];
    expect(output.toString()).toBe('all faults are active\n');
    const wallOffset = Date.now() - performance.now();
    harness.kill('SIGKILL');
    await once(harness, 'exit');
    await expect
      .poll(() => machineState().filter((line) => !before.includes(line)), { timeout: 5000 })
      .toEqual([]);
    // Only the nodes' data directories remain. Each contains a `claim.json` file, through which Labrys finds it.
    vi.stubEnv('TMPDIR', scratch);
    const leftovers = () => localMaintenance.leftovers();
    // We poll, because the last thread of the killed harness may still be closing files.
    await expect
      .poll(
        async () =>
          new Set((await leftovers()).map(({ what, inUse }) => `${what.split(' ', 1)[0]} ${inUse}`)),
      )
      .toEqual(new Set(['folders false', ...(unavailable.group === undefined ? ['control false'] : [])]));
    for (const leftover of await leftovers()) await leftover.remove();
    expect(await leftovers()).toEqual([]);
    expect(globSync('**/{disk,below,data,claim.json}', { cwd: scratch })).toEqual([]);
    vi.unstubAllEnvs();
    rmSync(scratch, { recursive: true, force: true });
    // The machine's own clock was not affected.
    expect(Math.abs(Date.now() - performance.now() - wallOffset)).toBeLessThan(1000);
  },
);
