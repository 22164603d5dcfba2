/**
 * Defines the parts of the text that summarizes a result. The main statement may be preceded by the extent of a
 * violation, or followed by the caveat that a pass is not a proof.
 */
import { Phrase } from 'knossos-js/results';
import type { Result } from './result.ts';

/**
 * The caveat that is appended to the summary of every passing run, because a run covers only some of the possible
 * interleavings.
 */
export const NO_PROOF = 'This run found no violation. It does not prove that none exists.';

/** Returns a result's {@link Result.statement} as a phrase. */
export const statementOf = ({ statement }: Result): Phrase => new Phrase(statement);
