/**
 * `npm run calibrate [-- --seed n] [--runs n] [--only name,…] [--runtime sim|local|docker] [--products]`
 *
 * Tests Labrys itself. It runs every protocol with each of its seeded bugs and known flaws, and also without any bug,
 * and prints the results.
 *
 * - `--only raft,zab` selects protocols, `--only raft:stale-read` selects one reproduction, and `--only raft:correct`
 *   selects the trials that the correct protocol must pass.
 * - `--products` runs the real products instead, both with each setting that is weak by design and with the strong
 *   settings.
 * - Without `--runtime`, protocols are simulated, products run on `local`, and their rows in
 *   docs/results/seeded-bugs.md are replaced.
 *
 * The exit code is 1 if a bug was never found, or if a violation was reported for a correct system.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { selectFrom, bugCatalogs, pageFile } from './bug-catalogs.ts';
import { seededBugsPage } from './page.ts';
import { runTrials, type TrialResult } from './trials.ts';

const { values } = parseArgs({
  options: {
    seed: { type: 'string', default: '1' },
    runs: { type: 'string', default: '5' },
    only: { type: 'string' },
    runtime: { type: 'string' },
    products: { type: 'boolean', default: false },
  },
});
const parseInteger = (flag: string, text: string): number => {
  if (!/^\d+$/.test(text)) throw new Error(`--${flag} ${JSON.stringify(text)}: should be an integer`);
  return Number(text);
};
const { products, runtime = products ? 'local' : 'sim' } = values;
const requested = {
  seed: parseInteger('seed', values.seed),
  runs: parseInteger('runs', values.runs),
  runtime,
};

const only = values.only?.split(',');
const all = await bugCatalogs();
const catalogs = all
  .filter(({ isProduct }) => isProduct === products)
  .flatMap((catalog) => selectFrom(catalog, only) ?? []);
if (catalogs.length === 0)
  throw new Error(
    `--only ${values.only}: no ${products ? 'product' : 'protocol'} of that name has a bug catalog`,
  );

let [count, unexpected] = [0, 0];
for (const found of catalogs) {
  const results: TrialResult[] = [];
  for await (const one of runTrials(found, requested)) {
    results.push(one);
    const { protocol, what, found: times, runs, medianSeconds, kinds } = one;
    const took = medianSeconds === undefined ? '' : `${medianSeconds.toFixed(1)} s`;
    process.stdout.write(
      `${one.asExpected ? '✓' : '✗'} ${protocol.padEnd(20)} ${what.padEnd(28)} ${`${times} of ${runs}`.padEnd(8)} ${took.padEnd(8)} ${kinds.join(', ')}\n`,
    );
  }
  count += results.length;
  unexpected += results.filter(({ asExpected }) => !asExpected).length;
  // Testing real products takes a long time, so the results are saved after each system.
  if (values.runtime === undefined)
    writeFileSync(pageFile, seededBugsPage(all, results, readFileSync(pageFile, 'utf8')));
}
process.stdout.write(`${count - unexpected} of ${count} as expected\n`);
process.exitCode = unexpected > 0 ? 1 : 0;
