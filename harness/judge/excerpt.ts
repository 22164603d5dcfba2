import { setImmediate } from 'node:timers/promises';
import type { Key, Outcome } from 'knossos-js';
import { BufferedLines, endLine, invokeLine, jsonOf } from '../record/lines.ts';
import type { Recorder } from '../record/recorder.ts';
import type { Time } from '../time.ts';

/** Limits on how much of the history {@link Excerpts} keeps in memory. */
export interface ExcerptLimits {
  /** The maximum number of operations across all keys. Beyond this limit, the least recently used keys are evicted. */
  readonly operations: number;
  /**
   * The maximum number of operations that are added between two excerpts. Later ones are evicted at once, so that the
   * cost of an excerpt does not depend on the rate of the load.
   */
  readonly added: number;
  /**
   * How many recent operations are retained for each key. `updatesPerKey` applies to updates, and `readsPerKey` to all
   * other operations.
   */
  readonly updatesPerKey: number;
  readonly readsPerKey: number;
  /**
   * The size of a Bloom filter, in bits. When an update is evicted from memory, its value is added to the filter. A
   * read that returned a value in the filter cannot be checked, so the fuller the filter is, the more reads go
   * unchecked.
   */
  readonly filterBits: number;
}

const LIMITS: ExcerptLimits = {
  operations: 100_000,
  added: Infinity,
  updatesPerKey: 300,
  readsPerKey: 30,
  filterBits: 2 ** 27,
};
/**
 * The maximum number of unfinished operations to track. The driver keeps some calls open after their deadlines, but
 * never this many.
 */
const MAX_UNKNOWN = 1000;
/**
 * An excerpt of the history puts each operation without a response into a session of its own. The numbers of these
 * sessions start here, above any session number that the driver uses.
 */
const OWN_SESSIONS = 2 ** 30;

/** The number of operations or lines that are processed in one turn of the event loop, which takes a few milliseconds. */
const PER_TURN = 4000;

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
  end:
    | (Event & { readonly type: Outcome; readonly output: unknown; readonly node: string | undefined })
    | undefined;
}

interface Register {
  readonly updates: Operation[];
  readonly reads: Operation[];
}

/**
 * Splits the history of an ongoing run into excerpts, using bounded memory. The history must consist of `read`,
 * `write`, `cas` and `delete` operations on registers. Each excerpt contains the operations that ended since the
 * previous excerpt, plus the most recent earlier operations on the same keys.
 *
 * **If an excerpt violates a consistency model, so does the history.** Omitting a read or a key only removes
 * constraints. The same is true of omitting an update, provided that the reads that may have seen it and the
 * compare-and-sets that it may have caused to fail are omitted too. Safe registers are the only exception, because they
 * allow a read that overlaps a write to return any value. A violation that involves evicted operations does not appear
 * in any excerpt.
 */
export class Excerpts {
  readonly #limits: ExcerptLimits;
  /** The operations that are retained for each key, with the least recently used key first. */
  readonly #registers = new Map<Key, Register>();
  /** The operations that have not ended or may still receive a late response, indexed by process. */
  readonly #open = new Map<number, Operation>();
  readonly #changed = new Set<Key>();
  /** The Bloom filter. Most tests are too short to need it, so it is allocated when the first update is evicted. */
  #forgotten: Uint8Array | undefined;
  #added = 0;
  /** The index of the latest completion. */
  #latest = -1;
  #isClosed = false;

  constructor(limits: Partial<ExcerptLimits> = {}) {
    this.#limits = { ...LIMITS, ...limits };
  }

