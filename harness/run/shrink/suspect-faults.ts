/** Reads from a history which plain faults may have caused its violation. */
import type { History } from 'knossos-js';
import { APPLICATION_VARIANTS } from '../../fault.ts';
import { annotationsNamed, type Annotation } from '../../record/annotations.ts';
import { leaves } from '../../record/leaves.ts';
import { electionsOf } from '../../record/node-changes.ts';
import type { Plan } from '../../record/plan.ts';
import type { Result } from '../../record/result.ts';

/** A fault and a target, in the terms of `--nemesis`. */
export interface Suspect {
  readonly fault: string;
  readonly variant: string | undefined;
  /** The planned duration of the injection that is closest to the violation. */
  readonly durationMs: number | undefined;
  /** If the fault deposed a leader shortly before an anomaly, the time until the next one was seen, in milliseconds. */
  readonly failoverMs: number | undefined;
  /** The numbers of the scheduled faults that match. */
  readonly numbers: readonly number[];
}

/** An interval, in nanoseconds. */
interface Span {
  readonly from: number;
  readonly to: number;
}

/** A fault, or a step of a scenario, that was injected. */
interface Strike extends Span {
  readonly fault: string;
  readonly variants: readonly (string | undefined)[];
  readonly number: number | undefined;
  readonly nodes: readonly string[];
  /** True if the fault may have kept its nodes from reaching the others. */
  readonly isolates: boolean;
}

export interface RecordedViolation {
  readonly plan: Plan;
  readonly result: Result;
  readonly history: History;
  readonly annotations: readonly Annotation[];
}

/** Returns the time by which the violation in the report had been observed, in nanoseconds, if that is known. */
export function observedAt({ result: { counterexample }, annotations }: RecordedViolation): number {
  if (counterexample?.leadUp) return counterexample.leadUp.at * 1e9;
  const ends = counterexample?.operations.map((one) => (one.return ?? one.call) * 1e9) ?? [];
  if (ends.length > 0) return Math.max(...ends);
  return annotationsNamed(annotations, 'violation')[0]?.time ?? Infinity;
}

/**
 * Returns the faults that were injected before a violation was observed, the most likely cause first. The operations of
 * each anomaly vote for the faults that are close to them, so a fault that keeps coinciding with anomalies comes first.
 * If an anomaly's last operation closely follows an election, the fault that deposed the previous leader gets a further
 * vote.
 *
 * @param roles The names of the system's roles.
 */
export function suspectsOf(run: RecordedViolation, roles: readonly string[]): Suspect[] {
  const spans = spansOf(run);
  const end = Math.max(observedAt(run), ...spans.flat().map(({ to }) => to));
  const all = strikesOf(run, roles).filter(({ from }) => from <= end);
  const depositions = depositionsOf(run, all);
  const named = all.flatMap((strike) => {
    const election = depositions.get(strike);
    const variants = new Set([...(election ? ['leader'] : []), ...strike.variants]);
    return [...variants].map((variant) => ({
      ...strike,
      variant,
      election: variant === 'leader' ? election : undefined,
    }));
  });
  type Named = (typeof named)[number];
  const follows = (anomaly: readonly Span[], { election }: Named): boolean => {
    const last = anomaly.reduce((a, b) => (b.from > a.from ? b : a));
    return election !== undefined && election.from <= last.to && last.from <= election.to + AFTER_ELECTION_NS;
  };
  const closeness = (strike: Span, anomaly: readonly Span[]): number => {
    const gaps = anomaly.map(({ from, to }) => Math.max(0, strike.from - to, from - strike.to));
    return 1 / (1 + Math.min(...gaps) / 1e9) ** 2;
  };
  const voteOf = (anomaly: readonly Span[], one: Named): number =>
    closeness(one, anomaly) + Number(follows(anomaly, one));
  const votesFor = (strikes: readonly Named[]): number =>
    spans.reduce((sum, anomaly) => sum + Math.max(...strikes.map((one) => voteOf(anomaly, one))), 0);
  return [...Map.groupBy(named, ({ fault, variant }) => `${fault}:${variant}`).values()]
    .map((strikes) => ({ strikes, votes: votesFor(strikes) }))
    .toSorted((a, b) => b.votes - a.votes)
    .flatMap(({ strikes }) =>
      strikes
        .toSorted((a, b) => votesFor([b]) - votesFor([a]))
        .slice(0, 1)
        .map((best) => ({
          fault: best.fault,
          variant: best.variant,
          durationMs: run.plan.faults.find((one) => one.number === best.number)?.durationMs,
          failoverMs:
            best.election && spans.some((anomaly) => follows(anomaly, best))
              ? (best.election.to - best.from) / 1e6
              : undefined,
          numbers: [...new Set(strikes.flatMap((one) => one.number ?? []))],
        })),
    );
}

/** An operation follows an election closely if it is invoked within this many nanoseconds. */
const AFTER_ELECTION_NS = 3e9;
/** A fault that has ended may still cause an election for this many nanoseconds, because the nodes' timers run on. */
const AFTER_HEAL_NS = 2e9;

