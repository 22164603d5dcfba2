import { formatCount, formatName, plural, startOf } from '../../report/format.ts';
import { html, type Html } from '../../report/markup/html.ts';
import { scroll } from '../../report/sections/scroll.ts';
import { detailOf, filterData, outcomeLabels, subjectOf, swarmCountsOf } from '../reports/labels.ts';
import { linkTo, reportOf, rowOf } from './link.ts';
import { outcomeOf, type Campaign, type Night, type NightOutcome } from '../campaign/campaign.ts';
import { isKnown } from '../campaign/known-violations.ts';
import type { SwarmCounts } from '../../record/plan.ts';
import { knownProblemsIn, standingOf } from '../../record/signature.ts';
import { describeCounts, extentOfKnown, knownProblem } from '../../report/known-problems.ts';
import { NIGHTS, RECENT_LINES } from '../keep/old-lines.ts';
import { reproduceOf } from '../../report/trend/regression.ts';
import { nightLabel, type TrendLine } from '../../report/trend/trend.ts';

/** The totals of a swarm, and all of its recorded runs. */
interface Swarm {
  readonly counts: SwarmCounts;
  readonly runs: readonly TrendLine[];
}

interface Listed {
  readonly line: TrendLine;
  readonly outcome: NightOutcome;
  /** The swarm that the row stands for, if any. */
  readonly swarm?: Swarm | undefined;
}

/** The order in which the runs of one day are listed, by outcome. */
const ORDER: readonly NightOutcome[] = [
  'violation',
  'missed',
  'could-not-run',
  'undecided',
  'known',
  'found',
  'pass',
];

/**
 * Renders the list of runs, newest day first, with unexpected results first within each day. The last
 * {@link RECENT_LINES} runs are always listed. An older run is listed only if it still has a directory, or if the table
 * of all tests links to it.
 */
export function runList(lines: readonly TrendLine[], campaign: Campaign, folders: ReadonlySet<string>): Html {
  const nights = campaign.tests.flatMap((test) => test.nights);
  const latest = new Set(campaign.nights.slice(-NIGHTS));
  const linked = new Set(nights.filter(({ night }) => latest.has(night)).map(({ worst }) => worst.run));
  const ofNights = new Map(
    nights.flatMap((night) => night.runs.map((line) => [line.run, listed(line, night)] as const)),
  );
  const day = ({ line }: Listed): string => line.night.slice(0, 10);
  const swarms = swarmsIn(lines, nights);
  const represented = new Set(swarms.values().flatMap(({ runs }) => runs.map(({ run }) => run)));
  const runs = lines
    // A swarm has one row. Its other tests are listed only if they need attention.
    .filter(
      (line) =>
        swarms.has(line.run) || !represented.has(line.run) || !(isKnown(line) || line.verdict === 'pass'),
    )
    .filter(({ run }, i) => i >= lines.length - RECENT_LINES || folders.has(run) || linked.has(run))
    .map((line): Listed => ({ ...(ofNights.get(line.run) ?? listed(line)), swarm: swarms.get(line.run) }))
    .toReversed()
    .toSorted((a, b) =>
      day(a) === day(b) ? ORDER.indexOf(a.outcome) - ORDER.indexOf(b.outcome) : day(a) < day(b) ? 1 : -1,
    );
  return html`<section class="card" id="runs">
    <h2>
      Runs
      <small
        >${plural(runs.length, 'run')} · newest day first; within a day, unexpected results come first</small
      >
    </h2>
    ${scroll(
      'Runs',
      html`<table class="tbl broad stack">
        <thead>
          <tr>
            <th>Verdict</th>
            <th>Test</th>
            <th>Result</th>
            <th class="num">Operations</th>
            <th class="num">Seed</th>
            <th class="num">Started</th>
          </tr>
        </thead>
        <tbody>
          ${runs.map((run) => row(run, folders))}
        </tbody>
      </table>`,
    )}
    <p class="empty">
      Old runs whose directories were deleted are not listed. They are recorded in trend.jsonl and
      trend-old.jsonl.
    </p>
  </section>`;
}

/**
 * Maps the name of each run that stands for a swarm to that swarm. If a nightly run has simulated a swarm with many
 * seeds, all of them count as one swarm.
 */
function swarmsIn(lines: readonly TrendLine[], nights: readonly Night[]): Map<string, Swarm> {
  const swarms = new Map<string, Swarm>();
  const bySeed = Map.groupBy(lines, ({ night, test, seed }) => JSON.stringify([night, test, seed]));
  for (const runs of bySeed.values())
    for (const { run, swarm } of runs) if (swarm) swarms.set(run, { counts: swarm, runs });
  for (const { worst, runs, searched } of nights) {
    const counts = searched && swarmCountsOf(runs);
    if (!counts) continue;
    for (const { run } of runs) swarms.delete(run);
    swarms.set(worst.run, { counts, runs });
  }
  return swarms;
}

/**
 * Returns a run with the outcome to show for it. A run counts as having missed a seeded bug only if no other seed in
 * the same nightly run found the bug.
 */
function listed(line: TrendLine, night?: Night): Listed {
  const isMiss = line.verdict !== 'violation' && night?.outcome === 'found';
  return { line, outcome: isMiss ? line.verdict : outcomeOf(line) };
}

function row({ line, outcome, swarm }: Listed, folders: ReadonlySet<string>): Html {
  const { glyph, tone, label } = outcomeLabels[outcome];
  const { run } = line;
  // The known tests of a swarm have no rows of their own.
  const shown = [line, ...(swarm?.runs.filter(isKnown) ?? [])];
  const signatures = [...new Set(shown.flatMap((one) => one.signatures ?? []))];
  const problems = knownProblemsIn(shown.flatMap(({ symptoms = [] }) => symptoms));
  const isPartlyKnown = standingOf(line) !== 'known' && knownProblemsIn(line.symptoms).length > 0;
  const hasReport = reportOf(line, folders) !== undefined;
  const cells = [
    html`<td><span class="${tone}">${glyph} ${label}</span></td>`,
    html`<td>${linkTo(line, folders, subjectOf(line))} <small>${detailOf(line)}</small></td>`,
    html`<td>
      ${[
        swarm && html`<b>${describeCounts(swarm.counts)}.</b> `,
        !(swarm && (outcome === 'known' || outcome === 'pass')) && formatName(line.sentence, 240),
        isPartlyKnown && html`<p>${extentOfKnown(line)}</p>`,
        problems.map((problem) => html`<p class="known">${knownProblem(problem)}</p>`),
        signatures.map((signature) => html`<code data-signature="${signature}">${signature}</code>`),
        !hasReport &&
          html`<small>No report is available. To repeat the run:</small><code>${reproduceOf(line)}</code>`,
      ]}
    </td>`,
    html`<td class="num">${formatCount((swarm?.counts ?? line).operations)}</td>`,
    html`<td class="num">${line.seed}</td>`,
    html`<td class="num" data-label="started">
      ${nightLabel(startOf(run) === undefined ? line.night : run)}
    </td>`,
  ];
  const night = html`data-night="${nightLabel(line.night)}"`;
  const attributes = [html`id="${rowOf(line)}" `, filterData(line, outcome), ' ', night];
  return html`<tr ${attributes}>
    ${cells}
  </tr>`;
}
