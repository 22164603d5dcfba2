/**
 * Detects replicas that have permanently stopped replicating. The old state of such a replica is internally consistent,
 * so it satisfies any model that ignores real time, and the run could wrongly pass. To prevent this, the final phase
 * ends with one more write, the "last write", and every responsive node must return it.
 */
import type { Operations } from 'knossos-js';
import {
  FINAL_PHASE_MS,
  type Invocation,
  type OperationGenerator,
  type RequiredEvent,
  type Source,
  type Turn,
} from '../../harness/workload.ts';
import { MAX_TRIES } from './final-reads.ts';
import { withHint, type Evidence } from './kept-writes.ts';
import { keyName } from './rotating-keys.ts';

/** The operations with which a workload performs the last write and reads it back. */
export interface LastWrite<Ops extends Operations> {
  /** Returns the operation that performs the last write. No other operation writes this key or this value. */
  write(key: string, value: number): Invocation<Ops>;
  read(key: string): Invocation<Ops>;
  /** Returns whether the output of `read` shows the last write. */
  isShownBy(output: unknown): boolean;
}

/**
 * The final phase of some workloads makes one last write, and waits for every node to return it. This is how long it
 * waits, in ms, unless the option `within` is set.
 */
export const CATCH_UP_MS = 15_000;

/**
 * The final phase ends with a write, which may take several attempts. Checkers need unique values, so each attempt
 * derives its key and value from its own number in this list.
 */
const NUMBERS = Array.from({ length: MAX_TRIES }, (_, attempt) => 1e9 + attempt);
/** The initial interval between two reads on one node, in ns. The interval doubles as the reads are repeated. */
const RETRY_NS = 100e6;

/** The last write waits at most this long for the other final operations, in ns, so that it has 5 s for its attempts. */
const MAX_DELAY_NS = (FINAL_PHASE_MS - 5000) * 1e6;

/**
 * Returns a generator that runs the operations of `final` and then performs the last write. Each node is then read
 * until it returns that write, for up to `withinMs`. After a long test, `final` may need more time than the phase has, so
 * it is then suspended for the last write.
 */
export function withLastWrite<Ops extends Operations>(
  final: Source<Ops>,
  lastWrite: LastWrite<Ops>,
  withinMs: number,
): OperationGenerator<Ops> {
  const first = Symbol.iterator in final ? inTurn(final) : final;
  const last = new LastOperations(lastWrite, withinMs * 1e6);
  const generators = new Map<number, OperationGenerator<Ops>>();
  let began: number | undefined;
  return {
    next(turn) {
      began ??= turn.time;
      for (const generator of turn.time - began < MAX_DELAY_NS ? [first, last] : [last, first]) {
        generators.set(turn.process, generator);
        const next = generator.next(turn);
        if (next !== 'done') return next;
      }
      return 'done';
    },
    observe: (event) => generators.get(event.process)?.observe?.(event),
  };
}

/**
 * Returns a requirement for {@link Workload.sometimes}. The final phase ends with one last write, and once `withinMs`
 * has passed, every read must show that write.
 */
export function lastWriteWasSeen<Ops extends Operations>(
  lastWrite: LastWrite<Ops>,
  withinMs: number,
): Evidence<Ops> {
  const textOf = ({ f, key, value }: { f: unknown; key?: unknown; value?: unknown }): string =>
    JSON.stringify([f, key, value]);
  const writes = new Set(NUMBERS.map((number) => textOf(lastWrite.write(keyName(number), number))));
  const reads = new Set(NUMBERS.map((number) => textOf(lastWrite.read(keyName(number)))));
  const wasSeen: RequiredEvent<Ops> = (history) => {
    let missedAt = -Infinity;
    for (let id = history.length - 1; id >= 0; id--) {
      const { f, key, input, output, outcome, callTime, returnTime } = history.operation(id);
      if (outcome !== 'ok') continue;
      const text = textOf({ f, key, value: input });
      if (writes.has(text)) return missedAt < returnTime + withinMs * 1e6;
      if (reads.has(text) && !lastWrite.isShownBy(output)) missedAt = Math.max(missedAt, callTime);
    }
    return 'not applicable';
  };
  return {
    'the last write reached every node that responds': Object.assign(
      withHint(
        `A node still did not have it after ${withinMs} ms. Has that node stopped replicating? If it is only slow, try --with within=${4 * withinMs || CATCH_UP_MS}.`,
        wasSeen,
      ),
      { isBadNews: true } as const,
    ),
  };
}

function inTurn<Ops extends Operations>(operations: Iterable<Invocation<Ops>>): OperationGenerator<Ops> {
  const iterator = operations[Symbol.iterator]();
  return { next: () => (iterator.next().value as Invocation<Ops> | undefined) ?? 'done' };
}

/** The state of the reads that poll one node for the final phase's last write. Times are in ns. */
interface Reader {
  /** The time at which the next read is due, or `Infinity` while a read is in progress. */
  due: number;
  calledAt: number;
  failures: number;
  isDone: boolean;
}

class LastOperations<Ops extends Operations> implements OperationGenerator<Ops> {
  readonly #lastWrite: LastWrite<Ops>;
  readonly #withinNs: number;
  readonly #readers = new Map<string, Reader>();
  readonly #underWay = new Map<number, Reader>();
  #attempts = 0;
  #write: 'due' | 'under way' | 'acknowledged' = 'due';
  /** The time at which the first read was invoked, in ns. */
  #began: number | undefined;

  constructor(lastWrite: LastWrite<Ops>, withinNs: number) {
    this.#lastWrite = lastWrite;
    this.#withinNs = withinNs;
  }

  next({ process, node, time }: Turn): Invocation<Ops> | 'wait' | 'done' {
    if (this.#write === 'under way') return 'wait';
    if (this.#write === 'due') {
      const number = NUMBERS[this.#attempts];
      if (number === undefined) return 'done';
      this.#write = 'under way';
      return this.#lastWrite.write(keyName(number), number);
    }
    this.#began ??= time;
    const reader = this.#readers.get(node) ?? { due: 0, calledAt: 0, failures: 0, isDone: false };
    this.#readers.set(node, reader);
    if (reader.isDone) return 'done';
    if (time < reader.due) return 'wait';
    this.#underWay.set(process, Object.assign(reader, { due: Infinity, calledAt: time }));
    return this.#lastWrite.read(keyName(NUMBERS[this.#attempts] as number));
  }

  observe({ process, type, value }: { process: number; type: string; value?: unknown }): void {
    if (type === 'invoke') return;
    if (this.#write === 'under way') {
      this.#write = type === 'ok' ? 'acknowledged' : 'due';
      if (type !== 'ok') this.#attempts++;
      return;
    }
    const reader = this.#underWay.get(process);
    if (reader === undefined || this.#began === undefined) return;
    const { calledAt } = reader;
    const end = this.#began + this.#withinNs;
    reader.due = Math.min(end, calledAt + Math.max(RETRY_NS, calledAt - this.#began));
    reader.isDone =
      type === 'ok' ? this.#lastWrite.isShownBy(value) || calledAt >= end : ++reader.failures === MAX_TRIES;
  }
}
