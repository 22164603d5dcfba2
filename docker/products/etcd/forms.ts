/** The equivalent ways in which the `register` and `set` clients read and write keys. Keys and values are in Base64. */
import { type Call, NotApplied, type Settings } from 'labrys';
import { decode, encode, type EtcdApi } from './api.ts';

export const FORMS = [
  'txn',
  'else-branch',
  'nested-txn',
  'previous-value',
  'txn-with-read',
  'txn-with-recent-read',
  'txn-with-old-read',
  'key-range',
  'read-in-txn',
  'read-in-log',
  'sorted-read',
  'paged-read',
];

interface Stored {
  readonly key: string;
  readonly value?: string;
}

interface RangeResponse {
  readonly header: { readonly revision: string };
  readonly kvs?: readonly Stored[];
  readonly more?: boolean;
}

interface TxnResponse {
  readonly header: { readonly revision: string };
  readonly succeeded?: boolean;
  readonly responses?: readonly {
    readonly response_range?: RangeResponse;
    readonly response_txn?: TxnResponse;
  }[];
}

interface Range {
  readonly key: string;
  readonly range_end?: string;
}

type Context = Pick<Call, 'form' | 'signal'>;

const PAGE = 50;
/** A key that no client writes. */
const ABSENT = encode('absent');
const NEVER = { key: ABSENT, target: 'VERSION', result: 'GREATER', version: 0 };

const after = (key: string): string => encode(`${decode(key)}\0`);

/** Returns one client's functions for reading and changing keys. */
export function keysOf(api: EtcdApi, { options }: Settings) {
  const serializable = options['reads'] === 'serializable';
  /** The revisions of the client's first write and of its latest write. */
  let [first, latest]: (string | undefined)[] = [];
  const txn = (body: object, signal: AbortSignal) => api.request<TxnResponse>('kv/txn', body, signal);

  /**
   * Sends one change, alone or in a transaction. A transaction fails if it reads a revision that has been compacted.
   * Labrys then records an unknown outcome and replaces the client.
   */
  async function change(path: 'put' | 'deleterange', given: Range, { form, signal }: Context): Promise<void> {
    const body = form<Range>({ plain: given, 'previous-value': { ...given, prev_kv: true } as Range });
    const request = path === 'put' ? { request_put: body } : { request_delete_range: body };
    const read = (revision?: string): object => ({ request_range: { key: given.key, revision } });
    const transaction = form<object | null>({
      plain: null,
      txn: { success: [request] },
      'else-branch': { compare: [NEVER], failure: [request] },
      'nested-txn': { success: [{ request_txn: { success: [request] } }] },
      'txn-with-read': { success: [request, read()] },
      'txn-with-recent-read': { success: [read(latest), request] },
      'txn-with-old-read': { success: [read(first), request] },
    });
    const { header } = await (transaction
      ? txn(transaction, signal)
      : api.request<TxnResponse>(`kv/${path}`, body, signal));
    first ??= header.revision;
    latest = header.revision;
  }

  /** Reads a range in several requests, all at the revision of the first, as Kubernetes does. */
  async function inPages(range: Range, signal: AbortSignal): Promise<readonly Stored[]> {
    const request = (more: object) =>
      api.request<RangeResponse>('kv/range', { ...range, serializable, ...more }, signal);
    const { revision } = (await request({ count_only: true })).header;
    const all: Stored[] = [];
    for (let { key } = range; ; key = after((all.at(-1) as Stored).key)) {
      const { kvs = [], more } = await request({ key, revision, limit: PAGE }).catch((cause: Error) => {
        throw cause.message.includes('has been compacted') ? new NotApplied(cause.message) : cause;
      });
      all.push(...kvs);
      if (!more) return all;
    }
  }

  return {
    put: (key: string, value: string, call: Context) => change('put', { key, value } as Range, call),
    delete: (key: string, call: Context) =>
      change('deleterange', call.form({ plain: { key }, 'key-range': { key, range_end: after(key) } }), call),
    /** Compares the key's value rather than its revision, which the client could learn only from an extra read. */
    async compareAndSet(key: string, from: string, to: string, { form, signal }: Context): Promise<boolean> {
      const body = {
        compare: [{ key, target: 'VALUE', result: 'EQUAL', value: from }],
        success: [{ request_put: { key, value: to } }],
      };
      const outer = form<object | null>({
        plain: null,
        'nested-txn': { success: [{ request_txn: body }] },
        'else-branch': { compare: [NEVER], failure: [{ request_txn: body }] },
      });
      const answer = await txn(outer ?? body, signal);
      return (outer ? answer.responses?.[0]?.response_txn : answer)?.succeeded === true;
    },
    /** Returns the keys in a range as they were at one revision, in any order. */
    read(given: Range, { form, signal }: Context): Promise<readonly Stored[]> {
      const range = form({ plain: true, 'key-range': false })
        ? given
        : { range_end: after(given.key), ...given };
      const body = { ...range, serializable };
      const alone = async (more?: object) =>
        (await api.request<RangeResponse>('kv/range', { ...body, ...more }, signal)).kvs ?? [];
      const inTxn = async (...more: object[]) =>
        (await txn({ success: [{ request_range: body }, ...more] }, signal)).responses?.[0]?.response_range
          ?.kvs ?? [];
      return form<() => Promise<readonly Stored[]>>({
        plain: () => alone(),
        'read-in-txn': () => inTxn(),
        // A transaction that contains a change passes through the Raft log, even if it changes nothing.
        'read-in-log': serializable ? undefined : () => inTxn({ request_delete_range: { key: ABSENT } }),
        'sorted-read': () => alone({ sort_order: 'DESCEND', sort_target: 'MOD' }),
        'paged-read': () => inPages(range, signal),
      })();
    },
  };
}
