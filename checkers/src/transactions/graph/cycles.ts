import { Examples } from '../../verdict-from.ts';
import { components, type Components } from './components.ts';
import { addEdge, graphOf, emptyEdges, RT, RW, SO, JUNCTION, WR, WW, type Edges } from './graph.ts';
import { FAMILIES, type AnomalyClass, type Family, type Requirement } from '../levels.ts';
import { createSearch, shortestCycle, type EdgeBudget, type Cycle, shortestPath } from './shortest-cycle.ts';

/**
 * # Dependency cycles
 *
 * A history satisfies an isolation level if its dependency graph contains no cycle of a shape that the level forbids:
 *
 * ```
 *   G0                ww ww …                        the writes of two transactions interleave
 *   G1c               ww wr …                        information flows in a cycle
 *   G-single          ww wr … and one rw             read skew, lost update: a transaction saw half of another
 *   G-nonadjacent     several rw, no two adjacent    long fork: two readers disagree on which write was first
 *   G2                any                            write skew and all others
 * ```
 *
 * Snapshot isolation forbids the cycles that do not have two adjacent rw edges, and these cannot be found by simply
 * restricting the graph to some of its edges. Each transaction is therefore split into two nodes: its start, when it
 * read, and its commit, when its writes became visible. The ww and wr edges lead from a commit to a start, and the rw
 * edges lead from a start to a commit, so two adjacent rw edges do not form a path. Each class then takes one linear
 * search for strongly connected components. Cerone & Gotsman (2018) prove this characterization.
 *
 * The `-process` and `-realtime` variants of an anomaly are cycles that need a session-order or real-time edge.
 */
export interface CycleAnomaly extends Requirement {
  readonly name: string;
  readonly steps: readonly Step[];
}

/** One edge of a dependency cycle, which leads from one transaction to another. */
export interface Step {
  readonly from: number;
  readonly to: number;
  readonly label: number;
}

/**
 * The dependency graph of a history. The nodes numbered below `transactions` are transactions. The others are auxiliary
 * nodes, called junctions, that reduce the number of edges.
 */
export interface Dependencies {
  readonly transactions: number;
  /**
   * The ID of the first junction that represents real-time order. A junction is an auxiliary graph node that is not a
   * transaction. Junctions with smaller IDs are used to bundle anti-dependency edges instead.
   */
  readonly firstRealTimeJunction: number;
  readonly nodes: number;
  readonly edges: Edges;
}

export interface CycleReport {
  readonly anomalies: readonly CycleAnomaly[];
  /**
   * Records which kinds of cycle exist. The key combines a `Family`, which says whether session-order or real-time
   * edges may be used, with an `AnomalyClass`, which gives the shape of the cycle. An entry is `undefined` if the
   * budget ran out before the question was decided.
   */
  readonly exists: ReadonlyMap<`${Family} ${AnomalyClass}`, boolean | undefined>;
  /** An order of the transactions that respects all edges, or `undefined` if there is a cycle. */
  readonly order: Int32Array | undefined;
  /**
   * Counts the cycles that violate the given requirement, such that no two counted cycles share a transaction. At least
   * that many transactions are at fault. Counting all transactions on cycles would greatly overstate the problem,
   * because a single stale reader forms cycles with every transaction that committed in the meantime.
   */
  readonly countDisjoint: (requirement: Requirement) => number;
  /**
   * `largest` is the number of transactions in the largest strongly connected component, and `count` is the number of
   * components.
   */
  readonly largest: number;
  readonly count: number;
}

export const FAMILY_LABELS: Readonly<Record<Family, number>> = { data: 0, process: SO, realtime: SO | RT };
/** The number of example cycles that are always reported for each class of anomaly. */
const FIRST_EXAMPLES = 4;
/** The number of edges that each search for examples may visit, however many other searches have visited. */
const LEAST_BUDGET = 2_000_000;
/**
 * The number of edges that the search for example cycles may visit. This budget does not limit the test of whether a
 * cycle exists.
 */
const EXAMPLE_BUDGET = 30_000_000;
/** The maximum number of edges to visit while counting disjoint cycles, that is, cycles that share no transaction. */
const DISJOINT_BUDGET = 30_000_000;

