import type { Operations } from '../../history.ts';
import type { TableBuilder } from '../builder.ts';
import type { ListPacker } from '../packed-lists.ts';
import { NOTHING, NULL, type ValueEncoder } from '../values.ts';
import { IntegerReader, wordOf } from './integer-reader.ts';
import type { Block } from './source.ts';

/**
 * Adds lines of Jepsen's `history.edn` to a table, if they have this form, with the fields in any order:
 *
 * ```
 * {:index 8, :time 97, :type :ok, :process 1, :f :txn, :value [[:append 3 1] [:r 4 [1 2]] [:r 5 nil]]}
 * ```
 *
 * It creates no objects, which is ten times faster than parsing the line. {@link TransactionScanner.scan} gives up at
 * anything else, so it never has to recognise malformed input.
 */
export class TransactionScanner<Ops extends Operations> {
  /** Why the event that was scanned last cannot come next. */
  problem: string | undefined;

  readonly #builder: TableBuilder<Ops>;
  readonly #encoder: ValueEncoder;
  readonly #packer: ListPacker;
  readonly #integers = new IntegerReader();
  readonly #read: number;
  readonly #write: number;
  readonly #append: number;
  #block: Block = { bytes: new Uint8Array(), view: new DataView(new ArrayBuffer(0)), length: 0 };
  /** The position after the value that was read last, or −1. */
  #end = 0;

  constructor(builder: TableBuilder<Ops>) {
    this.#builder = builder;
    this.#encoder = builder.encoder;
    this.#packer = builder.encoder.lists;
    this.#read = builder.encoder.encode('r');
    this.#write = builder.encoder.encode('w');
    this.#append = builder.encoder.encode('append');
  }

  /** Sets the bytes that {@link TransactionScanner.scan} reads. */
  open(block: Block): void {
    this.#block = block;
    this.#integers.open(block);
  }

  /**
   * Reads the event that begins at `start`, and adds it. Its position in the history is `line`, if given, and its
   * `:index` otherwise. Returns the start of the next line, or −1 if it gives up. If the event cannot come next, it is
   * not added, and `problem` says why.
   */
  scan(start: number, line: number | undefined): number {
    const { bytes, view } = this.#block;
    const integers = this.#integers;
    let index = line ?? 0;
    let time = NaN;
    let process = 0;
    let type = -1;
    let value = 0;
    let fields = 0;
    let at = start + 1;
    if (bytes[start] !== 0x7b) return -1;
    for (;;) {
      const field = FIELDS.indexOf(view.getInt32(at, true));
      // The last one of duplicate fields counts.
      if (field < 0 || fields & (1 << field)) return -1;
      fields |= 1 << field;
      const length = LENGTHS[field];
      if (view.getInt32(at + length - 4, true) !== ENDS[field]) return -1;
      at += length;
      if (field <= PROCESS) {
        const number = integers.read(at);
        at = integers.end;
        if (at < 0) return -1;
        if (field === INDEX) index = line ?? number;
        else if (field === TIME) time = number;
        else if (Math.abs(number) >= 2 ** 31) return -1;
        else process = number;
      } else if (field === TYPE) {
        const name = view.getInt32(at, true);
        type = (name & 0xffffff) === OK ? 0 : TYPES.indexOf(name);
        if (type < 0) return -1;
        at += TYPE_LENGTHS[type];
        if (type > 0 && view.getInt32(at - 4, true) !== TYPE_ENDS[type]) return -1;
      } else if (field === VALUE) {
        value = at;
        at = endOfList(bytes, at);
        if (at < 0) return -1;
      }
      const next = bytes[at];
      if (next === 0x7d) break;
      if (next !== 0x20 && next !== 0x2c) return -1;
      while (bytes[at] === 0x20 || bytes[at] === 0x2c) at++;
    }
    if (bytes[at + 1] !== 0x0a) return -1;
    if ((fields & REQUIRED) !== REQUIRED || (line === undefined && !(fields & (1 << INDEX)))) return -1;
    const code = this.#steps(value);
    if (code === NOTHING) return -1;
    const f = this.#builder.names.indexOf('txn');
    if (type === INVOKE) this.problem = this.#builder.callOf(index, time, process, f, -1, code, -1);
    else {
      // Nothing is known of what a failed transaction would have read.
      if (type !== 0) this.#packer.cancel();
      this.problem = this.#builder.endOf(index, time, process, f, type, type === 0 ? code : NOTHING, -1);
    }
    return at + 2;
  }

