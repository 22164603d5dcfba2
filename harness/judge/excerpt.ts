import { crc32 } from 'node:zlib';
import type { Key, Outcome } from 'knossos-js';
import { BufferedLines, endLine, invokeLine, jsonOf } from '../record/lines.ts';
import type { Recorder } from '../record/recorder.ts';
import type { Time } from '../time.ts';

/** How much an {@link Excerpts} keeps. */
export interface ExcerptLimits {
  /** Operations of all keys. Then the keys that were not used for the longest time are forgotten. */
  readonly operations: number;
  /** The latest updates, and the latest other operations, of one key. */
  readonly updatesPerKey: number;
  readonly readsPerKey: number;
  /** The size of the Bloom filter of forgotten updates. The fuller it is, the more reads are left out. */
  readonly filterBits: number;
}

const LIMITS: ExcerptLimits = {
  operations: 100_000,
  updatesPerKey: 300,
  readsPerKey: 30,
  filterBits: 2 ** 27,
};
/** The driver keeps fewer calls open after their deadlines. */
const MAX_UNKNOWN = 1000;
/** The driver's numbers of sessions stay below this. */
const OWN_SESSIONS = 2 ** 30;

interface Event {
  readonly index: number;
  readonly time: number;
}

interface Operation {
  readonly call: Event;
  readonly process: number;
  session: number | undefined;
  readonly node: string;
  readonly f: string;
  readonly key: Key;
  readonly input: unknown;
  end?: Event & { readonly type: Outcome; readonly output: unknown; readonly node: string | undefined };
}

interface Register {
  readonly updates: Operation[];
  readonly reads: Operation[];
}

/**
 * Cuts the history of a run that goes on into excerpts, in bounded memory. Its operations must be `read`, `write`, `cas` and `delete` of
 * registers. An excerpt has the operations that ended since the previous one, and the latest earlier ones on the same keys.
 *
 * **If an excerpt violates a consistency model, so does the history.** Leaving out a read or a key only removes constraints. So does leaving
 * out an update, together with the reads that may have seen it and the compare-and-sets that it may have refused. Only safe registers
 * are an exception, since a write excuses any read that overlaps it. A violation that needs forgotten operations is in no excerpt.
 */
export class Excerpts {
  readonly #limits: ExcerptLimits;
  /** The least recently used first. */
  readonly #registers = new Map<Key, Register>();
  /** By process: the operations that have not ended, or may still get a late answer. */
  readonly #open = new Map<number, Operation>();
  readonly #changed = new Set<Key>();
  readonly #forgotten: Uint8Array;
  #isClosed = false;

  constructor(limits: Partial<ExcerptLimits> = {}) {
    this.#limits = { ...LIMITS, ...limits };
    this.#forgotten = new Uint8Array(Math.ceil(this.#limits.filterBits / 8));
  }

