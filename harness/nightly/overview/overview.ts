import { existsSync, readFileSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { html, type Html } from '../../report/markup/html.ts';
import { allTests } from './all-tests.ts';
import { changes } from './changes.ts';
import { readNightPlans } from '../campaign/night-plan.ts';
import { lastNightOf, type Campaign } from '../campaign/campaign.ts';
import { runList } from './run-list.ts';
import { headlineOf, nightSummary } from './summary.ts';
import { standingOf } from '../../record/signature.ts';
import {
  isPartialResult,
  nightLabel,
  readTrend,
  trendLine,
  type TrendLine,
} from '../../report/trend/trend.ts';
import { writeFromTrend } from '../reports/write-from-trend.ts';
import { readVerdict } from '../../report/run-files.ts';
import { brand, themeChoice } from '../../report/sections/header.ts';
import { progressLinks } from '../serve/progress-links.ts';
import type { RunInProgress } from '../serve/runs-in-progress.ts';
import { renderDocument } from '../../report/markup/document.ts';
import { moveOldLines } from '../keep/old-lines.ts';
import { writeFailure } from '../../support/inspect-error.ts';

const scripts = [new URL('./filter.js', import.meta.url), new URL('./squares.js', import.meta.url)];
/** Each script is wrapped in a block, so that the scripts' top-level names do not conflict. */
const resultsScript: string = scripts.map((url) => `{\n${readFileSync(url, 'utf8')}}\n`).join('');

/**
 * Writes the `index.html` of a results directory, and returns its path. The page shows the summary and changes of the
 * latest nightly run, the history of every test, and the list of runs. Invalid files are skipped and listed on the
 * page. Runs whose directories were deleted are taken from `trend.jsonl`.
 */
export function renderResults(results: string): Promise<string> {
  return writeFromTrend(results, 'index.html', () => resultsPage(results));
}

/**
 * Archives the old lines of `trend.jsonl` and rewrites the overview page. Commands call this after adding runs to a
 * results directory. A failure is only printed, because it does not affect any verdict.
 */
export async function updateOverview(results: string, print: (line: string) => void): Promise<void> {
  moveOldLines(results);
  await renderResults(results).catch((error: unknown) =>
    print(`${join(results, 'index.html')} cannot be written: ${writeFailure(error)}`),
  );
}

/**
 * Returns the HTML document that {@link renderResults} writes. If any runs are in progress, the page links to them and
 * reloads itself.
 */
export async function resultsPage(
  results: string,
  inProgress: readonly RunInProgress[] = [],
): Promise<string> {
  const problems: string[] = [];
  const onProblem = (problem: string): void => void problems.push(problem);
  const plans = await readNightPlans(results);
  const trend = readTrend(results, onProblem);
  // Include only directories that have a result. A run in progress has no verdict yet, and a killed run never gets one.
  const folders = new Set(
    (await readdir(results, { withFileTypes: true }))
      .filter((entry) => entry.isDirectory() && existsSync(join(results, entry.name, 'result.json')))
      .map(({ name }) => name),
  );
  const listed = new Set(trend.map(({ run }) => run));
  const unlisted = await linesOf(
    results,
    [...folders].filter((name) => !listed.has(name)),
    onProblem,
  );
  const lines = [...unlisted, ...trend];
  return pageOf(lines, folders, lastNightOf(lines, plans), inProgress, problems);
}

/** Summarizes each of the runs in these directories in the format of `trend.jsonl`, oldest first. */
async function linesOf(
  results: string,
  folders: readonly string[],
  onProblem: (problem: string) => void,
): Promise<readonly TrendLine[]> {
  const runs = await Promise.all(
    folders.map(async (folder) => {
      const verdict = await readVerdict(join(results, folder)).catch((error: Error) =>
        onProblem(error.message),
      );
      if (!verdict) return [];
      // A swarm is listed as one test. Its other tests are listed only if something unknown went wrong in them.
      const { plan, result } = verdict;
      const needsAttention = result.hasBadNews && standingOf(result) !== 'known';
      return isPartialResult(plan, result) && !needsAttention ? [] : [{ folder, plan, result }];
    }),
  );
  return runs
    .flat()
    .toSorted((a, b) => (a.plan.run < b.plan.run ? -1 : 1))
    .map(({ folder, plan, result }) => ({ ...trendLine(plan, result), run: folder }));
}

function pageOf(
  lines: readonly TrendLine[],
  folders: ReadonlySet<string>,
  campaign: Campaign,
  inProgress: readonly RunInProgress[],
  problems: readonly string[],
): string {
  const { text, tone } = headlineOf(campaign);
  const sections = [
    ['tonight', 'Tonight'],
    ['tests', 'Tests'],
    ['runs', 'Runs'],
  ] as const;
  return renderDocument(
    {
      title: `Labrys: ${text}`,
      description: text,
      verdict: ({ good: 'pass', bad: 'violation', warn: 'undecided' } as const)[tone],
      script: resultsScript,
      ...(inProgress.length > 0 && { reloadSeconds: 5 }),
    },
    html`<header class="top">
        ${brand}<span class="crumb">results<i>/</i>${nightLabel(campaign.nights.at(-1) ?? 'no runs')}</span>
        <nav aria-label="This page">${sections.map(([id, name]) => html`<a href="#${id}">${name}</a>`)}</nav>
        ${themeChoice}
      </header>
      <main class="wrap">
        ${progressLinks(inProgress)} ${nightSummary(campaign)} ${changes(campaign, folders)}
        ${allTests(campaign, folders)} ${lines.length > 0 && runList(lines, campaign, folders)}
        ${invalidFiles(problems)}
      </main>`,
  );
}

/**
 * Renders the list of invalid files, which were edited or are incomplete. The runs that they belong to are missing from
 * the page.
 */
function invalidFiles(problems: readonly string[]): Html | false {
  return (
    problems.length > 0 &&
    html`<section class="card" id="invalid">
      <h2>Ignored <small>these files are invalid; all others are shown</small></h2>
      ${problems.toSorted().map((problem) => html`<p class="mono">${problem}</p>`)}
    </section>`
  );
}
