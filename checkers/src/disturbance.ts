import type { Disturbance } from './checker.ts';

/** How long elections and reconnections may take after a fault has ended, unless the fault says otherwise. */
export const AFTERMATH_NS = 10e9;

/** The time and the place at which something went wrong. Times are in nanoseconds on the history's clock. */
export interface Occasion {
  readonly from: number;
  readonly to: number;
  /**
   * The nodes that can have had a part in it. Omit this if any node can, as with a request that a node may have
   * forwarded or replicated.
   */
  readonly nodes?: readonly string[] | undefined;
}

/**
 * Returns whether a fault was close enough, in time and in place, to explain something that went wrong. It must have
 * begun by the end of the occasion, its aftermath must have lasted until the beginning, and it must have been able to
 * affect one of the occasion's nodes.
 */
export function isCloseTo(fault: Disturbance, { from, to, nodes }: Occasion): boolean {
  if (fault.from > to || fault.to + (fault.aftermath ?? AFTERMATH_NS) < from) return false;
  return nodes === undefined || fault.nodes === undefined || fault.nodes.some((node) => nodes.includes(node));
}
