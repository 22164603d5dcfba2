import { matchesGlob } from 'node:path';
import { UsageError } from '../errors.ts';
import { needFailingDisks, type Fault } from '../fault.ts';
import type { Plan } from '../record/plan.ts';
import type { ClusterSpec } from '../runtime.ts';
import { requirePackages } from '../support/required-packages.ts';
import type { Settings, System } from '../system.ts';
import type { AnyWorkload } from '../workload.ts';
import { checkRecipes } from './check-recipes.ts';
import { reproduceCommand } from './command-line.ts';
import { defaultNodes } from './create-plan.ts';
import { requireMachineSupports } from './named-faults.ts';
import { planTest, repeatingOptions } from './plan-test.ts';
import { resolveTest } from './resolve-test.ts';
import { selectFaults } from './select-faults.ts';
import { selectForms } from './select-forms.ts';
import { withKnownProblems } from './select-known.ts';
import { selectMachines } from './select-machines.ts';
import { selectRuntime, type RuntimeEnvironment, type SelectedRuntime } from './select-runtime.ts';
import { requireBoth, upgradedRecipes } from './select-upgrade.ts';
import { hasEarlyVerdict, selectWorkload } from './select-workload.ts';
import { hasTransactions } from './swarm/draw-faults.ts';
import type { TestOptions } from './test-options.ts';
import { waitingFor } from '../support/waiting.ts';
import { addOptions, addPublicNames } from '../support/secrets.ts';

/**
 * A test whose plug-ins have been loaded, whose options have been validated, and whose plan has been created. It can be
 * run any number of times.
 */
export interface PreparedTest {
  readonly plan: Plan;
  /** The options that reproduce the test, including any random choices that a swarm made. */
  readonly options: TestOptions;
  readonly system: System;
  readonly workload: AnyWorkload;
  readonly workloadFile: string;
  readonly faults: ReadonlyMap<string, Fault>;
  /** The faults that `--nemesis all` had to omit because they are unavailable for this test, with the reasons. */
  readonly unavailableFaults: readonly string[];
  /** The faults that a swarm leaves out because the system lacks a member, each with the name of that member. */
  readonly undeclaredFaults?: readonly string[] | undefined;
  /** The faults that were available to `--nemesis swarm`. Scenarios are not listed. */
  readonly faultKinds?: readonly string[] | undefined;
  readonly settings: Settings;
  readonly runtime: SelectedRuntime;
  readonly upgrade?: ClusterSpec['upgrade'];
  readonly initialCopies?: ClusterSpec['initialCopies'];
  /** The kinds of wrong stored data that do not stop the test, such as `stored data/wrong data during vacuum`. */
  readonly knownViolations?: readonly string[];
}

/** A prepared test together with the environment of one of its runs. */
export interface OpenTest extends PreparedTest {
  readonly environment: RuntimeEnvironment;
}

/** Creates the environment for one run of a test. */
export const openEnvironment = ({ runtime, plan }: PreparedTest): RuntimeEnvironment =>
  runtime.open(plan.seed);

/**
 * Loads and validates everything that a test needs, and creates its plan, without starting anything. Throws a
 * {@link UsageError} for invalid options, and an {@link EnvironmentError} if this machine does not support a fault.
 *
 * @param checkMachine whether to check that this machine supports the faults. If it is false, only the options are
 * validated.
 */
export async function prepare(
  specifier: string,
  requestedOptions: TestOptions,
  { checkMachine = true } = {},
): Promise<PreparedTest> {
  using _planning = waitingFor('the system to be loaded and the test to be planned');
  const resolved = await resolveTest(specifier, requestedOptions);
  const load = await selectWorkload(resolved);
  const forms = selectForms(
    resolved.system,
    resolved.settings.options,
    load.workload.name,
    resolved.options.forms,
  );
  // A swarm may choose a workload that is checked only at the end. The test's own command must then omit the option.
  const cannotStop = resolved.options.stopOnViolation && !hasEarlyVerdict(load);
  const test = {
    ...resolved,
    options: cannotStop ? { ...resolved.options, stopOnViolation: undefined } : resolved.options,
    settings: { ...resolved.settings, ...(forms.length > 0 && { forms }) },
  };
  const { system, project, options, settings, nemesis } = test;
  requirePackages(system.packages?.(settings, load.workload.name) ?? [], system.name);

  const machines = await selectMachines(test);
  const nodes = options.nodes ?? machines.nodes ?? system.size ?? defaultNodes;
  const placement = { config: machines.config, project, nemesis, isGuest: test.runtime === 'vm' };
  const runtime = await selectRuntime(system, specifier, options.seed, settings, placement);
  const { traits } = runtime;

  const selected = await selectFaults(test, {
    runtime: checkMachine ? runtime : { ...runtime, whyUnavailable: undefined },
    traits,
    nodes,
    hasProperties: load.workload.hasProperties,
    hasTransactions: hasTransactions(load.workload),
    workloadIntolerantOf: load.workload.intolerantOf ?? [],
  });
  const faults = new Map(selected.chosen.map(({ fault }) => [fault.name, fault]));
  if (checkMachine) await requireMachineSupports(faults.values(), runtime);
  requireBoth(faults, options.upgrade, system);
  // Disk faults call `matchesGlob`, whose first call loads a module that uses `Math.random`. That is forbidden while a
  // simulation is running, so make the first call here.
  if (traits.hasVirtualTime && needFailingDisks(faults.values())) matchesGlob('', '');

  const selection = { ...test, load, faults: selected, traits, nodes };
  const draft = planTest(selection);
  addPublicNames(namesIn(draft));
  addOptions(load.options as Record<string, unknown>);
  checkSize(draft.nodes.length, system, settings, load.workload.name);
  checkRecipes(draft, system, settings);
  // A recipe may have revealed that the value of an option is a secret, so the command is masked only now.
  const repeating = repeatingOptions(selection);
  const reproduce = reproduceCommand({ system: test.specifier, options: repeating });
  const plan = withKnownProblems({ ...draft, reproduce }, system, requestedOptions);
  return {
    plan,
    options: repeating,
    system,
    workload: load.workload,
    workloadFile: load.file,
    faults,
    unavailableFaults: selected.unavailable ?? [],
    undeclaredFaults: selected.undeclared,
    faultKinds: selected.kinds,
    settings,
    runtime,
    upgrade: project
      ? undefined
      : options.upgrade && upgradedRecipes(options.upgrade, { plan, system, settings }, faults),
  };
}

/** Returns the names by which the files of a run refer to each other and to the parts of the test. */
const namesIn = ({ name, nodes, workload, models = [], faults, bug, versions }: Plan) => [
  name,
  ...nodes,
  workload.name,
  ...models,
  ...faults.flatMap(({ fault, variant }) => [fault, variant]),
  bug,
  ...Object.values(versions),
];

/** Rejects a test that has too few nodes for the system. */
function checkSize(nodes: number, { name, minNodes }: System, settings: Settings, workload: string): void {
  const required = minNodes?.(settings, workload) ?? 1;
  if (nodes < required)
    throw new UsageError(`${name} does not work with ${nodes === 1 ? 'one node' : `${nodes} nodes`}`, {
      hint: `Use --nodes ${required} or more.`,
    });
}
