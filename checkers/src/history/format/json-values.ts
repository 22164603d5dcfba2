import type { Position } from './edn.ts';
import { parseJsonAt, type Torn } from './lines.ts';
import { MalformedHistory, jsonErrorPosition } from './malformed.ts';
import { checkNesting } from './nesting.ts';

export interface JsonValue extends Position {
  readonly value: unknown;
}

/** The objects in a text that has one after another, or in its arrays. `torn` if the last one or its array is incomplete. Linear. */
export function jsonValues(
  text: string,
  file: string,
): { readonly values: readonly JsonValue[]; readonly torn?: Torn } {
  checkNesting(text, file);
  const values: JsonValue[] = [];
  let [depth, start, end, line, lineStart] = [0, 0, 0, 1, 0];
  let at: Position = { line, column: 1 };
  let isInArray = false;
  /** Skips the text between two values, which may only hold a comma. */
  const skipTo = (index: number): void => {
    const [between = ''] = /^\s*,?\s*/.exec(text.slice(end, index)) ?? [];
    const from = end + between.length;
    end = index + 1;
    if (from === index) return;
    const before = text.slice(0, from).split('\n');
    const where = { file, line: before.length, column: before[before.length - 1].length + 1 };
    throw new MalformedHistory(where, 'a JSON object', text.slice(from, index).trim());
  };
  for (const { 0: token, index } of text.matchAll(/"(?:[^"\\]|\\.)*(?:"|\\?$)|[[\]{}\n]/g)) {
    if (token === '\n') [line, lineStart] = [line + 1, index + 1];
    else if (depth === 0 && token === (isInArray ? ']' : '[')) {
      skipTo(index);
      isInArray = !isInArray;
    } else if (token === '{' || token === '[') {
      if (depth++ > 0) continue;
      skipTo(index);
      [start, at] = [index, { line, column: index - lineStart + 1 }];
    } else if (depth > 0 && (token === '}' || token === ']') && --depth === 0) {
      end = index + 1;
      values.push({ value: parseJsonAt(text.slice(start, end), file, at.line, at.column), ...at });
    }
  }
  if (depth === 0) skipTo(text.length);
  else if (!isIncomplete(text.slice(start).trimEnd()))
    parseJsonAt(text.slice(start), file, at.line, at.column);
  return {
    values,
    ...((depth > 0 || isInArray) && { torn: { line, bytes: depth > 0 ? text.length - start : 0 } }),
  };
}

/** Whether a text is the beginning of a value. If something is missing in the middle of a file, that is an error. */
function isIncomplete(text: string): boolean {
  try {
    JSON.parse(text);
    return false;
  } catch (error) {
    return jsonErrorPosition(error, text) >= text.length;
  }
}
