import { createHash, createHmac } from 'node:crypto';
import { type Account, type ClientBinding, clientsOn, deadline, type Node, type SystemContext } from 'labrys';
import register from 'labrys/workloads/register';
import set from 'labrys/workloads/set';
import { eventually, HttpApi, type HttpProduct } from './http-api.ts';

/** The bucket, region and access key that all clients use. The key has the format that Garage requires. */
export const S3 = {
  bucket: 'bucket',
  region: 'us-east-1',
  keyId: `GK${'1'.padStart(24, '0')}`,
  secret: '2'.padStart(64, '0'),
};

const hmac = (key: string | Buffer, text: string): Buffer => createHmac('sha256', key).update(text).digest();

/**
 * A client that accesses the bucket through one node. Object names must contain only characters that need no escaping
 * in a URL.
 */
class Bucket extends HttpApi {
  readonly #access: typeof S3;

  constructor(product: HttpProduct, node: Node, account: Account = {}) {
    super(product, node);
    const { user: keyId = S3.keyId, password: secret = S3.secret, database: bucket = S3.bucket } = account;
    this.#access = { ...S3, keyId, secret, bucket };
  }

  /** Creates the bucket unless it already exists. */
  async create(signal: AbortSignal): Promise<void> {
    await this.text({ ...this.#signed('PUT', ''), negative: /^409/, signal });
  }

  /** Returns the content of an object, or undefined if the object does not exist. */
  get(name: string, signal: AbortSignal): Promise<string | undefined> {
    return this.text({ ...this.#signed('GET', `/${name}`), negative: /^404: .*NoSuchKey/, signal });
  }

  async put(name: string, body: string, signal: AbortSignal): Promise<void> {
    await this.text({ ...this.#signed('PUT', `/${name}`), body, signal });
  }

  /** Lists the object names that begin with `prefix`, and returns them without the prefix. */
  async list(prefix: string, signal: AbortSignal): Promise<readonly string[]> {
    const names: string[] = [];
    for (let isTruncated = true; isTruncated;) {
      const after = names.length === 0 ? '' : `&start-after=${encodeURIComponent(names.at(-1) as string)}`;
      const query = `list-type=2&prefix=${encodeURIComponent(prefix)}${after}`;
      const page = (await this.text({ ...this.#signed('GET', '', query), signal })) ?? '';
      for (const [, name = ''] of page.matchAll(/<Key>([^<]*)<\/Key>/g)) names.push(name);
      isTruncated = page.includes('<IsTruncated>true');
    }
    return names.map((name) => name.slice(prefix.length));
  }

  /**
   * Builds a request that is signed with AWS Signature Version 4. The parameters in `query` must be in alphabetical
   * order.
   */
  #signed(method: 'GET' | 'PUT', object: string, query = '') {
    const { bucket, region, keyId, secret } = this.#access;
    const path = `/${bucket}${object}`;
    const time = `${new Date().toISOString().slice(0, 19).replaceAll(/[-:]/g, '')}Z`;
    const headers = { host: this.address, 'x-amz-content-sha256': 'UNSIGNED-PAYLOAD', 'x-amz-date': time };
    const names = Object.keys(headers).join(';');
    const lines = Object.entries(headers).map(([name, value]) => `${name}:${value}\n`);
    const canonical = [method, path, query, lines.join(''), names, 'UNSIGNED-PAYLOAD'].join('\n');
    const scope = [time.slice(0, 8), region, 's3', 'aws4_request'];
    const text = [
      'AWS4-HMAC-SHA256',
      time,
      scope.join('/'),
      createHash('sha256').update(canonical).digest('hex'),
    ];
    const signature = hmac(scope.reduce<string | Buffer>(hmac, `AWS4${secret}`), text.join('\n')).toString(
      'hex',
    );
    const authorization = `AWS4-HMAC-SHA256 Credential=${keyId}/${scope.join('/')}, SignedHeaders=${names}, Signature=${signature}`;
    return { method, path: `${path}?${query}`, headers: { ...headers, authorization } };
  }
}

/**
 * Returns the clients for an S3-compatible product. Each register is stored as an object, and so is each element of a
 * set.
 */
export function s3Clients(product: HttpProduct): readonly ClientBinding[] {
  const on = clientsOn(({ node, settings }) => new Bucket(product, node, settings.account));
  return [
    on(register, (bucket) => ({
      async read({ key, signal }) {
        const text = await bucket.get(`register/${key}`, signal);
        return text === undefined ? null : Number(text);
      },
      write: ({ key, value, signal }) => bucket.put(`register/${key}`, `${value}`, signal),
    })),
    on(set, (bucket) => ({
      add: ({ key, value, signal }) => bucket.put(`set/${key}/${value}`, `${value}`, signal),
      read: async ({ key, signal }) => (await bucket.list(`set/${key}/`, signal)).map(Number),
    })),
  ];
}

/**
 * Runs requests against the bucket on behalf of the harness rather than a workload's client. They use a separate
 * connection.
 */
export async function onBucket<T>(
  product: HttpProduct,
  node: Node,
  { settings }: SystemContext,
  act: (bucket: Bucket) => Promise<T>,
): Promise<T> {
  const bucket = new Bucket(product, node, settings.account);
  return await act(bucket).finally(() => bucket.close());
}

/** Waits until every node can store objects. The first writes to a new cluster may fail or take many seconds. */
export async function untilStored(
  product: HttpProduct,
  nodes: readonly Node[],
  context: SystemContext,
): Promise<void> {
  for (const node of nodes)
    await eventually(context, `${node.name} stores objects`, async () => {
      using limit = deadline(context.time, 20_000, context.signal);
      await onBucket(product, node, context, (bucket) => bucket.put('ready', node.name, limit.signal));
    });
}
