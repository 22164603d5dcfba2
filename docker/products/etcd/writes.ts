import type { Settings } from 'labrys';
import type { EtcdApi } from './api.ts';

/** Writes a value to a key. Both are encoded in Base64. */
type Writer = (key: string, value: string, signal: AbortSignal) => Promise<void>;

/** The revisions of a client's first write and of its latest write. */
interface Revisions {
  readonly first?: string;
  readonly latest?: string;
}

/**
 * Returns transactions that all have the same effect as a put. Together they use both branches of a transaction,
 * nesting, the previous value of a key, and reads of the current and of earlier revisions.
 */
function transactionsFor(key: string, value: string, { first, latest }: Revisions): readonly object[] {
  const put = { request_put: { key, value } };
  const read = (revision?: string): object => ({ request_range: { key, revision } });
  const never = { key, target: 'VERSION', result: 'LESS', version: 0 };
  return [
    { success: [put] },
    { compare: [never], failure: [put] },
    { success: [{ request_txn: { success: [put] } }] },
    { success: [{ request_put: { key, value, prev_kv: true } }] },
    { success: [put, read()] },
    { success: [read(latest), put] },
    { success: [read(first), put] },
  ];
}

/**
 * Returns the function that one client uses to write keys. With `--option writes=transactions`, the function cycles
 * through different ways of expressing a write as a transaction. A transaction fails if it reads a revision that has
 * been compacted. Labrys then records an unknown outcome and replaces the client.
 */
export function writerOn(api: EtcdApi, { options }: Settings): Writer {
  if (options['writes'] !== 'transactions')
    return async (key, value, signal) => void (await api.request('kv/put', { key, value }, signal));
  let revisions: Revisions = {};
  let count = 0;
  return async (key, value, signal) => {
    const all = transactionsFor(key, value, revisions);
    const { header } = await api.request<{ header: { revision: string } }>(
      'kv/txn',
      all[count++ % all.length] as object,
      signal,
    );
    revisions = { first: revisions.first ?? header.revision, latest: header.revision };
  };
}
