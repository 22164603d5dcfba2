import { UsageError } from '../errors.ts';
import type { Fault } from '../fault.ts';
import type { PossibleFault } from './fault-schedule.ts';
import type { System } from '../system.ts';
import { loadFault } from './plugins.ts';

/** The built-in scenarios with {@link Fault.madeOf}. They are listed, because finding them would load all faults. */
export const STANDARD_SCENARIOS = [
  'failover',
  'lost-promise',
  'lost-vote',
  'majority-restart',
  'weakened-successor',
];

/** The faults of a run: by name, and as the schedule knows them. */
interface Selection {
  readonly faults: ReadonlyMap<string, Fault>;
  readonly possible: readonly PossibleFault[];
}

/**
 * Add the standard scenarios that can be made of the selected faults, unless such a scenario was selected by name. Throws a
 * {@link UsageError} if that one cannot be made of them.
 */
export async function withComposedScenarios(
  { faults, possible }: Selection,
  system: System,
): Promise<Selection> {
  // A fault that was selected with a variant must not get other targets.
  const suitable = [...faults.values()].filter(
    (fault) => takesNodesDown(fault) && possible.some(({ name, variant }) => name === fault.name && !variant),
  );
  const parts = suitable.map(({ name }) => name);
  const isPossible = ({ madeOf = [], needsFeatures = [] }: Fault): boolean =>
    suitable.some(({ needs }) => needs.some((need) => madeOf.includes(need))) &&
    needsFeatures.every((feature) => system[feature] !== undefined);

  const named = [...faults.values()].filter(({ madeOf }) => madeOf);
  const impossible = named.find((fault) => !isPossible(fault));
  if (impossible)
    throw new UsageError(`${impossible.name} is made of other faults, and none of those selected suits it`, {
      hint: `Add one to --nemesis, without a variant: ${impossible.madeOf?.includes('kill') ? 'kill' : 'partition or pause'}, for example.`,
    });
  const wanted =
    named.length === 0 && parts.length > 0 ? STANDARD_SCENARIOS.filter((name) => !faults.has(name)) : [];
  const added = (await Promise.all(wanted.map(loadFault))).filter(isPossible);
  return {
    faults: new Map([...faults, ...added.map((fault) => [fault.name, fault] as const)]),
    possible: [
      ...possible.map((entry) => (faults.get(entry.name)?.madeOf ? { ...entry, parts } : entry)),
      ...added.map(({ name, variants, injectionMs = 0 }) => ({ name, variants, injectionMs, parts })),
    ],
  };
}

/** Whether a fault makes chosen nodes unavailable. One that kills must be able to hit all of them at once. */
const takesNodesDown = ({ needs, variants, mayEndPrograms }: Fault): boolean =>
  !mayEndPrograms &&
  needs.some((need) => need === 'kill' || need === 'pause' || need === 'cut') &&
  ['one', needs.includes('kill') ? 'all' : 'majority'].every((variant) => variants.includes(variant));
