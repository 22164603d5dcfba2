/** Reads from a history which plain faults may have caused its violation. */
import type { History } from 'knossos-js';
import { APPLICATION_VARIANTS } from '../../fault.ts';
import { annotationsNamed, type Annotation } from '../../record/annotations.ts';
import { leaves } from '../../record/leaves.ts';
import type { Plan } from '../../record/plan.ts';
import type { Result } from '../../record/result.ts';

/** A fault and a target, in the terms of `--nemesis`. */
export interface Suspect {
  readonly fault: string;
  readonly variant: string | undefined;
  /** The planned duration of the injection that is closest to the violation. */
  readonly durationMs: number | undefined;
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
}

export interface RecordedViolation {
  readonly plan: Plan;
  readonly result: Result;
  readonly history: History;
  readonly annotations: readonly Annotation[];
}

/** Returns the time by which the violation in the report had been observed, in nanoseconds, if that is known. */
export function observedAt({ result: { counterexample }, annotations }: RecordedViolation): number {
  if (counterexample?.story) return counterexample.story.at * 1e9;
  const ends = counterexample?.operations.map((one) => (one.return ?? one.call) * 1e9) ?? [];
  if (ends.length > 0) return Math.max(...ends);
  return annotationsNamed(annotations, 'violation')[0]?.time ?? Infinity;
}

/**
 * Returns the faults that were injected before a violation was observed, the most likely cause first. The operations of
 * each anomaly vote for the faults that are close to them, so a fault that keeps coinciding with anomalies comes first.
 *
 * @param roles The names of the system's roles.
 */
export function suspectsOf(run: RecordedViolation, roles: readonly string[]): Suspect[] {
  const spans = spansOf(run);
  const end = Math.max(observedAt(run), ...spans.flat().map(({ to }) => to));
  const named = strikesOf(run, roles)
    .filter(({ from }) => from <= end)
    .flatMap(({ variants, ...strike }) => variants.map((variant) => ({ ...strike, variant })));
  const closeness = (strike: Span, anomaly: readonly Span[]): number => {
    const gaps = anomaly.map(({ from, to }) => Math.max(0, strike.from - to, from - strike.to));
    return 1 / (1 + Math.min(...gaps) / 1e9) ** 2;
  };
  const votesFor = (strikes: readonly Span[]): number =>
    spans.reduce((sum, anomaly) => sum + Math.max(...strikes.map((one) => closeness(one, anomaly))), 0);
  return [...Map.groupBy(named, ({ fault, variant }) => `${fault}:${variant}`).values()]
    .map((strikes) => ({ strikes, votes: votesFor(strikes) }))
    .toSorted((a, b) => b.votes - a.votes)
    .flatMap(({ strikes }) =>
      strikes
        .toSorted((a, b) => votesFor([b]) - votesFor([a]))
        .slice(0, 1)
        .map(({ fault, variant, number }) => ({
          fault,
          variant,
          durationMs: run.plan.faults.find((one) => one.number === number)?.durationMs,
          numbers: [...new Set(strikes.flatMap((one) => one.number ?? []))],
        })),
    );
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
    return fault === undefined ? [] : { fault, variants: [variant], number, from: time, to: time + 1e9 };
  });
  const ofFaults = annotationsNamed(annotations, 'fault').flatMap(
    ({ index, time, nodes = [], details = {} }) => {
      const { fault, variant = '', number, link, finished, since: from = time } = details;
      const exact = link === undefined ? byRole(finished ? [] : nodes, from) : [link];
      const isVague = exact.length > 0 && (APPLICATION_VARIANTS.includes(variant) || variant === 'one');
      const variants = [...new Set([...exact, ...(isVague ? [] : [variant || undefined])])];
      return fault === undefined ? [] : { fault, variants, number, from, to: healedAt.get(index) ?? time };
    },
  );
  // A plain fault is a simpler explanation than the scenario that it was a step of, so it wins a tie.
  return [...ofSteps, ...ofFaults];
}
