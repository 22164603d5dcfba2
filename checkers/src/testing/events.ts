import type { SimulatedTransaction } from './transaction-history.ts';
import type { History, HistoryEvent, Operations } from '../history.ts';

/** Converts a history back into a list of invocation and completion events. */
export function eventsOf<Ops extends Operations>(history: History<Ops>): HistoryEvent[] {
  const events: HistoryEvent[] = [];
  for (const op of history) {
    const { process, f, key, node } = op;
    const common = { process, f, key, node };
    events.push({ ...common, index: op.call, time: op.callTime, type: 'invoke', value: op.input });
    if (op.return !== Infinity)
      events.push({ ...common, index: op.return, time: op.returnTime, type: op.outcome, value: op.output });
  }
  return events.toSorted((a, b) => a.index - b.index);
}

/**
 * Converts simulated transactions into history events. If a transaction never returned, an `info` event is inserted
 * `unknownAfter` events after its invocation.
 */
export function eventsOfTransactions(
  rows: readonly SimulatedTransaction[],
  unknownAfter: number,
): HistoryEvent[] {
  const events = rows.flatMap(({ p: process, t, i, e, ops }) => {
    const common = { time: 0, process, f: 'txn' };
    const asked = ops.map(([f, key, value]) => [f, key, f === 'r' ? null : value]);
    return [
      { at: i, event: { ...common, type: 'invoke' as const, value: asked } },
      { at: e ?? i + unknownAfter, event: { ...common, type: t, ...(t === 'ok' && { value: ops }) } },
    ];
  });
  return events.toSorted((a, b) => a.at - b.at).map(({ event }, index) => ({ ...event, index }));
}

/**
 * Replaces the result of one operation with the result of another operation that has the same function and key. The new
 * result is usually wrong.
 */
export function withWrongAnswer(
  events: readonly HistoryEvent[],
  one: number,
  other: number,
): readonly HistoryEvent[] {
  const answered = events.filter(({ type, value }) => type === 'ok' && value !== undefined);
  const target = answered[one % answered.length];
  const similar = answered.filter(({ f, key }) => f === target?.f && key === target.key);
  return events.map((event) =>
    event === target ? { ...event, value: similar[other % similar.length]?.value } : event,
  );
}
