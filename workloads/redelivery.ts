import { redelivery, type History } from 'knossos-js';
import type { Invocation, Observation, OperationGenerator, Turn, Workload } from '../harness/workload.ts';
import { Deliveries } from './shared/final-reads.ts';
import { seenAtAnotherNode, type Values } from './shared/kept-writes.ts';
import { milliseconds, numberFrom, wholeNumber } from './shared/options.ts';
import { keyName } from './shared/rotating-keys.ts';

/**
 * The operations of the `redelivery` workload. Each key identifies a queue. The input of `ack` and `nack` is the
 * message that the same client has just received.
 */
export type RedeliveryOps = {
  enqueue: { in: number; out: void };
  /** Returns a message without acknowledging it, or `null` if there is none. */
  receive: { in: void; out: number | null };
  /** Acknowledges the message. It must succeed only if the broker has confirmed the acknowledgment. */
  ack: { in: number; out: void };
  /** Asks the broker to deliver the message again. */
  nack: { in: number; out: void };
};

export interface RedeliveryOptions {
  /** The number of queues. */
  readonly queues: number;
  /**
   * The fraction of deliveries that are not acknowledged. Half of them are rejected, and the other half get no response
   * at all.
   */
  readonly drop: number;
  /** How soon the broker must redeliver an unacknowledged message, in ms. */
  readonly within: number;
}

const workload: Workload<RedeliveryOps, RedeliveryOptions> = {
  name: 'redelivery',
  about:
    'receives messages and acknowledges most; each must be redelivered until acknowledged, and no longer',
  defaults: { queues: 3, drop: 0.2, within: 5000 },
  reads: [],
  takes: ['receive'],
  allowedValues: { queues: wholeNumber(), drop: numberFrom({ below: 1 }), within: milliseconds() },
  main: (options) => new Consumers(options, false),
  final: (options) => new Consumers(options, true),
  // Allow `within` for the last redelivery, and the same amount of time again to confirm that the queues stay empty.
  finalWaitMs: ({ within }) => 2 * within,
  checkers: ({ within }) => [redelivery({ withinMs: within })],
  sometimes: ({ drop }, size) => ({
    ...seenAtAnotherNode(size, MESSAGES),
    ...(drop > 0 && { 'a message was delivered again': wasRedelivered }),
  }),
};

export default workload;

const MESSAGES: Values<RedeliveryOps> = {
  written: ({ f, input }) => (f === 'enqueue' ? [input] : []),
  seen: ({ f, output }) => (f === 'receive' ? [output] : []),
};

/**
 * The fraction of operations that are enqueues, not counting `ack` and `nack`. It is low enough to keep the queues
 * short.
 */
const ENQUEUE = 0.35;
/** How long the final phase waits before it polls an empty queue again, in ns. */
const POLL_NS = 100e6;

/**
 * Generates both phases. In the final phase, the consumers acknowledge every message, and continue until each queue has
 * stayed empty for the time specified by `within`.
 */
class Consumers implements OperationGenerator<RedeliveryOps> {
  readonly #options: RedeliveryOptions;
  readonly #isFinal: boolean;
  /** For each process, the message that it has just received. */
  readonly #held = new Map<number, { readonly key: string; readonly value: number }>();
  /**
   * The state of each queue. `empty` holds the call times of the latest consecutive `receive` operations that found no
   * message, and is cleared when anything else happens on the queue. `called` is the call time of the latest `receive`.
   */
  readonly #queues: readonly { readonly key: string; empty: number[]; called: number }[];
  /**
   * Maps each process to the queue and the call time of its pending `receive`. The process is removed from the map if
   * anything else happens on that queue before the `receive` returns.
   */
  readonly #calls = new Map<number, { readonly key: string; readonly time: number }>();
  readonly #deliveries = new Deliveries();
  #value = 1;

  constructor(options: RedeliveryOptions, isFinal: boolean) {
    this.#options = options;
    this.#isFinal = isFinal;
    this.#queues = Array.from({ length: options.queues }, (_, i) => ({
      key: keyName(i),
      empty: [],
      called: 0,
    }));
  }

  next({ process, time, random }: Turn): Invocation<RedeliveryOps> | 'wait' | 'done' {
    const { queues, drop, within } = this.#options;
    const held = this.#held.get(process);
    this.#held.delete(process);
    const chosen = this.#isFinal ? 1 : random.fraction();
    if (held && chosen >= drop / 2) return { f: chosen < drop ? 'nack' : 'ack', ...held };
    if (!this.#isFinal) {
      const key = keyName(random.below(queues));
      return random.fraction() < ENQUEUE
        ? { f: 'enqueue', key, value: this.#value++ }
        : { f: 'receive', key };
    }
    const open = this.#queues.filter(
      ({ empty }) => (empty.at(-1) ?? 0) - (empty[0] ?? 0) <= within * 1e6 + POLL_NS,
    );
    if (open.length === 0 || this.#deliveries.areEndless) return 'done';
    const due = open.find(({ empty, called }) => empty.length === 0 || time - called >= POLL_NS);
    if (due === undefined) return 'wait';
    due.called = time;
    this.#calls.set(process, { key: due.key, time });
    return { f: 'receive', key: due.key };
  }

  replay(recorded: Invocation<RedeliveryOps>, { process }: Turn): Invocation<RedeliveryOps> | undefined {
    const held = this.#held.get(process);
    this.#held.delete(process);
    return recorded.f === 'ack' || recorded.f === 'nack' ? held && { f: recorded.f, ...held } : recorded;
  }

  observe({ process, type, f, key, value }: Observation<RedeliveryOps>): void {
    const queue = this.#queues.find((each) => each.key === key);
    if (queue === undefined || type === 'invoke' || type === 'fail') return;
    const isReceived = f === 'receive' && type === 'ok';
    if (isReceived && value === null) {
      const call = this.#calls.get(process);
      if (call) queue.empty.push(call.time);
      return;
    }
    if (isReceived) this.#held.set(process, { key: queue.key, value: value as number });
    if (isReceived && this.#isFinal) this.#deliveries.add(value);
    queue.empty = [];
    for (const [other, call] of this.#calls) if (call.key === key) this.#calls.delete(other);
  }
}

function wasRedelivered(history: History<RedeliveryOps>): boolean {
  const delivered = [...history].flatMap(({ f, output }) => (f === 'receive' ? (output ?? []) : []));
  return new Set(delivered).size < delivered.length;
}
