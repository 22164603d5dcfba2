/**
 * Checks the reports in the nodes' output against the rules of {@link NodeReports}. See {@link System.printedReports}.
 */
import { inspect } from 'node:util';
import type { Verdict } from 'knossos-js';
import { escapeControls } from 'knossos-js/results';
import { contradictionRecorder, NodeReports, type Contradiction } from '../drive/watch/node-reports.ts';
import { messageOf } from '../drive/timeout.ts';
import { PRINTED_REPORTS } from '../record/node-reports-check.ts';
import type { Recorder } from '../record/recorder.ts';
import { statusRecords, type StatusRecord } from '../record/status-log.ts';
import type { RawLine } from '../report/nodes/logs.ts';
import type { NodeReport, System } from '../system.ts';
import { annotationsNamed } from '../record/annotations.ts';
import { truncate } from '../support/truncate.ts';
import { masked } from '../support/secrets.ts';

type Format = NonNullable<System['printedReports']>;

/** The maximum number of characters of a log line that a message quotes. */
const SHOWN = 200;

/**
 * Checks the reports in these log lines. If they contain contradictions, this function records them as violations and
 * returns undefined. Otherwise it returns the result of the check, which is unknown if a report is malformed or if
 * there are no reports at all. Takes O(1) time per line.
 */
export function checkPrintedReports(
  format: Format,
  lines: readonly RawLine[],
  recorder: Recorder,
): Pick<Verdict, 'valid' | 'reason' | 'reasonKind' | 'isSuspicious' | 'facts'> | undefined {
  const { printed, problem } = readReports(format, lines);
  const reports = new NodeReports();
  const record = contradictionRecorder(recorder, PRINTED_REPORTS);
  const replacements = annotationsNamed(recorder.annotations, 'step').filter(
    ({ details }) => details?.replacesMember,
  );
  const facts: Record<string, number> = {};
  let isViolated = false;
  for (const { line, kind, report } of printed) {
    const { node, at } = line;
    const fact = `reports of ${kind}`;
    facts[fact] = (facts[fact] ?? 0) + 1;
    const contradiction = reports.add(node, report);
    if (contradiction === undefined) continue;
    // A node that was replaced by a member with no data may legitimately contradict its earlier reports. Log timestamps
    // are too imprecise to show where the new member's output begins, so assume that it begins with the first report
    // that indicates data loss.
    const replacement = isAmnesia(contradiction)
      ? replacements.findIndex(({ time, nodes }) => nodes?.includes(node) && time / 1e9 <= at)
      : -1;
    if (replacement >= 0) {
      replacements.splice(replacement, 1);
      reports.forget(node);
      reports.add(node, report);
    } else {
      record(contradiction, at * 1e9);
      isViolated = true;
    }
  }
  if (isViolated) return undefined;
  if (problem !== undefined)
    return {
      valid: 'unknown',
      reason: problem,
      reasonKind: 'malformed operation',
      isSuspicious: true,
      facts,
    };
  return printed.length > 0 ? { valid: true, facts } : { valid: 'unknown', reason: noReports(format), facts };
}

/** Returns what the reports in these lines say about the status of their nodes. */
export const printedStatus = (format: Format, lines: readonly RawLine[]): StatusRecord[] =>
  statusRecords(
    readReports(format, lines).printed.map(({ line: { node, at }, report }) => ({
      node,
      time: at * 1e9,
      report,
    })),
  );

/** Returns true if the contradiction could be explained by a node losing its data. */
const isAmnesia = ({ kind, nodes }: Contradiction): boolean =>
  kind === 'went back' || (kind === 'two decisions' && nodes.length === 1);

const noReports = (format: Format): string =>
  `no node printed ${format === 'json' ? 'a line such as {"labrys":{"leaderOf":3}}' : 'a line for which printedReports returned a report'}; see nodes/ in the run’s directory, and make sure that the program does not buffer its output`;

