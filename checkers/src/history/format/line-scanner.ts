import { DIGITS_OF_A_NUMBER, longDecimal } from '../../exact-json.ts';
import { Encoded, type ValueEncoder } from '../values.ts';
import { decodeText } from './decode-text.ts';
import { parseJsonAt, type Torn } from './lines.ts';
import { MalformedHistory } from './malformed.ts';
import { blocksOf, lengthOf, type Source } from './source.ts';

const NO_FIELDS: readonly string[] = [];

/**
 * Iterates over the lines of a file, and quickly parses those that hold one flat record in JSON or EDN:
 *
 * ```
 * {"time": 97, "type": "ok", "process": 1, "f": "cas", "value": [3, null]}
 * {:time 97, :type :ok, :process 1, :f :txn, :value [[:append 3 1] [:r 4 nil]]}
 * ```
 *
 * Values may be numbers, ASCII strings without escapes, keywords, booleans, null, lists of these and, in JSON, objects
 * of these. Fields that the caller did not request may also contain EDN maps, exponents and non-ASCII characters.
 *
 * The scanner is five to twenty times faster than the general parsers, and produces the same values.
 * {@link LineScanner.scan} gives up on any other syntax, so it never has to explain malformed input. The caller then
 * parses {@link LineScanner.text} instead.
 */
export class LineScanner {
  /** The number of the current line, counting from 1. */
  line = 0;
  /** After a successful scan, the column at which the record begins. */
  column = 1;
  /**
   * After a successful scan, the value of each requested field, or `undefined` if the line does not have that field.
   */
  readonly values: unknown[];
  /**
   * After a successful scan or parse, the names of the line's other fields, that is, the fields that the caller did not
   * request.
   */
  otherFields: readonly string[] = NO_FIELDS;
  readonly source: Source;

  readonly #file: string;
  readonly #fields: readonly string[];
  readonly #isJson: boolean;
  readonly #words: Words;
  readonly #labels = new Labels();
  /** The name of the most recent field that the caller did not request. */
  #otherName = '';
  readonly #encoder: ValueEncoder | undefined;
  readonly #f: number;
  readonly #stepsField: number;
  #bytes: Uint8Array = new Uint8Array(1);
  #view: DataView = new DataView(new ArrayBuffer(0));
  #length = 0;
  #decoded = { from: 0, to: 0, text: '' };
  #bytesBefore = 0;
  /** The offsets at which the current line begins and ends. The end is −1 until it has been found. */
  #start = 0;
  #end = 0;
  /** The offset just after the most recently read value. */
  #at = 0;
  /** A cache of the leading digits of the last long integer. Consecutive timestamps usually share these digits. */
  #high = { digits: 0, value: 0n };

  /**
   * Creates a scanner. If an `encoder` is given, the steps of transactions are stored directly as integer codes,
   * without creating arrays, and are returned as an {@link Encoded}. This works only if `f` is `txn` and precedes
   * `value` on the line.
   */
  constructor(
    source: Source,
    file: string,
    notation: 'json' | 'edn' = 'json',
    fields: readonly string[] = [],
    encoder?: ValueEncoder,
  ) {
    this.#encoder = encoder;
    this.#f = fields.indexOf('f');
    this.#stepsField = encoder ? fields.indexOf('value') : -1;
    this.#file = file;
    this.source = source;
    this.#fields = fields;
    this.#isJson = notation === 'json';
    this.#words = new Words(fields);
    this.values = fields.map(() => undefined);
  }