  /** Packs the steps at a position. Returns their code, or {@link NOTHING} if they have another form. */
  #steps(start: number): number {
    const { bytes, view } = this.#block;
    const packer = this.#packer;
    packer.begin();
    let count = 0;
    let at = start + 1;
    for (; bytes[at] === 0x5b; count++) {
      const list = packer.open();
      const name = view.getInt32(at + 1, true);
      if ((name & 0xffffff) === READ) packer.add(this.#read);
      else if ((name & 0xffffff) === WRITE) packer.add(this.#write);
      else if (name === APPEND && view.getInt32(at + 5, true) === APPEND_END) packer.add(this.#append);
      else break;
      const key = this.#scalar(at + (name === APPEND ? 9 : 4));
      if (this.#end < 0 || key === NULL || bytes[this.#end] !== 0x20) break;
      packer.add(key);
      at = this.#end + 1;
      if (bytes[at] === 0x5b) at = this.#list(at);
      else {
        packer.add(this.#scalar(at));
        at = this.#end;
      }
      if (at < 0 || bytes[at++] !== 0x5d) break;
      packer.close(list, 3);
      if (bytes[at] === 0x5d) return packer.end(count + 1);
      if (bytes[at++] !== 0x20) break;
    }
    packer.cancel();
    return NOTHING;
  }

  /** Packs a list of scalars. Returns the position after it, or −1. */
  #list(start: number): number {
    const { bytes } = this.#block;
    const list = this.#packer.open();
    let count = 0;
    let at = start + 1;
    while (bytes[at] !== 0x5d) {
      this.#packer.add(this.#scalar(at));
      at = this.#end;
      if (at < 0) return -1;
      count++;
      if (bytes[at] === 0x20) at++;
      else if (bytes[at] !== 0x5d) return -1;
    }
    this.#packer.close(list, count);
    return at + 1;
  }

  /** Reads an integer or nil. Returns its code, and sets `#end`. */
  #scalar(at: number): number {
    if ((this.#block.view.getInt32(at, true) & 0xffffff) === NIL) {
      this.#end = at + 3;
      return NULL;
    }
    const number = this.#integers.read(at);
    this.#end = this.#integers.end;
    return this.#end < 0 ? NOTHING : this.#encoder.encode(number);
  }
}

/** The position after a list without strings, comments and the like, or −1. */
function endOfList(bytes: Uint8Array, start: number): number {
  if (bytes[start] !== 0x5b) return -1;
  let depth = 0;
  for (let at = start; ; at++) {
    const change = DEPTH[bytes[at]];
    if (change === 0) continue;
    if (change > 1) return -1;
    depth += change;
    if (depth === 0) return at + 1;
  }
}

/** The change of depth after a byte; 2 for those that no simple list contains. */
const DEPTH: Int8Array = Int8Array.from({ length: 256 }, (_, byte) => {
  const character = String.fromCharCode(byte);
  return character === '[' ? 1 : character === ']' ? -1 : /[\w: -]/.test(character) ? 0 : 2;
});

const NAMES: readonly string[] = [':index ', ':time ', ':process ', ':type ', ':f :txn', ':value '];
const [INDEX, TIME, PROCESS, TYPE, VALUE] = [0, 1, 2, 3, 5] as const;
const REQUIRED = 0b111100;
const FIELDS: readonly number[] = NAMES.map((name) => wordOf(name));
const LENGTHS: readonly number[] = NAMES.map((name) => name.length);
const ENDS: readonly number[] = NAMES.map((name) => wordOf(name, name.length - 4));

const TYPE_NAMES: readonly string[] = [':ok', ':fail', ':info', ':invoke'];
const INVOKE = 3;
const TYPES: readonly number[] = TYPE_NAMES.map((name) => wordOf(name));
const TYPE_LENGTHS: readonly number[] = TYPE_NAMES.map((name) => name.length);
const TYPE_ENDS: readonly number[] = TYPE_NAMES.map((name) => wordOf(name, name.length - 4));

const [OK, READ, WRITE, NIL] = [wordOf(':ok'), wordOf(':r '), wordOf(':w '), wordOf('nil')];
const APPEND = wordOf(':append ');
const APPEND_END = wordOf(':append ', 4);
