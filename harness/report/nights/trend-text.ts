import { readFileSync, statSync } from 'node:fs';
import { requireRegularFile } from '../../regular-files.ts';

/**
 * The text of a `trend.jsonl`, in which lines are found without being parsed. That is many times faster than
 * parsing and validating them. A line is identified by the offset of its first byte.
 */
export class TrendText {
  /** A run reads its trend several times, and a night several times for each test. */
  static #last: readonly [state: string, text: TrendText] | undefined;
  /** One character for each byte, because decoding all lines would take longer than searching them. */
  readonly #bytes: string;
  #numbers: ReadonlyMap<number, number> | undefined;

  constructor(content: Buffer) {
    this.#bytes = content.toString('latin1');
  }

  /** The same object as long as the file does not change. Empty if there is none. Throws if it is not a regular file. */
  static read(path: string): TrendText {
    requireRegularFile(path);
    const about = statSync(path, { throwIfNoEntry: false });
    const state = [path, about?.ino, about?.size, about?.ctimeMs].join(' ');
    if (this.#last?.[0] !== state)
      this.#last = [state, new TrendText(about ? readFileSync(path) : Buffer.of())];
    return this.#last[1];
  }

  line(offset: number): string {
    const end = this.#bytes.indexOf('\n', offset);
    return Buffer.from(this.#bytes.slice(offset, end < 0 ? undefined : end), 'latin1').toString();
  }

  /** The number of a line, from 1. */
  numberOf(offset: number): number {
    this.#numbers ??= new Map(this.last(Infinity).map((start, i) => [start, i + 1]));
    return this.#numbers.get(offset) as number;
  }

  /** The last lines, in order. */
  last(count: number): number[] {
    const offsets: number[] = [];
    for (let at = this.#bytes.length; at > 0 && offsets.length < count;)
      offsets.push((at = this.#startOf(at - 1)));
    return offsets.toReversed();
  }

  /** The names of all nights and days, in the order of their first lines. */
  nights(): readonly string[] {
    return [...new Set(this.#bytes.match(/"night": ?"[^"]*/g))].map((field) => field.replace(/.*"/, ''));
  }

  /** The lines that have one of the values in a field, in order. Inside a JSON string, quotes are escaped, so only fields match. */
  find(field: 'run' | 'night' | 'test' | 'verdict', values: Iterable<string>): number[] {
    const wanted = new Set([...values].map(bytesOf));
    if (wanted.size === 0) return [];
    // A pattern that lists the values is faster, but its size is limited.
    const pattern = wanted.size > 100 ? String.raw`(?:[^"\\]|\\.)*` : anyOf([...wanted]);
    return this.#matching(`"${field}": ?"(${pattern})"`, (value) => wanted.has(value));
  }

  /** The lines with a string that has one of these beginnings, in order. */
  findBeginnings(beginnings: readonly string[]): number[] {
    return beginnings.length === 0 ? [] : this.#matching(`"(${anyOf(beginnings.map(bytesOf))})`, () => true);
  }

  #matching(pattern: string, isWanted: (value: string) => boolean): number[] {
    const matches = this.#bytes
      .matchAll(new RegExp(pattern, 'g'))
      .filter(([, value = '']) => isWanted(value));
    return [...new Set(matches.map(({ index }) => this.#startOf(index)))];
  }

  #startOf(offset: number): number {
    return offset === 0 ? 0 : this.#bytes.lastIndexOf('\n', offset - 1) + 1;
  }
}

/** The bytes of a text in a JSON string. */
const bytesOf = (text: string): string => Buffer.from(JSON.stringify(text).slice(1, -1)).toString('latin1');

const anyOf = (texts: readonly string[]): string =>
  texts.map((text) => text.replaceAll(/[\\^$.*+?()[\]{}|]/g, String.raw`\$&`)).join('|');
