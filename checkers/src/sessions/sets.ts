/**
 * # Sets as registers
 *
 * Each element of a set is a register, which `add` writes and `remove` deletes. A read of the set is a transaction that reads all of
 * these registers.
 *
 * Replicated sets do not resolve an addition and a concurrent removal by one order of all updates. In an observed-remove set, for
 * example, the addition always wins. So an element that is also removed is judged by itself, and only by the session guarantees,
 * which every such set keeps if its updates are delivered in causal order.
 */
import type { History, Key, Operation } from '../history.ts';
import { UNKNOWN_CALL_TIME } from '../history/format/missing-calls.ts';
import { canonical } from '../history/values.ts';
import type { Budget } from '../tools/budget.ts';
import { numberIn } from '../tools/groups.ts';
import { TransactionsBuilder } from '../transactions/builder.ts';
import type { ListPart, Transactions } from '../transactions/columns.ts';

/** The memory that a check needs for each step. */
const BYTES_PER_STEP = 100;

/** The name of a set in explanations, if operations have no key. */
export const UNNAMED_SET = 'the set';

interface Element {
  /** The key of its register. */
  readonly register: string;
  /** What the register holds while the element is present. */
  readonly value: unknown;
  /** The position of the first call that adds it. */
  addedAt: number;
  isRemoved: boolean;
}

/** An operation on a set, with the steps on registers that it stands for. */
type Step = readonly [f: 'r' | 'w', element: Element, isPresent: boolean];

export interface SetsAsRegisters {
  /** The elements that are only added, or all of them if the order of updates is total. */
  readonly together: Transactions;
  /** The other elements. The operations of a session on each of them form a session of their own. */
  readonly separately: Transactions;
}

/**
 * Translates the operations `add`, `remove`, `contains` and `read` among `operations`, which must be all operations on their sets.
 * With `hasTotalOrder`, as under sequential consistency, removed elements are registers like the others.
 *
 * A read has a step only for the elements that it lacks, and for those that its session had not found at this node before. So the time is
 * linear in the elements that were read. Without a clock, every later addition is an element that a read lacks.
 */
export function setsAsRegisters(
  history: History,
  operations: readonly Operation[],
  { hasTotalOrder, hasClock }: { readonly hasTotalOrder: boolean; readonly hasClock: boolean },
  budget: Budget,
): SetsAsRegisters {
  const elements = new Elements(operations);
  const [together, separately] = [new TransactionsBuilder(), new TransactionsBuilder()];
  /** For each session, node and set, the elements that the session has found there. */
  const views = new Map<string, Set<Element>>();
  /** The numbers of the sessions of `separately`, and the session of the history that each belongs to. */
  const parts = new Map<string, number>();
  const sessionOfPart: number[] = [];
  let size = 0;
  const stepsOf = (operation: Operation): readonly Step[] => {
    const { f, key, input, output, outcome, session, node } = operation;
    if (f === 'add' || f === 'remove') return [['w', elements.get(key, input), f === 'add']];
    if (outcome !== 'ok') return [];
    if (f === 'contains') return [['r', elements.get(key, input), output === true]];
    const found = new Set(Array.from((output ?? []) as unknown[], (value) => elements.get(key, value)));
    const place = `${session} ${node} ${key}`;
    const view = views.get(place) ?? new Set<Element>();
    views.set(place, view);
    const steps: Step[] = [];
    for (const element of elements.of(key)) {
      const isPresent = found.has(element);
      const tellsNothing = isPresent
        ? view.has(element) && !element.isRemoved
        : element.addedAt === Infinity || (hasClock && element.addedAt > operation.return);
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
    const isApart = ([, element]: Step): boolean => element.isRemoved && !hasTotalOrder;
    const joint = steps.filter((step) => !isApart(step));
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

/** The elements of all sets. */
class Elements {
  /** What each register stands for. */
  readonly parts = new Map<Key, ListPart>();
  readonly #sets = new Map<Key | undefined, { byValue: Map<unknown, Element>; all: Element[] }>();

  constructor(operations: readonly Operation[]) {
    for (const { f, key, input, outcome, call } of operations) {
      if (outcome === 'fail' || (f !== 'add' && f !== 'remove')) continue;
      const element = this.get(key, input);
      if (f === 'remove') element.isRemoved = true;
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
    // An element may be null, which is no removal.
    const element = {
      register: `${list} (element ${name})`,
      value: value ?? 'null',
      addedAt: Infinity,
      isRemoved: false,
    };
    this.parts.set(element.register, { list, elements: [name], isSet: true });
    this.#sets.set(key, set);
    set.byValue.set(id, element);
    set.all.push(element);
    return element;
  }
}
