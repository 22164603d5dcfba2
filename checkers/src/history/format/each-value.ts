import { resized } from '../../tools/doubled.ts';
import { decodeText } from './decode-text.ts';
import type { LineScanner } from './line-scanner.ts';
import type { Torn } from './lines.ts';
import type { Position } from './malformed.ts';
import { hasShortLine, piecesOfSource, type Source } from './source.ts';

/** A value at the top level of a file, or in a list there, and where it begins. */
export interface PlacedValue extends Position {
  readonly value: unknown;
}

/** A general parser, which takes a file in pieces of any length. Its methods throw a `MalformedHistory`. */
export interface Parser {
  /** Whether the next piece may begin a value. */
  readonly isBetweenValues: boolean;
  /** Takes the next piece, and returns the values that it completes. `isLast` if the file ends with it. */
  push(text: string, isLast?: boolean): readonly PlacedValue[];
  /** Passes over a line that was read by other means. */
  skipLine(): void;
  /** After the last piece: where the last value or its list is incomplete, if one is. */
  torn(): Torn | undefined;
}

/** The maximum length of one value. Beyond it, a bracket or a quote is missing. */
export const VALUE_LENGTH_MAX: number = 2 ** 28;

/**
 * Goes through the values of a file in JSON or EDN, in any layout. It calls `scanned` for a line with one plain record, whose
 * fields are then in `lines`, and `parsed` for any other value. Stops when one of them returns `false`. Linear.
 */
export function eachValue(
  lines: LineScanner,
  parser: Parser,
  parsed: (value: unknown, position: Position) => boolean,
  scanned: () => boolean,
): Torn | undefined {
  const parse = (text: string, isLast = false): boolean =>
    parser.push(text, isLast).every((found) => parsed(found.value, found));
  let goesOn = true;
  if (hasShortLine(lines.source))
    lines.eachLine(
      () => {
        if (!parser.isBetweenValues || !lines.scan(true)) return (goesOn = parse(lines.text(true)));
        parser.skipLine();
        return (goesOn = scanned());
      },
      () => false,
    );
  else for (const text of textsOf(lines.source)) if (!(goesOn = parse(text))) break;
  return goesOn && parse('', true) ? parser.torn() : undefined;
}

/** Each piece but the first begins with a character of ASCII, so none is split. */
function* textsOf(source: Source): Generator<string> {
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
