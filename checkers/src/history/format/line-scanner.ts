import { parseJson, wholeNumber } from '../../exact-json.ts';
import type { Operations } from '../../history.ts';
import type { Dictionary, TableBuilder } from '../builder.ts';
import { FALSE, NOTHING, NULL, TRUE, type ValueEncoder } from '../values.ts';
import { decodeText } from './decode-text.ts';
import { IntegerReader, wordOf } from './integer-reader.ts';
import { MAX_NESTING } from './nesting.ts';
import type { Block } from './source.ts';

/**
 * Adds lines of `history.jsonl` to a table, if they have the form that this package and most others write: flat
 * objects, integers, strings without escapes. It reads four bytes at a time and creates no objects, which is ten times
 * faster than `JSON.parse`.
 *
 * {@link LineScanner.scan} gives up at anything else, and the line must be parsed with `JSON.parse`. The
 * scanner therefore never has to recognise malformed input, only well-formed input.
 */
export class LineScanner<Ops extends Operations> {
  /** Why the event that was scanned last cannot come next. */
  problem: string | undefined;

  readonly #builder: TableBuilder<Ops>;
  readonly #encoder: ValueEncoder;
  readonly #integers = new IntegerReader();
  readonly #names: NameScanner<keyof Ops & string>;
  readonly #keys: NameScanner<string | number>;
  readonly #nodes: NameScanner<string>;
  readonly #errors: NameScanner<string>;
  #block: Block = { bytes: new Uint8Array(), view: new DataView(new ArrayBuffer(0)), length: 0 };
  /** The position after the value that was read last. */
  #end = 0;

  constructor(builder: TableBuilder<Ops>) {
    this.#builder = builder;
    this.#encoder = builder.encoder;
    this.#names = new NameScanner(builder.names);
    this.#keys = new NameScanner(builder.keys);
    this.#nodes = new NameScanner(builder.nodes);
    this.#errors = new NameScanner(builder.errors);
  }

  /** Sets the bytes that {@link LineScanner.scan} reads. */
  open(block: Block): void {
    this.#block = block;
    this.#integers.open(block);
  }

  /**
   * Reads the event that begins at `start`, and adds it. Returns the start of the next line, or −1 if it gives up. If
   * the event cannot come next, it is not added, and `problem` says why.
   */
  scan(start: number): number {
    const { bytes, view } = this.#block;
    const integers = this.#integers;
    let index = 0;
    let time = 0;
    let process = 0;
    let type = -1;
    // Where the strings begin, or 0. They are numbered once the line is known to be complete.
    let f = 0;
    let key = 0;
    let node = 0;
    let error = 0;
    let keyNumber = NaN;
    let value = NOTHING;
    let fields = 0;
    let at = start + 1;
    if (bytes[start] !== 0x7b) return -1;
    for (;;) {
      const begin = view.getInt32(at, true);
      const field = FIELD_BY_HASH[hashOf(begin)];
      const length = NAME_LENGTH[field];
      // `JSON.parse` handles duplicate fields: the last one counts.
      if (begin !== NAME_BEGIN[field] || fields & (1 << field)) return -1;
      if (view.getInt32(at + length - 4, true) !== NAME_END[field]) return -1;
      if (field === PROCESS && view.getInt32(at + 4, true) !== PROCESS_MIDDLE) return -1;
      fields |= 1 << field;
      at += length;
      if (field <= PROCESS) {
        const number = integers.read(at);
        at = integers.end;
        if (at < 0) return -1;
        if (field === INDEX) index = number;
        else if (field === TIME) time = number;
        else if (number >= 2 ** 31) return -1;
        else process = number;
      } else if (field === TYPE) {
        type = TYPE_BEGIN.indexOf(view.getInt32(at, true));
        if (type < 0) return -1;
        at += TYPE_LENGTH[type];
        if (view.getInt32(at - 4, true) !== TYPE_END[type]) return -1;
      } else if (field === KEY && bytes[at] !== 0x22) {
        keyNumber = integers.read(at);
        at = integers.end;
        if (at < 0) return -1;
      } else if (field === VALUE) {
        const number = integers.read(at);
        if (integers.end >= 0) {
          value = this.#encoder.encode(number);
          at = integers.end;
        } else {
          value = this.#value(at);
          at = this.#end;
          if (at < 0) return -1;
        }
      } else {
        if (field === F) f = at;
        else if (field === KEY) key = at;
        else if (field === NODE) node = at;
        else error = at;
        at = bytes[at] === 0x22 ? endOfPlainString(bytes, at) : -1;
        if (at < 0) return -1;
      }
      const next = bytes[at++];
      if (next === 0x2c) continue;
      if (next !== 0x7d || bytes[at] !== 0x0a) return -1;
      break;
    }
    if ((fields & REQUIRED) !== REQUIRED) return -1;
    const name = this.#names.read(bytes, view, f);
    if (type === INVOKE) {
      const keyCode =
        key > 0
          ? this.#keys.read(bytes, view, key)
          : fields & (1 << KEY)
            ? this.#builder.keys.indexOf(keyNumber)
            : -1;
      const nodeCode = node > 0 ? this.#nodes.read(bytes, view, node) : -1;
      this.problem = this.#builder.callOf(index, time, process, name, keyCode, value, nodeCode);
    } else {
      const errorCode = error > 0 ? this.#errors.read(bytes, view, error) : -1;
      this.problem = this.#builder.endOf(index, time, process, name, type, value, errorCode);
    }
    return at + 1;
  }

