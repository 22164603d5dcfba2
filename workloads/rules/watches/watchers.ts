import { atTime, groupBy, print, subject } from 'knossos-js/authoring';
import type { History, Key, Operation } from 'knossos-js';
import type { Updates } from './updates.ts';

/**
 * What a system promises about the events of a watch.
 *
 * - `all`: an event for every change, in one order for all keys and watchers, which respects real time.
 * - `coalesced`: an event may replace earlier ones of its key. Only the changes of each key have such an order.
 * - `concurrent`: replicas accept writes independently, so only the writes of one key at one node have an order. A value may return,
 *   for example when a concurrent one is deleted.
 */
export type PromisedEvents = 'all' | 'coalesced' | 'concurrent';

/**
 * How a watcher begins.
 *
 * - `entries`: its first answer has the current entries.
 * - `now`: its first answer is empty, and it receives the changes from then on. It knows nothing about a key until its first event.
 */
export type Beginning = 'entries' | 'now';

/** The new value of a key, or null if it was deleted. */
export type WatchEvent = readonly [key: string, value: number | null];

/** An event as one watcher received it. */
export interface Received {
  readonly key: Key;
  readonly value: unknown;
  /** The call that returned it, and the watcher's successful call before that one. */
  readonly watch: Operation;
  readonly watchBefore: Operation | undefined;
  /** The write of its value, if there is one. */
  readonly write: Operation | undefined;
  /** The event whose value it replaces in the watcher's copy. */
  readonly replaces: Received | undefined;
  /** Whether the watcher knew before this event which value the key had, or that it had none. */
  readonly wasKnown: boolean;
}

/** One session, and the copy that it keeps from its events. */
export interface Watcher {
  readonly begins: Beginning;
  /** Its successful calls. */
  readonly watches: readonly Operation[];
  readonly reads: readonly Operation[];
  /** The entries at the start of the watch: the result of the first answer. */
  readonly initial: readonly Received[];
  /** The events of all later answers. */
  readonly events: readonly Received[];
  /** The entries in the end. */
  readonly copy: ReadonlyMap<Key, Received>;
}

/** The sessions with a successful `watch`. Each is built when it is needed, because all have about as many events as there are updates. */
export function* watchersOf(history: History, updates: Updates, begins: Beginning): Iterable<Watcher> {
  const answered = [...history].filter(
    ({ f, outcome }) => outcome === 'ok' && (f === 'watch' || f === 'read'),
  );
  for (const operations of groupBy(answered, ({ session }) => session).values()) {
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

/** `x = 5`, or `the deletion of x`. */
export function nameOf({ key, value }: Pick<Received, 'key' | 'value'>): string {
  return value === null ? `the deletion of ${key}` : `${key} = ${print(value)}`;
}

/** `Client 3 moved its watch from n1 to n2 at 1.250 s and received x = 5`. */
export function receipt(event: Received, name: string = nameOf(event)): string {
  const { watch, watchBefore } = event;
  const action = hasMoved(event)
    ? `moved its watch from ${watchBefore?.node} to ${watch.node}`
    : watchBefore
      ? 'watched'
      : 'began to watch';
  return `${subject(watch)} ${action}${atTime(watch.callTime)} and received ${name}`;
}

/** The calls that {@link receipt} is about. */
export function callsOf(event: Received): Operation[] {
  return hasMoved(event) ? [event.watchBefore as Operation, event.watch] : [event.watch];
}

function hasMoved({ watch, watchBefore }: Received): boolean {
  return watchBefore !== undefined && watchBefore.node !== watch.node;
}
