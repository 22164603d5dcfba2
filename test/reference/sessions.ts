/**
 * `npm run docs:sessions -- [--runs N] [--add] [--results FOLDER] [WORD…]` runs the rows of
 * docs/results/session-guarantees.md that contain all of the given keywords, N times each (3 by default). The new
 * runs replace a row's earlier runs, or are added to them with `--add`. The command fails if a guarantee is violated or
 * a run has no verdict. It needs Docker and the products' binaries, and takes about a minute per run.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { execa } from 'execa';
import type { Verdict } from 'knossos-js';
import type { Result } from '../../harness/record/result.ts';
import { recordedRuns, runsFile, sessionsPage, type SessionsRun } from './sessions-page.ts';
import { argumentsOf, type Column, MODELS, type Row, ROWS } from './sessions-rows.ts';

const root = join(import.meta.dirname, '../..');
const { values, positionals: words } = parseArgs({
  allowPositionals: true,
  options: {
    runs: { type: 'string', default: '3' },
    add: { type: 'boolean', default: false },
    results: { type: 'string', default: join(root, 'results') },
  },
});

const wordsOf = ({ system, options, faults }: Row): readonly string[] => [system, ...options, faults];
const selected = ROWS.filter((row) => words.every((word) => wordsOf(row).includes(word)));
if (selected.length === 0 || !/^[1-9]\d*$/.test(values.runs)) {
  const known = [...new Set(ROWS.flatMap(wordsOf))].join(' ');
  console.error(
    `Nothing to run. --runs takes a number from 1, and a row must have all words. They are: ${known}`,
  );
  process.exit(64);
}

for (const row of selected)
  for (let count = 0; count < Number(values.runs); count++) {
    const run = await runOnce(row);
    if (run === undefined) process.exitCode = 1;
    else record(run, { replaces: count === 0 && !values.add });
  }

async function runOnce(row: Row): Promise<SessionsRun | undefined> {
  const test = argumentsOf(row);
  const options = [
    ...test.split(' '),
    '--model',
    MODELS.join(),
    '--keep-data',
    'never',
    '--results',
    values.results,
  ];
  const { stdout } = await execa(
    process.execPath,
    [join(root, 'harness/cli/bin.js'), 'test', ...options, '--json', '--quiet'],
    { reject: false },
  );
  const result = JSON.parse(stdout) as Result;
  console.log(`${wordsOf(row).join(' ')}: ${result.run}: ${result.sentence}`);
  if (result.verdict === 'could-not-run' || result.checks === undefined) return undefined;
  if (hadFailover(result) !== (row.faults === 'failover')) {
    console.log(`  not counted: the primary was ${row.faults === 'lag' ? '' : 'not '}replaced`);
    return undefined;
  }
  const verdicts = Object.fromEntries(
    MODELS.map((model) => [model, verdictOn(model, result)]),
  ) as SessionsRun['verdicts'];
  const wrong = MODELS.filter(
    (model) =>
      verdicts[model] === 'undecided' || (verdicts[model] === 'violated' && row.guaranteed.includes(model)),
  );
  console.log(
    `  ${MODELS.map((model) => `${model} ${verdicts[model]}${wrong.includes(model) ? ' (!)' : ''}`).join(', ')}`,
  );
  if (wrong.length > 0) process.exitCode = 1;
  const seed = Number(/--seed (\d+)/.exec(result.reproduce)?.[1]);
  return { test, seed, version: result.environment['system'] ?? '', operations: result.metrics.ok, verdicts };
}

/**
 * Returns whether the leader changed during a run. We have to check, because on a busy machine an election may happen
 * without a fault, or may not happen in time.
 */
function hadFailover({ run }: Result): boolean {
  const history = readFileSync(join(values.results, run, 'history.jsonl'), 'utf8');
  const leaders = history
    .split('\n')
    .filter((line) => line.includes('"name":"role"'))
    .map((line) => JSON.parse(line) as { nodes: string[]; details: { role: string } })
    .flatMap(({ nodes, details }) => (details.role === 'leader' ? nodes : []));
  return new Set(leaders).size > 1;
}

/**
 * Returns a run's result for one model. The model counts as having held only if the run gathered enough evidence for a
 * pass.
 */
function verdictOn(model: Column, { checks, evidence }: Result): SessionsRun['verdicts'][Column] {
  const withParts = (verdict: Verdict): readonly Verdict[] => [
    verdict,
    ...(verdict.parts ?? []).flatMap(withParts),
  ];
  const valid = checks
    .flatMap(withParts)
    .find(({ checker }) => checker === model.replaceAll('-', ' '))?.valid;
  if (valid === false) return 'violated';
  return valid === true && evidence.every(({ enough }) => enough) ? 'held' : 'undecided';
}

/** Saves a run and regenerates the page. Runs of tests that are no longer in `ROWS` are dropped. */
function record(run: SessionsRun, { replaces }: { readonly replaces: boolean }): void {
  const all = [...recordedRuns().filter(({ test }) => !replaces || test !== run.test), run];
  const runs = ROWS.flatMap((row) => all.filter(({ test }) => test === argumentsOf(row)));
  writeFileSync(runsFile, runs.map((one) => `${JSON.stringify(one)}\n`).join(''));
  writeFileSync(join(root, 'docs/results/session-guarantees.md'), sessionsPage(runs));
}
