/**
 * Phrases for explanations: client, key, time and distance. All checkers use them, so that anomalies read
 * alike.
 */
import type { Operation } from './history.ts';
import { print } from './linearizable/models/print.ts';
import { phrase, asKey, asValue, type Words, type Phrase } from './phrase.ts';

type HasProcess = Pick<Operation, 'process'>;

/** `Client 3`, for the beginning of a sentence. */
export function subject({ process }: HasProcess): string {
  return `Client ${process}`;
}

/** `client 3`, within a sentence. */
export function clientName({ process }: HasProcess): string {
  return `client ${process}`;
}

/** The operation's key: ` x`, or ` on x` with a preposition. Empty without a key. */
export function keyPhrase({ key }: Pick<Operation, 'key'>, preposition?: 'on' | 'in' | 'of' | 'from'): Words {
  return key === undefined ? '' : phrase`${preposition ? ` ${preposition}` : ''} ${asKey(key)}`;
}

/** A value as `print` writes it, for an explanation. */
export function printed(value: unknown): Phrase {
  return asValue(print(value));
}

/** An update by the value that it wrote: `write of 15`, `compare-and-set to 15`. */
export function writeOf({ f }: Pick<Operation, 'f'>, value: string | undefined): Words {
  if (f === 'delete') return f;
  return f === 'cas' ? phrase`compare-and-set to ${asValue(value)}` : phrase`${f} of ${asValue(value)}`;
}

/** ` at 1.250 s`. Empty if the history has no times. */
export function atTime(nanoseconds: number): string {
  return Number.isFinite(nanoseconds) ? ` at ${(nanoseconds / 1e9).toFixed(3)} s` : '';
}

/** `8.2 ms earlier`. Only `earlier` if the history has no times. */
export function timeApart(nanoseconds: number, direction: 'earlier' | 'later'): string {
  return Number.isFinite(nanoseconds) ? `${duration(nanoseconds)} ${direction}` : direction;
}

/** `8.2 ms`, `196 ms`, `2.78 s`. */
export function duration(nanoseconds: number): string {
  const ms = nanoseconds / 1e6;
  if (ms >= 999.5) return `${(ms / 1000).toFixed(ms < 9_995 ? 2 : 1)} s`;
  return `${ms >= 10 ? Math.round(ms) : Number(ms.toPrecision(2))} ms`;
}

/** `1 read`, `2 reads`. */
export function count(number: number, one: string, many: string = `${one}s`): string {
  return `${number} ${number === 1 ? one : many}`;
}

/** `n1`, `n1 and n2`, `n1, n2 and n3`. */
export function joinNames(names: readonly (string | number)[]): string {
  return names.length < 2 ? names.join('') : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`;
}
