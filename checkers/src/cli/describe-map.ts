import type { Verdict } from '../checker.ts';
import { escapeControls } from '../escape-controls.ts';
import type { MapLine } from '../registers/map/inferred.ts';
import type { Proof } from '../transactions/levels.ts';

/**
 * A verdict with the results for all other consistency models: isolation levels for transactions, a map for
 * registers.
 */
export interface MappedVerdict extends Verdict {
  readonly levels?: Readonly<Record<string, Proof>>;
  readonly map?: readonly MapLine[];
}

/** The consistency map, one model a line. Empty if no result is known. */
export function describeMap({
  levels = {},
  map = [],
  anomalies,
  reason: verdictReason,
}: MappedVerdict): string {
  const proofs = [...Object.values(levels), ...map.map(({ proof }) => proof)];
  if (proofs.every((proof) => proof === 'unknown')) return '';
  // Omit reasons that are printed elsewhere: that of the verdict, those of the anomalies, and earlier ones of
  // the map.
  const printed = new Set<string | undefined>([
    undefined,
    verdictReason,
    ...anomalies.map(({ explanation }) => explanation),
  ]);
  const lines = [
    ...Object.entries(levels).map(([level, proof]) => `    ${proof.padEnd(8)} ${level}\n`),
    ...map.map(({ promise, proof, reason }) => {
      const suffix = printed.has(reason) ? '' : `: ${escapeControls(reason as string)}`;
      printed.add(reason);
      return `    ${proof.padEnd(8)} ${promise}${promise === 'PRAM' ? ' (each session’s writes are seen in order)' : ''}${suffix}\n`;
    }),
  ];
  return `\n  consistency map\n${lines.join('')}`;
}
