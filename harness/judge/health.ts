import type { History } from 'knossos-js';
import { OK } from 'knossos-js/results';
import { majorityOf } from '../quorum.ts';
import { operationsIn, type Sample } from '../record/long/sample.ts';
import { mainPhase } from '../record/main-phase.ts';
import { disturbingFaults, type RecordedFault } from '../record/recorded-faults.ts';
import { hasChanged } from '../record/used-keys.ts';
import { countBelow } from './coverage.ts';
import { annotationsNamed, type Annotation, type AnnotationNamed } from '../record/annotations.ts';

/**
 * Describes how well the cluster as a whole worked, from the clients' point of view. Times are in seconds since the run
 * began.
 */
export interface Health {
  /**
   * The node that acknowledged the most writes while it was isolated from all other nodes. The field is absent if no
   * node was ever isolated, or if the workload's model allows such writes.
   */
  readonly isolated?: { readonly node: string; readonly writes: number };
  /**
   * The worst write outage, that is, a period in which clients tried to write but no write was acknowledged. `healthy`
   * is the number of seconds within that period during which a majority of the nodes was free of faults. It excludes the
   * time for electing a leader that another fault then deposed. The field is absent unless `healthy` exceeds one second.
   */
  readonly silence?: { readonly from: number; readonly to: number; readonly healthy: number };
  /** The longest write outage, whatever the faults were. */
  readonly longestSilence?: { readonly from: number; readonly to: number };
  /**
   * The number of successful operations per second before the first fault, and after the last one. `before` is at most
   * the requested rate.
   */
  readonly throughput?: { readonly before: number; readonly after: number };
  /**
   * The node whose memory or disk usage (see `of`) grew the most during the second half of the load. Only nodes that
   * grew at every measurement are considered. The field is absent if the growth was less than 250 MB.
   */
  readonly growth?: {
    readonly node: string;
    readonly of: 'memory' | 'disk';
    readonly bytes: number;
    readonly seconds: number;
    readonly operations: number;
  };
}

export interface HealthOptions {
  readonly nodes: readonly string[];
  /** The names of the operations that have no side effects. */
  readonly reads: readonly string[];
  /** Whether the workload's model forbids a node from acknowledging writes on its own. */
  readonly needsMajority: boolean;
  /** How long the system may take to replace a leader. */
  readonly electionSeconds: number;
  /**
   * How long the clients keep invoking operations. After that, the main phase only waits for the operations in
   * progress.
   */
  readonly loadSeconds?: number | undefined;
  /** The number of operations per second that the clients were asked to invoke. */
  readonly perSecond?: number | undefined;
}

export function healthOf(
  history: History,
  annotations: readonly Annotation[],
  faults: readonly RecordedFault[],
  options: HealthOptions,
): Health {
  const { nodes, reads, needsMajority } = options;
  const isRead = history.names.map((name) => reads.includes(name));
  const isWrite = (id: number): boolean => !isRead[history.f[id] as number];
  const losses = lossesOf(annotations, faults, nodes);
  const writes = needsMajority ? isolatedWrites(history, annotations, faults, nodes, reads) : [];
  const isolated = mostIsolatedWrites(writes.map(([node, rows]) => [node, rows.length]));
  const silence = silenceOf(history, annotations, losses, options, isWrite);
  const throughput = throughputOf(history, annotations, losses, options);
  const growth = growthOf(history, annotations, nodes);
  return {
    isolated,
    silence,
    longestSilence: losses.length === 0 ? silence : silenceOf(history, annotations, [], options, isWrite),
    throughput,
    growth,
  };
}

/** Returns the node with the most writes, given the number for each node. */
export function mostIsolatedWrites(
  counts: Iterable<readonly [node: string, writes: number]>,
): Health['isolated'] {
  const [most] = [...counts].toSorted((a, b) => b[1] - a[1]);
  return most && { node: most[0], writes: most[1] };
}

/** For each node, the writes that it acknowledged while it was isolated. The list is empty if no node was isolated. */
export type IsolatedWrites = readonly (readonly [node: string, operations: readonly number[]])[];

