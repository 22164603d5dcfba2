import { mkdtempDisposableSync, readdirSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Verdict } from 'knossos-js';
import { divideSwarm } from '../../plan/swarm/divide.ts';
import { prepare, type PreparedTest } from '../../plan/prepare.ts';
import { parseOptions } from '../../plan/test-options.ts';
import { modelsOf } from '../../record/plan-models.ts';
import type { Result } from '../../record/result.ts';
import { runTest } from '../../run/run-test.ts';
import { TRIAL_TIME, type BugTrial } from './bug-catalog.ts';

/** The result of one simulated run. */
export interface TrialResult {
  readonly result: Result;
  /** The verdicts of the workload's checkers, which know only what the clients observed. */
  readonly verdicts: readonly Verdict[];
  /** The distinct kinds of anomaly that the workload's checkers found. */
  readonly kinds: readonly string[];
  /** The requirements for a `pass` verdict that the run did not meet. */
  readonly missingEvidence: readonly string[];
  /** The kinds of violation that were detected while the test ran, rather than by checking the history. */
  readonly violations: readonly string[];
  /** Unexpected errors that nodes threw. */
  readonly nodeErrors: readonly string[];
}

/**
 * Runs one trial in the simulation and collects the nodes' output, without leaving any files behind. If the trial is a
 * swarm, the result comes from its first test with a violation, or from its last test if there is no violation.
 */
export async function simulatedTrial(
  system: string,
  trial: BugTrial,
  seed: number,
  bug?: string,
): Promise<TrialResult> {
  let last: TrialResult | undefined;
  for (const test of divideSwarm(parseOptions({ time: TRIAL_TIME, ...trial, runtime: 'sim', seed, bug }))) {
    last = await simulated(await prepare(system, test));
    if (last.result.verdict === 'violation') break;
  }
  return last as TrialResult;
}

async function simulated(prepared: PreparedTest): Promise<TrialResult> {
  const { plan, workload } = prepared;
  using logs = mkdtempDisposableSync(join(tmpdir(), 'labrys-trial-'));
  const { result, failure } = await runTest(prepared, { logFolder: logs.path, needsMap: false });
  if (failure) throw failure;
  const { length } = workload.checkers(plan.workload.options, modelsOf(plan, workload));
  const verdicts = result.checks.slice(0, length);
  return {
    result,
    verdicts,
    kinds: [...new Set(kindsOf(verdicts))],
    missingEvidence: result.evidence.flatMap(({ enough, what, seen }) => (enough ? [] : `${what}: ${seen}`)),
    violations: kindsOf(result.checks.slice(length)),
    nodeErrors: nodeErrorsIn(logs.path),
  };
}

const kindsOf = (verdicts: readonly Verdict[]): string[] =>
  verdicts.flatMap(({ anomalies }) => anomalies.map(({ kind }) => kind));

/**
 * Returns the log lines in which nodes reported errors. Nodes log every error other than `NotApplied` and
 * `Unreachable`.
 */
function nodeErrorsIn(folder: string): string[] {
  return readdirSync(join(folder, 'nodes')).flatMap((node) =>
    readFileSync(join(folder, 'nodes', node, 'stdout.log'), 'utf8')
      .split('\n')
      .filter((line) => line.includes('"error":')),
  );
}
