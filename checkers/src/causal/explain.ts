import type { Anomaly } from '../checker.ts';
import { describe, keyName, nameOf, valueName } from '../transactions/anomaly-phrases.ts';
import { transactionOf } from '../transactions/columns.ts';
import { lastWriteTo } from '../transactions/registers/register-reads.ts';
import { successor, type CausalBase } from './base.ts';
import { type CausalStep, type OrderConstraints, findEdge } from './commit-order.ts';
import type { WeakViolation } from './weak.ts';

/** The number of steps of a cycle that a summary names. */
const SUMMARY_STEPS = 4;

/** Describes a cycle, with the causal path behind every edge that a read demands. */
export function describeCycle(
  base: CausalBase,
  kind: string,
  steps: readonly CausalStep[],
  session?: number,
  constraints?: OrderConstraints,
): Anomaly {
  const members: number[] = [];
  const justified = new Set<number>();
  const reasons = steps.flatMap((step) => {
    members.push(step.from);
    if (step.micro === undefined) return [describeEdge(base, step.from, step.to)];
    const reader = transactionOf(base.txns, step.micro);
    const edge = constraints ? findEdge(constraints.edges, 0, step.from, step.to) : -1;
    const path = causalPath(base, step.from, reader, constraints, edge) ?? [step.from, reader];
    for (const each of path) members.push(each);
    justified.add(edge);
    return [
      `${describeSkippedWrite(base, step.micro, reader, step.from, step.to)} (${describePath(base, path)})`,
      ...(constraints ? explainConstraints(base, path, constraints, justified, members) : []),
    ];
  });
  const cycle = [...steps.map((step) => step.from), steps[0].from]
    .map((t) => nameOf(base.txns, t))
    .join(' < ');
  const summary = steps
    .slice(0, SUMMARY_STEPS)
    .map(({ micro, from, to }) =>
      micro === undefined
        ? describeEdge(base, from, to)
        : describeSkippedWrite(base, micro, transactionOf(base.txns, micro), from, to),
    );
  if (steps.length > SUMMARY_STEPS) summary.push(`and so on, over ${steps.length} steps`);
  const forClient = session === undefined ? '' : ` for client ${base.txns.processes[session]}`;
  return anomaly(
    base,
    kind,
    members,
    `${reasons.join('; ')}. So${forClient} ${cycle}: each must come before itself.`,
    `${summary.join('; ')}: no single order explains this${session === undefined ? '' : ` for client ${base.txns.processes[session]}`}.`,
  );
}

/** Describes a read of the initial value that skipped a write in its causal past. */
export function describeStale(
  base: CausalBase,
  kind: string,
  stale: { readonly micro: number; readonly skipped: number },
  constraints?: OrderConstraints,
): Anomaly {
  const reader = transactionOf(base.txns, stale.micro);
  const path = causalPath(base, stale.skipped, reader, constraints) ?? [stale.skipped, reader];
  const members = [...path];
  const why = constraints ? explainConstraints(base, path, constraints, new Set(), members) : [];
  const key = keyName(base.txns, base.txns.key[stale.micro]);
  const found = anomaly(
    base,
    kind,
    members,
    `${nameOf(base.txns, reader)} read the initial value of ${key}, although ${nameOf(base.txns, stale.skipped)}, which wrote to it, happened before (${[describePath(base, path), ...why].join('; ')}).`,
    `${describeSkippedWrite(base, stale.micro, reader, stale.skipped, -1)}${describeEvidence(base, path)}.`,
  );
  return { ...found, impossible: base.txns.operation[reader] };
}

/**
 * Explains the edges of a path that are constraints from reads, and recursively those of the paths behind
 * them. Each edge is explained once, and the transactions involved are added to `members`. An explanation
 * uses only constraints found earlier.
 */
function explainConstraints(
  base: CausalBase,
  initialPath: readonly number[],
  constraints: OrderConstraints,
  justified: Set<number>,
  members: number[],
): string[] {
  const reasons: string[] = [];
  const paths = [initialPath];
  for (let path = paths.pop(); path; path = paths.pop())
    for (let i = 0; i + 1 < path.length; i++) {
      const [from, to] = [path[i], path[i + 1]];
      const edge = isCausal(base, from, to) ? -1 : findEdge(constraints.edges, 0, from, to);
      if (edge < 0 || justified.has(edge)) continue;
      justified.add(edge);
      const micro = constraints.micro[edge];
      const reader = transactionOf(base.txns, micro);
      const reason = causalPath(base, from, reader, constraints, edge) ?? [from, reader];
      for (const each of [...reason, to]) members.push(each);
      reasons.push(`${describeSkippedWrite(base, micro, reader, from, to)} (${describePath(base, reason)})`);
      paths.push(reason);
    }
  return reasons;
}

/** Whether `to` directly follows `from` in its session or reads from it. */
function isCausal(base: CausalBase, from: number, to: number): boolean {
  return (
    successor(base, from) === to ||
    base.readers.subarray(base.readersStart[from], base.readersStart[from + 1]).includes(to)
  );
}

