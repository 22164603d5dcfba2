/**
 * `node test/reference/partial-failures.ts [SYSTEM…] [FAILURE…]` measures the cells of
 * docs/results/partial-failures.md, which takes up to two minutes for each. It needs Docker, `consul`, `etcd` and
 * `mongod`. Run `npm run docs` afterward.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import type { AnnotationNamed } from '../../harness/record/annotations.ts';
import type { Result } from '../../harness/record/result.ts';
import { FAILURES, failureRuns, failureRunsFile, SYSTEMS, type FailureRun } from './partial-failures-page.ts';

const root = join(import.meta.dirname, '../..');

function selected(all: object): readonly string[] {
  const named = Object.keys(all).filter((name) => process.argv.includes(name));
  return named.length > 0 ? named : Object.keys(all);
}

for (const system of selected(SYSTEMS))
  for (const failure of selected(FAILURES)) {
    const run = await measure(system, failure);
    if (run === undefined) process.exitCode = 1;
    const others = failureRuns().filter((one) => one.system !== system || one.failure !== failure);
    writeFileSync(
      failureRunsFile,
      [...others, run ?? []]
        .flat()
        .map((one) => `${JSON.stringify(one)}\n`)
        .toSorted()
        .join(''),
    );
  }

async function measure(system: string, failure: string): Promise<FailureRun | undefined> {
  const nodes = failure === 'last-link' ? 5 : 3;
  const options = `${SYSTEMS[system]} --nemesis ./test/progress/failure.ts:${failure} --nodes ${nodes} --clients ${3 * nodes} --rate 20 --time 16s --json --quiet`;
  const { stdout } = await execa(
    process.execPath,
    ['harness/cli/bin.js', 'test', system, ...options.split(' ')],
    { cwd: root, reject: false },
  );
  const { run, sentence = stdout, environment } = JSON.parse(stdout) as Partial<Result>;
  console.log(`${system} ${failure}: ${run}: ${sentence}`);
  if (run === undefined) return undefined;
  const checks = readFileSync(join(root, 'results', run, 'history.jsonl'), 'utf8')
    .split('\n')
    .filter((line) => line.includes('"name":"progress"'))
    .map((line) => JSON.parse(line) as AnnotationNamed<'progress'>);
  const check = checks.find(({ details }) => details.outcome !== 'served') ?? checks[0];
  if (check === undefined) return undefined;
  const {
    what,
    time,
    details: { outcome, since },
  } = check;
  return {
    system,
    failure,
    version: environment?.['system'] ?? '',
    outcome,
    seconds: Math.round((time - since) / 1e8) / 10,
    what,
  };
}
