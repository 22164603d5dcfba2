import type { History } from '../../history.ts';
import { FAIL, OK } from '../../history/outcome-codes.ts';
import { canonical } from '../../history/values.ts';
import {
  APPEND,
  INITIAL,
  LIST,
  OPEN,
  READ,
  UNREAD,
  WRITE,
  type Transactions,
} from '../../transactions/columns.ts';
import { contentsOf, stepsOf, type Contents } from '../../transactions/from-history.ts';

/**
 * An operation as plain data. This form lets the tests verify a proof without relying on the data structures of the
 * checker that produced it.
 */
export interface Row {
  readonly id: number;
  readonly process: number;
  readonly outcome: 'ok' | 'fail' | 'info';
  readonly call: number;
  /** When the operation returned, or `Infinity` if its outcome is unknown. */
  readonly return: number;
  /** The reads and writes in program order. Reads whose result is unknown are omitted. */
  readonly steps: readonly Step[];
}

/**
 * A single read or write, with its values encoded as JSON text. A read that returns {@link NOTHING} saw the initial
 * value of a register.
 */
export type Step =
  | { readonly f: 'write'; readonly key: string; readonly value: string }
  | { readonly f: 'append'; readonly key: string; readonly value: string }
  | { readonly f: 'read'; readonly key: string; readonly value: string }
  | { readonly f: 'list'; readonly key: string; readonly value: readonly string[] };

export const NOTHING = '';

/** A history of reads and writes, or of transactions that consist of them. */
export interface PlainHistory {
  readonly timed: boolean;
  /** Returns the operation with this id, or `undefined` if it does not exist or neither reads nor writes. */
  row(id: number): Row | undefined;
  /** Returns the operations in history order, which is also the order in which each process performed them. */
  rows(): Iterable<Row>;
}

/**
 * Converts a history to plain data. `contents` says what kind of data the keys hold, and by default is inferred from
 * the operations.
 */
export function plainHistory(from: History | Transactions, contents?: Contents): PlainHistory {
  return 'processes' in from ? ofTransactions(from) : ofHistory(from, contents ?? contentsOf(from));
}

function ofHistory(history: History, contents: Contents): PlainHistory {
  const row = (id: number): Row | undefined => {
    if (!(Number.isInteger(id) && id >= 0 && id < history.length)) return undefined;
    const { process, outcome, call, return: returned, f, key, input, output } = history.operation(id);
    const ok = outcome === 'ok';
    const micro = stepsOf(f, key, input, output, ok);
    if (!micro) return undefined;
    const steps = micro.flatMap(([name, keyValue, value]): Step[] => {
      if (name.startsWith('a')) return [{ f: 'append', key: json(keyValue), value: json(value) }];
      if (name.startsWith('w')) return [{ f: 'write', key: json(keyValue), value: contentOf(value) }];
      if (!ok || value === undefined) return [];
      return [contents === 'lists' ? readOf(json(keyValue), value) : registerReadOf(json(keyValue), value)];
    });
    return { id, process, outcome, call, return: returned, steps };
  };
  return {
    timed: true,
    row,
    *rows() {
      for (let id = 0; id < history.length; id++) {
        const found = row(id);
        if (found) yield found;
      }
    },
  };
}

function ofTransactions(txns: Transactions): PlainHistory {
  const indexes = new Map(Array.from(txns.operation, (id, t) => [id, t]));
  const value = (v: number): unknown => (v === INITIAL ? null : txns.versionValue[v]);
  const holdsLists = txns.kind.includes(APPEND) && !txns.kind.includes(WRITE);
  const stepOf = (m: number): Step[] => {
    const key = json(txns.keys[txns.key[m]]);
    const v = txns.value[m];
    switch (txns.kind[m]) {
      case UNREAD:
        return [];
      case APPEND:
        return [{ f: 'append', key, value: json(value(v)) }];
      case WRITE:
        return [{ f: 'write', key, value: contentOf(value(v)) }];
      case READ:
        return [holdsLists ? readOf(key, value(v)) : registerReadOf(key, value(v))];
      case LIST:
        return [readOf(key, Array.from(txns.elements.subarray(v, v + txns.size[m]), value))];
      default:
        throw new Error(`no such kind of step: ${txns.kind[m]}`);
    }
  };
  const rowAt = (t: number): Row => {
    const steps: Step[] = [];
    for (let m = txns.start[t]; m < txns.start[t + 1]; m++) steps.push(...stepOf(m));
    // If the history has no timestamps, we assume that the operations of a session ran in history order.
    const returned = txns.timed ? txns.return[t] : txns.call[t];
    return {
      id: txns.operation[t],
      process: txns.processes[txns.process[t]],
      outcome: txns.outcome[t] === OK ? 'ok' : txns.outcome[t] === FAIL ? 'fail' : 'info',
      call: txns.call[t],
      return: returned === OPEN ? Infinity : returned,
      steps,
    };
  };
  return {
    timed: txns.timed,
    row: (id) => (indexes.has(id) ? rowAt(indexes.get(id) as number) : undefined),
    *rows() {
      for (let t = 0; t < txns.length; t++) yield rowAt(t);
    },
  };
}

/** Creates the step for a read of a list. Some systems return nil for an empty list. */
function readOf(key: string, value: unknown): Step {
  const elements = value ?? [];
  return Array.isArray(elements) ? { f: 'list', key, value: elements.map(json) } : registerReadOf(key, value);
}

function registerReadOf(key: string, value: unknown): Step {
  return { f: 'read', key, value: contentOf(value) };
}

/** Encodes the value of a register. Writing `null` restores the initial value. */
function contentOf(value: unknown): string {
  return value === null || value === undefined ? NOTHING : json(value);
}

function json(value: unknown): string {
  return canonical(value ?? null);
}
