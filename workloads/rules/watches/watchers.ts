import { atTime, print, subject } from 'knossos-js/authoring';
import type { History, Key, Operation } from 'knossos-js';
import type { Updates } from './updates.ts';

/**
 * The guarantee that a system gives for the events of a watch.
 *
 * - `all`: every change produces an event. The events have a single order across all keys and watchers, and that order
 *   respects real time.
 * - `coalesced`: an event may replace earlier events of the same key. Changes are ordered only within each key.
 * - `concurrent`: replicas accept writes independently, so only writes to the same key at the same node are ordered. An
 *   earlier value may reappear, for example when a concurrent value is deleted.
 */
export type PromisedEvents = 'all' | 'coalesced' | 'concurrent';

/**
 * How a watcher is initialized.
 *
 * - `entries`: the first response contains the current entries.
 * - `now`: the first response is empty, and the watcher receives only later changes. It has no information about a key
 *   until the first event for that key.
 */
export type Beginning = 'entries' | 'now';

/** A change to a key, with the key's new value, or null if the key was deleted. */
export type WatchEvent = readonly [key: string, value: number | null];

/** An event as one watcher received it. */
export interface Received {
  readonly key: Key;
  readonly value: unknown;
  /** `watch` is the call that returned the event, and `watchBefore` is the same watcher's previous successful call. */
  readonly watch: Operation;
  readonly watchBefore: Operation | undefined;
  /** The operation that wrote the event's value, if there is one. */
  readonly write: Operation | undefined;
  /**
   * The earlier event that gave this key its value in the watcher's copy of the data, if any. This event replaces that
   * value.
   */
  readonly replaces: Received | undefined;
  /** Whether the watcher already knew the key's state (its value, or that it had none) before this event. */
  readonly wasKnown: boolean;
}

/** A session that watches the keys, together with the copy of the data that it builds from its events. */
export interface Watcher {
  readonly begins: Beginning;
  /** The watcher's successful `watch` calls. */
  readonly watches: readonly Operation[];
  readonly reads: readonly Operation[];
  /** The keys and values that existed at the start of the watch, as returned by the first response. */
  readonly initial: readonly Received[];
  /** The events that the watcher received after its initial snapshot of the keys. */
  readonly events: readonly Received[];
  /** The watcher's copy of the data after its last event. Each key maps to the event that supplied its value. */
  readonly copy: ReadonlyMap<Key, Received>;
}

/**
 * Yields a watcher for each session that has a successful `watch`. Watchers are built lazily, because each of them has
 * about as many events as the history has updates.
 */
export function* watchersOf(history: History, updates: Updates, begins: Beginning): Iterable<Watcher> {
  const answered = [...history].filter(
    ({ f, outcome }) => outcome === 'ok' && (f === 'watch' || f === 'read'),
  );
  for (const operations of Map.groupBy(answered, ({ session }) => session).values()) {
    const watches = operations.filter(({ f }) => f === 'watch');
    if (watches.length > 0)
      yield {
        watches,
        reads: operations.filter(({ f }) => f === 'read'),
        ...replay(watches, updates, begins),
      };
  }
}

function replay(
  watches: readonly Operation[],
  updates: Updates,
  begins: Beginning,
): Omit<Watcher, 'watches' | 'reads'> {
  const seen = new Set<Key>();
  const copy = new Map<Key, Received>();
  const events: Received[] = [];
  let initial: readonly Received[] = [];
  for (const [i, watch] of watches.entries()) {
    const watchBefore = i > 0 ? watches[i - 1] : undefined;
    for (const [key, value] of watch.output as readonly WatchEvent[]) {
      const write = value === null ? undefined : updates.writeOf(key, value);
      const wasKnown = begins === 'entries' || seen.has(key);
      const event = { key, value, watch, watchBefore, write, replaces: copy.get(key), wasKnown };
      seen.add(key);
      if (value === null) copy.delete(key);
      else copy.set(key, event);
      if (i > 0 || begins === 'now') events.push(event);
    }
    if (i === 0 && begins === 'entries') initial = [...copy.values()];
  }
  return { begins, initial, events, copy };
}

/** Describes an event, as in `x = 5` or `the deletion of x`. */
export function nameOf({ key, value }: Pick<Received, 'key' | 'value'>): string {
  return value === null ? `the deletion of ${key}` : `${key} = ${print(value)}`;
}

/**
 * Describes how an event was received, as in `Client 3 moved its watch from n1 to n2 at 1.250 s and received x = 5`.
 */
export function receipt(event: Received, name: string = nameOf(event)): string {
  const { watch, watchBefore } = event;
  const action = hasMoved(event)
    ? `moved its watch from ${watchBefore?.node} to ${watch.node}`
    : watchBefore
      ? 'watched'
      : 'began to watch';
  return `${subject(watch)} ${action}${atTime(watch.callTime)} and received ${name}`;
}

/** Returns the `watch` calls that are mentioned when {@link receipt} describes this event. */
export function callsOf(event: Received): Operation[] {
  return hasMoved(event) ? [event.watchBefore as Operation, event.watch] : [event.watch];
}

function hasMoved({ watch, watchBefore }: Received): boolean {
  return watchBefore !== undefined && watchBefore.node !== watch.node;
}
