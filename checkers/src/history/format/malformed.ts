/** A place in a file. Both count from 1. */
export interface Position {
  readonly line: number;
  readonly column: number;
}

/**
 * A file does not match its format. The message contains the position, the expected content and the actual
 * one: `history.jsonl:17:42: expected a number after "time", found "soon"`.
 */
export class MalformedHistory extends Error {
  override readonly name = 'MalformedHistory';
  readonly file: string;
  /** From 1. */
  readonly line: number;
  readonly column: number;
  readonly expected: string;

  constructor(where: Position & { readonly file: string }, expected: string, found?: string) {
    const tail = found === undefined ? '' : `, found ${excerpt(found)}`;
    super(`${where.file}:${where.line}:${where.column}: expected ${expected}${tail}`);
    this.file = where.file;
    this.line = where.line;
    this.column = where.column;
    this.expected = expected;
  }
}

/**
 * The position of an error of `JSON.parse`. Some engines report it; others quote the unexpected character
 * with ten characters before and after it.
 */
export function jsonErrorPosition(error: unknown, text: string): number {
  const message = String(error);
  const position = /position (\d+)/.exec(message);
  if (position) return Number(position[1]);
  const [, token, before, shown] =
    /token '([\s\S]+?)', (\.\.\.)?"([\s\S]*?)"(?:\.\.\.)? is not valid JSON$/.exec(message) ?? [];
  if (token === undefined || shown === undefined) return text.length;
  const at = text.indexOf(shown);
  return before ? at + SHOWN_BEFORE : at + shown.indexOf(token, Math.max(0, shown.length - 1 - SHOWN_BEFORE));
}

const SHOWN_BEFORE = 10;

/** The beginning of a text, escaped and on one line. */
function excerpt(text: string): string {
  const short = text.length > 40 ? `${text.slice(0, 40)}…` : text;
  return short === '' ? 'the end of the line' : JSON.stringify(short);
}
