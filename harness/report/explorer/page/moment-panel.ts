import { INFO } from 'knossos-js/results';
import { formatCount, formatDuration } from '../../format.ts';
import { lowerBound } from '../../../support/lower-bound.ts';
import type { PackedLogLine } from '../manifest.ts';
import { button, createElement } from './dom.ts';
import { formatMicros, formatOperation, keyOf } from './format-operation.ts';
import type { LoadedRun } from './load.ts';
import { reportedAt, roleAt, valueAt, type Known } from './replica-state.ts';
import type { TimelineView } from './timeline.ts';
import { WORD } from '../columns.ts';

/**
 * The maximum numbers of items that the panel shows: log lines per node, messages per operation, and nodes in the
 * overview table.
 */
const [LINES, MESSAGES, NODES] = [4, 40, 7];
const HELP = 'Click the timeline or enter a time to see the state of each node.';

/**
 * A panel that shows the cluster at the selected time: each node's state and latest log lines, and the messages of the
 * selected operation. Its controls are not recreated when the time changes, so that they keep the keyboard focus.
 */
export class MomentPanel {
  readonly element: HTMLElement;
  /** A short version of the panel, which is placed next to the timeline so that it is visible without scrolling. */
  readonly summary: HTMLElement = createElement('div', { class: 'summary' });
  readonly #timeline: TimelineView;
  readonly #time = createElement('input', { type: 'number', min: '0', step: 'any' });
  readonly #keys = createElement('input', { spellcheck: 'false' });
  readonly #faults = createElement('span', { class: 'quiet' }, HELP);
  readonly #nodes = createElement('ul', { class: 'replicas' });
  readonly #path = createElement('div', { class: 'path' });
  #selected = -1;
  #shown = '';

