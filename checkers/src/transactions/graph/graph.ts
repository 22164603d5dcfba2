import { doubled } from '../../tools/doubled.ts';

/**
 * # Dependency graphs
 *
 * Nodes are small integers. An edge means that one transaction must precede another, and its label says why:
 * one of Adya's three dependencies, or the order of a session or of real time, if the level respects it.
 */

/** Write-write: wrote the version before the other's. */
export const WW = 1;
/** Write-read: wrote the version that the other read. */
export const WR = 2;
/** Read-write, an anti-dependency: read the version that the other overwrote. */
export const RW = 4;
/** Session order: preceded the other in the same session. */
export const SO = 8;
/** Real time: returned before the other was called. */
export const RT = 16;
/**
 * Leads from or to a junction, a node that stands for no transaction and only saves edges. It has no cost.
 */
export const JUNCTION = 32;

export interface Edges {
  length: number;
  from: Int32Array;
  to: Int32Array;
  label: Uint8Array;
}

/** Creates an empty list with room for `capacity` edges, nine bytes each. */
export function emptyEdges(capacity: number): Edges {
  return {
    length: 0,
    from: new Int32Array(capacity),
    to: new Int32Array(capacity),
    label: new Uint8Array(capacity),
  };
}

/** Adds an edge. Self-loops are ignored. */
export function addEdge(edges: Edges, from: number, to: number, label: number): void {
  if (from === to) return;
  if (edges.length === edges.from.length)
    [edges.from, edges.to, edges.label] = [doubled(edges.from), doubled(edges.to), doubled(edges.label)];
  const e = edges.length++;
  edges.from[e] = from;
  edges.to[e] = to;
  edges.label[e] = label;
}

/** Adjacency lists. The successors of node `v` are `to[start[v]] … to[start[v+1] − 1]`. */
export interface Graph {
  readonly nodes: number;
  readonly start: Int32Array;
  readonly to: Int32Array;
  readonly label: Uint8Array;
}

/**
 * Sorts the edges by their origin (counting sort). Only edges with a label in `mask` are included. Linear.
 */
export function graphOf(nodes: number, edges: Edges, mask = 0xff): Graph {
  const start = new Int32Array(nodes + 1);
  const { from, to, label, length } = edges;
  for (let e = 0; e < length; e++) if (label[e] & mask) start[from[e] + 1]++;
  for (let v = 0; v < nodes; v++) start[v + 1] += start[v];
  const next = start.slice(0, nodes);
  const targets = new Int32Array(start[nodes]);
  const labels = new Uint8Array(start[nodes]);
  for (let e = 0; e < length; e++) {
    if (!(label[e] & mask)) continue;
    const index = next[from[e]]++;
    targets[index] = to[e];
    labels[index] = label[e];
  }
  return { nodes, start, to: targets, label: labels };
}
