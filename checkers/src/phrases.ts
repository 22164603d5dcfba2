/**
 * Helpers that describe clients, keys, times and intervals in explanations. All checkers use them, so that anomalies
 * are worded consistently.
 */
import type { Key, Operation } from './history.ts';
import { print } from './linearizable/models/print.ts';
import { phrase, asKey, asValue, type Words, type Phrase } from './phrase.ts';

type HasProcess = Pick<Operation, 'process'>;

/** Formats an operation's client for use at the beginning of a sentence, as in `Client 3`. */
export function subject({ process }: HasProcess): string {
  return `Client ${process}`;
}

/** Formats an operation's client for use in the middle of a sentence, as in `client 3`. */
export function clientName({ process }: HasProcess): string {
  return `client ${process}`;
}

/**
 * Formats a key for use in a sentence, such as `x`. A key that starts with a digit is written as `key 5`, because the
 * bare number could be mistaken for a value.
 */
export function keyInSentence(key: Key | undefined): Phrase {
  return /^-?\d/.test(String(key)) ? phrase`key ${asKey(key)}` : asKey(key);
}

/**
 * Formats the operation's key, as in ` x`, or ` on x` if a preposition is given. The result is empty if the operation
 * has no key.
 */
export function keyPhrase({ key }: Pick<Operation, 'key'>, preposition?: 'on' | 'in' | 'of' | 'from'): Words {
  return key === undefined ? '' : phrase`${preposition ? ` ${preposition}` : ''} ${keyInSentence(key)}`;
}

/** Formats a value with `print`, and tags it as a value for use in an explanation. */
export function printed(value: unknown): Phrase {
  return asValue(print(value));
}

/** Describes an update by the value that it wrote, as in `write of 15` or `compare-and-set to 15`. */
export function writeOf({ f }: Pick<Operation, 'f'>, value: string | undefined): Words {
  if (f === 'delete') return f;
  return f === 'cas' ? phrase`compare-and-set to ${asValue(value)}` : phrase`${f} of ${asValue(value)}`;
}

/** Formats a time, as in ` at 1.250 s`. The result is empty if the history has no timestamps. */
export function atTime(nanoseconds: number): string {
  return Number.isFinite(nanoseconds) ? ` at ${(nanoseconds / 1e9).toFixed(3)} s` : '';
}

/**
 * Formats the interval between two events, as in `8.2 ms earlier`, or just `earlier` if the history has no timestamps.
 */
export function timeApart(nanoseconds: number, direction: 'earlier' | 'later'): string {
  return Number.isFinite(nanoseconds) ? `${duration(nanoseconds)} ${direction}` : direction;
}

/** Formats a duration, as in `8.2 ms`, `196 ms` or `2.78 s`. */
export function duration(nanoseconds: number): string {
  const ms = nanoseconds / 1e6;
  if (ms >= 999.5) return `${(ms / 1000).toFixed(ms < 9_995 ? 2 : 1)} s`;
  return `${ms >= 10 ? Math.round(ms) : Number(ms.toPrecision(2))} ms`;
}

/** Formats a number with a singular or plural noun, as in `1 read` or `2 reads`. */
export function count(number: number, one: string, many: string = `${one}s`): string {
  return `${number} ${number === 1 ? one : many}`;
}

/** Joins names into an English list, as in `n1`, `n1 and n2` or `n1, n2 and n3`. */
export function joinNames(names: readonly (string | number)[]): string {
  return names.length < 2 ? names.join('') : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`;
}
