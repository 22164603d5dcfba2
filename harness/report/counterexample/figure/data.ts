import { printJson } from 'knossos-js/results';
import type { ShownOperation } from '../../../record/result.ts';
import { asciiJson } from '../../markup/html.ts';
import { sha256 } from '../../../support/sha256.ts';

/** Longer strings and fields, in characters, are replaced by their digests to limit the page's size. */
const [LONGEST_TEXT, LONGEST_FIELD] = [1000, 100_000];

/**
 * The operation's fields as `data-…` attributes, in JSON as in `result.json`. Tests read them back from the figure and check that
 * the shown operations violate the model. Digests keep equal values equal.
 */
export function dataAttributes(operation: ShownOperation): Record<string, string> {
  return Object.fromEntries(
    Object.entries(operation).map(([field, content]) => {
      const json = printJson(shortened(content));
      return [`data-${field}`, asciiJson(json.length > LONGEST_FIELD ? JSON.stringify(digest(json)) : json)];
    }),
  );
}

/** The same value with digests in place of long strings. */
function shortened(content: unknown): unknown {
  if (typeof content === 'string') return content.length > LONGEST_TEXT ? digest(content) : content;
  if (typeof content !== 'object' || content === null) return content;
  if (Array.isArray(content)) return content.map(shortened);
  return Object.fromEntries(Object.entries(content).map(([name, part]) => [name, shortened(part)]));
}

function digest(text: string): string {
  return `sha256:${sha256(text)}`;
}
