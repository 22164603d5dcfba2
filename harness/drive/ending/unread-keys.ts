import { isDeepStrictEqual } from 'node:util';
import type { Key, Operations } from 'knossos-js';
import { keyedSteps, usedKeys, writtenKeys } from '../../record/used-keys.ts';
import type { Invocation, Observation, OperationGenerator, Turn } from '../../workload.ts';

type Read = Invocation<Operations>;

/** The progress that the final phase has made in reading one key. */
interface FinalKey {
  /** An operation that reads the key, if the workload has one. */
  read?: Read;
  tries: number;
  isAnswered: boolean;
  /** The nodes that have served a read of the key themselves. */
  answeredAt: readonly string[];
}

/**
 * Tracks the operations of a run, in order to determine which keys the final phase has not read yet and which
 * operations would read them.
 *
 * An operation counts as a read if the workload lists it in `reads`, or if it is a transaction without writes. A failed
 * read is retried unchanged. If the final phase never tried to read a key, this class looks for another key that was
 * written by the same kind of operation, and uses the read of that key as a template.
 */
export class UnreadKeys {
  readonly #reads: ReadonlySet<string>;
  readonly #answersItself: (node: string) => boolean;
  /** For each key, the name of the last operation in the main phase that may have changed it. */
  readonly #writtenBy = new Map<Key | undefined, string>();
  readonly #final = new Map<Key | undefined, FinalKey>();
  /**
   * Maps the name of each write operation to a template for reading its keys. For example, if `add` wrote a key and the
   * final phase read it with `members`, that read is the template for all other keys of `add`. The value is `null` if
   * no template works, because the read's input differs from key to key.
   */
  readonly #patterns = new Map<string, Read | null>();
  /**
   * A measure of progress. It increases whenever a key is read successfully for the first time, or at an additional
   * node.
   */
  answers = 0;
  /** For each node, the reads whose latest attempt there ended with an error, by their keys. */
  readonly erred = new Map<string, Map<Key | undefined, Read>>();

  /**
   * @param answersItself returns whether a node's clients actually receive their responses from that node, rather than
   * from another node
   */
  constructor(reads: readonly string[], answersItself: (node: string) => boolean) {
    this.#reads = new Set(reads);
    this.#answersItself = answersItself;
  }

  /** Records an operation that was invoked in the main phase. */
  invoked({ f: name, key, value }: Observation<Operations>): void {
    const f = String(name);
    if (!this.#reads.has(f)) for (const written of writtenKeys(key, value)) this.#writtenBy.set(written, f);
  }

  /** Wraps a generator for the final phase, in order to keep track of its operations. */
  follow(source: OperationGenerator<Operations>): OperationGenerator<Operations> {
    const pending = new Map<number, { readonly invocation: Read; readonly node: string }>();
    return {
      next: (turn: Turn) => {
        const next = source.next(turn);
        if (typeof next !== 'string') pending.set(turn.process, { invocation: next, node: turn.node });
        return next;
      },
      observe: (event) => {
        source.observe?.(event);
        const call = pending.get(event.process);
        if (call === undefined || event.type === 'invoke') return;
        pending.delete(event.process);
        this.#ended(call.invocation, call.node, event);
      },
    };
  }

  /**
   * Returns the reads that are still needed, starting with those that have been tried least often.
   *
   * @param node if given, a key counts as read only if this node has served the read
   */
  reads(node?: string): readonly Read[] {
    this.#addLeftOutKeys();
    // If the workload reads keys individually, assume that an operation without a key does not read the stored state,
    // but does something else, such as fetching the next events of a watch. Such an operation needs to succeed only
    // once, at any node.
    const hasKeys = this.#final.entries().some(([key, { read }]) => key !== undefined && read);
    const unread = [...this.#final].flatMap(([key, one]) => {
      const isRead = node === undefined ? one.isAnswered : one.answeredAt.includes(node);
      return isRead || (key === undefined && hasKeys && one.isAnswered) ? [] : one;
    });
    return unread.toSorted((a, b) => a.tries - b.tries).flatMap(({ read }) => read ?? []);
  }

  #ended(invocation: Read, node: string, { type, isRefused }: Observation<Operations>): void {
    const { f, key, value } = invocation;
    const isOk = type === 'ok';
    const isRead = this.#reads.has(f) || writtenKeys(key, value).length === 0;
    for (const used of usedKeys(key, value)) {
      const state = this.#stateOf(used);
      if (!isRead) continue;
      const read = readOf(used, { f, key, value });
      state.read ??= read;
      if (isOk || isRefused) this.erred.get(node)?.delete(used);
      else this.erred.set(node, (this.erred.get(node) ?? new Map<Key | undefined, Read>()).set(used, read));
      this.#notePattern(used, read);
      const before = state.answeredAt.length + Number(state.isAnswered);
      state.tries++;
      state.isAnswered ||= isOk;
      if (isOk && this.#answersItself(node) && !state.answeredAt.includes(node))
        state.answeredAt = state.answeredAt.concat(node);
      this.answers += state.answeredAt.length + Number(state.isAnswered) - before;
    }
  }

  #stateOf(key: Key | undefined): FinalKey {
    const state = this.#final.get(key) ?? { tries: 0, isAnswered: false, answeredAt: [] };
    this.#final.set(key, state);
    return state;
  }

  #notePattern(key: Key | undefined, read: Read): void {
    const write = this.#writtenBy.get(key);
    if (write === undefined || key === undefined) return;
    const pattern = this.#patterns.get(write);
    if (pattern === undefined) this.#patterns.set(write, read);
    else if (pattern?.f === read.f && !isDeepStrictEqual(readOf(key, pattern), read))
      this.#patterns.set(write, null);
  }

  #addLeftOutKeys(): void {
    for (const [key, write] of this.#writtenBy) {
      const pattern = this.#patterns.get(write);
      if (pattern && key !== undefined && !this.#final.has(key))
        this.#stateOf(key).read = readOf(key, pattern);
    }
  }
}

/**
 * Returns a copy of the given read that reads only `key`. Keys are read separately so that a failure on one key does
 * not affect the others.
 */
export function readOf(key: Key | undefined, { f, key: own, value }: Read): Read {
  const [step] = keyedSteps(own, value) ?? [];
  return step === undefined ? { f, key, value } : { f, value: [[step[0], key, step[2]]] };
}
