/**
 * Measures how many histories of an unmodified Node program the simulation can run and check in an hour of CPU time:
 * `npm run bench -- simulated-programs [MINUTES] [ROUNDS] [CHECKOUT]`. It first runs `labrys nightly` on all CPU cores
 * with a budget of MINUTES. It then runs tests one after another in this process, as `labrys shrink` does. CHECKOUT is
 * a directory with another version of Labrys to measure.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import type * as preparing from '../harness/plan/prepare.ts';
import { loadEngine } from './engine.ts';
import { readNight, timeCommand } from './commands.ts';

const CONDITION = '--conditions=@labrys/source';

// Restart Node with the export condition `@labrys/source`. The checkers are imported by package name, and that
// condition makes the name resolve to their source files.
if (!process.execArgv.includes(CONDITION))
  process.execve?.(process.execPath, [process.execPath, CONDITION, ...process.argv.slice(1)], process.env);

const HISTORIES = 5;
const SECONDS = 15;
const [minutes = '5', rounds = '4', checkout = join(import.meta.dirname, '..')] = process.argv.slice(2);
const load = (file: string): Promise<unknown> => import(pathToFileURL(resolve(checkout, file)).href);
const { prepare } = (await load('harness/plan/prepare.ts')) as typeof preparing;
const { threads } = await loadEngine(checkout);

const system = resolve(checkout, 'examples/toykv/system.ts');
const options = {
  runtime: 'sim',
  nodes: 3,
  clients: 20,
  rate: 100,
  nemesis: 'partition,kill',
  time: `${SECONDS}s`,
} as const;
/** The fault schedule is hard-coded, because each version of Labrys would otherwise plan different faults. */
const faults = Array.from({ length: Math.floor(SECONDS / 2) }, (_, number) => ({
  number,
  ...(number % 2 === 0 ? { fault: 'partition', variant: 'halves' } : { fault: 'kill', variant: 'minority' }),
  atMs: 500 + 2000 * number,
  durationMs: 1000,
}));

function night(): void {
  const folder = mkdtempSync(join(tmpdir(), 'labrys-bench-'));
  try {
    // Without `fixedLeader`, later versions would kill the primary at the end and wait for a successor, while earlier
    // versions would not.
    const fixed = `import toykv from ${JSON.stringify(system)}; export default { ...toykv, fixedLeader: true };`;
    writeFileSync(join(folder, 'toykv.mjs'), fixed);
    // List toykv's stale reads as a known violation. Otherwise the nightly run would spend its time rerunning and
    // shrinking the failing test.
    const known = [{ signature: 'toykv/register', reason: 'stale reads', until: '2999-01-01' }];
    writeFileSync(join(folder, 'labrys.config.ts'), `export default ${JSON.stringify({ known })};`);
    const test = ['./toykv.mjs', ...Object.entries(options).map(([name, value]) => `--${name} ${value}`)];
    const command = [process.execPath, resolve(checkout, 'harness/cli/bin.js'), 'nightly', test.join(' ')];
    const timed = timeCommand([...command, '--budget', `${minutes}m`], { cwd: folder });
    const { runs, tests, violations, seconds } = readNight(folder);
    if (violations < tests)
      throw new Error(`only ${violations} of ${tests} tests show the stale reads of toykv`);
    if (runs.some(({ replays }) => replays))
      throw new Error('the nightly run did not treat the violations as known');
    report(
      `a nightly run of ${tests} tests, with ${(seconds / tests).toFixed(1)} s of load each`,
      timed.seconds / tests,
    );
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

const report = (what: string, seconds: number): void =>
  console.log(
    `${what}: ${seconds.toFixed(2)} s of CPU time per history, ${Math.round(3600 / seconds)} per hour`,
  );

async function measure(firstSeed: number, count: number): Promise<void> {
  const start = process.cpuUsage();
  let operations = 0;
  for (let seed = firstSeed; seed < firstSeed + count; seed++) {
    const prepared = await prepare(system, { ...options, time: SECONDS * 1000, seed });
    const { history, result } = await threads.tryTest({ ...prepared, plan: { ...prepared.plan, faults } });
    if (result.verdict !== 'violation')
      throw new Error(`seed ${seed} does not show the stale reads of toykv`);
    operations += history.callTime.length;
  }
  const { user, system: kernel } = process.cpuUsage(start);
  report(
    `seeds ${firstSeed} to ${firstSeed + count - 1}, with ${Math.round(operations / count)} operations and ${faults.length} faults each`,
    (user + kernel) / 1e6 / count,
  );
}

if (Number(minutes) > 0) night();
// The first round includes the time that V8 needs to optimize the code.
for (let round = 0; round < Number(rounds); round++) await measure(1 + round * HISTORIES, HISTORIES);
// Exit explicitly, because another version of Labrys may leave threads running.
process.exit();
