import { LabrysError, NodeError } from '../errors.ts';
import { errorLine } from '../support/inspect-error.ts';
import { locatedMessage } from '../support/source-location.ts';
import { withFullStop } from '../support/full-stop.ts';

/** Format an error as sentences: the message, the relevant line of the node's output, and the hint. */
export function errorMessage(error: Error): string {
  const line = error instanceof NodeError ? errorLine(error.lastLines) : undefined;
  const hint = error instanceof LabrysError ? error.hint : undefined;
  return [
    error instanceof LabrysError ? error.message : locatedMessage(error),
    line === undefined ? '' : `Its last output was “${line}”`,
    capital(hint ?? ''),
  ]
    .map(sentence)
    .filter((text) => text !== '')
    .join(' ');
}

function sentence(text: string): string {
  return withFullStop(text.trim());
}

const capital = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1);
