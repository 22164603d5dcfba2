import { isAscii } from 'node:buffer';
import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import type { HistoryEvent, Mark } from 'knossos-js';
import { UsageError } from '../../errors.ts';

/** A longer line could not be turned into a string once its buffer had doubled again. */
const MOST_LINE_BYTES = 2 ** 27;

/** Receives an event, whose `value` may be left out if it has a key, and its line, which begins at the byte `at` and takes `length` bytes with its line break. */
type Visit = (event: HistoryEvent | Mark, at: number, length: number, line: string) => void;

/**
 * Visits the events in a history that Labrys has recorded, starting with the line at the byte `from`. It yields after
 * each block, so that the caller can pause or stop, and returns the length of the last line if that is incomplete.
 * Throws a {@link UsageError} if another line is not an event.
 */
export function* visitLines(
  path: string,
  from: number,
  blockBytes: number,
  visit: Visit,
): Generator<void, number> {
  using opened = new DisposableStack();
  const fd = opened.adopt(openSync(path, 'r'), closeSync);
  let buffer = Buffer.allocUnsafe(blockBytes);
  for (let position = from; ;) {
    const block = buffer.subarray(0, readSync(fd, buffer, 0, buffer.length, position));
    const length = block.lastIndexOf(0x0a) + 1;
    if (length === 0 && block.length < buffer.length) return block.length;
    if (length === 0 && buffer.length >= MOST_LINE_BYTES) throw malformed(path, position, 'is too long');
    if (length === 0) buffer = Buffer.allocUnsafe(2 * buffer.length);
    // In Latin-1, the position of a character is also that of its byte.
    const [text, isPlain] = [block.toString('latin1', 0, length), isAscii(block)];
    const fields = new Fields(text);
    for (let start = 0, end = 0; start < length; start = end) {
      end = text.indexOf('\n', start) + 1;
      const line = isPlain ? text.slice(start, end) : block.toString('utf8', start, end);
      const event = fields.eventAt(start) ?? eventIn(line);
      if (event) visit(event, position + start, end - start, line);
      else if (line.trim() !== '') throw malformed(path, position + start, 'is not an event');
    }
    position += length;
    yield;
  }
}

const PHASE = /\n\{"index":\d+,"time":\d+,"type":"mark","name":"phase"/g;
/** Blocks overlap by this many bytes, which is more than {@link PHASE} can match. */
const OVERLAP_BYTES = 128;

/**
 * Returns the last annotation of a phase in a history that Labrys has recorded, unless it is the first line or is
 * incomplete. The file is searched from its end, so this is quick if the run has ended.
 */
export function lastPhaseIn(path: string, blockBytes = 2 ** 16): Mark | undefined {
  using opened = new DisposableStack();
  const fd = opened.adopt(openSync(path, 'r'), closeSync);
  const buffer = Buffer.allocUnsafe(blockBytes + OVERLAP_BYTES);
  for (let end = fstatSync(fd).size; end > 0; end -= blockBytes) {
    const from = Math.max(0, end - blockBytes);
    const text = buffer.toString('latin1', 0, readSync(fd, buffer, 0, buffer.length, from));
    const last = [...text.matchAll(PHASE)].at(-1);
    if (last === undefined) continue;
    let found: Mark | undefined;
    for (const _ of visitLines(path, from + last.index + 1, blockBytes, (event) => (found ??= event as Mark)))
      if (found) break;
    return found;
  }
  return undefined;
}

/**
 * Matches the start of a line in the form that the recorder gives to an operation with a short key. The value of such
 * an operation is not needed here, and skipping it saves most of the time. The checkers' reader validates the rest.
 * The key is short enough that V8 copies it, instead of keeping the whole block alive.
 */
const WITH_KEY =
  /\{"index":\d+,"time":\d+,"process":\d+(?:,"session":\d+)?(?:,"node":"[\w.-]+")?,"type":"(?:invoke|ok)","f":"\w+","key":"\w{1,12}"/y;

/** Extracts the fields of a line that {@link WITH_KEY} has matched. The groups of a match would take twice as long. */
class Fields {
  readonly #text: string;
  #at = 0;

  constructor(text: string) {
    this.#text = text;
  }

  eventAt(start: number): HistoryEvent | undefined {
    WITH_KEY.lastIndex = this.#at = start;
    if (!WITH_KEY.test(this.#text)) return undefined;
    const index = this.#number('{"index":');
    const time = this.#number(',"time":');
    const process = this.#number(',"process":');
    if (this.#text[this.#at + 2] === 's') this.#number(',"session":');
    const node = this.#text[this.#at + 2] === 'n' ? this.#string(',"node":"') : undefined;
    const type = this.#text[this.#at + ',"type":"'.length] === 'i' ? 'invoke' : 'ok';
    this.#at += ',"type":""'.length + type.length;
    const f = this.#string(',"f":"');
    return { index, time, process, node, type, f, key: this.#string(',"key":"') };
  }

  #number(label: string): number {
    let [at, value] = [this.#at + label.length, 0];
    for (let code; (code = this.#text.charCodeAt(at)) >= 0x30; at++) value = 10 * value + (code - 0x30);
    this.#at = at;
    return value;
  }

  #string(label: string): string {
    const start = this.#at + label.length;
    let end = start;
    while (this.#text.charCodeAt(end) !== 0x22) end++;
    this.#at = end + 1;
    return this.#text.slice(start, end);
  }
}

function eventIn(line: string): HistoryEvent | Mark | undefined {
  try {
    const event = JSON.parse(line) as HistoryEvent | Mark;
    return typeof event.type === 'string' ? event : undefined;
  } catch {
    return undefined;
  }
}

export const malformed = (path: string, at: number, problem: string): UsageError =>
  new UsageError(`${path}: the line that begins at byte ${at} ${problem}`, {
    hint: 'results/README.md describes the format of a history.',
  });
