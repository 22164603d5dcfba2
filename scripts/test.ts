/**
 * Runs the tests.
 *
 *     npm test                      one run on real nodes and the unit tests
 *     npm test -- all               all parts, as CI does
 *     npm test -- all exhaustive    all parts, including the long tests that have the tag `exhaustive`
 *     npm test -- unit docker       some parts
 *
 * The parts run one after another, so that CPU-intensive tests do not make real nodes miss their deadlines. Only
 * `simulated` runs beside the others, with a low priority, and so uses the time in which they wait. Nothing is retried,
 * so a test that fails once fails the whole run. The summary at the end shows what was skipped, how long each
 * part and the slowest files took, what failed, and how many tests passed.
 */
import { spawn, spawnSync } from 'node:child_process';
import { chmodSync, mkdtempDisposableSync, readdirSync, writeFileSync } from 'node:fs';
import { setPriority, tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { outcomeOf, type Outcome } from './outcome.ts';

interface Part {
  readonly name: string;
  readonly argv: readonly string[];
  /**
   * Determines how this part of the test suite is counted in the summary. With `vitest`, each of its tests is counted.
   * With `check`, it counts as one test, which passes or fails by its exit status. With `preparation`, it is not
   * counted.
   */
  readonly kind: 'vitest' | 'check' | 'preparation';
  /** True if the part does not depend on real time, so that the later parts need not wait for it. */
  readonly isBackground?: true;
}

interface Finished extends Outcome {
  readonly name: string;
  readonly seconds: number;
}

/** With this niceness, a part still gets about a twentieth of a busy core, so its own timeouts do not expire. */
const BACKGROUND_NICENESS = 13;

const root = join(import.meta.dirname, '..');
const vitest = [process.execPath, join(root, 'node_modules/vitest/vitest.mjs'), 'run'];
const inside = [join(root, 'harness/provision/local/inside.ts'), '--'];
const canEnter = spawnSync(process.execPath, [...inside, 'true'], { stdio: 'ignore' }).status === 0;
const inNamespaces = canEnter ? [process.execPath, ...inside] : [];
/** Without a Kubernetes cluster, all tests in the `kubernetes` part would be skipped. */
const hasCluster = Boolean(process.env['KUBECONFIG'] || process.env['LABRYS_TEST_CLUSTER']);
const isExhaustive = process.argv.includes('exhaustive');
const given = process.argv.slice(2).filter((word) => word !== 'exhaustive');
const asked = given.length > 0 ? given : ['smoke', 'unit'];
/** The percentage of their usual cases that the property tests try, if they observe `FC_RUNS`. */
const percentOfCases = given.length > 0 || isExhaustive ? '30' : '10';
const isAll = asked.includes('all');

const check = (name: string): Part => ({
  name,
  argv: ['npm', 'run', '--silent', `check:${name}`],
  kind: 'check',
});
const project = (name: string, through: readonly string[] = [], ...more: readonly string[]): Part => ({
  name,
  argv: [
    ...through,
    ...vitest,
    '--project',
    name,
    ...(isExhaustive ? [] : ['--tags-filter=!exhaustive']),
    ...more,
  ],
  kind: 'vitest',
});

const parts: readonly Part[] = [
  ...['types', 'lint', 'format', 'unused'].map(check),
  project('unit'),
  { ...project('simulated'), isBackground: true },
  project('slow'),
  project('smoke'),
  project('browser'),
  project('local', inNamespaces),
  project('alone', inNamespaces),
  project('e2e'),
  // Build the images in advance, because that takes minutes and no test should wait that long. A test whose image is
  // missing fails with an explanation.
  { name: 'images', argv: [process.execPath, join(root, 'test/images.ts')], kind: 'preparation' },
  project('docker'),
  project('vm'),
  // A Kubernetes cluster is started only for the tests that need it.
  project('kubernetes', [join(root, 'test/with-cluster.sh')], ...(isAll ? ['nemesis/'] : [])),
];

const names = parts.filter(({ kind }) => kind !== 'preparation').map(({ name }) => name);
const unknown = asked.filter((name) => !['all', 'check', ...names].includes(name));
if (unknown.length > 0) {
  console.error(`There is no part ${unknown.join(', ')}. The parts are: all, check, ${names.join(', ')}`);
  process.exit(64);
}

function isAsked({ name, kind }: Part): boolean {
  if (asked.includes(name)) return true;
  if (isAll) return name !== 'kubernetes' || hasCluster;
  if (kind === 'preparation') return asked.includes('docker') || asked.includes('kubernetes');
  return kind === 'check' && asked.includes('check');
}

// On an interrupt, stop the running part of the test suite before exiting, so that its temporary directory can be
// removed.
const interrupted = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => interrupted.abort());

const started: Promise<Finished>[] = [];
for (const part of parts.filter(isAsked)) {
  if (interrupted.signal.aborted) break;
  started.push(run(part));
  if (!part.isBackground) await started.at(-1);
}
const finished = await Promise.all(started);
report();

/**
 * Runs one part of the test suite with its own temporary directory. The part fails if Labrys or a test leaves files
 * behind there.
 */
