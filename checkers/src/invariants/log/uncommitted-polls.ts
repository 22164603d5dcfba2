import type { Anomaly, Precedence } from '../../checker.ts';
import type { History, Operation } from '../../history.ts';
import { canonical } from '../../history/values.ts';
import { subject, printed } from '../../phrases.ts';
import { components } from '../../transactions/graph/components.ts';
import { addEdge, emptyEdges, graphOf, WR } from '../../transactions/graph/graph.ts';
import { shortestCycle, createSearch } from '../../transactions/graph/shortest-cycle.ts';
import type { Entry } from './log-steps.ts';
import { phrase, joinPhrases, asTransaction, asKey, explained, because, reasonOf } from '../../phrase.ts';

interface OnLog {
  readonly op: Operation;
  readonly key: string;
}

/** An entry that the operation `from` sent and the operation `to` polled. They may be the same operation. */
interface Delivery {
  readonly from: number;
  readonly to: number;
  readonly key: string;
  readonly value: unknown;
}

/** Limits the search for a short cycle to this many edge visits per edge in the graph. */
const VISITS_PER_EDGE = 4;

/**
 * Finds transactions that polled an entry before its sender had committed. Either a transaction polled its own send,
 * which Jepsen calls a precommitted read, or transactions polled each other's sends (G1c in Adya 1999, with only
 * write-read dependencies).
 *
 * Kafka lets the sends of different transactions interleave, so cycles through the order of sends are allowed, as in
 * Jepsen. Values that were sent to a log twice are ignored. It runs in linear time.
 */
export function uncommittedPolls(
  history: History,
  sends: readonly (OnLog & { readonly entry: Entry })[],
  polls: readonly (OnLog & { readonly entries: readonly Entry[] })[],
): Anomaly[] {
  const senders = new Set(sends.map(({ op }) => op.id));
  const pollsOfSenders = polls.filter(({ op }) => senders.has(op.id));
  if (pollsOfSenders.length === 0) return [];
  const sendsOf = Map.groupBy(
    sends.filter(({ op }) => op.outcome !== 'fail'),
    ({ key, entry }) => canonical([key, entry.value]),
  );
  const deliveries = pollsOfSenders.flatMap(({ op, key, entries }) =>
    entries.flatMap(({ value }): Delivery | [] => {
      const candidates = sendsOf.get(canonical([key, value]));
      return candidates?.length === 1 ? { from: candidates[0].op.id, to: op.id, key, value } : [];
    }),
  );
  const own = deliveries.filter(({ from, to }) => from === to);
  return [
    ...own.map(({ to, key, value }) => ({
      kind: 'dirty read',
      key,
      operations: [to],
      ...explained(
        phrase`${subject(history.operation(to))} polled ${printed(value)} from log ${asKey(key)} in the transaction that sent it, before that transaction had committed.`,
      ),
    })),
    ...cyclesOf(history.length, deliveries).map((cycle) => ({
      kind: 'G1c',
      operations: cycle.map(({ from }) => from).toSorted((a, b) => a - b),
      ...explained(
        phrase`Each of these transactions would have to commit before itself: ${joinPhrases(cycle.map(reasonOf), '; ')}.`,
      ),
      cycle,
    })),
  ];
}

/** Returns one cycle from each strongly connected component of the write-read dependency graph. */
function cyclesOf(operations: number, deliveries: readonly Delivery[]): Precedence[][] {
  const edges = emptyEdges(deliveries.length + 1);
  for (const { from, to } of deliveries) addEdge(edges, from, to, WR);
  const graph = graphOf(operations, edges);
  const { of, count, nodes, start } = components(graph);
  const search = createSearch(operations);
  const deliveriesTo = Map.groupBy(deliveries, ({ to }) => to);
  return Array.from({ length: count }, (_, component) => {
    const members = nodes.subarray(start[component], start[component + 1]);
    const budget = { edges: VISITS_PER_EDGE * edges.length };
    const cycle = shortestCycle(graph, of, members, WR, budget, search).cycle?.nodes ?? [];
    return cycle.map((from, i) => {
      const to = cycle[(i + 1) % cycle.length];
      const { key, value } = (deliveriesTo.get(to) ?? []).find((each) => each.from === from) as Delivery;
      return {
        from,
        to,
        kind: 'wr',
        ...because(
          phrase`${asTransaction(to)} polled ${printed(value)} from log ${asKey(key)}, which ${asTransaction(from)} sent`,
        ),
      };
    });
  });
}
