import { lowerBound } from '../../support/lower-bound.ts';
import type { TracedMessage } from '../nodes/message-trace.ts';
import type { LogEntry } from '../nodes/logs.ts';
import type { StateInterval } from '../nodes/states.ts';
import { CLIENTS } from '../../runtime.ts';
import { formatKey, formatName } from '../format.ts';
import type { MessageColumns, Numbers } from './columns.ts';
import type { PackedLogLine, ExplorerContext, StateSeries } from './manifest.ts';

/** The maximum numbers of log lines, messages and states in the page. */
const MOST_LINES = 20_000;
const MOST_MESSAGES = 200_000;
const MOST_STATES = 100_000;
/** The maximum number of distinct names, which is limited because each name is stored as a one-byte index. */
const MOST_NAMES = 255;

/** The times around which details are kept if there are too many, in seconds. */
export interface Focus {
  /** These get half of the room for themselves. */
  readonly violations: readonly number[];
  readonly faults: readonly number[];
}

export interface PackedContext {
  readonly context: ExplorerContext;
  readonly messages: Numbers<MessageColumns>;
  readonly logLines: readonly PackedLogLine[];
  readonly states: readonly StateSeries[];
}

/**
 * Packs the nodes' logs, messages and states for the page. If there are too many, the ones closest to `focus` are kept.
 *
 * @param share a factor that scales down the limits on the numbers of log lines, messages and states.
 */
export function packContext(
  allNodes: readonly string[],
  logs: readonly LogEntry[],
  allMessages: readonly TracedMessage[],
  focus: Focus,
  allStates: readonly StateInterval[] = [],
  share = 1,
): PackedContext {
  const lines = nearest(logs, ({ at }) => [at, at], focus, Math.ceil(share * MOST_LINES));
  const near = nearest(
    allMessages,
    ({ sent }) => [sent / 1e9, sent / 1e9],
    focus,
    Math.ceil(share * MOST_MESSAGES),
  );
  // Drop states with a duration of zero. If a node had several states in one instant, the explorer shows only the last.
  const lasting = allStates.filter(({ from, to }) => from < to);
  const states = nearest(
    lasting,
    ({ from, to }) => [from / 1e9, to / 1e9],
    focus,
    Math.ceil(share * MOST_STATES),
  );
  const nodes = [
    ...new Set([
      ...allNodes,
      ...lines.map(({ node }) => node),
      ...near.flatMap(({ from, to }) => [from, to]),
    ]),
  ]
    .filter((node) => node !== CLIENTS)
    .slice(0, MOST_NAMES);
  const names = [...new Set(near.map((message) => message.name))].slice(0, MOST_NAMES - 1);
  const nodeIndex = new Map(nodes.map((node, i) => [node, i]));
  const nameIndex = new Map(names.map((one, i) => [one, i]));
  const messages = near.filter(({ from, to }) =>
    [from, to].every((end) => end === CLIENTS || nodeIndex.has(end)),
  );
  const ofNodes = new Set(messages.filter(({ client }) => client === undefined).map(({ name }) => name));
  const indexOf = new Map(messages.map(({ id }, i) => [id, i]));
  const requestNames = new Map<string, string>();
  for (const { name, replyTo, client } of messages) {
    const request =
      replyTo === undefined || client !== undefined ? undefined : messages[indexOf.get(replyTo) ?? -1];
    if (request) requestNames.set(name, request.name);
  }
  const earlier = (link: 'cause' | 'replyTo') =>
    Int32Array.from(messages, (message, i) => {
      const index = message[link] === undefined ? i : (indexOf.get(message[link]) ?? i);
      return index < i ? index : -1;
    });
  return {
    context: {
      nodes: nodes.map((node) => formatName(node)),
      messageNames: [...names.map((one) => formatName(one, 40)), '…'],
      requestNames: [...names.map((one) => formatName(requestNames.get(one) ?? one, 40)), '…'],
      clientNames: names.filter((name) => !ofNodes.has(name)).map((name) => formatName(name, 40)),
      messageCount: messages.length,
      logsTruncated: lines.length < logs.length,
      messagesTruncated: messages.length < allMessages.length,
      causesInferred: messages.some(({ causeInferred }) => causeInferred),
    },
    messages: {
      sent: Float64Array.from(messages, ({ sent }) => Math.round(sent / 1000)),
      arrived: Float64Array.from(messages, ({ sent, arrived }) =>
        arrived === undefined ? -1 : Math.max(Math.round(arrived / 1000), Math.round(sent / 1000)),
      ),
      from: Uint8Array.from(messages, ({ from }) => nodeIndex.get(from) ?? MOST_NAMES),
      to: Uint8Array.from(messages, ({ to }) => nodeIndex.get(to) ?? MOST_NAMES),
      name: Uint8Array.from(messages, (message) => nameIndex.get(message.name) ?? names.length),
      term: Int32Array.from(messages, ({ term }) => term ?? -1),
      client: Int32Array.from(messages, ({ client }) => client ?? -1),
      cause: earlier('cause'),
      replyTo: earlier('replyTo'),
    },
    states: seriesOf(states, nodeIndex),
    logLines: lines.flatMap(({ node, at, text }): PackedLogLine[] => {
      const index = nodeIndex.get(node);
      return index === undefined ? [] : [[index, Math.round(at * 1e6), text]];
    }),
  };
}

function seriesOf(states: readonly StateInterval[], nodeIndex: ReadonlyMap<string, number>): StateSeries[] {
  const groups = Map.groupBy(states, ({ node, kind, key }) => `${nodeIndex.get(node)} ${kind} ${key}`);
  return [...groups.values()].map((group) => {
    const { node, kind, key } = group[0] as StateInterval;
    let before = 0;
    const packed = group.map(({ from, to, text }) => {
      const [gap, length] = [
        Math.round(from / 1000) - before,
        Math.round(to / 1000) - Math.round(from / 1000),
      ];
      before += gap + length;
      return [gap, length, formatName(text, 120)] as const;
    });
    return [nodeIndex.get(node) ?? -1, kind, formatKey(key), packed];
  });
}

/** Selects the `most` items that are closest in time to the focus, and returns them in their original order. */
export function nearest<T>(
  items: readonly T[],
  intervalOf: (item: T) => readonly [from: number, to: number],
  { violations, faults }: Focus,
  most: number,
): readonly T[] {
  if (items.length <= most) return items;
  const isKept = new Uint8Array(items.length);
  let kept = 0;
  const keep = (times: readonly number[], total: number): void => {
    const sorted = times.toSorted((a, b) => a - b);
    const distances = Float64Array.from(items, (item, i) =>
      isKept[i] ? -1 : distance(...intervalOf(item), sorted),
    );
    const limit = distances.toSorted()[total - 1] as number;
    // Of the items that are exactly as far away as the limit, only some may fit.
    for (const isNear of [(one: number) => one < limit, (one: number) => one === limit])
      for (let i = 0; i < items.length && kept < total; i++)
        if (!isKept[i] && isNear(distances[i] as number)) [isKept[i], kept] = [1, kept + 1];
  };
  if (violations.length > 0) keep(violations, Math.ceil(most / 2));
  keep([...violations, ...faults], most);
  return items.filter((_, i) => isKept[i]);
}

function distance(from: number, to: number, sorted: readonly number[]): number {
  const next = lowerBound(0, sorted.length, (i) => (sorted[i] as number) < from);
  return Math.min(from - (sorted[next - 1] ?? -Infinity), Math.max(0, (sorted[next] ?? Infinity) - to));
}