async function run(part: Part): Promise<Finished> {
  const { name, argv, kind } = part;
  // The directory's name is short because Unix sockets are created in it. It is world-writable because nodes may run as
  // other users.
  using folder = mkdtempDisposableSync(join(tmpdir(), 'labrys-'));
  chmodSync(folder.path, 0o1777);
  const file = join(folder.path, 'report.json');
  const flags =
    kind === 'vitest' ? ['--reporter=default', '--reporter=json', `--outputFile.json=${file}`] : [];
  const since = performance.now();
  const { status, lines } = await execute(part, [...argv, ...flags], folder.path);
  const seconds = (performance.now() - since) / 1000;
  const outcome: Outcome =
    kind === 'vitest'
      ? outcomeOf(name, file, status)
      : {
          passed: kind === 'check' && status === 0 ? 1 : 0,
          failed:
            kind === 'check' && status !== 0 ? [`${name}:\n    ${lines.slice(-40).join('\n    ')}`] : [],
          skipped: [],
          files: [],
        };
  // Only files whose names start with `labrys` or `knossos` count as leaks. Other files belong to Node, Vitest and the
  // browsers, and are removed without being reported.
  const left = readdirSync(folder.path).filter((entry) => /^(labrys|knossos)/.test(entry));
  const leaks = left.length > 0 ? [`${name}: left in the temporary directory: ${left.join(', ')}`] : [];
  return { name, seconds, ...outcome, failed: [...outcome.failed, ...leaks] };
}

/**
 * Runs one part of the test suite, such as `unit`, and prints its output as it arrives. Each line is prefixed with
 * `name`.
 */
async function execute(
  { name, isBackground }: Part,
  [program = '', ...args]: readonly string[],
  temporaryFolder: string,
): Promise<{ status: number | null; lines: readonly string[] }> {
  const child = spawn(program, args, {
    cwd: root,
    stdio: ['ignore', 'pipe', 'pipe'],
    // The property tests use the same cases in every run, so that a failure can be attributed to the change being
    // tested. `npm run fuzz` generates new cases.
    env: { FC_SEED: '1', FC_RUNS: percentOfCases, ...process.env, TMPDIR: temporaryFolder },
    signal: interrupted.signal,
    detached: isBackground,
  });
  if (isBackground && child.pid !== undefined) lowerPriority(child.pid);
  const lines: string[] = [];
  const print = (line: string): void => {
    lines.push(line);
    if (line.trim() !== '') console.log(`${name.padEnd(8)} ${line}`);
  };
  child.on('error', ({ message }) => print(message));
  for (const input of [child.stdout, child.stderr]) createInterface({ input }).on('line', print);
  return { status: await new Promise((resolve) => child.on('close', resolve)), lines };
}

/**
 * Lowers the priority of a process that leads its own session, and of the processes that it starts. Linux may divide the
 * CPU among sessions before it looks at their processes, so the session's priority is lowered too (see sched(7)).
 */
function lowerPriority(pid: number): void {
  setPriority(pid, BACKGROUND_NICENESS);
  try {
    writeFileSync(`/proc/${pid}/autogroup`, String(BACKGROUND_NICENESS));
  } catch {
    // This system does not schedule by session.
  }
}

function report(): void {
  const failed = finished.flatMap((part) => part.failed);
  const skipped = finished.flatMap((part) => part.skipped);
  const passed = finished.reduce((sum, part) => sum + part.passed, 0);
  const slowest = finished
    .flatMap(({ files }) => files)
    .toSorted((a, b) => b.seconds - a.seconds)
    .slice(0, 10);
  const seconds = (s: number): string => `${s.toFixed(0).padStart(5)} s`;

  console.log(`\nTime: ${(performance.now() / 1000).toFixed(0)} s`);
  for (const part of finished.toSorted((a, b) => b.seconds - a.seconds))
    console.log(`${seconds(part.seconds)}  ${part.name}`);
  if (slowest.length > 0) console.log('Slowest files:');
  for (const file of slowest) console.log(`${seconds(file.seconds)}  ${file.path}`);

  if (skipped.length > 0) console.log('\nSkipped:');
  for (const [reason, { length }] of Map.groupBy(skipped, (why) => why))
    console.log(`  ${length} × ${reason}`);
  const left = names.filter((name) => !finished.some((part) => part.name === name));
  if (left.length > 0) console.log(`\nLeft out: ${left.join(', ')}.`);
  if (left.length > 0 && !isAll) console.log('`npm test -- all` runs all parts.');
  if (left.includes('kubernetes') && !hasCluster)
    console.log('`kubernetes` needs a cluster: neither KUBECONFIG nor LABRYS_TEST_CLUSTER is set.');
  // Print the failures again at the end, because some readers see only the end of a long log.
  if (failed.length > 0) console.log(`\nFailed:\n  ${failed.join('\n  ')}`);
  console.log(`\n${passed} passed, ${failed.length} failed, ${skipped.length} skipped`);
  process.exitCode = failed.length > 0 || passed === 0 || interrupted.signal.aborted ? 1 : 0;
}
