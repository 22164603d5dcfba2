import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Anomaly, MapLine, Verdict } from 'knossos-js';
import { inferredMap } from 'knossos-js/results';
import { PROGRESS } from '../known-problem.ts';
import type { Plan } from '../record/plan.ts';
import { leaves } from '../record/leaves.ts';
import type { Result, RunVerdict } from '../record/result.ts';
import { shellPath } from '../support/source-location.ts';
import { changesBefore, faultsOf } from './counterexample.ts';
import { crashViolations } from './crashes.ts';
import { cutShortOf } from './cut-short.ts';
import { findingsOf, requiredFindings, unseenLosses } from './evidence.ts';
import { groupsOf } from './explanations.ts';
import { moment, plural } from './operation-phrases.ts';
import { starvationFindings, withOverload } from './overload.ts';
import type { Finding } from './finding.ts';
import { runsCommands, type JudgedProperties } from './properties.ts';
import { summarize } from './sentence.ts';
import type { CutShort, HistoryStatistics } from './statistics.ts';
import { FORBIDDEN, RECOVERY, symptomsOf, type Events } from './symptoms.ts';
import type { Checked } from './checked.ts';

/** The input for {@link resultOf}. */
export interface ResultInput {
  /** The run's directory, or undefined if the run was recorded in memory. */
  readonly folder: string | undefined;
  readonly plan: Plan;
  readonly statistics: HistoryStatistics;
  /** Findings that explain why the history could not be read. The list is empty if it was read successfully. */
  readonly statisticsProblems: readonly Finding[];
  readonly checks: readonly Checked[];
  readonly properties?: JudgedProperties | undefined;
  /**
   * The reason that the run did not complete, if the caller knows it. By default, the reason is taken from the history.
   */
  readonly cutShort: CutShort | undefined;
  readonly checkMs: number;
  readonly events: Events;
}

