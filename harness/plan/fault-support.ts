import type { Fault } from '../fault.ts';
import type { Capability, Diagnosis, Runtime } from '../runtime.ts';
import { loadAll } from './plugins.ts';

/** Whether a runtime supports a fault: the mechanism if it does, otherwise the reason and a remedy. */
export interface Support {
  readonly works: boolean;
  readonly detail: string;
  /** The `what` of the machine's diagnosis that is the reason. */
  readonly lacks?: string;
}

/** Kept, because a swarm asks for each of its tests. */
let builtIn: ReturnType<typeof loadAll> | undefined;

/** All built-in faults, sorted by name. */
export const allFaults = async (): Promise<readonly Fault[]> =>
  [...((await (builtIn ??= loadAll('fault'))) as ReadonlyMap<string, Fault>).values()].toSorted((a, b) =>
    a.name < b.name ? -1 : 1,
  );

/**
 * Compare what a fault needs with what a runtime provides. With the diagnoses of a machine, the answer
 * applies to that machine, otherwise to any.
 */
export function supportOf(
  { needs }: Fault,
  {
    name,
    subject,
    capabilities,
    mechanisms = {},
  }: Pick<Runtime, 'name' | 'subject' | 'capabilities' | 'mechanisms'>,
  diagnoses: readonly Diagnosis[] = [],
): Support {
  const missing = needs.filter((need) => !capabilities.has(need));
  if (missing.length > 0)
    return {
      works: false,
      detail: `${name} cannot ${missing.map(describe).join(', ')}${subject ? ` for ${subject}` : ''}`,
    };
  const failed = diagnoses.find(
    ({ works, capability, isOptional = false }) =>
      !works && !isOptional && (capability === undefined || needs.includes(capability)),
  );
  if (failed) {
    const { what, detail, hint } = failed;
    return {
      works: false,
      lacks: what,
      detail: `${what}: ${detail}${hint === undefined ? '' : `. ${hint}`}`,
    };
  }
  const used = [...new Set(needs.flatMap((need) => mechanisms[need] ?? []))];
  return { works: true, detail: needs.length === 0 ? 'requests to the system itself' : used.join('; ') };
}

const describe = (capability: Capability): string => descriptions[capability];
const descriptions: Readonly<Record<Capability, string>> = {
  kill: 'kill nodes',
  stop: 'stop nodes gracefully',
  pause: 'pause nodes',
  cut: 'cut links',
  shape: 'shape links',
  connections: 'act on single TCP connections',
  clock: 'change clocks',
  limit: 'limit the resources of processes',
  group: 'use control groups',
  disk: 'inject disk faults',
  exec: 'run programs in nodes',
  write: 'write files into nodes',
  upgrade: 'replace nodes by another version',
};
