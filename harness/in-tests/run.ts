import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { MapLine, Verdict } from 'knossos-js';
import type { Test } from '../plan/command-line.ts';
import { withRuntimeOf } from '../plan/compose/compose-file.ts';
import { parseOptions, type GivenOptions } from '../plan/test-options.ts';
import type { Result, RunVerdict } from '../record/result.ts';

/**
 * The options of `labrys test`, which its `--help` explains: `{ model: 'causal', nemesis: 'partition,kill:leader', time: '10s' }`.
 * `options` has the settings of the system, as `--option`, and `with` those of the workload.
 */
export interface RunOptions extends GivenOptions {
  /** Ends the run, as Ctrl-C does. */
  readonly signal?: AbortSignal;
}

/** Throws a {@link UsageError} if an option is wrong. */
export function testOf(named: string | URL, options: GivenOptions): Test {
  const system = named instanceof URL ? fileURLToPath(named) : named;
  return { system, options: withRuntimeOf(system, parseOptions(options)) };
}

/** A completed run, for the matchers of `labrys/vitest`. */
export interface TestRun {
  readonly verdict: RunVerdict;
  /** The result in one sentence. */
  readonly sentence: string;
  readonly checks: readonly Verdict[];
  /** Which other consistency models the history satisfies, see {@link Result.map}. */
  readonly map: readonly MapLine[];
  /** The path of the report, if there is one. */
  readonly report?: string;
  /** The command that repeats the run. */
  readonly reproduce?: string;
  /** Everything else, as in `result.json`. */
  readonly result?: Result;
}

export function completedRun(result: Result, folder: string | undefined): TestRun {
  const { verdict, sentence, checks, map = [], reproduce } = result;
  const report = folder === undefined ? undefined : join(folder, 'index.html');
  return { verdict, sentence, checks, map, reproduce, result, report };
}
