import { createHash } from 'node:crypto';
import { appendFileSync, readFileSync } from 'node:fs';
import { configureGlobal, installGlobalPlugin, readConfigureGlobal, type RunDetails } from 'fast-check';
import { afterEach, beforeAll, beforeEach, expect, type RunnerTask } from 'vitest';

/**
 * Setting `FC_SEED=n`, as `npm test` does, makes all property tests use the same cases every time. Without it, each run
 * of Vitest uses different cases.
 */
const firstSeed = process.env['FC_SEED'];
const useSeed = (seed: number): void => configureGlobal({ ...readConfigureGlobal(), seed });
if (firstSeed !== undefined) useSeed(Number(firstSeed));

/**
 * A line in the file specified by `FC_TALLY`. It records the number of cases that a test tried with one seed, or that a
 * test passed with all seeds.
 */
export type TallyEntry =
  | { readonly test: string; readonly seed: number; readonly cases: number; readonly failed: boolean }
  | { readonly test: string; readonly passed: true };

const tally = process.env['FC_TALLY'];
if (tally !== undefined) {
  /** Each property test is repeated with this many seeds in the same process, so that its file is loaded only once. */
  const seeds = Number(process.env['FC_SEEDS'] ?? 1);
  const seedOf = (repetition: number): number =>
    repetition === 0
      ? Number(firstSeed)
      : createHash('sha256').update(`${firstSeed} ${repetition}`).digest().readUInt32BE() >>> 1;
  const record = (line: TallyEntry): void => appendFileSync(tally, `${JSON.stringify(line)}\n`);
  const current = (): string => {
    const { testPath = '', currentTestName = '' } = expect.getState();
    return `${testPath.replace(`${process.cwd()}/`, '')}: ${currentTestName}`;
  };

  /** The number of cases that the running test has tried with its present seed, and its errors with earlier seeds. */
  const running = { cases: 0, errors: 0 };
  installGlobalPlugin(() => ({
    onAllRunsComplete: ({ numRuns }: RunDetails<unknown>) => void (running.cases += numRuns),
  }));

  const passed = new Set(
    readFileSync(tally, 'utf8')
      .split('\n')
      .filter(Boolean)
      .map((line) => JSON.parse(line) as TallyEntry)
      .flatMap((line) => ('passed' in line ? line.test : [])),
  );
  const repeat = (task: Readonly<RunnerTask>): void => {
    if (task.type === 'suite') task.tasks.forEach(repeat);
    else Object.assign(task, { repeats: seeds - 1 });
  };
  // oxlint-disable-next-line no-empty-pattern -- Vitest requires the first parameter to be a pattern.
  beforeAll(({}, file) => repeat(file));
  beforeEach(({ task, skip }) => {
    if (passed.has(current())) skip('passed before, and needs no further seed');
    useSeed(seedOf(task.result?.repeatCount ?? 0));
    Object.assign(running, { cases: 0, errors: task.result?.errors?.length ?? 0 });
  });
  afterEach(({ task: { result } }) => {
    if (result === undefined || result.state === 'skip') return;
    const { repeatCount = 0, errors = [] } = result;
    const { cases } = running;
    const failed = errors.length > running.errors;
    if (cases > 0 || failed) record({ test: current(), seed: seedOf(repeatCount), cases, failed });
    // A test that tries no random cases needs to run only once.
    if (errors.length > 0 || (cases > 0 && repeatCount < seeds - 1)) return;
    passed.add(current());
    record({ test: current(), passed: true });
  });
}
