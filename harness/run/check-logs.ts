import { writeFileSync } from 'node:fs';
import { specificationCheck } from '../record/node-reports-check.ts';
import { join } from 'node:path';
import type { TraceEvent, Verdict } from 'knossos-js';
import { PRINTED_REPORTS } from '../record/node-reports-check.ts';
import { isDiskFullError } from '../record/full-disk.ts';
import type { Recorder } from '../record/recorder.ts';
import { statusLogIn } from '../record/status-log.ts';
import { readLogLines, withWrittenTimes, type RawLogs } from '../report/nodes/logs.ts';
import { eventIn, judgeEvents } from '../judge/judge-trace.ts';
import type { PreparedTest } from '../plan/prepare.ts';
import { checkPrintedReports, printedStatus } from './printed-reports.ts';
import { rarePathsOf, recordRarePaths } from './rare-paths.ts';
import { maskedJson } from '../support/secrets.ts';

const TOO_LONG =
  'a log is too long to be read in full; shorten the run, or raise LABRYS_MAX_LOG to at most 60MB';

/** The result of a check that found no violation. */
type Found = Pick<Verdict, 'valid' | 'reason' | 'reasonKind' | 'isSuspicious' | 'facts'>;

/** Returns true if {@link checkLogs} needs the nodes' output. */
export const needsLogs = (prepared: PreparedTest): boolean =>
  judgesLogs(prepared) || prepared.system.rarePaths !== undefined || knownTexts(prepared).size > 0;

/** Returns the texts whose appearance in a log is a condition of a known problem. */
const knownTexts = ({ plan: { known = [] } }: PreparedTest): ReadonlySet<string> =>
  new Set(known.flatMap(({ when }) => when?.printed ?? []));

/**
 * Returns true if the nodes' output can change the verdict, in which case {@link checkLogs} needs the complete output.
 */
export const judgesLogs = ({ system, settings }: PreparedTest): boolean =>
  system.printedReports !== undefined || system.specification?.(settings) !== undefined;

/**
 * Runs the checks that read the nodes' logs. Depending on what the system defines, it looks for contradictions among
 * the nodes' printed reports, and checks their logged events against a specification. The verdicts are written to the
 * history as annotations.
 *
 * All nodes must have exited. Otherwise, one log could show the effect of an event that is still missing from another
 * log.
 */
export async function checkLogs(prepared: PreparedTest, folder: string, recorder: Recorder): Promise<void> {
  const { system, settings, plan } = prepared;
  let logs: RawLogs | undefined;
  /** Runs one check. If `find` detects violations, it records them itself and returns undefined. */
  const run = async (check: string, find: (logs: RawLogs) => Found | undefined): Promise<void> => {
    let found: Found | undefined;
    try {
      found = find((logs ??= await readLogLines(folder, plan.nodes)));
    } catch (error) {
      const reason = (error as Error).message;
      found = { valid: 'unknown', reason, reasonKind: 'malformed operation', isSuspicious: true, facts: {} };
    }
    if (found) recorder.annotate('checked', check, { details: { ...found } });
  };

  const { printedReports, rarePaths } = system;
  // If a log cannot be read, find nothing in it and leave the verdict unchanged. The checks below read the logs again,
  // and report the error.
  if (rarePaths !== undefined || knownTexts(prepared).size > 0)
    logs = await readLogLines(folder, plan.nodes).catch(() => undefined);
  if (rarePaths !== undefined)
    recordRarePaths(rarePathsOf(prepared), logs ?? { lines: [], isComplete: false }, recorder);
  for (const known of knownTexts(prepared)) {
    const first = logs?.lines.find(({ at, text }) => at > 0 && text.includes(known));
    if (first)
      recorder.annotate('printed', known, {
        nodes: [first.node],
        details: { since: Math.round(first.at * 1e9) },
      });
  }

  if (printedReports !== undefined)
    await run(PRINTED_REPORTS, ({ lines, isComplete }) => {
      // If the logs are incomplete, finding no contradiction proves nothing, so the result is unknown. A contradiction
      // is a violation either way.
      const found = checkPrintedReports(printedReports, lines, recorder);
      return found && !isComplete ? { ...found, valid: 'unknown', reason: TOO_LONG } : found;
    });

  const specification = system.specification?.(settings);
  if (specification === undefined) return;
  const check = specificationCheck(specification.name);
  await run(check, ({ lines, isComplete }) => {
    if (!isComplete) return { valid: 'unknown', reason: TOO_LONG, facts: {} };
    const logged = lines.flatMap(({ node, at, text }) => {
      const event = eventIn(text);
      return event ? { at, event: { time: at * 1000, ...event, node } as TraceEvent } : [];
    });
    const events = logged.map(({ event }) => event);
    try {
      writeFileSync(
        join(folder, 'trace.jsonl'),
        events.map((event) => `${maskedJson(JSON.stringify(event))}\n`).join(''),
      );
    } catch (error) {
      // If the disk is full, continue without trace.jsonl, so that a violation can still be recorded.
      if (!isDiskFullError(error)) throw error;
    }
    const { valid, reason, reasonKind, isSuspicious, facts, anomalies } = judgeEvents(
      events,
      specification,
      plan,
    );
    for (const { kind, operations, explanation } of anomalies) {
      const { at, event } = logged[operations.at(-1) as number] as (typeof logged)[number];
      recorder.annotate('violation', explanation, {
        nodes: [event.node],
        details: { check, kind, since: Math.round(at * 1e9), isSentence: true },
      });
    }
    return valid === false ? undefined : { valid, facts, reason, reasonKind, isSuspicious };
  });
}

/** Records the roles, terms and log positions that the nodes have printed, because the report cannot load the system. */
export async function recordPrintedStatus(
  { system: { printedReports }, plan }: PreparedTest,
  folder: string,
  { annotations }: Recorder,
): Promise<void> {
  if (printedReports === undefined) return;
  // If a log cannot be read, the check of the printed reports has already said so.
  const { lines } = await readLogLines(folder, plan.nodes).catch(() => ({ lines: [] }));
  using statusLog = statusLogIn(folder);
  statusLog(printedStatus(printedReports, withWrittenTimes(lines, { plan, annotations })));
}
