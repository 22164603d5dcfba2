/** What `labrys test` does, in its own process or in a child. */
import { EnvironmentError } from '../errors.ts';
import type { Test } from '../plan/command-line.ts';
import { divideSwarm, recordedOf, type Outcome } from '../plan/divide-swarm.ts';
import type { Plan } from '../record/plan.ts';
import { prepare, type PreparedTest } from '../plan/prepare.ts';
import { seedOf, type TestOptions } from '../plan/test-options.ts';
import type { Result, RunVerdict } from '../record/result.ts';
import { plural } from '../report/format.ts';
import { localCommand } from '../support/hints.ts';
import { interrupts } from '../support/interrupt.ts';
import { runTest, type Observer, type Run, type RunOptions } from './run-test.ts';
import { outcomeOf, reusesThreads, searchSwarm } from './search.ts';
import type { Print } from './store.ts';
import { NO_TESTS, withTest } from './swarm-totals.ts';

/** A run with a folder. */
export type RecordedRun = Run & { readonly folder: string };

/**
 * Run a test, and record it in a folder. Of a simulated swarm, only the test that stands for all is recorded. On the runtime `local`,
 * this process must be in its namespaces. Throws a {@link UsageError} if the system or an option is wrong.
 */
export async function testSystem(
  test: Test,
  observer: Observer,
  { night, needsMap }: Pick<Plan, 'night'> & Pick<RunOptions, 'needsMap'> = {},
): Promise<RecordedRun> {
  const began = performance.now();
  const { system, options } = test;
  const seed = seedOf(options);
  const selected = await selectTest({ system, options: { ...options, seed } }, observer.print);
  const prepared = await prepare(system, selected.options);
  // Only a run in new threads may accuse the system.
  const isReused = selected.verdict === 'pass' && !selected.hasCrashed && reusesThreads(prepared);
  if (isReused) prepared.environment.reuseThreads?.();
  const isRepeated = ({ verdict }: Result): boolean =>
    isReused ? verdict !== 'violation' : !isFailure(selected.verdict) || isFailure(verdict);
  const onVerdict: Observer['onVerdict'] = (known) =>
    void (isRepeated(known.result) && observer.onVerdict?.(known));
  const run = await recordTest(
    {
      ...prepared,
      plan: {
        ...prepared.plan,
        night: night && { ...night, tests: selected.decided },
        swarm: selected.swarm,
      },
    },
    options,
    { ...observer, onVerdict },
    { began, needsMap },
  );
  if (!run.interrupted && !isRepeated(run.result))
    throw new EnvironmentError(
      `a test of the swarm has ${isReused ? 'passed' : 'failed'}, but its seed does not repeat it: ${selected.sentence}`,
      {
        hint: `The nodes may depend on real files, or on what earlier tests have left in their modules. The test: ${localCommand(run.plan.reproduce)}`,
      },
    );
  return run;
}

const isFailure = (verdict: RunVerdict | undefined): boolean =>
  verdict === 'violation' || verdict === 'could-not-run';

/** A test, with its result if it has run in memory. */
interface Selected extends Pick<Plan, 'swarm'>, Partial<Outcome> {
  readonly options: TestOptions;
  readonly sentence?: string;
  /** How many tests of the swarm have passed or shown a violation. */
  readonly decided?: number;
}

async function selectTest(swarm: Test, print: Print): Promise<Selected> {
  const tests = divideSwarm(swarm.options);
  if (tests.length === 1) return { options: tests[0] as TestOptions };
  // Without a time, the work that the tests take decides how many there are.
  const count = swarm.options.time === undefined ? '' : ` of ${tests.length}`;
  const done: Required<Omit<Selected, 'swarm' | 'decided'>>[] = [];
  let totals = NO_TESTS;
  for await (const test of searchSwarm(swarm)) {
    const { options, plan, result } = test;
    const { verdict, sentence } = result;
    done.push({ ...outcomeOf(test), options, sentence });
    totals = withTest(totals, test);
    const outcome = verdict === 'pass' ? 'no violation' : 'no verdict';
    if (verdict !== 'violation')
      print(`${outcome} in test ${done.length}${count}: ${localCommand(plan.reproduce)}`);
  }
  const decided = done.filter(({ verdict }) => verdict === 'pass' || verdict === 'violation').length;
  const recorded = { ...recordedOf(done), decided };
  return recorded.verdict === 'pass' ? { ...recorded, swarm: totals } : recorded;
}

/** {@link runTest} with a folder, and with the signals of this process as its interrupts. It first prints how to repeat it. */
export async function recordTest(
  prepared: PreparedTest,
  { results = 'results', keepData }: TestOptions,
  observer: Observer,
  more: Pick<RunOptions, 'began' | 'needsMap'> = {},
): Promise<RecordedRun> {
  const { print } = observer;
  // Not before: a file that hangs while it is loaded must end with the first signal.
  using interrupted = interrupts(print);
  const onStart = (plan: Plan): void => {
    observer.onStart?.(plan);
    const { run, nodes, runtime, faults, seed, reproduce } = plan;
    print(
      `${run}: ${plural(nodes.length, 'node')} on ${runtime}, ${plural(faults.length, 'fault')}, seed ${seed}`,
    );
    for (const line of prepared.unavailableFaults) print(`unavailable: ${line}`);
    print(`to repeat it: ${localCommand(reproduce)}`);
  };
  const options = { results, keepData, ...more, observer: { ...observer, onStart }, interrupts: interrupted };
  return (await runTest(prepared, options)) as RecordedRun;
}
