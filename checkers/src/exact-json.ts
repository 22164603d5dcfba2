/**
 * # JSON with numbers of any length
 *
 * `JSON.parse` rounds whole numbers beyond 2⁵³, so that two ids of 63 bits can become equal. Here such a
 * number is a `bigint`, and is printed with all its digits. A decimal with more digits than any `number` needs
 * becomes a text, so that different ones differ. All other numbers remain `number`s, so that equal values have
 * the same type.
 */

/** Any shorter number is exact. */
const LONG_NUMBER = 16;

/** Whether a text has {@link LONG_NUMBER} digits and points in a row. Unlike a regular expression, it skips most characters. */
function hasLongNumber(text: string): boolean {
  for (let end = LONG_NUMBER - 1, at = end; end < text.length; at--) {
    const code = text.charCodeAt(at);
    if (code !== 0x2e && (code < 0x30 || code > 0x39)) at = (end = at + LONG_NUMBER) + 1;
    else if (end - at === LONG_NUMBER - 1) return true;
  }
  return false;
}

/**
 * Parses JSON like `JSON.parse`, and throws the same errors. Whole numbers beyond 2⁵³ become `bigint`s,
 * unless they are written with a fraction or an exponent. Decimals of more than 17 significant digits become
 * strings. Linear.
 */
export function parseJson(text: string): unknown {
  const value: unknown = JSON.parse(text);
  return hasLongNumber(text) ? parseLongNumbers(text, longDecimal) : value;
}

/** `JSON.rawJSON` of Node 22 and later, which TypeScript's library lacks. */
const { rawJSON, isRawJSON } = JSON as {
  readonly rawJSON?: (text: string) => unknown;
  readonly isRawJSON?: (value: unknown) => value is { readonly rawJSON: string };
};

/**
 * Like {@link parseJson}, but long decimals are numbers with the same digits when they are printed again. Before Node 22, they
 * are rounded.
 */
export function parseJsonForPrinting(text: string): unknown {
  const value: unknown = JSON.parse(text);
  return hasLongNumber(text)
    ? parseLongNumbers(text, (decimal) =>
        rawJSON && longDecimal(decimal) ? `\\u0000d${decimal}` : undefined,
      )
    : value;
}

/**
 * Long numbers are parsed as strings that begin with a NUL and a letter: `n` for whole numbers, `d` for decimals that keep their
 * digits. Strings that begin with a NUL anyway get another one.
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

/** A reviver of `JSON.parse` takes several times as long. */
function unmarked(value: unknown): unknown {
  if (typeof value === 'object' && value !== null) {
    const parts = value as Record<string, unknown>;
    for (const name of Object.keys(parts)) {
      const part = unmarked(parts[name]);
      if (part !== parts[name]) parts[name] = part;
    }
  }
  if (typeof value !== 'string' || !value.startsWith('\0')) return value;
  if (value.startsWith('\0d')) return rawJSON?.(value.slice(2));
  return value.startsWith('\0n') ? BigInt(value.slice(2)) : value.slice(1);
}

/**
 * The value of a whole number in decimal digits: a `number` if that is exact, otherwise a `bigint`.
 * `undefined` for any other text.
 */
export function wholeNumber(digits: string): number | bigint | undefined {
  if (!/^[+-]?\d+$/.test(digits)) return undefined;
  const number = Number(digits);
  return Number.isSafeInteger(number) ? number : BigInt(digits.replace('+', ''));
}

/** Every `number` has a decimal of its own with at most this many significant digits. */
export const DIGITS_OF_A_NUMBER = 17;

/**
 * The text of a decimal with more significant digits than any `number` needs, without zeros at its end.
 * `undefined` for any other text.
 */
export function longDecimal(token: string, exactDigits: number = DIGITS_OF_A_NUMBER): string | undefined {
  const [, sign, whole = '', fraction = '', exponent = ''] =
    /^([+-]?)0*(\d*)\.(\d*?)0*([eE].*)?$/.exec(token) ?? [];
  if (sign === undefined || `${whole}${fraction}`.replace(/^0+/, '').length <= exactDigits) return undefined;
  return `${sign.replace('+', '')}${whole || '0'}.${fraction || '0'}${exponent.replace('E', 'e')}`;
}

/**
 * Prints a value like `JSON.stringify`, and `bigint`s with all their digits. The empty string for
 * `undefined`, and `…` for a value that is too deeply nested. With `indent`, each part is on its own line,
 * indented by this number of spaces per level.
 */
export function printJson(value: unknown, indent = 0): string {
  try {
    return JSON.stringify(value, undefined, indent) ?? '';
  } catch {
    // `JSON.stringify` rejects `bigint`s.
  }
  try {
    return printParts(value, indent, '\n') ?? '';
  } catch {
    return '…';
  }
}

/** `newline` is a line break with the indentation of the value. */
function printParts(value: unknown, indent: number, newline: string): string | undefined {
  if (typeof value === 'bigint') return String(value);
  if (isRawJSON?.(value)) return value.rawJSON;
  if (typeof value !== 'object' || value === null || 'toJSON' in value) return JSON.stringify(value);
  const inner = newline + ' '.repeat(indent);
  const parts = Array.isArray(value)
    ? value.map((part) => printParts(part, indent, inner) ?? 'null')
    : Object.entries(value).flatMap(([name, part]) => {
        const text = printParts(part, indent, inner);
        return text === undefined ? [] : [`${JSON.stringify(name)}:${indent > 0 ? ' ' : ''}${text}`];
      });
  const content =
    indent > 0 && parts.length > 0 ? `${inner}${parts.join(`,${inner}`)}${newline}` : parts.join();
  return Array.isArray(value) ? `[${content}]` : `{${content}}`;
}
