/** Finds secrets and the passwords of URLs in text, and replaces them. `secrets.ts` decides what the secrets are. */
import { lowerBound } from './lower-bound.ts';

/** The text that replaces a secret. In a history, the closing bracket is preceded by a number. */
export const MASK = '[masked]';
const MASKS = /\[masked\d*\]/g;

/** Shorter values are never masked, because they occur everywhere by chance. */
const LEAST_LENGTH = 4;
/** Matches a value that could be an ordinary word or number, so that it may occur in a text by chance. */
const PLAIN = /^([A-Z]?[a-z]{1,12}|[^A-Za-z]{1,11})$/;
/** Matches values that are so short or so common that they mean something else in most places. */
const COMMON =
  /^(.{1,5}|[a-z]{6}|\d{6}|password|postgres|example|default|enabled|disabled|required|violation|undecided|could-not-run)$/i;
/** Matches the end of a text that announces a secret, such as `PASSWORD=`, `"token": "` or `--requirepass `. */
const LABEL =
  /((pass|pwd|secret|token|credential|key|auth)\w*[\\"']*\s*[=:]\s*|(--[\w-]*(pass|secret|token|auth)\w*|requirepass)[\s"',]+)[\\"']*$/i;
/** The number of characters before a value that are searched for a label. */
const LABEL_LENGTH = 60;
/**
 * Matches the password in the account or in the query of a URL. The password may contain a slash or an `@` that should
 * have been encoded, and so may the user's name contain an `@`. The URL may have been cut off, or escaped for JSON.
 */
const URL_PASSWORD =
  /:\\?\/\\?\/[^\s\0/:@"[]{0,256}(?::(?:([^\s\0/"]{1,2048})@|(?!\d+\b)([^\s\0"@…]{1,256})[@…])|@[^\s\0/:@"[]{1,256}:(?!\d+\b)([^\s\0/"]{1,2048})@)|(?:[?&;]|\\u0026)[\w.-]{0,30}(?:password|passwd|pwd)=(?!(?:true|false)\b)([^\s\0&;"'\\]{1,2048})/dgi;
const MAY_HAVE_URL = String.raw`:\\?/\\?/|(?:[Ww](?:or)?d|W(?:OR)?D)=`;
/** A secret that was cut off is recognized if at least this many characters of it precede the `…`. */
const LEAST_PREFIX = 8;
/** Matches a byte that is encoded for a URL, or what remains of it where a text was cut off. */
const ESCAPE = /%(?:([\dA-Fa-f]{2})|[\dA-Fa-f]?(?=…))/g;

const JSON_STRING = /("[^"\\]*(?:\\.[^"\\]*)*")(\s*:)?/g;
/** Matches the fields whose values are terms of Labrys' own, such as `could-not-run`, on which programs depend. */
const TERM_FIELD = /^(verdict|valid|type|name|kind|reasonKind|checker|check|model|proof|role|leaves|needs)$/;

/** A range of a text. `to` is exclusive. */
type Span = readonly [from: number, to: number];

/** One spelling of a secret, with the places in which it is masked. */
interface Form {
  readonly text: string;
  /** Whether it is masked anywhere, as a whole word in prose, or only as a whole word after a label. */
  readonly where: 'anywhere' | 'word' | 'labeled';
}

/** Masks a fixed set of secrets, and the password of every URL. All methods take time linear in the text. */
export class Mask {
  readonly #forms: readonly Form[];
  /** Matches every text that may contain something to mask, unless that is encoded for a URL. */
  readonly #suspect: RegExp;

  /** @param publicNames names that must stay readable, even if a secret is part of them */
  constructor(secrets: Iterable<string>, publicNames: Iterable<string> = []) {
    const names = [...publicNames];
    this.#forms = [...secrets].flatMap(partsOf).flatMap((secret) => {
      const isPlain = PLAIN.test(secret);
      const isPublic = COMMON.test(secret) || names.some((name) => name.includes(secret));
      const where = isPublic ? 'labeled' : isPlain ? 'word' : 'anywhere';
      return spellingsOf(secret).map((text): Form => ({ text, where }));
    });
    const starts = this.#forms.flatMap(({ text }) => {
      const start = text.slice(0, LEAST_PREFIX);
      return [start, inJson(start.toWellFormed() === start ? start : start.slice(0, -1))];
    });
    const patterns = [...new Set(starts)].map((text) =>
      text.replaceAll(/[$()*+.?[\\\]^{|}]/g, String.raw`\$&`),
    );
    this.#suspect = new RegExp([MAY_HAVE_URL, ...patterns].join('|'));
  }

  /** Masks prose, such as an error message or a line of a log. */
  text(text: string, replacement: (secret: string) => string = () => MASK): string {
    return replaced(text, this.spans(text, true), replacement);
  }

  /** Masks a string on which a program may depend. A secret that is an ordinary word is masked only after a label. */
  data(text: string, replacement: (secret: string) => string = () => MASK): string {
    return replaced(text, this.spans(text, false), replacement);
  }

  /**
   * Masks the strings in JSON or in JSON lines, and leaves everything else as it is.
   *
   * @param change returns the masked form of a string. `field` is the name of the last field before it, or undefined
   * if the string is such a name. By default, sentences are masked as prose, and Labrys' own terms are kept.
   */
  json(json: string, change?: (text: string, field: string | undefined) => string): string {
    if (!this.#isSuspect(json)) return json;
    let field = '';
    return json.replaceAll(JSON_STRING, (whole, literal: string, colon: string | undefined, at: number) => {
      const text = literal.includes('\\') ? (JSON.parse(literal) as string) : literal.slice(1, -1);
      const within = colon === undefined ? field : undefined;
      if (colon !== undefined) field = text;
      if (!this.#isSuspect(text)) return whole;
      const result = change
        ? change(text, within)
        : isTerm(text, within)
          ? text
          : replaced(text, this.spans(text, text.includes(' '), before(json, at + 1)), () => MASK);
      return result === text ? whole : JSON.stringify(result) + (colon ?? '');
    });
  }

  /**
   * Returns the ranges to mask, in order and without overlaps.
   *
   * @param preceding the text before `text`, which may end with a label
   */
  spans(text: string, isProse: boolean, preceding = ''): readonly Span[] {
    if (!this.#isSuspect(text)) return [];
    const spans = [...urlSpans(text), ...this.#formSpans(text, isProse, preceding)];
    // Programs differ in which characters they encode for a URL, so the text is also searched after decoding it.
    if (text.includes('%')) {
      const { decoded, positionOf } = percentDecoded(text);
      for (const [from, to] of this.#formSpans(decoded, isProse, preceding))
        spans.push([positionOf(from), positionOf(to)]);
    }
    if (spans.length === 0) return spans;
    // Leave existing masks alone, so that masking a text again keeps their numbers.
    const masks = new Set<number>();
    for (const { 0: mask, index } of text.matchAll(MASKS))
      for (let i = 0; i < mask.length; i++) masks.add(index + i);
    const isMasked = ([from, to]: Span): boolean => masks.has(from) && masks.has(to - 1) && to - from < 20;
    return merged(spans.filter((span) => !isMasked(span)));
  }

  #isSuspect(text: string): boolean {
    return (
      this.#suspect.test(text) || (text.includes('%') && this.#suspect.test(percentDecoded(text).decoded))
    );
  }

  *#formSpans(text: string, isProse: boolean, preceding: string): Generator<Span> {
    for (const { text: form, where } of this.#forms) {
      for (let at = text.indexOf(form); at >= 0; at = text.indexOf(form, at + 1)) {
        const to = at + form.length;
        const isWord = !/[a-z\d]/i.test(text.charAt(at - 1) + text.charAt(to));
        if (
          where === 'anywhere' ||
          (isWord && where === 'word' && isProse) ||
          (isWord && LABEL.test((at < LABEL_LENGTH ? preceding : '') + before(text, at)))
        )
          yield [at, to];
      }
      if (where === 'anywhere') yield* cutSpans(text, form);
    }
  }
}

/** Returns whether a string in a field of JSON is one of Labrys' own terms. */
export const isTerm = (text: string, field: string | undefined): boolean =>
  field !== undefined && TERM_FIELD.test(field) && /^[A-Za-z][a-z -]*$/.test(text);

/** Returns the passwords of the URLs in a text, both as they are written and decoded. */
export const passwordsOfUrls = (text: string): readonly string[] =>
  [...urlSpans(text)].flatMap((span) => {
    const written = text.slice(...span);
    return [
      written,
      new URLSearchParams(`p=${written.replaceAll(/[+&]/g, encodeURIComponent)}`).get('p') ?? '',
    ];
  });

function* urlSpans(text: string): Generator<Span> {
  for (const { indices } of text.matchAll(URL_PASSWORD)) yield indices?.slice(1).find(Boolean) as Span;
}

/**
 * Replaces each `%XX` with the Latin-1 character for that byte. `positionOf` converts a position in the result to the
 * position in `text`.
 */
function percentDecoded(text: string): { decoded: string; positionOf: (position: number) => number } {
  // For each escape, its end in the result, and the number of characters that have been saved up to there.
  const ends: number[] = [];
  const saved: number[] = [];
  const decoded = text.replaceAll(ESCAPE, (escape, byte: string | undefined, at: number) => {
    const character = byte === undefined ? '' : String.fromCodePoint(Number.parseInt(byte, 16));
    const total = (saved.at(-1) ?? 0) + escape.length - character.length;
    saved.push(total);
    ends.push(at + escape.length - total);
    return character;
  });
  const positionOf = (position: number): number =>
    position + (saved[lowerBound(0, ends.length, (i) => (ends[i] as number) <= position) - 1] ?? 0);
  return { decoded, positionOf };
}

/** Finds the beginnings of a secret that remain where a text was shortened. */
function* cutSpans(text: string, secret: string): Generator<Span> {
  if (secret.length <= LEAST_PREFIX) return;
  const start = secret.slice(0, LEAST_PREFIX);
  for (let at = text.indexOf(start); at >= 0; at = text.indexOf(start, at + 1)) {
    let length = LEAST_PREFIX;
    while (length < secret.length && text[at + length] === secret[length]) length++;
    if (text[at + length] === '…') yield [at, at + length];
  }
}

/** Returns a secret and, if it has several lines, each of its long lines, because logs often print them separately. */
function partsOf(secret: string): readonly string[] {
  const lines = secret.split('\n').map((line) => line.trim());
  const parts = [secret.trim(), ...lines.filter((line) => line.length >= 16 && !line.startsWith('-----'))];
  return [...new Set(parts)].filter((part) => part.length >= LEAST_LENGTH && !part.includes('[masked'));
}

/**
 * Returns the ways in which a secret is written in JSON, in string literals, in URLs, in shell commands, in Base64, and
 * in a file read as Latin-1.
 */
function spellingsOf(secret: string): readonly string[] {
  const json = inJson(secret);
  const inSingleQuotes = json.replaceAll(String.raw`\"`, '"');
  const spellings = [
    secret,
    // By default, Go escapes the special characters of HTML, Python everything but ASCII, and PHP slashes as well.
    ...[
      json,
      json.replaceAll(/[&<>]/g, unicodeEscape),
      json.replaceAll(/[^ -~]/g, unicodeEscape),
      json.replaceAll(/[^ -~]/g, unicodeEscape).replaceAll('/', String.raw`\/`),
    ].flatMap((text) => [text, inJson(text)]),
    inSingleQuotes,
    inSingleQuotes.replaceAll("'", String.raw`\'`),
    secret.replaceAll("'", String.raw`'\''`),
    encodeURIComponent(secret.toWellFormed()),
    String(new URLSearchParams({ p: secret })).slice(2),
    secret.replaceAll(' ', '+'),
    ...(PLAIN.test(secret) ? [] : inBase64(Buffer.from(secret))),
  ];
  return [...new Set(spellings.flatMap((text) => [text, Buffer.from(text).toString('latin1')]))];
}

/**
 * Returns a secret in Base64. It may also be part of a longer text, such as `user:password`, so for each of the three
 * alignments, the result has those characters that do not depend on the neighboring bytes.
 */
function inBase64(secret: Buffer): readonly string[] {
  const inside = [0, 1, 2].map((shift) =>
    Buffer.concat([Buffer.alloc(shift), secret])
      .toString('base64')
      .slice(Math.ceil((4 * shift) / 3), Math.floor((4 * (shift + secret.length)) / 3)),
  );
  return [
    secret.toString('base64').replace(/=+$/, ''),
    ...inside.filter(({ length }) => length >= LEAST_PREFIX),
  ];
}

const unicodeEscape = (unit: string): string => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;

const inJson = (text: string): string => JSON.stringify(text).slice(1, -1);

const before = (text: string, at: number): string => text.slice(Math.max(0, at - LABEL_LENGTH), at);

function merged(spans: readonly Span[]): readonly Span[] {
  const result: [number, number][] = [];
  for (const [from, to] of spans.toSorted((a, b) => a[0] - b[0])) {
    const last = result.at(-1);
    if (last && from < last[1]) last[1] = Math.max(last[1], to);
    else result.push([from, to]);
  }
  return result;
}

function replaced(text: string, spans: readonly Span[], replacement: (secret: string) => string): string {
  let [result, at] = ['', 0];
  for (const [from, to] of spans) {
    result += text.slice(at, from) + replacement(text.slice(from, to));
    at = to;
  }
  return result + text.slice(at);
}
