/**
 * Brute-force definitions of the consistency models that ignore real time. They try every outcome of each operation,
 * every write that each read could have observed, and every order.
 */
import type { SessionGuarantee } from '../../sessions/guarantees.ts';
import type { SmallOperation } from './small-histories.ts';

/** An operation that took effect. `sources` lists, for each of its reads, the writes that the read observed. */
interface Event extends SmallOperation {
  readonly index: number;
  /**
   * Identifies the period between rollbacks in which the operation ran. Two operations on the same node share a period,
   * unless the node rolled back between them or around the time of either one.
   */
  readonly period: string;
  sources: (readonly Event[])[];
}

type Relation = (a: Event, b: Event) => boolean;
export type Definition = (events: readonly Event[]) => boolean;

/**
 * Returns whether the definition holds for at least one interpretation of the history. An interpretation fixes which
 * operations with unknown outcomes took effect, and which write each read observed.
 */
export function holds(definition: Definition, operations: readonly SmallOperation[]): boolean {
  const all = operations.map((operation, index): Event => ({
    ...operation,
    index,
    period: periodOf(operations, index),
    sources: [],
  }));
  const effects = all.map((event) => ({ ok: [[event]], fail: [[]], info: [[], [event]] })[event.outcome]);
  return combinations<Event[]>(effects).some((chosen) => {
    const events = chosen.flat();
    const choices = events.map((event) =>
      combinations(event.reads.map((read) => sourcesOf(read, event, events))),
    );
    return combinations(choices).some((sources) => {
      for (const [i, event] of events.entries()) event.sources = sources[i];
      return definition(events);
    });
  });
}

/**
 * Divides a node's operations into periods that are separated by rollbacks, and returns a label for the period of the
 * operation at `index`. We infer a rollback when, in two consecutive reads of a key, the node goes back to an old value
 * that no operation wrote again.
 */
function periodOf(operations: readonly SmallOperation[], index: number): string {
  const { node, outcome } = operations[index];
  const reads = operations.flatMap((one, at) =>
    one.node === node && one.outcome === 'ok'
      ? one.reads.flatMap(({ key, value }) => (value === undefined ? [] : { key, value, at }))
      : [],
  );
  const writes = operations.flatMap((one) => (one.outcome === 'fail' ? [] : one.writes));
  let [rollbacks, end] = [0, -1];
  for (const { key, value, at } of reads) {
    const earlier = reads.filter((other) => other.key === key && other.at < at);
    const last = earlier.at(-1);
    const times = writes.filter((write) => write.key === key && write.value === value).length;
    const isBack =
      value === null ? times === 0 : times <= 1 && earlier.some((other) => other.value === value);
    if (!last || last.value === value || !isBack || last.at <= end) continue;
    if ((last.at <= index || outcome === 'info') && index <= at) return `only ${index}`;
    rollbacks += Number(at < index);
    end = at;
  }
  return `${node} after ${rollbacks}`;
}

function sourcesOf(
  { key, elements, accepts }: Event['reads'][number],
  reader: Event,
  events: readonly Event[],
): Event[][] {
  const writers = (isValue: (value: number | null) => boolean): Event[] =>
    events.filter(
      (event) => event !== reader && event.writes.some((write) => write.key === key && isValue(write.value)),
    );
  if (accepts) return [...(accepts(null) ? [[]] : []), ...writers(accepts).map((writer) => [writer])];
  return combinations((elements ?? []).map((element) => writers((value) => value === element)));
}

function combinations<T>(choices: readonly (readonly T[])[]): T[][] {
  return choices.reduce<T[][]>((all, next) => all.flatMap((some) => next.map((one) => [...some, one])), [[]]);
}

const inSession: Relation = (a, b) => a.session === b.session && a.index < b.index && a.outcome === 'ok';
const isReadBy: Relation = (a, b) => b.sources.some((each) => each.includes(a));
const isWrite = ({ writes }: Event): boolean => writes.length > 0;

function closure(events: readonly Event[], relation: Relation): Relation {
  const before = new Map(events.map((b) => [b, new Set(events.filter((a) => relation(a, b)))]));
  for (const all of before.values())
    for (const a of all) for (const earlier of before.get(a) ?? []) all.add(earlier);
  return (a, b) => before.get(b)?.has(a) === true;
}

const causality = (events: readonly Event[]): Relation =>
  closure(events, (a, b) => inSession(a, b) || isReadBy(a, b));

function hasOrder(
  events: readonly Event[],
  before: Relation,
  isGood: Definition,
  order: readonly Event[] = [],
): boolean {
  if (events.length === 0) return isGood(order);
  return events.some(
    (next) =>
      !events.some((other) => before(other, next)) &&
      hasOrder(
        events.filter((other) => other !== next),
        before,
        isGood,
        [...order, next],
      ),
  );
}

/**
 * Returns whether each read of `reader` returned the last visible write to its key in the given order. A read of a list
 * must return all visible writes.
 */
function explains(
  order: readonly Event[],
  reader: Event,
  isVisible: (write: Event, sources: readonly Event[]) => boolean,
): boolean {
  return reader.reads.every(({ key, elements }, i) => {
    const sources = reader.sources[i];
    const writes = order.filter(
      (w) => w !== reader && w.writes.some((write) => write.key === key) && isVisible(w, sources),
    );
    const result = elements ? writes : writes.slice(-1);
    return result.length === sources.length && result.every((write, j) => write === sources[j]);
  });
}

const executes = (order: readonly Event[], readers: readonly Event[]): boolean =>
  readers.every((reader) => explains(order, reader, (write) => order.indexOf(write) < order.indexOf(reader)));

