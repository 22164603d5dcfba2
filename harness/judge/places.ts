/** Decides which of an application's services a fault must have hit in order to explain an error. */
import { annotationsNamed, type Annotation } from '../record/annotations.ts';
import type { RecordedFault } from '../record/recorded-faults.ts';
import { CLIENTS } from '../runtime.ts';
import { soundsLikeLocalFailure, soundsLikeLock } from '../support/error-kinds.ts';

/** An operation that took this long may have waited for a lock, a disk or a processor, in nanoseconds. */
const WAITED_NS = 250e6;

type Pair = readonly [from: string, to: string];

const pairOf = (link: string): Pair => link.split(' ') as unknown as Pair;

/** Returns the nodes that can be reached from `start` by following links, including those in `start`. */
function reachableFrom(start: Iterable<string>, links: readonly Pair[]): Set<string> {
  const reached = new Set(start);
  for (const node of reached) for (const [from, to] of links) if (from === node) reached.add(to);
  return reached;
}

/** The services on which one kind of operation depends. */
interface Surroundings {
  /** The services that it uses, those that connect to them, and all that any of these calls directly or indirectly. */
  readonly path: readonly string[];
  /** The services to which any chain of connections leads, such as a worker that uses the same database. */
  readonly linked: readonly string[];
}

/**
 * Knows which services each action, invariant or script of an application has used, and which services were connected to each
 * other. A run of any other workload has no such record. Its cluster counts as one place, because any node may forward
 * or replicate a request.
 */
export class Places {
  readonly #connections: readonly Pair[];
  readonly #surroundings: ReadonlyMap<string, Surroundings>;

  constructor(annotations: readonly Annotation[]) {
    const { connections, usedServices = {} } = annotationsNamed(annotations, 'phase').at(-1)?.details ?? {};
    const links = (connections ?? []).map(pairOf);
    const undirected = [...links, ...links.map(([from, to]): Pair => [to, from])];
    this.#connections = links;
    this.#surroundings = new Map(
      Object.entries(connections ? usedServices : {}).map(([f, used]) => {
        // A service may hand a request to a backend that has registered with it.
        const callers = links.flatMap(([from, to]) => (used.includes(to) ? from : []));
        const path = [...reachableFrom([...used, ...callers], links)];
        return [f, { path, linked: [...reachableFrom(used, undirected)] }];
      }),
    );
  }

  /**
   * Returns the nodes whose faults can explain an error of the operation `what`, or undefined if those of all nodes can.
   * The times of the operation are in nanoseconds.
   */
  ofError(error: { what: string; message: string; from: number; to: number }): readonly string[] | undefined {
    const { what, message, from, to } = error;
    // Even services without a connection may share a machine or a file.
    if (to - from >= WAITED_NS || soundsLikeLock(message)) return undefined;
    const surroundings = this.#surroundings.get(what);
    return soundsLikeLocalFailure(message) ? surroundings?.path : surroundings?.linked;
  }

  /**
   * Returns the nodes that a delay in the simulation has affected, or undefined for all nodes. In an application there
   * are none, so a delay explains only the errors that {@link ofError} does not confine, such as those after a long
   * wait.
   */
  ofDelay(): readonly string[] | undefined {
    return this.#surroundings.size === 0 ? undefined : [];
  }

  /**
   * Returns the nodes that a fault has affected directly, or undefined if they are not known. A blocked link affects only
   * the node that opens connections over it, or the node that the clients can no longer reach.
   */
  ofFault({ nodes, cuts, isScenario }: RecordedFault): readonly string[] | undefined {
    if (isScenario || this.#surroundings.size === 0) return undefined;
    if (cuts === undefined) return nodes.length > 0 ? nodes : undefined;
    return cuts.map(pairOf).flatMap((ends) => {
      if (ends.includes(CLIENTS)) return ends;
      return this.#connections.flatMap((link) => (link.every((end) => ends.includes(end)) ? link[0] : []));
    });
  }
}
