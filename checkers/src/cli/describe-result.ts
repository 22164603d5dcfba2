import { Examples } from '../verdict-from.ts';
import type { Anomaly, Histogram, Verdict } from '../checker.ts';
import { MODEL_NAMES } from '../consistency-models.ts';
import { describeAnomaly } from '../describe-anomaly.ts';
import { describeFact } from '../describe-fact.ts';
import { escapeControls } from '../escape-controls.ts';
import { describeExtent } from '../extent.ts';
import { withDecisiveAppends } from '../linearizable/decisive-appends.ts';
import { isModel, nounOf } from '../model-order.ts';
import { joinNames } from '../phrases.ts';
import type { FileReport, FileResult } from './check-file.ts';

/**
 * Formats a result for a terminal, with its verdict, facts, histograms and anomalies. Names and values from the file
 * are escaped, so they cannot control the terminal or add lines.
 */
export function describeResult({ report, history, countedIn }: FileResult): string {
  const anomalies = firstFew(report.anomalies).map((each) => withDecisiveAppends(each, history));
  return [
    describeReport(report),
    ...[...anomalies, ...allowedOf(report)].map(
      (anomaly) => `\n${describeAnomaly(anomaly, history, countedIn)}`,
    ),
  ].join('');
}

/**
 * Removes the results for all isolation levels except the requested one from a passing report, because those results
 * could still change as checking continues.
 */
export function withoutOtherLevels(result: FileResult): FileResult {
  const { report } = result;
  if (report.verdict !== 'pass' || !report.levels) return result;
  const { proven: _, refuted: __, ...facts } = report.facts;
  return { ...result, report: { ...report, facts, allowed: undefined } };
}

/**
 * Formats what has been added to a result since the earlier report `printed` was shown. The additions are statistics,
 * and anomalies that the checked model allows.
 */
export function describeAdditions({ report, history, countedIn }: FileResult, printed: FileReport): string {
  const facts = Object.entries(report.facts).filter(([name, value]) => printed.facts[name] !== value);
  const allowed = printed.allowed ? [] : allowedOf(report);
  return [
    ...describeFacts(facts),
    ...allowed.map((anomaly) => `\n${describeAnomaly(anomaly, history, countedIn)}`),
  ].join('');
}

function allowedOf({ allowed = [] }: FileReport): readonly Anomaly[] {
  return firstFew(allowed).map((each) => ({ ...each, kind: `${each.kind} (allowed)` }));
}

/** Returns the first few anomalies of each kind, which are enough for a terminal. The output of `--json` has more. */
function firstFew(anomalies: readonly Anomaly[]): readonly Anomaly[] {
  const examples = new Examples(Infinity);
  return anomalies.filter(({ kind }) => examples.admits(kind, []));
}

function describeFacts(facts: readonly (readonly [string, number | string])[]): readonly string[] {
  return facts
    .filter(([name, value]) => name !== 'model' && value !== 0)
    .map(([name, value]) => `  ${escapeControls(describeFact(name, value))}\n`);
}

function describeReport(report: FileReport): string {
  const { file, verdict, reason, histograms = [], extents = [] } = report;
  return [
    `${escapeControls(file)}: ${verdict}\n`,
    ...extents.flatMap((extent) => describeExtent(extent) ?? []).map((phrase) => `  ${phrase}\n`),
    `  ${describeCheck(report)}\n`,
    ...(report.parts ? describeParts(report.parts) : []),
    ...describeFacts(Object.entries(report.facts)),
    ...(reason === undefined ? [] : [`  reason: ${escapeControls(reason)}\n`]),
    ...histograms.map(describeHistogram),
  ].join('');
}

/** Formats the result for each model, if more than one was checked. */
function describeParts(parts: readonly Verdict[]): readonly string[] {
  const leaves = parts.flatMap((part) => part.parts ?? part);
  return leaves.length > 1
    ? leaves.map(({ checker, valid }) => `  ${checker}: ${OUTCOMES[`${valid}`]}\n`)
    : [];
}

/** Says what was checked and how the file was read: `checked for linearizability (register history, edn format)`. */
function describeCheck({ checker, model, format }: FileReport): string {
  const names = checker.split(', ');
  const type = model.split(',').find((name) => !MODEL_NAMES.some((known) => known === name));
  if (!names.every(isModel))
    return `checked with the ${joinNames(names)} ${names.length > 1 ? 'checkers' : 'checker'} (${format} format)`;
  return `checked for ${joinNames(names.map(nounOf))} (${type === undefined ? '' : `${type} history, `}${format} format)`;
}

const OUTCOMES = { true: 'holds', false: 'violated', unknown: 'undecided' } as const;

/** Formats a histogram with one bar per line. The longest bar is 40 characters wide. */
function describeHistogram({ name, unit, bars }: Histogram): string {
  const highest = Math.max(...bars.map(({ count }) => count));
  const lines = bars.map(({ upTo, count }) => {
    const size = `${upTo === 0 ? '0' : `up to ${Number(upTo.toPrecision(1))}`} ${unit}`;
    return `    ${size.padEnd(16)} ${String(count).padStart(9)}  ${'█'.repeat(Math.ceil((40 * count) / highest))}\n`;
  });
  return `\n  ${name}\n${lines.join('')}`;
}
