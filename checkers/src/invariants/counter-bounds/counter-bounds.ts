import type { Anomaly, Checker, Verdict } from '../../checker.ts';
import { decimalSum } from '../../decimal-sum.ts';
import { extent } from '../../extent.ts';
import type { History, Operation, Operations } from '../../history.ts';
import { densePositions, rowsAt } from '../../linearizable/register/positions.ts';
import { amountOf, counter, SUMMAND } from '../../linearizable/models/counter.ts';
import { print } from '../../linearizable/models/print.ts';
import { withPossibleStates } from '../../linearizable/possible-states.ts';
import { ILLEGAL, type Model } from '../../model.ts';
import { decode } from '../../history/values.ts';
import { atTime, keyPhrase, subject } from '../../phrases.ts';
import { anomaly, Examples, verdictFrom } from '../../verdict-from.ts';
import { defineChecker } from '../../define-checker.ts';
import { UPDATE, orNone } from '../../forms.ts';
import { FAIL, OK } from '../../history/outcome-codes.ts';
import { phrase, asAnswer, type Words } from '../../phrase.ts';

/**
 * Checks that every read of a counter returns at least the sum that had certainly been added when the read began, and
 * at most the sum that could have been added when it ended.
 *
 * ```
 * add 1    |────|
 * add 2       |───────────────────|
 * add 4                     |──────────?      unknown outcome: may take effect at any time from here on
 * read            |────|                      1 … 3
 * read                               |────|   3 … 7
 * ```
 *
 * The checker is based on Jepsen's counter checker. Its condition is necessary for every counter, whereas the model
 * `counter` checks that a single order explains all reads. `add`, `increment` and `decrement` take any amount (1 by
 * default), and their results are ignored. The check makes one pass over the events.
 */
export function counterBounds(): Checker {
  return defineChecker({
    name: 'counter bounds',
    needsCoordination: true,
    operations: { ...counter.description.operations, add: { ...UPDATE, input: orNone(SUMMAND) } },
    bytesPerOperation: 40,
    isSafety: true,
    check,
  });
}

/** A read, and the lowest and highest value that it may return. */
interface BoundedRead {
  readonly row: number;
  readonly low: number;
  readonly high: number;
}

/** A counter model that ignores the results of additions, as this checker does. */
const plainCounter: Model<Operations, number> = {
  name: 'counter',
  initial: 0,
  step: (total, { f, input, output }) =>
    f === 'read' && decimalSum(Number(output)) !== total ? ILLEGAL : decimalSum(total + amountOf(f, input)),
};

function check(history: History): Verdict {
  const counts = { adds: 0, reads: 0, 'reads that could only be one value': 0, 'too low': 0, 'too high': 0 };
  const amounts = amountsOf(history);
  counts.adds = amounts.adds;
  const examples = new Examples(history.length);
  const wrong = { 'too low': [] as BoundedRead[], 'too high': [] as BoundedRead[] };
  /** For each counter, how far its latest read is from its lower and upper bounds. */
  const margins = new Map<number, readonly [below: number, above: number]>();
  boundReads(history, amounts.of, (read, value) => {
    counts.reads++;
    margins.set(history.key[read.row], [value - read.low, read.high - value]);
    if (read.low === read.high) counts['reads that could only be one value']++;
    const kind = value < read.low ? 'too low' : value > read.high ? 'too high' : undefined;
    if (kind === undefined) return;
    counts[kind]++;
    if (examples.admits(kind, [read.row])) wrong[kind].push(read);
  });
  const anomalies = [
    ...wrong['too low'].map((read) => tooLow(history, amounts.of, read)),
    ...wrong['too high'].map((read) => tooHigh(history, amounts.of, read)),
  ].map((found) => withPossibleStates(found, history, plainCounter));
  return verdictFrom('counter bounds', {
    anomalies,
    reason:
      counts.reads === 0
        ? 'no read succeeded, so no violation could be observed; read during additions'
        : undefined,
    disproves: ['linearizable', 'counter bounds'],
    extents: [
      ...extent(counts['too low'], counts.reads, 'reads', 'missed acknowledged additions', 'lost update'),
      ...extent(
        counts['too high'],
        counts.reads,
        'reads',
        'included duplicate or nonexistent additions',
        'surplus update',
      ),
    ],
    ...unseenLoss(history, amounts.of, margins),
    facts: counts,
  });
}

/**
 * Estimates how many acknowledged increments could have been lost without the latest reads revealing it. For example,
 * suppose that one increment was acknowledged, another has an unknown outcome, and a read returned 1. The second
 * increment may have taken effect and masked the loss of the first.
 *
 * Such a loss is possible whenever a read is below the largest possible sum. If amounts can be negative, it is also
 * possible when a read is above the smallest possible sum.
 */
function unseenLoss(
  history: History,
  amounts: Float64Array,
  margins: ReadonlyMap<number, readonly [below: number, above: number]>,
): Pick<Verdict, 'unseen'> {
  const lowered = new Set<number>();
  let [added, uncertain] = [0, 0];
  for (const [row, amount] of amounts.entries()) {
    if (amount < 0) lowered.add(history.key[row]);
    if (history.outcome[row] === OK) added += Math.abs(amount);
    else uncertain += Math.abs(amount);
  }
  if (uncertain === 0) return {};
  const affected = [...margins].reduce(
    (sum, [key, [below, above]]) => sum + Math.max(above, lowered.has(key) ? below : 0),
    0,
  );
  const [unseen] = extent(
    decimalSum(affected),
    decimalSum(added),
    'acknowledged increments',
    'could have been lost',
  );
  return unseen ? { unseen } : {};
}

