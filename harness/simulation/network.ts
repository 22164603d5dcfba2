import { seeded, type Random } from '../random.ts';
import type { Cluster, Link as LinkEnds, Network, ShapedLink, SimulatedConditions } from '../runtime.ts';
import type { TimerHandle } from '../time.ts';
import { randomConditions, type NetworkConditions } from './conditions.ts';
import type { LinkContext } from './context.ts';
import { Delays } from './delays.ts';
import { holdConnection, measureLink } from './link-measurement.ts';
import { SimulatedLink } from './link.ts';
import type { Timeline } from './timeline.ts';

/**
 * The network of a simulated cluster, consisting of all its links and their faults. Subclasses add the machines. Each
 * component of the simulation has its own stream of random numbers, so that generating a number in one component does
 * not affect the others.
 */
export abstract class SimulatedNetwork implements LinkContext {
  readonly timeline: Timeline;
  readonly random: Random;
  readonly conditions: NetworkConditions;
  readonly delays: Delays;
  /** Called when a message from one node has arrived at another. */
  onMessage: ((kind: string, from: string, to: string) => void) | undefined;
  readonly #allLinks: SimulatedLink[] = [];
  /** The links, keyed first by sender and then by receiver. */
  readonly #links = new Map<string, Map<string, SimulatedLink>>();

  /** @param conditions Values that override the network conditions chosen from the seed. */
  constructor(timeline: Timeline, seed: number, conditions: Partial<NetworkConditions> = {}) {
    this.timeline = timeline;
    this.random = seeded(seed);
    this.conditions = { ...randomConditions(this.random.fork('weather')), ...conditions };
    this.delays = new Delays(this.conditions, this.random.fork('delays'), timeline);
  }

  /**
   * Records an event so that two runs can be compared. The base implementation does nothing, because only simulated
   * Node programs need a trace.
   */
  trace(_text: string): void {}

  get now(): number {
    return this.timeline.now;
  }

  after(ms: number, then: () => void): TimerHandle {
    return this.timeline.after(ms, then);
  }

  link(from: string, to: string): SimulatedLink {
    let links = this.#links.get(from);
    if (!links) this.#links.set(from, (links = new Map<string, SimulatedLink>()));
    let link = links.get(to);
    if (!link) {
      links.set(to, (link = new SimulatedLink(this, `${from}>${to}`)));
      this.#allLinks.push(link);
    }
    return link;
  }

  /** Blocks the given links and unblocks all others. */
  setCuts(cuts: readonly LinkEnds[]): void {
    for (const link of this.#allLinks) link.cut = false;
    for (const { from, to } of cuts) this.link(from, to).cut = true;
    this.trace(`cuts ${cuts.map(({ from, to }) => `${from}>${to}`).join(' ')}`);
  }

  /** Shapes the given links, and removes the shaping from all others. */
  setShaping(shaped: readonly ShapedLink[]): void {
    const shapings = new Map(shaped.map(({ from, to, ...shaping }) => [this.link(from, to), shaping]));
    for (const link of this.#allLinks) link.shape(shapings.get(link) ?? {});
    this.trace(`shaped ${shaped.map(({ from, to }) => `${from}>${to}`).join(' ')}`);
  }

  /**
   * Returns the properties of a {@link Cluster} that all kinds of simulation implement in the same way.
   *
   * @param more the conditions that affect only this kind of simulation
   */
  asCluster(
    more: Partial<SimulatedConditions> = {},
  ): Pick<Cluster, 'network' | 'watchMessages' | 'delays' | 'conditions'> {
    const { delayMs, jitterMs, lossFraction, duplicateFraction, syncMs } = this.conditions;
    return {
      conditions: { delayMs, jitterMs, lossFraction, duplicateFraction, syncMs, ...more },
      network: this.asNetwork(),
      watchMessages: (onMessage) => void (this.onMessage = onMessage),
      delays: this.delays,
    };
  }

  /** Returns the interface through which faults control and probe the network. */
  asNetwork(): Network {
    return {
      setCuts: async (cuts) => this.setCuts(cuts),
      setShaping: async (links) => this.setShaping(links),
      probe: async (links) => links.map(({ from, to }) => this.link(from, to).carries),
      measure: ({ from, to }, train) => measureLink(this, this.link(from, to), train),
      holdConnection: ({ from, to }, ms) => holdConnection(this, this.link(from, to), ms),
    };
  }
}
