/**
 * `npm run false-alarms [-- [COUNT] [PROTOCOL…]]`
 *
 * Measures how often the default swarm of a correct protocol does not pass on the simulation. The protocols take turns,
 * and every swarm has a random seed. The exit code is 1 if the rate is too high, and 64 if an argument is invalid.
 */
import { randomInt } from 'node:crypto';
import { globSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Test } from '../../harness/plan/command-line.ts';
import { isTooMany, runSwarms, SWARMS_PER_ALARM } from './swarms.ts';

const all = globSync('*/system.ts', { cwd: join(import.meta.dirname, '../../docker/protocols') })
  .map(dirname)
  .toSorted();
const words = process.argv.slice(2);
const count = /^[1-9]\d*$/.test(words[0] ?? '') ? Number(words.shift()) : SWARMS_PER_ALARM;
const unknown = words.find((word) => !all.includes(word));
if (unknown !== undefined) {
  console.error(`${unknown} is not a protocol. Give a number of swarms, and then any of ${all.join(', ')}.`);
  process.exit(64);
}
const protocols = words.length > 0 ? words : all;
const first = randomInt(protocols.length);
const swarms = Array.from({ length: count }, (_, i): Test => ({
  system: protocols[(first + i) % protocols.length] as string,
  options: { runtime: 'sim', nemesis: 'swarm', seed: randomInt(1, 10_000_000) },
}));

let ended = 0;
const alarms: string[] = [];
await runSwarms(swarms, ({ system, options }, alarm) => {
  if (alarm !== undefined) alarms.push(`${system}, seed ${options.seed}: ${alarm}`);
  console.log(`${++ended} of ${count}: ${system}, seed ${options.seed}: ${alarm ?? 'pass'}`);
});
// Repeat the alarms, because they are easy to miss among the passes.
for (const alarm of alarms) console.log(`\n✗ ${alarm}`);
console.log(`${alarms.length} of ${count} swarms did not pass. The limit is 1 in ${SWARMS_PER_ALARM}.`);
process.exitCode = isTooMany(alarms.length, count) ? 1 : 0;