interface Printed {
  readonly line: RawLine;
  readonly kind: string;
  readonly report: NodeReport;
}

/**
 * Parses the reports in the log lines. Returns the valid reports, and a description of the first invalid report, if
 * there is one.
 */
function readReports(
  format: Format,
  lines: readonly RawLine[],
): { readonly printed: readonly Printed[]; readonly problem: string | undefined } {
  const read = format === 'json' ? jsonReports : format;
  const printed: Printed[] = [];
  /**
   * Maps each node to the stream (stdout or stderr) on which it reports its ever-increasing values, such as its term.
   */
  const streams = new Map<string, RawLine['stream']>();
  let problem: string | undefined;
  for (const line of lines.filter(({ isWhole }) => isWhole)) {
    const { node, stream, text } = line;
    try {
      const found = read(text, node) ?? [];
      for (const report of Array.isArray(found) ? (found as unknown[]) : [found]) {
        const kind = kindOf(report);
        if (kind === 'reached' && !streams.has(node)) streams.set(node, stream);
        if (kind === 'reached' && streams.get(node) !== stream)
          throw new Error(
            'the order between stdout and stderr is unknown, so print `reached` on only one of them',
          );
        printed.push({ line, kind, report: report as NodeReport });
      }
    } catch (error) {
      problem ??= escapeControls(`${node} printed ${truncate(masked(text), SHOWN)}, but ${messageOf(error)}`);
    }
  }
  return { printed, problem };
}

/**
 * Returns the `labrys` field of the JSON object at the end of the line. Reports are nested under this field because
 * ordinary log entries also have fields such as `error`.
 */
function jsonReports(line: string): unknown {
  if (!/["']labrys["']\s*:/.test(line)) return undefined;
  try {
    return (JSON.parse(line.slice(line.indexOf('{'))) as { readonly labrys?: unknown }).labrys;
  } catch {
    throw new Error('that is not a JSON object; print each report on its own line, in a single write');
  }
}

type Field = readonly [expected: string, accepts: (value: unknown) => boolean];

/**
 * Numbers beyond the safe integer range are rejected because they get rounded, which could make different numbers look
 * equal.
 */
const isNumber = (value: unknown): boolean =>
  typeof value === 'number' && Math.abs(value) <= Number.MAX_SAFE_INTEGER;
const isString = (value: unknown): boolean => typeof value === 'string';
const isScalar = (value: unknown): boolean => isNumber(value) || isString(value);
const string: Field = ['a string', isString];

/** The fields of each kind of {@link NodeReport}. */
const KINDS: Readonly<Record<string, Readonly<Record<string, Field>>>> = {
  leaderOf: { leaderOf: ['a number below 2^53', isNumber] },
  applied: { applied: string, position: ['a number below 2^53, or a string', isScalar] },
  decided: { decided: string, value: string },
  reached: {
    reached: string,
    value: [
      'a number below 2^53, or an array of such numbers and strings',
      (value) => (Array.isArray(value) ? value.every(isScalar) : isNumber(value)),
    ],
  },
  broken: { broken: string },
  error: { error: string },
};

/** Returns the kind of a report. Throws if the value is not a valid {@link NodeReport}. */
function kindOf(report: unknown): string {
  const given = Object(report) as Readonly<Record<string, unknown>>;
  const [kind, fields] = Object.entries(KINDS).find(([name]) => name in given) ?? [];
  if (kind === undefined || fields === undefined)
    throw new Error(`a report must be an object with one of ${Object.keys(KINDS).join(', ')}`);
  for (const [name, [expected, accepts]] of Object.entries(fields))
    if (!accepts(given[name]))
      throw new Error(
        `\`${name}\` should be ${expected}, not ${truncate(masked(inspect(given[name])), SHOWN)}`,
      );
  const other = Object.keys(given).find((name) => !Object.hasOwn(fields, name));
  if (other !== undefined)
    throw new Error(`a report of \`${kind}\` has no \`${other}\`; to send several reports, use an array`);
  return kind;
}
