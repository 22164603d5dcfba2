/**
 * # JSON with numbers of any length
 *
 * `JSON.parse` rounds integers beyond 2⁵³, so two different 63-bit ids can become equal. This module parses such an
 * integer as a `bigint`, and prints it with all its digits. A decimal that has more digits than any `number` needs
 * becomes a string, so that different decimals stay different. All other numbers remain `number`s, so that equal values
 * have the same type.
 */

/** A JSON number that is shorter than this many characters is always parsed exactly. */
const LONG_NUMBER = 16;

/**
 * Returns whether the text has {@link LONG_NUMBER} characters in a row that are all digits or decimal points. Unlike a
 * regular expression, this loop can skip most characters.
 */
function hasLongNumber(text: string): boolean {
  for (let end = LONG_NUMBER - 1, at = end; end < text.length; at--) {
    const code = text.charCodeAt(at);
    if (code !== 0x2e && (code < 0x30 || code > 0x39)) at = (end = at + LONG_NUMBER) + 1;
    else if (end - at === LONG_NUMBER - 1) return true;
  }
  return false;
}

/**
 * Parses JSON like `JSON.parse`, and throws the same errors. Integers beyond 2⁵³ become `bigint`s, unless they are
 * written with a fraction or an exponent. Decimals with more than 17 significant digits become strings. It runs in
 * linear time.
 */
export function parseJson(text: string): unknown {
  const value: unknown = JSON.parse(text);
  return hasLongNumber(text) ? parseLongNumbers(text, longDecimal) : value;
}

/**
 * Parses JSON like {@link parseJson}, but for values that will be printed again. A decimal with too many digits for a
 * `number` is later printed with its original digits, and not as a string.
 */
export function parseJsonForPrinting(text: string): unknown {
  const value: unknown = JSON.parse(text);
  return hasLongNumber(text)
    ? parseLongNumbers(text, (decimal) => (longDecimal(decimal) ? `\\u0000d${decimal}` : undefined))
    : value;
}

/**
 * Parses JSON without rounding long numbers, by first replacing each of them with a string. The string begins with a
 * NUL, followed by `n` for an integer or `d` for a decimal. To avoid confusion, a real string that begins with a NUL
 * gets a second NUL.
 */
function parseLongNumbers(text: string, textOf: (decimal: string) => string | undefined): unknown {
  const marked = text.replaceAll(
    /"(?:[^"\\]|\\.)*"(\s*:)?|-?\d[\d.eE+-]*/g,
    (token: string, colon: string | undefined) => {
      if (token.startsWith('"'))
        return colon === undefined && token.startsWith('"\\u0000') ? `"\\u0000${token.slice(1)}` : token;
      if (token.length <= 15) return token;
      if (typeof wholeNumber(token) === 'bigint') return `"\\u0000n${token}"`;
      const decimal = textOf(token);
      return decimal === undefined ? token : `"${decimal}"`;
    },
  );
  return unmarked(JSON.parse(marked));
}

/**
 * Converts the strings that stand for long numbers back into numbers. Doing this in a `JSON.parse` reviver would take
 * several times as long.
 */
function unmarked(value: unknown): unknown {
  if (typeof value === 'object' && value !== null) {
    const parts = value as Record<string, unknown>;
    for (const name of Object.keys(parts)) {
      const part = unmarked(parts[name]);
      if (part !== parts[name]) parts[name] = part;
    }
  }
  if (typeof value !== 'string' || !value.startsWith('\0')) return value;
  if (value.startsWith('\0d')) return JSON.rawJSON(value.slice(2));
  return value.startsWith('\0n') ? BigInt(value.slice(2)) : value.slice(1);
}

/**
 * Parses a decimal integer as a `number` if that is exact, and as a `bigint` otherwise. Returns `undefined` if the text
 * is not an integer.
 */
export function wholeNumber(digits: string): number | bigint | undefined {
  if (!/^[+-]?\d+$/.test(digits)) return undefined;
  const number = Number(digits);
  return Number.isSafeInteger(number) ? number : BigInt(digits.replace('+', ''));
}

/** This many significant digits are enough to distinguish any `number` from all others. */
export const DIGITS_OF_A_NUMBER = 17;

/**
 * Detects a decimal that has too many significant digits to be stored as a `number`, and returns it without trailing
 * zeros. For any other token, it returns `undefined`.
 */
export function longDecimal(token: string, exactDigits: number = DIGITS_OF_A_NUMBER): string | undefined {
  const [, sign, whole = '', fraction = '', exponent = ''] =
    /^([+-]?)0*(\d*)\.(\d*?)0*([eE].*)?$/.exec(token) ?? [];
  if (sign === undefined || `${whole}${fraction}`.replace(/^0+/, '').length <= exactDigits) return undefined;
  return `${sign.replace('+', '')}${whole || '0'}.${fraction || '0'}${exponent.replace('E', 'e')}`;
}

/**
 * Prints a value like `JSON.stringify`, but also prints `bigint`s, with all their digits. Returns the empty string for
 * `undefined`, and `…` for a value that is circular or nested too deeply. If `indent` is given, each element goes on its own line,
 * indented by that many spaces per level.
 */
export function printJson(value: unknown, indent = 0): string {
  try {
    return JSON.stringify(value, undefined, indent) ?? '';
  } catch {
    // `JSON.stringify` throws on `bigint`s, so fall back to the printer below.
  }
  try {
    return printParts(value, indent, '\n') ?? '';
  } catch {
    return '…';
  }
}

/** Prints a value recursively. `newline` is a line break followed by the indentation of the value, and `outer` holds the values that contain it. */
function printParts(
  value: unknown,
  indent: number,
  newline: string,
  outer = new Set<object>(),
): string | undefined {
  if (typeof value === 'bigint') return String(value);
  if (JSON.isRawJSON(value)) return value.rawJSON;
  if (typeof value !== 'object' || value === null || 'toJSON' in value) return JSON.stringify(value);
  if (outer.has(value)) throw new TypeError('the value is circular');
  outer.add(value);
  const inner = newline + ' '.repeat(indent);
  const parts = Array.isArray(value)
    ? value.map((part) => printParts(part, indent, inner, outer) ?? 'null')
    : Object.entries(value).flatMap(([name, part]) => {
        const text = printParts(part, indent, inner, outer);
        return text === undefined ? [] : [`${JSON.stringify(name)}:${indent > 0 ? ' ' : ''}${text}`];
      });
  outer.delete(value);
  const content =
    indent > 0 && parts.length > 0 ? `${inner}${parts.join(`,${inner}`)}${newline}` : parts.join();
  return Array.isArray(value) ? `[${content}]` : `{${content}}`;
}
