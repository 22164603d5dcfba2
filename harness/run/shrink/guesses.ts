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
import { loadsFor } from './loads.ts';
import type { Guess } from './simplest.ts';
import {
  isSeenDuringLoad,
  observedAt,
  suspectsOf,
  type RecordedViolation,
  type Suspect,
} from './suspect-faults.ts';

/** A short test has a third of the original load time, within these limits, in milliseconds. */
const SHORT_MS = { least: 4000, most: 10_000 };
/** A test may be made this long even if the original was shorter, in milliseconds. */
const LONG_MS = 60_000;
/**
 * A fault that deposes the leader lasts this many times as long as the failover did, on average. A test has time for this
 * many such intervals, because not every election opens the window, and a run that fails stops early anyway.
 */
const FAILOVER = { factor: 1.5, intervals: 10 };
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

export interface Guesses {
  /** Tests without faults, or with one or two kinds of fault that keep recurring, simplest first. */
  readonly simple: readonly Guess<TestOptions>[];
  /** Parts of the run's own schedule, and finally the original test. */
  readonly scheduled: readonly Guess<TestOptions>[];
}

/** Returns the guesses for a run. Tests that the system does not accept are left out. This function loads the system. */
export async function guessesFor({ system, options }: Test, run: RecordedViolation): Promise<Guesses> {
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
  const longer = (ms: number): number => Math.min(Math.max(fullMs, LONG_MS), 2 * ms);
  // A short test may lack some evidence that a pass normally requires, which would keep a fix from ever passing it.
  const quiet: TestOptions = {
    ...withoutFaults(options),
    onlyOperations: undefined,
    evidence: 'basic',
    time: shortMs,
  };
  const needsOutages = leaves(result.checks).some(({ checker, valid }) => checker === 'recovery' && !valid);
  // The shorter the faults are, the more elections a test has, but a fault that is too short causes none.
  const intervalOf = (some: readonly Suspect[]): number => {
    const failoverMs = Math.max(0, ...some.map((one) => one.failoverMs ?? 0));
    const plannedMs = Math.min(shortMs / 3, ...some.map((one) => one.durationMs ?? 0));
    return Math.max(1000, wholeSeconds(failoverMs > 0 ? FAILOVER.factor * failoverMs + 500 : plannedMs));
  };
  const repeating = (some: readonly Suspect[]): TestOptions => ({
    ...quiet,
    time: some.some((one) => one.failoverMs !== undefined)
      ? Math.max(SHORT_MS.most, Math.min(LONG_MS / 2, FAILOVER.intervals * intervalOf(some)))
      : shortMs,
    nemesis: some
      .map(({ fault, variant }) => [files.get(fault) ?? fault, variant ?? []].flat().join(':'))
      .join(','),
    nemesisInterval: intervalOf(some),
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
  const loads = loadsFor({
    options,
    plan,
    workload: prepared.workload,
    names: run.history.names,
    counterexample: result.counterexample,
    usualRate:
      (await prepare(system, { ...quiet, rate: undefined }, { checkMachine: false })).plan.phases[0]
        ?.perSecond ?? 0,
  });
  const { focused = {}, dense = {} } = (await isValid({ ...quiet, ...loads.dense })) ? loads : {};
  const densely = (test: TestOptions): TestOptions => ({ ...test, ...dense });
  const doubled = (test: TestOptions): TestOptions => ({ ...test, time: longer(test.time ?? fullMs) });
  const singles = suspects.map((one) => repeating([one]));
  const pairs = first && second ? [repeating([first, second])] : [];
  // Few operations fall into the moments after an election or a restart, so the original load would mostly miss them.
  const { election, restart } = result.counterexample ?? {};
  const hasShortWindow = isSeenDuringLoad(run) && (first?.failoverMs ?? election ?? restart) !== undefined;
  const likeliest = hasShortWindow
    ? [
        ...[quiet, ...singles.slice(0, 2), ...singles.slice(0, 1).map(doubled)].map(densely),
        ...[...pairs, ...singles.slice(2, SUSPECTS)].map(densely),
        ...singles.slice(0, 2).map(doubled),
      ]
    : [
        quiet,
        ...(isBeforeFaults ? [doubled(quiet), densely(quiet), { ...quiet, time: fullMs }] : []),
        ...singles.slice(0, SUSPECTS),
        ...pairs,
        // One run can miss the violation even if the guess is right.
        ...singles.slice(0, 2).map(doubled),
      ];
  const simple = [
    ...likeliest,
    ...[...singles.slice(0, 2), ...pairs].map(doubled).map(densely),
    ...singles.slice(hasShortWindow ? 2 : SUSPECTS),
    densely(quiet),
    { ...quiet, time: fullMs },
  ];

  const guesses: Guess<TestOptions>[] = [];
  for (const test of simple) {
    // The nodes of an application or a job queue have different tasks, so none of them can be left out.
    const sizes = prepared.system.nodeNames || prepared.system.compose ? [] : test.nemesis ? [3] : [1, 3];
    const smaller: TestOptions[] = [];
    for (const nodes of sizes.filter((size) => size < plan.nodes.length))
      if (await isValid({ ...test, nodes })) smaller.push({ ...test, nodes });
    // A higher rate can also hide a violation, because it slows the system down, so one form keeps the original rate.
    const stronger = [
      densely(test),
      densely(doubled(test)),
      { ...doubled(test), rate: options.rate, ...focused },
      densely(doubled(doubled(test))),
      ...(hasShortWindow ? [] : [doubled(test), doubled(doubled(test))]),
    ];
    guesses.push({ test, smaller, stronger });
  }
  const scheduled = [
    ...ofSchedule(suspects.slice(0, 1)),
    ...ofSchedule(suspects.slice(0, SUSPECTS)),
    ...ofSchedule(all),
    options,
  ];
  return { simple: guesses, scheduled: scheduled.map((test) => ({ test, smaller: [], stronger: [] })) };
}

const wholeSeconds = (ms: number): number => 1000 * Math.floor(ms / 1000);
