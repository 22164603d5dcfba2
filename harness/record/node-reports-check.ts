import { explanationOf, type Explained } from 'knossos-js/results';
import type { AnnotationNamed } from './annotations.ts';

/** The name of the check that looks for contradictions in what the nodes report about themselves. */
export const NODE_REPORTS = 'reports of the nodes';
/** The name of the check that looks for contradictions among the reports in the nodes' output. */
export const PRINTED_REPORTS = 'printed reports';

/**
 * Returns the name of a check against the specification `name`. Such a check examines the events in the nodes' output.
 */
export const specificationCheck = (name: string): string => `specification ${name}`;

/**
 * Returns true if the named check examines what the nodes report about themselves, rather than what clients observed.
 * This includes checks of the nodes' events against a specification.
 */
export const isCheckOfNodes = (name: unknown): boolean =>
  name === NODE_REPORTS || name === PRINTED_REPORTS || String(name).startsWith(specificationCheck(''));

/** Returns the explanation stored in a `violation` annotation, without the timestamp. */
export const reportOf = ({ what, details }: AnnotationNamed<'violation'>): Explained => ({
  explanation: what,
  explanationParts: details?.parts,
});

/**
 * Returns the parts of a violation's explanation that quote the system under test. An explanation that is not
 * split into parts counts as a single quotation.
 */
export function quotesIn(report: Explained): string[] {
  if (report.explanationParts === undefined) return [report.explanation];
  return explanationOf(report).parts.flatMap((part) => (typeof part === 'string' ? [] : part.text));
}

/**
 * Returns every token in these quotations that could be the name of a key. The text comes from the system under test,
 * so its format is unknown.
 */
export const keysIn = (quotes: readonly string[]): ReadonlySet<unknown> =>
  new Set(quotes.flatMap((quote) => quote.split(/[\s,"]/)));
