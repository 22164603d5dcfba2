import type { Anomaly, Checker, Verdict } from '../../checker.ts';
import { extentsByKind, passive } from '../../extent.ts';
import type { History, Operation } from '../../history.ts';
import { mapKey } from '../../history/values.ts';
import { print } from '../../linearizable/models/print.ts';
import { atTime, clientName, count, keyPhrase, subject, timeApart } from '../../phrases.ts';
import { defineChecker } from '../../define-checker.ts';
import { anomaly, examplesOf, verdictFrom } from '../../verdict-from.ts';
import { having } from '../../checker-description.ts';
import { ENQUEUE, READ, WITHOUT_RESULT } from '../../forms.ts';

export interface RedeliveryOptions {
  /**
   * The time within which the broker redelivers a message that was neither acknowledged nor rejected, in ms. By default
   * this time is unknown, so the checker assumes that a consumer may still hold such a message.
   */
  readonly withinMs?: number;
}

/**
 * Checks that a broker delivers each message until it is acknowledged, and never afterward. `enqueue` adds a message,
 * and `receive` returns a message (or `null`) while leaving it in the queue. `ack` removes a message, and `nack` asks
 * for it to be redelivered.
 *
 * ```
 * enqueue 1   receive → 1   nack 1   receive → 1   ack 1          correct
 * enqueue 2   receive → 2   ack 2    receive → 2                  delivered after ack
 * enqueue 3   receive → 3   nack 3   receive → ∅                  not redelivered
 * enqueue 4                          receive → ∅                  lost
 * ```
 *
 * A message counts as missing only if its queue's history ends with receives that find nothing. Messages must be
 * unique. The checker does not examine their order, or whether two consumers hold the same message at once. It runs in
 * linear time.
 */
export function redelivery({ withinMs = Infinity }: RedeliveryOptions = {}): Checker {
  return defineChecker({
    name: 'redelivery',
    operations: { enqueue: ENQUEUE, receive: READ, ack: WITHOUT_RESULT, nack: WITHOUT_RESULT },
    excusable: 'same key',
    suggestedBy: having(['enqueue', 'receive']),
    bytesPerOperation: 400,
    // A time limit begins when the faults are healed. `Infinity` would mean that there is no limit.
    check: (history, { healedAt }) =>
      check(history, healedAt === Infinity && withinMs < Infinity ? Number.MAX_VALUE : withinMs),
  });
}

function check(history: History, withinMs: number): Verdict {
  const anomalies: Anomaly[] = [];
  const facts = { messages: 0, deliveries: 0, redeliveries: 0, 'may still be in the queue': 0 };
  let repeated: Operation | undefined;
  for (const queue of Map.groupBy([...history], ({ key }) => key).values()) {
    const end = emptyEnd(queue);
    const named = queue.filter((op) => op.f !== 'receive' || isDelivery(op));
    for (const operations of Map.groupBy(named, (op) => mapKey(messageOf(op))).values()) {
      const deliveries = operations.filter(isDelivery);
      const [enqueue, again] = operations.filter(({ f, outcome }) => f === 'enqueue' && outcome !== 'fail');
      repeated ??= again;
      if (again) continue;
      facts.messages++;
      facts.deliveries += deliveries.length;
      facts.redeliveries += Math.max(0, deliveries.length - 1);
      const wrong = wrongDelivery(enqueue, operations);
      if (wrong) anomalies.push(wrong);
      const isOwed = enqueue?.outcome === 'ok' || deliveries.length > 0;
      if (wrong || !isOwed || operations.some(({ f, outcome }) => f === 'ack' && outcome !== 'fail'))
        continue;
      const missing = end && missingMessage(enqueue, operations, end, withinMs);
      if (missing) anomalies.push(missing);
      else facts['may still be in the queue']++;
    }
  }
  const left = facts['may still be in the queue'];
  return verdictFrom('redelivery', {
    anomalies: examplesOf(anomalies),
    isSuspicious: left > 0,
    reason: repeated
      ? `${print(repeated.input)} was enqueued twice, so its deliveries cannot be told apart; make messages unique`
      : facts.deliveries === 0
        ? 'no message was delivered, so no violation could be observed; receive messages'
        : left > 0
          ? `${count(left, 'message')} may still be in the queue, or held by a consumer; receive and acknowledge until the queue stays empty${withinMs === Infinity ? ', and specify how soon the broker redelivers messages' : ` for ${withinMs} ms`}`
          : undefined,
    extents: extentsByKind(anomalies, facts.messages, 'messages', {
      lost: passive('lost'),
      'not redelivered': passive('neither acknowledged nor redelivered'),
      'delivered after ack': passive('delivered after their acknowledgment'),
      unexpected: 'had never been enqueued',
    }),
    facts,
  });
}

