import { html, type Html } from '../../report/markup/html.ts';
import { colour } from '../../report/markup/palette.ts';
import { scroll } from '../../report/sections/scroll.ts';
import { element, picture, px } from '../../report/markup/svg.ts';
import { formatCount, plural, formatDuration } from '../../report/format.ts';
import { describeCounts } from '../../report/known-problems.ts';
import { linkTo, reportOf, rowOf } from './link.ts';
import { NIGHTS } from '../keep/old-lines.ts';
import type { Campaign, Night, CampaignTest } from '../campaign/campaign.ts';
import {
  changeLabel,
  detailOf,
  filterData,
  isOfSwarm,
  outcomeLabels,
  subjectOf,
  swarmCountsOf,
  type OutcomeTone,
} from '../reports/labels.ts';
import { nightLabel } from '../../report/trend/trend.ts';

/**
 * Renders the table of all tests, with one square per nightly run. A square is green for the expected result, and
 * otherwise has another color and a symbol.
 */
export function allTests({ tests, nights }: Campaign, folders: ReadonlySet<string>): Html | '' {
  const latest = nights.slice(-NIGHTS);
  // Omit the tests that did not run in any of these nightly runs, because they have presumably been removed from the
  // configuration.
  const shown = tests.filter((test) => latest.includes((test.nights.at(-1) as Night).night));
  if (shown.length === 0) return '';
  return html`<section class="card" id="tests">
    <h2>
      Tests
      <small
        >${plural(shown.length, 'test')} · each square links to one nightly run, with the newest on the
        right</small
      >
    </h2>
    ${scroll(
      'Tests',
      html`<table class="tbl broad stack">
        <thead>
          <tr>
            <th>Test</th>
            <th>Tonight</th>
            <th>${plural(latest.length, 'night')}</th>
            <th class="num">Operations</th>
            <th class="num">ops/s</th>
            <th class="num">p99 latency</th>
          </tr>
        </thead>
        <tbody>
          ${shown.map((test) => row(test, latest, folders))}
        </tbody>
      </table>`,
    )}
  </section>`;
}

function row(test: CampaignTest, nights: readonly string[], folders: ReadonlySet<string>): Html {
  const last = test.nights.at(-1) as Night;
  const { worst } = last;
  const { tone, label } = tonightLabel(test, nights);
  const counts = swarmCountsOf(last.runs);
  const details = [detailOf(worst), counts && describeCounts(counts)].filter(Boolean);
  return html`<tr ${filterData(worst, last.outcome)}>
    <td>
      ${linkTo(worst, folders, html`<b>${subjectOf(worst)}</b>`)}<br /><small class="quiet"
        >${details.join(' · ')}</small
      >
    </td>
    <td><span class="pill ${tone}">${label}</span></td>
    <td>${squares(test, nights, folders)}</td>
    <td class="num">${formatCount((counts ?? worst).operations)}</td>
    ${speed(test)}
  </tr>`;
}

/** Renders the rate and the latency. A swarm has neither, because each of its tests has its own workload and rate. */
function speed({ nights }: CampaignTest): Html {
  const { worst } = nights.at(-1) as Night;
  if (isOfSwarm(worst))
    return html`<td class="num"></td>
      <td class="num"></td>`;
  const latencies = nights.slice(-NIGHTS).map((night) => night.worst.p99Ms);
  return html`<td class="num">${formatCount(worst.operationsPerSecond)}</td>
    <td class="num">
      ${latencies.length > 1 && sparkline(latencies, `p99 latency by night, last ${formatDuration(worst.p99Ms / 1000)}`)}
      ${formatDuration(worst.p99Ms / 1000)}
    </td>`;
}

/**
 * Returns a label that shows the test's result in the latest nightly run. If the test was not part of that run, the
 * label shows how long ago it last ran.
 */
function tonightLabel(
  test: CampaignTest,
  nights: readonly string[],
): { readonly tone: OutcomeTone | ''; readonly label: string } {
  const last = test.nights.at(-1) as Night;
  const ago = nights.length - 1 - nights.indexOf(last.night);
  if (ago > 0) return { tone: '', label: `last run ${plural(ago, 'night')} ago` };
  return changeLabel(test) ?? outcomeLabels[last.outcome];
}

function squares(test: CampaignTest, nights: readonly string[], folders: ReadonlySet<string>): Html {
  const byName = new Map(test.nights.map((night) => [night.night, night]));
  return html`<div class="squares">${nights.map((name) => square(byName.get(name), folders))}</div>`;
}

/**
 * Renders the colored square that shows a test's outcome in one nightly run. The square links to the report of the run
 * that determined the outcome. If that run's directory was deleted, it links to the run's row in the list of runs.
 */
function square(night: Night | undefined, folders: ReadonlySet<string>): Html {
  if (night === undefined) return html`<i></i>`;
  const { glyph, tone, label } = outcomeLabels[night.outcome];
  const href = reportOf(night.worst, folders) ?? `#${rowOf(night.worst)}`;
  const title = `${nightLabel(night.night)}: ${label}`;
  // Add an `aria-label` if the link contains a symbol, because screen readers would otherwise read out the symbol
  // instead of the title.
  return tone === 'good'
    ? html`<a href="${href}" title="${title}"></a>`
    : html`<a href="${href}" title="${title}" aria-label="${title}" class="${tone}">${glyph}</a>`;
}

/** Renders a small line chart that is scaled from 0 to the largest value, with a dot at the last value. */
function sparkline(values: readonly number[], label: string): Html {
  const [width, height] = [84, 18];
  const largest = Math.max(...values, Number.MIN_VALUE);
  const x = (i: number) => 2 + (i / (values.length - 1)) * (width - 6);
  const y = (value: number) => height - 3 - (value / largest) * (height - 8);
  const d = values.map((value, i) => `${i === 0 ? 'M' : 'L'}${px(x(i))} ${px(y(value))}`).join('');
  const last = { cx: x(values.length - 1), cy: y(values.at(-1) as number) };
  return picture(
    width,
    height,
    label,
    element('path', { d, fill: 'none', stroke: colour('muted'), 'stroke-width': 1.6 }),
    element('circle', { ...last, r: 2.6, fill: colour('accent') }),
  );
}
