/**
 * Measures whole tests at the maximum rate, from their start to their report. The system is a register in the process
 * of the clients, so all of the time and almost all of the memory is Labrys' own.
 *
 * - `memory` runs one test of that many million operations, with a stale read near its end. It prints the peak memory
 *   and the processor time of the load, the check and the report, and requires that the stale read is the violation.
 * - `errors` does the same, but each compare-and-set whose condition is false fails with a message of its own.
 * - `watching` runs a test with the checks during the run, and one without them. It compares the operations per second
 *   of processor time, the peak memory, and the longest latency. The two tests run at the same time in separate processes,
 *   because the speed of a shared machine varies by more than the checks cost.
 *
 *     node bench/long-test.ts [memory|errors|watching] [millions] [results directory]
 */
import { strict as assert } from 'node:assert';
import { mkdtempDisposableSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { prepare } from '../harness/plan/prepare.ts';
import { enterNamespace } from '../harness/provision/local/enter-namespace.ts';
import { runTest } from '../harness/run/run-test.ts';
import type { AnyWorkload } from '../harness/workload.ts';
import { errors, stale } from './in-process/system.ts';

const [measured, millions = '10', kept = '', kind] = process.argv.slice(2);
const operations = Number(millions) * 1e6;
const ROUNDS = 3;

interface Usage {
  readonly seconds: number;
  readonly megabytes: number;
}

interface Measured {
  readonly load: Usage;
  readonly verdict: Usage;
  readonly report: Usage;
  readonly latencyMs: number;
  readonly summary: string;
}

function usage(): Usage {
  const { userCPUTime, systemCPUTime, maxRSS } = process.resourceUsage();
  return { seconds: (userCPUTime + systemCPUTime) / 1e6, megabytes: Math.round((maxRSS * 1024) / 1e6) };
}

async function oneTest(): Promise<Measured> {
  using temporary = mkdtempDisposableSync(join(tmpdir(), 'labrys-bench-'));
  const system = join(import.meta.dirname, 'in-process', 'system.ts');
  const prepared = await prepare(system, {
    time: 8 * 3_600_000,
    rate: 'max',
    clients: 50,
    nodes: 1,
    seed: 1,
  });
  errors.areThrown = kind === 'errors';
  const hasStaleRead = kind === 'stale' || kind === 'errors';
  const began = usage().seconds;
  const since = (): Usage => ({ ...usage(), seconds: usage().seconds - began });
  let [load, verdict] = [since(), since()];
  const main: AnyWorkload['main'] = (options, random) => {
    const generator = prepared.workload.main(options, random);
    assert(!(Symbol.iterator in generator));
    const next = generator.next.bind(generator);
    let count = 0;
    // The generator itself is changed, because the final phase asks it for the keys.
    generator.next = (turn) => {
      if (++count === operations) load = since();
      if (hasStaleRead && count === operations - 5000) stale.isDue = true;
      return count > operations ? 'done' : next(turn);
    };
    return generator;
  };
  // Without a directory, the run has no checks while it is in progress. An unconfirmed one differs in nothing else.
  const plan = { ...prepared.plan, ...(kind === 'unwatched' && { unconfirmed: true as const }) };
  const { result, folder = '' } = await runTest(
    { ...prepared, plan, workload: { ...prepared.workload, main } },
    {
      results: kept || temporary.path,
      observer: { print: console.error, onVerdict: () => (verdict = since()) },
    },
  );
  assert.ok(result.metrics.operations >= operations);
  assert.equal(result.verdict, hasStaleRead ? 'violation' : 'pass', result.sentence);
  assert.equal(result.counterexample?.anomaly.key, stale.key);
  const megabytes = (file: string): string => (statSync(join(folder, file)).size / 1e6).toFixed(1);
  const summary = `${result.sentence} The history has ${megabytes('history.jsonl')} MB, and the report ${megabytes('index.html')} MB.`;
  return { load, verdict, report: since(), latencyMs: result.metrics.latencyMs.max, summary };
}

async function inChild(ofKind: string): Promise<Measured> {
  const args = [import.meta.filename, '', millions, kept, ofKind];
  return JSON.parse((await execa(process.execPath, args, { stderr: 'inherit' })).stdout) as Measured;
}

if (kind !== undefined) {
  enterNamespace();
  console.log(JSON.stringify(await oneTest()));
} else {
  if (measured !== 'watching') {
    const { summary, latencyMs, ...steps } = await inChild(measured === 'errors' ? measured : 'stale');
    console.log(`${summary} The longest latency was ${Math.round(latencyMs)} ms.`);
    for (const [step, { seconds, megabytes }] of Object.entries(steps))
      console.log(`until the end of the ${step}: ${Math.round(seconds)} s, at most ${megabytes} MB`);
  }
  for (let round = 0; (measured ?? 'watching') === 'watching' && round < ROUNDS; round++) {
    const [watched, without] = await Promise.all([inChild('watched'), inChild('unwatched')]);
    const ratio = (of: (one: Measured) => number, unit: string): string =>
      `${Math.round(of(watched))} and ${Math.round(of(without))} ${unit} (${(of(watched) / of(without)).toFixed(2)} ×)`;
    console.log(
      `with and without the checks: ${ratio(({ load }) => operations / load.seconds, 'operations/s')}, ` +
        `${ratio(({ load }) => load.megabytes, 'MB during the load')}, ${ratio(({ report }) => report.megabytes, 'MB in all')}, ` +
        `longest latency ${Math.round(watched.latencyMs)} and ${Math.round(without.latencyMs)} ms`,
    );
  }
}
