import type { Anomaly, Checker, Extent, Verdict } from '../../checker.ts';
import { atLeast, extent, extentOfExamples, passive } from '../../extent.ts';
import type { History, Operation } from '../../history.ts';
import { print } from '../../linearizable/models/print.ts';
import { clientName, count, subject } from '../../phrases.ts';
import { canonical, someList } from '../../history/values.ts';
import {
  assignmentOf,
  findLogMismatch,
  isLogTransaction,
  logOf,
  stepsOfLog,
  valuesOfLog,
  type Assignment,
  type Entry,
  type Offset,
} from './log-steps.ts';
import { uncommittedPolls } from './uncommitted-polls.ts';
import { examplesOf, verdictFrom, anomaly } from '../../verdict-from.ts';
import { defineChecker } from '../../define-checker.ts';
import { READ_ALL, WITHOUT_RESULT } from '../../forms.ts';
import { mismatches } from '../../supported-operations.ts';

/**
 * Checks that each log, such as a Kafka partition, is a linearizable append-only list. Clients send entries to logs,
 * and poll the next entries from some of the logs:
 *
 * ```
 * [:send x 5]  →  [:send x [0 5]]        5 is the entry of x at offset 0
 * [:poll]      →  [:poll {x [[0 5] [1 6]]}]
 * ```
 *
 * Alternatively, they `append` to a log and `read` it from the beginning, as the workload `log` does.
 *
 * A poll may return old entries, so it proves only that they were in the log when it returned. The entries within a
 * poll must be adjacent, and a client's next poll must continue where its last poll ended, unless the client's position
 * may have moved. This can happen through `assign`, through `subscribe` (after which other clients may take over logs
 * at any time), or through a poll without a result.
 *
 * An acknowledged entry is lost if no poll returned it, but some poll returned a later entry of the same log. A poll
 * with an unknown outcome may have consumed the entry, however. In that case it counts as lost only if the client that
 * saw the later entry had read the log from the beginning. Any other entry that no poll returned, which Jepsen calls
 * unseen, makes the verdict `unknown`.
 *
 * The steps of one transaction take effect in order, so a send must get a later offset than the entries that the
 * transaction has already sent to that log or polled from it. The sends of different transactions may interleave, but
 * see {@link uncommittedPolls}. The check takes linear time, apart from sorting the offsets.
 */
export function log(): Checker {
  return defineChecker({
    name: 'log',
    // These are the operations of the workload `log` and of Jepsen's Kafka tests. `append` is not declared as a pure
    // update, because its result, the position of the new entry, carries information.
    operations: {
      append: { values: valuesOfLog },
      read: READ_ALL,
      send: { values: valuesOfLog },
      poll: { values: valuesOfLog },
      txn: { values: valuesOfLog },
      assign: WITHOUT_RESULT,
      subscribe: WITHOUT_RESULT,
      crash: WITHOUT_RESULT,
      'debug-topic-partitions': WITHOUT_RESULT,
    },
    findMalformed: (history) => mismatches(history, findLogMismatch),
    excusable: 'all',
    suggestedBy: ({ input, values }) => someList(input, values, isLogTransaction),
    bytesPerOperation: 400,
    check,
  });
}

function check(history: History): Verdict {
  const affected = new Affected();
  const polls: Batch[] = [];
  const sends: Send[] = [];
  const consumers = new Consumers(affected);
  for (const op of history) {
    polls.push(...consumers.batchesOf(op));
    sends.push(...sendsOf(op));
  }
  const sendsByKey = Map.groupBy(sends, ({ key }) => key);
  const pollsByKey = Map.groupBy(polls, ({ key }) => key);
  const keys = new Set([...sendsByKey.keys(), ...pollsByKey.keys()]);
  const uncommitted = uncommittedPolls(history, sends, polls);
  const anomalies = [...keys].flatMap((key) =>
    judgeLog(
      key,
      sendsByKey.get(key) ?? [],
      pollsByKey.get(key) ?? [],
      consumers.mayHavePolled(key),
      affected,
    ),
  );
  const unseen = [...keys].flatMap((key) =>
    unseenSends(sendsByKey.get(key) ?? [], pollsByKey.get(key) ?? []),
  );
  return verdictFrom('log', {
    anomalies: examplesOf([...anomalies, ...uncommitted]),
    isSuspicious: true,
    reason: unseen.length > 0 ? whyUnseen(unseen) : undefined,
    disproves: ['linearizable'],
    extents: [...affected.extents(), ...extentOfExamples(uncommitted, history.length, 'transactions')],
    facts: {
      operations: history.length,
      logs: keys.size,
      sent: sends.length,
      polled: polls.length,
      'never polled': unseen.length,
    },
  });
}