export function resultOf(judged: ResultInput): Result {
  const { folder, plan, statistics, statisticsProblems, properties, checkMs } = judged;
  const cutShort = judged.cutShort ?? cutShortOf(plan, statistics);
  // A faulty client may have recorded results that the system never returned, so the checks say nothing about the
  // system.
  const found = cutShort?.faultyClient ? [] : judged.checks;
  const unexplained = statistics.judgedErrors?.unexplained ?? [];
  const explained = statistics.judgedErrors?.explained ?? [];
  const evidence = [
    ...statisticsProblems,
    ...starvationFindings(
      statistics.overload,
      statistics.metrics.operationsPerSecond,
      cutShort ? 0 : requestedRateOf(plan, statistics),
    ),
    ...findingsOf(plan, statistics, cutShort, properties?.findings, unexplained),
    ...unseenLosses(leaves(found.map((one) => one.verdict))),
  ];
  const crashes = plan.requires.allowCrashes ? [] : statistics.crashes;
  // If a node crashes whenever it starts, the failure to recover is not a second problem.
  const isEndedByCrash = cutShort?.why === 'failed' && crashes.at(-1)?.details.isStarting === true;
  const checks = cutShort?.faultyClient
    ? []
    : [
        ...found,
        ...(properties?.checked ? [properties.checked] : []),
        ...statistics.checked.map((verdict): Checked => ({ verdict })),
        ...otherChecks([
          ...crashViolations(crashes),
          ...statistics.violations.filter(({ check }) => check !== RECOVERY || !isEndedByCrash),
          ...violatingErrors(statistics),
          ...exceededLimits(evidence),
        ]),
      ];
  const verdicts = checks.map((one) => one.verdict);
  const required = requiredFindings(plan, evidence);
  const verdict = verdictOf(verdicts, required, cutShort);
  const suspicious = suspiciousChecks(plan, verdicts);
  const hasBadNews = suspicious.length > 0 || required.some(({ enough, isBadNews }) => !enough && isBadNews);
  const violated = checks.find(({ shown }) => shown !== undefined);
  const shown = violated?.shown;
  const summary = summarize({
    verdict,
    checks: verdicts,
    findings: plan.requires.evidence === 'basic' ? required : evidence,
    missing: plan.requires.evidence === 'basic' ? evidence.find(({ enough }) => !enough) : undefined,
    statistics,
    cutShort,
    swarm: plan.swarm,
    // Commands may take any amount of time, so it is no surprise if they do not reach the rate.
    requestedRate: runsCommands(plan.requires, properties?.results ?? [])
      ? undefined
      : requestedRateOf(plan, statistics),
    properties: properties?.results,
    extents: violated?.verdict.extents ?? [],
    violation: shown,
  });
  // Of all violations, only a failure to recover or to make progress in time can be the machine's fault, and a surprise cannot.
  const dependsOnSpeed =
    verdict !== 'pass' &&
    !required.some(({ cases }) => cases?.some(({ surprise }) => surprise)) &&
    verdicts.every(({ valid, checker }) => valid !== false || [RECOVERY, PROGRESS].includes(checker));
  const hasRecovered = verdicts.every(({ valid, checker }) => checker !== RECOVERY || valid === true);
  const failureTimes = required.flatMap(({ enough, cases = [] }) =>
    enough ? [] : cases.map(({ to }) => to),
  );
  return {
    schema: 'labrys/result@3',
    run: plan.run,
    verdict,
    ...(statistics.unrepeatable !== undefined && {
      unrepeatable: `The seed does not reproduce this run: Labrys ran the beginning twice and got different histories. ${statistics.unrepeatable}`,
    }),
    ...(plan.unconfirmed && {
      unconfirmed:
        'Not yet confirmed: the programs ran in threads that earlier tests had used. This ' +
        'result counts only if a run in fresh threads produces the same history.',
    }),
    ...(dependsOnSpeed
      ? withOverload(summary, judged.events.annotations, failureTimes, hasRecovered)
      : summary),
    ...(verdict === 'undecided' && hasBadNews && { hasBadNews }),
    ...(verdict !== 'pass' && {
      symptoms: symptomsOf(
        plan,
        {
          checks: verdicts,
          suspicious,
          findings: required,
          cutShort,
          crashes,
          isEndedByCrash,
          forbidden: statistics.judgedErrors?.violations ?? [],
        },
        judged.events,
      ),
    }),
    ...(violated &&
      shown && {
        counterexample: {
          checker: shown.property ?? violatedPart(violated.verdict, shown.anomaly),
          ...shown,
          ...faultsOf(shown.operations, statistics.faults),
          ...changesBefore(shown, judged.events.annotations),
        },
      }),
    checks: verdicts,
    ...(properties?.results.length && { properties: properties.results }),
    ...mapOf(verdicts),
    evidence: evidence.map(({ what, required, seen, enough }) => ({ what, required, seen, enough })),
    ...(statistics.errors.length > 0 && { errors: statistics.errors }),
    ...(unexplained.length > 0 && { unexplained: groupsOf(unexplained) }),
    ...(explained.length > 0 && { explained: groupsOf(explained, 'smallest') }),
    ...(statistics.lastOutput && { lastOutput: statistics.lastOutput }),
    ...(statistics.versions && { versions: statistics.versions }),
    metrics: { ...statistics.metrics, checkMs },
    environment: plan.versions,
    reproduce: plan.reproduce,
    recheck: folder === undefined ? '' : `npx labrys check ${shellPath(folder)}`,
    files: folder === undefined ? {} : filesOf(folder),
  };
}

/**
 * Returns the number of operations per second that the plan requested. The result is undefined if the plan skips some
 * operations, as a shrunk plan does.
 */
function requestedRateOf({ phases: [main] }: Plan, { phases }: HistoryStatistics): number | undefined {
  return main?.operations === undefined && phases.includes('main') ? main?.perSecond : undefined;
}

/** Describes the errors that clients threw as a `Violation`, with one violation for each kind of message. */
const violatingErrors = ({ judgedErrors }: HistoryStatistics): HistoryStatistics['violations'] =>
  groupsOf(judgedErrors?.violations ?? []).map(({ message, count, operations, nodes, first }) => ({
    ...FORBIDDEN,
    explanation:
      `${plural(count, 'operation')} (${operations.join(', ')}${nodes.length > 0 ? ` at ${nodes.join(', ')}` : ''}) ` +
      `ended with an error that must never occur, first at ${moment(first)}: “${message}”.`,
  }));

