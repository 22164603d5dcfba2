/** Reads from a history when nodes were elected and restarted. Times are in seconds since the run began. */
import { annotationsNamed, type Annotation } from './annotations.ts';
import { recordedFaults } from './recorded-faults.ts';
import type { Election, Restart } from './result.ts';

/** The nodes that are seen to lead within this time, and before any fault, were elected before the load began. */
const FIRST_LEADERS_S = 1;

/**
 * Returns the elections, in the order in which they were seen. A leader that is seen again after a silence has not been
 * elected again, unless its term has changed or another node has led in the meantime.
 */
export function electionsOf(annotations: readonly Annotation[]): Election[] {
  const begin = Math.min(FIRST_LEADERS_S, recordedFaults(annotations)[0]?.from ?? Infinity);
  const known = new Set<string>();
  let latest: string | undefined;
  return annotationsNamed(annotations, 'role').flatMap(({ time, nodes: [node] = [], details }) => {
    const { role, term, since } = details;
    if (role !== 'leader' || node === undefined) return [];
    const isNew = term === undefined ? node !== latest : !known.has(`${node} ${term}`);
    known.add(`${node} ${term}`);
    latest = node;
    if (!isNew || time / 1e9 < begin) return [];
    return {
      node,
      ...(term !== undefined && { term }),
      at: time / 1e9,
      ...(since !== undefined && { since: since / 1e9 }),
    };
  });
}

/**
 * Returns the restarts of nodes, in chronological order. The history of real nodes records every start. That of a
 * simulation shows only the restarts that end a fault or follow a crash.
 */
export function restartsOf(annotations: readonly Annotation[]): Restart[] {
  const ofEach = (nodes: readonly string[] = [], at: number): Restart[] =>
    nodes.map((node) => ({ node, at }));
  const starts = annotationsNamed(annotations, 'start');
  if (starts.length > 0) return starts.flatMap(({ nodes, details }) => ofEach(nodes, details.since / 1e9));
  return [
    ...recordedFaults(annotations).flatMap(({ leaves, nodes, steady }) =>
      leaves === 'dead' && steady ? ofEach(nodes, steady[1]) : [],
    ),
    ...annotationsNamed(annotations, 'restarted').flatMap(({ nodes, time }) => ofEach(nodes, time / 1e9)),
  ].toSorted((a, b) => a.at - b.at);
}
