import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Verdict } from 'knossos-js';
import { divideSwarm } from '../../plan/divide-swarm.ts';
import { prepare, type PreparedTest } from '../../plan/prepare.ts';
import { simulateTest } from '../../run/simulate.ts';
import type { TestOptions } from '../../cli/test-command.ts';
import { findingsOf } from '../../judge/evidence.ts';
import { survey } from '../../judge/survey.ts';
import type { Trial } from './bug-catalog.ts';

/** The result of one simulated run. */
export interface TrialResult {
  readonly seed: number;
  readonly verdicts: readonly Verdict[];
  /** The distinct kinds of anomaly that were found. */
  readonly kinds: readonly string[];
  /** Evidence that a `pass` verdict requires and the run lacks. */
  readonly missingEvidence: readonly string[];
  /** Kinds of violation that were found during the run, and not by checking the history. */
  readonly violations: readonly string[];
  /** Unexpected errors that nodes threw. */
  readonly nodeErrors: readonly string[];
}

/**
 * Run one trial in the simulation, from the command-line options to the verdict. Leaves no files behind. Of a swarm, this
 * returns the first test with a violation, or the last one.
 */
export async function simulatedTrial(
  system: string,
  trial: Trial,
  seed: number,
  bug?: string,
): Promise<TrialResult> {
  const tests = divideSwarm({
    ...optionsOf(trial),
    runtime: 'sim',
    seed: String(seed),
    ...(bug !== undefined && { bug }),
  });
  let result: TrialResult | undefined;
  for (const test of tests) {
    result = await simulated(await prepare(system, test), seed);
    if (result.violations.length > 0 || result.verdicts.some(({ valid }) => valid === false)) break;
  }
  return result as TrialResult;
}

async function simulated(prepared: PreparedTest, seed: number): Promise<TrialResult> {
  const { plan, workload } = prepared;
  const folder = mkdtempSync(join(tmpdir(), 'labrys-trial-'));
  try {
    const { history, marks, verdicts } = await simulateTest(prepared, folder);
    const observed = survey(history, marks, workload, plan.workload.options, plan);
    return {
      seed,
      verdicts,
      kinds: [...new Set(verdicts.flatMap(({ anomalies }) => anomalies.map(({ kind }) => kind)))],
      missingEvidence: findingsOf(plan, observed, observed.cutShort).flatMap(({ enough, shortfall }) =>
        enough ? [] : [shortfall],
      ),
      violations: observed.violations.map(({ kind }) => kind),
      nodeErrors: nodeErrorsIn(folder),
    };
  } finally {
    rmSync(folder, { recursive: true });
  }
}

function optionsOf({
  workload,
  nemesis,
  time = '60s',
  nodes,
  clients,
  rate,
  quorum,
  options = {},
  with: some = {},
}: Trial): TestOptions {
  const pairs = (given: Readonly<Record<string, string>>): string[] =>
    Object.entries(given).map(([name, value]) => `${name}=${value}`);
  return {
    ...(workload !== undefined && { workload }),
    time,
    ...(nemesis !== undefined && { nemesis }),
    ...(nodes !== undefined && { nodes: String(nodes) }),
    ...(clients !== undefined && { clients: String(clients) }),
    ...(rate !== undefined && { rate: String(rate) }),
    ...(quorum !== undefined && { quorum }),
    option: pairs(options),
    with: pairs(some),
  };
}

/** Nodes log every error that is neither `NotApplied` nor `Unreachable`. */
function nodeErrorsIn(folder: string): string[] {
  return readdirSync(join(folder, 'nodes')).flatMap((node) =>
    readFileSync(join(folder, 'nodes', node, 'stdout.log'), 'utf8')
      .split('\n')
      .filter((line) => line.includes('"error":')),
  );
}
