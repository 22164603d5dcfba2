import type { PropertyResult, Result } from '../../record/result.ts';
import { printableLine } from '../../support/last-output.ts';
import type { ProofStep } from '../counterexample/surroundings.ts';
import { formatName } from '../format.ts';
import { html, type Html } from '../markup/html.ts';
import type { RunFiles } from '../run-files.ts';
import {
  failureKinds,
  propertyCounts,
  propertyGlyph,
  leadUpLines,
  leadUpLogLines,
  leadUpOmissions,
  leadUpTitle,
  type LeadUpLine,
} from '../lead-up.ts';
import { scroll } from './scroll.ts';
import { stepList } from './steps.ts';

/**
 * Renders the events that led up to a violation: the operations on the affected key, the faults that occurred around
 * the same time, and the services' log lines from that period.
 */
export function leadUpSection({ result, history, logs = [], otherLogs = [] }: RunFiles): Html | '' {
  const leadUp = result.counterexample?.leadUp;
  if (leadUp === undefined) return '';
  const allLogs = [...logs, ...otherLogs].toSorted((a, b) => a.at - b.at);
  const lines = [...leadUpLines(result), ...leadUpLogLines(leadUp, allLogs, history?.keys ?? [])];
  const { lastLines = [] } = leadUp;
  return html`<section class="card" id="story">
    <h2>${leadUpTitle(leadUp)} <small>times are in seconds since the start of the run</small></h2>
    <div class="story">
      ${stepList(lines.toSorted((a, b) => a.at - b.at).map(stepOf), 3)}
      ${leadUpOmissions(leadUp) !== '' && html`<p class="quiet">${leadUpOmissions(leadUp)}</p>`}
      ${lastLines.length > 0 && html`<pre class="log">${lastLines.map((line) => [printableLine(line), html`<br />`])}</pre>`}
    </div>
  </section>`;
}

function stepOf({ at, kind, text }: LeadUpLine): ProofStep {
  if (kind === 'log') return { at, text: html`<code>${text}</code>`, isAside: true };
  if (kind === 'violation') return { at, text: html`<b>${text}</b>`, kind: 'violated' };
  return { at, text: html`${text}`, ...(kind === 'fault' && { kind: 'report' }) };
}

const TONES = { held: 'good', violated: 'bad', undecided: 'warn', 'not reached': 'quiet' } as const;

/** Renders the user-defined properties, and shows how often each was evaluated. */
export function propertiesSection({ properties = [], metrics }: Result): Html | '' {
  if (properties.length === 0) return '';
  const row = (property: PropertyResult): Html => {
    const { name, kind, source, location, outcome, explanation } = property;
    return html`<tr>
      <td>${formatName(name, 200)}</td>
      <td>
        ${source === 'log' ? 'rare path' : `${kind}, ${source}`}${location && ` at ${formatName(location, 120)}`}
      </td>
      <td>
        <span class="${TONES[outcome]}"
          >${propertyGlyph(property)} ${source === 'log' && outcome === 'held' ? 'reached' : outcome}</span
        >${explanation && html`<br />${formatName(explanation, 1000)}`}${failureKinds(property).map((line) => html`<br />${line}`)}
      </td>
      <td>${propertyCounts(property, metrics.faults > 0)}</td>
    </tr>`;
  };
  return html`<section class="card" id="properties">
    <h2>Properties <small>invariants, checks, assertions and rare paths</small></h2>
    ${scroll(
      'Properties',
      html`<table class="tbl broad stack">
        <thead>
          <tr>
            <th>Property</th>
            <th>Kind</th>
            <th>Result</th>
            <th>Evaluations</th>
          </tr>
        </thead>
        <tbody>
          ${properties.map(row)}
        </tbody>
      </table>`,
    )}
  </section>`;
}
