import { UsageError } from '../errors.ts';
import { isScenario, LAST_NODE, type Fault } from '../fault.ts';
import type { Capability, Runtime } from '../runtime.ts';
import { intolerancesOf, progressOf } from '../system.ts';
import type { RuntimeTraits } from '../traits.ts';
import { allFaults } from './fault-support.ts';
import { loadNamedFaults, type ChosenFault } from './named-faults.ts';
import { isKeyword, parseNemesis } from './parse.ts';
import type { ResolvedTest } from './resolve-test.ts';
import { supportedFaults } from './supported-faults.ts';
import { application, kindOf } from './swarm/kinds.ts';
import { roleOf } from './swarm/role.ts';
import type { SwarmKind } from './swarm/swarm-kind.ts';

/** The faults that `--nemesis` selects. */
export interface SelectedFaults {
  readonly chosen: readonly ChosenFault[];
  /**
   * The names of the faults that were available to the swarm. Scenarios are not listed. This is set only for
   * `--nemesis swarm`.
   */
  readonly kinds?: readonly string[];
  /** True if each fault is first injected on its own, as it is with `all`. */
  readonly oneByOne?: true;
  /** The faults that were omitted, with the reasons. This is set only for `--nemesis all`. */
  readonly unavailable?: readonly string[];
  /** The faults that a swarm omits because the system lacks a member, each with the name of that member. */
  readonly undeclared?: readonly string[];
}

/**
 * Describes where and on what a test runs. Together with the test's options, this determines which faults it can use.
 */
export interface FaultTarget {
  readonly runtime: Pick<Runtime, 'name' | 'subject' | 'capabilities' | 'whyUnavailable'>;
  readonly traits: RuntimeTraits;
  readonly nodes: number;
  /** Whether the workload runs the user's own actions or commands. */
  readonly hasProperties?: boolean;
  /** Whether the workload runs transactions, and so can detect violations of isolation levels. */
  readonly hasTransactions?: boolean;
  /** The capabilities that the workload does not tolerate. See {@link Workload.intolerantOf}. */
  readonly workloadIntolerantOf: readonly Capability[];
}

/**
 * Selects the faults specified by `--nemesis`. The keyword `all` adds every built-in fault that applies to the test, as
 * in `all,bit-flips:one`. The keyword `swarm` chooses at random from those faults and any that are listed explicitly,
 * as in `swarm,./my-fault.ts`. An explicitly listed fault replaces a built-in fault with the same name.
 */
export async function selectFaults(test: ResolvedTest, target: FaultTarget): Promise<SelectedFaults> {
  const parts = parseNemesis(test.nemesis);
  const keywords = new Set(parts.filter(isKeyword).map(({ name }) => name));
  if (keywords.size > 1)
    throw new UsageError(`--nemesis ${test.nemesis}: all and swarm cannot be combined`, {
      hint: 'Use all to inject every fault in one test, or swarm to let the seed choose some.',
    });
  const named = await loadNamedFaults(
    parts.filter((part) => !isKeyword(part)),
    target.runtime,
    test.system,
  );
  if (keywords.size === 0) return { chosen: named };
  const included = (await allFaults()).filter(({ name }) => !named.some(({ fault }) => fault.name === name));
  if (keywords.has('swarm')) {
    const kind = kindOf(target.traits, target.nodes, target.hasProperties);
    const { useful, undeclared } = await forSwarm(kind, included, test, target);
    return { ...drawSwarm(kind, [...useful, ...named], test, target), undeclared };
  }
  const { supported, unavailable } = await toleratedFaults(included.filter(isGeneral), test, target);
  const slow = supported.filter((fault) => isPaced(fault, target));
  const tooLong = `${slow.map(({ name }) => name).join(', ')}: too long for one test on real nodes; use --nemesis swarm, or request it by name`;
  return {
    chosen: [
      ...supported.filter((fault) => !slow.includes(fault)).map((fault) => asIncluded(fault)),
      ...named,
    ],
    oneByOne: true,
    unavailable: slow.length > 0 ? [...unavailable, tooLong] : unavailable,
  };
}

const isPaced = ({ pacedByElections }: Fault, { traits }: FaultTarget): boolean =>
  pacedByElections === true && !traits.hasVirtualTime;

const isGeneral = ({ forApplications }: Fault): boolean => !forApplications;

const asIncluded = (fault: Fault, variant?: string): ChosenFault => ({
  fault,
  specifier: fault.name,
  variant,
});

