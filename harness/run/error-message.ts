import { LabrysError, NodeError } from '../errors.ts';
import { errorLine } from '../support/inspect-error.ts';
import { locatedMessage } from '../support/source-location.ts';
import { punctuateForeign } from '../support/foreign-sentence.ts';
import { masked } from '../support/secrets.ts';

/**
 * Formats an error as complete sentences, which give the message, the relevant line of the node's output, and the hint.
 */
export function errorMessage(error: Error): string {
  const line = error instanceof NodeError ? errorLine(error.lastLines) : undefined;
  const hint = error instanceof LabrysError ? error.hint : undefined;
  // Do not rely on the message's punctuation. The error may come from a user's file, and even Labrys' own messages
  // often end by quoting another program.
  const message = error instanceof LabrysError ? error.message : locatedMessage(error);
  const text = [
    punctuateForeign(message.trim()),
    line !== undefined && `Its last output was “${line}”.`,
    hint,
  ]
    .filter(Boolean)
    .join(' ');
  return masked(text);
}
