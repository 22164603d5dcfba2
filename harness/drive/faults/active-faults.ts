import type { Fault, Injection } from '../../fault.ts';
import { majoritySurvives, type Unavailable } from '../../quorum.ts';
import type { Capability } from '../../runtime.ts';

/** Tracks the faults that are currently active, and the nodes and links that they make unavailable. */
export class ActiveFaults {
  readonly #nodes: readonly string[];
  readonly #entries = new Map<Injection, Fault | undefined>();
  readonly #notReady: () => readonly string[];

  /** @param notReady returns the nodes that have not yet become ready again after an earlier fault */
  constructor(nodes: readonly string[], notReady = (): readonly string[] => []) {
    this.#nodes = nodes;
    this.#notReady = notReady;
  }

  /** Registers an active fault, and returns a function that removes it. */
  add(injection: Injection, fault: Fault | undefined): () => void {
    this.#entries.set(injection, fault);
    return () => void this.#entries.delete(injection);
  }

  get unavailable(): readonly Unavailable[] {
    return [...[...this.#entries.keys()].map(unavailableThrough), { nodes: this.#notReady() }].filter(
      ({ nodes = [], cuts = [] }) => nodes.length + cuts.length > 0,
    );
  }

  /**
   * Returns whether a majority of the nodes would remain available if this injection were added to the active faults.
   */
  keepsMajorityWith(injection: Injection): boolean {
    return majoritySurvives(this.#nodes, [...this.unavailable, unavailableThrough(injection)]);
  }

  /**
   * Returns the nodes that are affected by active faults of a certain type. A fault counts if it needs at least one of
   * the given capabilities, such as `kill`. Scenarios that have finished do not count.
   */
  nodesAffectedBy(needs: readonly Capability[]): ReadonlySet<string> {
    const matching = [...this.#entries].filter(
      ([{ finished }, fault]) => !finished && fault?.needs.some((need) => needs.includes(need)),
    );
    return new Set(matching.flatMap(([{ nodes }]) => nodes));
  }
}

const unavailableThrough = ({ nodes, disables, finished }: Injection): Unavailable =>
  finished ? {} : (disables ?? { nodes });
