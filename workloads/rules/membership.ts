import type {
  Anomaly,
  CheckContext,
  Checker,
  Extent,
  Verdict,
  History,
  Operation,
  Operations,
} from 'knossos-js';
import {
  atTime,
  defineChecker,
  duration,
  Examples,
  extent,
  firstWhere,
  forms,
  histogram,
  quantiles,
  verdictFrom,
} from 'knossos-js/authoring';

export interface MembershipOptions {
  /**
   * How soon all nodes must detect that a member has stopped communicating or has returned, in ms. The default is 5000.
   */
  readonly withinMs?: number;
}

/**
 * Returns a checker for group membership with a failure detector (Chandra & Toueg 1996; Das, Gupta & Motivala 2002).
 * `silence ms` makes the receiving node stop communicating with all other nodes for that long, as if it had died.
 * `members` returns a node's view of the group. `settled` is the same query, but it is sent after all faults are
 * healed, when the view must be correct:
 *
 * ```
 *   n3   silence 6000 |─|═══════════ silent ═══════════|              W = withinMs
 *   n1        ◂── W ──▸        |─ settled: n1 n2 ─|                   correct: n3's failure is detected
 *   n2                         |─ settled: n1 n2 n3 ─|                undetected failure
 *   n1                                              ◂── W ──▸  |─ settled: n1 n2 ─|      missing member: n3 has returned
 * ```
 *
 * A silence begins at an unknown moment between its call and its return. If its outcome is unknown, it may begin at any
 * time after its call. A view is a violation only if it is wrong for every such moment. Unknown members are reported
 * only if the context lists all `nodes`, because the clients may not have contacted every node.
 *
 * Detection times and false suspicions are measured over all reads, and do not affect the verdict. The check takes time
 * proportional to reads × nodes × log(silences).
 */
export function membership<Ops extends Operations = Operations>({
  withinMs = 5000,
}: MembershipOptions = {}): Checker<Ops> {
  if (!(withinMs >= 0))
    throw new RangeError(`withinMs must be a non-negative number of milliseconds, not ${withinMs}`);
  return defineChecker({
    name: 'membership',
    operations: {
      members: { output: forms.listOf(forms.NAME) },
      silence: forms.WITHOUT_RESULT,
      settled: { output: forms.listOf(forms.NAME) },
    },
    excusable: 'all',
    bytesPerOperation: 400,
    check: (history, context) => check(history, withinMs * 1e6, context),
  });
}

/**
 * A period in which a node does not communicate with any other node. The period begins at some point between `call` and
 * `return`. All times are in ns.
 */
interface Silence {
  readonly id: number;
  readonly call: number;
  readonly return: number;
  readonly duration: number;
}

/**
 * The periods in which one node did not communicate, in the order in which they were requested. `endsBy[i]` is the time
 * by which period `i` and all earlier periods have certainly ended.
 */
interface Silences {
  readonly silences: Silence[];
  readonly endsBy: number[];
}

interface Read {
  readonly operation: Operation;
  readonly node: string;
  readonly members: ReadonlySet<string>;
  readonly from: number;
  readonly to: number;
}

function check(history: History, withinNs: number, context: CheckContext): Verdict {
  const check = new MembershipCheck(history, withinNs, context.nodes);
  check.run();
  return verdictFrom('membership', {
    anomalies: check.anomalies,
    reason: check.judgements > 0 ? undefined : NO_SETTLED_READS,
    extents: check.extents,

    ...detectionStatistics(check, withinNs),
  });
}

const NO_SETTLED_READS = 'no node was queried after all faults were healed; query every node with `settled`';

/** Checks all `settled` reads, and collects the data for statistics. */
class MembershipCheck {
  readonly silences: ReadonlyMap<string, Silences>;
  readonly reads: Read[] = [];
  readonly anomalies: Anomaly[] = [];
  /** The number of (observer, member) pairs that were checked. */
  judgements = 0;

