import type { History, Operation } from 'knossos-js';
import type { Beginning, WatchEvent } from '../watchers.ts';

/**
 * Returns whether the observations of all watchers can be explained by a single order of the updates that respects real
 * time. It tries every such order.
 *
 * Each process is a watcher. Its first response is the state after some of the updates. Its later events are the
 * changes from that state onward, although some may be missing if events are coalesced. If `begins` is `now`, the first
 * response is empty, and no event may come from a write that completed before the watcher began.
 */
export function isExplained(
  history: History,
  promised: 'all' | 'coalesced',
  begins: Beginning = 'entries',
): boolean {
  const operations = [...history];
  const updates = operations.filter(({ f, outcome }) => f !== 'watch' && outcome !== 'fail');
  const watches = operations.filter(({ f, outcome }) => f === 'watch' && outcome === 'ok');
  const watchers = [...new Set(watches.map(({ process }) => process))].map((id) =>
    watches.filter(({ process }) => process === id),
  );
  const isOld = ([key, value]: WatchEvent, start: Operation): boolean =>
    updates.some((one) => one.key === key && one.input === value && one.return < start.call);
  if (
    begins === 'now' &&
    watchers.some((calls) =>
      calls.flatMap(eventsOf).some((event) => event[1] !== null && isOld(event, calls[0])),
    )
  )
    return false;
  const explains = (order: readonly Operation[], calls: readonly Operation[]): boolean =>
    promised === 'all' ? isPartOf(order, calls, begins) : isExtractOf(order, calls);
  for (const order of ordersOf(updates)) if (watchers.every((calls) => explains(order, calls))) return true;
  return false;
}

/** Yields every order of the updates that respects real time. Updates with unknown outcomes may be omitted. */
function* ordersOf(updates: readonly Operation[]): Iterable<readonly Operation[]> {
  if (updates.every(({ outcome }) => outcome === 'info')) yield [];
  for (const first of updates)
    if (updates.every((other) => other.return > first.call))
      for (const rest of ordersOf(updates.filter((other) => other !== first))) yield [first, ...rest];
}

const eventOf = ({ f, key, input }: Operation): WatchEvent => [
  key as string,
  f === 'write' ? (input as number) : null,
];

const eventsOf = (watch: Operation): readonly WatchEvent[] => watch.output as readonly WatchEvent[];

const stateAfter = (events: readonly WatchEvent[]): string =>
  JSON.stringify(
    [...new Map(events)].filter(([, value]) => value !== null).toSorted(([a], [b]) => a.localeCompare(b)),
  );

function isPartOf(
  order: readonly Operation[],
  [first, ...others]: readonly Operation[],
  begins: Beginning,
): boolean {
  const states = Array.from({ length: order.length + 1 }, (_, n) =>
    stateAfter(order.slice(0, n).map(eventOf)),
  );
  const hasBegun = (length: number, watch: Operation): boolean =>
    order.slice(0, length).every(({ call }) => call < watch.return);
  return states.some((state, start) => {
    if ((begins === 'entries' && state !== stateAfter(eventsOf(first))) || !hasBegun(start, first))
      return false;
    const copy = new Map(order.slice(0, start).map(eventOf));
    let at = start;
    return others.every((watch) =>
      eventsOf(watch).every(([key, value]) => {
        if (value === null && (copy.get(key) ?? null) === null) return hadDelete(order, key, watch);
        copy.set(key, value);
        while (states[at + 1] === states[at] && at < order.length) at++;
        return (
          states[++at] === stateAfter([...copy]) &&
          String(eventOf(order[at - 1])) === String([key, value]) &&
          hasBegun(at, watch)
        );
      }),
    );
  });
}

function isExtractOf(order: readonly Operation[], watches: readonly Operation[]): boolean {
  const copy = new Map<string, number | null>();
  const positions = new Map<string, number>();
  return watches.every((watch, call) =>
    (call === 0 ? [...new Map(eventsOf(watch))] : eventsOf(watch)).every(([key, value]) => {
      if ((copy.get(key) ?? null) === value)
        return value !== null || call === 0 || hadDelete(order, key, watch);
      const from = positions.get(key) ?? -1;
      const at = order.findIndex((one, i) => i > from && String(eventOf(one)) === String([key, value]));
      copy.set(key, value);
      positions.set(key, at);
      return at >= 0 && order[at].call < watch.return;
    }),
  );
}

function hadDelete(order: readonly Operation[], key: string, watch: Operation): boolean {
  return order.some((one) => one.f === 'delete' && one.key === key && one.call < watch.return);
}
