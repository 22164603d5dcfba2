/** Stores filler keys in etcd, and compares the data of its members. */
import { connect } from 'node:http2';
import { buffer } from 'node:stream/consumers';
import type { Node, SystemContext } from 'labrys';
import { checksumOf, namesOf, requireAgreement } from '../../shared/stored-data/agreement.ts';
import { absentKeysOf, KeyBallast } from '../../shared/stored-data/key-ballast.ts';
import { decode, encode, requestOnce } from './api.ts';
import { checkScratchKeys } from './random-commands/random-commands.ts';

/** The timeout for a request that reads or writes many keys, in ms. */
const BULK_MS = 5000;
const VERSION = 'version';

interface Range {
  readonly header: { readonly revision: string };
  readonly kvs?: readonly { readonly key: string; readonly value?: string }[];
}

/** The filler keys sort after all keys of the workloads. */
const prefixOf = (slice: number): string => `~${slice}/`;

const readRange = (node: Node, from: string, to: string, context: SystemContext): Promise<Range> =>
  requestOnce<Range>(node, context, 'kv/range', { key: encode(from), range_end: encode(to) }, BULK_MS);

export const ballast = new KeyBallast({
  async read(node, slice, context) {
    const prefix = prefixOf(slice);
    const { kvs = [] } = await readRange(node, prefix, `${prefix}~`, context);
    const rows = new Map(
      kvs.map(({ key, value = '' }) => [decode(key).slice(prefix.length), Number(decode(value))]),
    );
    const version = rows.get(VERSION);
    rows.delete(VERSION);
    return version === undefined ? undefined : { version, rows };
  },
  async write(node, slice, { after }, context) {
    const keyOf = (name: string): string => encode(prefixOf(slice) + name);
    const success = [
      ...absentKeysOf(slice, after).map((name) => ({ request_delete_range: { key: keyOf(name) } })),
      ...[...after.rows, [VERSION, after.version] as const].map(([name, value]) => ({
        request_put: { key: keyOf(name), value: encode(`${value}`) },
      })),
    ];
    await requestOnce(node, context, 'kv/txn', { success }, BULK_MS);
  },
});

/**
 * Returns a member's hash of all revisions since its last compaction, as `etcdctl endpoint hashkv` does. The request uses
 * gRPC, because the JSON gateway of most versions has no path for it.
 */
async function hashOf(node: Node, { signal }: SystemContext): Promise<{ hash: string; compacted: string }> {
  // The request reports any error of the connection.
  const session = connect(`http://${node.address('client')}`).on('error', () => {});
  try {
    const headers = {
      ':method': 'POST',
      ':path': '/etcdserverpb.Maintenance/HashKV',
      'content-type': 'application/grpc',
    };
    // Each message has a prefix of five bytes. The request is empty, which selects the current revision.
    const reply = (await buffer(session.request(headers, { signal }).end(Buffer.alloc(5)))).subarray(5);
    // The header is a tag, a length and its content. Each of the next two fields is a tag and a variable-length integer.
    const fields = reply.subarray(2 + (reply[1] ?? 0)).toString('hex');
    const integer = '((?:[89a-f].)*[0-7].)';
    const [, hash, compacted = ''] = new RegExp(`^10${integer}(?:18${integer})?`).exec(fields) ?? [];
    if (hash === undefined) throw new Error(`${node.name} did not return its hash`);
    return { hash, compacted };
  } finally {
    session.destroy();
  }
}

/** Compares the current keys and the old revisions of all members. See {@link System.verify}. */
export async function verify(nodes: readonly Node[], context: SystemContext): Promise<string> {
  await requireAgreement('their keys', nodes, context, async () => {
    // These reads are linearizable, so each member catches up first.
    const ranges = await Promise.all(nodes.map((node) => readRange(node, '\0', '~', context)));
    const hashes = await Promise.all(nodes.map((node) => hashOf(node, context)));
    // Hashes are comparable only if the members have compacted the same revisions.
    const areComparable = new Set(hashes.map(({ compacted }) => compacted)).size === 1;
    return ranges.map(
      ({ header, kvs = [] }, i) =>
        `${kvs.length} keys with the checksum ${checksumOf(kvs)} at revision ${header.revision}${areComparable ? ` and the hash ${hashes[i]?.hash}` : ''}`,
    );
  });
  for (const node of nodes) await ballast.check(node, context);
  await checkScratchKeys(nodes, context);
  return `all keys on ${namesOf(nodes)}`;
}
