/**
 * Measures, on three idle nodes, how long it takes to inject and confirm each fault, and how long to heal it and
 * confirm the heal. It runs on `local`, or on `docker` with `node bench/faults.ts docker`. `--write` updates the data
 * behind docs/results/fault-costs.md.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { findTestEnvironment } from '../harness/provision/docker/testing/test-environment.ts';
import { enterNamespace } from '../harness/provision/local/enter-namespace.ts';
import { faultContexts } from '../nemesis/testing/fault-context.ts';
import { availableDockerRuntime, availableLocalRuntime } from '../nemesis/testing/available-runtimes.ts';
import { testbedOn } from '../nemesis/testing/runtime-testbed.ts';
import { realNodeFaults } from '../nemesis/testing/real-node-faults.ts';

const rounds = 5;
const [name = 'local'] = process.argv.slice(2).filter((word) => !word.startsWith('--'));
if (name === 'local') enterNamespace();
const { runtime } =
  name === 'local'
    ? await availableLocalRuntime()
    : await availableDockerRuntime((await findTestEnvironment()).engine);
const world = await testbedOn(runtime, { image: 'debian:bookworm-slim', command: ['sleep', '100000'] });

const costs: Record<string, readonly [number, number]> = {};
try {
  for (const { fault, variants = fault.variants } of realNodeFaults) {
    if (!fault.needs.every((need) => runtime.capabilities.has(need))) continue;
    const variant = variants.includes('one') ? 'one' : (variants[0] as string);
    const [faults, heals]: [number[], number[]] = [[], []];
    for (let round = 0; round < rounds; round++) {
      const field = faultContexts(world).context(round);
      let began = performance.now();
      const injection = await fault.inject(field, variant);
      faults.push(performance.now() - began);
      if (injection.evidence.outcome === 'skipped') break;
      if (injection.evidence.outcome !== 'confirmed')
        throw new Error(`${fault.name}: ${injection.evidence.reason}`);
      began = performance.now();
      await injection.heal();
      heals.push(performance.now() - began);
    }
    // Omit faults that were skipped. For example, `disk-error` has no effect on idle nodes, which do not use their
    // disks.
    if (heals.length < rounds) continue;
    costs[fault.name] = [median(faults), median(heals)];
    console.log(`${fault.name}: ${median(faults)} ms until confirmed, ${median(heals)} ms until healed`);
  }
} finally {
  await world[Symbol.asyncDispose]();
}

if (process.argv.includes('--write')) {
  const file = new URL('../docs/results/fault-costs.json', import.meta.url);
  const before = JSON.parse(readFileSync(file, 'utf8')) as object;
  writeFileSync(file, `${JSON.stringify({ ...before, [name]: costs }, undefined, 2)}\n`);
}

function median(times: readonly number[]): number {
  return Math.round(times.toSorted((a, b) => a - b)[times.length >> 1] as number);
}