  constructor(timeline: TimelineView) {
    this.#timeline = timeline;
    this.#time.addEventListener('change', () => timeline.showMoment(this.#time.valueAsNumber * 1e6));
    this.#keys.addEventListener('input', () => this.update());
    const controls = createElement(
      'div',
      { class: 'controls' },
      createElement('h3', {}, 'Point in time'),
      createElement('label', {}, 'seconds ', this.#time),
      createElement('label', {}, 'keys ', this.#keys),
      this.#faults,
    );
    this.element = createElement(
      'div',
      { class: 'moment', tabindex: '-1' },
      controls,
      this.#nodes,
      this.#path,
    );
  }

  update(): void {
    const { run, moment, selected } = this.#timeline;
    if (selected !== this.#selected) {
      this.#selected = selected;
      this.#path.replaceChildren(...(selected < 0 ? [] : messageList(this.#timeline)));
      if (selected >= 0) this.#keys.value = keysOf(run, selected, this.#timeline.focusedAnomaly).join(', ');
    }
    if (this.#shown === '' && moment === undefined) return;
    // When the user first selects a time, and no operation is selected, show the nodes' values for the key of the first
    // anomaly.
    if (this.#shown === '' && selected < 0 && this.#keys.value === '')
      this.#keys.value = keysOf(run, run.manifest.anomalies[0]?.operations[0] ?? 0).join(', ');
    const shown = `${moment} ${selected} ${this.#keys.value}`;
    if (shown === this.#shown) return;
    this.#shown = shown;
    this.#time.value = moment === undefined ? '' : (moment / 1e6).toFixed(6);
    for (const step of this.#path.querySelectorAll('button'))
      step.setAttribute('aria-pressed', String(step.value === String(moment)));
    if (moment === undefined) {
      this.#faults.textContent = HELP;
      this.summary.replaceChildren();
      return this.#nodes.replaceChildren();
    }
    const faults = run.manifest.faults.filter(({ from, to }) => from * 1e6 <= moment && moment < to * 1e6);
    this.#faults.textContent = faults.map(({ what }) => what).join(', ') || 'no fault';
    const keys = this.#keys.value.split(',').map((key) => key.trim());
    // Ignore empty key names, unless the run has no named keys. In that case, the empty name stands for the workload's
    // single, unnamed key.
    const named = keys.filter((key) => key !== '' || run.manifest.keys.length === 0);
    const { nodes } = run.manifest.context;
    const facts = nodes.map((_, node) => factsOf(run, node, named, moment));
    this.#nodes.replaceChildren(...facts.map((ofNode, node) => replica(run, node, ofNode, moment)));
    const reveal = (): void => {
      this.element.scrollIntoView({ block: 'nearest' });
      this.element.focus({ preventScroll: true });
    };
    this.summary.replaceChildren(
      createElement('h3', {}, `The nodes at ${formatMicros(moment, 6)}`),
      overview(nodes, facts),
      button('All nodes, their logs and messages ↓', reveal, { class: 'text' }),
    );
  }
}

/**
 * Returns the keys whose values the panel shows when an operation is selected. A transaction, such as
 * `append x 1, read y`, can have several keys. All of them are shown, unless the transaction is part of an anomaly, in
 * which case the anomaly's keys are shown.
 */
function keysOf(run: LoadedRun, row: number, focused = -1): readonly string[] {
  if (keyOf(run, row) !== '') return [keyOf(run, row)];
  const { anomalies } = run.manifest;
  const anomaly = [anomalies[focused], ...anomalies].find((one) => one?.operations.includes(row));
  if (anomaly !== undefined && anomaly.keys.length > 0) return anomaly.keys;
  return run.manifest.keysOfWords[(run.input[row] as number) - WORD] ?? [];
}

type Facts = readonly (readonly [name: string, known: Known])[];

function factsOf(run: LoadedRun, node: number, keys: readonly string[], time: number): Facts {
  const { role, term } = roleAt(run, node, time);
  return [
    ['role', role],
    ['term', term],
    ['log', reportedAt(run, node, 'log', '', time)],
    ...keys.map((key) => [key === '' ? 'value' : `value of ${key}`, valueAt(run, node, key, time)] as const),
  ];
}

function textOf({ text, inferred }: Known): Node[] {
  if (text === undefined) return [createElement('i', {}, 'unknown')];
  return [createElement('b', {}, text), ...(inferred ? [createElement('i', {}, ' inferred')] : [])];
}

function replica(run: LoadedRun, node: number, facts: Facts, time: number): HTMLElement {
  const rows = facts.flatMap(([name, known]) => [
    createElement('dt', {}, name),
    createElement('dd', {}, ...textOf(known), known.note && createElement('small', {}, ` ${known.note}`)),
  ]);
  const name = createElement('h4', {}, run.manifest.context.nodes[node]);
  return createElement(
    'li',
    {},
    name,
    createElement('dl', { class: 'kv' }, ...rows),
    lastLines(run, node, time),
  );
}

/**
 * Renders a table with one row per node. The columns show the node's role, its term, its log positions and the value
 * of the first key. Apart from the role, a column is left out if it is unknown for all nodes.
 */
function overview(names: readonly string[], nodes: readonly Facts[]): HTMLElement {
  const isShown = (_: unknown, column: number): boolean =>
    column === 0 || (column < 4 && nodes.some((facts) => facts[column]?.[1].text !== undefined));
  const heads = ['node', ...(nodes[0] ?? []).filter(isShown).map(([name]) => name)];
  const rows = nodes.slice(0, NODES).map((facts, node) => {
    const cells = facts.filter(isShown).map(([, known]) => createElement('td', {}, ...textOf(known)));
    return createElement('tr', {}, createElement('th', { scope: 'row' }, names[node]), ...cells);
  });
  const head = createElement('tr', {}, ...heads.map((name) => createElement('th', { scope: 'col' }, name)));
  return createElement('table', {}, head, ...rows);
}

function lastLines({ logLines, manifest }: LoadedRun, node: number, time: number): HTMLElement {
  const lines: string[] = [];
  const after = lowerBound(0, logLines.length, (i) => (logLines[i] as PackedLogLine)[1] <= time);
  for (let i = after - 1; i >= 0 && lines.length < LINES; i--) {
    const [writer, at, text] = logLines[i] as PackedLogLine;
    if (writer === node) lines.unshift(`${formatMicros(at)} ${text}`);
  }
  if (manifest.context.logsTruncated)
    lines.push('Later lines may be missing. The full log is in the run’s directory.');
  else if (lines.length === 0) lines.push('No log lines before this moment.');
  return createElement('ol', { class: 'near' }, ...lines.map((line) => createElement('li', {}, line)));
}

/** Lists the messages of the selected operation. Each timestamp is a button that shows the cluster at that time. */
function messageList(timeline: TimelineView): Node[] {
  const { run, selected: row, path } = timeline;
  const { messages, manifest } = run;
  const { nodes, messageNames } = manifest.context;
  const step = (time: number, label: string) =>
    button(`${label} ${formatMicros(time, 6)}`, () => timeline.showMoment(time), {
      class: 'text',
      value: String(time),
    });
  const item = (...children: readonly (Node | string)[]) => createElement('li', {}, ...children);
  const items = path.slice(0, MESSAGES).map((i) => {
    const [sent, arrived, term] = [messages.sent[i], messages.arrived[i], messages.term[i]] as [
      number,
      number,
      number,
    ];
    const [from, to] = [messages.from, messages.to].map(
      (column) => nodes[column[i] as number] ?? `client ${messages.client[i]}`,
    );
    const what = `${from} → ${to} ${messageNames[messages.name[i] as number]}${term < 0 ? '' : `, term ${term}`}`;
    const title = createElement(messages.client[i] === -1 ? 'span' : 'b', {}, what);
    // Show a single timestamp if the send and arrival times are equal. They are equal for messages between a real node
    // and a client, because only the node records a time.
    if (arrived === sent) return item(title, step(sent, 'at'));
    if (arrived === Infinity)
      return item(title, step(sent, 'sent'), createElement('span', { class: 'bad' }, 'no arrival recorded'));
    return item(title, step(sent, 'sent'), step(arrived, 'arrived'), formatDuration((arrived - sent) / 1e6));
  });
  return [
    createElement('h3', {}, `Messages of ${formatOperation(run, row)}`),
    createElement('p', { class: 'quiet' }, sourceOf(timeline)),
    createElement(
      'ol',
      { class: 'near' },
      item(createElement('span', {}, 'operation called'), step(run.start[row] as number, 'at')),
      ...items,
      path.length > MESSAGES && item(`and ${formatCount(path.length - MESSAGES)} more`),
      run.outcome[row] !== INFO &&
        item(createElement('span', {}, 'operation returned'), step(run.end[row] as number, 'at')),
    ),
  ];
}

/** Returns a note that explains where the list of messages came from and how reliable it is. */
function sourceOf({ run, path }: TimelineView): string {
  const { messageCount, messagesTruncated, causesInferred } = run.manifest.context;
  if (messageCount === 0) return 'Unknown: the nodes reported no messages.';
  const missing = messagesTruncated ? ' This page includes only the messages near anomalies and faults.' : '';
  if (path.length === 0) return `Unknown: no record of this request is available from any node.${missing}`;
  if (path.every((i) => run.messages.client[i] === -1))
    return (
      'Inferred from timestamps only. These are all the messages of the node during ' +
      `the operation, so some may belong to other requests.${missing}`
    );
  const source = causesInferred
    ? 'Inferred from the order of events on each node, so some messages may belong to other requests and some may be missing.'
    : 'Traced by the simulation. These are the messages that the request caused or ' +
      'that led to its response. A message can serve several requests.';
  const isAlone = path.every((i) => run.messages.client[i] !== -1);
  return `${isAlone ? 'No message between nodes was found. ' : ''}${source}${missing}`;
}