  /** A recorder that also tells these excerpts of each operation. */
  observe(recorder: Recorder, time: Pick<Time, 'now'>): Recorder {
    return {
      ...recorder,
      invoke: (process, node, f, key, input, session) => {
        const index = recorder.invoke(process, node, f, key, input, session);
        if (this.#isClosed) return index;
        const operation = {
          call: { index, time: time.now() },
          process,
          session,
          node,
          f,
          key: key ?? '',
          input,
        };
        if (this.#open.size > MAX_UNKNOWN) this.#closeOldestUnknown();
        this.#open.set(process, operation);
        if (f !== 'read') this.#register(operation.key).updates.push(operation);
        return index;
      },
      end: (process, type, f, key, output, error, node, session) => {
        const index = recorder.end(process, type, f, key, output, error, node, session);
        const operation = this.#open.get(process);
        if (type !== 'info') this.#open.delete(process);
        if (operation === undefined) return index;
        operation.session = session ?? operation.session;
        operation.end = { index, time: time.now(), type, output, node };
        if (type === 'ok' && f === 'read') this.#register(operation.key).reads.push(operation);
        if (type !== 'info') this.#changed.add(operation.key);
        return index;
      },
    };
  }

  /** The next excerpt, in the format of `history.jsonl`. Linear in its length and in the number of keys that are kept. */
  next(): Buffer {
    const operations: Operation[] = [];
    for (const key of this.#changed) {
      const register = this.#register(key);
      this.#registers.delete(key);
      this.#registers.set(key, register);
      for (const operation of [...register.updates, ...register.reads]) {
        const remaining = this.#withoutForgottenCauses(operation);
        if (remaining) operations.push(remaining);
      }
    }
    this.#changed.clear();
    this.#forgetOldest();
    return linesOf(operations);
  }

  /** Keep no more operations. Only {@link next} forgets old ones, so call this when no further excerpt will be taken. */
  close(): void {
    this.#isClosed = true;
    for (const kept of [this.#registers, this.#open, this.#changed]) kept.clear();
  }

  /** The number of operations that are kept. */
  get size(): number {
    return this.#registers
      .values()
      .reduce((sum, { updates, reads }) => sum + updates.length + reads.length, 0);
  }

  #register(key: Key): Register {
    const register = this.#registers.get(key) ?? { updates: [], reads: [] };
    this.#registers.set(key, register);
    return register;
  }

  #closeOldestUnknown(): void {
    const oldest = this.#open.values().find(({ end }) => end !== undefined);
    if (oldest) this.#open.delete(oldest.process);
  }

  /** The operation, or what remains of it if a forgotten update may explain its answer. */
  #withoutForgottenCauses(operation: Operation): Operation | undefined {
    const { f, key, input, end } = operation;
    if (f === 'read') return this.#mayBeForgotten(entryOf(key, end?.output)) ? undefined : operation;
    if (f !== 'cas' || end?.type === 'fail') return operation;
    if (end?.output === false) return this.#mayBeForgotten(String(key)) ? undefined : operation;
    const [from, to] = input as readonly unknown[];
    return this.#mayBeForgotten(entryOf(key, from)) ? { ...operation, f: 'write', input: to } : operation;
  }

  #forgetOldest(): void {
    const { operations, updatesPerKey, readsPerKey } = this.#limits;
    for (const { updates, reads } of this.#registers.values()) {
      this.#forget(updates.splice(0, updates.length - updatesPerKey));
      reads.splice(0, reads.length - readsPerKey);
    }
    let excess = this.size - operations;
    for (const [key, { updates, reads }] of this.#registers) {
      if (excess <= 0) break;
      excess -= updates.length + reads.length;
      this.#forget(updates);
      this.#registers.delete(key);
    }
  }

  #forget(updates: readonly Operation[]): void {
    for (const { f, key, input } of updates)
      for (const entry of [
        String(key),
        entryOf(key, f === 'cas' ? (input as readonly unknown[])[1] : input),
      ]) {
        const bit = this.#bitOf(entry);
        this.#forgotten[bit >>> 3]! |= 1 << (bit & 7);
      }
  }

  #mayBeForgotten(entry: string): boolean {
    const bit = this.#bitOf(entry);
    return ((this.#forgotten[bit >>> 3] as number) & (1 << (bit & 7))) !== 0;
  }

  #bitOf(entry: string): number {
    return crc32(entry) % this.#limits.filterBits;
  }
}

/** A delete writes `null`. */
const entryOf = (key: Key, value: unknown): string => `${key} ${jsonOf(value ?? null)}`;

/** The calls and ends, in order. */
function linesOf(operations: readonly Operation[]): Buffer {
  const slots = 2 * operations.length;
  const events: number[] = [];
  for (const [i, { call, end }] of operations.entries()) {
    events.push(call.index * slots + 2 * i);
    if (end) events.push(end.index * slots + 2 * i + 1);
  }
  const lines = new BufferedLines();
  for (const event of Float64Array.from(events).sort()) {
    const slot = event % slots;
    lines.add(lineOf(operations[slot >> 1] as Operation, slot % 2 === 1));
  }
  return Buffer.concat(lines.parts());
}

/** Until an operation has its answer, its client may drop the token and repeat it in a new session. So it gets a session of its own. */
function sessionOf({ process, session, end }: Operation): number | undefined {
  return session === undefined || (end && end.type !== 'info') ? session : OWN_SESSIONS + process;
}

function lineOf(operation: Operation, isEnd: boolean): string {
  const { call, process, node, f, key, input, end } = operation;
  if (!isEnd || !end)
    return invokeLine(call.index, call.time, process, node, f, key, jsonOf(input), sessionOf(operation));
  const json = end.type === 'ok' && (f === 'read' || f === 'cas') ? jsonOf(end.output) : '';
  return endLine(end.index, end.time, process, end.type, f, key, json, undefined, end.node);
}
