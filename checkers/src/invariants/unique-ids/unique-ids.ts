import type { Anomaly, Checker, Verdict } from '../../checker.ts';
import { extent } from '../../extent.ts';
import type { History } from '../../history.ts';
import { NOTHING, NULL, sameCodes } from '../../history/values.ts';
import { timeApart, atTime, keyPhrase, clientName, subject, printed } from '../../phrases.ts';
import { inBatches } from './batches.ts';
import { Examples, anomaly, verdictFrom } from '../../verdict-from.ts';
import { withOriginalIds } from '../../restrict-to.ts';
import { defineChecker } from '../../define-checker.ts';
import { isStatus, SUCCESS } from '../../forms.ts';
import { having, type Form } from '../../checker-description.ts';
import { OK } from '../../history/outcome-codes.ts';
import { phrase } from '../../phrase.ts';

/**
 * Checks that no two operations return the same id.
 *
 * ```
 * generate → 7   |────|
 * generate → 7            |────|      duplicate id
 * ```
 *
 * The checker is based on Jepsen's unique-ids checker. Ids may be any values except `null`, and are compared as JSON.
 * Among ids of other types, a text that is not a number is malformed, because it may be an error message. If the
 * results are lists of different lengths, each is treated as a batch of ids. It runs in linear time.
 */
export function uniqueIds(): Checker {
  return defineChecker({
    name: 'unique ids',
    operations: { generate: { output: ID } },
    suggestedBy: having(['generate']),
    bytesPerOperation: 40,
    isSafety: true,
    check: checkWithBatches,
  });
}

const ID: Form = {
  matches: (value) =>
    typeof value === 'object' && value !== null && !Array.isArray(value)
      ? Object.keys(value).length > 0 && SUCCESS.matches(value)
      : typeof value !== 'boolean' && !isStatus(value) && !Number.isNaN(value),
  description: 'an id',
  isUniform: true,
};

function checkWithBatches(history: History): Verdict {
  const batches = inBatches(history);
  if (!batches) return check(history);
  const split = check(batches.history);
  if (batches.isCertain) return withOriginalIds(split, batches.history.origin as Int32Array);
  const verdict = check(history);
  if (verdict.valid !== true || split.valid !== false) return verdict;
  return {
    ...verdict,
    valid: 'unknown',
    reason:
      'every result is a list; if each is a batch of ids, some were issued twice: ' +
      `${split.anomalies[0]?.explanation} Record one id for each operation, as a number or a string`,
  };
}

function check(history: History): Verdict {
  const canonicalCode = sameCodes(history.values) ?? ((code: number) => code);
  const f = history.names.indexOf('generate');
  /** For each key and id, the first operation that returned it. */
  const firstRows = new Map<number, Map<number, number>>();
  const duplicateIds = new Set<string>();
  const anomalies: Anomaly[] = [];
  const examples = new Examples(history.length);
  let attempted = 0;
  let given = 0;
  let copies = 0;
  for (let row = 0; row < history.length; row++) {
    if (history.f[row] !== f) continue;
    attempted++;
    if (history.outcome[row] !== OK || history.output[row] === NOTHING || history.output[row] === NULL)
      continue;
    given++;
    const key = history.key[row];
    const id = canonicalCode(history.output[row]);
    let ids = firstRows.get(key);
    if (!ids) firstRows.set(key, (ids = new Map()));
    const firstRow = ids.get(id);
    if (firstRow === undefined) {
      ids.set(id, row);
      continue;
    }
    copies++;
    duplicateIds.add(`${key} ${id}`);
    if (examples.admits('', [firstRow, row])) anomalies.push(duplicate(history, firstRow, row));
  }
  return verdictFrom('unique ids', {
    anomalies,
    reason:
      given < 2
        ? `${given === 0 ? 'no' : 'only one'} id was generated, so no violation could be observed; run the test longer`
        : undefined,
    extents: extent(copies, given, 'ids', 'had already been issued'),
    facts: { attempted, given, 'ids given more than once': duplicateIds.size, copies },
  });
}

function duplicate(history: History, firstRow: number, row: number): Anomaly {
  const first = history.operation(firstRow);
  const second = history.operation(row);
  const ago = timeApart(second.callTime - first.callTime, 'earlier');
  return anomaly(
    'duplicate id',
    [first, second],
    phrase`${subject(second)} requested an id${keyPhrase(second, 'of')}${atTime(second.callTime)} and received ${printed(second.output)}, the same id that ${clientName(first)} received for a request ${ago}.`,
  );
}