/**
 * Returns the faults that deposed a leader, each with the interval in which the next leader was elected. Such a fault is
 * the last one that isolated the previous leader before the election.
 */
function depositionsOf({ annotations }: RecordedViolation, strikes: readonly Strike[]): Map<Strike, Span> {
  const leaders = annotationsNamed(annotations, 'role').filter(({ details }) => details.role === 'leader');
  const latestFirst = strikes.filter(({ isolates }) => isolates).toSorted((a, b) => b.from - a.from);
  const depositions = new Map<Strike, Span>();
  for (const { at, since = at } of electionsOf(annotations)) {
    const election = { from: since * 1e9, to: at * 1e9 };
    const previous = leaders.findLast(({ time }) => time / 1e9 < at);
    const strike = latestFirst.find(
      ({ nodes, from, to }) =>
        nodes.includes(previous?.nodes?.[0] ?? '') &&
        from < election.to &&
        election.from <= to + AFTER_HEAL_NS,
    );
    if (strike && !depositions.has(strike)) depositions.set(strike, election);
  }
  return depositions;
}

/** The number of operations of one anomaly that vote. */
const MAX_VOTERS = 100;

/**
 * Returns the intervals of the operations of each anomaly that has the same kind as the one in the report. The final
 * reads are left out, because they are close to the last fault whatever the cause was.
 */
function spansOf(run: RecordedViolation): (readonly Span[])[] {
  const { result, history, annotations } = run;
  const { checker, anomaly: shown, property = checker } = result.counterexample ?? {};
  const mainEnd =
    annotationsNamed(annotations, 'phase').find(({ what }) => what !== 'main')?.time ?? Infinity;
  const anomalies = leaves(result.checks)
    .flatMap((one) => (one.checker === property ? one.anomalies : []))
    .filter(({ kind }) => kind === shown?.kind);
  const spans = (anomalies.length > 0 || !shown ? anomalies : [shown])
    .map(({ operations }) =>
      operations.slice(0, MAX_VOTERS).flatMap((id) => {
        const [from = Infinity, to = Infinity] = [history.callTime[id], history.returnTime[id]];
        return from < mainEnd ? { from, to: to === Infinity ? from : to } : [];
      }),
    )
    .filter(({ length }) => length > 0);
  const at = Math.min(observedAt(run), mainEnd);
  return spans.length > 0 ? spans : [[{ from: at, to: at }]];
}

function strikesOf({ annotations }: RecordedViolation, roles: readonly string[]): Strike[] {
  const healedAt = new Map(annotationsNamed(annotations, 'heal').map(({ ends, time }) => [ends, time]));
  const changes = annotationsNamed(annotations, 'role');
  /** Returns the variants that select this node again: its role at the time, or the role that it is named after. */
  const byRole = ([node, other]: readonly string[], at: number): readonly string[] => {
    if (node === undefined || other !== undefined) return [];
    const reported = changes.findLast(({ time, nodes }) => time <= at && nodes?.[0] === node)?.details.role;
    const role = [reported, node, node.replace(/-?\d+$/, '')].find((one) => roles.includes(one ?? ''));
    return role === undefined ? [] : [role === 'leader' ? role : `@${role}`];
  };
  const ofSteps = annotationsNamed(annotations, 'step').flatMap(({ time, nodes = [], details = {} }) => {
    const { actsAs: fault, number } = details;
    const [variant] = byRole(nodes, time);
    if (fault === undefined) return [];
    return { fault, variants: [variant], number, nodes, isolates: true, from: time, to: time + 1e9 };
  });
  const ofFaults = annotationsNamed(annotations, 'fault').flatMap(
    ({ index, time, nodes = [], details = {} }) => {
      const {
        fault,
        variant = '',
        number,
        link,
        finished,
        leaves: effect,
        cuts,
        since: from = time,
      } = details;
      const exact = link === undefined ? byRole(finished ? [] : nodes, from) : [link];
      const isVague = exact.length > 0 && (APPLICATION_VARIANTS.includes(variant) || variant === 'one');
      const variants = [...new Set([...exact, ...(isVague ? [] : [variant || undefined])])];
      if (fault === undefined) return [];
      const isolates = !finished && (effect !== undefined || cuts !== undefined);
      return { fault, variants, number, nodes, isolates, from, to: healedAt.get(index) ?? time };
    },
  );
  // A plain fault is a simpler explanation than the scenario that it was a step of, so it wins a tie.
  return [...ofSteps, ...ofFaults];
}

/** Returns whether the operations of a counterexample all began during the load, so that it needs no final reads. */
export const isSeenDuringLoad = ({ plan, result }: Pick<RecordedViolation, 'plan' | 'result'>): boolean =>
  result.counterexample?.operations.every(({ call }) => call < (plan.phases[0]?.seconds ?? 0)) ?? false;
