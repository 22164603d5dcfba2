import { restrictTo, linearizable, queue as fifo, totalQueue, type History } from 'knossos-js';
import type { Random } from '../harness/random.ts';
import type { Invocation, Observation, OperationGenerator, Workload } from '../harness/workload.ts';
import { Deliveries } from './shared/final-reads.ts';
import { seenAtAnotherNode, type Values } from './shared/kept-writes.ts';
import { keyName } from './shared/rotating-keys.ts';
import { numberFrom, oneOf, wholeNumber } from './shared/options.ts';

/** The operations of the `queue` workload. Each key identifies a queue. */
export type QueueOps = {
  enqueue: { in: number; out: void };
  /** Removes and returns an element, or returns `null` if the queue is empty. */
  dequeue: { in: void; out: number | null };
};

export interface QueueOptions {
  /** The number of queues. */
  readonly queues: number;
  /** The fraction of operations that enqueue. The queues grow if it is above one half. */
  readonly enqueue: number;
  /**
   * `linearizable`: a linearizable FIFO queue. `total`: every element is dequeued exactly once, in any order.
   */
  readonly promise: 'linearizable' | 'total';
}

/** The final phase considers a queue empty after this many consecutive dequeues have returned no element. */
const EMPTY_ANSWERS = 3;
/** The final phase gives up on a queue after this many failed dequeues in a row. */
const MAX_FAILURES = 30;

/**
 * The `queue` workload. Elements are unique, so each dequeued element identifies the operation that enqueued it. A
 * dequeue with an unknown outcome may or may not have removed an element, and the checkers allow for both.
 */
const queue: Workload<QueueOps, QueueOptions> = {
  name: 'queue',
  about: 'enqueues and dequeues on a few queues; every element must be dequeued exactly once, in order',
  defaults: { queues: 3, enqueue: 0.52, promise: 'linearizable' },
  variations: { queues: [1, 3, 8], enqueue: [0.5, 0.52] },
  reads: [],
  takes: ['dequeue'],
  allowedValues: {
    queues: wholeNumber(),
    enqueue: numberFrom({ above: 0, below: 1 }),
    promise: oneOf('linearizable', 'total'),
  },
  main: ({ queues, enqueue }, random) => enqueuesAndDequeues(queues, enqueue, random),
  final: ({ queues }) => new FinalDequeues(queues),
  checkers: ({ promise }) => [
    promise === 'total' ? restrictTo(['enqueue', 'dequeue'], totalQueue()) : linearizable(fifo),
  ],
  sometimes: ({ promise }, size) => ({
    ...(promise === 'total' && seenAtAnotherNode(size, ELEMENTS)),
    'an element was dequeued': (history) => hasDequeue(history, (output) => output !== null),
    'a queue was found empty': (history) => hasDequeue(history, (output) => output === null),
    ...(size.clients > 1 && { 'a dequeue overlapped an enqueue': dequeueOverlappedEnqueue }),
  }),
};

export default queue;

const ELEMENTS: Values<QueueOps> = {
  written: ({ f, input }) => (f === 'enqueue' ? [input] : []),
  seen: ({ f, output }) => (f === 'dequeue' ? [output] : []),
};

function* enqueuesAndDequeues(
  queues: number,
  enqueue: number,
  random: Random,
): Iterable<Invocation<QueueOps>> {
  for (let element = 1; ;) {
    const key = keyName(random.below(queues));
    if (random.fraction() < enqueue) yield { f: 'enqueue', key, value: element++ };
    else yield { f: 'dequeue', key };
  }
}

/** Generates the final phase, which dequeues until all queues are empty. */
class FinalDequeues implements OperationGenerator<QueueOps> {
  readonly #queues: readonly { readonly key: string; empty: number; failed: number }[];
  readonly #deliveries = new Deliveries();
  #turn = 0;

  constructor(queues: number) {
    this.#queues = Array.from({ length: queues }, (_, i) => ({ key: keyName(i), empty: 0, failed: 0 }));
  }

  next(): Invocation<QueueOps> | 'done' {
    const unfinished = this.#queues.filter(
      ({ empty, failed }) => empty < EMPTY_ANSWERS && failed < MAX_FAILURES,
    );
    const current = unfinished[this.#turn++ % unfinished.length];
    return current === undefined || this.#deliveries.areEndless ? 'done' : { f: 'dequeue', key: current.key };
  }

  observe({ key, type, value }: Observation<QueueOps>): void {
    const current = this.#queues.find((queue) => queue.key === key);
    if (current === undefined || type === 'invoke') return;
    current.failed = type === 'ok' ? 0 : current.failed + 1;
    if (type === 'ok') current.empty = value === null ? current.empty + 1 : 0;
    if (type === 'ok' && value !== null) this.#deliveries.add(value);
  }
}

function hasDequeue(history: History<QueueOps>, matches: (output: number | null) => boolean): boolean {
  for (const { f, outcome, output } of history)
    if (f === 'dequeue' && outcome === 'ok' && matches(output as number | null)) return true;
  return false;
}

/** Whether a dequeue and an enqueue on the same queue overlapped. */
function dequeueOverlappedEnqueue(history: History<QueueOps>): boolean {
  const latest = new Map<unknown, { enqueue: number; dequeue: number }>();
  for (const { f, key, outcome, call, return: returned } of history) {
    if (outcome !== 'ok') continue;
    const latestReturns = latest.get(key) ?? { enqueue: -1, dequeue: -1 };
    if (call < latestReturns[f === 'enqueue' ? 'dequeue' : 'enqueue']) return true;
    latestReturns[f] = Math.max(latestReturns[f], returned);
    latest.set(key, latestReturns);
  }
  return false;
}
