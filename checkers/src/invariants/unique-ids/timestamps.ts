import type { Anomaly, Checker, Verdict } from '../../checker.ts';
import { extent } from '../../extent.ts';
import type { History, Operation } from '../../history.ts';
import { print } from '../../linearizable/models/print.ts';
import { atTime, clientName, keyPhrase, subject, timeApart, printed } from '../../phrases.ts';
import { defineChecker } from '../../define-checker.ts';
import { anomaly, examplesOf, verdictFrom } from '../../verdict-from.ts';
import type { Form } from '../../checker-description.ts';
import { isNumber } from '../../forms.ts';
import { phrase } from '../../phrase.ts';

const TIMESTAMP: Form = {
  matches: (value) => [value].flat().length > 0 && [value].flat().every(isNumber),
  description: 'a number or a list of numbers',
};

/**
 * Checks that timestamps increase. `generate` must return a timestamp that is unique for its key, and greater than
 * every timestamp returned before it was called. This amounts to linearizability for a timestamp oracle, a sequence or
 * a revision number, with gaps allowed.
 *
 * ```
 * generate → 7   |────|
 * generate → 5            |────|      timestamp went back
 * ```
 *
 * A timestamp is a number, or a list of numbers such as the two parts of a hybrid logical clock. The check takes O(n
 * log n) time.
 */
export function timestamps(): Checker {
  return defineChecker({
    name: 'growing timestamps',
    id: 'timestamps',
    operations: { generate: { output: TIMESTAMP } },
    bytesPerOperation: 300,
    isSafety: true,
    check,
  });
}

function check(history: History): Verdict {
  const given = [...history].filter(({ outcome }) => outcome === 'ok');
  const anomalies: Anomaly[] = [];
  const byKey = Map.groupBy(given, ({ key }) => key);
  for (const operations of byKey.values()) {
    const falling = operations.toSorted((a, b) => compare(b.output, a.output));
    /**
     * The loop visits the operations from the greatest timestamp to the smallest. Of those visited so far, this one
     * returned first.
     */
    let earliest = falling[0];
    for (const [i, op] of falling.entries()) {
      const previous = falling[i - 1];
      if (i > 0 && compare(previous.output, op.output) === 0)
        anomalies.push(
          anomaly(
            'duplicate id',
            [previous, op],
            `${got(op)}, the same timestamp that ${clientName(previous)} received.`,
          ),
        );
      else if (earliest.return < op.call) {
        const before = timeApart(op.callTime - earliest.returnTime, 'earlier');
        const explanation = phrase`${got(op)}, although ${clientName(earliest)}’s request had already returned ${printed(earliest.output)} (${before}).`;
        anomalies.push(anomaly('timestamp went back', [earliest, op], explanation));
      }
      if (op.return < earliest.return) earliest = op;
    }
  }
  return verdictFrom('growing timestamps', {
    anomalies: examplesOf(anomalies.toSorted((a, b) => a.operations[1] - b.operations[1])),
    reason:
      given.length === byKey.size
        ? 'no key has two timestamps, so no violation could be observed; run the test longer'
        : undefined,
    extents: extent(anomalies.length, given.length, 'timestamps', 'did not increase'),
    facts: { given: given.length },
  });
}

function got(op: Operation): string {
  return `${subject(op)} requested a timestamp${keyPhrase(op, 'of')}${atTime(op.callTime)} and received ${print(op.output)}`;
}

/** Compares two timestamps. Lists are compared element by element, and a missing element is lower than any other. */
function compare(a: unknown, b: unknown): number {
  const [left, right] = [[a].flat(), [b].flat()] as (number | bigint)[][];
  for (let i = 0; i < Math.min(left.length, right.length); i++) {
    if (left[i] < right[i]) return -1;
    if (left[i] > right[i]) return 1;
  }
  return left.length - right.length;
}
