import type { Node } from '../../runtime.ts';
import { maxElectionMs } from '../../system.ts';
import { attemptTimeoutMs, type Readiness } from '../start/ready.ts';
import { explain, withTimeout } from '../timeout.ts';

/** How often a node is checked. The first interval applies while it is not ready, and the second while it is ready. */
const notReadyPollMs = 200;
const readyPollMs = 1000;

/**
 * Checks and repairs the nodes after each fault is healed. A node whose links work again may still need to catch up, or
 * may have been expelled from its cluster, so it counts as unavailable until it is ready.
 *
 * All nodes are checked, because a system may expel a node that the fault did not target.
 */
export class ReturningNodes {
  readonly #readiness: Readiness;
  readonly #isAffected: (node: string) => boolean;
  readonly #notReady = new Set<string>();
  readonly #watched = new Set<string>();
  /** Until this time, in nanoseconds, even nodes that are ready keep being checked. */
  #watchUntil = 0;

  /**
   * @param isAffected returns whether an active fault still affects the node, in which case it cannot be repaired yet
   */
  constructor(readiness: Readiness, isAffected: (node: string) => boolean) {
    this.#readiness = readiness;
    this.#isAffected = isAffected;
  }

  get notReady(): readonly string[] {
    return [...this.#notReady];
  }

  /**
   * Starts checking the nodes, and continues until they are ready or the signal is aborted.
   *
   * @param returning the nodes that the fault had made unavailable
   */
  afterFault(nodes: readonly Node[], returning: readonly string[], signal: AbortSignal): void {
    const { system, time, traits } = this.#readiness;
    if (signal.aborted || (traits.isReadyWhileRunning && !system.repair)) return;
    for (const name of returning) this.#notReady.add(name);
    // Keep watching for a while. After a pause, a MySQL server reports for 3 seconds that it is still a member, and
    // only then learns that it was expelled.
    if (system.repair) this.#watchUntil = time.now() + maxElectionMs(system) * 1e6;
    for (const node of nodes) if (!this.#watched.has(node.name)) void this.#watch(node, signal);
  }

  /** Checks a node that has been restarted after an exit of its own, until it is ready or the signal is aborted. */
  afterRestart(node: Node, signal: AbortSignal): void {
    this.#notReady.add(node.name);
    if (!this.#watched.has(node.name)) void this.#watch(node, signal);
  }

  /** Repairs and checks each of the nodes once, and resolves with whether all of them are ready. */
  async areReady(nodes: readonly Node[], signal: AbortSignal): Promise<boolean> {
    return (await Promise.all(nodes.map((node) => this.#isReady(node, signal)))).every(Boolean);
  }

  async #watch(node: Node, signal: AbortSignal): Promise<void> {
    const { time } = this.#readiness;
    const { name } = node;
    this.#watched.add(name);
    while (!signal.aborted) {
      if (!this.#isAffected(name)) {
        if (await this.#isReady(node, signal)) this.#notReady.delete(name);
        else this.#notReady.add(name);
      }
      const isReady = !this.#notReady.has(name);
      if (isReady && time.now() >= this.#watchUntil) break;
      await time.sleep(isReady ? readyPollMs : notReadyPollMs, signal).catch(() => {});
    }
    this.#watched.delete(name);
  }

  async #isReady(node: Node, signal: AbortSignal): Promise<boolean> {
    const { system, settings, time, repair, onAttempt } = this.#readiness;
    try {
      await repair?.(node, signal);
      await withTimeout(time, attemptTimeoutMs, signal, (attempt) =>
        system.ready(node, { settings, time, signal: attempt }),
      );
      onAttempt?.(node.name, undefined);
      return true;
    } catch (error) {
      if (!signal.aborted) onAttempt?.(node.name, explain(error));
      return false;
    }
  }
}
