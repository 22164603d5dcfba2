/**
 * `npm run docs:bugs -- ID [--seeds 1,2,3] [--only affected|fixed] [--results DIR]` measures one bug of
 * docs/results/published-bugs.json, and regenerates the page. A new run replaces an earlier run of the same version and
 * seed. A run is recorded for every bug that has the same command. After changing the arguments of a bug, delete its
 * runs. The command fails if a fixed version does not pass.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { execa } from 'execa';
import type { Result } from '../../harness/record/result.ts';
import { argumentsOf } from '../../harness/support/shell-words.ts';
import {
  anomaliesIn,
  dataFile,
  outcomeOf,
  type PublishedBug,
  publishedBugs,
  type Run,
  runOf,
  testOf,
  versionsOf,
  writeConfigFor,
} from './published-bugs-data.ts';
import { publishedBugsPage } from './published-bugs-page.ts';

const root = join(import.meta.dirname, '../..');
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    seeds: { type: 'string', default: '1,2,3' },
    only: { type: 'string' },
    results: { type: 'string', default: join(root, 'results') },
  },
});

const selected = publishedBugs().find(({ id }) => id === positionals[0]);
const sides = (['affected', 'fixed'] as const).filter((side) => side === (values.only ?? side));
if (selected === undefined || sides.length === 0 || !/^\d+(,\d+)*$/.test(values.seeds)) {
  const ids = publishedBugs().map(({ id }) => id);
  console.error(
    `Usage: npm run docs:bugs -- ID [--seeds 1,2,3] [--only affected|fixed]\nThe IDs are: ${ids.join(', ')}`,
  );
  process.exit(64);
}

for (const side of sides) {
  const version = selected[side];
  if (version === undefined) continue;
  for (const seed of values.seeds.split(',').map(Number)) {
    const { result, seconds } = await measure(selected, version, seed);
    if (side === 'fixed' && result.verdict !== 'pass') process.exitCode = 1;
    record(testOf(selected, version), result, { version, seed, seconds });
  }
}

async function measure(
  bug: PublishedBug,
  version: string,
  seed: number,
): Promise<{ result: Result; seconds: number }> {
  const [, ...ofTest] = argumentsOf(testOf(bug, version));
  const config = await writeConfigFor(bug, values.results);
  const options = [
    withoutKnownProblems(bug.system),
    ...ofTest,
    '--seed',
    String(seed),
    '--results',
    values.results,
  ];
  options.push('--config', config);
  const { stdout, stderr, durationMs } = await execa(
    process.execPath,
    [join(root, 'harness/cli/bin.js'), 'test', ...options, '--keep-data', 'never', '--json', '--quiet'],
    { reject: false },
  );
  const result = JSON.parse(stdout) as Result;
  if (result.run === undefined) throw new Error(`the test did not start: ${stdout}${stderr}`);
  const seconds = Math.round(durationMs / 1000);
  console.log(`${version}, seed ${seed}: ${outcomeOf(bug, result)} after ${seconds} s (${result.run})`);
  console.log(`  ${result.sentence}`);
  if (result.verdict === 'violation') console.log(`  anomalies: ${anomaliesIn(result).join(', ')}`);
  return { result, seconds };
}

/**
 * Writes a copy of an included system that declares no known problems, and returns its path. A swarm would otherwise go on
 * after finding the bug that is being measured.
 */
function withoutKnownProblems(system: string): string {
  const path = join(values.results, `${system}.mts`);
  const original = JSON.stringify(join(root, 'docker/products', system, 'system.ts'));
  writeFileSync(path, `import system from ${original};\nexport default { ...system, known: [] };\n`);
  return path;
}

/**
 * Adds a run to every bug that is measured with the command `test`. The file is read again first, because it may have
 * been edited during the run.
 */
function record(test: string, result: Result, run: Pick<Run, 'version' | 'seed' | 'seconds'>): void {
  const isOther = ({ version, seed }: Run): boolean => version !== run.version || seed !== run.seed;
  const bugs = publishedBugs().map((bug) =>
    versionsOf(bug).some((version) => testOf(bug, version) === test)
      ? { ...bug, runs: [...bug.runs.filter(isOther), runOf(bug, result, run)] }
      : bug,
  );
  writeFileSync(dataFile, `${JSON.stringify(bugs, undefined, 2)}\n`);
  writeFileSync(join(root, 'docs/results/published-bugs.md'), publishedBugsPage(bugs));
}
