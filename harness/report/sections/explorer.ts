import { embed, type EmbeddableRun } from '../explorer/embed.ts';
import { html, type Html } from '../markup/html.ts';
import { totalsOf } from './totals.ts';
import type { RecordedFault } from '../../record/recorded-faults.ts';
import { formatCount, plural, formatDuration } from '../format.ts';

const PAGE_BYTES = 8e6;
/** The number of bytes to reserve for the markup and text around the timeline's data. */
const FRAME_BYTES = 2000;

/**
 * Renders an interactive timeline of all operations, which is the only part of the page that needs JavaScript.
 * `otherBytes` is the size of the rest of the page.
 */
export function explorer(run: EmbeddableRun, faults: readonly RecordedFault[], otherBytes = 0): Html {
  const mostBytes = (run.pageBytes ?? PAGE_BYTES) - otherBytes - FRAME_BYTES;
  return html`<section class="card" id="explore">
    <h2>All operations <small>${summary(run)}</small></h2>
    ${timeline(run, faults, mostBytes)}
    ${run.historyProblem !== undefined && html`<p class="empty">${run.historyProblem}</p>`}
  </section>`;
}

function summary({ history, result }: EmbeddableRun): string {
  if (history === undefined) return '';
  const { ok, failed, unknown } = totalsOf(history);
  const counts = `${plural(ok + failed + unknown, 'operation')}: ${formatCount(ok)} ok, ${formatCount(failed)} failed, ${formatCount(unknown)} unknown`;
  if (result === undefined) return counts;
  const { p50, p99 } = result.metrics.latencyMs;
  return `${counts} · median latency ${formatDuration(p50 / 1000)}, 99th percentile ${formatDuration(p99 / 1000)}`;
}

/** Renders the timeline itself, without the section's heading. */
function timeline(run: EmbeddableRun, faults: readonly RecordedFault[], mostBytes: number): Html | false {
  const { history, historyProblem } = run;
  if (history === undefined || history.length === 0)
    return historyProblem === undefined && html`<p class="empty">No operation was recorded.</p>`;
  const seconds = faults.reduce(
    (last, { from, to = from }) => Math.max(last, to),
    Math.max(0.001, totalsOf(history).seconds),
  );
  const { templates, operations } = embed({ ...run, history }, faults, seconds, mostBytes);
  return html`<run-explorer>
      <p class="empty">The timeline of all operations needs JavaScript.</p>
      ${templates} </run-explorer
    >${
      operations < (run.long ?? history).length &&
      html`<p class="so">
        Throughput and latency cover the whole run. The lanes and the filter include only
        ${formatCount(operations)} operations: the first, the last, and those around violations and faults.
        All operations are in history.jsonl.
      </p>`
    }`;
}
