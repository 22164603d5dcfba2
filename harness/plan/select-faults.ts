import type { Fault } from '../fault.ts';
import { parseNemesis, type NamedFault } from './parse.ts';
import type { Capability, Runtime } from '../runtime.ts';
import { intolerancesOf, type Settings, type System } from '../system.ts';
import { supportedFaults } from './supported-faults.ts';
import { allFaults } from './fault-support.ts';
import { drawFaults, swarmTarget } from './swarm.ts';
import { traitsOf } from '../traits.ts';

/** The faults that `--nemesis` selects. */
export interface SelectedFaults {
  readonly named: readonly NamedFault[];
  /** With `swarm`: the names of the faults, other than scenarios, that it has drawn from. */
  readonly kinds?: readonly string[];
  /** With `all`: the value of `--nemesis`, and for each unavailable fault the reason. */
  readonly everyFault?: string;
  readonly unavailable?: readonly string[];
}

/**
 * Select faults by name; `swarm` for a random selection; or `all`, possibly with additional ones:
 * `all,bit-flips:one`.
 */
export async function selectFaults(
  nemesis: string,
  runtime: Runtime,
  system: System,
  seed: number,
  nodes: number,
  workloadIntolerantOf: readonly Capability[],
  options: Settings['options'] = {},
): Promise<SelectedFaults> {
  const ofSystem = intolerancesOf(system, options);
  const intolerantOf = [...ofSystem, ...workloadIntolerantOf];
  if (nemesis.trim() === 'swarm') {
    const faults = await allFaults();
    const { supported } = await supportedFaults(faults, runtime, system, intolerantOf);
    const wallClock = system.monotonicLeases
      ? (await supportedFaults(faults, runtime, system, ofSystem)).supported.filter(
          (fault) => fault.wallClockVariants !== undefined && !supported.includes(fault),
        )
      : [];
    const target = swarmTarget(traitsOf(runtime.name, system));
    // To a simulated node of the kit, a fault of its disk is a kill or a slow sync, and the swarm has those already.
    // A single Node program has no links to shape.
    const isIdle = ({ needs }: Fault): boolean =>
      target === 'kit'
        ? needs.includes('disk')
        : target === 'programs' && nodes === 1 && needs.includes('shape');
    const applicable = supported.filter((fault) => (fault.minNodes ?? 1) <= nodes && !isIdle(fault));
    const named = drawFaults([...applicable, ...wallClock], seed, target, nodes);
    return {
      kinds: [...applicable, ...wallClock].flatMap(({ name, injectionMs }) =>
        injectionMs === undefined ? name : [],
      ),
      named: named.flatMap((fault): readonly NamedFault[] =>
        wallClock.includes(fault)
          ? (fault.wallClockVariants ?? []).map((variant) => ({ name: fault.name, variant }))
          : [{ name: fault.name }],
      ),
    };
  }
  const named = parseNemesis(nemesis);
  const isAll = ({ name, variant }: NamedFault): boolean => name === 'all' && variant === undefined;
  if (!named.some(isAll)) return { named };
  const byName = named.filter((one) => !isAll(one));
  const others = (await allFaults()).filter(
    (fault: Fault) => !byName.some(({ name }) => name === fault.name),
  );
  const { supported, unavailable } = await supportedFaults(others, runtime, system, intolerantOf);
  return {
    named: [...supported.map(({ name }) => ({ name })), ...byName],
    everyFault: nemesis.trim(),
    unavailable: unavailable,
  };
}
