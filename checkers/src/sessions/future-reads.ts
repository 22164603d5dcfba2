import type { Anomaly } from '../checker.ts';
import { writePhrase, readPhrase } from '../causal/chain/phrases.ts';
import { keyName, valueName } from '../transactions/anomaly-phrases.ts';
import { LIST, transactionOf, type Transactions } from '../transactions/columns.ts';
import { CLOCKS_ADVICE, findFutureReads } from '../transactions/future-reads.ts';
import { examplesAmong } from '../verdict-from.ts';
import { phrase, explained } from '../phrase.ts';

/** How many reads were incorrect, with anomalies for some of them as examples. */
export interface WrongReads {
  readonly count: number;
  readonly examples: readonly Anomaly[];
}

/** Counts the reads that {@link findFutureReads} finds, and explains some of them in terms of sessions. */
export function futureReads(txns: Transactions): WrongReads {
  const found = [...findFutureReads(txns)];
  const examples = examplesAmong(found, ([read]) => [read]).map(([read, write]) =>
    futureRead(txns, read, write),
  );
  return { count: found.length, examples };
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
    ...explained(phrase`${summary} ${CLOCKS_ADVICE}`, summary),
  };
}