/** Returns the acknowledged sends to one log whose values no poll returned. */
function unseenSends(sends: readonly Send[], polls: readonly Batch[]): Send[] {
  const polled = new Set(polls.flatMap(({ entries }) => entries.map(({ value }) => canonical(value))));
  return sends.filter(({ op, entry }) => op.outcome === 'ok' && !polled.has(canonical(entry.value)));
}

function whyUnseen(unseen: readonly Send[]): string {
  const [{ key, entry }] = unseen;
  return `no poll returned ${count(unseen.length, 'acknowledged send')}, such as ${print(entry.value)} to log ${key}, so a loss cannot be ruled out; poll each log from beginning to end after the last send`;
}

/**
 * The kinds of anomaly, starting with the most serious. Each comes with the phrases used to report its extent, such as
 * "acknowledged entries" and "lost".
 */
const EFFECTS = [
  ['lost entry', 'acknowledged entries', passive('lost')],
  ['dirty read', 'log entries', 'had never been sent successfully'],
  ['inconsistent offset', 'offsets', 'held different entries'],
  ['duplicate entry', 'log entries', 'duplicated an earlier entry'],
  ['reordered entries', 'log entries', passive('reordered')],
  ['read from the future', 'log entries', passive('polled before they were sent')],
  ['lost entry', 'polls', 'omitted entries'],
  ['reordered entries', 'polls', 'returned entries in the wrong order'],
  ['nonmonotonic poll', 'polls', 'returned entries that the client had already polled'],
  ['skipped entry', 'polls', 'skipped entries'],
] as const;

type Kind = (typeof EFFECTS)[number][0];
type Unit = (typeof EFFECTS)[number][1];

/**
 * Counts how many sends, entries and polls are affected by anomalies. Each is counted at most once per kind of anomaly.
 */
class Affected {
  readonly totals: Record<Unit, number> = {
    'acknowledged entries': 0,
    'log entries': 0,
    offsets: 0,
    polls: 0,
  };
  /** Whether some polls were skipped, which makes the counts lower bounds. */
  isPartial = false;
  readonly #found = new Map<string, Set<Send | Place | Batch>>();

  add(kind: Kind, of: Unit, each: Send | Place | Batch): void {
    const known = this.#found.get(`${kind} ${of}`);
    if (known) known.add(each);
    else this.#found.set(`${kind} ${of}`, new Set([each]));
  }

