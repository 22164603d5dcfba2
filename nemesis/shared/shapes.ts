import { majorityOf } from '../../harness/quorum.ts';
import type { Random } from '../../harness/random.ts';
import { CLIENTS, type Link } from '../../harness/runtime.ts';

/**
 * # Shapes of partitions
 *
 * A shape is a set of links to cut, where each link is a single direction:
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
 * All functions in this file are pure. They depend only on the names of the nodes and on a random stream.
 */
export interface Shape {
  readonly cut: readonly Link[];
  /** The nodes on the smaller side of the partition. The other nodes keep all their links to each other. */
  readonly hit: readonly string[];
  /** A description of the shape, such as `n1 | n2 n3`. */
  readonly what: string;
  /** The link from a caller to its dependency, if the shape cuts only that. */
  readonly link?: Link | undefined;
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

/**
 * Returns the minimum number of nodes for a variant. The variant may be the name of a partition shape, or the role of a
 * node to isolate.
 */
export const minNodesFor = (variant: string): number =>
  ['majority', 'majorities-ring', 'bridge'].includes(variant) ? 3 : variant === 'clients' ? 1 : 2;

/**
 * Chooses a random partition of the given shape. Returns `undefined` if there are too few nodes for that shape.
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

/** Returns every link between two different nodes, in both directions. */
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
 * Arranges the nodes in a ring. Each node receives messages only from its nearest neighbors, and has just enough of
 * them to form a majority. If that takes an odd number of neighbors, one side has one more than the other, so some
 * links are cut in only one direction.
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
  return {
    cut,
    hit: ring,
    what: `ring of ${ring.join(' ')}, in which each node reaches ${majorityOf(n)} of the ${n} nodes`,
  };
}

function bridge(nodes: readonly string[]): Shape {
  const few = Math.floor((nodes.length - 1) / 2);
  const [left, middle, right] = [nodes.slice(0, few), nodes[few], nodes.slice(few + 1)];
  return {
    cut: [...between(left, right), ...between(right, left)],
    hit: left,
    what: `${left.toSorted().join(' ')} | ${right.toSorted().join(' ')}, bridged by ${middle}`,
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

/** Returns a shape that cuts the nodes off from the clients, but not from each other. */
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