  readonly #history: History;
  readonly #within: number;
  /** The names of all nodes in the cluster, if they are known. */
  readonly #cluster: readonly string[] | undefined;
  readonly #kinds: Record<string, number> = {};
  readonly #examples: Examples;

  constructor(history: History, withinNs: number, cluster: readonly string[] | undefined) {
    this.#history = history;
    this.#examples = new Examples(history.length);
    this.#within = withinNs;
    this.#cluster = cluster;
    this.silences = new Map(
      [...history.nodes, ...(cluster ?? [])].map((node) => [node, { silences: [], endsBy: [] }]),
    );
  }

  get extents(): Extent[] {
    const of = (kind: string, effect: string) =>
      extent(this.#kinds[kind] ?? 0, this.judgements, 'reports on a member', effect);
    return [
      ...of('undetected failure', 'listed a failed node'),
      ...of('missing member', 'omitted a live node'),
      ...of('unknown member', 'listed an unknown node'),
    ];
  }

  run(): void {
    this.#collect();
    for (const read of this.reads) if (read.operation.f === 'settled') this.#checkSettled(read);
  }

  silencesOf(node: string): Silences {
    return this.silences.get(node) ?? { silences: [], endsBy: [] };
  }

  #collect(): void {
    const history = this.#history;
    for (const operation of history) {
      const { id, f, outcome, input, output } = operation;
      const [from, to] = [history.callTime[id], history.returnTime[id]];
      const node = history.nodes[history.node[id]];
      if (node === undefined || outcome === 'fail') continue;
      if (f === 'silence') {
        const end = outcome === 'ok' ? to : Infinity;
        this.silencesOf(node).silences.push({ id, call: from, return: end, duration: Number(input) * 1e6 });
      } else if ((f === 'members' || f === 'settled') && outcome === 'ok' && Array.isArray(output))
        this.reads.push({ operation, node, members: new Set(output.map(String)), from, to });
    }
    // Sort each node's `silence` operations by call time, because the clock may have moved backward during the run.
    for (const { silences: all, endsBy } of this.silences.values()) {
      all.sort((a, b) => a.call - b.call);
      for (const silence of all)
        endsBy.push(Math.max(endsBy.at(-1) ?? -Infinity, silence.return + silence.duration));
    }
  }

