import type { Clock, Disk } from 'labrys/kit';
import type { Bug } from './bugs.ts';
import { isAhead, type Ping, type Position, type View } from './messages.ts';

/**
 * A node that has not sent a ping for this long is considered dead. The timeout is longer than a lease, so any lease
 * that the node held has expired by then.
 */
export const DEAD_MS = 500;
/** If the primary cannot reach a backup, that backup is excluded from new views for this long. */
const UNREACHABLE_MS = 200;

interface LastPing {
  readonly at: number;
  readonly boot: number;
  readonly position: Position;
}

/**
 * Decides which node is the primary and which nodes are backups, like the view service in lab 2 of MIT’s course
 * 6.824. Each view is made durable before it is announced.
 *
 * ```
 *   view 3: primary n2, backups n3 n4        acknowledged: all three have the same state
 *      n2 dies                               n3 or n4 may become the primary
 *   view 4: primary n3, backup n4            not acknowledged yet: n4 may lack a part of n3's state,
 *      n3 dies                               so only n3 itself may be the next primary
 * ```
 */
export class ViewService {
  readonly #disk: Disk;
  readonly #clock: Clock;
  readonly #nodes: readonly string[];
  readonly #bug: Bug | undefined;
  readonly #startedAt: number;
  readonly #lastPings = new Map<string, LastPing>();
  /** Maps each backup that the primary cannot reach to the time until which it is excluded from new views. */
  readonly #unreachableUntil = new Map<string, number>();
  #view: View | undefined;
  #acknowledged: boolean;

  constructor(disk: Disk, clock: Clock, nodes: readonly string[], bug: Bug | undefined) {
    this.#disk = disk;
    this.#clock = clock;
    this.#nodes = nodes;
    this.#bug = bug;
    this.#startedAt = clock.monotonic();
    const stored = disk.get<{ view: View; acknowledged: boolean }>('view');
    this.#view = stored?.view;
    this.#acknowledged = stored?.acknowledged ?? false;
  }

  get view(): View | undefined {
    return this.#view;
  }

  async ping(from: string, { boot, acknowledges, position, silent }: Ping): Promise<View> {
    const now = this.#clock.monotonic();
    const view = this.#view;
    // A ping that was sent before a restart can arrive after it. It must not be taken for another restart, because a
    // primary that has restarted is replaced without waiting for its lease to expire.
    const latestBoot = this.#lastPings.get(from)?.boot ?? (from === view?.primary ? view.boot : 0);
    if (boot >= latestBoot || !this.#isAlive(from)) this.#lastPings.set(from, { at: now, boot, position });
    if (view && from === view.primary && this.#isSameBoot(boot, view)) {
      for (const backup of silent) this.#unreachableUntil.set(backup, now + UNREACHABLE_MS);
      if (acknowledges === view.number && !this.#acknowledged) this.#store(view, true);
    }
    const next = view === undefined ? this.#firstView(from) : this.#nextView(view);
    if (next) this.#store(next, false);
    const current = next ?? (view as View);
    await this.#disk.sync();
    return current;
  }

  #firstView(primary: string): View {
    return { number: 1, epoch: 1, primary, boot: this.#lastPings.get(primary)?.boot ?? 0, backups: [] };
  }

  /** Returns the view that must follow `view`, or undefined if nothing has changed. */
  #nextView(view: View): View | undefined {
    const number = view.number + 1;
    const { boot } = this.#lastPings.get(view.primary) ?? view;
    if (this.#isAlive(view.primary) && this.#isSameBoot(boot, view)) {
      const isAvailable = (node: string): boolean =>
        this.#isAlive(node) && (this.#unreachableUntil.get(node) ?? 0) <= this.#clock.monotonic();
      // Backups can be removed at any time. However, a new backup may be missing part of the state, so no more backups
      // are added until the view has been acknowledged.
      const remaining = view.backups.filter(isAvailable);
      const added = this.#acknowledged
        ? this.#nodes.filter(
            (node) => node !== view.primary && !view.backups.includes(node) && isAvailable(node),
          )
        : [];
      if (remaining.length === view.backups.length && added.length === 0) return undefined;
      return { ...view, number, backups: [...remaining, ...added] };
    }
    const withWholeState = this.#acknowledged ? [...view.backups, view.primary] : [view.primary];
    const [primary] = (this.#bug === 'promotes-anyone' ? this.#nodes : withWholeState)
      .filter((node) => this.#isAlive(node))
      .toSorted((a, b) => (isAhead(this.#positionOf(a), this.#positionOf(b)) ? -1 : 1));
    if (primary === undefined) return undefined;
    const backups = this.#nodes.filter((node) => node !== primary && this.#isAlive(node));
    return { number, epoch: number, primary, boot: this.#lastPings.get(primary)?.boot ?? 0, backups };
  }

  /**
   * Returns whether the primary has kept running since it was appointed. A restarted primary may have lost unsynced
   * commands.
   */
  #isSameBoot(boot: number, view: View): boolean {
    return boot === view.boot || this.#bug === 'ignores-restarts';
  }

  /**
   * Returns whether a node has sent a ping recently. After the view service restarts, all nodes count as alive until
   * they have had time to send one.
   */
  #isAlive(node: string): boolean {
    const ping = this.#lastPings.get(node);
    return this.#clock.monotonic() - (ping?.at ?? this.#startedAt) < DEAD_MS;
  }

  /**
   * Returns how up to date a node was at its last ping, which is used to rank the candidates for primary. With
   * asynchronous replication, some commands may not have reached every backup, and choosing the most up-to-date
   * candidate loses the fewest of them.
   */
  #positionOf(node: string): Position {
    return this.#lastPings.get(node)?.position ?? { epoch: 0, length: 0 };
  }

  #store(view: View, acknowledged: boolean): void {
    this.#view = view;
    this.#acknowledged = acknowledged;
    this.#disk.set('view', { view, acknowledged });
  }
}