const isDelivery = ({ f, outcome, output }: Operation): boolean =>
  f === 'receive' && outcome === 'ok' && output !== null && output !== undefined;

const messageOf = (op: Operation): unknown => (op.f === 'receive' ? op.output : op.input);

/** The receives that returned no message at the end of a queue's history. */
interface EmptyEnd {
  readonly first: Operation;
  readonly last: Operation;
  /** Whether a receive with an unknown outcome may have taken a message. */
  readonly hasUnknown: boolean;
}

/**
 * Finds the receives that returned no message at the end of a queue's history. A receive counts only if it began after
 * every other operation had returned. If another operation has an unknown outcome, the receive need only have begun
 * after that operation began.
 */
function emptyEnd(queue: readonly Operation[]): EmptyEnd | undefined {
  const isEmpty = (op: Operation): boolean => op.f === 'receive' && op.outcome === 'ok' && !isDelivery(op);
  const others = queue.filter((op) => !isEmpty(op) && op.outcome !== 'fail');
  const quiet = others.reduce((at, op) => Math.max(at, op.outcome === 'ok' ? op.return : op.call), -1);
  const empty = queue.filter((op) => isEmpty(op) && op.call > quiet);
  const hasUnknown = others.some(({ f, outcome }) => f === 'receive' && outcome === 'info');
  return empty.length > 0 ? { first: empty[0], last: empty[empty.length - 1], hasUnknown } : undefined;
}

/** Finds a delivery that happened before the message was enqueued or after it was acknowledged. */
function wrongDelivery(
  enqueue: Operation | undefined,
  operations: readonly Operation[],
): Anomaly | undefined {
  const deliveries = operations.filter(isDelivery);
  const received = (op: Operation): string =>
    `${subject(op)} received ${print(op.output)}${keyPhrase(op, 'from')}${atTime(op.callTime)}`;
  const early = deliveries.find((op) => !enqueue || op.return < enqueue.call);
  if (early) {
    const shown = [early, ...operations.filter(({ f }) => f === 'enqueue')];
    return anomaly('unexpected', shown, `${received(early)}, which no client had enqueued by then.`);
  }
  const last = deliveries.at(-1);
  const ack = last && operations.find((op) => op.f === 'ack' && op.outcome === 'ok' && op.return < last.call);
  if (!ack) return undefined;
  const confirmed = timeApart(last.callTime - ack.returnTime, 'earlier');
  return anomaly(
    'delivered after ack',
    [ack, last],
    `${received(last)}, although ${clientName(ack)}’s acknowledgment of it had been confirmed ${confirmed}.`,
  );
}

/**
 * Returns the anomaly for a message that was never acknowledged, or `undefined` if a consumer may still hold the
 * message.
 */
function missingMessage(
  enqueue: Operation,
  operations: readonly Operation[],
  { first, last, hasUnknown }: EmptyEnd,
  withinMs: number,
): Anomaly | undefined {
  const deliveries = operations.filter(isDelivery);
  const returned = deliveries.reduce((at, op) => Math.max(at, op.return), -1);
  const nack = operations.find((op) => op.f === 'nack' && op.outcome === 'ok' && op.call > returned);
  const delivery = deliveries.at(-1);
  const hasWaited = last.callTime - first.callTime >= withinMs * 1e6;
  // If `withinMs` is given, a message is never reported as missing before that time has passed, because a broker may
  // delay even a message that no consumer holds.
  if (withinMs < Infinity ? !hasWaited : hasUnknown || (delivery && !nack)) return undefined;
  const message = `${print(enqueue.input)}${keyPhrase(enqueue, 'in')}`;
  const empty = `${clientName(last)} found the queue empty${atTime(last.callTime)}`;
  if (!delivery)
    return anomaly(
      'lost',
      [enqueue, last],
      `${subject(enqueue)}’s enqueue of ${message} was confirmed${atTime(enqueue.returnTime)} and the message was never delivered, but ${empty}.`,
    );
  return anomaly(
    'not redelivered',
    [delivery, ...(nack ? [nack] : []), last],
    `${subject(delivery)} received ${message}${atTime(delivery.callTime)} and no client acknowledged it, but it was never delivered again, and ${empty}.`,
  );
}
