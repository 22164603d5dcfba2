/**
 * Divides a history into parts that can be checked separately. A key belongs to the part during which it was first
 * used, and that part has all operations on the key, however late they are.
 *
 * ```
 *              │ part 0       │ part 1       │ part 2       │ final reads
 *   x0   0     ├──────┤              ·                ·       ·
 *   x1   0          ├────────────┤                            ·
 *   x2   0, 1                  ├───────┤          ·           ·       begins in the overlap
 *   x3   1                            ├─────────┤             ·
 * ```
 *
 * A part has only those steps of a transaction that use its keys. An order that explains the whole history also
 * explains what remains of it, so **a violation in a part is a violation in the history**. The converse holds for the
 * models that judge each key on its own, such as linearizability (Herlihy and Wing, "Linearizability", 1990, theorem 1).
 * Under other models, a violation is certain to be in a part if its keys were first used within `overlap` operations of
 * each other.
 */
import { readJsonl, type History, type HistoryEvent, type Key } from 'knossos-js';
import { parseJson, printJson } from 'knossos-js/results';
import { keyedSteps } from '../used-keys.ts';
import { numbersIn, Spans, textOf } from './spans.ts';

export interface Division {
  /** The number of operations after which new keys go to the next part. */
  readonly operations: number;
  /** The keys that are first used in this many operations at the start of a part also belong to the previous part. */
  readonly overlap: number;
}

/** Says where the operations of a part are. It takes about two bytes for each of them. */
export interface Part {
  readonly lines: Float64Array;
  /** The lines of the transactions from which steps were removed. */
  readonly texts: readonly string[];
  /** The ids that the operations have in the whole history. */
  readonly ids: Float64Array;
  readonly length: number;
}

/** Reads a part from the history at `path`. Its `origin` has the ids that the operations have in the whole history. */
export function readPart(path: string, { lines, texts, ids }: Part): History {
  return { ...readJsonl(textOf(path, lines, texts), path).history, origin: numbersIn(ids) };
}

/**
 * The parts of an operation. A number stands for a part, times two, plus one if the previous part has the operation
 * too. A transaction whose steps differ in this has one number for each step.
 */
export type Route = number | readonly number[];

const belongsTo = (route: number, part: number): boolean =>
  route >> 1 === part || ((route & 1) === 1 && route >> 1 === part + 1);

/** Assigns the lines of a history to parts, in constant time for each step of an operation. */
export class Parts {
  readonly #division: Division;
  readonly #routes = new Map<Key | undefined, number>();
  readonly #parts: { lines: Spans; texts: string[]; ids: Spans; length: number }[] = [];
  /** The keys of single operations on which none has succeeded yet. */
  readonly #withoutSuccess = new Set<Key>();
  #keys = 0;
  #current = 0;
  #isLastShared = false;
  #isClosed = false;

  constructor(division: Division) {
    this.#division = division;
  }

  /** Adds an invocation, and returns the route for the other lines of its operation. */
  invoke({ key, value }: HistoryEvent, id: number, at: number, length: number, line: string): Route {
    const { operations, overlap } = this.#division;
    if (!this.#isClosed)
      this.#current = 2 * Math.floor(id / operations) + Number(id >= operations && id % operations < overlap);
    const routes = keyedSteps(key, value)?.map(([, one]) => this.#routeOf(one, false));
    const route = routes?.some((one) => one !== routes[0])
      ? routes
      : (routes?.[0] ?? this.#routeOf(key, true));
    this.add(route, at, length, line, id);
    return route;
  }

  /** Adds a line of an operation. `id` is given only for its invocation. */
  add(route: Route, at: number, length: number, line: string, id?: number): void {
    if (typeof route === 'number') {
      this.#part(route >> 1, id).lines.add(at, length);
      if (route & 1) this.#part((route >> 1) - 1, id).lines.add(at, length);
      return;
    }
    const event = parseJson(line) as HistoryEvent;
    const steps = Array.isArray(event.value) && event.value.length === route.length ? event.value : undefined;
    for (const number of new Set(route.flatMap((one) => (one & 1 ? [one >> 1, (one >> 1) - 1] : one >> 1)))) {
      const { lines, texts } = this.#part(number, id);
      const value = steps?.filter((_, i) => belongsTo(route[i] as number, number));
      // A result that does not match the transaction's steps stays as it is, so that the checker objects to it.
      if (value === undefined || value.length === route.length) lines.add(at, length);
      else lines.addText(texts.push(`${printJson({ ...event, value })}\n`) - 1);
    }
  }

  succeeded(key: Key | undefined): void {
    if (key !== undefined) this.#withoutSuccess.delete(key);
  }

  /** Makes the current part the last one. The few keys that a final phase adds are not worth a part of their own. */
  close(): void {
    this.#isClosed = true;
  }

  /** The number of keys that operations other than transactions have used, and on how many of them one succeeded. */
  get keys(): { readonly invoked: number; readonly ok: number } {
    return { invoked: this.#keys, ok: this.#keys - this.#withoutSuccess.size };
  }

  /** Returns the parts. The last one is never tiny, because a checker gives no result if it has nothing to judge. */
  finish(): Part[] {
    this.#routes.clear();
    const parts = this.#parts.splice(0).flatMap(({ lines, texts, ids, length }) => ({
      lines: lines.packed(),
      texts,
      ids: ids.packed(),
      length,
    }));
    const [previous, last] = parts.slice(-2);
    if (previous === undefined || last === undefined) return parts;
    const { operations, overlap } = this.#division;
    // If all keys of the last part began in the overlap, the part before it has them too.
    if (overlap > 0) return this.#isLastShared ? parts.slice(0, -1) : parts;
    if (last.length >= operations / 4 || previous.texts.length + last.texts.length > 0) return parts;
    const joined = (name: 'lines' | 'ids'): Float64Array =>
      Float64Array.from([...previous[name], ...last[name]]).sort();
    const length = previous.length + last.length;
    return [...parts.slice(0, -2), { lines: joined('lines'), texts: [], ids: joined('ids'), length }];
  }

  #routeOf(key: Key | undefined, isCounted: boolean): number {
    const known = this.#routes.get(key);
    if (known !== undefined) return known;
    this.#routes.set(key, this.#current);
    this.#isLastShared = (this.#current & 1) === 1;
    if (isCounted && key !== undefined) {
      this.#keys++;
      this.#withoutSuccess.add(key);
    }
    return this.#current;
  }

  #part(number: number, id: number | undefined): { lines: Spans; texts: string[] } {
    const part = (this.#parts[number] ??= { lines: new Spans(), texts: [], ids: new Spans(), length: 0 });
    if (id === undefined) return part;
    part.ids.add(id, 1);
    part.length++;
    return part;
  }
}
