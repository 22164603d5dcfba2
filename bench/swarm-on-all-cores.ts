/**
 * Measures how long a swarm with default settings takes on a correct system, and compares the wall time with an earlier
 * version: `npm run bench -- swarm-on-all-cores [COMMIT] [SYSTEM...]`. The machine must be idle. Each SYSTEM is a name
 * or a path, and must exist in both versions.
 */
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { checkOut } from '../test/earlier.ts';
import { timeCommand } from './commands.ts';

const root = join(import.meta.dirname, '..');
const [commit = '00e223c5', ...named] = process.argv.slice(2);
const systems = named.length > 0 ? named : ['harness/simulation/programs/testing/store-system.ts'];

using results = mkdtempDisposableSync(join(tmpdir(), 'labrys-bench-'));
const earlier = checkOut(commit);

/**
 * Runs `labrys test`, which must pass. Returns the wall time, the CPU time and the number of tests that the swarm ran.
 */
function measure(checkout: string, system: string, options: string) {
  const words = ['test', system, '--runtime', 'sim', ...options.split(' '), '--results', results.path];
  const began = performance.now();
  const bin = join(checkout, 'harness/cli/bin.js');
  const { status, output, seconds } = timeCommand([process.execPath, bin, ...words], { cwd: checkout });
  if (status !== 0) throw new Error(`${system} did not pass in ${checkout}:\n${output}`);
  const tests = output.match(/^no (violation|verdict) in test/gm)?.length;
  return { wall: (performance.now() - began) / 1000, seconds, tests };
}

try {
  for (const system of systems) {
    const [before, now] = [earlier.folder, root].map((checkout) => {
      // The first run of each version fills its cache of compiled code.
      measure(checkout, system, '--time 1s --seed 1');
      const { wall, seconds, tests } = measure(checkout, system, '--nemesis swarm --seed 2');
      console.log(
        `${system}, ${checkout === root ? 'now' : commit}: ${tests} tests in ${wall.toFixed(1)} s, with ${seconds.toFixed(1)} s of CPU time`,
      );
      return wall;
    }) as [number, number];
    console.log(`  ${(now / before).toFixed(2)} of the wall time`);
  }
} finally {
  earlier.remove();
}
