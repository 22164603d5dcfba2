import type { Verdict } from 'knossos-js';
import { describeFact } from 'knossos-js/results';
import { violationExtent, glyphOf } from '../headline.ts';
import { html, type Html } from '../markup/html.ts';
import { formatCount, formatName, formatDuration } from '../format.ts';
import { scroll } from './scroll.ts';

/** Renders a table with the result, statistics and duration of every check. */
export function checks(verdicts: readonly Verdict[]): Html {
  if (verdicts.length === 0)
    return html`<section class="card" id="checks">
      <h2>Checks</h2>
      <p class="empty">Nothing was checked.</p>
    </section>`;
  return html`<section class="card" id="checks">
    <h2>Checks</h2>
    ${scroll(
      'Checks',
      html`<table class="tbl broad stack">
        <thead>
          <tr>
            <th>Check</th>
            <th>Result</th>
            <th>Statistics</th>
            <th class="num">Time</th>
          </tr>
        </thead>
        <tbody>
          ${verdicts.flatMap((verdict) => rows(verdict, 0))}
        </tbody>
      </table>`,
    )}
  </section>`;
}

function rows(verdict: Verdict, depth: number): Html[] {
  const tone = verdict.valid === true ? 'good' : verdict.valid === false ? 'bad' : 'warn';
  const result =
    verdict.valid === true
      ? 'passed'
      : verdict.valid === false
        ? violationExtent(verdict) || 'violation'
        : 'undecided';
  const row = html`<tr><td${depth > 0 && html` class="part"`}>${formatName(verdict.checker, 80)}</td><td><span class="${tone}">${glyphOf(verdict.valid)} ${result}</span>${verdict.reason !== undefined && html`<br />${verdict.reason}`}</td><td>${statistics(verdict)}</td><td class="num" data-label="time">${time(verdict)}</td></tr>`;
  return [row, ...(verdict.parts ?? []).flatMap((part) => rows(part, depth + 1))];
}

const timeFacts = ['milliseconds', 'ms', 'checkMs'];

/**
 * Lists the statistics that a checker reported. Numbers that JSON cannot represent, such as NaN, are read back as
 * `null` and omitted.
 */
function statistics({ facts }: Verdict): string {
  return Object.entries(facts)
    .filter(([fact, value]) => !timeFacts.includes(fact) && value !== 0 && value !== '' && value !== null)
    .map(([fact, value]) => formatName(describeFact(fact, formatFact(value)), 240))
    .join(' · ');
}

function formatFact(value: number | string): string {
  if (typeof value !== 'number') return formatName(value, 160);
  return Number.isInteger(value) ? formatCount(value) : String(value);
}

function time({ facts }: Verdict): string {
  const ms = timeFacts.map((fact) => facts[fact]).find((value) => typeof value === 'number');
  return typeof ms === 'number' ? formatDuration(ms / 1000) : '–';
}
