import type { Fault, Injection } from '../fault.ts';
import { majoritySurvives, type Unavailable } from '../quorum.ts';
import type { Capability } from '../runtime.ts';

/** The active faults, and the nodes and links that they make unavailable. */
export class ActiveFaults {
  readonly #nodes: readonly string[];
  readonly #entries = new Map<Injection, Fault | undefined>();
  readonly #notReady: () => readonly string[];

  /** @param notReady the nodes that have not been ready since an earlier fault */
  constructor(nodes: readonly string[], notReady = (): readonly string[] => []) {
    this.#nodes = nodes;
    this.#notReady = notReady;
  }

  /** Add a fault. Returns the function that removes it. */
  add(injection: Injection, fault: Fault | undefined): () => void {
    this.#entries.set(injection, fault);
    return () => void this.#entries.delete(injection);
  }

  get unavailable(): readonly Unavailable[] {
    return [...[...this.#entries.keys()].map(unavailableThrough), { nodes: this.#notReady() }].filter(
      ({ nodes = [], cuts = [] }) => nodes.length + cuts.length > 0,
    );
  }

  /** Whether a majority remains available with this injection in addition to the active faults. */
  keepsMajorityWith(injection: Injection): boolean {
    return majoritySurvives(this.#nodes, [...this.unavailable, unavailableThrough(injection)]);
  }

  /**
   * The nodes affected by active faults that need any of these capabilities. Finished scenarios no longer
   * count.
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