  /** Reads any value but a short integer. Returns its code, and sets `#end`, which is −1 if it gives up. */
  #value(at: number): number {
    const { bytes } = this.#block;
    const first = bytes[at];
    this.#end = -1;
    if (first === 0x22) {
      const text = plainString(bytes, at);
      if (bytes[at + text.length + 1] !== 0x22) return NOTHING;
      this.#end = at + text.length + 2;
      return this.#encoder.encode(text);
    }
    if (first === 0x5b) {
      const pair = this.#pair(at);
      return this.#end >= 0 ? pair : this.#nested(at);
    }
    if (first === 0x7b) return this.#nested(at);
    if (first === 0x6e) return this.#word(at, 0x6c, 4, NULL);
    if (first === 0x74) return this.#word(at, 0x72, 4, TRUE);
    if (first === 0x66) return this.#word(at, 0x61, 5, FALSE);
    return this.#longInteger(at);
  }

  /** Reads an integer of any length. */
  #longInteger(start: number): number {
    const { bytes } = this.#block;
    let end = start + (bytes[start] === 0x2d ? 1 : 0);
    const isPadded = bytes[end] === 0x30;
    while (bytes[end] >= 0x30 && bytes[end] <= 0x39) end++;
    // A fraction or an exponent follows, or it is not a number.
    if (end - start < 16 || isPadded || (bytes[end] !== 0x2c && bytes[end] !== 0x7d)) return NOTHING;
    this.#end = end;
    return this.#encoder.encode(wholeNumber(decodeText(bytes.subarray(start, end))));
  }

  #word(at: number, second: number, length: number, code: number): number {
    if (this.#block.bytes[at + 1] === second) this.#end = at + length;
    return code;
  }

  /** `[1,2]`, the operands of a compare-and-set. */
  #pair(at: number): number {
    const { bytes } = this.#block;
    const integers = this.#integers;
    const first = integers.read(at + 1);
    if (integers.end < 0 || bytes[integers.end] !== 0x2c) return NOTHING;
    const second = integers.read(integers.end + 1);
    if (integers.end < 0 || bytes[integers.end] !== 0x5d) return NOTHING;
    this.#end = integers.end + 1;
    const encoder = this.#encoder;
    return encoder.pair(encoder.encode(first), encoder.encode(second), first, second);
  }

  /** Reads a list or an object, up to its closing bracket. */
  #nested(start: number): number {
    const { bytes, length } = this.#block;
    let depth = 0;
    let quoted = false;
    for (let at = start; at < length; at++) {
      const byte = bytes[at];
      if (byte === 0x0a) return NOTHING;
      if (quoted) {
        if (byte === 0x5c) at++;
        else if (byte === 0x22) quoted = false;
      } else if (byte === 0x22) quoted = true;
      else if (byte === 0x5b || byte === 0x7b) {
        if (++depth > MAX_NESTING) return NOTHING;
      } else if ((byte === 0x5d || byte === 0x7d) && --depth === 0) {
        try {
          const code = this.#encoder.encode(parseJson(decodeText(bytes.subarray(start, at + 1))));
          this.#end = at + 1;
          return code;
        } catch {
          return NOTHING;
        }
      }
    }
    return NOTHING;
  }
}

