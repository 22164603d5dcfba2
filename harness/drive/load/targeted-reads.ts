import type { Key, Outcome } from 'knossos-js';
import type { Random } from '../../random.ts';
import type { Node } from '../../runtime.ts';
import type { Time } from '../../time.ts';
import { BlockedWrites } from './blocked-writes.ts';
import type { ClientWorker } from './client-worker.ts';
import type { Operation } from './operation.ts';
import type { SuspectNodes } from './suspect-nodes.ts';

/** The number of follow-up reads that are sent after a write with an unknown outcome. */
const FOLLOW_UPS = 8;
/**
 * The probability that a scheduled operation is replaced by a read at a suspect node, if there is one. A node is
 * suspect if it is likely to be stale, for example because it is isolated.
 */
const SUSPECT_READS = 0.2;

export interface TargetedReadsRequest {
  readonly time: Time;
  readonly random: Random;
  readonly nodes: readonly Node[];
  readonly workers: readonly ClientWorker[];
  /** The names of the operations that have no side effects. */
  readonly reads: ReadonlySet<string>;
  readonly suspects: SuspectNodes;
  /** Returns the workers that are free to invoke an additional operation right now. */
  readonly available: () => readonly ClientWorker[];
  /**
   * Asks the workload for a read, preferably of this key, and has the worker invoke it. Returns whether an operation
   * was invoked.
   */
  readonly invokeRead: (worker: ClientWorker, key: Key | undefined) => boolean;
}

/**
 * Guesses when and where a read is most likely to reveal a violation, and proposes such reads in addition to the
 * workload's own operations. A wrong guess can make a run miss a bug, but it cannot corrupt the history, because this
 * class records nothing. Each heuristic has a test in `targeted-reads.test.ts`.
 */
export class TargetedReads {
  readonly #request: TargetedReadsRequest;
  readonly #blockedWrites: BlockedWrites;
  /** For each key whose last write has an unknown outcome, the number of follow-up reads that remain. */
  readonly #followUps = new Map<Key, number>();
  /** The key of the last acknowledged write. */
  #lastWritten: Key | undefined;
  /** The key of the last successful operation. */
  #lastAnswered: Key | undefined;

  constructor(request: TargetedReadsRequest) {
    this.#request = request;
    this.#blockedWrites = new BlockedWrites(request.workers);
  }

  /**
   * Returns whether the idle clients of this node should be limited to reads at the time `now`, in nanoseconds. See
   * {@link BlockedWrites}.
   */
  hasBlockedWrites(node: Node, now: number): boolean {
    return this.#blockedWrites.isLimitReached(node, now);
  }

  onInvoke(operation: Operation, now: number): void {
    if (!operation.isRead) this.#blockedWrites.started(operation, now);
  }

  /** Called when an operation has ended or passed its deadline. */
  onEnd(operation: Operation, outcome: Outcome): void {
    const { key, isRead } = operation;
    this.#blockedWrites.ended(operation);
    if (key !== undefined) this.#followUp(operation, outcome);
    if (outcome !== 'ok') return;
    this.#lastAnswered = key;
    if (isRead) return;
    this.#lastWritten = key;
    // This is the first write since a fault or a role change, so read its key at every node. A deposed leader may still
    // believe that it is the leader, which shows only when it is queried for a value that the new leader wrote.
    if (this.#request.suspects.takeChange()) this.#request.time.after(0, () => this.#readEverywhere(key));
  }

  /**
   * Called when a scheduled operation is due. Sometimes replaces it with a read at a node that is likely to be stale,
   * and returns whether it did so.
   */
  onArrival(): boolean {
    const { random, suspects } = this.#request;
    return random.fraction() < SUSPECT_READS && this.#readAt((node) => suspects.has(node));
  }

  /**
   * Sends a read to a node that may have just become stale, for example because it was restarted. The read is sent
   * immediately, because the node may catch up within a few milliseconds.
   */
  onSuspect(name: string): void {
    this.#readAt((node) => node === name);
  }

  /**
   * Called when the clients of these nodes resume after a pause. They start by reading the keys that the other nodes
   * served most recently.
   */
  onResume(names: Iterable<string>): void {
    for (const key of new Set([this.#lastWritten, this.#lastAnswered]))
      for (const name of names) this.#readAt((node) => node === name, key);
  }

  /**
   * Sends follow-up reads after a write with an unknown outcome. Such a write may have reached only the node that it
   * was sent to. However, once any read returns its value, all later reads must return that value too. The key is
   * therefore read at that node first, and each read of the key is followed by a read at a different node. This is done
   * at most once between two acknowledged writes of the key.
   */
  #followUp({ key, isRead, worker }: Operation, outcome: Outcome): void {
    const { reads, time } = this.#request;
    if (isRead) {
      const left = this.#followUps.get(key) ?? 0;
      if (left === 0) return;
      this.#followUps.set(key, left - 1);
      time.after(0, () => this.#readAt((node) => node !== worker.node.name, key));
    } else if (outcome === 'ok') this.#followUps.delete(key);
    else if (outcome === 'info' && reads.size > 0 && !this.#followUps.has(key)) {
      this.#followUps.set(key, FOLLOW_UPS - 1);
      time.after(0, () => this.#readAt((node) => node === worker.node.name, key));
    }
  }

  #readEverywhere(key: Key | undefined): void {
    for (const { name } of this.#request.nodes) this.#readAt((node) => node === name, key);
  }

  /**
   * Makes an idle client perform a read at a node that satisfies `isWanted`, and returns whether an operation was
   * invoked. Unless `key` is given, at least one idle client of the matching nodes is held in reserve, because a read
   * at an isolated node may block. If the workload has no reads, the client performs some other operation on `key`
   * instead.
   */
  #readAt(isWanted: (node: string) => boolean, key?: Key): boolean {
    const { reads, random, available, invokeRead } = this.#request;
    if (reads.size === 0 && key === undefined) return false;
    const wanted = available().filter(({ node }) => isWanted(node.name));
    if (wanted.length < (key === undefined ? 2 : 1)) return false;
    return invokeRead(random.pick(wanted), key);
  }
}