/** Describes a transaction whose reads no order of its causal past explains. */
export function describeWeak(base: CausalBase, violation: WeakViolation): Anomaly {
  const { reader, reads } = violation;
  const members: number[] = [];
  const reasons = reads.map((read, i) => {
    const next = reads[(i + 1) % reads.length];
    const path = causalPath(base, read.skipped, reader) ?? [read.skipped, reader];
    for (const each of path) members.push(each);
    const first =
      read.source < 0 || read.source === read.skipped
        ? undefined
        : causalPath(base, read.source, read.skipped);
    for (const each of first ?? []) members.push(each);
    if (next.source >= 0) members.push(next.source);
    const newer = first ? ` (${describePath(base, first)})` : '';
    return `${describeSkippedWrite(base, next.micro, reader, read.skipped, next.source)} (${describePath(base, path)})${first ? `, which came after ${nameOf(base.txns, read.source)}${newer}` : ''}`;
  });
  const kind =
    reads.length === 1 ? ((reads[0]?.source ?? 0) < 0 ? 'WriteCOInitRead' : 'WriteCORead') : 'fractured past';
  return anomaly(
    base,
    kind,
    [...members, reader],
    `${reasons.join('; ')}. No order of its causal past explains what ${nameOf(base.txns, reader)} read.`,
    `${reads
      .map(({ skipped }, i) => {
        const next = reads[(i + 1) % reads.length];
        return describeSkippedWrite(base, next.micro, reader, skipped, next.source);
      })
      .join('; ')}: no order of its causal past explains this.`,
  );
}

function anomaly(
  base: CausalBase,
  kind: string,
  members: readonly number[],
  why: string,
  summary: string,
): Anomaly {
  const transactions = [...new Set(members)];
  const shown = transactions.map((t) => describe(base.txns, t)).join('; ');
  return {
    kind,
    operations: transactions.map((t) => base.txns.operation[t]),
    explanation: `${shown}. ${why}`,
    summary,
  };
}

/**
 * The last read on a path that observed another session's write: how the reader learned of the path's first
 * transaction.
 */
function describeEvidence(base: CausalBase, path: readonly number[]): string {
  const { txns, source } = base;
  for (let i = path.length - 1; i > 0; i--) {
    const [reader, writer] = [path[i], path[i - 1]];
    for (let m = txns.start[reader]; m < txns.start[reader + 1]; m++)
      if (source[m] === writer && txns.process[reader] !== txns.process[writer])
        return `: ${describeEdge(base, writer, reader)}`;
  }
  return '';
}

function describeSkippedWrite(
  base: CausalBase,
  micro: number,
  reader: number,
  skipped: number,
  from: number,
): string {
  const { txns } = base;
  const key = keyName(txns, txns.key[micro]);
  const written = lastWriteTo(txns, skipped, txns.key[micro]);
  const value = written < 0 ? '?' : valueName(txns, txns.value[written]);
  const read = valueName(txns, txns.value[micro]);
  const result =
    from < 0 ? `the initial value of ${key}` : `${read} from ${key}, which ${nameOf(txns, from)} wrote`;
  return `${nameOf(txns, reader)} read ${result}, although it knew of ${nameOf(txns, skipped)}, which wrote ${value} to it`;
}

function describeEdge(base: CausalBase, from: number, to: number): string {
  const { txns } = base;
  for (let m = txns.start[to]; m < txns.start[to + 1]; m++)
    if (base.source[m] === from)
      return `${nameOf(txns, to)} read ${valueName(txns, txns.value[m])} from ${keyName(txns, txns.key[m])}, which ${nameOf(txns, from)} wrote`;
  return txns.process[from] === txns.process[to]
    ? `${nameOf(txns, from)} came before ${nameOf(txns, to)}, both of client ${txns.processes[txns.process[from]]}`
    : `${nameOf(txns, from)} had to come before ${nameOf(txns, to)}`;
}

function describePath(base: CausalBase, path: readonly number[]): string {
  return path
    .slice(1)
    .map((to, i) => describeEdge(base, path[i], to))
    .join(', ');
}

/**
 * A shortest path between two transactions along session order, reads-from and the first `edges` constraints.
 */
function causalPath(
  base: CausalBase,
  from: number,
  to: number,
  constraints?: OrderConstraints,
  edges: number = constraints?.edges.length ?? 0,
): number[] | undefined {
  const by = new Map<number, number>([[from, from]]);
  const queue = [from];
  const extra = new Map<number, number[]>();
  for (let e = 0; e < edges; e++) {
    const at = constraints?.edges.from[e] as number;
    extra.set(at, [...(extra.get(at) ?? []), constraints?.edges.to[e] as number]);
  }
  for (let head = 0; head < queue.length; head++) {
    const t = queue[head];
    if (t === to) break;
    const after = successor(base, t);
    const next = [
      ...(after >= 0 ? [after] : []),
      ...base.readers.subarray(base.readersStart[t], base.readersStart[t + 1]),
      ...(extra.get(t) ?? []),
    ];
    for (const w of next) {
      if (by.has(w)) continue;
      by.set(w, t);
      queue.push(w);
    }
  }
  if (!by.has(to)) return undefined;
  const path = [to];
  while (path[0] !== from) path.unshift(by.get(path[0]) as number);
  return path;
}
