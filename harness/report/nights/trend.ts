import { appendFileSync, closeSync, openSync, readSync, statSync } from 'node:fs';
import { join } from 'node:path';
import * as v from 'valibot';
import type { Plan } from '../../plan/plan.ts';
import { requireRegularFile } from '../../regular-files.ts';
import { RunVerdict, type Result } from '../../record/result.ts';
import { command, flag, list, number, oneOf, parse, record, string, type TypeOf } from '../../schema.ts';
import { faultNamesOf, nameOfSystem } from '../format.ts';
import { signaturesOf } from './signature.ts';
import { TrendText } from './trend-text.ts';

export const Replays = record({ violations: number, of: number });
export type Replays = TypeOf<typeof Replays>;

/**
 * One run as a line of `trend.jsonl` in the results folder. The file keeps the figures of runs whose folders were deleted. Nights
 * follow each other in the order of their lines, whatever the clock said. A year with 100 runs a night takes about 20 MB.
 */
export const TrendLine = record({
  format: oneOf('labrys/trend@1'),
  run: string,
  /** The night that reports it, by the time at which that began: `2026-11-21T02-14-07`. Otherwise the day, UTC. */
  night: string,
  /** An unexpected violation whose night has not ended. If that was killed, the next one reports it. */
  unreported: v.optional(flag),
  /** The command line without the seed. Runs with the same one are runs of the same test. */
  test: command,
  /** Its name. Old lines have the name or path that the command line gave. */
  system: string,
  workload: string,
  faults: list(string),
  /** The seeded bug. If there is one, a violation is the expected result. */
  bug: v.optional(string),
  seed: number,
  verdict: RunVerdict,
  sentence: string,
  /** What was violated, see {@link signaturesOf}. Absent in old lines. */
  signatures: v.optional(list(string)),
  /** Every violation was listed as known when the night ended. */
  known: v.optional(flag),
  /** How many repetitions with the same seed showed a violation again. */
  replays: v.optional(Replays),
  /** The command that repeats a violation, with all that the night and the seed have chosen. */
  reproduce: v.optional(command),
  /** The commits since the test passed, the last one first: `8c41e07 Cache reads (Ada)`. */
  commits: v.optional(list(string)),
  /** How the same simulated run went with the code that passed, and the first event that differs. */
  difference: v.optional(string),
  /** The smallest run that the night has found to show the violation. Its files are in `shrunk` in the run's folder. */
  shrunk: v.optional(record({ size: string, sentence: string, reproduce: command })),
  /** How long `labrys test` took, from its start to its end. */
  tookSeconds: v.optional(number),
  operations: number,
  operationsPerSecond: number,
  unknownRatio: number,
  p50Ms: number,
  p99Ms: number,
  seconds: number,
  checkMs: number,
  /** The commit of the tested project. */
  commit: v.optional(string),
  /** The version of the tested system, or the digest of its image. */
  version: v.optional(string),
  /** The kernel, processor and Node version. Figures of different machines are not compared. */
  machine: string,
});
export type TrendLine = TypeOf<typeof TrendLine>;

export function trendLine(plan: Plan, result: Result): TrendLine {
  const { metrics } = result;
  const {
    commit,
    system: version,
    kernel = '',
    node = '',
    cpu = '',
  } = { ...plan.versions, ...result.environment };
  return {
    format: 'labrys/trend@1',
    run: plan.run,
    night: plan.night?.name ?? /^\d{4}-\d\d-\d\d/.exec(plan.run)?.[0] ?? '',
    ...(plan.night && plan.bug === undefined && result.verdict === 'violation' && { unreported: true }),
    test: plan.night?.test ?? plan.reproduce.replace(/ --seed \S+/, ''),
    system: nameOfSystem(plan),
    workload: plan.workload.name,
    faults: faultNamesOf(plan).toSorted(),
    ...(plan.bug !== undefined && { bug: plan.bug }),
    seed: plan.night?.seed ?? plan.seed,
    verdict: result.verdict,
    sentence: result.sentence,
    signatures: signaturesOf(plan, result),
    ...(result.verdict === 'violation' && { reproduce: plan.reproduce }),
    operations: metrics.operations,
    operationsPerSecond: metrics.operationsPerSecond,
    unknownRatio: metrics.operations === 0 ? 0 : metrics.unknown / metrics.operations,
    p50Ms: metrics.latencyMs.p50,
    p99Ms: metrics.latencyMs.p99,
    seconds: metrics.seconds,
    checkMs: metrics.checkMs,
    ...(commit !== undefined && { commit }),
    ...(version !== undefined && { version }),
    machine: [kernel, cpu, node].filter(Boolean).join(' '),
  };
}

