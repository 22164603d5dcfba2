import { thisHarness } from './owner.ts';

/** The labels that are attached to everything a run creates on an engine, so that leftovers can be found. */
export const RUN = 'labrys.run';
export const HARNESS = 'labrys.harness';
/** The label that holds the name of a container's node, or `agent` for the agent's container. */
export const NODE = 'labrys.node';
/** A label that only the agent's container has. {@link NODE} does not identify it, because a node may be called `agent`. */
export const AGENT = 'labrys.agent';
/** A label on the images that Labrys builds. It holds a hash of all the inputs of the build. */
export const INPUTS = 'labrys.inputs';

export function labelsOf(run: string, extra: Readonly<Record<string, string>> = {}): Record<string, string> {
  return { [RUN]: run, [HARNESS]: thisHarness(), ...extra };
}

/**
 * Returns the name of a run's network and packet filter table, or the name of a node's container if `node` is given.
 */
export function resourceName(run: string, node?: string): string {
  return node === undefined ? `labrys-${run}` : `labrys-${run}-${node}`;
}
