import type { Plan } from '../../plan/plan.ts';
import type { Result } from '../../record/result.ts';
import { bySeverity, headline, verdictTones } from '../headline.ts';
import { html, type Html } from '../html.ts';
import { NO_PROOF } from '../verdict-sentence.ts';
import { formatCount, formatName, plural, faultNamesOf, nameOfSystem, systemName } from '../format.ts';
import { scroll } from './scroll.ts';

/** A run in the results folder. */
export interface ListedRun {
  readonly folder: string;
  readonly plan: Plan;
  readonly result: Result;
}

/** More would make the page slow. `labrys list runs` lists all runs. */
const MOST_RUNS = 500;

/** All runs with their verdicts, failures first, then newest first. */
export function runList(runs: readonly ListedRun[]): Html {
  const sorted = runs.toSorted(
    (a, b) =>
      bySeverity.indexOf(a.result.verdict) - bySeverity.indexOf(b.result.verdict) ||
      (a.folder < b.folder ? 1 : -1),
  );
  const rest = sorted.length - MOST_RUNS;
  return html`<section class="card" id="runs">
    <h2>Runs <small>failures first, then newest first</small></h2>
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
            <th>Date</th>
          </tr>
        </thead>
        <tbody>
          ${sorted.slice(0, MOST_RUNS).map(row)}
        </tbody>
      </table>`,
    )}
    ${rest > 0 && html`<p class="empty">and ${plural(rest, 'other run')}; “labrys list runs” lists all</p>`}
  </section>`;
}

function row({ folder, plan, result }: ListedRun): Html {
  const { glyph, chip } = headline(plan, result);
  const faults = faultNamesOf(plan).join(' + ') || 'no faults';
  const test = `${nameOfSystem(plan)} · ${systemName(plan.workload.name)} · ${formatName(faults, 60)}${plan.bug === undefined ? '' : ` · bug ${formatName(plan.bug)}`}`;
  const safe = /^[\w][\w.-]*$/.test(folder);
  return html`<tr
    data-words="${`${test} ${chip} is:${result.verdict}`.toLowerCase()}"
    ${safe && html`data-run="${folder}"`}
  >
    <td><span class="${verdictTones[result.verdict]}">${glyph} ${chip}</span></td>
    <td>${safe ? html`<a href="./${folder}/index.html">${test}</a>` : test}</td>
    <td>${formatName(result.sentence.replace(NO_PROOF, '').trim(), 240)}</td>
    <td class="num">${formatCount(result.metrics.operations)}</td>
    <td class="num">${String(plan.seed)}</td>
    <td class="num">${when(plan.run)}</td>
  </tr>`;
}

/** The start time in a run's name: `2026-11-21 02:14`. */
function when(run: string): string {
  const [, day, hour, minute] = /^(\d{4}-\d\d-\d\d)T(\d\d)-(\d\d)/.exec(run) ?? [];
  return day === undefined ? '–' : `${day} ${hour}:${minute}`;
}