/**
 * Groups the operations by session. An operation with an unknown outcome gets a group of its own if its session
 * continued afterwards.
 */
function sessionsOf(events: readonly Event[]): Event[][] {
  const isApart = (a: Event): boolean =>
    a.outcome !== 'ok' && events.some((b) => a.session === b.session && a.index < b.index);
  return [...Map.groupBy(events, (event) => (isApart(event) ? event : event.session)).values()];
}

export const sequentialByForce: Definition = (events) =>
  hasOrder(events, inSession, (order) => executes(order, events));

export const pramByForce: Definition = (events) =>
  sessionsOf(events).every((own) => hasOrder(events, inSession, (order) => executes(order, own)));

/** Causal consistency, as defined by Bouajjani, Enea, Guerraoui and Hamza (2017). */
export const causalByForce =
  (level: 'CC' | 'CCv' | 'CM'): Definition =>
  (events) => {
    const before = causality(events);
    if (events.some((event) => before(event, event))) return false;
    if (level === 'CM')
      return sessionsOf(events).every((own) => hasOrder(events, before, (order) => executes(order, own)));
    return (level === 'CCv' ? [events] : events.map((event) => [event])).every((readers) =>
      hasOrder(events.filter(isWrite), before, (order) =>
        readers.every((reader) => explains(order, reader, (write) => before(write, reader))),
      ),
    );
  };

/**
 * The combination of the given session guarantees, as sessions/guarantees.ts defines them. It applies only to
 * registers.
 */
export const guaranteesByForce =
  (guarantees: readonly SessionGuarantee[]): Definition =>
  (events) => {
    const [ownWrites, monotonicReads, monotonicWrites, followsReads] = (
      ['read your writes', 'monotonic reads', 'monotonic writes', 'writes follow reads'] as const
    ).map((each) => guarantees.includes(each));
    const writes = events.filter(isWrite);
    const hadRead = (write: Event, by: Event, counts: (read: Event) => boolean): boolean =>
      events.some((read) => (read === by || inSession(read, by)) && counts(read) && isReadBy(write, read));
    const dependsOn: Relation = (a, b) =>
      (monotonicWrites && inSession(a, b)) || (followsReads && hadRead(a, b, () => true));
    const isDependency = closure(writes, dependsOn);
    const isVisibleTo = (reader: Event): Parameters<typeof explains>[2] => {
      const hasDependencies = monotonicWrites || followsReads;
      const own = writes.filter((write) => ownWrites && inSession(write, reader));
      const seen = writes.filter(
        (write) =>
          hasDependencies &&
          hadRead(write, reader, (read) => monotonicReads || read.period === reader.period),
      );
      const mustKnow = (write: Event): boolean =>
        own.includes(write) ||
        (monotonicReads && hadRead(write, reader, (read) => read !== reader)) ||
        [...own, ...seen].some((later) => isDependency(write, later));
      return (write, sources) =>
        sources.includes(write) ||
        mustKnow(write) ||
        (seen.includes(write) &&
          (isReadBy(write, reader) || (write.outcome === 'ok' && sources.some(mustKnow))));
    };
    const withinSession = closure(
      events,
      (a, b) => inSession(a, b) || (a.session === b.session && isReadBy(a, b)),
    );
    if (events.some((event) => withinSession(event, event))) return false;
    return (monotonicReads ? sessionsOf(events) : events.map((event) => [event])).every((readers) => {
      const atOneNode: Relation = (a, b) =>
        (inSession(a, b) && a.node === b.node) ||
        (b.session === readers[0].session && hadRead(a, b, (read) => read.node === b.node));
      const visible = readers.map(isVisibleTo);
      return hasOrder(
        writes,
        (a, b) => dependsOn(a, b) || atOneNode(a, b),
        (order) => readers.every((reader, i) => explains(order, reader, visible[i])),
      );
    });
  };

/** Holds if no successful read returned the value of a write that comes later in the history. */
export const readsOnlyThePast: Definition = (events) =>
  events.every(
    ({ index, outcome, sources }) =>
      outcome !== 'ok' || sources.flat().every((source) => source.index < index),
  );

/**
 * Holds if no read of a register returned an outdated value. A value is outdated if some node had already overwritten
 * it, and the reader's session is guaranteed to see the newer write. The rule is defined in sessions/replaced-reads.ts.
 */
export const respectsNodes =
  (guarantees: readonly SessionGuarantee[]): Definition =>
  (events) =>
    events.every((reader) =>
      reader.reads.every(({ key, elements }, i) => {
        const [source] = reader.sources[i];
        if (elements || !source) return true;
        const readsOf = (write: Event): Event[] =>
          events.filter(
            (read) =>
              read.outcome === 'ok' &&
              read.reads.some((one, j) => one.key === key && read.sources[j][0] === write),
          );
        return !events.some((write) => {
          if (!write.writes.some((one) => one.key === key)) return false;
          const isBefore = (other: Event): boolean =>
            other.outcome === 'ok' && other.node === write.node && other.index < write.index;
          const wasShown = readsOf(source).some(isBefore);
          const isOwn = guarantees.includes('read your writes') && inSession(write, reader);
          const wasRead =
            guarantees.includes('monotonic reads') && readsOf(write).some((read) => inSession(read, reader));
          const hasWon = readsOf(write).some(({ node }) => node === write.node);
          const isReplaced = isBefore(source) || readsOf(source).includes(write);
          return isReplaced ? isOwn || wasRead : wasShown && (isOwn || (wasRead && hasWon));
        });
      }),
    );
