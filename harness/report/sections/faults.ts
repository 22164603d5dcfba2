import type { Evidence } from '../../fault.ts';
import { mainPhase } from '../../record/main-phase.ts';
import { html, trusted, type Html } from '../markup/html.ts';
import { recoveries, type Recovery } from './recovery.ts';
import type { RunFiles } from '../run-files.ts';
import { formatFault } from '../verdict-sentence.ts';
import type { RecordedFault } from '../../record/recorded-faults.ts';
import { formatCount, formatTime, plural, formatDuration } from '../format.ts';
import { scroll } from './scroll.ts';

/**
 * The number of faults to show in the table. The rest are listed as plain text, because a run may have hundreds of
 * faults and each table row adds many elements to the page.
 */
const SHOWN = 12;
/** The maximum number of faults to list at all. This many lines take up about 400 kB. */
const LISTED = 3000;

/**
 * Renders the list of faults. For each fault, it shows how Labrys verified that the fault took effect, and how
 * throughput changed.
 */
export function faultList(
  faults: readonly RecordedFault[],
  { history, annotations }: Pick<RunFiles, 'history' | 'annotations'>,
): Html | '' {
  if (faults.length === 0) return '';
  const injected = faults.filter(({ tookEffect }) => tookEffect);
  // Measure throughput only during the main phase, because the load changes afterward.
  const { to: end = Infinity } = mainPhase(annotations) ?? {};
  const recoveryOf = new Map(
    history === undefined
      ? []
      : recoveries(history, injected.slice(0, LISTED + 1), end === Infinity ? undefined : end / 1e9).map(
          (recovery, i) => [injected[i], recovery] as const,
        ),
  );
  return html`<section class="card" id="faults">
    <h2>
      Faults
      <small
        >recovered: the time from healing the fault until throughput was back to 80 % of its earlier
        value</small
      >
    </h2>
    ${table(faults.slice(0, SHOWN), recoveryOf)}
    ${
      faults.length > SHOWN &&
      html`<details class="more">
        <summary>${plural(faults.length - SHOWN, 'more fault')}</summary>
        ${scroll('More faults', html`<pre class="log">${lines(faults.slice(SHOWN, LISTED), recoveryOf).map((line) => [line, trusted('\n')])}</pre>`)}
        ${faults.length > LISTED && html`<p class="empty">and ${plural(faults.length - LISTED, 'later fault')}, in history.jsonl.</p>`}
      </details>`
    }
  </section>`;
}

function table(
  faults: readonly RecordedFault[],
  recoveryOf: ReadonlyMap<RecordedFault | undefined, Recovery>,
): Html {
  return scroll(
    'Faults',
    html`<table class="tbl broad stack">
      <thead>
        <tr>
          <th>Fault</th>
          <th class="num">From</th>
          <th class="num">Healed</th>
          <th>Evidence</th>
          <th class="num">Throughput before → lowest</th>
          <th class="num">Recovered</th>
        </tr>
      </thead>
      <tbody>
        ${faults.map((fault) => row(fault, recoveryOf.get(fault)))}
      </tbody>
    </table>`,
  );
}

function row(fault: RecordedFault, recovery: Recovery | undefined): Html {
  return html`<tr>
    <td><b>${formatFault(fault)}</b></td>
    <td class="num" data-label="from">${formatTime(fault.from)} s</td>
    <td class="num" data-label="healed">${healed(fault)}</td>
    <td>${evidence(fault)}</td>
    <td class="num" data-label="throughput">${throughput(recovery)}</td>
    <td class="num" data-label="recovered">${recovered(recovery)}</td>
  </tr>`;
}

/** Formats the rows of the fault table as plain text. It omits the details of how each fault's effect was verified. */
function lines(
  faults: readonly RecordedFault[],
  recoveryOf: ReadonlyMap<RecordedFault | undefined, Recovery>,
): string[] {
  const rows = faults.map((fault) => {
    const recovery = recoveryOf.get(fault);
    return [
      formatFault(fault),
      `${formatTime(fault.from)} s`,
      healed(fault),
      outcomes[fault.evidence.outcome],
      throughput(recovery),
      recovered(recovery),
    ];
  });
  const widths = [0, 1, 2, 3, 4, 5].map((column) => Math.max(...rows.map((row) => row[column]?.length ?? 0)));
  return rows.map((row) =>
    row
      .map((cell, i) => cell.padEnd(widths[i] ?? 0))
      .join('  ')
      .trimEnd(),
  );
}

const outcomes = {
  confirmed: '✓ confirmed',
  skipped: '? skipped',
  indeterminate: '? not confirmed',
} as const satisfies Record<Evidence['outcome'], string>;

function evidence({ evidence: found }: RecordedFault): Html {
  return found.outcome === 'confirmed'
    ? html`<span class="good">${outcomes.confirmed}:</span> ${found.how}`
    : html`<span class="warn">${outcomes[found.outcome]}:</span> ${found.reason}`;
}

function healed({ tookEffect, wasUndone, to }: RecordedFault): string {
  return !tookEffect && !wasUndone ? '–' : to === undefined ? 'never' : `${formatTime(to)} s`;
}

function throughput(recovery: Recovery | undefined): string {
  if (recovery === undefined) return '–';
  const { before, lowest } = recovery;
  return `${before === undefined ? '–' : `${formatCount(before)}/s`} → ${formatCount(lowest)}/s`;
}

function recovered(recovery: Recovery | undefined): string {
  if (recovery === undefined) return '–';
  const { seconds, failover, reason } = recovery;
  if (seconds === undefined) return reason ?? '–';
  if (failover === undefined) return seconds === 0 ? 'immediately' : formatDuration(seconds);
  return failover === 0 ? 'no drop' : `during the fault, ${formatDuration(failover)} after it began`;
}
