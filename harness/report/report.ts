import { dirname, join } from 'node:path';
import type { ReadHistory } from 'knossos-js';
import { reportPage } from './page.ts';
import { replaceFile } from './replace-file.ts';
import { readRun, type RunFiles } from './run-files.ts';
import { sinceWhen } from './nights/since.ts';
import { readUpTo, trendLine } from './nights/trend.ts';

/**
 * Writes the report of a run, `index.html`, from the files in its folder. Returns the report's path.
 *
 * It never changes the verdict, so it can be repeated at any time, on any machine. An existing report is replaced atomically.
 * If the caller has the history, it is not read again.
 */
export async function renderRun(folder: string, read?: ReadHistory): Promise<string> {
  const run = await readRun(folder, read);
  const since = await sinceOf(run, dirname(folder));
  const path = join(folder, 'index.html');
  await replaceFile(path, reportPage({ ...run, ...(since !== undefined && { since }) }));
  return path;
}

/** Compares the run with earlier ones of the same test in its results folder. */
async function sinceOf({ plan, result }: RunFiles, results: string): Promise<string | undefined> {
  const line = trendLine(plan, result);
  const ofTest = (await readUpTo(results, line)).filter(({ test }) => test === line.test);
  const index = ofTest.findIndex(({ run }) => run === line.run);
  return sinceWhen([...ofTest.slice(0, index < 0 ? ofTest.length : index), line]);
}
