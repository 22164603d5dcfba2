import { parseJson } from '../../exact-json.ts';
import { decodeText } from './decode-text.ts';
import { jsonErrorPosition, MalformedHistory } from './malformed.ts';
import { checkNesting } from './nesting.ts';
import { blocksOf, type Source } from './source.ts';

/** The incomplete last line of a file, left by a writer that was killed. */
export interface Torn {
  /** From 1. All earlier lines were read. */
  readonly line: number;
  readonly bytes: number;
}

/**
 * Parses each line that is not empty, and passes it to `visit` with its number, from 1. The file is read in pieces. If `parse`
 * throws a {@link MalformedHistory} for an unterminated last line that follows others, that line is returned as torn. Linear.
 */
export function eachLine<T>(
  source: Source,
  file: string,
  parse: (text: string, file: string, line: number) => T,
  visit: (parsed: T, text: string, line: number) => void,
): Torn | undefined {
  let line = 1;
  for (const { bytes, length } of blocksOf(source)) {
    const texts = decodeText(bytes.subarray(0, length), file, line--).split('\n');
    for (const [i, text] of texts.entries()) {
      line++;
      if (text.trim() === '') continue;
      let parsed: T;
      try {
        parsed = parse(text, file, line);
      } catch (error) {
        if (i < texts.length - 1 || line === 1 || !(error instanceof MalformedHistory)) throw error;
        return { line, bytes: length };
      }
      visit(parsed, text, line);
    }
  }
  return undefined;
}

/** Parses JSON that begins in this line of a file, and in this column. Throws a {@link MalformedHistory} with the position of an error. */
export function parseJsonAt(text: string, file: string, line: number, column = 1): unknown {
  checkNesting(text, file, line);
  try {
    return parseJson(text);
  } catch (error) {
    const at = jsonErrorPosition(error, text);
    const before = text.slice(0, at).split('\n');
    const where = { file, line: line + before.length - 1, column: before.length > 1 ? 1 : column };
    where.column += before[before.length - 1].length;
    throw new MalformedHistory(where, 'JSON', text.slice(at).split('\n', 1)[0]);
  }
}
