import { mkdirSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { FileResult } from 'knossos-js/cli';
import { resultOfFile } from '../judge/result-of-file.ts';
import type { Plan } from '../record/plan.ts';
import { runId } from '../plan/run-id.ts';
import { reportPage } from '../report/page.ts';
import { versionOf } from '../support/version.ts';
import { knownAnnotation } from '../record/annotations.ts';
import { maskedCopy } from '../support/secrets.ts';

/**
 * Writes the HTML report for a history file into a new directory in `results`, and returns the report's path. The page
 * is the same as for a run, but the directory contains no other files, so it does not count as a run. Secrets are
 * masked in `history` itself.
 */
export function writeFileReport(
  { report, history, marks }: FileResult,
  {
    results,
    command,
    checkMs,
  }: { readonly results: string; readonly command: string; readonly checkMs: number },
): string {
  const { file, model, format } = report;
  const annotations = marks.map((mark) => knownAnnotation(maskedCopy(mark)));
  // The history has been checked, and is too large to copy.
  for (const table of [history.errors, history.keys, history.values] as unknown[][])
    for (const [i, value] of table.entries()) table[i] = maskedCopy(value);
  const hasTimes = history.length > 0 && areFinite(history.callTime);
  const run = runId(new Date(), basename(file), model, 0).replace(/-0$/, '');
  const plan: Plan = {
    format: 'labrys/plan@3',
    run,
    seed: 0,
    system: basename(file),
    name: basename(file),
    options: {},
    workload: { name: model, options: {} },
    runtime: 'local',
    nodes: history.nodes,
    clients: countDistinct(history.process),
    phases: [],
    quorum: 'mix',
    faults: [],
    requires: { okOperations: 0, faultsConfirmed: false },
    deadlineMs: 0,
    check: { seconds: 0, memoryBytes: 0 },
    reproduce: '',
    versions: { labrys: versionOf() },
  };
  const result = resultOfFile({
    run,
    verdict: maskedCopy(report),
    annotations,
    ...(hasTimes && { history }),
    recheck: command,
    checkMs,
  });
  const folder = join(results, run);
  mkdirSync(folder, { recursive: true });
  const path = join(folder, 'index.html');
  writeFileSync(
    path,
    reportPage({
      plan,
      result,
      annotations,
      file: { path: file, format },
      ...(hasTimes
        ? { history }
        : { historyProblem: 'The file has no timestamps, so its operations cannot be drawn.' }),
    }),
  );
  return path;
}

// These loops are several times faster than the methods of a typed array, which matters for millions of operations.
function areFinite(numbers: Float64Array): boolean {
  for (let i = 0; i < numbers.length; i++) if (!Number.isFinite(numbers[i])) return false;
  return true;
}

function countDistinct(numbers: Int32Array): number {
  const distinct = new Set<number>();
  for (let i = 0; i < numbers.length; i++) distinct.add(numbers[i] as number);
  return distinct.size;
}