const exceededLimits = (evidence: readonly Finding[]): HistoryStatistics['violations'] =>
  evidence
    .filter(({ isViolation }) => isViolation)
    .map(({ kind, what, shortfall }) => ({
      check: kind === 'availability' ? kind : 'limits of the system',
      kind: what,
      explanation: `${kind === 'availability' ? 'Too few operations succeeded' : 'The system exceeded its limit'}: ${shortfall}`,
    }));

/**
 * Converts the violations that were detected during the run into failed checks, with one result per check. These
 * violations are not about the order of operations, so they have no operations to show.
 */
function otherChecks(violations: HistoryStatistics['violations']): Checked[] {
  return [...Map.groupBy(violations, ({ check }) => check)].map(([checker, found]) => {
    const anomalies = found.map(({ check: _check, ...anomaly }): Anomaly => ({ ...anomaly, operations: [] }));
    return {
      verdict: { checker, valid: false, anomalies, facts: {} },
      shown: { anomaly: anomalies[0] as Anomaly, operations: [] },
    };
  });
}

/**
 * Decides the verdict of a run. Any violation takes precedence, and otherwise a failed run is `could-not-run`. A pass
 * requires that all checks succeed and all evidence is present.
 */
function verdictOf(
  checks: readonly Verdict[],
  evidence: readonly Finding[],
  cutShort: CutShort | undefined,
): RunVerdict {
  if (checks.some(({ valid }) => valid === false)) return 'violation';
  if (cutShort?.why === 'failed') return 'could-not-run';
  const allValid = checks.length > 0 && checks.every(({ valid }) => valid === true);
  return allValid && evidence.every(({ enough }) => enough) ? 'pass' : 'undecided';
}

/** Returns whether the workload is defined by the user. */
export const hasOwnWorkload = ({ workload }: Plan): boolean =>
  workload.inSystem === true || /[/\\.]/.test(workload.name);

/**
 * Returns the checks that have no result, for all or part of the history, because something went wrong, and not merely
 * because the run tested too little. Labrys cannot tell why a user's checker has no result, so it assumes the worse reason.
 */
function suspiciousChecks(plan: Plan, checks: readonly Verdict[]): Verdict[] {
  return [...new Set([...checks, ...leaves(checks)])].filter(
    ({ valid, isSuspicious }) => isSuspicious === true || (valid === 'unknown' && hasOwnWorkload(plan)),
  );
}

/**
 * Returns the name of the checker that found the anomaly. If the check consists of several sub-checks, such as one per
 * session guarantee, it returns the name of the violated sub-check.
 */
export function violatedPart(verdict: Verdict, { kind }: Anomaly): string {
  const part = leaves([verdict]).find(
    ({ valid, anomalies }) => valid === false && anomalies.some((anomaly) => anomaly.kind === kind),
  );
  return (part ?? verdict).checker;
}

/**
 * Returns the consistency map, which says which models the history satisfies, as far as it can be inferred from the
 * verdicts. Transactional checks report their isolation levels themselves.
 */
function mapOf(checks: readonly Verdict[]): Pick<Result, 'map'> {
  const levels = checks.flatMap((verdict) =>
    'levels' in verdict
      ? Object.entries(verdict.levels as Readonly<Record<string, MapLine['proof']>>).map(
          ([promise, proof]): MapLine => ({ promise, proof, by: verdict.checker }),
        )
      : [],
  );
  const map = levels.length > 0 ? levels : inferredMap(checks);
  return map ? { map } : {};
}

/** Lists the files of a run. The report is included even though it is rendered later, from this result. */
function filesOf(folder: string): Record<string, string> {
  const possible = {
    plan: 'plan.json',
    history: 'history.jsonl',
    log: 'run.log',
    faults: 'heal.jsonl',
    trace: 'trace.jsonl',
    nodes: 'nodes',
    clients: 'clients.log',
  };
  const existing = Object.entries(possible).filter(([, file]) => existsSync(join(folder, file)));
  return { ...Object.fromEntries(existing), result: 'result.json', report: 'index.html' };
}
