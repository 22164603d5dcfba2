import type { Anomaly, Checker, Verdict, History, Key, Operation, Operations } from 'knossos-js';
import {
  anomaly,
  atTime,
  clientName,
  count,
  defineChecker,
  duration,
  examplesOf,
  extentsByKind,
  forms,
  passive,
  rowsByKey,
  subject,
  verdictFrom,
} from 'knossos-js/authoring';
import { DEFAULT_WITHIN_MS, type SettlingOptions } from './settling.ts';

const STATUS = forms.tupleOf({
  state: forms.exactly('unknown', 'pending', 'confirmed', 'cancelled'),
  paid: forms.NUMBER,
  shipped: forms.NUMBER,
  held: forms.NUMBER,
});

/**
 * Returns a checker that verifies that orders, payments and stock eventually agree, although separate services record
 * them.
 *
 * Each key identifies an order. `order [customer, item, quantity]` places the order, and each item costs 1. `status`
 * returns `[state, paid, shipped, held]`, where the state is `unknown`, `pending`, `confirmed` or `cancelled`. `paid`
 * and `shipped` are the money and the items that have left their accounts, and `held` is the amount that is only
 * reserved. `settled` is the same query, but it is sent after all faults are healed, and is repeated until the order is
 * finished.
 *
 * ```
 *   always              no order is paid or shipped twice, or refunded twice
 *                       a confirmed or cancelled order stays so, and an accepted one is never lost
 *                       an order whose request failed is not confirmed, paid or shipped
 *   after `withinMs`    every order is confirmed, paid and shipped, or cancelled at no cost
 *                       nothing is on hold
 * ```
 *
 * Until then, the services may disagree. This is eventual consistency with atomicity, as guaranteed by sagas
 * (Garcia-Molina & Salem 1987) and outboxes. If the services are still finishing other orders when `withinMs` has
 * elapsed, the verdict is `unknown`. The check makes one pass, and its time and memory are linear in the length of the
 * history.
 */
export function orders<Ops extends Operations = Operations>({
  withinMs = DEFAULT_WITHIN_MS,
}: SettlingOptions = {}): Checker<Ops> {
  return defineChecker({
    name: 'orders',
    operations: { order: forms.WITHOUT_RESULT, status: { output: STATUS }, settled: { output: STATUS } },
    excusable: 'all',
    bytesPerOperation: 250,
    isSafety: true,
    // The time limit begins when the faults are healed.
    check: (history, { healedAt }) => check(history, healedAt === Infinity ? Infinity : withinMs),
  });
}

type State = 'unknown' | 'pending' | 'confirmed' | 'cancelled';

/** The state of an order as the services reported it to one query. */
interface Report {
  readonly operation: Operation;
  readonly state: State;
  readonly paid: number;
  readonly shipped: number;
  readonly held: number;
}

interface Order {
  readonly key: Key;
  /** The operation that placed the order, unless it failed. */
  readonly request: Operation | undefined;
  /** The last operation that failed to place the order. */
  readonly failedRequest: Operation | undefined;
  /** The results of the queries about the order, in the order of their calls. */
  readonly reports: readonly Report[];
}

const RULES = [amounts, noSecondCharge, finality, durability, noEffectOfFailure];

function check(history: History, withinMs: number): Verdict {
  const anomalies: Anomaly[] = [];
  const counts = { orders: 0, confirmed: 0, cancelled: 0 };
  const unfinished: Unfinished[] = [];
  /**
   * The last time at which the services were seen to make progress after all faults were healed. Progress means that a
   * query showed that a previously unfinished order had finished.
   */
  let progressTime = -Infinity;

  for (const order of ordersOf(history)) {
    counts.orders++;
    const last = order.reports.at(-1)?.state;
    if (last === 'confirmed' || last === 'cancelled') counts[last]++;
    for (const rule of RULES) {
      const found = rule(order);
      if (found) anomalies.push(found);
    }
    const { left, finishedTime } = followUp(order, withinMs);
    if (left) unfinished.push(left);
    progressTime = Math.max(progressTime, finishedTime);
  }

  // A busy service may just need more time. An unfinished order is therefore an anomaly only if the services have also
  // stopped finishing other orders, for at least half of `withinMs`.
  const isQuiet = ({ time }: Unfinished): boolean => time - progressTime >= (withinMs / 2) * 1e6;
  anomalies.push(...unfinished.filter(isQuiet).map((each) => each.anomaly));
  const busy = unfinished.filter((each) => !isQuiet(each)).length;
  const reason =
    busy > 0
      ? `${count(busy, 'order')} had not been finished ${withinMs / 1000} s after all faults were healed, but the services were still finishing others; repeat the test with a lower rate, or allow more time with --with within=MS`
      : undefined;
  return verdictFrom('orders', {
    anomalies: examplesOf(anomalies),
    reason,
    isSuspicious: true,
    extents: extentsByKind(anomalies, counts.orders, 'orders', EFFECTS),
    facts: counts,
  });
}