export function findCycles(dependencies: Dependencies): CycleReport {
  const { edges, nodes, transactions } = dependencies;
  const budget = { edges: EXAMPLE_BUDGET };
  const parts = components(graphOf(nodes, edges));
  const exists = new Map<`${Family} ${AnomalyClass}`, boolean | undefined>();
  if (parts.count === 0) {
    const order = parts.order.filter((v) => v < transactions).toReversed();
    return { anomalies: [], exists, order, countDisjoint: () => 0, largest: 0, count: 0 };
  }
  const cyclic = restrictToCycles(dependencies, parts);
  const anomalies: CycleAnomaly[] = [];
  for (const family of FAMILIES) anomalies.push(...findInFamily(cyclic, family, exists, budget));
  const countDisjoint = (requirement: Requirement): number => countDisjointCycles(cyclic, requirement);
  return { anomalies, exists, order: undefined, countDisjoint, ...sizes(parts, transactions) };
}

function sizes(parts: Components, transactions: number): { largest: number; count: number } {
  let largest = 0;
  for (let c = 0; c < parts.count; c++) {
    const members = parts.nodes.subarray(parts.start[c], parts.start[c + 1]).filter((v) => v < transactions);
    largest = Math.max(largest, members.length);
  }
  return { largest, count: parts.count };
}

/** The part of a dependency graph that lies on cycles. Its nodes are renumbered, and `original` maps them back. */
interface CyclicPart extends Dependencies {
  readonly original: Int32Array;
}

function restrictToCycles(dependencies: Dependencies, parts: Components): CyclicPart {
  const { edges, transactions, firstRealTimeJunction } = dependencies;
  const original = parts.nodes.toSorted();
  const renumbered = new Int32Array(dependencies.nodes).fill(-1);
  for (let i = 0; i < original.length; i++) renumbered[original[i]] = i;
  const kept = emptyEdges(original.length * 4 + 16);
  for (let e = 0; e < edges.length; e++) {
    const from = edges.from[e];
    const to = edges.to[e];
    if (parts.of[from] === -1 || parts.of[from] !== parts.of[to]) continue;
    addEdge(kept, renumbered[from], renumbered[to], edges.label[e]);
  }
  const countBelow = (limit: number): number => original.reduce((sum, v) => sum + (v < limit ? 1 : 0), 0);
  return {
    transactions: countBelow(transactions),
    firstRealTimeJunction: countBelow(firstRealTimeJunction),
    nodes: original.length,
    edges: kept,
    original,
  };
}

function findInFamily(
  cyclic: CyclicPart,
  family: Family,
  exists: Map<`${Family} ${AnomalyClass}`, boolean | undefined>,
  budget: EdgeBudget,
): CycleAnomaly[] {
  const extra = FAMILY_LABELS[family];
  const weaker = FAMILIES.slice(0, FAMILIES.indexOf(family));
  const isKnown = (kind: AnomalyClass): boolean =>
    weaker.some((other) => exists.get(`${other} ${kind}`) === true);
  const anomalies: CycleAnomaly[] = [];
  const search = (kind: AnomalyClass, labels: number, through: number): void => {
    const result = searchComponents(
      cyclic.edges,
      cyclic.nodes,
      labels | extra,
      through,
      budget,
      isKnown(kind) ? undefined : spreadOver(cyclic, (v) => v),
    );
    exists.set(`${family} ${kind}`, result.exists);
    anomalies.push(...result.cycles.map((cycle) => nameCycle(stepsOf(cyclic, cycle, (v) => v))));
  };
  search('dirty write', WW, WW);
  search('dirty read', WW | WR, WR);
  const split = splitTransactions(cyclic);
  const forks = searchComponents(
    split,
    cyclic.nodes * 2,
    (0xff & ~(SO | RT)) | extra,
    RW,
    budget,
    isKnown('fork') ? undefined : spreadOver(cyclic, (v) => v >> 1),
  );
  exists.set(`${family} fork`, forks.exists);
  anomalies.push(...forks.cycles.map((cycle) => nameCycle(stepsOf(cyclic, cycle, (v) => v >> 1))));
  exists.set(`${family} single`, hasSingleAntiDependency(cyclic, family, exists, anomalies, extra, budget));
  search('any', WW | WR | RW, RW);
  return distinct(anomalies);
}

/** Returns a function that says whether a component is the first to reach into some part of the history. */
function spreadOver(
  { original, transactions }: CyclicPart,
  transactionOf: (node: number) => number,
): (members: Int32Array) => boolean {
  const examples = new Examples(original[transactions - 1] + 1, 0);
  return (members) =>
    examples.admits(
      '',
      Array.from(members, transactionOf).flatMap((v) => (v < transactions ? original[v] : [])),
    );
}

