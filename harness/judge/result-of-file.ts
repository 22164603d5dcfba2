import type { History, MapLine, Verdict } from 'knossos-js';
import { escapeControls } from 'knossos-js/results';
import type { Result } from '../record/result.ts';
import { checkedOf, withinLimit, type Checked } from './checked.ts';
import { faultsOf } from './counterexample.ts';
import { violatedPart } from './result-of.ts';
import { summarize } from './sentence.ts';
import { emptyStatistics, statisticsOfFile } from './statistics.ts';
import type { Annotation } from '../record/annotations.ts';

/** A history file and the outcome of checking it. */
export interface CheckedFile {
  /** The name of the report. */
  readonly run: string;
  readonly verdict: Verdict & { readonly map?: readonly MapLine[] };
  /**
   * The parsed history. It is absent if the file has no timestamps, because operations cannot be drawn without them.
   */
  readonly history?: History;
  readonly annotations: readonly Annotation[];
  readonly recheck: string;
  readonly checkMs: number;
}

/**
 * Converts the outcome of checking a history file into the format of a run's result, so that the same report can be
 * generated for it. Faults are known only if Labrys recorded the history, and there is no command for reproducing the
 * run.
 */
export function resultOfFile({
  run,
  verdict: checked,
  history,
  annotations,
  recheck,
  checkMs,
}: CheckedFile): Result {
  const { checker, valid, reason, anomalies, facts, histograms, parts, map } = checked;
  const examined: Checked = history ? checkedOf(checked, history, annotations) : { verdict: checked };
  const { shown } = examined;
  const { extents } = examined.verdict;
  const verdict = valid === true ? 'pass' : valid === false ? 'violation' : 'undecided';
  const checks: Verdict[] = [
    {
      checker,
      valid,
      anomalies: withinLimit(examined.verdict.anomalies),
      facts,
      reason,
      extents,
      histograms,
      parts,
    },
  ];
  const gathered = history ? statisticsOfFile(history, annotations) : emptyStatistics;
  return {
    schema: 'labrys/result@3',
    run,
    verdict,
    ...summarize({
      verdict,
      checks,
      findings: [],
      statistics: gathered,
      cutShort: undefined,
      extents: extents ?? [],
      violation: shown ?? firstAnomaly(anomalies),
      areFaultsKnown: gathered.faults.length > 0,
    }),
    ...(shown && {
      counterexample: {
        checker: violatedPart(checked, shown.anomaly),
        ...shown,
        ...faultsOf(shown.operations, gathered.faults),
      },
    }),
    checks,
    ...(map && { map }),
    evidence: [],
    metrics: { ...gathered.metrics, checkMs },
    environment: {},
    reproduce: '',
    recheck: escapeControls(recheck),
    files: {},
  };
}

/** Returns the first anomaly without any operations, so that the summary consists only of the checker's explanation. */
function firstAnomaly([anomaly]: Verdict['anomalies']) {
  return anomaly && { anomaly, operations: [] };
}