/**
 * Maps each kind of anomaly to a phrase for the verdict's message. The phrase says what happened to the affected
 * orders.
 */
const EFFECTS = {
  'charged twice': passive('paid or shipped more than once'),
  'refunded twice': passive('refunded more than once'),
  'reversed order': passive('finished, and later changed'),
  'lost order': passive('accepted, and then lost'),
  'effect of a failed order': passive('carried out although their request had failed'),
  'unfinished order': passive('still pending long after all faults had ended'),
  'hold not released': 'still had money or items on hold long after all faults had ended',
  'orders and payments disagree': passive('confirmed without payment, or paid although cancelled'),
};

/** Checks that the amounts paid and shipped never exceed the quantity that was ordered, and are never negative. */
function amounts({ request, reports }: Order): Anomaly | undefined {
  const quantity = quantityOf(request);
  for (const report of reports) {
    const { operation, paid, shipped } = report;
    if (request && (paid > quantity || shipped > quantity))
      return anomaly(
        'charged twice',
        [request, operation],
        `${describe(report)}, although the order was for ${quantity}: the request to ${paid <= quantity ? 'ship' : shipped <= quantity ? 'pay' : 'pay and the request to ship both'} took effect more than once.`,
      );
    if (paid < 0 || shipped < 0)
      return anomaly(
        'refunded twice',
        [operation],
        `${describe(report)}, but these amounts can never be negative.`,
      );
  }
  return undefined;
}

/** Checks that an order is not charged again after it was paid and refunded, or shipped and returned. */
function noSecondCharge({ key, reports }: Order): Anomaly | undefined {
  for (const field of ['paid', 'shipped'] as const) {
    const firstAfter = (after: Report | undefined, isCharged: boolean): Report | undefined =>
      reports
        .filter(
          (report) =>
            report[field] > 0 === isCharged && report.operation.call > (after?.operation.return ?? -1),
        )
        .toSorted((a, b) => a.operation.return - b.operation.return)[0];
    const first = firstAfter(undefined, true);
    const refunded = first && firstAfter(first, false);
    const again = refunded && firstAfter(refunded, true);
    if (again)
      return anomaly(
        'charged twice',
        [first.operation, refunded.operation, again.operation],
        `${key} was ${field}${atTime(first.operation.returnTime)}, no longer ${field}${atTime(refunded.operation.returnTime)}, and ${field} again${atTime(again.operation.returnTime)}.`,
      );
  }
  return undefined;
}

/** Checks that the state of a finished order never changes. */
function finality({ key, reports }: Order): Anomaly | undefined {
  let finished: Report | undefined;
  for (const report of reports.toSorted((a, b) => a.operation.return - b.operation.return)) {
    const { operation, state } = report;
    if (finished && finished.state !== state && finished.operation.return < operation.call)
      return anomaly(
        'reversed order',
        [finished.operation, operation],
        `${subject(finished.operation)} found ${key} ${finished.state}${atTime(finished.operation.returnTime)}, but ${clientName(operation)} found it ${state}${atTime(operation.returnTime)}.`,
      );
    if (state === 'confirmed' || state === 'cancelled') finished ??= report;
  }
  return undefined;
}

