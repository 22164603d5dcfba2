/** Loads the faults specified by `--nemesis`, and rejects any that the test cannot use. */
import { EnvironmentError, UsageError } from '../errors.ts';
import { linkIn, type Fault } from '../fault.ts';
import { CLIENTS, type Runtime } from '../runtime.ts';
import { didYouMean } from '../support/did-you-mean.ts';
import { command, docs } from '../support/hints.ts';
import { rolesOf, type System } from '../system.ts';
import type { NamedFault } from './parse.ts';
import { availableNames } from './plugin-options.ts';
import { loadFault } from './plugins.ts';

/** A fault that a test may inject. */
export interface ChosenFault {
  readonly fault: Fault;
  /** The name or path by which the fault is loaded. */
  readonly specifier: string;
  /** The only variant to use. By default the seed chooses one for each injection. */
  readonly variant?: string | undefined;
}

/**
 * Loads the specified faults. Throws a {@link UsageError} if a fault does not exist, or if it needs something that the
 * runtime or the system does not provide.
 */
export async function loadNamedFaults(
  named: readonly NamedFault[],
  runtime: Pick<Runtime, 'name' | 'subject' | 'capabilities'>,
  system: System,
): Promise<readonly ChosenFault[]> {
  const chosen: ChosenFault[] = [];
  for (const { name: specifier, variant } of named) {
    const fault = await loadFault(specifier);
    if (chosen.some((other) => other.fault.name === fault.name && other.fault !== fault))
      throw new UsageError(`${specifier}: another selected fault has the same name, ${fault.name}`, {
        hint: 'Rename one of them, because the history identifies faults by name.',
      });
    requireCapabilities(fault, runtime);
    requireFeatures(fault, system);
    if (variant !== undefined) requireVariant(fault, variant, system);
    chosen.push({ fault, specifier, variant });
  }
  return chosen;
}

/**
 * Verifies that the capabilities these faults need work on this machine. Throws an {@link EnvironmentError} if any of
 * them does not.
 */
export async function requireMachineSupports(
  faults: Iterable<Fault>,
  runtime: Pick<Runtime, 'whyUnavailable'>,
): Promise<void> {
  const neededBy = new Map(
    [...faults].flatMap(({ name, needs }) => needs.map((need) => [need, name] as const)),
  );
  for (const [capability, name] of neededBy) {
    const reason = await runtime.whyUnavailable?.(capability);
    if (reason !== undefined)
      throw new EnvironmentError(`${name} is not supported on this machine: ${reason}`, {
        hint: `Omit this fault, or choose another runtime. \`${command('doctor')}\` shows what works here.`,
      });
  }
}

/** Throws a {@link UsageError} unless both ends of each link, as in `reset:api..db`, are roles, nodes or the clients. */
export function requireLinkEnds(
  chosen: readonly ChosenFault[],
  system: System,
  nodes: readonly string[],
): void {
  const known = [...new Set([...rolesOf(system), ...nodes, CLIENTS])];
  for (const { fault, variant = '' } of chosen) {
    const link = linkIn(variant);
    const unknown = link && [link.from, link.to].find((end) => !known.includes(end));
    if (unknown !== undefined)
      throw new UsageError(
        `${fault.name}:${variant}: ${system.name} has no node or role ${JSON.stringify(unknown)}`,
        {
          hint: `${didYouMean(unknown, known)}${availableNames(known)}`,
        },
      );
    if (link?.to === CLIENTS)
      throw new UsageError(
        `${fault.name}:${variant}: the clients only make calls, so they cannot be the second end of a link`,
        {
          hint: `Name the caller first: ${fault.name}:${CLIENTS}..${link.from}`,
        },
      );
  }
}

/** Returns the variants that the seed may choose for this fault on this system. */
export const variantsOf = (fault: Fault, system: System): readonly string[] =>
  fault.variantsOf?.(system) ?? fault.variants;

function requireCapabilities(
  { name, needs }: Fault,
  runtime: Pick<Runtime, 'name' | 'subject' | 'capabilities'>,
): void {
  const missing = needs.filter((need) => !runtime.capabilities.has(need));
  if (missing.length > 0)
    throw new UsageError(
      `${name} is not supported by ${runtime.subject ?? `the runtime ${runtime.name}`}: it needs ${missing.join(', ')}`,
      {
        hint: runtime.subject
          ? 'Omit this fault. `--nemesis all` selects the faults that are supported.'
          : 'Choose another runtime, or omit this fault.',
      },
    );
}

function requireFeatures({ name, needsFeatures = [] }: Fault, system: System): void {
  const undefinedFeatures = needsFeatures.filter((feature) => system[feature] === undefined);
  if (undefinedFeatures.length > 0)
    throw new UsageError(
      `${name} is not supported by ${system.name}, which does not define ${undefinedFeatures.join(', ')}`,
      {
        hint: `Add \`${undefinedFeatures[0]}\` to its system.ts (${docs(undefinedFeatures[0] === 'databases' ? 'how-to/an-application.md' : 'how-to/a-system.md')}), or omit this fault.`,
      },
    );
}

/**
 * Throws unless the variant is one of the fault's own variants, `@` followed by a role of the system, or a link such as
 * `api..db`.
 */
function requireVariant(fault: Fault, variant: string, system: System): void {
  const { name, namedVariants = [] } = fault;
  const variants = [...variantsOf(fault, system), ...namedVariants];
  if (linkIn(variant)) {
    if (variants.includes('link')) return;
    throw new UsageError(`${name} cannot target a link, as in ${name}:${variant}`, {
      hint: `Use a network fault, as in partition:${variant}. ${availableNames(variants)}`,
    });
  }
  if (!variant.startsWith('@')) {
    if (!variants.includes(variant))
      throw new UsageError(`${name} has no variant ${JSON.stringify(variant)}`, {
        hint: availableNames(variants),
      });
    if (variant === 'leader' && system.leaders === undefined)
      throw new UsageError(
        `${name}:leader needs to know the leader, and ${system.name} does not define \`leaders\``,
        {
          hint: `Add \`leaders(nodes)\`, which queries the nodes and returns the current leaders, as in [{ node: "n1" }] (${docs('how-to/a-system.md')}). Or omit \`:leader\`.`,
        },
      );
    return;
  }
  if (!variants.includes('leader') && !variants.includes('service'))
    throw new UsageError(`${name} cannot target a role, as in ${name}:${variant}`, {
      hint: availableNames(variants),
    });
  const roles = rolesOf(system);
  if (roles.includes(variant.slice(1))) return;
  throw new UsageError(`${system.name} has no role ${JSON.stringify(variant.slice(1))}`, {
    hint:
      roles.length > 0
        ? availableNames(roles.map((role) => `@${role}`))
        : 'The system does not define any roles.',
  });
}
