import { isScenario, type Fault, type Injection } from '../../fault.ts';
import type { ScheduledFault } from '../../record/plan.ts';
import type { Cluster, Link, Node } from '../../runtime.ts';

/** How long each fault lasts that is added to finish a round, in milliseconds. */
const DURATION_MS = 1000;
/** One long fault of a round lasts this many milliseconds, because many drivers and pools give up only after 30 s. */
const LONGEST_MS = 35_000;
const LONGEST = 'the longest fault';
/** A target is given up after this many added faults that no probe confirmed, for example because a link is idle. */
const MAX_ATTEMPTS = 2;

/** A fault that is aimed at one service or link. */
export interface AddedFault extends Pick<ScheduledFault, 'fault' | 'variant' | 'durationMs'> {
  readonly targets?: readonly Node[];
}

const kindOf = ({ name }: Fault): string => `fault: ${name}`;
const pairOf = ({ from, to }: Link): string => [from, to].toSorted().join(' ');

/**
 * Tracks which services of an application have been killed, which of its links have been disrupted, and which of the
 * faults for applications have taken effect. The round ends with one fault that outlasts a timeout of 30 s.
 */
export class FaultCoverage {
  readonly #cluster: Pick<Cluster, 'nodes' | 'network'>;
  readonly #kill: Fault | undefined;
  readonly #ofLinks: Fault | undefined;
  readonly #forApplications: readonly Fault[];
  /** The names of the nodes, links and faults that need no further fault. */
  readonly #covered = new Set<string>();
  readonly #attempts = new Map<string, number>();
  /** The links that each fault has cut or shaped, by the fault's number. */
  readonly #links = new Map<number, readonly Link[]>();
  /** The target of the fault that was added last. */
  #latest: string | undefined;

  constructor(cluster: Pick<Cluster, 'nodes' | 'network'>, faults: readonly Fault[]) {
    this.#cluster = cluster;
    this.#kill = faults.find((one) => !isScenario(one) && one.needs.join() === 'kill');
    this.#ofLinks = faults.find(
      ({ variants, forApplications }) => variants.includes('link') && !forApplications,
    );
    this.#forApplications = faults.filter(({ forApplications }) => forApplications);
  }

  /** Notes that the fault with this number cuts or shapes these links. */
  touches(number: number, links: readonly Link[]): void {
    this.#links.set(number, links);
  }

  /** Notes that a probe has confirmed the fault with this number. */
  confirmed(number: number, fault: Fault, { nodes }: Injection): void {
    if (fault.leaves === 'dead') for (const node of nodes) this.#covered.add(node);
    this.#covered.add(kindOf(fault));
    if (this.#latest === LONGEST) this.#covered.add(LONGEST);
    if (fault === this.#ofLinks)
      for (const link of this.#links.get(number) ?? []) this.#covered.add(pairOf(link));
  }

  /** Returns a fault for each service, link in use and kind of fault that still needs one, by the name of its target. */
  async missing(): Promise<readonly (readonly [target: string, AddedFault])[]> {
    const { nodes, network } = this.#cluster;
    const [kill, ofLinks] = [this.#kill?.name, this.#ofLinks?.name];
    const links = (await network.connections?.().catch(() => undefined)) ?? [];
    const durationMs = DURATION_MS;
    const all = [
      ...(kill === undefined
        ? []
        : nodes.map(
            (node) => [node.name, { fault: kill, variant: 'one', durationMs, targets: [node] }] as const,
          )),
      ...(ofLinks === undefined
        ? []
        : links.map(
            (link) =>
              [pairOf(link), { fault: ofLinks, variant: `${link.from}..${link.to}`, durationMs }] as const,
          )),
      ...this.#forApplications.map((fault) => {
        const {
          name,
          variants: [variant = ''],
          minDurationMs = durationMs,
        } = fault;
        return [kindOf(fault), { fault: name, variant, durationMs: minDurationMs }] as const;
      }),
      ...this.#forApplications
        .filter((fault) => fault.minDurationMs !== undefined && this.#covered.has(kindOf(fault)))
        .map(
          ({ name, variants: [variant = ''] }) =>
            [LONGEST, { fault: name, variant, durationMs: LONGEST_MS }] as const,
        ),
    ];
    return all.filter(
      ([target]) => !this.#covered.has(target) && (this.#attempts.get(target) ?? 0) < MAX_ATTEMPTS,
    );
  }

  /** Returns the next fault to add, or undefined if the round is complete. */
  async next(): Promise<AddedFault | undefined> {
    const [first] = await this.missing();
    if (first === undefined) return undefined;
    const [target, fault] = first;
    this.#attempts.set(target, (this.#attempts.get(target) ?? 0) + 1);
    this.#latest = target;
    return fault;
  }
}
