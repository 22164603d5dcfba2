import { readHistory } from '../history/format/read-history.ts';
import type { Source } from '../history/format/source.ts';
import type { Transactions } from '../transactions/columns.ts';
import { transactionsOf } from '../transactions/from-history.ts';

/** The transactions of a file in any format. */
export function transactionsIn(source: Source): Transactions {
  return transactionsOf(readHistory(source).history);
}
