/**
 * Compares the tests that the current swarm generates with those of an earlier version: `npm run bench -- swarm-breadth
 * [SERVER] [SECONDS] [COMMIT] [OPTION...]`. SERVER is a directory in bench/, by default `quorum-store`. For each of
 * its seeded bugs, the benchmark measures whether the tests find the bug within SECONDS of CPU time.
 *
 * The options are passed to `labrys test`, as in `--seed 2`. All tests run on the current version and in reused
 * threads, so only the choice of tests differs.
 */
import { execFileSync } from 'node:child_process';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import type { System } from '../harness/system.ts';
import { parseTest } from '../harness/plan/command-line.ts';
import { prepare } from '../harness/plan/prepare.ts';
import { runTest } from '../harness/run/run-test.ts';
import { withReusedThreads } from '../harness/run/thread-policy.ts';
import { argumentsOf } from '../harness/support/shell-words.ts';
import { checkOut } from '../test/earlier.ts';

const [server = 'quorum-store', seconds = '180', commit = '00e223c5', ...more] = process.argv.slice(2);
const root = join(import.meta.dirname, '..');
const SYSTEM = `./bench/${server}/system.ts`;
const { default: store } = (await import(join(root, SYSTEM))) as { default: System };

/** Generates a swarm with the given checkout of Labrys, and returns the command lines of the swarm's first tests. */
function commandsOf(checkout: string): readonly string[] {
  const { options } = parseTest([SYSTEM, '--runtime', 'sim', '--nemesis', 'swarm', '--seed', '1', ...more]);
  const script = `
    const { divideSwarm } = await import('./harness/plan/swarm/divide.ts').catch(() =>
      import('./harness/plan/divide-swarm.ts'),
    );
    const { prepare } = await import('./harness/plan/prepare.ts');
    for (const options of divideSwarm(${JSON.stringify(options)}).slice(0, ${Number(seconds)}))
      console.log((await prepare('${SYSTEM}', options)).plan.reproduce);`;
  const words = ['--conditions=@labrys/source', '--input-type=module', '--eval', script];
  return execFileSync(process.execPath, words, { cwd: checkout, encoding: 'utf8' }).trim().split('\n');
}

/**
 * Runs tests until one finds a violation or the time is up. Returns which test found the violation, and how many
 * seconds of CPU time the search took.
 */
async function search(commands: readonly string[], bug?: string, maxSeconds = Infinity) {
  const before = process.cpuUsage();
  for (const [index, command] of commands.entries()) {
    const { options } = parseTest(argumentsOf(command).slice(3));
    const prepared = await prepare(join(root, SYSTEM), { ...options, bug });
    const { result } = await runTest(prepared, { needsMap: false, environment: withReusedThreads(prepared) });
    const { user, system } = process.cpuUsage(before);
    const spent = (user + system) / 1e6;
    if (spent > maxSeconds) break;
    if (result.verdict === 'violation') return { test: index + 1, spent };
  }
  return undefined;
}

const earlier = checkOut(commit);
const swarms = new Map<string, readonly string[]>();
try {
  cpSync(join(root, 'bench', server), join(earlier.folder, 'bench', server), { recursive: true });
  swarms.set(commit, commandsOf(earlier.folder)).set('now', commandsOf(root));
} finally {
  earlier.remove();
}

// Warm up the JIT compiler, whose time would otherwise be charged to the first bug.
for (const commands of swarms.values()) await search(commands.slice(0, 1));
const bugs = Object.keys(store.bugs ?? {});
/** For each version, the numbers of the tests that found a bug. */
const finders = new Map([...swarms.keys()].map((version) => [version, [] as number[]]));
for (const bug of bugs)
  for (const [version, commands] of swarms) {
    const found = await search(commands, bug, Number(seconds));
    if (found) finders.get(version)?.push(found.test);
    console.log(
      `${bug}, ${version}: ${found ? `test ${found.test}, after ${found.spent.toFixed(1)} s` : 'not found'}`,
    );
  }
for (const [version, commands] of swarms) {
  const tests = finders.get(version) ?? [];
  // A violation counts as finding a bug only if the same test passes without the bug.
  if (await search(commands.filter((_, index) => tests.includes(index + 1))))
    throw new Error(`the tests of ${version} accuse the correct server`);
  console.log(`${version}: ${tests.length} of ${bugs.length} bugs`);
}
