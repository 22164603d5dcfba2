import { annotationsNamed, type Annotation } from '../../record/annotations.ts';
import { restartsOf } from '../../record/node-changes.ts';
import { recordedFaults } from '../../record/recorded-faults.ts';
import type { StatusRecord } from '../../record/status-log.ts';
import type { StateEvent } from '../../system.ts';
import { nodeIntervals } from './intervals.ts';
import { roundsOf } from './message-trace.ts';

/**
 * The value of one property of a node, such as its role, with the interval during which the node had that value. Times
 * are in nanoseconds since the start of the run.
 */
export interface StateInterval {
  readonly node: string;
  readonly kind: Exclude<StateEvent[0], 'start'>;
  readonly key: string;
  readonly text: string;
  readonly from: number;
  to: number;
  /** True if the value was first seen by a poll, so the node may have had it for some time before. */
  readonly isPolled?: boolean | undefined;
}

/**
 * Returns the states that the nodes reported in `messages.jsonl`, in chronological order for each node. A state ends
 * when the node reports a new one of the same kind and key. Otherwise it ends with the last response from the node's
 * process, because nothing is known about the node after that.
 */
export function traceStates(lines: readonly object[]): readonly StateInterval[] {
  const states: StateInterval[] = [];
  const nodes = new Map<string, { readonly current: Map<string, StateInterval>; until: number }>();
  const endAll = (node: string): void => {
    const { current, until = 0 } = nodes.get(node) ?? {};
    for (const state of current?.values() ?? []) state.to = Math.max(state.from, until);
    current?.clear();
  };
  for (const { node, at, events, toRunTime } of roundsOf(lines)) {
    const known = nodes.get(node) ?? { current: new Map<string, StateInterval>(), until: 0 };
    nodes.set(node, known);
    for (const [kind, key, text, nodeTime] of (events as readonly unknown[]).filter(isStateEvent)) {
      if (kind === 'start') {
        endAll(node);
        continue;
      }
      const id = `${kind} ${key}`;
      const before = known.current.get(id);
      if (before?.text === text) continue;
      const from = Math.max(toRunTime(nodeTime), before?.from ?? 0);
      if (before) before.to = from;
      known.current.delete(id);
      if (text === null) continue;
      const state = { node, kind, key, text, from, to: from };
      known.current.set(id, state);
      states.push(state);
    }
    known.until = toRunTime(at);
  }
  for (const node of nodes.keys()) endAll(node);
  return states;
}

/** The role of a node about which nothing is known except that it does not lead. */
export const NOT_LEADER = 'not the leader';
/** The maximum number of log positions that are shown for a node. */
const MOST_POSITIONS = 6;

/**
 * Returns the states in `status.jsonl`, in chronological order. A state ends when the node reports another one, goes
 * down or is restarted. A node also ceases to lead when its term changes, or when a poll of the leaders finds that it
 * no longer does.
 */
export function statusStates(
  records: readonly StatusRecord[],
  annotations: readonly Annotation[],
): StateInterval[] {
  if (records.length === 0) return [];
  const end = Math.max(records.at(-1)?.time ?? 0, annotations.at(-1)?.time ?? 0);
  const halts = nodeIntervals(annotations, recordedFaults(annotations), Infinity).filter(({ role }) => !role);
  const events: (StatusRecord & { readonly change?: 'exit' | 'deposition' })[] = [
    ...records,
    ...[
      ...halts.flatMap(({ node, kind, from }) => (kind === 'paused' ? [] : { node, at: from })),
      ...restartsOf(annotations),
    ].map(({ node, at }) => ({ node, time: at * 1e9, change: 'exit' as const })),
    ...annotationsNamed(annotations, 'role').flatMap(({ nodes: [node = ''] = [], time, details }) => {
      // A poll also misses a leader that cannot respond.
      const isSilent = halts.some(
        (one) => one.node === node && one.from <= time / 1e9 && time / 1e9 <= one.to,
      );
      if (details.role === 'leader')
        return { node, time, role: 'leader', term: details.term, isPolled: true };
      return isSilent ? [] : { node, time, change: 'deposition' as const };
    }),
  ];
  const states: StateInterval[] = [];
  for (const [node, ofNode] of Map.groupBy(events, (one) => one.node)) {
    const current = new Map<StateInterval['kind'], StateInterval>();
    const positions = new Map<string, number | string>();
    for (const { time, change, role, term, log, isPolled } of ofNode.toSorted((a, b) => a.time - b.time)) {
      const set = (kind: StateInterval['kind'], text: string | undefined): void => {
        const before = current.get(kind);
        if (before?.text === text) return;
        if (before) before.to = time;
        current.delete(kind);
        if (text === undefined) return;
        const state = { node, kind, key: '', text, from: time, to: end, isPolled };
        current.set(kind, state);
        states.push(state);
      };
      if (change === 'exit') {
        for (const kind of current.keys()) set(kind, undefined);
        positions.clear();
      }
      const isNewTerm =
        term !== undefined && current.has('term') && current.get('term')?.text !== String(term);
      if (current.get('role')?.text === 'leader' && (isNewTerm || change === 'deposition'))
        set('role', role === undefined ? NOT_LEADER : undefined);
      if (role !== undefined) set('role', role);
      if (term !== undefined) set('term', String(term));
      for (const [name, position] of Object.entries(log ?? {}))
        if (positions.has(name) || positions.size < MOST_POSITIONS) positions.set(name, position);
      if (log && positions.size > 0) set('log', [...positions].map((pair) => pair.join(' ')).join(', '));
    }
  }
  return states.toSorted((a, b) => a.from - b.from);
}

function isStateEvent(event: unknown): event is StateEvent {
  if (!Array.isArray(event)) return false;
  const [kind, key, text, at] = event as unknown[];
  return (
    ['start', 'role', 'term', 'log', 'value'].includes(kind as string) &&
    typeof key === 'string' &&
    (text === null || typeof text === 'string') &&
    Number.isFinite(at)
  );
}
