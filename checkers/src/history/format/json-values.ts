import { resized } from '../../tools/doubled.ts';
import type { Position } from './edn.ts';
import { parseJsonAt, type Torn } from './lines.ts';
import { MalformedHistory, jsonErrorPosition } from './malformed.ts';
import { MAX_NESTING, NESTING_LIMIT } from './nesting.ts';
import { decodeText } from './decode-text.ts';
import { piecesOfSource, TEXT_BYTES_MAX, type Source } from './source.ts';

export interface JsonValue extends Position {
  readonly value: unknown;
}

/**
 * Calls `visit` with the objects in a file that has one after another, or in its arrays. It reads the file in pieces. Returns where the
 * last object or its array is incomplete, if one is. Linear.
 */
export function eachJsonValue(
  source: Source,
  file: string,
  visit: (value: JsonValue) => void,
): Torn | undefined {
  /** Positions count from the beginning of the current piece. */
  let [at, start, lineStart] = [0, 0, 0];
  let [depth, line, first, column] = [0, 1, 1, 1];
  let [isInString, isInArray, hasComma] = [false, false, false];
  /** What earlier pieces hold of the current value. */
  let begun = '';
  for (const text of textsOf(source)) {
    for (; at < text.length; at++) {
      const code = text.charCodeAt(at);
      if (isInString) {
        if (code === BACKSLASH) at++;
        else isInString = code !== QUOTE;
      } else if (code === NEWLINE) [line, lineStart] = [line + 1, at + 1];
      else if (depth > 0) {
        if (code === QUOTE) isInString = true;
        else if (code === OPEN_MAP || code === OPEN_LIST) {
          if (++depth + Number(isInArray) > MAX_NESTING)
            throw new MalformedHistory(
              { file, line, column: at - lineStart + 1 },
              NESTING_LIMIT,
              text.slice(at, at + 60),
            );
        } else if ((code === CLOSE_MAP || code === CLOSE_LIST) && --depth === 0) {
          visit({
            value: parseJsonAt(begun + text.slice(start, at + 1), file, first, column),
            line: first,
            column,
          });
          begun = '';
        }
      } else if (code === (isInArray ? CLOSE_LIST : OPEN_LIST)) [isInArray, hasComma] = [!isInArray, false];
      else if (code === OPEN_MAP || code === OPEN_LIST)
        [depth, start, first, column, hasComma] = [1, at, line, at - lineStart + 1, false];
      else if (code === COMMA && !hasComma) hasComma = true;
      else if (code !== SPACE && /\S/.test(text[at])) {
        const found = /^.[^[\]{]*/s.exec(text.slice(at))?.[0].trim();
        throw new MalformedHistory({ file, line, column: at - lineStart + 1 }, 'a JSON object', found);
      }
    }
    if (begun.length > TEXT_BYTES_MAX / 2)
      throw new MalformedHistory({ file, line: first, column }, 'a value of less than 256 MiB');
    if (depth > 0) begun += text.slice(start);
    [at, start, lineStart] = [at - text.length, 0, lineStart - text.length];
  }
  if (depth > 0 && !isIncomplete(begun.trimEnd())) parseJsonAt(begun, file, first, column);
  return depth > 0 || isInArray ? { line, bytes: begun.length } : undefined;
}

const [NEWLINE, SPACE, QUOTE, COMMA, BACKSLASH] = [0x0a, 0x20, 0x22, 0x2c, 0x5c];
const [OPEN_LIST, CLOSE_LIST, OPEN_MAP, CLOSE_MAP] = [0x5b, 0x5d, 0x7b, 0x7d];

/** Each piece but the first begins with a character of ASCII, so none is split. */
function* textsOf(source: Source): Generator<string> {
  if (typeof source === 'string') return yield source;
  let [bytes, length] = [new Uint8Array(), 0];
  for (const piece of piecesOfSource(source)) {
    if (length + piece.length > bytes.length) bytes = resized(bytes, 2 * (length + piece.length));
    bytes.set(piece, length);
    const last = piece.findLastIndex((byte) => byte < 0x80);
    const end = last < 0 ? 0 : length + last;
    yield decodeText(bytes.subarray(0, end));
    bytes.copyWithin(0, end, length + piece.length);
    length += piece.length - end;
  }
  yield decodeText(bytes.subarray(0, length));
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
