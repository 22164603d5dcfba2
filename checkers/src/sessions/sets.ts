/**
 * # Sets as registers
 *
 * Each element of a set is modeled as a register, which `add` writes and `remove` deletes. A read of the set is a
 * transaction that reads all of these registers.
 *
 * Replicated sets do not use a total order of updates to resolve an add and a concurrent remove. In an observed-remove
 * set, for example, the add always wins. An element that may be added and removed concurrently is therefore checked
 * separately, and only against the session guarantees, which all such sets provide if their updates are delivered in
 * causal order. Until its first removal begins, the element is also checked together with the others, as if it were
 * only ever added.
 */
import type { History, Key, Operation } from '../history.ts';
import { UNKNOWN_CALL_TIME } from '../history/format/missing-calls.ts';
import { canonical, mapKey } from '../history/values.ts';
import { asKey, phrase } from '../phrase.ts';
import { printed } from '../phrases.ts';
import type { Budget } from '../tools/budget.ts';
import { numberIn } from '../tools/groups.ts';
import { TransactionsBuilder } from '../transactions/builder.ts';
import type { ListPart, Transactions } from '../transactions/columns.ts';
import { anomaly, examplesOf } from '../verdict-from.ts';
import type { WrongReads } from './future-reads.ts';
import type { SessionGuarantee } from './guarantees.ts';

/** The memory that a check needs for each read or write of a register, in bytes. */
const BYTES_PER_STEP = 100;

/** The name by which explanations refer to a set if its operations have no key. */
export const UNNAMED_SET = 'the set';

interface Element {
  /** The key of the register that represents this element. */
  readonly register: string;
  /** The value that the register holds while the element is in the set. */
  readonly value: unknown;
  /** The index of the event that invoked the first `add` of the element. */
  addedAt: number;
  /** The index of the event that invoked the first `remove` of the element. */
  removedAt: number;
  /**
   * `lastUpdate` is the most recent add or remove of the element. `isOrdered` is true if each add or remove of the
   * element depends on the previous one, so that none of them are concurrent.
   */
  lastUpdate?: Operation;
  isOrdered: boolean;
  /**
   * The sessions whose reads have returned the element. They are tracked only until the element is added or removed a
   * second time.
   */
  readers?: Set<number> | undefined;
}

export interface SetOptions {
  /** The session guarantees that the model implies. */
  readonly guarantees: readonly SessionGuarantee[];
  /**
   * Whether the model requires a total order of all operations, as sequential consistency does. If so, elements that
   * are removed are treated as ordinary registers.
   */
  readonly hasTotalOrder: boolean;
  readonly hasClock: boolean;
}

/**
 * A read or write of the register that represents one set element. Each operation on a set is translated into a list of
 * these reads and writes.
 */
type Step = readonly [f: 'r' | 'w', element: Element, isPresent: boolean];

export interface SetsAsRegisters {
  /**
   * The transactions for the set elements that can be checked in one history. An element qualifies if it is never
   * removed, or if its adds and removes are totally ordered.
   */
  readonly together: Transactions;
  /**
   * The transactions for the remaining set elements, which may be added and removed concurrently. Each of these
   * elements must be checked on its own, so every session is split into one session per element.
   */
  readonly separately: Transactions;
}

/**
 * Translates the `add`, `remove`, `contains` and `read` operations into transactions on registers, with one register
 * per element. `operations` must include every operation on the sets involved.
 *
 * To keep the time linear in the number of elements read, a read of a set does not read every register. It reads an
 * element's register only if the element is missing from the result, or if the session had not found it at the same
 * node before. If the history has no timestamps, elements that are added later in the file also count as missing.
 */
export function setsAsRegisters(
  history: History,
  operations: readonly Operation[],
  { guarantees, hasTotalOrder, hasClock }: SetOptions,
  budget: Budget,
): SetsAsRegisters {
  const elements = new Elements(operations, guarantees);
  const [together, separately] = [new TransactionsBuilder(), new TransactionsBuilder()];
  /** For each combination of session, node and set, the elements that the session has already observed there. */
  const views = new Map<string, Set<Element>>();
  /**
   * Some elements are checked on their own, by splitting each session into one session per element. `parts` numbers
   * these new sessions, and `sessionOfPart` maps each of them back to the original session.
   */
  const parts = new Map<string, number>();
  const sessionOfPart: number[] = [];
  let size = 0;
  const stepsOf = (operation: Operation): readonly Step[] => {
    const { f, key, input, output, outcome, session, node } = operation;
    if (f === 'add' || f === 'remove') return [['w', elements.get(key, input), f === 'add']];
    if (outcome !== 'ok') return [];
    if (f === 'contains') return [['r', elements.get(key, input), output === true]];
    const found = new Set(elementsFoundBy(operation).map((value) => elements.get(key, value)));
    const place = `${session} ${node} ${key}`;
    const view = views.get(place) ?? new Set<Element>();
    views.set(place, view);
    const steps: Step[] = [];
    const laterSessions = new Set<number>();
    /**
     * Returns whether the checker can skip recording that this read did not find the given element, which is added only
     * later. The element's absence matters only if the model requires a total order. Even then, it is enough to record
     * one absent element per adding session, because the read then also precedes that session's later adds.
     */
    const isNeedless = ({ addedAt, lastUpdate }: Element): boolean => {
      if (!hasTotalOrder) return true;
      if (lastUpdate?.call !== addedAt) return false;
      if (laterSessions.has(lastUpdate.session)) return true;
      if (lastUpdate.outcome === 'ok') laterSessions.add(lastUpdate.session);
      return false;
    };
    for (const element of elements.of(key)) {
      const isPresent = found.has(element);
      const tellsNothing = isPresent
        ? view.has(element) && element.removedAt === Infinity
        : element.addedAt === Infinity ||
          (hasClock && element.addedAt > operation.return && isNeedless(element));
      if (tellsNothing) continue;
      if (isPresent) view.add(element);
      steps.push(['r', element, isPresent]);
    }
    budget.step(elements.of(key).length);
    return steps;
  };
  for (const operation of operations) {
    const steps = stepsOf(operation);
    budget.reserve(BYTES_PER_STEP * (size += steps.length));
    const isApart = ([, { removedAt, isOrdered }]: Step): boolean =>
      removedAt < Infinity && !isOrdered && !hasTotalOrder;
    const precedesRemovals = ([f, { removedAt }, isPresent]: Step): boolean =>
      f === 'w' ? isPresent : hasClock && operation.return < removedAt;
    const joint = steps.filter((step) => !isApart(step) || precedesRemovals(step));
    if (joint.length > 0) addTransaction(together, history, operation, operation.session, joint);
    for (const step of steps.filter(isApart)) {
      const part = numberIn(parts, `${operation.session} ${step[1].register}`);
      sessionOfPart[part] = operation.session;
      addTransaction(separately, history, operation, part, [step]);
    }
  }
  const common = { callTime: history.callTime, node: history.node, listParts: elements.parts };
  const apart = separately.finish();
  return {
    together: { ...together.finish(), ...common },
    separately: { ...apart, ...common, processes: apart.processes.map((part) => sessionOfPart[part]) },
  };
}

