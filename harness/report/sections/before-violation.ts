/** The section under the counterexample, which shows what the nodes were doing before the violation. */
import { annotationsNamed } from '../../record/annotations.ts';
import { electionsOf, restartsOf } from '../../record/node-changes.ts';
import { disturbingFaults, recordedFaults } from '../../record/recorded-faults.ts';
import type { Election } from '../../record/result.ts';
import { lowerBound } from '../../support/lower-bound.ts';
import { actorOf, invocationOf, replyOf, type Proof } from '../counterexample/proof.ts';
import { formatName, formatTime, plural } from '../format.ts';
import { capitalise } from '../headline.ts';
import { html, type Html } from '../markup/html.ts';
import { nodeIntervals } from '../nodes/intervals.ts';
import type { LogEntry } from '../nodes/logs.ts';
import { reportsOf } from '../nodes/reports.ts';
import { NOT_LEADER } from '../nodes/states.ts';
import type { RunFiles } from '../run-files.ts';
import { formatFault } from '../verdict-sentence.ts';
import { scroll } from './scroll.ts';

/** An entry of the timeline. Times in this file are in seconds since the start of the run. */
interface Row {
  readonly at: number;
  readonly node?: string | undefined;
  readonly text: string;
  readonly kind: 'line' | 'change' | 'fault' | 'operation' | 'violation' | 'gap';
  /** True if the time is only approximate. */
  readonly isRough?: boolean | undefined;
}

/** The numbers of elections and restarts that are listed: the first after the counterexample began, and the last. */
const CHANGES = { first: 3, last: 6 };
/** The maximum numbers of log lines and of faults in the timeline. */
const MOST = { lines: 400, faults: 60 };
/** The timeline begins this long before the first operation, election or restart that it shows. */
const LEAD = 1;
/** The timeline ends this long after the violation. */
const TAIL = 0.05;
/** The maximum number of nodes in the table. */
const MOST_NODES = 15;

/**
 * Renders the elections and restarts that preceded a violation, the state of each node at that time, and the logs of all
 * nodes on one timeline. The result is empty if none of these is known, or if the violation has no time.
 */
export function beforeViolation(run: RunFiles, proof: Proof | undefined): Html | '' {
  const period = periodOf(run, proof);
  if (period === undefined) return '';
  const { from, at, to } = period;
  const all = changesOf(run, to);
  const first = all.filter((one) => one.at >= from).slice(0, CHANGES.first);
  const changes = all.filter((one, i) => i >= all.length - CHANGES.last || first.includes(one));
  // The list of the events before a violation already has the logs, and selects them by the violated key.
  if (run.result.counterexample?.leadUp && changes.length === 0) return '';
  const table = nodeTable(run, at);
  const rows = timelineOf(run, proof, period, changes);
  if (changes.length === 0 && table === '' && rows.length === 0) return '';
  return html`<section class="card" id="before">
    <h2>Before the violation <small>an event that came first is not necessarily the cause</small></h2>
    <div class="pair">
      <div>
        <h3>Elections and restarts</h3>
        ${changes.length === 0 ? html`<p class="quiet">None was observed.</p>` : rowList(changes)}
        ${all.length > changes.length && html`<p class="quiet">Not shown: ${plural(all.length - changes.length, 'other')}.</p>`}
      </div>
      ${table}
    </div>
    ${
      rows.length > 0 &&
      html`<h3>
          Logs of all nodes
          <small
            >in the order of their own timestamps; ≈ marks a time at which Labrys saw a line or an
            event</small
          >
        </h3>
        <div class="output from-end" tabindex="0" role="group" aria-label="Logs of all nodes">
          ${rowList(rows)}
        </div>`
    }
  </section>`;
}

const rowList = (rows: readonly Row[]): Html =>
  html`<ol class="events">
    ${rows.map(
      ({ at, node = '', text, kind, isRough }) =>
        html`<li class="is-${kind}">
          <time>${kind !== 'gap' && `${isRough ? '≈' : ''}${formatTime(at, 4)}`}</time>
          <b>${formatName(node)}</b> <span>${text}</span>
        </li>`,
    )}
  </ol>`;

interface Period {
  /** The invocation of the counterexample's first operation. */
  readonly from: number;
  /** The invocation of the impossible operation, or the time of a violation that has none. */
  readonly at: number;
  /** The time by which the violation had happened. */
  readonly to: number;
}

