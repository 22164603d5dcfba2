import type { Anomaly } from '../checker.ts';
import { FAIL, OK } from '../history/outcome-codes.ts';
import { writePhrase, readPhrase } from '../causal/chain/phrases.ts';
import { keyName, valueName } from '../transactions/anomaly-phrases.ts';
import {
  APPEND,
  hasClock,
  INITIAL,
  LIST,
  READ,
  transactionOf,
  WRITE,
  type Transactions,
} from '../transactions/columns.ts';
import { EXPLAINED_PER_KIND } from '../verdict-from.ts';
import { phrase, explained } from '../phrase.ts';

/** How many reads show a mistake, and the anomalies of the first few. */
export interface WrongReads {
  readonly count: number;
  readonly examples: readonly Anomaly[];
}

/**
 * The transactions that returned a value, or an element of a list, although every write of it began after they had ended. The
 * definitions of the models of sessions ignore real time, but no system can return what it has not been given yet. Nothing is found
 * in a history without a clock, see {@link hasClock}. Linear.
 */
export function futureReads(txns: Transactions): WrongReads {
  const { start, kind, value, size, elements, outcome, call } = txns;
  const examples: Anomaly[] = [];
  if (!hasClock(txns)) return { count: 0, examples };
  const firstWrite = new Int32Array(txns.versions).fill(-1);
  const firstCall = new Int32Array(txns.versions).fill(-1);
  for (let t = 0; t < txns.length; t++)
    for (let m = start[t]; m < start[t + 1] && outcome[t] !== FAIL; m++) {
      if (kind[m] !== WRITE && kind[m] !== APPEND) continue;
      if (firstWrite[value[m]] >= 0 && firstCall[value[m]] <= call[t]) continue;
      firstWrite[value[m]] = m;
      firstCall[value[m]] = call[t];
    }
  let count = 0;
  for (let t = 0; t < txns.length; t++) {
    const isEarly = (version: number): boolean => version !== INITIAL && firstCall[version] > txns.return[t];
    for (let m = start[t]; m < start[t + 1] && outcome[t] === OK; m++) {
      const early =
        kind[m] === LIST
          ? elements.subarray(value[m], value[m] + size[m]).find(isEarly)
          : kind[m] === READ && isEarly(value[m])
            ? value[m]
            : undefined;
      if (early === undefined) continue;
      if (++count <= EXPLAINED_PER_KIND) examples.push(futureRead(txns, m, firstWrite[early]));
      break;
    }
  }
  return { count, examples };
}

function futureRead(txns: Transactions, read: number, write: number): Anomaly {
  const [reader, writer] = [transactionOf(txns, read), transactionOf(txns, write)];
  const sessionOf = (t: number): number => txns.processes[txns.process[t]];
  const key = txns.keys[txns.key[read]];
  const [result, update] =
    txns.kind[read] === LIST
      ? [
          phrase`found ${valueName(txns, txns.value[write])} in ${keyName(txns, txns.key[read])}`,
          'appended it',
        ]
      : [readPhrase(txns, read), writePhrase(txns, write)];
  const summary = phrase`Session ${sessionOf(reader)} ${result}, but the operation in which session ${sessionOf(writer)} ${update} began only after that read had ended.`;
  return {
    kind: 'future read',
    key: txns.listParts?.get(key)?.list ?? key,
    operations: [txns.operation[reader], txns.operation[writer]],
    impossible: txns.operation[reader],
    ...explained(
      phrase`${summary} If the times in this history come from clocks that disagree, check it without them.`,
      summary,
    ),
  };
}
