import type { Node } from '../../runtime.ts';
import type { ClientWorker } from './client-worker.ts';
import type { Operation } from './operation.ts';

/**
 * A write counts as blocked once it has been pending for this long. That is longer than a write takes in a healthy
 * cluster, but shorter than an election.
 */
const MIN_WAIT_MS = 60;
/**
 * A write no longer counts as blocked after this long, because by then a new leader should have been elected and
 * completed it.
 */
const MAX_WAIT_MS = 1000;

/**
 * Detects when half of a node's clients are blocked on writes, so that the other half can be limited to reads. An
 * isolated node cannot complete writes, but it may still serve reads, and those reads can reveal a violation.
 */
export class BlockedWrites {
  readonly #workers: readonly ClientWorker[];
  /** The pending writes at each node, oldest first, with the time at which each was invoked, in nanoseconds. */
  readonly #writes = new Map<Node, Map<Operation, number>>();

  constructor(workers: readonly ClientWorker[]) {
    this.#workers = workers;
  }

  started(operation: Operation, now: number): void {
    const { node } = operation.worker;
    const writes = this.#writes.get(node) ?? new Map<Operation, number>();
    this.#writes.set(node, writes);
    writes.set(operation, now);
  }

  ended(operation: Operation): void {
    this.#writes.get(operation.worker.node)?.delete(operation);
  }

  /**
   * Returns whether so many writes are blocked at this node that no more clients should start one. `now` is in
   * nanoseconds.
   */
  isLimitReached(node: Node, now: number): boolean {
    const writes = this.#writes.get(node);
    if (writes === undefined || writes.size === 0) return false;
    const [oldest] = writes.values();
    const waitedMs = (now - (oldest as number)) / 1e6;
    if (waitedMs < MIN_WAIT_MS || waitedMs > MAX_WAIT_MS) return false;
    return 2 * writes.size >= this.#workers.filter((worker) => worker.node === node).length;
  }
}
