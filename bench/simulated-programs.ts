/**
 * Measures the commands that simulate unmodified Node programs, from their start to their exit. Each command must end
 * with the expected exit code. The output shows the CPU time of all of a command's processes, and the wall time, which
 * is meaningful only on an idle machine.
 *
 *     npm run bench -- simulated-programs [rows] [--against FOLDER] [--times N]
 *
 * - `rows` selects rows by name: `one-test`, `swarm`, `replicated`, `report`, `shrink` or `nightly`.
 * - `--against` specifies a checkout of another commit, with its dependencies installed. Both versions test the
 *   programs of this checkout, and they take turns so that other load on the machine affects both equally. Each version
 *   plans its own tests, so compare the amounts of work that are printed as well as the times.
 * - `--times` is the number of measurements of which the median is shown. The default is 1.
 */
import { cpSync, globSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import type { Result } from '../harness/record/result.ts';
import type { TrendLine } from '../harness/report/trend/trend.ts';
import { timeCommand } from './commands.ts';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { against: { type: 'string' }, times: { type: 'string', default: '1' } },
});
const root = join(import.meta.dirname, '..');
const checkouts = [root, ...(values.against === undefined ? [] : [resolve(values.against)])];

/** The directories of the programs under test, by the names under which they are copied into each project. */
const PROGRAMS = {
  toykv: 'examples/toykv',
  store: 'harness/simulation/programs/testing',
  replicated: 'bench/quorum-store',
};
const STORE = './store/store-system.ts --runtime sim';
const TOYKV =
  './toykv/system.ts --runtime sim --nodes 3 --clients 20 --rate 100 --time 15s --nemesis partition,kill';

/** The times of one command, in seconds, and its output. */
interface Timed {
  readonly cpu: number;
  readonly wall: number;
  readonly output: string;
}

/** A temporary project, in which one version of Labrys runs the commands of one measurement. */
class Project implements Disposable {
  readonly #folder = mkdtempDisposableSync(join(tmpdir(), 'labrys-bench-'));
  readonly #bin: string;

  constructor(checkout: string) {
    this.#bin = join(checkout, 'harness/cli/bin.js');
    for (const [name, source] of Object.entries(PROGRAMS))
      cpSync(join(root, source), join(this.#folder.path, name), { recursive: true });
  }

  /** Runs `labrys` with the words of `line`, followed by `more`. Throws if the exit code is not among `expected`. */
  run(expected: readonly number[], line: string, ...more: readonly string[]): Timed {
    const began = performance.now();
    const command = [process.execPath, this.#bin, ...line.split(' '), ...more];
    const { status, output, seconds } = timeCommand(command, { cwd: this.#folder.path });
    if (!expected.includes(status ?? -1))
      throw new Error(`${command.join(' ')} exited with ${status}:\n${output}`);
    return { cpu: seconds, wall: (performance.now() - began) / 1000, output };
  }

  /** Returns the path of the first file in the project that matches a glob pattern. */
  find(pattern: string): string {
    const [file] = globSync(pattern, { cwd: this.#folder.path });
    if (file === undefined) throw new Error(`the command has not written ${pattern}`);
    return join(this.#folder.path, file);
  }

  write(name: string, text: string): void {
    writeFileSync(join(this.#folder.path, name), text);
  }

  [Symbol.dispose](): void {
    this.#folder.remove();
  }
}

/** The times of a row, and a description of the amount of work that was done in that time. */
type Measured = Timed & { readonly work: string };

function swarm(project: Project, expected: number, test: string): Measured {
  const timed = project.run([expected], `test ${test} --nemesis swarm`);
  const tests = timed.output.match(/^no (violation|verdict) in test/gm)?.length ?? 0;
  return { ...timed, work: `${tests} tests without a violation` };
}

const ROWS: Readonly<Record<string, (project: Project) => Measured>> = {
  /** A single test of a server with stale reads, including the start of Labrys and the report. */
  'one-test'(project) {
    const timed = project.run([1], `test ${TOYKV} --seed 1`);
    const { metrics } = JSON.parse(readFileSync(project.find('results/*/result.json'), 'utf8')) as Result;
    return { ...timed, work: `${metrics.operations} operations and ${metrics.faults} faults` };
  },
  /** A default swarm of a correct HTTP server with a log file. */
  swarm: (project) => swarm(project, 0, `${STORE} --seed 2`),
  /** A swarm of a correct server with three replicas. */
  replicated: (project) => swarm(project, 0, './replicated/system.ts --runtime sim --time 180s --seed 1'),
  /** A swarm that finds a seeded bug and reports it. */
  report: (project) => swarm(project, 1, `${STORE} --bug snapshot-no-sync --seed 1`),
  /** Shrinking the run of `one-test`. */
  shrink(project) {
    project.run([1], `test ${TOYKV} --seed 1`);
    const timed = project.run([0], 'shrink', dirname(project.find('results/*/plan.json')));
    return { ...timed, work: /^.* → .*$/m.exec(timed.output)?.[0].trim() ?? 'one run' };
  },
  /** A nightly run that tries the test of `one-test` with as many seeds as fit into five minutes. */
  nightly(project) {
    // List the stale reads as a known violation. Otherwise the nightly run would spend its time on shrinking them.
    const known = [{ signature: 'toykv/register', reason: 'stale reads', until: '2999-01-01' }];
    project.write('labrys.config.ts', `export default ${JSON.stringify({ known })};`);
    const timed = project.run([0], 'nightly --budget 5m', TOYKV);
    const lines = readFileSync(project.find('results/trend.jsonl'), 'utf8').trim().split('\n');
    const searched = lines.map((line) => (JSON.parse(line) as TrendLine).searched).findLast(Boolean);
    if (searched === undefined) throw new Error(`the nightly run tried no seeds:\n${timed.output}`);
    const perHour = Math.round((3600 * searched.tests) / timed.cpu);
    return { ...timed, work: `${searched.tests} histories, or ${perHour} per hour of CPU time` };
  },
};

const unknown = positionals.find((name) => !Object.hasOwn(ROWS, name));
if (unknown !== undefined)
  throw new Error(`there is no row ${unknown}; the rows are ${Object.keys(ROWS).join(', ')}`);
const times = Number(values.times);
if (!Number.isInteger(times) || times < 1) throw new Error('--times should be a whole number of at least 1');

// The first run of each version fills its cache of compiled code.
for (const checkout of checkouts) {
  using project = new Project(checkout);
  project.run([0, 2], `test ${STORE} --time 1s --seed 1`);
}
for (const [name, measure] of Object.entries(ROWS)) {
  if (positionals.length > 0 && !positionals.includes(name)) continue;
  const rounds = Array.from({ length: times }, () =>
    checkouts.map((checkout) => {
      using project = new Project(checkout);
      return measure(project);
    }),
  );
  const medians = checkouts.map(
    (_, i) =>
      rounds.map((round) => round[i] as Measured).toSorted((a, b) => a.cpu - b.cpu)[times >> 1] as Measured,
  );
  for (const [i, { cpu, wall, work }] of medians.entries()) {
    const ratio = i === 0 ? '' : ` (${(cpu / (medians[0] as Measured).cpu).toFixed(2)} × this version)`;
    const version = i === 0 ? 'this version' : checkouts[i];
    console.log(
      `${name}, ${version}: ${cpu.toFixed(1)} s of CPU time${ratio} in ${wall.toFixed(1)} s, for ${work}`,
    );
  }
}
