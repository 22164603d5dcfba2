import type { Time } from '../../time.ts';
import type { AnnotationArguments, AnnotationName } from '../../record/annotations.ts';

/**
 * How long a node is suspected of returning stale values. The period begins when a fault on the node is healed, or when
 * the node changes its role.
 */
const SUSPECT_MS = 500;
const CHANGES: ReadonlySet<AnnotationName> = new Set<AnnotationName>(['fault', 'heal', 'step', 'role']);

/**
 * Tracks the nodes that are most likely to return stale values. A node is suspect while it is isolated, and just after
 * it has been restarted, resumed or reconnected, or has changed its role. The class learns about these events from the
 * history's annotations.
 */
export class SuspectNodes {
  readonly #time: Time;
  /** For each node, the time until which it is suspect, in nanoseconds. */
  readonly #until = new Map<string, number>();

  #hasChanged = false;

  constructor(time: Time) {
    this.#time = time;
  }

  /**
   * Processes an annotation from the history, such as a heal or a role change. Returns the nodes that are likely to
   * return stale values as a result of that event.
   */
  marked(...[name, , extra]: AnnotationArguments): readonly string[] {
    const nodes = extra?.nodes ?? [];
    this.#hasChanged ||= CHANGES.has(name);
    const isCut = name === 'fault' && extra?.details?.cuts !== undefined;
    if (!isCut && name !== 'heal' && name !== 'role') return [];
    for (const node of nodes)
      if (name !== 'role' || this.#until.get(node) !== Infinity)
        this.#until.set(node, isCut ? Infinity : this.#time.now() + SUSPECT_MS * 1e6);
    return nodes;
  }

  /**
   * Returns whether a fault has begun or ended, or a node's role has changed, since the previous call of this method.
   * After such a change, any node may miss the next write.
   */
  takeChange(): boolean {
    const hasChanged = this.#hasChanged;
    this.#hasChanged = false;
    return hasChanged;
  }

  has(node: string): boolean {
    return this.#time.now() < (this.#until.get(node) ?? 0);
  }
}
