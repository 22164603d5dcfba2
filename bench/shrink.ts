/**
 * Measures `labrys shrink` on real nodes.
 *
 *     npm run bench -- shrink [NAME…] [--against FOLDER] [--budget DURATION]
 *
 * For each of ten violations, it records a failing run, shrinks it, and repeats the result five times. With `--against`,
 * the checkout in that folder then does the same, but its budget is at most seven times the time that this one took.
 * It needs Docker, and Debian's etcd, NATS and Redis.
 */
import { spawnSync } from 'node:child_process';
import { mkdtempDisposableSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { parseDuration } from '../harness/plan/parse.ts';
import type { Plan } from '../harness/record/plan.ts';
import type { Result } from '../harness/record/result.ts';
import { argumentsOf } from '../harness/support/shell-words.ts';

const MIX = '--nemesis partition,kill,pause';
const VIOLATIONS: Readonly<Record<string, string>> = {
  'raft-stale-read': `raft --bug stale-read ${MIX} --rate 60`,
  'redis-failover': `redis -w set ${MIX}`,
  'pg-boss-order': `pg-boss --with cancel=0 ${MIX}`,
  'raft-ack-before-commit': `raft --bug ack-before-commit ${MIX} --rate 60`,
  'shop-twice': 'examples/shop/system.ts --option BUG=no-idempotency-key --nemesis swarm',
  'raft-ack-before-sync': `raft --bug ack-before-sync ${MIX} --quorum always --rate 60`,
  'bullmq-clock': 'bullmq --option store=postgresql --nemesis clock,pause,partition --nemesis-interval 1s',
  'etcd-18667': 'etcd -w register --forms all --nemesis swarm',
  'nats-4320': `nats -w register --with keys=5 --with cas=2 ${MIX}`,
  'shop-never': 'examples/shop/system.ts --option BUG=no-sweep --nemesis swarm',
};
const SEEDS = 3;
const FRESH_RUNS = 5;
const MOST_RATIO = 7;

const { values, positionals } = parseArgs({
  options: { against: { type: 'string' }, budget: { type: 'string', default: '30m' } },
  allowPositionals: true,
});

function measure(checkout: string, test: string, budgetSeconds: number): { seconds: number; text: string } {
  using results = mkdtempDisposableSync(join(tmpdir(), 'labrys-bench-'));
  const labrys = (...words: readonly string[]): Result => {
    const argv = ['harness/cli/bin.js', ...words, '--json', '--results', results.path];
    const { stdout } = spawnSync(process.execPath, argv, {
      cwd: checkout,
      encoding: 'utf8',
      maxBuffer: 2 ** 28,
    });
    return JSON.parse(stdout) as Result;
  };
  const planOf = ({ run }: Result): Plan =>
    JSON.parse(readFileSync(join(results.path, run, 'plan.json'), 'utf8')) as Plan;
  const describe = (result: Result): string => {
    const { faults, phases } = planOf(result);
    const kinds = new Set(faults.map(({ fault }) => fault));
    return `${[...kinds].join(', ') || 'no faults'} for ${phases[0]?.seconds} s`;
  };

  let found: Result | undefined;
  for (let seed = 1; seed <= SEEDS && found?.verdict !== 'violation'; seed++)
    found = labrys('test', ...test.split(' '), '--seed', String(seed));
  if (found?.verdict !== 'violation') return { seconds: 0, text: `${SEEDS} seeds found no violation` };

  const began = performance.now();
  const shrunk = labrys('shrink', join(results.path, found.run), '--budget', `${budgetSeconds}s`);
  const seconds = Math.round((performance.now() - began) / 1000);
  const took = `${seconds} s of ${budgetSeconds} s`;
  if (shrunk.verdict !== 'violation' || shrunk.run === found.run)
    return { seconds, text: `no smaller failing run after ${took}` };
  const reduction = `${describe(found)} → ${describe(shrunk)}, in ${took}`;
  if (seconds >= budgetSeconds) return { seconds, text: `${reduction}, unfinished` };

  const checker = found.counterexample?.checker;
  const failures = Array.from({ length: FRESH_RUNS }, () =>
    labrys(...argumentsOf(shrunk.reproduce).slice(2)),
  ).filter(({ verdict, counterexample }) => verdict === 'violation' && counterexample?.checker === checker);
  return { seconds, text: `${reduction}; failed in ${failures.length} of ${FRESH_RUNS} fresh runs` };
}

for (const name of positionals.length > 0 ? positionals : Object.keys(VIOLATIONS)) {
  const test = VIOLATIONS[name];
  if (test === undefined) throw new Error(`the violations are: ${Object.keys(VIOLATIONS).join(', ')}`);
  const budget = parseDuration(values.budget, '--budget') / 1000;
  const { seconds, text } = measure(join(import.meta.dirname, '..'), test, budget);
  console.log(`${name}: ${text}`);
  if (values.against === undefined || seconds === 0) continue;
  const other = measure(resolve(values.against), test, Math.min(budget, MOST_RATIO * seconds));
  console.log(`  in ${values.against}: ${other.text}`);
}
