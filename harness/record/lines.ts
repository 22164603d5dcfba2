import type { Key, Outcome } from 'knossos-js';
import { printJson } from 'knossos-js/results';

/*
 * Formats the lines of `history.jsonl` without `JSON.stringify`, which takes three times as long. That
 * matters at 100,000 events per second.
 */

/**
 * The number of characters that accumulate in a string before they are moved to a buffer. The limit matters because the
 * JavaScript engine represents each concatenated line as about twenty objects, which the garbage collector has to copy.
 */
const PART_LENGTH = 2 ** 13;

/** Accumulates lines in buffers outside the JavaScript heap, because a string can hold at most 512 MB. */
export class BufferedLines {
  readonly #parts: Buffer[] = [];
  #text = '';

  add(line: string): void {
    this.#text += line;
    if (this.#text.length >= PART_LENGTH) this.parts();
  }

  /** Returns the buffers that hold all lines so far. The caller may remove buffers from the front of the array. */
  parts(): Buffer[] {
    if (this.#text !== '') this.#parts.push(Buffer.from(this.#text));
    this.#text = '';
    return this.#parts;
  }
}

export function invokeLine(
  index: number,
  now: number,
  process: number,
  node: string,
  f: string,
  key: Key | undefined,
  json: string,
  session?: number,
): string {
  return `{"index":${index},"time":${now},"process":${process}${field('session', jsonOf(session))},"node":${quoted(node)},"type":"invoke","f":${quoted(f)}${keyField(key)}${field('value', json)}}\n`;
}

export function endLine(
  index: number,
  now: number,
  process: number,
  type: Outcome,
  f: string,
  key: Key | undefined,
  json: string,
  error: string | undefined,
  node?: string,
  session?: number,
  forms?: Iterable<string>,
): string {
  const by = node === undefined ? '' : field('node', quoted(node));
  const how = forms === undefined ? '' : field('forms', JSON.stringify([...forms]));
  const why = error === undefined ? '' : field('error', jsonOf(error));
  return `{"index":${index},"time":${now},"process":${process}${field('session', jsonOf(session))}${by},"type":"${type}","f":${quoted(f)}${keyField(key)}${field('value', json)}${why}${how}}\n`;
}

/** Caches the JSON-quoted names of nodes, operations and keys. The cache is cleared whenever it fills up. */
const quotedCache = new Map<string, string>();
const quotedCacheSize = 10_000;

function quoted(text: string): string {
  let quote = quotedCache.get(text);
  if (quote === undefined) {
    if (quotedCache.size >= quotedCacheSize) quotedCache.clear();
    quotedCache.set(text, (quote = JSON.stringify(text)));
  }
  return quote;
}

function keyField(key: Key | undefined): string {
  if (key === undefined) return '';
  return `,"key":${typeof key === 'string' ? quoted(key) : JSON.stringify(key)}`;
}

/** Returns a value as JSON, or an empty string for values that JSON cannot represent, such as `undefined`. */
export function jsonOf(value: unknown): string {
  if (value === undefined) return '';
  const json = Number.isSafeInteger(value) ? String(value as number) : printJson(value);
  // This placeholder is not valid JSON, so writing it would make the whole history unreadable.
  if (json === '…') throw new TypeError('the value contains itself, or is too deeply nested');
  return json;
}

const field = (name: string, json: string): string => (json === '' ? '' : `,"${name}":${json}`);
