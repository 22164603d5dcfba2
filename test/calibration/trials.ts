import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Reproduction, Trial } from '../../harness/kit/testing/bug-catalog.ts';
import { simulatedTrial } from '../../harness/kit/testing/simulated-trial.ts';
import { quoted } from '../../harness/support/shell-words.ts';
import type { Result } from '../../harness/record/result.ts';
import { root, type FoundCatalog } from './bug-catalogs.ts';

export interface CalibrationRuns {
  /** The first seed. Each further run uses the next one. */
  readonly seed: number;
  readonly runs: number;
  readonly runtime: string;
}

/** The results of one reproduction, or of one trial of a correct protocol, over all its runs. */
export interface TrialResult {
  readonly protocol: string;
  readonly role: 'bug' | 'flaw' | 'clean';
  /** The name of the bug or flaw, or `correct`. */
  readonly what: string;
  /** A description of the bug or flaw. */
  readonly about: string;
  /** The command of the first run that found it, or else of the first run. */
  readonly command: string;
  readonly runs: number;
  /** The number of runs with a violation. */
  readonly found: number;
  /** The number of runs that passed. */
  readonly passed: number;
  /** The kinds of anomaly, the most frequent first. */
  readonly kinds: readonly string[];
  /** The median time from the start of the command to the verdict, for runs with a violation. */
  readonly medianSeconds: number | undefined;
  /**
   * For a bug: an expected kind of anomaly was found at least once. For a correct protocol: no run found a
   * violation, and one passed.
   */
  readonly asExpected: boolean;
  /** The tested versions of the system. Our own programs have none. */
  readonly versions?: readonly string[];
}

interface Run {
  readonly verdict: Result['verdict'];
  readonly kinds: readonly string[];
  readonly seconds: number;
  readonly command: string;
  readonly version?: string;
}

/** Run all trials of a catalog. */
export async function* runTrials(
  { protocol, catalog, descriptions }: FoundCatalog,
  requested: CalibrationRuns,
): AsyncGenerator<TrialResult> {
  const { bugs, flaws = {}, clean } = catalog;
  const trials = [
    ...Object.entries(bugs).map(([bug, reproduction]) => ({
      role: 'bug' as const,
      what: bug,
      about: descriptions[bug] ?? '',
      trial: reproduction,
    })),
    ...Object.entries(flaws).map(([flaw, reproduction]) => ({
      role: 'flaw' as const,
      what: flaw,
      about: reproduction.about,
      trial: reproduction,
    })),
    ...clean.map((trial) => ({ role: 'clean' as const, what: 'correct', about: '', trial })),
  ];
  for (const { role, what, about, trial } of trials) {
    const runs: Run[] = [];
    for (let seed = requested.seed; seed < requested.seed + requested.runs; seed++)
      runs.push(
        await run({
          protocol,
          trial,
          bug: role === 'bug' ? what : undefined,
          runtime: requested.runtime,
          seed,
        }),
      );
    const shows = 'shows' in trial ? (trial as Reproduction).shows : undefined;
    yield { protocol, role, what, about, ...summarize(runs, shows) };
  }
}

/** One run of `labrys test`. */
interface RunRequest {
  readonly protocol: string;
  readonly trial: Trial;
  readonly bug: string | undefined;
  readonly runtime: string;
  readonly seed: number;
}

/** A simulated run has the same result without the command line, in a third of the time. */
async function run(request: RunRequest): Promise<Run> {
  const argv = argumentsOf(request);
  const began = performance.now();
  const outcome = request.runtime === 'sim' ? await simulated(request) : await runCommand(argv);
  return {
    ...outcome,
    seconds: (performance.now() - began) / 1000,
    command: `npx labrys ${argv.map(quoted).join(' ')}`,
  };
}

type Outcome = Pick<Run, 'verdict' | 'kinds' | 'version'>;

async function simulated({ protocol, trial, bug, seed }: RunRequest): Promise<Outcome> {
  const { verdicts, kinds, missingEvidence } = await simulatedTrial(protocol, trial, seed, bug);
  const isViolated = verdicts.some(({ valid }) => valid === false);
  const isProven = verdicts.every(({ valid }) => valid === true) && missingEvidence.length === 0;
  return { verdict: isViolated ? 'violation' : isProven ? 'pass' : 'undecided', kinds };
}

async function runCommand(argv: readonly string[]): Promise<Outcome> {
  const results = mkdtempSync(join(tmpdir(), 'labrys-calibrate-'));
  const bin = join(root, 'harness/cli/bin.js');
  try {
    // Not an error: `labrys test` exits with 1 after a violation.
    const text = await new Promise<string>((resolve) => {
      // More time than usual, because the machine may be busy.
      const flags = ['--json', '--quiet', '--check-budget', '5m', '--results', results];
      execFile(process.execPath, [bin, ...argv, ...flags], { maxBuffer: 2 ** 28 }, (_, stdout) =>
        resolve(stdout),
      );
    });
    const {
      verdict,
      checks = [],
      environment,
    } = JSON.parse(text) as Partial<Result> & Pick<Result, 'verdict'>;
    const version = environment?.['system'];
    return {
      verdict,
      kinds: checks.flatMap(({ anomalies }) => anomalies.map(({ kind }) => kind)),
      // Images of our own programs have only a digest.
      ...(version !== undefined && !version.startsWith('sha256:') && { version }),
    };
  } finally {
    rmSync(results, { recursive: true, force: true });
  }
}

function argumentsOf({ protocol, trial, bug, runtime, seed }: RunRequest): string[] {
  const {
    workload,
    nemesis,
    time = '60s',
    nodes,
    clients,
    rate,
    quorum,
    options = {},
    with: withOptions = {},
  } = trial;
  const flag = (name: string, value: string | number | undefined): string[] =>
    value === undefined ? [] : [name, String(value)];
  const pairs = (name: string, given: Readonly<Record<string, string>>): string[] =>
    Object.entries(given).flatMap(([key, value]) => [name, `${key}=${value}`]);
  return [
    'test',
    protocol,
    ...flag('-w', workload),
    ...flag('--bug', bug),
    ...pairs('--option', options),
    ...flag('--nemesis', nemesis),
    ...flag('--nodes', nodes),
    ...flag('--clients', clients),
    ...flag('--rate', rate),
    ...flag('--quorum', quorum),
    ...pairs('--with', withOptions),
    '--time',
    time,
    '--runtime',
    runtime,
    '--seed',
    String(seed),
  ];
}

function summarize(
  runs: readonly Run[],
  shows: readonly string[] | undefined,
): Omit<TrialResult, 'protocol' | 'role' | 'what' | 'about'> {
  const violations = runs.filter(({ verdict }) => verdict === 'violation');
  const times = violations.map(({ seconds }) => seconds).toSorted((a, b) => a - b);
  const counts = new Map<string, number>();
  for (const { kinds } of violations)
    for (const kind of new Set(kinds)) counts.set(kind, (counts.get(kind) ?? 0) + 1);
  const kinds = [...counts].toSorted((a, b) => b[1] - a[1]).map(([kind]) => kind);
  const passed = runs.filter(({ verdict }) => verdict === 'pass').length;
  const versions = new Set(runs.flatMap(({ version }) => version ?? []));
  return {
    ...(versions.size > 0 && { versions: [...versions] }),
    command: (violations[0] ?? runs[0])?.command ?? '',
    runs: runs.length,
    found: violations.length,
    passed,
    kinds,
    medianSeconds: times[times.length >> 1],
    asExpected:
      shows === undefined
        ? violations.length === 0 && passed > 0
        : kinds.some((kind) => shows.includes(kind)),
  };
}