function elementsFoundBy({ f, input, output }: Operation): readonly unknown[] {
  if (f === 'contains') return output === true ? [input] : [];
  return f === 'read' ? Array.from((output ?? []) as ArrayLike<unknown>) : [];
}

/**
 * Finds the reads that returned an element more times than it was added. The time is linear in the number of elements
 * read.
 */
export function duplicateElements(operations: readonly Operation[]): WrongReads {
  const additions = Map.groupBy(
    operations.filter(({ f, outcome }) => f === 'add' && outcome !== 'fail'),
    ({ key, input }) => canonical([key ?? null, input]),
  );
  const anomalies = operations.flatMap((read) => {
    const found = elementsFoundBy(read);
    if (new Set(found.map(mapKey)).size === found.length) return [];
    for (const [value, ...others] of Map.groupBy(found, mapKey).values()) {
      const added = additions.get(canonical([read.key ?? null, value])) ?? [];
      if (added.length === 0 || added.length > others.length) continue;
      const explanation = phrase`Session ${read.session} found ${others.length + 1} copies of ${printed(value)} in ${read.key === undefined ? UNNAMED_SET : asKey(read.key)}, although it was not added that many times.`;
      return { ...anomaly('duplicated', [read, ...added], explanation), impossible: read.id };
    }
    return [];
  });
  return { count: anomalies.length, examples: examplesOf(anomalies) };
}

function addTransaction(
  builder: TransactionsBuilder,
  history: History,
  { id, call, callTime, return: returned }: Operation,
  session: number,
  steps: readonly Step[],
): void {
  if (callTime === UNKNOWN_CALL_TIME) builder.begin(id, session, history.outcome[id]);
  else builder.begin(id, session, history.outcome[id], call, returned < Infinity ? returned : undefined);
  for (const [f, { register, value }, isPresent] of steps)
    builder[f === 'r' ? 'read' : 'write'](register, isPresent ? value : null);
}

/** An index of the elements of all the sets in a history. */
class Elements {
  /** Maps the key of each register to the set and the element that it represents. */
  readonly parts = new Map<Key, ListPart>();
  readonly #sets = new Map<Key | undefined, { byValue: Map<unknown, Element>; all: Element[] }>();

  constructor(operations: readonly Operation[], guarantees: readonly SessionGuarantee[]) {
    const hasRemovals = operations.some(({ f }) => f === 'remove');
    for (const operation of operations) {
      const { f, key, input, outcome, call, session } = operation;
      for (const value of hasRemovals ? elementsFoundBy(operation) : [])
        this.get(key, value).readers?.add(session);
      if (outcome === 'fail' || (f !== 'add' && f !== 'remove')) continue;
      const element = this.get(key, input);
      const { lastUpdate: last, readers } = element;
      element.isOrdered &&=
        last === undefined ||
        (guarantees.includes('monotonic writes') && last.session === session && last.outcome === 'ok') ||
        (guarantees.includes('writes follow reads') && readers?.has(session) === true);
      element.lastUpdate = operation;
      element.readers = hasRemovals && last === undefined && f === 'add' ? new Set() : undefined;
      if (f === 'remove') element.removedAt = Math.min(element.removedAt, call);
      else element.addedAt = Math.min(element.addedAt, call);
    }
  }

  of(key: Key | undefined): readonly Element[] {
    return this.#sets.get(key)?.all ?? [];
  }

  get(key: Key | undefined, value: unknown): Element {
    const set = this.#sets.get(key) ?? { byValue: new Map<unknown, Element>(), all: [] };
    const id = typeof value === 'number' ? value : canonical(value);
    const known = set.byValue.get(id);
    if (known) return known;
    const [list, name] = [key ?? UNNAMED_SET, canonical(value)];
    // An element may itself be null. Store such an element as a string, because writing null would look like a removal.
    const element = {
      register: `${list} (element ${name})`,
      value: value ?? 'null',
      addedAt: Infinity,
      removedAt: Infinity,
      isOrdered: true,
    };
    this.parts.set(element.register, { list, elements: [name], isSet: true });
    this.#sets.set(key, set);
    set.byValue.set(id, element);
    set.all.push(element);
    return element;
  }
}