  extents(): readonly Extent[] {
    const found = EFFECTS.flatMap(([kind, of, effect]) =>
      extent(this.#found.get(`${kind} ${of}`)?.size ?? 0, this.totals[of], of, effect, kind),
    );
    // If several log entries share an offset, only the first is checked. In that case too, the counts are only lower
    // bounds.
    const isComplete = !this.isPartial && !this.#found.has('inconsistent offset offsets');
    return isComplete ? found : atLeast(found);
  }
}

interface Send {
  readonly op: Operation;
  /** The index of the send among the steps of the operation. */
  readonly step: number;
  readonly key: string;
  readonly entry: Entry;
}

/** The entries that one poll returned from one log. */
interface Batch {
  readonly op: Operation;
  /** The index of the poll among the steps of the operation. */
  readonly step: number;
  readonly key: string;
  readonly entries: readonly Entry[];
  /**
   * The last entry that the same client received in an earlier poll. It is set only if this poll is expected to
   * continue after that entry.
   */
  readonly previous?: Position | undefined;
  /** Whether the client has been polling this log since its beginning. */
  readonly isFromBeginning?: boolean;
}

interface Position {
  readonly op: Operation;
  readonly offset: Offset;
}

function sendsOf(op: Operation): Send[] {
  return stepsOfLog(op).flatMap((step, i) =>
    step.f === 'send' ? { op, step: i, key: step.key, entry: step.entry } : [],
  );
}

function hasPoll(op: Operation): boolean {
  return stepsOfLog(op).some(({ f }) => f === 'poll');
}

/** Tracks each client's position in each log. */
class Consumers {
  readonly #affected: Affected;
  readonly #positions = new Map<number, Map<string, Position>>();
  /** The clients that have subscribed, and whose logs may therefore be reassigned to other clients at any time. */
  readonly #subscribed = new Set<number>();
  readonly #whole = new Map<string, WholeLog>();
  /** The logs that are assigned to each client, if known. */
  readonly #assigned = new Map<number, Assignment | undefined>();
  /** The logs that polls with unknown outcomes may have read. An entry of `undefined` stands for all logs. */
  readonly #mayHavePolled = new Set<string | undefined>();

  constructor(affected: Affected) {
    this.#affected = affected;
  }

