import { html, type Html } from '../markup/html.ts';
import { formatTime, formatName, plural } from '../format.ts';
import { scroll } from './scroll.ts';
import { annotationsNamed, type Annotation } from '../../record/annotations.ts';

/** The maximum number of incidents to show. A limit is needed because a node may crash over and over. */
const SHOWN = 30;

/**
 * Renders the problems that occurred independently of the injected faults, such as node crashes, client errors, and
 * periods in which Labrys was too slow to record exact times.
 */
export function incidents(annotations: readonly Annotation[]): Html | '' {
  const found = annotationsNamed(annotations, 'crash', 'stop', 'client failure', 'coarse', 'errors');
  if (found.length === 0) return '';
  return html`<section class="card" id="incidents">
    <h2>Incidents <small>that Labrys did not inject</small></h2>
    ${scroll(
      'Incidents',
      html`<table class="tbl">
        <tbody>
          ${found.slice(0, SHOWN).map(
            (annotation) =>
              html`<tr>
                <td class="num">${formatTime(annotation.time / 1e9)} s</td>
                <td>
                  <span class="warn">!</span> ${formatName(annotation.what, 200)}${lastLines(annotation)}
                </td>
              </tr>`,
          )}
        </tbody>
      </table>`,
    )}
    ${found.length > SHOWN && html`<p class="empty">and ${plural(found.length - SHOWN, 'later incident')}, in history.jsonl.</p>`}
  </section>`;
}

/** Renders the last lines of output from a node or client that crashed. */
function lastLines(annotation: Annotation): Html | '' {
  const lines =
    annotation.name === 'crash' || annotation.name === 'stop' || annotation.name === 'client failure'
      ? annotation.details?.lastLines
      : undefined;
  if (lines === undefined || lines.length === 0) return '';
  return html`<pre class="log">${lines.map((line) => [formatName(line, 400), html`<br />`])}</pre>`;
}
