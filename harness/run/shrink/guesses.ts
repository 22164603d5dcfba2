/** Lists the simple tests that may show the same violation as a run on real nodes. */
import { UsageError } from '../../errors.ts';
import type { Test } from '../../plan/command-line.ts';
import { parseNemesis } from '../../plan/parse.ts';
import { loadFault } from '../../plan/plugins.ts';
import { prepare } from '../../plan/prepare.ts';
import type { TestOptions } from '../../plan/test-options.ts';
import { annotationsNamed } from '../../record/annotations.ts';
import { leaves } from '../../record/leaves.ts';
import { rolesOf } from '../../system.ts';
import type { Guess } from './simplest.ts';
import { observedAt, suspectsOf, type RecordedViolation, type Suspect } from './suspect-faults.ts';

/** A short test has a third of the original load time, within these limits, in milliseconds. */
const SHORT_MS = { least: 4000, most: 10_000 };
/** The number of suspects that are tried before any combination of them, and again after the combinations. */
const SUSPECTS = 4;

/** Returns the same test without any fault. */
export const withoutFaults = (options: TestOptions): TestOptions => ({
  ...options,
  nemesis: undefined,
  nemesisInterval: undefined,
  onlyFaults: undefined,
  outages: undefined,
  quorum: undefined,
  upgrade: undefined,
});

/**
 * Returns the guesses for a run, simplest first: no faults, one fault that keeps recurring, two such faults, and finally
 * parts of the run's own schedule. Tests that the system does not accept are left out. This function loads the system.
 */
export async function guessesFor(
  { system, options }: Test,
  run: RecordedViolation,
): Promise<Guess<TestOptions>[]> {
  const { plan, result, annotations } = run;
  const prepared = await prepare(system, options, { checkMachine: false });
  const named = parseNemesis(options.nemesis ?? 'none').filter(({ name }) => /\.[cm]?[jt]s$/.test(name));
  const files = new Map(
    await Promise.all(named.map(async ({ name }) => [(await loadFault(name)).name, name] as const)),
  );
  const isValid = (one: TestOptions): Promise<boolean> =>
    prepare(system, one, { checkMachine: false }).then(
      () => true,
      (error: unknown) => (error instanceof UsageError ? false : Promise.reject(error as Error)),
    );

  const fullMs = (plan.phases[0]?.seconds ?? 0) * 1000;
  const shortMs = Math.min(
    fullMs,
    Math.max(SHORT_MS.least, Math.min(SHORT_MS.most, wholeSeconds(fullMs / 3))),
  );
  const longer = (ms: number): number => Math.min(fullMs, 2 * ms);
  // A short test may lack some evidence that a pass normally requires, which would keep a fix from ever passing it.
  const quiet: TestOptions = {
    ...withoutFaults(options),
    onlyOperations: undefined,
    evidence: 'basic',
    time: shortMs,
  };
  const needsOutages = leaves(result.checks).some(({ checker, valid }) => checker === 'recovery' && !valid);
  const repeating = (some: readonly Suspect[], time = shortMs): TestOptions => ({
    ...quiet,
    time,
    nemesis: some
      .map(({ fault, variant }) => [files.get(fault) ?? fault, variant ?? []].flat().join(':'))
      .join(','),
    nemesisInterval: Math.max(
      1000,
      wholeSeconds(Math.min(time / 3, ...some.map((one) => one.durationMs ?? 0))),
    ),
    quorum: plan.quorum === 'never' ? 'never' : 'always',
    outages: needsOutages ? options.outages : undefined,
    upgrade: some.some(({ fault }) => fault === 'upgrade') ? options.upgrade : undefined,
  });

  const all = suspectsOf(run, rolesOf(prepared.system));
  const suspects: Suspect[] = [];
  for (const one of all)
    if (suspects.length < 2 * SUSPECTS && (await isValid(repeating([one])))) suspects.push(one);
  const [first] = suspects;
  const second = suspects.find(({ fault }) => fault !== first?.fault);
  const ofSchedule = (some: readonly Suspect[]): readonly TestOptions[] => {
    const onlyFaults = plan.faults.flatMap(({ number }) =>
      some.some((one) => one.numbers.includes(number)) ? number : [],
    );
    return onlyFaults.length > 0 ? [{ ...options, onlyFaults }] : [];
  };
  const at = observedAt(run);
  const isBeforeFaults = annotationsNamed(annotations, 'fault').every(({ time }) => time > at);
  const tests = [
    quiet,
    ...(isBeforeFaults
      ? [
          { ...quiet, time: longer(shortMs) },
          { ...quiet, time: fullMs },
        ]
      : []),
    ...suspects.slice(0, SUSPECTS).map((one) => repeating([one])),
    ...(first && second ? [repeating([first, second])] : []),
    // One run can miss the violation even if the guess is right.
    ...suspects.slice(0, 2).map((one) => repeating([one], longer(shortMs))),
    ...suspects.slice(SUSPECTS).map((one) => repeating([one])),
    { ...quiet, time: fullMs },
    ...ofSchedule(suspects.slice(0, 1)),
    ...ofSchedule(suspects.slice(0, SUSPECTS)),
    ...ofSchedule(all),
    options,
  ];

  const guesses: Guess<TestOptions>[] = [];
  for (const test of tests) {
    const { time = fullMs, nemesis, onlyFaults } = test;
    const isOwn = onlyFaults === undefined && test !== options;
    // The nodes of an application or a job queue have different tasks, so none of them can be left out.
    const sizes =
      prepared.system.nodeNames || prepared.system.compose || !isOwn ? [] : nemesis ? [3] : [1, 3];
    const smaller: TestOptions[] = [];
    for (const nodes of sizes.filter((size) => size < plan.nodes.length))
      if (await isValid({ ...test, nodes })) smaller.push({ ...test, nodes });
    const times = isOwn ? [...new Set([longer(time), longer(longer(time))])].filter((ms) => ms > time) : [];
    guesses.push({ test, smaller, longer: times.map((ms) => ({ ...test, time: ms })) });
  }
  return guesses;
}

const wholeSeconds = (ms: number): number => 1000 * Math.floor(ms / 1000);
