import type { Key, Outcome } from 'knossos-js';
import type { Random } from '../random.ts';
import type { Node } from '../runtime.ts';
import type { Time } from '../time.ts';
import { BlockedWrites } from './blocked-writes.ts';
import type { ClientWorker } from './client-worker.ts';
import type { Operation } from './operation.ts';
import type { SuspectNodes } from './suspect-nodes.ts';

/** The number of reads after a write of unknown outcome. */
const FOLLOW_UPS = 8;
/** The share of arrivals that become reads at suspect nodes, if there are any. */
const SUSPECT_READS = 0.2;

export interface TargetedReadsRequest {
  readonly time: Time;
  readonly random: Random;
  readonly nodes: readonly Node[];
  readonly workers: readonly ClientWorker[];
  /** The names of the operations without side effects. */
  readonly reads: ReadonlySet<string>;
  readonly suspects: SuspectNodes;
  /** The workers that may invoke an additional operation now. */
  readonly available: () => readonly ClientWorker[];
  /** Asks the workload for a read, if possible of this key, and lets the worker invoke it. Returns whether it has invoked an operation. */
  readonly invokeRead: (worker: ClientWorker, key: Key | undefined) => boolean;
}

/**
 * Guesses when and where a read is most likely to show a violation, and proposes such reads in addition to the workload's own.
 *
 * A wrong guess can make a run miss a bug, but it cannot make the history wrong, because this class records nothing. Each guess has a
 * test in `targeted-reads.test.ts`.
 */
export class TargetedReads {
  readonly #request: TargetedReadsRequest;
  readonly #blockedWrites: BlockedWrites;
  /** For each key whose last write has an unknown outcome, the number of reads that it will still get. */
  readonly #followUps = new Map<Key, number>();
  /** The key of the last acknowledged write. */
  #lastWritten: Key | undefined;
  /** The key of the last successful operation. */
  #lastAnswered: Key | undefined;

  constructor(request: TargetedReadsRequest) {
    this.#request = request;
    this.#blockedWrites = new BlockedWrites(request.workers);
  }

  /** Whether the idle clients of this node should only read at `now`, in ns. See {@link BlockedWrites}. */
  hasBlockedWrites(node: Node, now: number): boolean {
    return this.#blockedWrites.isLimitReached(node, now);
  }

  onInvoke(operation: Operation, now: number): void {
    if (!operation.isRead) this.#blockedWrites.started(operation, now);
  }

  /** An operation has ended, or has passed its deadline. */
  onEnd(operation: Operation, outcome: Outcome): void {
    const { key, isRead } = operation;
    this.#blockedWrites.ended(operation);
    if (key !== undefined) this.#followUp(operation, outcome);
    if (outcome !== 'ok') return;
    this.#lastAnswered = key;
    if (isRead) return;
    this.#lastWritten = key;
    // A leader that has been replaced without its knowledge shows that only to a read of what its successor has written.
    if (this.#request.suspects.takeChange()) this.#request.time.after(0, () => this.#readEverywhere(key));
  }

  /** Turns some of the arrivals of operations into reads at suspect nodes. Returns whether this arrival has become one. */
  onArrival(): boolean {
    const { random, suspects } = this.#request;
    return random.fraction() < SUSPECT_READS && this.#readAt((node) => suspects.has(node));
  }

  /** A node that has just become suspect may be out of date for only a few milliseconds, so it gets a read at once. */
  onSuspect(name: string): void {
    this.#readAt((node) => node === name);
  }

  /** The clients of these nodes were paused, and may continue. They first read the keys that the other nodes have served last. */
  onResume(names: Iterable<string>): void {
    for (const key of new Set([this.#lastWritten, this.#lastAnswered]))
      for (const name of names) this.#readAt((node) => node === name, key);
  }

  /**
   * A write of unknown outcome may have reached only its own node. If one read returns its value, all later ones must. So its key is
   * read at that node, and each read of the key is followed by one at another node. This happens once between two acknowledged writes
   * of the key.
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
   * Lets an idle client of one of the wanted nodes read, and returns whether it has invoked an operation. A read of no particular key
   * does not take the last such client, because a node that is cut off may block it. A workload without reads uses the key in another way.
   */
  #readAt(isWanted: (node: string) => boolean, key?: Key): boolean {
    const { reads, random, available, invokeRead } = this.#request;
    if (reads.size === 0 && key === undefined) return false;
    const wanted = available().filter(({ node }) => isWanted(node.name));
    if (wanted.length < (key === undefined ? 2 : 1)) return false;
    return invokeRead(random.pick(wanted), key);
  }
}