export function isolatedWrites(
  history: History,
  annotations: readonly Annotation[],
  faults: readonly RecordedFault[],
  nodes: readonly string[],
  reads: readonly string[],
): IsolatedWrites {
  const isRead = history.names.map((name) => reads.includes(name));
  const isWrite = (id: number): boolean => !isRead[history.f[id] as number];
  const isolations = history.nodes.map((node) =>
    isolationsOf(node, nodes, faults).toSorted(([a], [b]) => a - b),
  );
  // Find out when each node's clients started using other nodes. From then on, a client's results say nothing about the
  // node that it was assigned to.
  const usedOthersSince = annotationsNamed(annotations, 'phase').at(-1)?.details?.usedOthersSince;
  if (usedOthersSince === undefined || isolations.every(({ length }) => length === 0)) return [];
  const until = history.nodes.map((node) => usedOthersSince[node] ?? Infinity);
  const writes = isolations.map((): number[] => []);
  /** For each node, the number of its isolations that have begun, and the latest time at which one of them ends. */
  const begun = isolations.map(() => ({ count: 0, until: -Infinity }));
  for (let id = 0; id < history.length; id++) {
    const node = history.node[id] as number;
    const [from, to] = [history.callTime[id] as number, history.returnTime[id] as number];
    if (history.outcome[id] !== OK || node < 0 || to >= (until[node] as number) || !isWrite(id)) continue;
    const [own, state] = [isolations[node] ?? [], begun[node] as (typeof begun)[number]];
    for (let next = own[state.count]; next && next[0] < from; next = own[++state.count])
      state.until = Math.max(state.until, next[1]);
    if (to < state.until && hasChanged(history.operation(id))) writes[node]?.push(id);
  }
  return history.nodes.map((node, i) => [node, writes[i] ?? []]);
}

/**
 * Returns the intervals, in nanoseconds, during which a node was definitely isolated. That means that a fault had cut
 * all of its links to other nodes in at least one direction.
 */
function isolationsOf(
  node: string,
  nodes: readonly string[],
  faults: readonly RecordedFault[],
): (readonly [from: number, to: number])[] {
  const others = nodes.filter((other) => other !== node);
  return faults.flatMap(({ cuts = [], steady }) => {
    const isCutOff =
      others.every((other) => cuts.includes(`${node} ${other}`)) ||
      others.every((other) => cuts.includes(`${other} ${node}`));
    return steady && others.length > 0 && isCutOff ? [[steady[0] * 1e9, steady[1] * 1e9] as const] : [];
  });
}

/**
 * A period during which some nodes were, or may have been, affected by a fault, a crash or a delay. Times are in
 * nanoseconds.
 */
interface Loss {
  readonly nodes: readonly string[];
  readonly from: number;
  readonly to: number;
}

function lossesOf(
  annotations: readonly Annotation[],
  faults: readonly RecordedFault[],
  nodes: readonly string[],
): Loss[] {
  const injected = disturbingFaults(faults).map(({ isScenario, nodes: hit, from, to = Infinity }): Loss => ({
    // A scenario affects several nodes in turn, so assume that it affects all of them.
    nodes: isScenario ? nodes : hit,
    from: from * 1e9,
    to: to * 1e9,
  }));
  const crashes = annotationsNamed(annotations, 'crash').map(({ nodes: dead = [], time }): Loss => ({
    nodes: dead,
    from: time,
    to: Infinity,
  }));
  const delays = annotationsNamed(annotations, 'delay').map(({ nodes: slow = [], time, details }): Loss => ({
    nodes: slow,
    from: time,
    to: details.until,
  }));
  // A node that a fault has stopped may stay down for longer than the fault.
  const starts = annotationsNamed(annotations, 'start');
  const stops = annotationsNamed(annotations, 'stop').map(({ nodes: dead = [], time }): Loss => ({
    nodes: dead,
    from: time,
    to: starts.find((start) => start.time > time && start.nodes?.[0] === dead[0])?.time ?? time,
  }));
  return [...injected, ...crashes, ...stops, ...delays];
}

/**
 * Periods without an acknowledged write are ignored if they are shorter than this, because such short periods are very
 * common and never exceed a limit.
 */
const MIN_SILENCE_NS = 1e9;