/** Checks that an order does not disappear once it has been accepted or a client has seen it. */
function durability({ key, request, reports }: Order): Anomaly | undefined {
  const seen = [
    ...(request?.outcome === 'ok' ? [request] : []),
    ...reports.flatMap(({ operation, state }) => (state === 'unknown' ? [] : [operation])),
  ].toSorted((a, b) => a.return - b.return)[0];
  const lost = reports.find(
    ({ operation, state }) => state === 'unknown' && seen && seen.return < operation.call,
  );
  if (!seen || !lost) return undefined;
  const before = seen === request ? 'received confirmation of' : 'found';
  return anomaly(
    'lost order',
    [seen, lost.operation],
    `${subject(seen)} ${before} order ${key}${atTime(seen.returnTime)}, but ${clientName(lost.operation)} was told that it did not exist${atTime(lost.operation.returnTime)}.`,
  );
}

/** Checks that an order whose request failed is not fulfilled. The services may still keep a record of it. */
function noEffectOfFailure({ request, failedRequest, reports }: Order): Anomaly | undefined {
  if (request || !failedRequest) return undefined;
  const report = reports.find(({ state, paid, shipped }) => state === 'confirmed' || paid > 0 || shipped > 0);
  if (!report) return undefined;
  return anomaly(
    'effect of a failed order',
    [failedRequest, report.operation],
    `${describe(report)}, although ${clientName(failedRequest)}’s request for this order had failed.`,
  );
}

interface Unfinished {
  readonly anomaly: Anomaly;
  /** The last time at which the order was found to be unfinished. */
  readonly time: number;
}

/**
 * Checks that the order, payment and stock services eventually agree about an order. In the result, `left` is set if
 * the order was still unfinished long after all faults were healed. `finishedTime` is the last time at which a query
 * showed that the order had gone from unfinished to finished.
 */
function followUp(
  { key, request, reports }: Order,
  withinMs: number,
): { left?: Unfinished; finishedTime: number } {
  let first: Report | undefined;
  let last: Report | undefined;
  let finishedTime = -Infinity;
  for (const report of reports) {
    const { operation } = report;
    if (operation.f !== 'settled') continue;
    last = report;
    if (!isFinished(report, quantityOf(request))) first ??= report;
    else if (first) {
      first = undefined;
      finishedTime = operation.returnTime;
    }
  }
  const time = last?.operation.returnTime ?? 0;
  const elapsed = time - (first?.operation.callTime ?? Infinity);
  if (!first || !last || elapsed < withinMs * 1e6) return { finishedTime };
  const explanation = `${describe(last, key)}, ${duration(elapsed)} after all faults were healed.`;
  const operations = [...(request ? [request] : []), first.operation, last.operation];
  return { left: { anomaly: anomaly(disagreement(last), operations, explanation), time }, finishedTime };
}

/** Returns whether an order is either confirmed and completely fulfilled, or has ended without any effect. */
function isFinished({ state, paid, shipped, held }: Report, quantity: number): boolean {
  const expected = state === 'confirmed' ? quantity : 0;
  return state !== 'pending' && paid === expected && shipped === expected && held === 0;
}

function disagreement({ state, held }: Report): string {
  if (state === 'pending') return 'unfinished order';
  return held === 0 ? 'orders and payments disagree' : 'hold not released';
}

const quantityOf = (request: Operation | undefined): number =>
  (request?.input as readonly number[] | undefined)?.[2] ?? 0;

/** Describes a report, as in `Client 3 found x7 confirmed at 1.203 s, with 5 paid, 5 shipped and 0 on hold`. */
function describe({ operation, state, paid, shipped, held }: Report, key = operation.key): string {
  return `${subject(operation)} found ${key} ${state}${atTime(operation.returnTime)}, with ${paid} paid, ${shipped} shipped and ${held} on hold`;
}

/** Yields one record per order, sorted by when the order first appears in the history. */
function* ordersOf(history: History): Generator<Order> {
  for (const { key, rows } of rowsByKey(history)) {
    if (key < 0) continue;
    let request: Operation | undefined;
    let failedRequest: Operation | undefined;
    const reports: Report[] = [];
    for (const row of rows) {
      const operation = history.operation(row);
      const { f, output, outcome } = operation;
      if (f === 'order' && outcome !== 'fail') request = operation;
      if (f === 'order' && outcome === 'fail') failedRequest = operation;
      if (outcome !== 'ok' || (f !== 'status' && f !== 'settled')) continue;
      const [state, paid, shipped, held] = output as readonly [State, number, number, number];
      reports.push({ operation, state, paid, shipped, held });
    }
    yield { key: history.keys[key], request, failedRequest, reports };
  }
}
