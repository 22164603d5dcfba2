import { escapeControls } from 'knossos-js/results';
import type { Result, RunVerdict } from '../../record/result.ts';
import { capitalise, headline, checkOutcomes, verdictTones } from '../headline.ts';
import { html, type Html } from '../markup/html.ts';
import { nodeReports } from '../nodes/reports.ts';
import type { Proof } from '../counterexample/proof.ts';
import type { RunFiles } from '../run-files.ts';
import { furtherFacts, sentenceParts } from '../verdict-sentence.ts';
import { formatCount, plural, formatDuration, formatName, formatValue, nameOfSystem } from '../format.ts';
import { localCommand } from '../../support/hints.ts';
import { isErrorLine } from '../../support/inspect-error.ts';
import { printableLine } from '../../support/last-output.ts';
import { knownProblemsIn } from '../../record/signature.ts';
import { describeCounts, extentOfKnown, knownProblem, unknownExamples } from '../known-problems.ts';
import { checkChip } from './check-chip.ts';
import { replayCommand } from '../replay-command.ts';
import { causeOf, retestCommand, shrinkCommand } from '../shrink-command.ts';
import { NO_PROOF, statementOf } from '../../record/statement.ts';

/**
 * Renders the verdict section, which contains the verdict sentence, a few facts, all checks, and the commands that
 * reproduce the run.
 */
export function verdict(run: RunFiles, proof: Proof | undefined): Html {
  const { plan, result } = run;
  const { glyph, chip } = headline(plan, result);
  const tone = verdictTones[result.verdict];
  return html`<section class="card verdict ${tone}" id="verdict">
    <div class="say">
      <p class="tag ${tone}">
        <span class="disc" aria-hidden="true"><span>${glyph}</span></span
        >${chip}
      </p>
      ${result.unconfirmed !== undefined && html`<p class="warn">${escapeControls(result.unconfirmed)}</p>`}
      ${result.unrepeatable !== undefined && html`<p class="warn">${escapeControls(result.unrepeatable)}</p>`}
      ${sentences(result)} ${known(result)} ${lastOutput(result)} ${reports(result)}
      <ul class="facts">
        ${facts(run, proof).map((fact) => html`<li>${fact}</li>`)}
      </ul>
      <ul class="models" aria-label="Checks">
        ${checkOutcomes(result).map(checkChip)}${disclaimer(run)}${linkToModels(run)}
      </ul>
    </div>
    ${commands(run)}
  </section>`;
}

/**
 * Renders the heading of the verdict, which is normally the verdict sentence. If Labrys knows how widespread a
 * violation is, the heading states that instead, and the verdict sentence follows as an example.
 */
function sentences(result: Result): Html {
  const sentence = sentenceParts(result).map(({ text, kind }) =>
    kind === 'plain' ? text : html`<code class="${kind}">${text}</code>`,
  );
  return result.extent === undefined
    ? html`<h1${long(result) && html` class="long"`}>${sentence}</h1>`
    : html`<h1>${capitalise(result.extent)}</h1>
        <p class="example">${sentence}</p>`;
}

/** Renders the known problems that the run shows. */
function known(result: Result): Html | false {
  const problems = knownProblemsIn(result.symptoms);
  return (
    problems.length > 0 &&
    html`<div class="reports known">
      <h2>${extentOfKnown(result)}</h2>
      <ul>
        ${problems.map((problem) => html`<li>${knownProblem(problem)}</li>`)}
        ${unknownExamples(result).map((text) => html`<li><b>${text}</b></li>`)}
      </ul>
    </div>`
  );
}

/**
 * Renders the last output of each process that failed. Only the first box is expanded, so that all the boxes are
 * visible without scrolling.
 */
function lastOutput({ lastOutput: all = [] }: Result): Html[] {
  return all.map(({ what, lines }, i) =>
    lines.length === 0
      ? html`<div class="reports"><h2>${printableLine(what)}. It printed nothing.</h2></div>`
      : html`<details class="reports" ${i === 0 && html`open`}>
          <summary>${printableLine(what)}. Its last output:</summary>
          ${outputBox(lines)}
        </details>`,
  );
}

/**
 * Renders output in a scrollable box. The box starts out scrolled to the end, unless the error message is near the top.
 */
function outputBox(lines: readonly string[]): Html {
  const error = lines.findLastIndex(isErrorLine);
  const start = error >= 0 && error < lines.length / 2 ? 'from-top' : 'from-end';
  return html`<div class="output ${start}" tabindex="0" role="group" aria-label="Last output">
    <pre class="log">${lines.map((line) => [printableLine(line), html`<br />`])}</pre>
  </div>`;
}

/** Renders the violations that the nodes reported about themselves. */
function reports(result: Result): Html | false {
  const { first, all } = nodeReports(result);
  const list = (texts: readonly string[]): Html =>
    html`<ul>
      ${texts.map((text) => html`<li>${formatName(text, 2000)}</li>`)}
    </ul>`;
  return (
    first.length > 0 &&
    html`<div class="reports">
      <h2>Reported by the nodes</h2>
      ${list(first)}
      ${
        all.length > 0 &&
        html`<details>
          <summary>All reports in full</summary>
          ${list(all)}
        </details>`
      }
    </div>`
  );
}