function periodOf({ result, annotations }: RunFiles, proof: Proof | undefined): Period | undefined {
  if (proof) {
    const { call, return: to = call } = proof.impossible;
    return { from: proof.operations[0]?.call ?? call, at: call, to };
  }
  if (result.verdict !== 'violation') return undefined;
  const { leadUp, anomaly } = result.counterexample ?? {};
  const reports = reportsOf(annotations);
  const [crash] = annotationsNamed(annotations, 'crash');
  const at =
    leadUp?.at ??
    reports.find(({ explanation }) => anomaly?.explanation.includes(explanation))?.at ??
    (crash ? (crash.details?.since ?? crash.time) / 1e9 : reports[0]?.at);
  return at === undefined ? undefined : { from: at, at, to: at };
}

/** Returns the elections, restarts and crashes that may have happened before `until`, in chronological order. */
function changesOf({ annotations, states = [] }: RunFiles, until: number): Row[] {
  const seen = electionsOf(annotations);
  // What a node has recorded or printed itself has a better time than a poll, and may show a leader that no poll saw.
  const terms = Map.groupBy(
    states.filter(({ kind }) => kind === 'term'),
    ({ node }) => node,
  );
  const own = states
    .filter(({ kind, text, isPolled }) => kind === 'role' && text === 'leader' && !isPolled)
    .map(({ node, from, to }): Election => {
      const term = terms.get(node)?.findLast((one) => one.from <= Math.min(from + 1e6, to))?.text;
      return { node, at: from / 1e9, ...(Number.isFinite(Number(term)) && { term: Number(term) }) };
    });
  const isRecorded = ({ node, term, at, since = at }: Election): boolean =>
    own.some(
      (one) =>
        one.node === node &&
        // A line that was seen just after the violation may have been written before it.
        (one.at <= until || one.at > until + TAIL) &&
        (term !== undefined && one.term !== undefined
          ? one.term === term
          : since - LEAD <= one.at && one.at <= at),
    );
  const elections = [...own.filter(({ at }) => at > 0), ...seen.filter((one) => !isRecorded(one))]
    .filter(({ at, since = at }) => since <= until)
    .map(({ node, term, at, since }): Row => {
      const doubt = at > until ? '. Polls cannot tell whether that was before the violation' : '';
      const text = `becomes the leader${term === undefined ? '' : ` in term ${term}`}${doubt}`;
      return { at, node, text, kind: 'change', isRough: since !== undefined };
    });
  const others = [
    ...restartsOf(annotations).map(({ node, at }): Row => ({
      at,
      node,
      text: 'is restarted',
      kind: 'change',
    })),
    ...annotationsNamed(annotations, 'crash').map(({ time, nodes = [], details }): Row => ({
      at: (details?.since ?? time) / 1e9,
      node: nodes[0],
      text: details?.title === undefined ? 'crashes' : `crashes: ${formatName(details.title, 160)}`,
      kind: 'change',
      isRough: true,
    })),
  ];
  return [...elections, ...others.filter(({ at }) => at <= until)].toSorted((a, b) => a.at - b.at);
}

/** Renders what each node had last reported at a time. A column is left out if no node has a value for it. */
function nodeTable({ plan, annotations, states = [] }: RunFiles, at: number): Html | '' {
  const intervals = nodeIntervals(annotations, recordedFaults(annotations), Infinity);
  const restarts = restartsOf(annotations);
  const hasPolls = intervals.some(({ role }) => role === 'leader');
  const rows = plan.nodes.slice(0, MOST_NODES).map((node) => {
    const current = intervals.filter((one) => one.node === node && one.from <= at && at < one.to);
    const polled = current.find(({ role }) => role !== undefined);
    const halted = current.find(({ role }) => role === undefined);
    // A fault ends only when its nodes are ready, but they may respond as soon as they have been restarted.
    const isStarting =
      halted?.kind !== 'paused' &&
      restarts.some((one) => one.node === node && (halted?.from ?? at) < one.at && one.at <= at);
    const cell = (kind: string, otherwise: string | number | undefined): Html | undefined => {
      const last = states.findLast((one) => one.node === node && one.kind === kind && one.from <= at * 1e9);
      if (last && (at * 1e9 <= last.to || otherwise === undefined)) {
        const when =
          at * 1e9 <= last.to ? `since ${formatTime(last.from / 1e9)}` : `until ${formatTime(last.to / 1e9)}`;
        return html`${formatName(last.text, 120)} <small>${when}</small>`;
      }
      return otherwise === undefined
        ? undefined
        : html`${formatName(String(otherwise))} <small>as polled</small>`;
    };
    const role = cell('role', halted ? undefined : (polled?.role ?? (hasPolls ? NOT_LEADER : undefined)));
    return {
      node,
      cells: [
        halted ? html`<b>${isStarting ? 'starting' : halted.label}</b>${role && html`; ${role}`}` : role,
        cell('term', polled?.term),
        cell('log', undefined),
      ],
    };
  });
  const columns = ['Role', 'Term', 'Log'].flatMap((name, i) =>
    rows.some(({ cells }) => cells[i]) ? { name, i } : [],
  );
  if (columns.length === 0) return '';
  const title = `The nodes at ${formatTime(at)} s`;
  return html`<div>
    <h3>${title} <small>as they last reported</small></h3>
    ${scroll(
      title,
      html`<table class="tbl">
        <thead>
          <tr>
            <th>Node</th>
            ${columns.map(({ name }) => html`<th>${name}</th>`)}
          </tr>
        </thead>
        <tbody>
          ${rows.map(
            ({ node, cells }) =>
              html`<tr>
                <th scope="row">${formatName(node)}</th>
                ${columns.map(({ i }) => html`<td>${cells[i] ?? html`<small>not reported</small>`}</td>`)}
              </tr>`,
          )}
        </tbody>
      </table>`,
    )}
  </div>`;
}

