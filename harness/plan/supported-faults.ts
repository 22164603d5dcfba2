import type { Fault } from '../fault.ts';
import type { Capability, Runtime } from '../runtime.ts';
import type { ProgressPromise, SystemFeature, System } from '../system.ts';
import { supportOf } from './fault-support.ts';

/**
 * Divides faults into those that this test can use and those that it cannot. `unavailable` has one line for each
 * reason, which lists the affected faults.
 */
export interface SupportedFaults {
  readonly supported: readonly Fault[];
  readonly unavailable: readonly string[];
  /** The faults that lack only a member of the system, as in ``conflicts, held-locks (`databases`)``. */
  readonly undeclared: readonly string[];
}

/**
 * Determines which faults `--nemesis all` and `swarm` can use. `intolerantOf` lists the capabilities and faults that the system or
 * the workload does not tolerate.
 */
export async function supportedFaults(
  faults: readonly Fault[],
  runtime: Pick<Runtime, 'name' | 'capabilities' | 'whyUnavailable'>,
  system: Pick<System, 'name' | 'fixedLeader' | SystemFeature>,
  intolerantOf: readonly string[] = [],
  progress: ProgressPromise = 'none',
): Promise<SupportedFaults> {
  const whyUnavailable = new Map<Capability, string | undefined>();
  for (const need of new Set(faults.flatMap(({ needs }) => needs)))
    if (runtime.capabilities.has(need)) whyUnavailable.set(need, await runtime.whyUnavailable?.(need));
  const members = new Map<string | undefined, string>();
  const lacking = (member: string, reason: string): string => (members.set(reason, member), reason);
  const why = (fault: Fault): string | undefined => {
    const { works, detail } = supportOf(fault, runtime);
    if (!works) return detail;
    if (fault.outsideFaultModel)
      return 'outside the usual fault model, so a violation may not be a bug; request it by name';
    if (fault.needs.includes('upgrade')) return 'needs a new version from --upgrade; request it by name';
    if (fault.forSimulation && runtime.name !== 'sim')
      return 'intended for the simulation; request it by name';
    const isPaced = fault.pacedByElections && runtime.name !== 'sim';
    if (isPaced && !fault.needsFeatures?.length && (system.leaders === undefined || system.fixedLeader))
      return `timed by elections, which ${system.name} does not have; request it by name`;
    if ([fault.name, ...fault.needs].some((one) => intolerantOf.includes(one)))
      return `${system.name} or its workload is not designed to tolerate it; request it by name`;
    if (fault.forQuorums && progress === 'none')
      return lacking('progress', `${system.name} does not promise \`progress\`; request it by name`);
    const missing = (fault.needsFeatures ?? []).find((offer) => system[offer] === undefined);
    if (missing !== undefined) return lacking(missing, `${system.name} does not define \`${missing}\``);
    if (system.fixedLeader && fault.needsFeatures?.includes('leaders'))
      return `${system.name} has a fixed leader that no other node can replace`;
    return fault.needs.map((need) => whyUnavailable.get(need)).find((reason) => reason !== undefined);
  };
  const byReason = Map.groupBy(faults, why);
  const namesOf = (some: readonly Fault[]): string => some.map(({ name }) => name).join(', ');
  return {
    supported: byReason.get(undefined) ?? [],
    unavailable: [...byReason].flatMap(([reason, some]) => (reason ? `${namesOf(some)}: ${reason}` : [])),
    undeclared: [...byReason].flatMap(([reason, some]) =>
      members.has(reason) ? `${namesOf(some)} (\`${members.get(reason)}\`)` : [],
    ),
  };
}
