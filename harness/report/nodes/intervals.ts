import type { RecordedFault } from '../../record/recorded-faults.ts';
import { recordedVersions } from '../../record/recorded-versions.ts';
import { annotationsNamed, restartAfter, type Annotation } from '../../record/annotations.ts';
import { lowerBound } from '../../support/lower-bound.ts';

/** An interval during which a node had a particular role or state. Times are in seconds since the start of the run. */
export interface NodeInterval {
  readonly node: string;
  /**
   * The kind of role or state. `deposed` means that the node still claims to be the leader, although another node leads
   * in a later term. `down` and `paused` are caused by faults, while `died` is a crash that no fault caused.
   */
  readonly kind: 'leader' | 'deposed' | 'role' | 'down' | 'paused' | 'died';
  /** The text to display, such as `leader · term 4`. */
  readonly label: string;
  /** The role and the term that the node reported. */
  readonly role?: string | undefined;
  readonly term?: number | undefined;
  readonly from: number;
  readonly to: number;
}

/** Returns the role and state intervals of all nodes. Intervals that are still open end at `until`. */
export function nodeIntervals(
  annotations: readonly Annotation[],
  faults: readonly RecordedFault[],
  until: number,
): NodeInterval[] {
  const impaired = faults
    .filter(({ tookEffect }) => tookEffect)
    .flatMap((fault): NodeInterval[] => {
      const kind = fault.leaves === 'dead' ? 'down' : fault.leaves === 'paused' ? 'paused' : undefined;
      if (kind === undefined) return [];
      return fault.nodes.map((node) => ({
        node,
        kind,
        label: kind,
        from: fault.from,
        to: fault.to ?? until,
      }));
    });
  // A node that crashes during an upgrade is restarted with its previous version, so it stays down only until its next
  // version change.
  const versions = recordedVersions(annotations);
  const replacedAt = (node: string, time: number): number =>
    versions?.find((one) => one.node === node && one.from >= time / 1e9)?.from ?? until;
  const died = annotationsNamed(annotations, 'crash').flatMap(({ nodes = [], time, details }) =>
    (details?.isRunning ? [] : nodes).map((node): NodeInterval => ({
      node,
      kind: 'died',
      label: 'died',
      from: (details?.since ?? time) / 1e9,
      to: Math.min(replacedAt(node, time), (restartAfter(annotations, [node], time) ?? Infinity) / 1e9),
    })),
  );
  const roles = rolesOf(annotations, until);
  const depositionOf = depositionsBy(roles.filter(({ kind }) => kind === 'leader'));
  return [...roles.flatMap((role) => splitAtDeposition(role, depositionOf)), ...impaired, ...died];
}

/** Returns the first time at which a node other than `node` became the leader in a term after `term`, or infinity. */
type DepositionOf = (node: string, term: number) => number;

function depositionsBy(intervals: readonly NodeInterval[]): DepositionOf {
  const leaders = intervals.toSorted((a, b) => a.from - b.from);
  let latest = 0;
  /** For each leader, the latest term of it and its predecessors. */
  const reached = leaders.map(({ term = 0 }) => (latest = Math.max(latest, term)));
  return (node, term) => {
    for (
      let i = lowerBound(0, leaders.length, (at) => (reached[at] as number) <= term);
      i < leaders.length;
      i++
    ) {
      const other = leaders[i] as NodeInterval;
      if ((other.term ?? 0) > term && other.node !== node) return other.from;
    }
    return Infinity;
  };
}

/** Splits a leader's interval at the point where another node becomes the leader in a later term. */
function splitAtDeposition(interval: NodeInterval, depositionOf: DepositionOf): NodeInterval[] {
  const { term } = interval;
  if (interval.kind !== 'leader' || term === undefined) return [interval];
  const since = depositionOf(interval.node, term);
  if (since >= interval.to) return [interval];
  const label = `still acts as leader of term ${term}`;
  const deposed: NodeInterval = { ...interval, kind: 'deposed', label, from: Math.max(since, interval.from) };
  return since <= interval.from ? [deposed] : [{ ...interval, to: since }, deposed];
}

/** Returns an interval for each role that a node reported. A role lasts until the node reports a different one. */
function rolesOf(annotations: readonly Annotation[], until: number): NodeInterval[] {
  const intervals: NodeInterval[] = [];
  const open = new Map<string, { role: string; label: string; from: number; term?: number }>();
  const close = (node: string, to: number) => {
    const last = open.get(node);
    open.delete(node);
    if (last !== undefined && last.role !== 'other')
      intervals.push({
        node,
        kind: last.role === 'leader' ? 'leader' : 'role',
        label: last.label,
        role: last.role,
        from: last.from,
        to,
        term: last.term,
      });
  };
  for (const { nodes = [], time, details } of annotationsNamed(annotations, 'role')) {
    const { role, term } = details;
    for (const node of nodes) {
      close(node, time / 1e9);
      open.set(node, {
        role,
        label: term !== undefined ? `${role} · term ${term}` : role,
        from: time / 1e9,
        ...(term !== undefined && { term }),
      });
    }
  }
  for (const node of open.keys()) close(node, until);
  return intervals;
}
