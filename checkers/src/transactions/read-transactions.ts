import { decodeText } from '../history/format/decode-text.ts';
import { looksLikeBincode, readBincode } from './bincode.ts';
import type { Transactions } from './columns.ts';
import { readNeutralTransactions } from './neutral.ts';
import { readPlainTransactions } from './plain-text.ts';

/** Whether a file contains transactions or their steps, rather than events of operations. */
export function looksLikeTransactions(source: string | Uint8Array): boolean {
  if (typeof source !== 'string' && looksLikeBincode(source)) return true;
  const beginning = decodeText(source.slice(0, 4096)).trimStart();
  return (
    /^\{"p":.*"ops":/.test(beginning) ||
    /^[rw]\(\d+,\d+,\d+,\d+\)\s*(\n|$)/.test(beginning) ||
    /^[rw] \d+ \d+\s*(\n|$)/.test(beginning)
  );
}

/**
 * Reads transactions in any format that isolation checkers share: neutral lines, Plume's, AWDIT's and
 * dbcop's.
 */
export function readTransactions(
  source: string | Uint8Array,
  file?: string,
  initial?: unknown,
): Transactions {
  if (typeof source !== 'string' && looksLikeBincode(source)) return readBincode(source, file);
  return decodeText(source.slice(0, 4096)).trimStart().startsWith('{')
    ? readNeutralTransactions(source, file, initial)
    : readPlainTransactions(source, file);
}
