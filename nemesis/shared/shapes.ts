import { majorityOf } from '../../harness/quorum.ts';
import type { Random } from '../../harness/random.ts';
import { CLIENTS, type Link } from '../../harness/runtime.ts';

/**
 * # Shapes of partitions
 *
 * A shape selects the links to cut, each in one direction:
 *
 * ```
 *   halves             n1 n2 | n3 n4 n5          as even as can be
 *   one                n1 | n2 n3 n4 n5          one node is isolated
 *   majority           n1 | n2 n3 n4 n5          a random minority is isolated
 *   majorities-ring    n1─n2─n3─n4─n5─n1         every node reaches a majority, and each a different one
 *   bridge             n1 n2 ─ n3 ─ n4 n5        one node connects two halves
 *   leader             n2 | n1 n3 n4 n5          the leader is isolated
 *   one-way            n1 n2 ← n3 n4 n5          messages pass in one direction only
 *   clients            clients | n1 n2           clients cannot reach some nodes; or only requests, or only answers, are lost
 * ```
 *
 * All functions here are pure: they depend on node names and a random stream only.
 */
export interface Shape {
  readonly cut: readonly Link[];
  /** Nodes on the smaller side. The others keep all links to each other. */
  readonly hit: readonly string[];
  /** A description: `n1 | n2 n3`. */
  readonly what: string;
}

export type ShapeName =
  | 'halves'
  | 'one'
  | 'majority'
  | 'majorities-ring'
  | 'bridge'
  | 'leader'
  | 'one-way'
  | 'clients';

/** The least number of nodes with which a shape, or the isolation of a node with some role, is possible. */
export const minNodesFor = (variant: string): number =>
  ['majority', 'majorities-ring', 'bridge'].includes(variant) ? 3 : variant === 'clients' ? 1 : 2;

/**
 * Choose a random shape. Returns `undefined` if there are too few nodes for it.
 *
 * @param single the node that `one` and `leader` isolate.
 */
export function randomShape(
  name: ShapeName,
  nodes: readonly string[],
  single: string,
  random: Random,
): Shape | undefined {
  const n = nodes.length;
  const shuffled = random.shuffle(nodes);
  if (n < minNodesFor(name)) return undefined;
  switch (name) {
    case 'halves':
      return split(shuffled, Math.floor(n / 2));
    case 'majority':
      return split(shuffled, 1 + random.below(n - majorityOf(n)));
    case 'one':
    case 'leader':
      return split([single, ...nodes.filter((node) => node !== single)], 1);
    case 'majorities-ring':
      return majoritiesRing(shuffled);
    case 'bridge':
      return bridge(shuffled);
    case 'one-way':
      return oneWay(shuffled, 1 + random.below(Math.floor(n / 2)), random.pick(['deaf', 'mute']));
    case 'clients':
      return fromClients(
        shuffled.slice(0, 1 + random.below(Math.max(1, n - 1))),
        random.pick(['both', 'deaf', 'mute']),
      );
  }
}

/** Every link between different nodes, in both directions. */
export function allLinks(nodes: readonly string[]): Link[] {
  return nodes.flatMap((from) => nodes.filter((to) => to !== from).map((to) => ({ from, to })));
}

export function sameLink(a: Link, b: Link): boolean {
  return a.from === b.from && a.to === b.to;
}

function split(nodes: readonly string[], few: number): Shape {
  const [left, right] = [nodes.slice(0, few), nodes.slice(few)];
  return {
    cut: [...between(left, right), ...between(right, left)],
    hit: left,
    what: `${left.toSorted().join(' ')} | ${right.toSorted().join(' ')}`,
  };
}

/**
 * Arrange the nodes in a ring where each one receives messages from its neighbours, as many as form a
 * majority with it. If that number is odd, it has one neighbour more on one side, so some links are cut in
 * one direction only.
 */
function majoritiesRing(ring: readonly string[]): Shape {
  const n = ring.length;
  const behind = Math.floor(majorityOf(n) / 2);
  const before = majorityOf(n) - 1 - behind;
  const cut = ring.flatMap((to, place) =>
    ring.flatMap((from, other) => {
      const distance = (other - place + n) % n;
      return distance === 0 || distance <= before || distance >= n - behind ? [] : [{ from, to }];
    }),
  );
  return { cut, hit: ring, what: `ring of ${ring.join(' ')}, each reaches ${majorityOf(n)} of ${n}` };
}

function bridge(nodes: readonly string[]): Shape {
  const few = Math.floor((nodes.length - 1) / 2);
  const [left, middle, right] = [nodes.slice(0, few), nodes[few], nodes.slice(few + 1)];
  return {
    cut: [...between(left, right), ...between(right, left)],
    hit: left,
    what: `${left.toSorted().join(' ')} | ${right.toSorted().join(' ')}, ${middle} reaches both`,
  };
}

function oneWay(nodes: readonly string[], few: number, how: 'deaf' | 'mute'): Shape {
  const [some, others] = [nodes.slice(0, few), nodes.slice(few)];
  const [from, to] = how === 'mute' ? [some, others] : [others, some];
  return {
    cut: between(from, to),
    hit: some,
    what: `from ${from.toSorted().join(' ')} to ${to.toSorted().join(' ')} (one way)`,
  };
}

/** Cut these nodes off from clients, but not from each other. */
function fromClients(nodes: readonly string[], how: 'both' | 'deaf' | 'mute'): Shape {
  const names = nodes.toSorted().join(' ');
  const [deaf, mute] = [between([CLIENTS], nodes), between(nodes, [CLIENTS])];
  if (how === 'both') return { cut: [...deaf, ...mute], hit: nodes, what: `clients | ${names}` };
  return how === 'deaf'
    ? { cut: deaf, hit: nodes, what: `from clients to ${names} (one way)` }
    : { cut: mute, hit: nodes, what: `from ${names} to clients (one way)` };
}

function between(from: readonly string[], to: readonly string[]): Link[] {
  return from.flatMap((a) => to.map((b) => ({ from: a, to: b })));
}