  #checkSettled(read: Read): void {
    // Skip the read if its node may have been cut off by a `silence` operation, because the node cannot observe the
    // others during that time.
    if (mayBeSilent(this.silencesOf(read.node), read, this.#within)) return;
    for (const [node, nodeSilences] of this.silences) {
      const certain = read.members.has(node)
        ? nodeSilences.silences.find((silence) => isCertainlySilent(silence, read, this.#within))
        : undefined;
      const missed = !read.members.has(node) && !mayBeSilent(nodeSilences, read, this.#within);
      this.judgements++;
      if (certain) this.#report('undetected failure', read, () => undetectedFailure(read, node, certain));
      else if (missed)
        this.#report('missing member', read, () =>
          missingMember(read, node, nodeSilences.silences, this.#within),
        );
    }
    if (!this.#cluster) return;
    for (const member of read.members)
      if (!this.silences.has(member)) this.#report('unknown member', read, () => unknownMember(read, member));
  }

  #report(kind: string, { operation }: Read, explain: () => Anomaly): void {
    this.#kinds[kind] = (this.#kinds[kind] ?? 0) + 1;
    if (this.#examples.admits(kind, [operation.id])) this.anomalies.push(explain());
  }
}

/**
 * Returns whether the read should certainly have shown that a node had stopped communicating. That is the case if the
 * node stopped at least `withinNs` before the read began, and had not resumed when the read ended.
 */
function isCertainlySilent(silence: Silence, { from, to }: Read, withinNs: number): boolean {
  return silence.return <= from - withinNs && to <= silence.call + silence.duration;
}

/**
 * Returns whether a `silence` operation may have kept a node from communicating, either during the read or in the
 * `withinNs` before the read.
 */
function mayBeSilent(
  { silences, endsBy }: Silences,
  { from, to }: Pick<Read, 'from' | 'to'>,
  withinNs: number,
): boolean {
  const low = firstWhere(0, silences.length, (i) => silences[i].call > to);
  return low > 0 && endsBy[low - 1] >= from - withinNs;
}

function undetectedFailure({ operation, node, from }: Read, silent: string, silence: Silence): Anomaly {
  return {
    kind: 'undetected failure',
    operations: [silence.id, operation.id].toSorted((a, b) => a - b),
    explanation: `${node} listed ${silent} as a member${atTime(from)}, although ${silent} had been silent for ${duration(from - silence.return)}.`,
  };
}

function missingMember(
  { operation, node, from }: Read,
  missed: string,
  silences: readonly Silence[],
  withinNs: number,
): Anomaly {
  const before = silences.filter((silence) => silence.return + silence.duration < from - withinNs).at(-1);
  return {
    kind: 'missing member',
    operations: [...(before ? [before.id] : []), operation.id],
    explanation: before
      ? `${node} did not list ${missed} as a member${atTime(from)}, although ${missed} had last been silent for only ${duration(before.duration)}, starting no later than ${(before.return / 1e9).toFixed(3)} s.`
      : `${node} did not list ${missed} as a member${atTime(from)}, although ${missed} had never been silent.`,
  };
}

function unknownMember({ operation, node, from }: Read, member: string): Anomaly {
  return {
    kind: 'unknown member',
    operations: [operation.id],
    explanation: `${node} listed ${member} as a member${atTime(from)}, but no node has that name.`,
  };
}

/**
 * Measures how long each node took to detect that another node had stopped communicating, and how often live members
 * were falsely suspected.
 */
function detectionStatistics(
  check: MembershipCheck,
  withinNs: number,
): Pick<Verdict, 'facts' | 'histograms'> {
  const { reads, silences } = check;
  const times: number[] = [];
  let missedSilences = 0;
  const byObserver = Map.groupBy(
    reads.toSorted((a, b) => a.from - b.from),
    ({ node }) => node,
  );
  for (const [node, { silences: nodeSilences }] of silences)
    for (const silence of nodeSilences)
      for (const [observer, ownReads] of byObserver) {
        if (observer === node) continue;
        const end = silence.call + silence.duration;
        let hasRead = false;
        let firstMiss: Read | undefined;
        for (let i = firstReadAfter(ownReads, silence.return); i < ownReads.length && !firstMiss; i++) {
          const read = ownReads[i];
          if (read.from > end) break;
          if (read.to > end) continue;
          hasRead = true;
          if (!read.members.has(node)) firstMiss = read;
        }
        if (firstMiss) times.push((firstMiss.to - silence.call) / 1e6);
        else if (hasRead) missedSilences++;
      }
  let observations = 0;
  let falseSuspicions = 0;
  for (const read of reads) {
    if (mayBeSilent(check.silencesOf(read.node), read, withinNs)) continue;
    for (const [node, nodeSilences] of silences) {
      if (mayBeSilent(nodeSilences, read, withinNs)) continue;
      observations++;
      if (!read.members.has(node)) falseSuspicions++;
    }
  }
  return {
    facts: {
      reads: reads.length,
      silences: [...silences.values()].reduce(
        (sum, { silences: nodeSilences }) => sum + nodeSilences.length,
        0,
      ),
      'silences that an observer missed': missedSilences,
      'false suspicions per 1000':
        observations === 0 ? 0 : Math.round((falseSuspicions / observations) * 10_000) / 10,
      ...quantiles('ms to detect', Float64Array.from(times)),
    },
    histograms: [histogram('observers by time until they detected a silence', 'ms', times)],
  };
}

/** Returns the index of the first read that began at `time` or later. The reads must be sorted by start time. */
function firstReadAfter(reads: readonly Read[], time: number): number {
  return firstWhere(0, reads.length, (i) => reads[i].from >= time);
}
