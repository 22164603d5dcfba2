import { UsageError } from '../errors.ts';
import { APPLICATION_VARIANTS, isScenario, type Fault } from '../fault.ts';
import { CLIENTS, type Capability, type Runtime } from '../runtime.ts';
import { intolerancesOf } from '../system.ts';
import type { RuntimeTraits } from '../traits.ts';
import { allFaults } from './fault-support.ts';
import { loadNamedFaults, type ChosenFault } from './named-faults.ts';
import { isKeyword, parseNemesis } from './parse.ts';
import type { ResolvedTest } from './resolve-test.ts';
import { whySkipped } from './skipped-faults.ts';
import { supportedFaults } from './supported-faults.ts';
import { drawFaults, drawForApplication, drawForOneServer, swarmTarget, withMaintenance } from './swarm.ts';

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
}

/**
 * Describes where and on what a test runs. Together with the test's options, this determines which faults it can use.
 */
export interface FaultTarget {
  readonly runtime: Pick<Runtime, 'name' | 'subject' | 'capabilities' | 'whyUnavailable'>;
  readonly traits: RuntimeTraits;
  readonly nodes: number;
  /** Whether the test runs a user's own actions or commands against several real nodes. */
  readonly isApplication?: boolean;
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
  if (keywords.has('swarm'))
    return drawSwarm([...(await forSwarm(included, test, target)), ...named], test, target);
  const { supported, unavailable } = await toleratedFaults(included, test, target);
  return { chosen: [...supported.map((fault) => asIncluded(fault)), ...named], oneByOne: true, unavailable };
}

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
  return supportedFaults(faults, runtime, system, [
    ...intolerancesOf(system, settings.options),
    ...workloadIntolerantOf,
  ]);
}

/** Returns true if the test has a single real node, such as one database with many clients. */
const isOneServer = ({ traits, nodes }: FaultTarget): boolean => nodes === 1 && !traits.hasVirtualTime;

/**
 * Adapts a fault to a single server. The server's only links are to its clients, so network faults target those links.
 * Faults that need more nodes are omitted.
 */
function forOneServer(fault: Fault): readonly ChosenFault[] {
  const { variants, namedVariants = [] } = fault;
  const works = (variant: string): boolean =>
    whySkipped(fault, variant, { nodes: 1, keepsMajority: false }) === undefined;
  if ([...variants, ...namedVariants].includes(CLIENTS))
    return works(CLIENTS) ? [asIncluded(fault, CLIENTS)] : [];
  return variants.length === 0 || variants.some(works) ? [asIncluded(fault)] : [];
}

/** Returns the built-in faults that a swarm can choose from. */
async function forSwarm(
  faults: readonly Fault[],
  test: ResolvedTest,
  target: FaultTarget,
): Promise<readonly ChosenFault[]> {
  const { traits, nodes } = target;
  if (target.isApplication) {
    const variantsFor = ({ variants, namedVariants = [] }: Fault): readonly string[] =>
      [...variants, ...namedVariants].filter((variant) => APPLICATION_VARIANTS.includes(variant));
    const suitable = faults.filter((fault) => variantsFor(fault).length > 0);
    return (await toleratedFaults(suitable, test, target)).supported.flatMap((fault) =>
      variantsFor(fault).map((variant) => asIncluded(fault, variant)),
    );
  }
  const { supported } = await toleratedFaults(faults, test, target);
  // Identifies the simulated faults that would add nothing to the swarm:
  // - Disk faults, if every kill already loses unsynced data. They then amount to a kill or a slow sync, which the
  //   swarm already has.
  // - Traffic shaping, if there is only one Node program and therefore no link between nodes.
  // - Lost replies between Node programs. A simulated connection reset hits only TCP segments that carry data, so it
  //   already loses replies.
  const isIdle = ({ needs }: Fault): boolean =>
    traits.killLosesUnsyncedData
      ? needs.includes('disk')
      : traits.hasVirtualTime && (needs.includes('connections') || (nodes === 1 && needs.includes('shape')));
  // Scenarios block links in order to change which nodes form the majority. That is pointless if the system cannot work
  // without every one of its nodes.
  const shiftsMajority = (fault: Fault): boolean => isScenario(fault) && fault.needs.includes('cut');
  const useful = supported
    .filter((fault) => !isIdle(fault) && !(test.system.needsEveryNode && shiftsMajority(fault)))
    .flatMap((fault) => (isOneServer(target) ? forOneServer(fault) : [asIncluded(fault)]));
  if (!test.system.monotonicLeases) return useful;
  // Add the fault variants that skew only the wall clock, even if the workload depends on correct clocks. A system that
  // measures its leases with the monotonic clock should be unaffected by them.
  const others = faults.filter((fault) => !supported.includes(fault));
  const forSystem = await toleratedFaults(others, test, { ...target, workloadIntolerantOf: [] });
  return [
    ...useful,
    ...forSystem.supported.flatMap((fault) =>
      (fault.wallClockVariants ?? []).map((variant) => asIncluded(fault, variant)),
    ),
  ];
}

function drawSwarm(
  candidates: readonly ChosenFault[],
  { system, options }: ResolvedTest,
  target: FaultTarget,
): SelectedFaults {
  const { traits, nodes, isApplication } = target;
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
  const { favorsMaintenance = false } = options;
  const drawn = isOneServer(target)
    ? drawForOneServer(faults, options.seed, favorsMaintenance && target.hasTransactions === true)
    : isApplication
      ? drawForApplication(faults, options.seed, nodes)
      : drawFaults(faults, options.seed, swarmTarget(traits), nodes, options.role);
  // A single server always gets maintenance commands, because few other faults apply to it.
  const all = favorsMaintenance || isOneServer(target) ? withMaintenance(drawn, faults) : drawn;
  // Only a few scenarios apply to a system that cannot work without every one of its nodes, so each test of such a
  // system has time to run them all.
  const isChosen = (fault: Fault): boolean =>
    all.includes(fault) || (system.needsEveryNode === true && isScenario(fault) && faults.includes(fault));
  return {
    chosen: candidates.filter(({ fault }) => isChosen(fault)),
    kinds: faults.filter((fault) => !isScenario(fault)).map(({ name }) => name),
  };
}