function silenceOf(
  history: History,
  annotations: readonly Annotation[],
  losses: readonly Loss[],
  { nodes, electionSeconds }: HealthOptions,
  isWrite: (id: number) => boolean,
): Health['silence'] {
  const main = mainPhase(annotations);
  if (main === undefined) return undefined;
  const { callTime, returnTime, outcome } = history;
  const end = Math.min(main.to, annotations.at(-1)?.time ?? 0);
  // Fill a typed array directly. `filter` would first collect the times as objects, which take three times as much
  // memory.
  const room = new Float64Array(history.length);
  let count = 0;
  for (let id = 0; id < history.length; id++) {
    const time = returnTime[id] as number;
    if (outcome[id] === OK && time > main.from && time < end && isWrite(id)) room[count++] = time;
  }
  const answers = room.subarray(0, count).sort();
  /** The losses during the outage that is being examined. A long run has too many to search them all every time. */
  let current = losses;
  const isAffected = (node: string | undefined, time: number): boolean =>
    current.some((loss) => loss.from <= time && time < loss.to && loss.nodes.includes(node as string));
  /**
   * Returns for how long, between `from` and `to`, a majority of the nodes was free of faults. All times are in
   * nanoseconds.
   */
  const healthyBetween = (from: number, to: number): number => {
    const times = [...new Set(current.flatMap((loss) => [loss.from, loss.to]))].toSorted((a, b) => a - b);
    const limits = [from, ...times.filter((time) => time > from && time < to), to];
    return limits.slice(1).reduce((sum, until, i) => {
      const since = limits[i] as number;
      const healthy = nodes.filter((node) => !isAffected(node, since));
      return sum + (healthy.length >= majorityOf(nodes.length) ? until - since : 0);
    }, 0);
  };
  const roles = annotationsNamed(annotations, 'role');
  let longest = { from: 0, to: 0, healthy: MIN_SILENCE_NS };
  for (let i = 0; i <= answers.length; i++) {
    const [from, to] = [answers[i - 1] ?? main.from, answers[i] ?? end];
    if (to - from <= longest.healthy) continue;
    current = losses.filter((loss) => loss.from <= to && from <= loss.to);
    let [first, last] = [to, from];
    for (let id = countBelow(callTime, from); (callTime[id] as number) < to; id++) {
      const called = callTime[id] as number;
      if (!isWrite(id) || isAffected(history.nodes[history.node[id] as number], called)) continue;
      first = Math.min(first, called);
      last = Math.max(last, Math.min(to, returnTime[id] as number));
    }
    // The elections can only shorten the outage, and it takes long to find them.
    if (first >= last || healthyBetween(first, last) <= longest.healthy) continue;
    const hits = depositions(
      roles,
      current.filter((loss) => from <= loss.from),
      to,
    );
    current = [...current, ...interruptedElections(hits, nodes, electionSeconds)];
    const healthy = healthyBetween(first, last);
    if (healthy > longest.healthy) longest = { from: first, to: last, healthy };
  }
  if (longest.to === 0) return undefined;
  return { from: longest.from / 1e9, to: longest.to / 1e9, healthy: longest.healthy / 1e9 };
}

/**
 * Returns the times at which faults deposed a leader, in nanoseconds. A leader counts as deposed if it reported another
 * role after the fault and before `to`, or if another node became the leader. Only the first fault on each leader counts.
 */
function depositions(
  roles: readonly AnnotationNamed<'role'>[],
  losses: readonly Loss[],
  to: number,
): number[] {
  const hits = new Map<AnnotationNamed<'role'>, number>();
  for (const { nodes, from } of losses)
    for (const node of nodes) {
      const isOwn = (one: AnnotationNamed<'role'>): boolean => one.nodes?.[0] === node;
      const isLeader = (one: AnnotationNamed<'role'>): boolean => one.details.role === 'leader';
      const role = roles.findLast((one) => one.time < from && isOwn(one));
      const endsRole = (one: AnnotationNamed<'role'>): boolean =>
        isOwn(one) ? !isLeader(one) : isLeader(one);
      const hasEnded = roles.some((one) => from <= one.time && one.time <= to && endsRole(one));
      if (role && isLeader(role) && hasEnded) hits.set(role, Math.min(from, hits.get(role) ?? Infinity));
    }
  return [...hits.values()];
}

