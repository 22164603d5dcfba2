import type { EvidenceLine } from '../record/result.ts';

/** A row of the evidence table, with a sentence for the case that the evidence is missing. */
export interface Finding extends EvidenceLine {
  /** Set for the findings that the verdict treats differently from the others. */
  readonly kind?: 'crash' | 'availability';
  readonly shortfall: string;
  /** The reason for the verdict `undecided`. Default: `not enough evidence`. */
  readonly reason?: string;
  /** A pass requires it even with `--evidence basic`. */
  readonly isBasic?: true;
  /** It exceeds a limit that the system sets. */
  readonly isViolation?: true;
}