/** Returns the amount that each operation added or may have added, and the number of such additions. */
function amountsOf(history: History): { readonly of: Float64Array; readonly adds: number } {
  const of = new Float64Array(history.length);
  let adds = 0;
  for (let row = 0; row < history.length; row++) {
    const f = history.names[history.f[row]];
    if (f === 'read' || history.outcome[row] === FAIL) continue;
    of[row] = amountOf(f, decode(history.input[row], history.values));
    adds++;
  }
  return { of, adds };
}

/** Calls `visit` with the bounds of every read, in the order in which the reads returned. */
function boundReads(
  history: History,
  amounts: Float64Array,

  visit: (read: BoundedRead, value: number) => void,
): void {
  const { length, f, outcome, key } = history;
  const read = history.names.indexOf('read');
  const at = densePositions(history);
  const events = rowsAt(at, length, (row) => (f[row] === read ? outcome[row] === OK : outcome[row] !== FAIL));
  const keys = history.keys.length + 1;
  /**
   * Four sums for each counter. `raised` and `lowered` are the sums of the completed additions of positive and of
   * negative amounts, respectively. `mayRaise` and `mayLower` are the corresponding sums over all additions that have
   * been invoked.
   */
  const raised = new Float64Array(keys);
  const lowered = new Float64Array(keys);
  const mayRaise = new Float64Array(keys);
  const mayLower = new Float64Array(keys);
  const raisedBefore = new Float64Array(length);
  const loweredBefore = new Float64Array(length);
  for (let p = 0; p <= at.last; p++) {
    const row = events[p];
    if (row < 0) continue;
    const k = key[row] + 1;
    const isCall = at.call[row] === p;
    if (f[row] !== read) {
      const amount = amounts[row];
      const [raising, lowering] = isCall ? [mayRaise, mayLower] : [raised, lowered];
      if (amount > 0) raising[k] += amount;
      else lowering[k] += amount;
    } else if (isCall) {
      raisedBefore[row] = raised[k];
      loweredBefore[row] = lowered[k];
    } else {
      const value = decode(history.output[row], history.values) ?? 0;
      if (typeof value !== 'number') continue;
      const low = raisedBefore[row] + mayLower[k];
      const high = loweredBefore[row] + mayRaise[k];
      visit({ row, low: decimalSum(low), high: decimalSum(high) }, decimalSum(value));
    }
  }
}

/**
 * Builds the anomaly for a read that is too low. It includes the read, every addition that may have lowered the
 * counter, and just enough completed additions to show that the counter was above the value read.
 */
function tooLow(history: History, amounts: Float64Array, { row, low, high }: BoundedRead): Anomaly {
  const read = history.operation(row);
  const { before, during } = addsAround(history, amounts, read);
  const lowering = [...before, ...during].filter((other) => amounts[other] < 0);
  let sum = lowering.reduce((total, other) => total + amounts[other], 0);
  const needed: number[] = [];
  for (const other of before.toSorted((a, b) => amounts[b] - amounts[a])) {
    if (sum > Number(read.output)) break;
    needed.push(other);
    sum += amounts[other];
  }
  return anomaly(
    'lost update',
    [read, ...[...lowering, ...needed].map((other) => history.operation(other))],
    phrase`${describeRead(read)}, although the additions up to that point sum to at least ${low}${low === high ? '' : ` (and at most ${high})`}.`,
  );
}

/**
 * Builds the anomaly for a read that is too high. It includes the read, every addition that may have raised the
 * counter, and just enough completed additions to show that the counter was below the value read.
 */
function tooHigh(history: History, amounts: Float64Array, { row, low, high }: BoundedRead): Anomaly {
  const read = history.operation(row);
  const { before, during } = addsAround(history, amounts, read);
  const raising = [...before, ...during].filter((other) => amounts[other] > 0);
  let sum = raising.reduce((total, other) => total + amounts[other], 0);
  const needed: number[] = [];
  for (const other of before.toSorted((a, b) => amounts[a] - amounts[b])) {
    if (sum < Number(read.output)) break;
    needed.push(other);
    sum += amounts[other];
  }
  return anomaly(
    'surplus update',
    [read, ...[...raising, ...needed].map((other) => history.operation(other))],
    phrase`${describeRead(read)}, although the additions up to that point sum to at most ${high}${low === high ? '' : ` (and at least ${low})`}.`,
  );
}

function describeRead(read: Operation): Words {
  return phrase`${subject(read)} read${keyPhrase(read)}${atTime(read.callTime)} and got ${asAnswer(print(read.output))}`;
}

/**
 * Returns the additions to a read's counter that completed before the read began, and the additions that overlap it.
 */
function addsAround(
  history: History,
  amounts: Float64Array,
  read: Operation,
): { readonly before: readonly number[]; readonly during: readonly number[] } {
  const before: number[] = [];
  const during: number[] = [];
  for (let row = 0; row < history.length; row++) {
    if (amounts[row] === 0 || history.key[row] !== history.key[read.id]) continue;
    if (history.return[row] < read.call) before.push(row);
    else if (history.call[row] < read.return) during.push(row);
  }
  return { before, during };
}