export const TREND = 'trend.jsonl';

/** Appends lines. A run may have several: later values replace earlier ones. Throws if the file cannot be written. */
export function addToTrend(results: string, ...lines: readonly TrendLine[]): void {
  const path = join(results, TREND);
  requireRegularFile(path);
  // If the last line is incomplete, it must not absorb this one.
  const start = endsInLine(path) ? '\n' : '';
  appendFileSync(path, start + lines.map((line) => `${JSON.stringify(line)}\n`).join(''));
}

/** Adds the line of a run. If the run was checked before, it stays part of its night. Rejects if the file cannot be written. */
export async function recordVerdict(results: string, line: TrendLine): Promise<void> {
  // Only a run that has just ended says how long it took, and that has no line yet.
  if (line.tookSeconds !== undefined) return addToTrend(results, line);
  const [earlier] = await readTrend(results, undefined, (text) => text.find('run', [line.run]));
  if (earlier === undefined) return addToTrend(results, line);
  const { night, test, unreported = false } = earlier;
  addToTrend(results, { ...line, night, test, unreported });
}

/** Whether the file does not end with a line break. */
function endsInLine(path: string): boolean {
  const { size } = statSync(path, { throwIfNoEntry: false }) ?? { size: 0 };
  if (size === 0) return false;
  const file = openSync(path, 'r');
  try {
    const last = Buffer.alloc(1);
    readSync(file, last, 0, 1, size - 1);
    return last.toString() !== '\n';
  } finally {
    closeSync(file);
  }
}

/**
 * One line for each run, in the order in which they were first written. Invalid lines are skipped.
 *
 * @param onInvalid called for each of them, with its position and the problem.
 * @param select returns the lines that are needed, in order. Parsing all of a year takes a second.
 */
export async function readTrend(
  results: string,
  onInvalid?: (problem: string) => void,
  select: (text: TrendText) => readonly number[] = (text) => text.last(Infinity),
): Promise<readonly TrendLine[]> {
  const path = join(results, TREND);
  let text: TrendText;
  try {
    text = TrendText.read(path);
  } catch (error) {
    onInvalid?.((error as Error).message);
    return [];
  }
  return linesAt(text, select(text), onInvalid && ((problem) => onInvalid(`${path}: ${problem}`)));
}

/** The lines that this process has parsed, or their first problems. */
const parsed = new Map<string, TrendLine | string>();

/** Parses some lines, and merges those of each run. */
export function linesAt(
  text: TrendText,
  offsets: readonly number[],
  onInvalid?: (problem: string) => void,
): readonly TrendLine[] {
  const lines = offsets.flatMap((offset) => {
    const json = text.line(offset);
    if (json.trim() === '') return [];
    const line = parsed.get(json) ?? parseLine(json);
    parsed.set(json, line);
    if (typeof line !== 'string') return [line];
    onInvalid?.(`line ${text.numberOf(offset)} was ignored: ${line}`);
    return [];
  });
  return latestOfEachRun(lines);
}

function parseLine(json: string): TrendLine | string {
  try {
    const { value, problems } = parse(TrendLine, JSON.parse(json));
    return value ?? String(problems[0]);
  } catch (error) {
    return (error as Error).message;
  }
}

/** The lines of a run, after the last thousand earlier ones of its test. After all of them if it has an unexpected violation. */
export function readUpTo(
  results: string,
  { run, test, verdict, bug }: TrendLine,
): Promise<readonly TrendLine[]> {
  return readTrend(results, undefined, (text) => {
    const own = text.find('run', [run]);
    const earlier = text.find('test', [test]).filter((offset) => offset < (own[0] ?? Infinity));
    return [...earlier.slice(verdict === 'violation' && bug === undefined ? 0 : -1000), ...own];
  });
}

/** Merges the lines of each run: later values replace earlier ones. In the order of their first lines. */
export function latestOfEachRun(lines: readonly TrendLine[]): readonly TrendLine[] {
  const runs = new Map<string, TrendLine>();
  for (const line of lines)
    runs.set(line.run, runs.has(line.run) ? { ...runs.get(line.run), ...line } : line);
  return [...runs.values()];
}

/** Whether a run's name is safe as a path and in a URL. It comes from a file. */
export const isFolderName = (run: string): boolean => /^\w[\w.-]*$/.test(run);

/** Whether this names a night rather than a day. */
export const isNight = (night: string): boolean => night.includes('T');