/**
 * Finds the strongly connected components of a graph, using only the edges with the given labels. If `isElsewhere` is
 * given, it also finds a shortest cycle in each of the first few components, and in the others that the function selects.
 */
function searchComponents(
  edges: Edges,
  nodes: number,
  labels: number,
  through: number,
  budget: EdgeBudget,
  isElsewhere: ((members: Int32Array) => boolean) | undefined,
): { exists: boolean; cycles: Cycle[] } {
  const graph = graphOf(nodes, edges, labels | JUNCTION);
  const parts = components(graph);
  const cycles: Cycle[] = [];
  if (isElsewhere) {
    const search = createSearch(nodes);
    // Allow a minimum budget, so that an example is found for every class of cycle that exists, even if the shared
    // budget is exhausted.
    const own = { edges: Math.max(budget.edges, LEAST_BUDGET) };
    // The further examples leave the shared budget alone, because it also serves to decide which classes exist.
    const further = { edges: LEAST_BUDGET };
    for (let c = 0; c < parts.count && further.edges > 0; c++) {
      const members = parts.nodes.subarray(parts.start[c], parts.start[c + 1]);
      const isFirst = cycles.length < FIRST_EXAMPLES;
      if (!isElsewhere(members) && !isFirst) continue;
      const { cycle } = shortestCycle(graph, parts.of, members, through, isFirst ? own : further, search);
      if (cycle) cycles.push(cycle);
    }
    budget.edges = Math.min(budget.edges, own.edges);
  }
  return { exists: parts.count > 0, cycles };
}

/**
 * Counts disjoint cycles (cycles that share no transaction) for as long as the budget allows. The transactions of each
 * cycle are removed once it has been counted. Removing them cannot create a new cycle, so each edge needs to be tried
 * only once.
 */
function countDisjointCycles(cyclic: CyclicPart, { family, class: forbidden }: Requirement): number {
  // Cycles with exactly one rw edge cannot be found by restricting the graph to certain labels, so for that class, only
  // the cycles without any rw edge are counted.
  const data =
    forbidden === 'dirty write' ? WW : forbidden === 'fork' || forbidden === 'any' ? WW | WR | RW : WW | WR;
  const isSplit = forbidden === 'fork';
  const edges = isSplit ? splitTransactions(cyclic) : cyclic.edges;
  const nodes = isSplit ? cyclic.nodes * 2 : cyclic.nodes;
  const graph = graphOf(nodes, edges, data | FAMILY_LABELS[family] | JUNCTION);
  const component = components(graph).of;
  const budget = { edges: DISJOINT_BUDGET };
  const search = createSearch(nodes);
  let count = 0;
  for (let v = 0; v < nodes && budget.edges > 0; v++) {
    if (component[v] === -1) continue;
    const { cycle } = shortestCycle(graph, component, [v], data, budget, search);
    if (!cycle) continue;
    count++;
    for (const node of cycle.nodes) {
      const t = isSplit ? node >> 1 : node;
      // Remove only the cycle's transactions from the graph. The nodes numbered after the transactions are auxiliary
      // nodes (junctions), and other cycles may still use them.
      if (t >= cyclic.transactions) continue;
      if (isSplit) component[2 * t] = component[2 * t + 1] = -1;
      else component[t] = -1;
    }
  }
  return count;
}

/**
 * Returns whether there is a cycle with at most one rw edge, or `undefined` if the budget runs out. Earlier results
 * often settle the question: any G0 or G1c cycle qualifies, and no such cycle exists if every cycle has two adjacent rw
 * edges. Otherwise, the function tries each rw edge in turn.
 */
