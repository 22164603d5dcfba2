import { resolve } from 'node:path';
import { EnvironmentError, LabrysError } from '../../errors.ts';
import { enterNamespace } from '../../provision/local/enter-namespace.ts';
import { logLimit } from '../../provision/log-limit.ts';
import { writePlan } from '../../plan/files.ts';
import type { Plan } from '../../plan/plan.ts';
import { exitCodes } from '../../record/exit-codes.ts';
import type { RunVerdict } from '../../record/result.ts';
import { plural } from '../../report/format.ts';
import { divideSwarm, recordedOf, seedOf } from '../../plan/divide-swarm.ts';
import { interrupts } from '../../support/interrupt.ts';
import { prepare, type PreparedTest } from '../../plan/prepare.ts';
import type { TestOptions } from '../test-command.ts';
import { printResult } from '../print.ts';
import { NIGHT_VARIABLE, runTest, type TestRun } from '../../run/run-test.ts';
import { openProgressView } from '../progress-view.ts';
import { simulateSwarm } from '../../run/simulate.ts';
import { printError } from '../../support/output.ts';
import { localCommand } from '../../support/hints.ts';

/** `labrys test`: run one test and check it. */
export async function test(system: string, options: TestOptions): Promise<number> {
  // This restarts the program in a new namespace, so it comes first.
  if ((options.runtime ?? 'local') === 'local') enterNamespace();
  const { selected, failure } = await selectTest(system, { ...options, seed: String(seedOf(options)) });
  const ran = await runWithProgress(await prepare(system, selected), options);
  if (failure !== undefined && !ran.interrupted && !isFailure(ran.result.verdict))
    throw new EnvironmentError(
      `a test of the swarm has failed, but its seed does not repeat it: ${failure}`,
      {
        hint: `The nodes may depend on real files, or on what earlier tests have left in their modules. The test: ${localCommand(ran.plan.reproduce)}`,
      },
    );
  printResult(ran.plan, ran.result, ran.folder, options);
  const exitCode = exitCodes[ran.result.verdict];
  // A violation determines the exit code even if the run was interrupted.
  return ran.interrupted && exitCode !== 1 ? 130 : exitCode;
}

const isFailure = (verdict: RunVerdict): boolean => verdict === 'violation' || verdict === 'could-not-run';

interface Selection {
  readonly selected: TestOptions;
  /** The violation or error that it has had. */
  readonly failure?: string;
}

/** The test of a swarm that is run again and recorded. The others leave no files behind. */
async function selectTest(system: string, options: TestOptions): Promise<Selection> {
  const tests = divideSwarm(options);
  if (tests.length === 1) return { selected: tests[0] as TestOptions };
  // A swarm ends after seconds, and V8's best compiler would take a fifth of them. This saves 5 %.
  process
    .getBuiltinModule('node:v8')
    .setFlagsFromString('--invocation-count-for-turbofan=30000 --max-inlined-bytecode-size-cumulative=200');
  const count = `${options.time === undefined ? 'at most ' : ''}${tests.length}`;
  const done: (Selection & { readonly verdict: RunVerdict })[] = [];
  try {
    for await (const { prepared, result } of simulateSwarm(system, options)) {
      const [selected, { verdict, sentence }] = [tests[done.length] as TestOptions, result];
      done.push({ selected, verdict, ...(isFailure(verdict) && { failure: sentence }) });
      if (verdict !== 'violation' && !options.quiet)
        printError(
          `${verdict === 'pass' ? 'no violation' : 'no verdict'} in test ${done.length} of ${count}: ${localCommand(prepared.plan.reproduce)}\n`,
        );
    }
  } catch (error) {
    if (!(error instanceof LabrysError)) throw error;
    return { selected: tests[done.length] as TestOptions, failure: error.message };
  }
  return recordedOf(done);
}

/** Run a prepared test. Shows its progress on stderr, with the command that repeats it. */
export async function runWithProgress(prepared: PreparedTest, options: TestOptions): Promise<TestRun> {
  // An invalid one is refused before the run has a folder.
  logLimit();
  await using view = await openProgressView({ quiet: options.quiet === true });
  using interrupted = interrupts((line) => view.print(line));
  const night = process.env[NIGHT_VARIABLE];
  const { folder, plan } = writePlan(resolve(options.results ?? 'results'), {
    ...prepared.plan,
    ...(night && { night: JSON.parse(night) as NonNullable<Plan['night']> }),
  });
  view.print(
    `${plan.run}: ${plural(plan.nodes.length, 'node')} on ${plan.runtime}, ${plural(plan.faults.length, 'fault')}, seed ${plan.seed}`,
  );
  for (const line of prepared.unavailableFaults) view.print(`unavailable: ${line}`);
  view.print(`to repeat it: ${localCommand(plan.reproduce)}`);
  return await runTest({ ...prepared, plan }, folder, view, interrupted, options.keepData);
}
