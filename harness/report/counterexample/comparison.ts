import type { History } from 'knossos-js';
import { OK, printJson } from 'knossos-js/results';
import type { ShownOperation } from '../../record/result.ts';
import { listsByKey, type ListRead } from './compared-lists.ts';
import { formatCount, formatKeyInSentence, formatName, formatValue } from '../format.ts';
import type { Proof } from './proof.ts';

/**
 * A table that shows the results of a counterexample's reads side by side, if those results are lists or sets. It
 * includes only the parts that demonstrate the violation.
 *
 * ```
 *   position   client 3   client 8        has element       n1    n2     n3
 *   56         171        171             993 and 28 more   yes   [no]   yes
 *   57         [174]      [175]           1204              yes   yes    [no]
 * ```
 */
export interface Comparison {
  readonly caption: string;
  /** The column headings. The first describes the row labels, and each of the others identifies a read. */
  readonly headings: readonly string[];
  readonly rows: readonly Row[];
}

interface Row {
  readonly heading: string;
  readonly cells: readonly { readonly text: string; readonly isMarked?: boolean }[];
}

/** How many neighboring elements the table shows before and after a list element that demonstrates the violation. */
const CONTEXT = 2;
/**
 * The maximum number of highlighted rows in the table that compares reads. A row shows either the lists' elements at
 * one index, or a group of set elements.
 */
const MOST_ROWS = 8;
const MOST_READS = 9;

/**
 * Builds the table that compares a counterexample's reads. Returns `undefined` if no read returned a list or a set, or
 * if nothing in them stands out. If `history` is given, a convergence violation is shown by comparing all replicas.
 */
export function comparisonOf(proof: Proof, history?: History): Comparison | undefined {
  const { operations, impossible, counterexample } = proof;
  const { anomaly, checker } = counterexample;
  const keys = listsByKey(operations, checker);
  const key = keys.get(anomaly.key)?.reads.length ? anomaly.key : impossible.key;
  const found = keys.get(key);
  if (found === undefined || found.reads.length === 0) return undefined;
  const replicas = checker === 'convergence' && history ? lastReads(history, key) : [];
  const reads = (replicas.length > 0 ? replicas : found.reads).slice(0, MOST_READS);
  const lists = reads.map(({ items }) => items);
  const suspects = reads.filter(({ operation }) => replicas.length > 0 || operation === impossible);
  const rows = found.isSet ? setRows(lists, suspects, found.added) : listRows(lists, found.added);
  // A single short list needs no table, because the figure shows it in full.
  if (rows.length === 0 || (lists.length === 1 && lists.flat().length < 3)) return undefined;
  const lengths = { heading: 'in all', cells: lists.map(({ length }) => ({ text: formatCount(length) })) };
  const of = key === undefined ? '' : ` of ${formatKeyInSentence(key)}`;
  return {
    caption:
      replicas.length > 0
        ? `The last read${of} on each node`
        : `The ${reads.length > 1 ? 'reads' : 'read'}${of}`,
    headings: [
      found.isSet ? 'has element' : 'position',
      ...reads.map(({ operation: { process, node } }) =>
        replicas.length > 0
          ? formatName(node ?? '')
          : `client ${process}${node === undefined ? '' : ` via ${formatName(node)}`}`,
      ),
    ],
    rows: [...rows, lengths],
  };
}

/** Returns each node's last successful read of the key. */
function lastReads(history: History, key: ShownOperation['key']): ListRead[] {
  const [read, index] = [history.names.indexOf('read'), history.keys.indexOf(key as string)];
  const last = new Map<number, number>();
  for (let id = 0; id < history.length; id++)
    if (history.f[id] === read && history.key[id] === index && history.outcome[id] === OK)
      last.set(history.node[id] as number, id);
  return [...last.values()]
    .map((id) => history.operation(id))
    .flatMap(({ process, node, output }) =>
      node !== undefined && Array.isArray(output) ? { operation: { process, node }, items: output } : [],
    )
    .toSorted((a, b) => a.operation.node.localeCompare(b.operation.node, 'en', { numeric: true }));
}

type Lists = readonly (readonly unknown[])[];

/**
 * Returns the rows of the table that compares lists. The rows show the first difference between the lists, the first
 * duplicate element and the appended elements, each with its neighbors.
 */
function listRows(lists: Lists, added: readonly unknown[]): Row[] {
  const texts = lists.map((list) => list.map(print));
  const longest = texts.reduce((a, b) => (b.length > a.length ? b : a));
  const difference = longest.findIndex((entry, i) => texts.some((list) => list[i] !== entry));
  const wanted = new Set(added.map(print));
  const marked = texts.map((list) => {
    const seen = new Set<string>();
    const twice = list.filter((entry) => seen.size === seen.add(entry).size);
    const repeated = twice.find((entry) => wanted.has(entry)) ?? twice[0];
    const positions = [...list.keys()].filter((i) => list[i] === repeated || wanted.has(list[i] as string));
    const lacksOne = lists.length === 1 && positions.length === 0 && wanted.size > 0;
    return new Set([
      ...(difference < 0 ? [] : [difference]),
      ...positions,
      ...(lacksOne ? [list.length] : []),
    ]);
  });
  const decisive = [...new Set(marked.flatMap((positions) => [...positions]))].slice(0, MOST_ROWS);
  const shown = [...longest.keys(), longest.length].filter((i) =>
    i < longest.length ? decisive.some((at) => Math.abs(at - i) <= CONTEXT) : decisive.includes(i),
  );
  const gap = { heading: '…', cells: lists.map(() => ({ text: '' })) };
  return shown.flatMap((position, i) => {
    const cells = lists.map((list, read) => ({
      text:
        position < list.length ? formatValue(list[position]) : position === list.length ? 'end of list' : '',
      isMarked: marked[read]?.has(position) === true,
    }));
    const row = { heading: String(position), cells };
    return position > (shown[i - 1] ?? -1) + 1 ? [gap, row] : [row];
  });
}

/**
 * Returns the rows of the table that compares sets. An element is listed if any read in `suspects` omitted it or
 * returned it more than once. Elements that the counterexample's operations added come first, and elements that occur
 * in the same sets share a row.
 */
function setRows(sets: Lists, suspects: readonly ListRead[], added: readonly unknown[]): Row[] {
  const counts = new Map(sets.map((set) => [set, Map.groupBy(set, print)]));
  const copies = (element: unknown) => (set: readonly unknown[]) =>
    counts.get(set)?.get(print(element))?.length ?? 0;
  const elements = new Map([...added, ...sets.flat()].map((element) => [print(element), element]));
  const odd = [...elements.values()].filter((element) =>
    suspects.some(({ items }) => copies(element)(items) !== 1),
  );
  const groups = [...Map.groupBy(odd, (element) => sets.map(copies(element)).join()).values()];
  const rest = groups.slice(MOST_ROWS).flat().length;
  return [
    ...groups.slice(0, MOST_ROWS).map(([element, ...others]) => ({
      heading: `${formatValue(element)}${others.length > 0 ? ` and ${formatCount(others.length)} more` : ''}`,
      cells: sets
        .map(copies(element))
        .map((n) => ({ text: ['no', 'yes'][n] ?? `${n} times`, isMarked: n !== 1 })),
    })),
    ...(rest > 0 ? [{ heading: `${formatCount(rest)} more`, cells: sets.map(() => ({ text: '…' })) }] : []),
  ];
}

const print = (element: unknown): string => printJson(element ?? null);