  /**
   * Calls `visit` for each line until it returns `false`.
   *
   * A file may have been truncated in its last line. Such a line is reported as incomplete ({@link Torn}), and not as
   * an error, if all of the following hold:
   *
   * - It has no line break.
   * - `visit` throws a {@link MalformedHistory} for it.
   * - `isTear` returns true for that error. By default, it does so for invalid JSON on any line but the first.
   */
  eachLine(
    visit: () => boolean | void,
    isTear = (error: MalformedHistory): boolean => this.line > 1 && error.expected === 'JSON',
  ): Torn | undefined {
    for (const block of blocksOf(this.source)) {
      this.#bytesBefore += this.#length;
      this.#decoded.to = 0;
      ({ bytes: this.#bytes, view: this.#view, length: this.#length } = block);
      try {
        if (!this.#eachInBlock(visit)) break;
      } catch (error) {
        if (!(error instanceof MalformedHistory) || this.#endOfLine() < this.#length || !isTear(error))
          throw error;
        return { line: this.line, bytes: this.#length - this.#start };
      }
    }
    return undefined;
  }

  #eachInBlock(visit: () => boolean | void): boolean {
    for (this.#start = 0; this.#start < this.#length; this.#start = this.#endOfLine() + 1) {
      this.#end = -1;
      this.line++;
      if (visit() === false) return false;
    }
    return true;
  }

  /** Returns the text of the current line, including its line break only if `withBreak` is set. */
  text(withBreak = false): string {
    const end = Math.min(this.#endOfLine() + Number(withBreak), this.#length);
    return decodeText(this.#bytes.subarray(this.#start, end), this.#file, this.line);
  }

  /**
   * Parses the current line as JSON with the general parser, and fills in {@link LineScanner.values}. Returns the
   * parsed object, or `undefined` for a blank line. If the line holds any other value, it throws a
   * {@link MalformedHistory}. `record` describes the expected content for that error's message.
   */
  parse(record: string): Readonly<Record<string, unknown>> | undefined {
    const text = this.text();
    if (text.trim() === '') return undefined;
    const parsed = parseJsonAt(text, this.#file, this.line) as Readonly<Record<string, unknown>>;
    if (typeof parsed !== 'object' || parsed === null || Array.isArray(parsed))
      throw this.error(record, text);
    this.#fields.forEach((field, i) => (this.values[i] = parsed[field]));
    this.otherFields = Object.keys(parsed).filter((field) => !this.#fields.includes(field));
    return parsed;
  }

  /** Creates an error that points to the current line. */
  error(expected: string, found?: string, column = 1): MalformedHistory {
    return new MalformedHistory({ file: this.#file, line: this.line, column }, expected, found);
  }

  /**
   * The ratio of the file's size to the number of bytes read so far. For example, it is 4 after a quarter of the file.
   */
  get scale(): number {
    return lengthOf(this.source) / (this.#bytesBefore + this.#endOfLine() + 1);
  }

  #endOfLine(): number {
    if (this.#end < 0) {
      const newline = this.#bytes.indexOf(NEWLINE, this.#start);
      this.#end = newline < 0 || newline > this.#length ? this.#length : newline;
    }
    return this.#end;
  }

  /**
   * Scans the current line into {@link LineScanner.values}. Returns `false` if the line needs the general parser. If
   * `inList` is set, a comma may follow the record.
   */
  scan(inList = false): boolean {
    const bytes = this.#bytes;
    const view = this.#view;
    const words = this.#words;
    const labels = this.#labels;
    const values = this.values;
    const isJson = this.#isJson;
    for (let i = 0; i < values.length; i++) values[i] = undefined;
    this.otherFields = NO_FIELDS;
    let at = afterSpaces(bytes, this.#start);
    // Jepsen may print the name of its record: `#jepsen.history.Op{…}`.
    if (!isJson && bytes[at] === HASH && isLowerCase(bytes[at + 1])) while (IN_KEYWORD[bytes[++at]] === 1);
    if (bytes[at] !== OPEN_MAP) return false;
    this.column = at - this.#start + 1;
    for (;;) {
      const label = labels.find(view, at);
      const field = label < 0 ? this.#label(at) : labels.fieldOf(label);
      if (field < 0) return false;
      at = label < 0 ? this.#at : at + labels.lengthOf(label);
      let first = bytes[at];
      while (first === SPACE) first = bytes[++at];
      if (field < values.length) {
        let value: unknown;
        if (first === QUOTE) {
          const word = words.findString(bytes, view, at);
          if (word < 0) return false;
          value = words.texts[word];
          at += words.lengths[word];
        } else {
          value = isDigit(first) ? this.#number(at) : this.#value(at, field);
          if (value === undefined) return false;
          at = this.#at;
        }
        if (values[field] !== undefined) return false;
        values[field] = value;
      } else {
        this.otherFields = [...this.otherFields, this.#otherName];
        if (!this.#skip(at, 1)) return false;
        at = this.#at;
      }
      if (bytes[at] === COMMA) continue;
      if (isJson) at = afterSpaces(bytes, at);
      if (bytes[at] === CLOSE_MAP) break;
      if (bytes[at] !== COMMA && bytes[at] !== SPACE) return false;
    }
    at++;
    return this.#endsAt(inList && bytes[at] === COMMA ? at + 1 : at);
  }

  /**
   * Reads the label that begins with the brace or separator at `start`, and remembers it. Returns the number of its
   * field, or −1 if the line needs the general parser.
   */
  #label(start: number): number {
    const bytes = this.#bytes;
    const words = this.#words;
    const name = afterSpaces(bytes, start + 1);
    const word = bytes[name] === (this.#isJson ? QUOTE : COLON) ? words.find(bytes, this.#view, name) : -1;
    if (word < 0 || (this.#at = this.#afterName(name + words.lengths[word])) < 0) return -1;
    const field = words.fields[word];
    if (field === this.values.length) this.#otherName = words.texts[word];
    // A keyword that is not followed by a space could be the beginning of a longer one.
    else if (this.#isJson || bytes[this.#at - 1] === SPACE)
      this.#labels.add(this.#view, start, this.#at, field);
    return field;
  }

  /**
   * Like `scan`, but for a line of tab-separated EDN values, such as `3 :invoke :write 4`. `fields` gives the field
   * number of each column. A logger may have written a prefix before the columns, so the scanner locates them by the
   * first tab that is followed by a keyword. Returns the logger's prefix, or `undefined` if the line needs the general
   * parser.
   */
  scanColumns(fields: readonly number[]): string | undefined {
    const bytes = this.#bytes;
    let first = this.#start;
    for (let at = first; bytes[at] !== TAB || bytes[at + 1] !== COLON; at++) {
      if (bytes[at] === NEWLINE || at >= this.#length) return undefined;
      if (bytes[at] === SPACE || bytes[at] === TAB) first = at + 1;
    }
    this.column = first - this.#start + 1;
    return this.#columns(first, fields) ? this.#textBefore(first) : undefined;
  }

  /**
   * Like `scan`, but for a line that consists of one character followed by `template`, in which each `#` stands for a
   * natural number. The numbers are stored in {@link LineScanner.values}. Returns the code of the first character, or −1
   * if the line needs the general parser.
   */
  scanNumbers(template: string): number {
    const bytes = this.#bytes;
    let at = this.#start + 1;
    if (bytes[this.#start] === NEWLINE) return -1;
    for (let i = 0, field = 0; i < template.length; i++) {
      const expected = template.charCodeAt(i);
      if (expected !== HASH) {
        if (bytes[at++] !== expected) return -1;
        continue;
      }
      const first = at;
      let number = 0;
      for (let byte = bytes[at]; isDigit(byte); byte = bytes[++at]) number = number * 10 + (byte - ZERO);
      if (at === first || at - first > EXACT_DIGITS) return -1;
      this.values[field++] = number;
    }
    return this.#endsAt(at) ? bytes[this.#start] : -1;
  }

  /**
   * Returns the text of the current line up to the offset `end`. It decodes and caches several lines at once, which is
   * faster than decoding part of each line.
   */
  #textBefore(end: number): string {
    if (end === this.#start) return '';
    if (end > this.#decoded.to) {
      const to = Math.min(end + 2 ** 13, this.#length);
      this.#decoded = { from: this.#start, to, text: ascii(this.#bytes, this.#start, to) };
    }
    const { from, to, text } = this.#decoded;
    return text.length === to - from
      ? text.slice(this.#start - from, end - from)
      : ascii(this.#bytes, this.#start, end);
  }

  #columns(first: number, fields: readonly number[]): boolean {
    const { values } = this;
    for (let i = 0; i < values.length; i++) values[i] = undefined;
    this.#at = first;
    for (let i = 0; i < fields.length; i++) {
      if (i > 0 && this.#bytes[this.#at++] !== TAB) return false;
      // Strings and keywords are both read as plain strings, so the caller could not tell them apart. Fall back to the
      // general parser if any column but the last holds a string.
      if (i < fields.length - 1 && this.#bytes[this.#at] === QUOTE) return false;
      if ((values[fields[i]] = this.#value(this.#at, fields[i])) === undefined) return false;
    }
    return this.#endsAt(this.#at);
  }

  #endsAt(at: number): boolean {
    const end = this.#bytes[at] === RETURN ? at + 1 : at;
    if (this.#bytes[end] !== NEWLINE) return false;
    this.#end = end;
    return true;
  }

  #value(at: number, field: number): unknown {
    const isSteps =
      field === this.#stepsField && this.#bytes[at] === OPEN_LIST && this.values[this.#f] === 'txn';
    return isSteps ? this.#steps(at) : this.#any(at, 1);
  }

  #any(at: number, depth: number): unknown {
    const first = this.#bytes[at];
    if (first === OPEN_LIST) return this.#list(at, depth);
    return first === OPEN_MAP && this.#isJson ? this.#map(at, depth) : this.#atom(at);
  }

  /**
   * Given the end of a field's name, returns the offset at which its value begins, or −1 if JSON's colon is missing.
   */
  #afterName(end: number): number {
    const at = afterSpaces(this.#bytes, end);
    if (!this.#isJson) return at;
    return this.#bytes[at] === COLON ? afterSpaces(this.#bytes, at + 1) : -1;
  }

  /** Returns whether the given closing bracket follows the most recently read value. */
  #closes(bracket: number): boolean {
    if (this.#isJson) this.#at = afterSpaces(this.#bytes, this.#at);
    return this.#bytes[this.#at] === bracket;
  }

  /** Skips a value without constructing it. Returns `false` if the value needs the general parser. */
  #skip(start: number, depth: number): boolean {
    const bytes = this.#bytes;
    const first = bytes[start];
    let at = start;
    if (first === QUOTE) {
      while (IN_SKIPPED_STRING[bytes[++at]] === 1);
      this.#at = at + 1;
      return bytes[at] === QUOTE;
    }
    if (isDigit(first) || first === MINUS) return (this.#at = afterNumber(bytes, start)) >= 0;
    if (first !== OPEN_MAP && first !== OPEN_LIST) return this.#atom(start) !== undefined;
    const last = first === OPEN_MAP ? CLOSE_MAP : CLOSE_LIST;
    for (at = this.#at = afterSpaces(bytes, start + 1); !this.#closes(last); at = this.#afterSeparator()) {
      if (at < 0 || depth > DEPTH_MAX) return false;
      if (first === OPEN_MAP)
        at =
          bytes[at] === (this.#isJson ? QUOTE : COLON) && this.#skip(at, 0) ? this.#afterName(this.#at) : -1;
      if (at < 0 || !this.#skip(at, depth + 1)) return false;
    }
    this.#at++;
    return true;
  }

  /** Returns the offset at which the next value begins, or −1 if no separator follows the previous value. */
  #afterSeparator(): number {
    const byte = this.#bytes[this.#at];
    return byte === COMMA || (byte === SPACE && !this.#isJson) ? afterSpaces(this.#bytes, this.#at + 1) : -1;
  }

  /**
   * Reads the scalar value at an offset, or returns `undefined` if it cannot. The caller must check that a separator or
   * a bracket follows.
   */
  #atom(at: number): unknown {
    const first = this.#bytes[at];
    if (isDigit(first) || first === MINUS) return this.#number(at);
    if (first === QUOTE || (first === COLON && !this.#isJson)) {
      const word = this.#words.find(this.#bytes, this.#view, at);
      if (word < 0) return undefined;
      this.#at = at + this.#words.lengths[word];
      return this.#words.texts[word];
    }
    const four = this.#view.getInt32(at, true);
    this.#at = at + 4;
    if (four === TRUE) return true;
    if (four === FALS) return this.#bytes[this.#at++] === LOWER_E ? false : undefined;
    if (this.#isJson) return four === NULL ? null : undefined;
    this.#at--;
    return (four & 0xffffff) === NIL ? null : undefined;
  }

  #list(start: number, depth: number): unknown[] | undefined {
    const bytes = this.#bytes;
    const list: unknown[] = [];
    for (
      let at = (this.#at = afterSpaces(bytes, start + 1));
      !this.#closes(CLOSE_LIST);
      at = this.#afterSeparator()
    ) {
      if (at < 0 || depth > DEPTH_MAX) return undefined;
      const element = this.#any(at, depth + 1);
      if (element === undefined) return undefined;
      list.push(element);
    }
    this.#at++;
    return list;
  }

  #map(start: number, depth: number): object | undefined {
    const bytes = this.#bytes;
    const map: Record<string, unknown> = {};
    for (
      let at = (this.#at = afterSpaces(bytes, start + 1));
      !this.#closes(CLOSE_MAP);
      at = this.#afterSeparator()
    ) {
      const name = depth <= DEPTH_MAX && at >= 0 && bytes[at] === QUOTE ? this.#atom(at) : undefined;
      if (name === undefined || name === '__proto__' || (at = this.#afterName(this.#at)) < 0)
        return undefined;
      const value = this.#any(at, depth + 1);
      if (value === undefined) return undefined;
      map[name as string] = value;
    }
    this.#at++;
    return map;
  }

  #steps(start: number): Encoded | undefined {
    const encoder = this.#encoder as ValueEncoder;
    encoder.lists.begin();
    const length = this.#pack(encoder, start, 1);
    if (length >= 0) return new Encoded(encoder.lists.end(length));
    encoder.lists.cancel();
    return undefined;
  }

  /**
   * Reads a list like `#list`, but stores its elements in `encoder` as integer codes instead of building an array.
   * Returns the number of elements, or −1 if the list needs the general parser.
   */
  #pack(encoder: ValueEncoder, start: number, depth: number): number {
    const bytes = this.#bytes;
    const { lists } = encoder;
    let length = 0;
    for (
      let at = (this.#at = start + 1);
      bytes[this.#at] !== CLOSE_LIST;
      at = this.#afterSeparator(), length++
    ) {
      if (at < 0 || depth > DEPTH_MAX) return -1;
      if (bytes[at] === OPEN_LIST) {
        const list = lists.open();
        const elements = this.#pack(encoder, at, depth + 1);
        if (elements < 0) return -1;
        lists.close(list, elements);
      } else {
        const element = this.#atom(at);
        // Fall back to the general parser if a step is named `read` or `write`, because the Jepsen translator has to
        // rename those to `r` and `w`.
        if (element === undefined || element === 'read' || element === 'write') return -1;
        lists.add(encoder.encode(element));
      }
    }
    this.#at++;
    return length;
  }

  #number(start: number): unknown {
    const bytes = this.#bytes;
    const view = this.#view;
    const first = bytes[start] === MINUS ? start + 1 : start;
    let at = first;
    let number = 0;
    let four = view.getInt32(at, true);
    // Parse four digits at a time. A byte is a digit if its high nibble is 3 and is still 3 after adding 6.
    while ((four & HIGH) === DIGITS && ((four + 0x06060606) & HIGH) === DIGITS) {
      const pairs = (Math.imul(four & 0x0f0f0f0f, 2561) >>> 8) & 0x00ff00ff;
      number = number * 10_000 + (Math.imul(pairs, 6553601) >>> 16);
      at += 4;
      four = view.getInt32(at, true);
    }
    for (; isDigit(four & 0xff); four >>>= 8, at++) number = number * 10 + ((four & 0xff) - ZERO);
    this.#at = at;
    if (at === first || (bytes[first] === ZERO && at > start + 1)) return undefined;
    if (at - first > EXACT_DIGITS || bytes[at] === POINT) return this.#longNumber(start, first);
    return first > start ? -number : number;
  }

  /**
   * Reads a decimal, or an integer that may exceed 2⁵³. These are typically times since 1970, in seconds or
   * nanoseconds.
   */
  #longNumber(start: number, first: number): unknown {
    const bytes = this.#bytes;
    const point = this.#at;
    if (bytes[point] === POINT) {
      do this.#at++;
      while (isDigit(bytes[this.#at]));
      if (this.#at === point + 1) return undefined;
      const text = ascii(bytes, start, this.#at);
      return (text.length > DIGITS_OF_A_NUMBER + 1 && longDecimal(text)) || Number(text);
    }
    if (point - first > 2 * EXACT_DIGITS || first > start) return undefined;
    let high = 0;
    let low = 0;
    for (let at = first; at < point - EXACT_DIGITS; at++) high = high * 10 + (bytes[at] - ZERO);
    for (let at = point - EXACT_DIGITS; at < point; at++) low = low * 10 + (bytes[at] - ZERO);
    const number = high * 1e15 + low;
    if (Number.isSafeInteger(number)) return number;
    if (high !== this.#high.digits) this.#high = { digits: high, value: BigInt(high) * 10n ** 15n };
    return this.#high.value + BigInt(low);
  }
}

/**
 * A cache of the labels in a file. A label is the text between two values of a record, such as `,"time":` or
 * `, :time `. Its first byte is the opening brace or a separator. The caller examines that byte, so the cache ignores it.
 *
 * The next four bytes select a slot, which the first label to use it keeps permanently. Those bytes and the last four
 * or eight cover the whole label, so two comparisons recognize it.
 */
class Labels {
  /** Each slot has four entries: the first four bytes, the length, the field, and the last four bytes. */
  readonly #slots = new Int32Array(4 * SLOTS);
  /** The last eight bytes of each long label. ASCII text is never zero or NaN, so equal numbers mean equal bytes. */
  readonly #ends = new Float64Array(SLOTS);

  /** Returns the slot of the label that begins at an offset, or −1 if that label is not in the cache. */
  find(view: DataView, at: number): number {
    const head = view.getInt32(at + 1, true);
    const slot = slotOf(head);
    const slots = this.#slots;
    const length = slots[4 * slot + 1];
    if (slots[4 * slot] !== head || length === 0) return -1;
    const isSame =
      length > 9
        ? view.getFloat64(at + length - 8, true) === this.#ends[slot]
        : view.getInt32(at + length - 4, true) === slots[4 * slot + 3];
    return isSame ? slot : -1;
  }

  lengthOf(slot: number): number {
    return this.#slots[4 * slot + 1];
  }

  fieldOf(slot: number): number {
    return this.#slots[4 * slot + 2];
  }

  /** Remembers the label between two offsets, if it has 5 to 13 bytes and its slot is free. */
  add(view: DataView, from: number, to: number, field: number): void {
    const head = view.getInt32(from + 1, true);
    const slot = slotOf(head);
    const length = to - from;
    if (length < 5 || length > 13 || this.lengthOf(slot) > 0) return;
    this.#slots.set([head, length, field, view.getInt32(to - 4, true)], 4 * slot);
    if (length > 9) this.#ends[slot] = view.getFloat64(to - 8, true);
  }
}

/**
 * A cache of the strings and keywords ("words") in a file, most of which repeat from line to line.
 *
 * The cache has fast slots and ordinary slots. A word's first four bytes select a fast slot, and the first short word
 * to use that slot keeps it permanently. The word is stored with its terminating byte, so three 32-bit comparisons are
 * enough to recognize it. All other words share the ordinary slots, which are selected by a hash of the whole word.
 *
 * A string of up to seven characters fits into two integers together with its closing quote. The short slots hold such
 * strings, and are selected by those integers. They help with keys, which tend to begin with the same characters.
 */
class Words {
  /**
   * These arrays describe the word (a string or keyword) in each cache slot. They hold its text, its length in the file
   * and, if it names a requested field, the index of that field.
   */
  // oxlint-disable-next-line unicorn/no-new-array -- `Array.from` would take longer than reading a short file.
  readonly texts: string[] = new Array<string>(3 * SLOTS).fill('');
  readonly lengths = new Int32Array(3 * SLOTS);
  readonly fields = new Uint8Array(3 * SLOTS);
  /**
   * The bytes of the short strings in the cache, for fast comparison. Each slot holds three 32-bit integers of text,
   * each followed by a mask of the bytes that matter. An empty slot matches no string.
   */
  readonly #patterns = new Int32Array(6 * SLOTS).fill(-1);
  /** The two integers of each short slot. Its closing quote keeps a string from matching an empty slot. */
  readonly #short = new Int32Array(2 * SLOTS);
  readonly #names: readonly string[];

  constructor(names: readonly string[]) {
    this.#names = names;
  }

  /**
   * Returns the cache slot of a string or keyword. `at` is the offset of its opening quote or colon. Returns −1 if it
   * contains characters that the scanner does not handle.
   */
  find(bytes: Uint8Array, view: DataView, at: number): number {
    if (bytes[at] === QUOTE) return this.findString(bytes, view, at);
    return this.#findAny(bytes, view, at);
  }

  /** Like {@link Words.find}, for a caller that has already seen the opening quote. */
  findString(bytes: Uint8Array, view: DataView, at: number): number {
    let first = view.getInt32(at + 1, true);
    let second = 0;
    let mask = maskUpToQuote(first);
    if (mask !== 0) first &= mask;
    else {
      second = view.getInt32(at + 5, true);
      mask = maskUpToQuote(second);
      if (mask === 0) return this.#findAny(bytes, view, at);
      second &= mask;
    }
    const slot = slotOf(first ^ Math.imul(second, 0x9e3779b1));
    const short = this.#short;
    if (short[2 * slot] === first && short[2 * slot + 1] === second) return SHORT + slot;
    return this.#readShort(bytes, view, at, slot, first, second);
  }

  #readShort(
    bytes: Uint8Array,
    view: DataView,
    at: number,
    slot: number,
    first: number,
    second: number,
  ): number {
    const word = this.#findAny(bytes, view, at);
    if (word < 0 || this.lengths[SHORT + slot] > 0) return word;
    this.#short.set([first, second], 2 * slot);
    this.texts[SHORT + slot] = interned(this.texts[word]);
    this.lengths[SHORT + slot] = this.lengths[word];
    this.fields[SHORT + slot] = this.fields[word];
    return word;
  }

  #findAny(bytes: Uint8Array, view: DataView, at: number): number {
    const slot = slotOf(view.getInt32(at, true));
    return this.#matches(slot, view, at) ? slot : this.#read(bytes, view, at, slot);
  }

  #matches(slot: number, view: DataView, at: number): boolean {
    const patterns = this.#patterns;
    const i = 6 * slot;
    const difference =
      ((view.getInt32(at, true) ^ patterns[i]) & patterns[i + 1]) |
      ((view.getInt32(at + 4, true) ^ patterns[i + 2]) & patterns[i + 3]) |
      ((view.getInt32(at + 8, true) ^ patterns[i + 4]) & patterns[i + 5]);
    return difference === 0;
  }

  #read(bytes: Uint8Array, view: DataView, at: number, first: number): number {
    const isString = bytes[at] === QUOTE;
    const allowed = isString ? IN_STRING : IN_KEYWORD;
    let end = at + 1;
    let hash = 0;
    while (allowed[bytes[end]] === 1) hash = Math.imul(hash, 31) + bytes[end++];
    if (isString ? bytes[end] !== QUOTE : AFTER_KEYWORD[bytes[end]] === 0) return -1;
    const isFirst = end - at < 12 && this.lengths[first] === 0;
    const slot = isFirst ? first : SLOTS + slotOf(hash);
    const length = end - at + (isString ? 1 : 0);
    if (this.lengths[slot] === length && isAt(this.texts[slot], bytes, at + 1, end)) return slot;
    const text = ascii(bytes, at + 1, end);
    const field = this.#names.indexOf(text);
    this.texts[slot] = isFirst ? interned(text) : text;
    this.lengths[slot] = length;
    this.fields[slot] = field < 0 ? this.#names.length : field;
    for (let i = 0; isFirst && i < 3; i++) {
      const rest = end + 1 - at - 4 * i;
      this.#patterns[6 * slot + 2 * i] = view.getInt32(at + 4 * i, true);
      this.#patterns[6 * slot + 2 * i + 1] = rest >= 4 ? -1 : (1 << (8 * Math.max(0, rest))) - 1;
    }
    return slot;
  }
}

/** Returns a mask for the bytes up to and including the first quote among four, or 0 if there is no quote. */
function maskUpToQuote(four: number): number {
  // The exclusive or turns a quote into zero, and subtracting one from zero sets the highest bit of that byte.
  const other = four ^ 0x22222222;
  const quotes = ((other - 0x01010101) | 0) & ~other & 0x80808080;
  return quotes === 0 ? 0 : quotes ^ ((quotes - 1) | 0);
}

/** Interns a string by using it as a property name, because V8 can then compare it by address. */
const interned = (text: string): string => Object.keys({ [text]: 0 })[0];

function isAt(text: string, bytes: Uint8Array, from: number, to: number): boolean {
  if (text.length !== to - from) return false;
  for (let at = from; at < to; at++) if (text.charCodeAt(at - from) !== bytes[at]) return false;
  return true;
}

const SLOTS = 4096;
/** The number of the first short slot in {@link Words}. */
const SHORT = 2 * SLOTS;
const slotOf = (hash: number): number => Math.imul(hash, 0x1132d8fb) >>> 20;

function ascii(bytes: Uint8Array, from: number, to: number): string {
  // Decode a long string in one call instead of concatenating its characters. V8 makes a flat copy when it concatenates
  // short strings, but builds a tree of parts for longer ones.
  if (to - from > 12) return decodeText(bytes.subarray(from, to));
  let text = '';
  for (let at = from; at < to; at++) text += String.fromCharCode(bytes[at]);
  return text;
}

function afterSpaces(bytes: Uint8Array, start: number): number {
  let at = start;
  while (bytes[at] === SPACE) at++;
  return at;
}

/** Returns the end of the number that begins at `start`, or −1 if it is not a valid JSON number. */
function afterNumber(bytes: Uint8Array, start: number): number {
  const first = bytes[start] === MINUS ? start + 1 : start;
  let at = bytes[first] === ZERO ? first + 1 : afterDigits(bytes, first);
  if (at >= 0 && bytes[at] === POINT) at = afterDigits(bytes, at + 1);
  if (at < 0 || (bytes[at] | SPACE) !== LOWER_E) return at;
  return afterDigits(bytes, bytes[at + 1] === MINUS || bytes[at + 1] === PLUS ? at + 2 : at + 1);
}

/** Returns the end of the digits that begin at `start`, or −1 if there are no digits. */
function afterDigits(bytes: Uint8Array, start: number): number {
  let at = start;
  while (isDigit(bytes[at])) at++;
  return at > start ? at : -1;
}

const isLowerCase = (byte: number): boolean => byte >= LOWER_A && byte < LOWER_A + 26;
const isDigit = (byte: number): boolean => byte >= ZERO && byte <= ZERO + 9;

const DEPTH_MAX = 8;
/** An integer with at most this many digits is below 2⁵³. */
const EXACT_DIGITS = 15;

const TAB = 9;
const NEWLINE = 10;
const RETURN = 13;
const SPACE = 32;
const QUOTE = 34;
const HASH = 35;
const PLUS = 43;
const COMMA = 44;
const MINUS = 45;
const POINT = 46;
const ZERO = 48;
const COLON = 58;
const OPEN_LIST = 0x5b;
const CLOSE_LIST = 0x5d;
const LOWER_A = 0x61;
const LOWER_E = 0x65;
const OPEN_MAP = 0x7b;
const CLOSE_MAP = 0x7d;
/** The bytes of these literals as little-endian integers, which is how the scanner's `DataView` reads them. */
const TRUE = 0x65757274;
const FALS = 0x736c6166;
const NULL = 0x6c6c756e;
const NIL = 0x6c696e;
/** A mask for the high nibbles of four bytes, and the value of those nibbles if all four bytes are digits. */
const HIGH = 0xf0f0f0f0 | 0;
const DIGITS = 0x30303030;

const bytesLike = (pattern: RegExp): Uint8Array =>
  Uint8Array.from({ length: 256 }, (_, byte) => Number(pattern.test(String.fromCharCode(byte))));
const IN_STRING = bytesLike(/[ !#-[\]-~]/);
const IN_SKIPPED_STRING = bytesLike(/[ !#-[\]-\xff]/);
const IN_KEYWORD = bytesLike(/[\w./?!*+-]/);
const AFTER_KEYWORD = bytesLike(/[ ,\]}\t\r\n]/);