/** Merges the log lines with the operations, faults, elections and restarts. The result is empty if no line is near. */
function timelineOf(
  { logs = [], annotations }: RunFiles,
  proof: Proof | undefined,
  period: Period,
  changes: readonly Row[],
): Row[] {
  const anchors = [period.from, ...changes.map(({ at }) => at), period.to];
  const [begin, end] = [Math.min(...anchors) - LEAD, Math.max(...anchors) + TAIL];
  const isShown = ({ at }: { readonly at: number }): boolean => begin <= at && at <= end;
  const lines = linesNear(logs.filter(isShown), anchors);
  if (lines.length === 0) return [];
  const faults = [
    ...disturbingFaults(recordedFaults(annotations)).flatMap((fault) => [
      { at: fault.from, text: `Fault: ${formatFault(fault)} begins.` },
      { at: fault.to ?? Infinity, text: `Fault: ${formatFault(fault)} has ended.` },
    ]),
    ...annotationsNamed(annotations, 'step').map(({ time, what }) => ({
      at: time / 1e9,
      text: `Step: ${formatName(what, 120)}.`,
    })),
  ]
    .filter(isShown)
    .toSorted((a, b) => a.at - b.at)
    .slice(-MOST.faults)
    .map((one): Row => ({ ...one, kind: 'fault' }));
  const violation: Row = { at: period.to, text: 'The violation is observed.', kind: 'violation' };
  const operations = proof ? operationRows(proof).filter(isShown) : [violation];
  return [...faults, ...lines, ...changes, ...operations].toSorted((a, b) => a.at - b.at);
}

const operationRows = (proof: Proof): Row[] =>
  proof.operations.flatMap((operation): Row[] => {
    const { node, call, return: returned } = operation;
    const kind = operation === proof.impossible ? 'violation' : 'operation';
    const [actor, invocation] = [capitalise(actorOf(proof, operation)), invocationOf(proof, operation)];
    const called: Row = { at: call, node, text: `${actor} calls ${invocation}.`, kind };
    if (returned === undefined) return [called];
    return [
      called,
      { at: returned, node, text: `${actor}: ${invocation} → ${replyOf(proof, operation)}`, kind },
    ];
  });

/**
 * Selects at most {@link MOST} lines, and says how many are missing between them. Each anchor gets an equal share, so that
 * a burst of output in one place cannot displace the lines around the others. Most of a share precedes its anchor.
 */
function linesNear(lines: readonly LogEntry[], anchors: readonly number[]): Row[] {
  const share = lines.length <= MOST.lines ? Infinity : Math.floor(MOST.lines / anchors.length);
  const places = anchors.map((at) => lowerBound(0, lines.length, (i) => (lines[i] as LogEntry).at <= at));
  const isNear = (i: number): boolean =>
    places.some((place) => place - 0.75 * share <= i && i < place + 0.25 * share - 1);
  const rows: Row[] = [];
  let skipped = 0;
  for (const [i, line] of lines.entries()) {
    if (isNear(i)) rows.push({ ...line, kind: 'line' });
    else skipped++;
    if (skipped === 0 || (i + 1 < lines.length && !isNear(i + 1))) continue;
    rows.push({
      at: line.at,
      text: `${plural(skipped, 'line')} omitted; see nodes/ in the run’s directory`,
      kind: 'gap',
    });
    skipped = 0;
  }
  return rows;
}