/** Selects the faults that are available for this test and that both the system and the workload tolerate. */
function toleratedFaults(
  faults: readonly Fault[],
  { system, settings }: ResolvedTest,
  { runtime, workloadIntolerantOf }: FaultTarget,
) {
  return supportedFaults(
    faults,
    runtime,
    system,
    [...intolerancesOf(system, settings.options), ...workloadIntolerantOf],
    progressOf(system, settings.options),
  );
}

/** Returns the built-in faults that a swarm can choose from. */
async function forSwarm(
  kind: SwarmKind,
  included: readonly Fault[],
  test: ResolvedTest,
  target: FaultTarget,
): Promise<{ readonly useful: readonly ChosenFault[]; readonly undeclared: readonly string[] }> {
  const variantsOf = (fault: Fault) => kind.variantsOf(fault, target.nodes);
  // Scenarios block links in order to change which nodes form the majority. That is pointless if the system cannot work
  // without every one of its nodes.
  const shiftsMajority = (fault: Fault): boolean => isScenario(fault) && fault.needs.includes('cut');
  const hasNoMajority = test.system.needs === 'every node' || target.nodes < 3;
  const faults = (kind === application ? included : included.filter(isGeneral)).filter(
    (fault) =>
      variantsOf(fault).length > 0 &&
      !(test.system.needs === 'every node' && shiftsMajority(fault)) &&
      !(hasNoMajority && isPaced(fault, target)),
  );
  const { supported, undeclared } = await toleratedFaults(faults, test, target);
  const useful = supported.flatMap((fault) => variantsOf(fault).map((variant) => asIncluded(fault, variant)));
  if (test.system.tolerates?.includes('damaged files') && target.nodes >= 3) {
    const damaging = faults.filter(({ namedVariants }) => namedVariants?.includes(LAST_NODE));
    const inModel = damaging.map((fault) => ({ ...fault, outsideFaultModel: undefined }));
    const names = (await toleratedFaults(inModel, test, target)).supported.map(({ name }) => name);
    useful.push(
      ...damaging.filter(({ name }) => names.includes(name)).map((one) => asIncluded(one, LAST_NODE)),
    );
  }
  if (!test.system.tolerates?.includes('wall clock')) return { useful, undeclared };
  // Add the fault variants that skew only the wall clock, even if the workload depends on correct clocks. A system that
  // measures its leases with the monotonic clock should be unaffected by them.
  const others = faults.filter((fault) => !supported.includes(fault));
  const forSystem = await toleratedFaults(others, test, { ...target, workloadIntolerantOf: [] });
  for (const fault of forSystem.supported)
    useful.push(...(fault.wallClockVariants ?? []).map((variant) => asIncluded(fault, variant)));
  return { useful, undeclared };
}

function drawSwarm(
  kind: SwarmKind,
  candidates: readonly ChosenFault[],
  { system, options: { seed }, role = roleOf(kind, seed) }: ResolvedTest,
  { nodes, hasTransactions }: FaultTarget,
): SelectedFaults {
  const upgrading = candidates.find(({ fault }) => fault.needs.includes('upgrade'));
  if (upgrading)
    throw new UsageError(
      `a swarm cannot include ${upgrading.fault.name}, which needs --upgrade in every test`,
      {
        hint: `Name the other faults instead, as in --nemesis ${upgrading.specifier},partition.`,
      },
    );
  const faults = [...new Set(candidates.map(({ fault }) => fault))].filter(
    ({ minNodes = 1 }) => minNodes <= nodes,
  );
  const drawn = kind.drawFaults(faults, {
    seed,
    role,
    nodes,
    isSimulated: kind.isSimulated,
    hasTransactions,
  });
  // Only a few scenarios apply to a system that cannot work without every one of its nodes, so each test of such a
  // system has time to run them all.
  const isChosen = (fault: Fault): boolean =>
    drawn.includes(fault) || (system.needs === 'every node' && isScenario(fault) && faults.includes(fault));
  // The tests of members take the variants in turn, so that even a short swarm has all of them.
  const withTurn = (one: ChosenFault): ChosenFault =>
    role.faults === 'members' && role.turn && one.fault.forMembers && one.variant === undefined
      ? { ...one, variant: one.fault.variants[role.turn.number % one.fault.variants.length] }
      : one;
  return {
    chosen: candidates.filter(({ fault }) => isChosen(fault)).map(withTurn),
    kinds: faults.filter((fault) => !isScenario(fault)).map(({ name }) => name),
  };
}