  /** Wraps a recorder so that every operation it records is also added to the excerpts. */
  observe(recorder: Recorder, time: Pick<Time, 'now'>): Recorder {
    return {
      ...recorder,
      invoke: (process, node, f, key, input, session) => {
        const index = recorder.invoke(process, node, f, key, input, session);
        if (this.#isClosed) return index;
        if (++this.#added > this.#limits.added) {
          this.#open.delete(process);
          if (f !== 'read') this.#forget({ f, key: key ?? '', input });
          return index;
        }
        const operation = {
          call: { index, time: time.now() },
          process,
          session,
          node,
          f,
          key: key ?? '',
          input,
          end: undefined,
        };
        if (this.#open.size > MAX_UNKNOWN) this.#closeOldestUnknown();
        this.#open.set(process, operation);
        if (f !== 'read') this.#register(operation.key).updates.push(operation);
        return index;
      },
      end: (process, type, f, key, output, error, node, session, forms) => {
        const index = recorder.end(process, type, f, key, output, error, node, session, forms);
        const operation = this.#open.get(process);
        if (type !== 'info') this.#open.delete(process);
        if (operation === undefined) return index;
        this.#latest = index;
        operation.session = session ?? operation.session;
        operation.end = { index, time: time.now(), type, output, node };
        if (type === 'ok' && f === 'read') this.#register(operation.key).reads.push(operation);
        if (type !== 'info') this.#changed.add(operation.key);
        return index;
      },
    };
  }

  /**
   * Returns the next excerpt, in the format of `history.jsonl`. Takes time linear in the excerpt's length and in the
   * number of retained keys. The excerpt has the events up to the call, although most of the work is done in later turns
   * of the event loop, so that it does not delay the clients.
   */
  async next(): Promise<Buffer> {
    const operations: Operation[] = [];
    for (const key of this.#changed) {
      const register = this.#register(key);
      this.#registers.delete(key);
      this.#registers.set(key, register);
      for (const kept of [register.updates, register.reads]) for (const one of kept) operations.push(one);
    }
    this.#changed.clear();
    const latest = this.#latest;
    const remaining: Operation[] = [];
    for (const [i, operation] of operations.entries()) {
      if (i % PER_TURN === PER_TURN - 1) await setImmediate();
      // A later result may depend on updates that are not in this excerpt. An operation that may still change is copied.
      const { end } = operation;
      const isFinal = end !== undefined && end.index <= latest && end.type !== 'info';
      const one = this.#withoutForgottenCauses(
        isFinal ? operation : { ...operation, end: end && end.index <= latest ? end : undefined },
      );
      if (one) remaining.push(one);
    }
    const lines = await linesOf(remaining);
    this.#forgetOldest();
    this.#added = 0;
    return lines;
  }

  /**
   * Stops collecting operations. Call this when no more excerpts will be taken, because old operations are discarded
   * only by {@link next}.
   */
  close(): void {
    this.#isClosed = true;
    for (const kept of [this.#registers, this.#open, this.#changed]) kept.clear();
  }

  /** Whether some operations since the previous excerpt were left out, because there were too many. */
  get isSaturated(): boolean {
    return this.#added > this.#limits.added;
  }

  /** The number of operations that are currently kept in memory. */
  get size(): number {
    return this.#registers
      .values()
      .reduce((sum, { updates, reads }) => sum + updates.length + reads.length, 0);
  }

  #register(key: Key): Register {
    let register = this.#registers.get(key);
    if (register === undefined) this.#registers.set(key, (register = { updates: [], reads: [] }));
    return register;
  }

  #closeOldestUnknown(): void {
    const oldest = this.#open.values().find(({ end }) => end !== undefined);
    if (oldest) this.#open.delete(oldest.process);
  }

  /**
   * Returns the operation as it should appear in an excerpt of the history. Excerpts omit old updates, so an operation
   * is dropped if an omitted update could explain its result. The exception is a compare-and-set that may have
   * succeeded, which becomes a plain write.
   */
  #withoutForgottenCauses(operation: Operation): Operation | undefined {
    if (!this.#forgotten) return operation;
    const { f, key, input, end } = operation;
    if (f === 'read') return this.#mayBeForgotten(entryOf(key, end?.output)) ? undefined : operation;
    if (f !== 'cas' || end?.type === 'fail') return operation;
    if (end?.output === false) return this.#mayBeForgotten(hashOf(String(key))) ? undefined : operation;
    const [from, to] = input as readonly unknown[];
    return this.#mayBeForgotten(entryOf(key, from)) ? { ...operation, f: 'write', input: to } : operation;
  }

  #forgetOldest(): void {
    const { operations, updatesPerKey, readsPerKey } = this.#limits;
    for (const { updates, reads } of this.#registers.values()) {
      for (const update of updates.splice(0, updates.length - updatesPerKey)) this.#forget(update);
      reads.splice(0, reads.length - readsPerKey);
    }
    let excess = this.size - operations;
    for (const [key, { updates, reads }] of this.#registers) {
      if (excess <= 0) break;
      excess -= updates.length + reads.length;
      for (const update of updates) this.#forget(update);
      this.#registers.delete(key);
    }
  }

  #forget({ f, key, input }: Pick<Operation, 'f' | 'key' | 'input'>): void {
    this.#forgotten ??= new Uint8Array(Math.ceil(this.#limits.filterBits / 8));
    const ofKey = hashOf(String(key));
    for (const entry of [ofKey, entryOf(key, f === 'cas' ? (input as readonly unknown[])[1] : input)]) {
      const bit = entry % this.#limits.filterBits;
      this.#forgotten[bit >>> 3]! |= 1 << (bit & 7);
    }
  }

  #mayBeForgotten(entry: number): boolean {
    const bit = entry % this.#limits.filterBits;
    return ((this.#forgotten?.[bit >>> 3] ?? 0) & (1 << (bit & 7))) !== 0;
  }
}

/** Returns the Bloom filter entry for a key and a value. A delete is treated as writing `null`. */
const entryOf = (key: Key, value: unknown): number => hashOf(jsonOf(value ?? null), ~hashOf(String(key)));

/** Returns the 32-bit FNV-1a hash of a text. For short texts, it is several times faster than a call into Node. */
function hashOf(text: string, start = 0x811c9dc5): number {
  let hash = start;
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
  return hash >>> 0;
}

/** Serializes the invocations and completions of these operations, in their original order. */
async function linesOf(operations: readonly Operation[]): Promise<Buffer> {
  const slots = 2 * operations.length;
  const events: number[] = [];
  for (const [i, { call, end }] of operations.entries()) {
    events.push(call.index * slots + 2 * i);
    if (end) events.push(end.index * slots + 2 * i + 1);
  }
  const lines = new BufferedLines();
  for (const [i, event] of Float64Array.from(events).sort().entries()) {
    if (i % PER_TURN === PER_TURN - 1) await setImmediate();
    const slot = event % slots;
    lines.add(lineOf(operations[slot >> 1] as Operation, slot % 2 === 1));
  }
  return Buffer.concat(lines.parts());
}

/**
 * Returns the session to which an operation belongs in an excerpt of the history. An operation without a response is
 * assigned a session of its own, because its client may still discard the session token and retry the operation in a
 * new session.
 */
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
