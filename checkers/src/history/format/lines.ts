import { parseJson } from '../../exact-json.ts';
import { jsonErrorPosition, MalformedHistory } from './malformed.ts';
import { checkNesting } from './nesting.ts';

/** The incomplete last line of a file, left by a writer that was killed. */
export interface Torn {
  /** From 1. All earlier lines were read. */
  readonly line: number;
  readonly bytes: number;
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