/**
 * Returns the periods in which a cluster elected a leader that another fault then deposed, before any write had succeeded.
 * They do not count toward a write outage, because its limit allows for only one election.
 *
 * @param hits the result of {@link depositions} for one outage
 */
function interruptedElections(hits: readonly number[], nodes: readonly string[], seconds: number): Loss[] {
  const times = hits.toSorted((a, b) => a - b);
  return times.slice(1).map((next, i) => {
    const from = times[i] as number;
    return { nodes, from, to: Math.min(next, from + seconds * 1e9) };
  });
}

/** The minimum number of operations for comparing throughput. With fewer, the result would be dominated by chance. */
const MIN_OPERATIONS = 20;
/** The minimum length of both periods that are compared. */
const MIN_PERIOD_NS = 1e9;

function throughputOf(
  { outcome, returnTime, weights }: Sample,
  annotations: readonly Annotation[],
  losses: readonly Loss[],
  { electionSeconds, loadSeconds = Infinity, perSecond = Infinity }: HealthOptions,
): Health['throughput'] {
  const main = mainPhase(annotations);
  if (main === undefined || losses.length === 0) return undefined;
  const first = losses.reduce((least, { from }) => Math.min(least, from), Infinity);
  const last = losses.reduce((most, { to }) => Math.max(most, to), -Infinity) + electionSeconds * 1e9;
  const end = Math.min(main.to, main.from + loadSeconds * 1e9, annotations.at(-1)?.time ?? 0);
  const countBetween = (from: number, to: number): number =>
    returnTime.reduce(
      (sum, time, id) => sum + (outcome[id] === OK && time >= from && time < to ? (weights?.[id] ?? 1) : 0),
      0,
    );
  // Labrys adds reads of its own while the cluster elects its first leader, so the start can exceed the requested rate.
  const before = Math.min(perSecond / 1e9, countBetween(main.from, first) / (first - main.from));
  const shorter = Math.min(first - main.from, end - last);
  if (!(shorter >= MIN_PERIOD_NS && before * shorter >= MIN_OPERATIONS)) return undefined;
  return { before: before * 1e9, after: (countBetween(last, end) / (end - last)) * 1e9 };
}

/** Growth of less than this is ignored, because caches, uncollected garbage and preallocated files can explain it. */
const MIN_GROWTH_BYTES = 250e6;
const MIN_MEASUREMENTS = 4;

function growthOf(
  history: Sample,
  annotations: readonly Annotation[],
  nodes: readonly string[],
): Health['growth'] {
  const main = mainPhase(annotations);
  if (main === undefined) return undefined;
  const to = Math.min(main.to, annotations.at(-1)?.time ?? 0);
  const from = (main.from + to) / 2;
  const measured = annotationsNamed(annotations, 'size').filter(({ time }) => time < to);
  const grown = nodes.flatMap((node) => {
    const own = measured.filter((annotation) => annotation.nodes?.[0] === node);
    return (['memory', 'disk'] as const).map((of) => {
      const sizeOf = ({ details }: AnnotationNamed<'size'>): number => details[of];
      const sizes = own.filter(({ time }) => time >= from).map(sizeOf);
      // Count only growth beyond the node's earlier peak, because a restarted node naturally grows back to its previous
      // size.
      const earlier = own
        .filter(({ time }) => time < from)
        .reduce((most, annotation) => Math.max(most, sizeOf(annotation)), 0);
      const grows = sizes.every((size, i) => i === 0 || size > (sizes[i - 1] as number));
      const bytes = (sizes.at(-1) ?? 0) - Math.max(sizes[0] ?? 0, earlier);
      return { node, of, bytes: grows && sizes.length >= MIN_MEASUREMENTS ? bytes : 0 };
    });
  });
  const most = grown.toSorted((a, b) => b.bytes - a.bytes)[0];
  if (most === undefined || !(most.bytes >= MIN_GROWTH_BYTES)) return undefined;
  const calledBefore = (time: number): number => operationsIn(history, countBelow(history.callTime, time));
  const operations = calledBefore(to) - calledBefore(from);
  return { ...most, seconds: (to - from) / 1e9, operations };
}
