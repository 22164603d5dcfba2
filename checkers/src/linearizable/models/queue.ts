import { ILLEGAL, type ContainerOperations, type KnownModel } from '../../model.ts';
import { closureByElement } from './by-element.ts';
import { print } from './print.ts';
import { hashTexts, sameTexts } from './set.ts';
import { having } from '../../checker-description.ts';
import { ENQUEUE, NUMBER, orNone, READ, UPDATE } from '../../forms.ts';

export type QueueOps = {
  readonly enqueue: { in: unknown; out: unknown };
  /** Removes and returns the oldest element, or returns `null` if the queue is empty. */
  readonly dequeue: { in: void; out: unknown };
};

export type StackOps = {
  readonly push: { in: unknown; out: unknown };
  /** Removes and returns the top element, or returns `null` if the stack is empty. */
  readonly pop: { in: void; out: unknown };
};

export type PriorityQueueOps = {
  readonly insert: { in: number; out: unknown };
  /** Removes and returns the smallest element, or returns `null` if the queue is empty. */
  readonly take: { in: void; out: number | null };
};

type Texts = readonly string[];

/** The model of a first-in, first-out queue. */
export const queue: KnownModel<QueueOps, Texts> = container('queue', 'enqueue', 'dequeue', {
  name: 'first in, first out',
  description: {
    operations: { enqueue: ENQUEUE, dequeue: READ },
    suggestedBy: having(['enqueue'], ['dequeue']),
  },
  put: (elements, element) => [...elements, element],
  next: () => 0,
});

/** The model of a last-in, first-out stack. */
export const stack: KnownModel<StackOps, Texts> = container('stack', 'push', 'pop', {
  name: 'last in, first out',
  description: {
    operations: { push: ENQUEUE, pop: READ },
    suggestedBy: having(['push', 'pop']),
  },
  put: (elements, element) => [...elements, element],
  next: (elements) => elements.length - 1,
});

/** The model of a priority queue that returns its smallest element first. */
export const priorityQueue: KnownModel<PriorityQueueOps, Texts> = container(
  'priority-queue',
  'insert',
  'take',
  {
    name: 'smallest first',
    description: {
      operations: { insert: { ...UPDATE, input: NUMBER }, take: { output: orNone(NUMBER) } },
      suggestedBy: having(['insert', 'take']),
    },
    put: (elements, element) => [...elements, element].toSorted((a, b) => Number(a) - Number(b)),
    next: () => 0,
  },
);

/**
 * Builds the model of a queue, a stack or a priority queue. In all three, elements are inserted and removed one at a
 * time.
 */
function container<Put extends string, Take extends string>(
  name: string,
  put: Put,
  take: Take,
  order: {
    readonly name: ContainerOperations['order'];
    readonly description: KnownModel<QueueOps, Texts>['description'];
    readonly put: (elements: Texts, element: string) => Texts;
    /** Returns the index of the element that will be removed next. */
    readonly next: (elements: Texts) => number;
  },
  // Three models with different types share this function. `never` is assignable to all of them, so no caller needs a
  // cast.
): never {
  type Ops = { readonly [F in Put | Take]: { in: unknown; out: unknown } };
  const model: KnownModel<Ops, Texts> = {
    name,
    description: order.description,
    initial: [],
    container: { put, take, order: order.name },
    step(elements, op) {
      if (op.f === put) return order.put(elements, print(op.input));
      const next = elements.length === 0 ? undefined : order.next(elements);
      if (op.outcome === 'ok' && print(op.output) !== (next === undefined ? print(null) : elements[next]))
        return ILLEGAL;
      return next === undefined ? elements : elements.toSpliced(next, 1);
    },
    readOnly: (op) => op.f === take && op.output === null,
    equals: sameTexts,
    hash: hashTexts,
    describe: (elements) => `[${elements.join(', ')}]`,
    explain: (elements, op) =>
      `can't ${op.f} ${print(op.output)}: ${elements.length === 0 ? 'there are no elements' : `the next element is ${elements[order.next(elements)]}`}`,
    closure: (all) =>
      closureByElement(all, (op) => {
        if (op.f === put) return { changes: [op.input] };
        if (op.outcome !== 'ok') return { removesUnknown: true };
        return print(op.output) === print(null) ? {} : { changes: [op.output], removes: true };
      }),
  };
  return model as never;
}
