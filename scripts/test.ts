/**
 * Runs the tests.
 *
 *     npm test                    the quick ones: types, lint, unit tests, real nodes on this machine
 *     npm test -- all             everything, as CI does
 *     npm test -- unit docker     some parts
 *
 * Parts that mostly compute run beside parts that mostly wait for real nodes. The last lines say what was
 * left out, how long the parts and the slowest files took, what failed, and how many tests passed.
 */
import { spawn, spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { outcomeOf, type Outcome } from './outcome.ts';

const root = join(import.meta.dirname, '..');
const reports = mkdtempSync(join(tmpdir(), 'labrys-test-'));
const vitest = [process.execPath, join(root, 'node_modules/vitest/vitest.mjs'), 'run'];
const inNamespaces = [process.execPath, join(root, 'harness/provision/local/inside.ts'), '--'];

interface Part {
  readonly name: string;
  readonly argv: readonly string[];
  /** Only these files, by a part of their path. */
  readonly files?: readonly string[];
  /** It needs no result of its own: its exit status says all. */
  readonly isCheck?: true;
}

const asked = process.argv.slice(2);
const isQuick = asked.length === 0;
const isAll = asked.includes('all');
/** What `npm test` runs: these parts, and of `alone` only the files with these names. */
const quickParts = new Set(['types', 'lint', 'format', 'unused', 'unit', 'alone']);
const quickLocal = ['harness/provision/local/local.'];
/**
 * The property tests use the same cases in each run, so that a failure is due to the change. The quick run uses two thirds
 * of them. `npm run fuzz` draws new ones, and 16 times as many.
 */
const randomCases = {
  FC_SEED: process.env['FC_SEED'] ?? '1',
  FC_RUNS: process.env['FC_RUNS'] ?? (isQuick ? '20' : '30'),
};
const env = { ...process.env, ...randomCases, ...(isQuick && { LABRYS_TESTS: 'quick' }) };

const check = (name: string): Part => ({
  name,
  argv: ['npm', 'run', '--silent', `check:${name}`],
  isCheck: true,
});
const project = (name: string, through: readonly string[] = [], ...flags: readonly string[]): Part => ({
  name,
  argv: [...through, ...vitest, '--project', name, ...flags],
});

/** They are in the list that takes less time without them. */
const checks: readonly Part[] = ['types', 'lint', 'format', 'unused'].map(check);
/** These use all processors, and yield to tests that wait for real nodes. */
const computing: readonly Part[] = [
  // Some files mostly wait, so one more than there are processors, unless tests of the other list run beside them.
  project('unit', [], '--maxWorkers', String(availableParallelism() + (isAll ? 0 : 1))),
  project('browser'),
  ...(isAll ? checks : []),
];
/** A cluster is brought up only for its tests. */
const withCluster = [join(root, 'test/with-cluster.sh')];
/** The exit code of with-cluster.sh if there is no cluster. */
const NO_CLUSTER = 75;
/** Without a cluster, all tests of the part `kubernetes` would be skipped. */
const hasCluster = Boolean(process.env['KUBECONFIG'] || process.env['LABRYS_TEST_CLUSTER']);
const inOwnNamespaces = canEnterNamespaces() ? inNamespaces : [];
/** One after another, because their tests use the machine's network, disks and control groups. */
const waiting: readonly Part[] = [
  // Images take minutes to build, and no test should wait that long.
  { name: 'images', argv: [process.execPath, join(root, 'test/images.ts')], isCheck: true },
  project('local', inOwnNamespaces),
  project('alone', inOwnNamespaces, ...(isQuick ? quickLocal : [])),
  project('e2e'),
  project('docker'),
  project('kubernetes', withCluster, ...(isAll ? ['nemesis/'] : [])),
  ...(isAll ? [] : checks),
];

const names = [...computing, ...waiting].map(({ name }) => name);
const unknown = asked.filter((name) => name !== 'all' && name !== 'check' && !names.includes(name));
if (unknown.length > 0) {
  console.error(`There is no part ${unknown.join(', ')}. There are: all, check, ${names.join(', ')}`);
  process.exit(64);
}

const isAsked = ({ name, isCheck }: Part): boolean =>
  (isAll && (name !== 'kubernetes' || hasCluster)) ||
  (isQuick
    ? quickParts.has(name)
    : asked.includes(name) || (isCheck === true && name !== 'images' && asked.includes('check'))) ||
  (name === 'images' && (asked.includes('docker') || asked.includes('kubernetes')));

interface Finished extends Outcome {
  readonly name: string;
  readonly seconds: number;
}

const began = performance.now();
const finished = (
  await Promise.all([inTurn(computing.filter(isAsked), 10), inTurn(waiting.filter(isAsked), 0)])
).flat();
const repeated = process.env['CI'] ? await repeatFailures() : new Map<string, Finished>();
rmSync(reports, { recursive: true, force: true });
report(finished);

/**
 * On a CI server, runs the files with failures once more, now that nothing else runs. Real nodes on a busy
 * machine can miss a deadline. A file that passes now is reported, but does not fail the whole run.
 */
async function repeatFailures(): Promise<ReadonlyMap<string, Finished>> {
  const again = new Map<string, Finished>();
  for (const { name, failed, failedFiles } of finished) {
    const part = [...computing, ...waiting].find((one) => one.name === name);
    // More files would hardly fail by chance.
    if (part === undefined || failedFiles.length === 0 || failedFiles.length > 5) continue;
    console.log(`\n${name}: ${failed.length} failed. Their files run once more.`);
    const result = await run({ ...part, argv: [...part.argv, ...failedFiles] }, 0);
    // A part that was skipped this time has not passed.
    if (result.passed > 0) again.set(name, result);
  }
  return again;
}

async function inTurn(parts: readonly Part[], niceness: number): Promise<readonly Finished[]> {
  const done: Finished[] = [];
  for (const part of parts) done.push(await run(part, niceness));
  return done;
}

/** Runs one part. Its output appears as it comes, each line after the part's name. */
async function run({ name, argv, isCheck }: Part, niceness: number): Promise<Finished> {
  const since = performance.now();
  const file = join(reports, `${name}.json`);
  const flags = isCheck ? [] : ['--reporter=default', '--reporter=json', `--outputFile.json=${file}`];
  const child = spawn('nice', ['-n', String(niceness), ...argv, ...flags], {
    cwd: root,
    stdio: ['ignore', 'pipe', 'pipe'],
    env,
  });
  const lines: string[] = [];
  for (const output of [child.stdout, child.stderr])
    createInterface({ input: output }).on('line', (line) => {
      lines.push(line);
      if (line.trim() !== '') console.log(`${name.padEnd(8)} ${line}`);
    });
  const status = await new Promise<number | null>((resolve) => child.on('close', resolve));
  const seconds = (performance.now() - since) / 1000;
  if (status === NO_CLUSTER && name === 'kubernetes')
    return { name, seconds, passed: 0, failed: [], failedFiles: [], skipped: lines.slice(-1), files: [] };
  if (!isCheck) return { name, seconds, ...outcomeOf(name, file, status) };
  // Images are no test; a test that needs one fails with the reason.
  const counts = name !== 'images';
  return {
    name,
    seconds,
    passed: counts && status === 0 ? 1 : 0,
    failed: counts && status !== 0 ? [`${name}:\n    ${lines.slice(-40).join('\n    ')}`] : [],
    failedFiles: [],
    skipped: [],
    files: [],
  };
}

function report(parts: readonly Finished[]): void {
  const failed = parts.flatMap((part) => (repeated.get(part.name) ?? part).failed);
  const failedOnce = parts.flatMap((part) =>
    repeated.get(part.name)?.failed.length === 0 ? part.failed : [],
  );
  const skipped = parts.flatMap((part) => part.skipped);
  const passed = parts.reduce((sum, part) => sum + part.passed, 0) + failedOnce.length;
  const slowest = parts
    .flatMap(({ files }) => files)
    .toSorted((a, b) => b.seconds - a.seconds)
    .slice(0, 10);
  const seconds = (s: number): string => `${s.toFixed(0).padStart(5)} s`;

  console.log(`\nTime: ${((performance.now() - began) / 1000).toFixed(0)} s`);
  for (const part of parts.toSorted((a, b) => b.seconds - a.seconds))
    console.log(`${seconds(part.seconds)}  ${part.name}`);
  if (slowest.length > 0) console.log('Slowest files:');
  for (const file of slowest) console.log(`${seconds(file.seconds)}  ${file.path}`);

  if (skipped.length > 0) console.log('\nSkipped:');
  for (const [reason, { length }] of Map.groupBy(skipped, (why) => why))
    console.log(`  ${length} × ${reason}`);
  const left = names.filter((name) => !parts.some((part) => part.name === name) && name !== 'images');
  if (isQuick) left.push('a third of the random cases');
  const needs = hasCluster ? '' : ' `kubernetes` needs a cluster that KUBECONFIG names.';
  if (left.length > 0)
    console.log(`\nLeft out: ${left.join(', ')}. \`npm test -- all\` runs everything.${needs}`);
  if (failedOnce.length > 0)
    console.log(`\nFailed beside other tests, passed when repeated:\n  ${failedOnce.join('\n  ')}`);
  // Once more at the end, which is all that some see of a long log.
  if (failed.length > 0) console.log(`\nFailed:\n  ${failed.join('\n  ')}`);
  console.log(`\n${passed} passed, ${failed.length} failed, ${skipped.length} skipped`);
  process.exitCode = failed.length > 0 || passed === 0 ? 1 : 0;
}

function canEnterNamespaces(): boolean {
  const [node, ...rest] = inNamespaces as [string, ...string[]];
  return (
    existsSync(rest[0] as string) && spawnSync(node, [...rest, 'true'], { stdio: 'ignore' }).status === 0
  );
}