/** Numbers strings that are mostly repeated. */
class NameScanner<T extends string | number> {
  readonly #dictionary: Dictionary<T>;
  /** The string that was read last, by its first letters, and its number. */
  readonly #recent: string[] = Array.from({ length: 256 }, () => '');
  readonly #numbers = new Int32Array(256).fill(-1);

  constructor(dictionary: Dictionary<T>) {
    this.#dictionary = dictionary;
  }

  /** The number of the plain string that begins at a position. */
  read(bytes: Uint8Array, view: DataView, at: number): number {
    const slot = Math.imul(view.getInt32(at, true), HASH_FACTOR) >>> 24;
    const recent = this.#recent[slot];
    if (bytes[at + 1 + recent.length] === 0x22 && this.#numbers[slot] >= 0) {
      let i = 0;
      while (i < recent.length && recent.charCodeAt(i) === bytes[at + 1 + i]) i++;
      if (i === recent.length) return this.#numbers[slot];
    }
    const text = plainString(bytes, at);
    this.#recent[slot] = text;
    return (this.#numbers[slot] = this.#dictionary.indexOf(text as T));
  }
}

/** Whether a byte is a printable ASCII character that needs no escape in a string. */
const IS_PLAIN: Uint8Array = Uint8Array.from({ length: 256 }, (_, byte) =>
  byte >= 0x20 && byte <= 0x7e && byte !== 0x22 && byte !== 0x5c ? 1 : 0,
);

/** The position after the string of plain characters whose opening quote is at a position, or −1. */
function endOfPlainString(bytes: Uint8Array, quote: number): number {
  let at = quote + 1;
  while (IS_PLAIN[bytes[at]] === 1) at++;
  return bytes[at] === 0x22 ? at + 1 : -1;
}

/** The string of plain characters whose opening quote is at a position. */
function plainString(bytes: Uint8Array, quote: number): string {
  let end = quote + 1;
  while (IS_PLAIN[bytes[end]] === 1) end++;
  return decodeText(bytes.subarray(quote + 1, end));
}

const FIELDS: readonly string[] = ['index', 'time', 'process', 'type', 'f', 'key', 'node', 'error', 'value'];
const [INDEX, TIME, PROCESS, TYPE, F, KEY, NODE, VALUE] = [0, 1, 2, 3, 4, 5, 6, 8] as const;
const REQUIRED = 0b11111;

/** Field names with their quotes and colon. They have at least four characters. */
const NAMES: readonly string[] = FIELDS.map((name) => `"${name}":`);
const NAME_LENGTH: Int32Array = Int32Array.from(NAMES, (name) => name.length);
const NAME_BEGIN: Int32Array = Int32Array.from(NAMES, (name) => wordOf(name, 0));
const NAME_END: Int32Array = Int32Array.from(NAMES, (name) => wordOf(name, name.length - 4));
/** The only name with more than eight characters. */
const PROCESS_MIDDLE = wordOf('"process":', 4);

/** A number below 32 that differs between the fields. */
function hashOf(begin: number): number {
  return Math.imul(begin, HASH_FACTOR) >>> 27;
}

const HASH_FACTOR = 0x1132d8fb;
const FIELD_BY_HASH: Uint8Array = new Uint8Array(32);
for (const [field, begin] of NAME_BEGIN.entries()) FIELD_BY_HASH[hashOf(begin)] = field;

/** The types of events: the three outcomes of a history, then calls. */
const TYPES: readonly string[] = ['"ok"', '"fail"', '"info"', '"invoke"'];
const INVOKE = 3;
const TYPE_BEGIN: readonly number[] = TYPES.map((type) => wordOf(type, 0));
const TYPE_END: readonly number[] = TYPES.map((type) => wordOf(type, type.length - 4));
const TYPE_LENGTH: readonly number[] = TYPES.map((type) => type.length);