/** Returns whether the verdict sentence is long enough to need a smaller font. */
function long(result: Result): boolean {
  return statementOf(result).text.length > 150;
}

function facts({ plan, result, since }: RunFiles, proof: Proof | undefined): Html[] {
  const { metrics } = result;
  const items = [
    ...(since === undefined ? [] : [html`<b>${since}</b>`]),
    ...(plan.swarm && result.verdict !== 'pass'
      ? [html`This test represents a swarm of ${describeCounts(plan.swarm)}.`]
      : []),
    ...furtherFacts(result, proof).map((text) => html`${text}`),
  ];
  if (proof !== undefined)
    items.push(
      html`Minimal counterexample:
        <b>${formatCount(proof.counterexample.anomaly.operations.length || proof.operations.length)}</b> of
        ${plural(metrics.operations, 'operation')}.`,
    );
  // The verdict sentence normally explains why a run is undecided. Add a separate note only if the run exercised the
  // system too little.
  if (result.reasonKind === 'too little happened') items.push(html`Not enough evidence`);
  if (metrics.operations === 0) return items;
  if (proof === undefined && metrics.faults > 0)
    items.push(
      html`<b>${formatCount(metrics.overlappedFaults)}</b> operations overlapped a fault,
        <b>${metrics.faultsConfirmed}</b> of ${plural(metrics.faults, 'fault')} confirmed`,
    );
  if (proof === undefined)
    items.push(
      html`<b>${formatCount(metrics.operationsPerSecond)}</b> operations/s for
        ${formatDuration(metrics.seconds)}`,
    );
  if (metrics.messages !== undefined)
    items.push(
      html`<b>${formatCount(metrics.messages)}</b> messages between nodes,
        <b>${(metrics.messages / metrics.operations).toFixed(1)}</b> per operation`,
    );
  return items;
}

function disclaimer({ result }: RunFiles): Html | '' {
  if (result.verdict === 'pass') return html`<li class="m">${NO_PROOF}</li>`;
  if (result.verdict === 'undecided') return html`<li class="m">Neither a pass nor a violation.</li>`;
  return '';
}

function linkToModels({ result: { map = [] } }: RunFiles): Html | false {
  return (
    map.some(({ proof }) => proof !== 'proven') &&
    html`<li class="m"><a href="#models">all ${map.length} consistency models</a></li>`
  );
}

const titles = {
  pass: 'Run again',
  violation: 'Reproduce',
  undecided: 'Run again',
  'could-not-run': 'Try again',
} as const satisfies Record<RunVerdict, string>;

function commands({ plan, result, file }: RunFiles): Html {
  if (file !== undefined)
    return html`<div class="next">
      <h2>Check this history again</h2>
      ${command(localCommand(result.recheck))}
      <dl class="kv">
        <dt>file</dt>
        <dd>${file.path} (${file.format} format)</dd>
        <dt>model</dt>
        <dd>${plan.workload.name}</dd>
      </dl>
    </div>`;
  const settings = Object.entries(plan.options);
  const replay = replayCommand(plan, result);
  const shrink = shrinkCommand(plan, result);
  const retest = retestCommand(plan, result);
  const repeatability =
    plan.runtime === 'vm' || (plan.runtime === 'sim' && result.unrepeatable === undefined)
      ? 'the same run, byte for byte'
      : 'the same plan; may take several attempts';
  return html`<div class="next">
    <h2>
      ${titles[result.verdict]} ${result.verdict !== 'could-not-run' && html`<small>${repeatability}</small>`}
    </h2>
    ${command(localCommand(result.reproduce))}
    ${
      result.verdict !== 'could-not-run' &&
      html`<h2>Check this history again <small>needs no cluster</small></h2>
        ${command(localCommand(result.recheck))}`
    }
    ${
      replay !== undefined &&
      html`<h2>Replay <small>up to the violation, then open a shell beside the nodes</small></h2>
        ${command(localCommand(replay))}`
    }
    ${
      shrink !== undefined &&
      html`<h2>Shrink <small>to the smallest test that still fails</small></h2>
        ${command(localCommand(shrink))}`
    }
    ${
      retest !== undefined &&
      html`<h2>Confirm a fix</h2>
        <p>${causeOf(plan)}</p>
        ${command(localCommand(retest))}
        <h2>The test before it was shrunk</h2>
        ${command(localCommand(plan.shrunk?.from ?? ''))}`
    }
    <dl class="kv">
      <dt>system</dt>
      <dd>
        ${nameOfSystem(plan)}
        ${plan.versions['system']}${plan.bug !== undefined && html` <b>with bug ${plan.bug}</b>`}${settings.length > 0 && html` <span class="mono">${settings.map(([name, value]) => `${name}=${formatValue(value)}`).join(' ')}</span>`}
      </dd>
      <dt>runtime</dt>
      <dd>${plan.runtime}, ${plural(plan.nodes.length, 'node')}, ${plural(plan.clients, 'client')}</dd>
    </dl>
  </div>`;
}

/** Renders a shell command that can be selected with one click. `copy.js` adds a button that copies it. */
function command(line: string): Html {
  return html`<pre class="cmd"><code>${line}</code></pre>`;
}
