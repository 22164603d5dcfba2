import { doubled, resized } from '../../tools/doubled.ts';
import { indexesBy } from '../../tools/groups.ts';
import type { FileFormat, FormatOptions, ReadHistory } from './file-format.ts';
import { exactNumber, fromTransactions, type RecordedTransaction, type Step } from './from-transactions.ts';
import { LineScanner } from './line-scanner.ts';
import type { Source } from './source.ts';

/**
 * The text format shared by Plume, dbcop and PolySI. Each line is a step such as `r(key,value,session,transaction)`,
 * and each session's transactions appear in order.
 */
export const plume: FileFormat = {
  matches: (beginning) => /^\s*[rw]\(\d+,\d+,\d+,\d+\)\s*(\n|$)/.test(beginning),
  takesInitial: false,
  read: (source, options) => readSteps(source, PLUME, options),
};

/**
 * AWDIT's text format. Each line is a step such as `r key value`, with `-----` between transactions and `=====` between
 * sessions.
 */
export const awdit: FileFormat = {
  matches: (beginning) => /^\s*[rw] \d+ \d+\s*(\n|$)/.test(beginning),
  takesInitial: false,
  read: (source, options) => readSteps(source, AWDIT, options),
};

/** Reads a file that has one transaction step per line. Registers are initially 0, and there are no timestamps. */
function readSteps(source: Source, format: typeof PLUME, options: FormatOptions): ReadHistory {
  const lines = new LineScanner(source, options.file);
  const parse = (text: string): readonly string[] => {
    const content = text.trim();
    if (format === AWDIT && /^(-+|=+)$/.test(content)) return [content[0]];
    let at = 0;
    return format.parts.map((part) => {
      part.lastIndex = at;
      const [found] = part.exec(content) ?? [];
      if (found === undefined)
        throw lines.error(format.expected, content.slice(at), text.indexOf(content) + at + 1);
      at += found.length;
      return found;
    });
  };
  const steps = new Steps();
  let [sessions, rules] = [0, 0];
  const torn = lines.eachLine(
    () => {
      const first = lines.scanNumbers(format.template);
      if (first === R || first === W) {
        const numbers = lines.values as readonly number[];
        steps.continueIn(numbers[2] ?? sessions, numbers[3] ?? rules, lines.line);
        return steps.add(first === W, numbers[0], numbers[1]);
      }
      const text = lines.text();
      if (text.trim() === '') return;
      const [f, , key, , value, , session = sessions, , transaction = rules] = parse(text);
      if (f === '-') rules++;
      else if (f === '=') sessions++;
      else {
        steps.continueIn(Number(session), Number(transaction), lines.line);
        steps.add(f === 'w', exactNumber(key), exactNumber(value));
      }
    },
    () => lines.line > 1,
  );
  return fromTransactions((visit) => (steps.eachTransaction(visit), torn), options);
}

const [R, W] = [0x72, 0x77];

/**
 * Collects the steps of a file, and groups them into transactions, whose steps need not be on consecutive lines. It keeps
 * them in flat arrays, because the garbage collector would spend more time on an object for each step than the checker.
 */
class Steps {
  #length = 0;
  #isWrite = new Uint8Array(1024);
  /** The key and the value of each step. A negative entry `-1 - i` stands for `#large[i]`. */
  #operands = new Float64Array(2 * 1024);
  /** The digits of the keys and values that a `number` cannot hold exactly. */
  readonly #large: string[] = [];
  /** The transaction of each step. Transactions are numbered in the order in which they first appear. */
  #transaction = new Int32Array(1024);
  /** For each transaction, its first line and its session. */
  readonly #line: number[] = [];
  readonly #session: number[] = [];
  /** Maps a session and the name that the file gives to a transaction to the number of that transaction. */
  readonly #numbers = new Map<number, Map<number, number>>();
  readonly #keysWithZero = new Set<unknown>();
  #current = -1;
  #currentName = -1;

  /** Selects the transaction to which the following steps belong. */
  continueIn(session: number, name: number, line: number): void {
    if (name === this.#currentName && session === this.#session[this.#current]) return;
    let numbers = this.#numbers.get(session);
    if (!numbers) this.#numbers.set(session, (numbers = new Map()));
    this.#currentName = name;
    this.#current = numbers.get(name) ?? this.#line.length;
    if (this.#current < this.#line.length) return;
    numbers.set(name, this.#current);
    this.#line.push(line);
    this.#session.push(session);
  }

  add(isWrite: boolean, key: number | string, value: number | string): void {
    const step = this.#length++;
    if (step === this.#isWrite.length) {
      this.#isWrite = doubled(this.#isWrite);
      this.#transaction = doubled(this.#transaction);
      this.#operands = resized(this.#operands, 2 * this.#isWrite.length);
    }
    this.#isWrite[step] = Number(isWrite);
    this.#transaction[step] = this.#current;
    this.#operands[2 * step] = typeof key === 'number' ? key : -this.#large.push(key);
    this.#operands[2 * step + 1] = typeof value === 'number' ? value : -this.#large.push(value);
    if (isWrite && value === 0) this.#keysWithZero.add(key);
  }

  /** Visits the transactions. A read of 0 counts as a read of the initial value, unless 0 was written to that key. */
  eachTransaction(visit: (transaction: RecordedTransaction) => void): void {
    const { start, members } = indexesBy(this.#transaction.subarray(0, this.#length), this.#line.length);
    for (let t = 0; t < this.#line.length; t++) {
      const steps: Step[] = [];
      for (let i = start[t]; i < start[t + 1]; i++) {
        const key = this.#operand(2 * members[i]);
        const value = this.#operand(2 * members[i] + 1);
        const isInitial = value === 0 && !this.#keysWithZero.has(key);
        steps.push([this.#isWrite[members[i]] ? 'w' : 'r', key, isInitial ? null : value]);
      }
      visit({ line: this.#line[t], session: this.#session[t], outcome: 'ok', steps });
    }
  }

  #operand(index: number): number | string {
    const entry = this.#operands[index];
    return entry < 0 ? this.#large[-1 - entry] : entry;
  }
}

/**
 * The syntax of a line that describes one read or write, as a sequence of patterns. The patterns are matched one at a
 * time, so that an error can point to the exact column. The template describes the usual lines to the faster scanner.
 */
const PLUME = {
  expected: 'r(key,value,session,transaction) or w(…)',
  template: '(#,#,#,#)',
  parts: [/[rw]/y, /\(/y, /\d+/y, /,/y, /\d+/y, /,/y, /\d+/y, /,/y, /\d+/y, /\)/y, /$/y],
};
const AWDIT = {
  expected: '"r key value", "w key value", ----- or =====',
  template: ' # #',
  parts: [/[rw]/y, / /y, /\d+/y, / /y, /\d+/y, /$/y],
};