  /**
   * Returns the entries that an operation polled, and updates its client's position. Operations must be passed in
   * order.
   */
  batchesOf(op: Operation): Batch[] {
    const { f, process, outcome } = op;
    if (f === 'subscribe') this.#subscribed.add(process);
    if (f === 'assign') this.#subscribed.delete(process);
    if (MOVES.has(f)) {
      this.#positions.delete(process);
      this.#assigned.set(process, assignmentOf(op));
    }
    const assigned = this.#assigned.get(process);
    if (outcome !== 'ok' && hasPoll(op)) {
      this.#positions.delete(process);
      this.#assigned.set(process, assigned && { ...assigned, isFromBeginning: false });
      if (outcome === 'info') for (const key of assigned?.logs ?? [undefined]) this.#mayHavePolled.add(key);
    }
    if (outcome !== 'ok') return [];
    if (f === 'read') return this.#readWhole(op);
    const batches: Batch[] = [];
    for (const [i, step] of stepsOfLog(op).entries()) {
      if (step.f !== 'poll') continue;
      for (const [key, entries] of step.entries) {
        const last = entries.at(-1);
        if (!last) continue;
        this.#affected.totals.polls++;
        const positions = this.#positions.get(process) ?? new Map<string, Position>();
        const isFromBeginning = assigned?.isFromBeginning === true && assigned.logs.includes(key);
        batches.push({ op, step: i, key, entries, previous: positions.get(key), isFromBeginning });
        if (this.#subscribed.has(process)) continue;
        this.#positions.set(process, positions.set(key, { op, offset: last.offset as Offset }));
      }
    }
    return batches;
  }

  /** Returns whether a poll with an unknown outcome may have returned entries from the given log. */
  mayHavePolled(key: string): boolean {
    return this.#mayHavePolled.has(key) || this.#mayHavePolled.has(undefined);
  }

  /**
   * Converts a read of a whole log into a poll. The poll starts at the last entry that earlier reads returned, because
   * storing every entry of every read could exhaust memory. No information is lost: if that entry was in the log when
   * the read returned, so were all the entries before it.
   */
  #readWhole(op: Operation): Batch[] {
    const key = logOf(op);
    const read = Array.isArray(op.output) ? (op.output as readonly unknown[]) : [];
    const log = this.#whole.get(key) ?? { longest: [], contradictions: 0 };
    this.#whole.set(key, log);
    if (read.length > 0) this.#affected.totals.polls++;
    const shared = Math.min(read.length, log.longest.length);
    let same = 0;
    while (same < shared && isSame(read[same], log.longest[same])) same++;
    if (same < shared && ++log.contradictions > CONTRADICTIONS_MAX) {
      this.#affected.isPartial = true;
      return [];
    }
    if (same === log.longest.length) log.longest = read;
    const from = same < shared ? 0 : Math.max(0, same - 1);
    const entries = read.slice(from).map((value, i) => ({ offset: from + i, value }));
    return entries.length > 0 ? [{ op: { ...op, output: undefined }, step: 0, key, entries }] : [];
  }
}

function isSame(a: unknown, b: unknown): boolean {
  return a === b || (typeof a === 'object' && canonical(a) === canonical(b));
}

/** A summary of the results of all reads of one whole log. */
interface WholeLog {
  longest: readonly unknown[];
  /** How many reads of this log contradict `longest`, the longest result of any read. */
  contradictions: number;
}

/** The maximum number of contradictory reads that are examined per log. Any more would prove nothing new. */
const CONTRADICTIONS_MAX = 8;

/** The operations after which a client may continue polling from a different position. */
const MOVES: ReadonlySet<string> = new Set(['assign', 'subscribe', 'crash']);

/** An entry of a log, together with the operations that show it to be at its offset. */
interface Place {
  readonly offset: Offset;
  readonly value: unknown;
  readonly shownBy: Operation;
  /** The operation that sent the entry, or `undefined` if several operations may have sent this value. */
  send?: Operation | undefined;
  /** Of the polls that returned this entry, the one that completed first. */
  seenBy?: Operation;
  /**
   * A poll that got as far as this entry of the log. If an earlier entry was never returned by any poll, this poll
   * proves that the earlier entry was lost. However, a poll with an unknown outcome may have consumed entries. In that
   * case, only a poll by a client that read the log from the beginning qualifies.
   */
  reachedBy?: Operation;
}

/** Yields the sends to one log whose offset is before that of an entry from an earlier step of the same transaction. */
function* sendsOutOfOrder(
  placeOf: ReadonlyMap<Send, Place>,
  polls: readonly Batch[],
): Generator<{ op: Operation; entry: Place; earlier: Entry; how: string }> {
  const later = new Set(Array.from(placeOf.keys(), ({ op, step }) => (step > 0 ? op.id : -1)));
  const steps = [...placeOf.keys(), ...polls].filter(({ op }) => later.has(op.id));
  for (const ofTransaction of Map.groupBy(steps, ({ op }) => op.id).values()) {
    let furthest: { earlier: Entry; how: string } | undefined;
    const isBehind = ({ offset }: Entry): boolean =>
      furthest !== undefined && (offset as Offset) < (furthest.earlier.offset as Offset);
    for (const each of ofTransaction.toSorted((a, b) => a.step - b.step)) {
      if ('entries' in each) {
        for (const earlier of each.entries) if (!isBehind(earlier)) furthest = { earlier, how: 'polled' };
        continue;
      }
      const entry = placeOf.get(each) as Place;
      if (furthest && isBehind(entry)) yield { op: each.op, entry, ...furthest };
      else furthest = { earlier: entry, how: 'sent' };
    }
  }
}

/** Finds the first anomaly of each kind in one log. It takes linear time, apart from sorting the offsets. */
function judgeLog(
  key: string,
  sends: readonly Send[],
  polls: readonly Batch[],
  isPollMissing: boolean,
  affected: Affected,
): Anomaly[] {
  const found = new Map<string, Anomaly>();
  const report = (
    kind: Kind,
    [of, ...all]: readonly [of: Unit, ...all: (Send | Place | Batch)[]],
    operations: readonly Operation[],
    explanation: string,
    ...others: readonly Offset[]
  ): void => {
    for (const each of all) affected.add(kind, of, each);
    if (found.has(kind)) return;
    const offsets = [...all.flatMap((each) => ('offset' in each ? each.offset : [])), ...others].map(Number);
    // If an entry was polled before it was sent, blame the poll rather than the later send.
    const impossible = kind === 'read from the future' && { impossible: operations[1].id };
    found.set(kind, { ...anomaly(kind, operations, explanation), key, offsets, ...impossible });
  };
  const places = new Map<Offset, Place>();
  /** The values that were shown at an offset that another value had taken. */
  const displaced = new Set<string>();
  /** Returns the entry that an operation shows, or undefined if another value is already known at its offset. */
  const place = (op: Operation, { offset, value }: Entry): Place | undefined => {
    const known = places.get(offset as Offset);
    if (known && canonical(known.value) !== canonical(value)) {
      displaced.add(canonical(value));
      report(
        'inconsistent offset',
        ['offsets', known],
        [known.shownBy, op],
        `${subject(known.shownBy)} saw ${print(known.value)} at offset ${offset} of log ${key}, but ${clientName(op)} saw ${print(value)} there.`,
      );
      return undefined;
    }
    const entry = known ?? { offset: offset as Offset, value, shownBy: op };
    places.set(entry.offset, entry);
    return entry;
  };
  for (const { op, entries, isFromBeginning } of polls) {
    for (const entry of entries) {
      const at = place(op, entry);
      if (!at) continue;
      if (!at.seenBy || op.return < at.seenBy.return) at.seenBy = op;
      if (!isPollMissing) at.reachedBy = at.seenBy;
      else if (isFromBeginning) at.reachedBy ??= op;
    }
  }
  /** The entry that each send produced, if it is known. */
  const placeOf = new Map<Send, Place>();
  const attribute = (send: Send, entry: Place): void => {
    entry.send = send.op;
    placeOf.set(send, entry);
  };
  for (const send of sends) {
    const at = send.op.outcome === 'ok' && send.entry.offset !== undefined && place(send.op, send.entry);
    if (at) attribute(send, at);
  }

  const { totals } = affected;
  totals['acknowledged entries'] += sends.filter(({ op }) => op.outcome === 'ok').length;
  totals['log entries'] += places.size;
  totals.offsets += places.size;
  const order = [...places.values()].toSorted((a, b) => (a.offset < b.offset ? -1 : 1));
  const ranks = new Map(order.map(({ offset }, rank) => [offset, rank]));
  for (const poll of polls) {
    const { op, entries, previous } = poll;
    for (const [i, { offset }] of entries.entries()) {
      const earlier = i === 0 ? previous : undefined;
      const before = earlier ? earlier.offset : entries[i - 1]?.offset;
      if (before === undefined) continue;
      const [from, to] = [ranks.get(before) as number, ranks.get(offset as Offset) as number];
      const skipped = order[from + 1];
      if (earlier && to <= from)
        report(
          'nonmonotonic poll',
          ['polls', poll],
          [earlier.op, op],
          `${subject(op)} polled offset ${offset} of log ${key}, although it had already polled up to offset ${before}.`,
        );
      else if (earlier && to > from + 1)
        report(
          'skipped entry',
          ['polls', poll],
          [skipped.shownBy, earlier.op, op],
          `${subject(op)} continued at offset ${offset} of log ${key} after offset ${before}, skipping ${print(skipped.value)} at offset ${skipped.offset}.`,
          skipped.offset,
        );
      else if (to <= from)
        report(
          'reordered entries',
          ['polls', poll],
          [op],
          `${subject(op)} polled offset ${offset} of log ${key} after offset ${before}.`,
          before,
          offset as Offset,
        );
      else if (to > from + 1)
        report(
          'lost entry',
          ['polls', poll],
          [skipped.shownBy, op],
          `${subject(op)} polled offsets ${before} and ${offset} of log ${key}, but not ${print(skipped.value)} at offset ${skipped.offset} between them.`,
          before,
          skipped.offset,
          offset as Offset,
        );
    }
  }
  const sendsOfValue = Map.groupBy(sends, ({ entry }) => canonical(entry.value));
  for (const [name, all] of Map.groupBy(order, ({ value }) => canonical(value))) {
    const candidates = (sendsOfValue.get(name) ?? []).filter(({ op }) => op.outcome !== 'fail');
    const [first] = all as [Place];
    const [last] = all.slice(-1) as [Place];
    if (candidates.length === 0)
      report(
        'dirty read',
        ['log entries', ...all],
        [...(sendsOfValue.get(name) ?? []).map(({ op }) => op), first.shownBy],
        `${subject(first.shownBy)} polled ${print(first.value)} from log ${key}, which was never sent successfully.`,
      );
    else if (all.length > candidates.length)
      report(
        'duplicate entry',
        ['log entries', ...all.slice(candidates.length)],
        [...candidates.map(({ op }) => op), first.shownBy, last.shownBy],
        `${print(first.value)} is at offsets ${first.offset} and ${last.offset} of log ${key}, but was not sent that many times.`,
        first.offset,
      );
    if (all.length === 1 && candidates.length === 1) attribute(candidates[0], first);
  }

  for (const { op, entry, earlier, how } of sendsOutOfOrder(placeOf, polls))
    report(
      'reordered entries',
      ['log entries', entry],
      [op, entry.shownBy, places.get(earlier.offset as Offset)?.shownBy ?? op],
      `${subject(op)} sent ${print(entry.value)} to log ${key} after it had ${how} ${print(earlier.value)} in the same transaction, but ${print(entry.value)} has the earlier offset.`,
      earlier.offset as Offset,
    );

  // Of the log entries visited so far, the one whose send was invoked last. Entries at higher offsets cannot have been
  // in the log before that send was invoked.
  let latest: Place | undefined;
  const checkOrder = (entry: Place): void => {
    const { send, seenBy, value } = entry;
    const end = seenBy && (!send || seenBy.return < send.return) ? seenBy : send;
    if (seenBy && send && seenBy.return < send.call)
      report(
        'read from the future',
        ['log entries', entry],
        [send, seenBy],
        `${subject(seenBy)} polled ${print(value)} from log ${key} before ${clientName(send)} sent it.`,
      );
    else if (latest?.send && end && end.return < latest.send.call)
      report(
        'reordered entries',
        ['log entries', entry],
        [latest.send, latest.shownBy, end, ...(seenBy ? [seenBy] : [])],
        `${print(value)} was in log ${key} before ${clientName(latest.send)} sent ${print(latest.value)}, but has a later offset.`,
        latest.offset,
      );
  };
  const lastSeen = order.findLastIndex(({ reachedBy }) => reachedBy !== undefined);
  for (const [rank, entry] of order.entries()) {
    checkOrder(entry);
    if (entry.send && entry.send.call > (latest?.send?.call ?? -1)) latest = entry;
    const next = order[lastSeen];
    if (next?.reachedBy && rank < lastSeen && !entry.seenBy)
      report(
        'lost entry',
        ['acknowledged entries', entry],
        [entry.shownBy, next.reachedBy],
        `${subject(next.reachedBy)} polled offset ${next.offset} of log ${key}, but no client polled ${print(entry.value)} at offset ${entry.offset}, which ${clientName(entry.shownBy)} had sent.`,
        next.offset,
      );
  }
  const lastSent = order
    .flatMap(({ send, reachedBy }) => (send && reachedBy ? { send, seenBy: reachedBy } : []))
    .reduce<{ send: Operation; seenBy: Operation } | undefined>(
      (a, b) => (a && a.send.call > b.send.call ? a : b),
      undefined,
    );
  const values = new Set([...order.map(({ value }) => canonical(value)), ...displaced]);
  for (const send of sends) {
    const { op, entry } = send;
    if (op.outcome === 'ok' && entry.offset === undefined && !values.has(canonical(entry.value)))
      if (lastSent && op.return < lastSent.send.call)
        report(
          'lost entry',
          ['acknowledged entries', send],
          [op, lastSent.send, lastSent.seenBy],
          `${subject(lastSent.seenBy)} polled a later entry of log ${key}, but no client polled ${print(entry.value)}, which ${clientName(op)} had sent.`,
        );
  }
  return [...found.values()];
}