function hasSingleAntiDependency(
  cyclic: CyclicPart,
  family: Family,
  exists: Map<`${Family} ${AnomalyClass}`, boolean | undefined>,
  anomalies: CycleAnomaly[],
  extra: number,
  budget: EdgeBudget,
): boolean | undefined {
  if (exists.get(`${family} dirty read`)) return true;
  if (exists.get(`${family} fork`) === false) return false;
  if (FAMILIES.some((weaker) => exists.get(`${weaker} single`))) return true;
  if (anomalies.some((anomaly) => anomaly.class === 'single')) return true;
  const forward = graphOf(cyclic.nodes, cyclic.edges, (WW | WR | JUNCTION | extra) & 0xff);
  const anti = graphOf(cyclic.nodes, cyclic.edges, RW);
  const everywhere = new Int32Array(cyclic.nodes);
  const search = createSearch(cyclic.nodes);
  // Look for an rw edge a → b such that a path without rw edges leads from b back to a.
  for (let a = 0; a < cyclic.transactions; a++)
    for (let e = anti.start[a]; e < anti.start[a + 1]; e++) {
      const back = shortestPath(forward, everywhere, anti.to[e], a, Infinity, budget, search);
      if (!back && budget.edges <= 0) return undefined;
      if (!back) continue;
      const cycle = {
        nodes: [a, ...back.nodes.slice(0, -1)],
        label: [RW, ...back.label],
        length: back.length + 1,
      };
      anomalies.push(nameCycle(stepsOf(cyclic, cycle, (v) => v)));
      return true;
    }
  return false;
}

/**
 * Splits each transaction `v` of a graph into node `2v` for its reads and node `2v + 1` for its commit. An auxiliary
 * node (junction) `v` is not split, and simply becomes node `2v`.
 */
function splitTransactions(
  cyclic: Pick<Dependencies, 'edges' | 'transactions' | 'firstRealTimeJunction'>,
): Edges {
  const { edges, transactions, firstRealTimeJunction } = cyclic;
  const split = emptyEdges(edges.length + transactions + 16);
  const isTransaction = (v: number): boolean => v < transactions;
  for (let v = 0; v < transactions; v++) addEdge(split, 2 * v, 2 * v + 1, JUNCTION);
  for (let e = 0; e < edges.length; e++) {
    const from = edges.from[e];
    const to = edges.to[e];
    const label = edges.label[e];
    const combinesReaders = label === JUNCTION && !isTransaction(from) && from < firstRealTimeJunction;
    const start = label === RW || !isTransaction(from) ? 2 * from : 2 * from + 1;
    const end = isTransaction(to) && (label === RW || combinesReaders) ? 2 * to + 1 : 2 * to;
    addEdge(split, start, end, label);
  }
  return split;
}

/**
 * Converts a cycle into a list of edges between transactions. Any stretch that passes through auxiliary nodes
 * (junctions) is collapsed into a single edge.
 */
function stepsOf(cyclic: CyclicPart, cycle: Cycle, transactionOf: (node: number) => number): Step[] {
  const steps: Step[] = [];
  const { nodes, label } = cycle;
  let first = 0;
  while (first < nodes.length && transactionOf(nodes[first]) >= cyclic.transactions) first++;
  let at = transactionOf(nodes[first]);
  let pending = 0;
  for (let i = 0; i < nodes.length; i++) {
    const index = (first + i) % nodes.length;
    const next = transactionOf(nodes[(index + 1) % nodes.length]);
    if (label[index] !== JUNCTION) pending = label[index];
    if (next >= cyclic.transactions || next === at) continue;
    steps.push({ from: cyclic.original[at], to: cyclic.original[next], label: pending });
    at = next;
  }
  return startAtSmallest(steps);
}

function startAtSmallest(steps: Step[]): Step[] {
  const smallest = Math.min(...steps.map((step) => step.from));
  const at = steps.findIndex((step) => step.from === smallest);
  return [...steps.slice(at), ...steps.slice(0, at)];
}

/** Classifies a cycle by the labels of its edges, and gives it a name such as G1c or G2-item. */
export function nameCycle(steps: readonly Step[]): CycleAnomaly {
  const labels = steps.map((step) => step.label);
  const antiDependencies = labels.filter((label) => label === RW).length;
  const adjacent = labels.some((label, i) => label === RW && labels[(i + 1) % labels.length] === RW);
  const [name, kind]: [string, AnomalyClass] =
    antiDependencies === 0
      ? labels.includes(WR)
        ? ['G1c', 'dirty read']
        : ['G0', 'dirty write']
      : antiDependencies === 1
        ? ['G-single-item', 'single']
        : adjacent
          ? ['G2-item', 'any']
          : ['G-nonadjacent-item', 'fork'];
  const family: Family = labels.includes(RT) ? 'realtime' : labels.includes(SO) ? 'process' : 'data';
  return { name: family === 'data' ? name : `${name}-${family}`, family, class: kind, steps };
}

function distinct(anomalies: readonly CycleAnomaly[]): CycleAnomaly[] {
  const named = new Map(anomalies.map((anomaly) => [JSON.stringify(anomaly.steps), anomaly]));
  return [...named.values()];
}
