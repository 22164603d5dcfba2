import type { History, Operations } from '../../history.ts';
import { keyOf } from '../values.ts';

/**
 * The first of the temporary client numbers. If a file identifies a client by name, the client is assigned a temporary
 * number until the whole file has been read.
 */
const FIRST_NAMED = -(2 ** 31);
const PROCESS_MAX = 2 ** 30;

/**
 * Distinguishes clients from the nemesis, and assigns numbers to the clients. A file may identify a process by any
 * number or name. Every process counts as a client, with two exceptions. One is the nemesis. The other is a named
 * process that reports `:info` without having invoked an operation, as a script that kills nodes would.
 */
export class Clients {
  readonly #numbers = new Map<string | number, number>();
  readonly #sessions = new Map<string | number, number>();

  /**
   * Returns the number of the client that an event belongs to, or `undefined` if the event does not come from a client.
   */
  numberOf(process: unknown, type: unknown): number | undefined {
    if (isNumber(process)) return process;
    const name = keyOf(process);
    const number = this.#numbers.get(name);
    if (number !== undefined) return number;
    if (/^-?\d{1,9}$/.test(`${name}`)) return Number(name);
    if (isNemesis(process) || type === 'info') return undefined;
    this.#numbers.set(name, FIRST_NAMED + this.#numbers.size);
    return FIRST_NAMED + this.#numbers.size - 1;
  }

  /**
   * Returns the number of the session that an event specifies, if any. Like a process, a session may be identified by
   * any number or name.
   */
  sessionOf(session: unknown): number | undefined {
    if (session === undefined || session === null) return undefined;
    if (isNumber(session)) return session;
    const name = keyOf(session);
    if (!this.#sessions.has(name)) this.#sessions.set(name, FIRST_NAMED + this.#sessions.size);
    return this.#sessions.get(name);
  }

  /**
   * Replaces the temporary numbers of named clients and sessions with final ones. The final numbers start just above
   * the highest number that appears in the file. Returns the history, and a map from each new client number to the
   * client's name.
   */
  finish<Ops extends Operations>(
    history: History<Ops>,
  ): { readonly history: History<Ops>; readonly clients?: ReadonlyMap<number, string> } {
    const { process, session } = history;
    if (this.#sessions.size > 0 && session !== process) numberNames(session, this.#sessions.size);
    if (this.#numbers.size === 0) return { history };
    const first = numberNames(process, this.#numbers.size);
    return {
      history,
      clients: new Map([...this.#numbers].map(([name, number]) => [number - FIRST_NAMED + first, `${name}`])),
    };
  }

  /** Returns the name that the file uses for the client with this number. */
  nameOf(process: number): string {
    return String([...this.#numbers].find(([, number]) => number === process)?.[0] ?? process);
  }
}

/**
 * Replaces the temporary negative numbers in a column, which stand for clients or sessions that have names. The new
 * numbers start just above the highest one in the column. Returns the value at which they start.
 */
function numberNames(column: Int32Array, names: number): number {
  let first = 0;
  for (let row = 0; row < column.length; row++) first = Math.max(first, column[row] + 1);
  for (let row = 0; row < column.length; row++)
    if (column[row] < FIRST_NAMED + names) column[row] += first - FIRST_NAMED;
  return first;
}

/** Returns whether a file's name for a process or a session can serve as its number. */
export function isNumber(process: unknown): process is number {
  return Number.isInteger(process) && Math.abs(process as number) < PROCESS_MAX;
}

export function isNemesis(process: unknown): boolean {
  return process === null || (typeof process === 'string' && /^:?nemesis\b/i.test(process));
}
