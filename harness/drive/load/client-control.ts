import type { Burst, ClientControl } from '../../fault.ts';
import type { Node } from '../../runtime.ts';

/**
 * Tracks what faults have asked the clients to do, such as to pause or to send only reads. See {@link ClientControl}.
 * Several requests can be active at once, and each one ends independently. The load generator consults this object for
 * every operation, so the queries have to be cheap.
 */
export class ClientRequests implements ClientControl {
  readonly #paused = new Set<ReadonlySet<string>>();
  readonly #readOnly = new Set<ReadonlySet<string>>();
  readonly #redirected = new Set<ReadonlySet<string>>();
  readonly #rates = new Set<{ readonly perSecond: number }>();
  readonly #fullSpeed = new Set<object>();
  readonly #blockedWrites = new Set<object>();
  /** The burst that is being sent right now, with the number of operations that it may still invoke. */
  #burst: { left: number; readonly favorsWrites: boolean } | undefined;
  #notBefore = 0;
  readonly #onChange: (resumed?: ReadonlySet<string>) => void;
  readonly #onRedirect: () => void;

  /**
   * @param onChange called when a pause or a rate limit ends, so that waiting clients can continue. After a pause, it
   * receives the names of the nodes whose clients were paused.
   */
  constructor(onChange: (resumed?: ReadonlySet<string>) => void, onRedirect: () => void) {
    this.#onChange = onChange;
    this.#onRedirect = onRedirect;
  }

  pause(nodes: readonly Pick<Node, 'name'>[]): () => void {
    const names = namesOf(nodes);
    return during(this.#paused, names, () => this.#onChange(names));
  }

  readOnly(nodes: readonly Pick<Node, 'name'>[]): () => void {
    return during(this.#readOnly, namesOf(nodes));
  }

  redirect(nodes: readonly Pick<Node, 'name'>[]): () => void {
    const undo = during(this.#redirected, namesOf(nodes), this.#onRedirect);
    this.#onRedirect();
    return undo;
  }

  limitRate(perSecond: number): () => void {
    return during(this.#rates, { perSecond }, () => {
      if (this.#rates.size === 0) this.#notBefore = 0;
      this.#onChange();
    });
  }

  get hasRateLimit(): boolean {
    return this.#rates.size > 0;
  }

  fullSpeed(): () => void {
    const undo = during(this.#fullSpeed, {});
    this.#onChange();
    return undo;
  }

  allowBlockedWrites(): () => void {
    return during(this.#blockedWrites, {});
  }

  burst({ most = Infinity, favorsWrites = false }: Burst = {}): void {
    this.#burst = { left: most, favorsWrites };
    this.fullSpeed()();
    this.#burst = undefined;
  }

  isPaused(node: Node): boolean {
    return includes(this.#paused, node);
  }

  isReadOnly(node: Node): boolean {
    return includes(this.#readOnly, node);
  }

  isRedirected(node: Node): boolean {
    return includes(this.#redirected, node);
  }

  get isFullSpeed(): boolean {
    return this.#fullSpeed.size > 0;
  }

  get favorsWrites(): boolean {
    return this.#burst?.favorsWrites === true;
  }

  get allowsBlockedWrites(): boolean {
    return this.#blockedWrites.size > 0;
  }

  /**
   * Returns whether a rate limit or the size of a burst forbids starting an operation at the time `now`, in
   * nanoseconds.
   */
  isLimited(now: number): boolean {
    return now < this.#notBefore || this.#burst?.left === 0;
  }

  /**
   * Counts an operation against the rate limits that faults have imposed. A limit applies only if it is lower than
   * `perSecond`, the normal rate of the current phase.
   */
  invoked(now: number, perSecond: number): void {
    if (this.#burst) this.#burst.left--;
    for (const limit of this.#rates)
      if (limit.perSecond < perSecond)
        this.#notBefore = Math.max(this.#notBefore, now + 1e9 / limit.perSecond);
  }
}

function during<T>(active: Set<T>, request: T, onEnd = () => {}): () => void {
  active.add(request);
  return () => {
    active.delete(request);
    onEnd();
  };
}

const namesOf = (nodes: readonly Pick<Node, 'name'>[]): ReadonlySet<string> =>
  new Set(nodes.map(({ name }) => name));

const includes = (active: ReadonlySet<ReadonlySet<string>>, { name }: Node): boolean => {
  for (const names of active) if (names.has(name)) return true;
  return false;
};
