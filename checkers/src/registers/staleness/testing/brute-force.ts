import type { History, Operation } from '../../../history.ts';
import { tabulate } from '../../../history/tabulate.ts';

/**
 * Returns the smallest k for which the history of a single register is k-atomic, by trying all orders. Returns `most`
 * if no smaller k works.
 */
export function leastK(history: History, initial: unknown = null, most: number = Infinity): number {
  const ops = [...history].filter(
    ({ f, outcome }) => outcome !== 'fail' && (f === 'write' || outcome === 'ok'),
  );
  let least = most;
  const visit = (left: readonly Operation[], values: readonly string[], worst: number): void => {
    if (worst >= least) return;
    if (left.every(({ outcome }) => outcome === 'info')) {
      least = worst;
      return;
    }
    for (const op of left) {
      if (left.some((other) => other.return < op.call)) continue;
      const rest = left.filter((other) => other !== op);
      if (op.f === 'write') visit(rest, [...values, JSON.stringify(op.input)], worst);
      else {
        const place = values.lastIndexOf(JSON.stringify(op.output));
        if (place >= 0) visit(rest, values, Math.max(worst, values.length - place));
      }
    }
  };
  visit(ops, [JSON.stringify(initial)], 1);
  return least;
}

/**
 * Returns how much earlier all reads would have to begin, at a minimum, for the history to be linearizable. The result
 * is in nanoseconds, and is `Infinity` if no shift is enough. The candidates are the gaps between the call of a read
 * and any earlier return.
 */
export function leastDelta(history: History): number {
  const ops = [...history];
  const candidates = new Set([0]);
  for (const read of ops.filter(({ f, outcome }) => f === 'read' && outcome === 'ok'))
    for (const { returnTime } of ops)
      if (Number.isFinite(returnTime) && returnTime < read.callTime)
        candidates.add(read.callTime - returnTime);
  const sorted = [...candidates].toSorted((a, b) => a - b);
  return sorted.find((delta) => leastK(shifted(history, delta), null, 2) === 1) ?? Infinity;
}

/**
 * Returns a copy of the history in which every read begins `delta` nanoseconds earlier. If one operation then begins
 * exactly when another returns, the two count as overlapping.
 */
function shifted(history: History, delta: number): History {
  const events = [...history].flatMap(({ id, f, input, output, outcome, callTime, returnTime }) => [
    {
      time: callTime - (f === 'read' ? delta : 0),
      process: id,
      type: 'invoke' as const,
      f,
      value: input,
    },
    {
      time: returnTime,
      process: id,
      type: outcome,
      f,
      value: output,
    },
  ]);
  events.sort((a, b) => a.time - b.time || Number(a.type !== 'invoke') - Number(b.type !== 'invoke'));
  return tabulate(events.map((event, index) => ({ ...event, index }))).history;
}
