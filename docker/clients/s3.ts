import { defineClient } from 'labrys';
import { eventually, type HttpProduct } from '../shared/clients/http-api.ts';
import { onBucket, s3Clients } from '../shared/clients/s3.ts';
import { untilAllSee } from './shared/separate-servers.ts';

const product: HttpProduct = { name: 'S3', port: 's3' };

/**
 * The client for any S3-compatible store, over HTTP. It takes the access key from the test's `account` setting, and
 * uses the account's `database` as the name of the bucket.
 */
export default defineClient({
  ports: { s3: 9000 },
  rate: 100,
  account: ({ env }) => ({
    user: env['MINIO_ROOT_USER'] ?? env['MINIO_ACCESS_KEY'] ?? env['AWS_ACCESS_KEY_ID'] ?? 'minioadmin',
    password:
      env['MINIO_ROOT_PASSWORD'] ?? env['MINIO_SECRET_KEY'] ?? env['AWS_SECRET_ACCESS_KEY'] ?? 'minioadmin',
    database: 'labrys',
  }),
  ready: (node, context) => onBucket(product, node, context, (bucket) => bucket.create(context.signal)),
  async setup(nodes, context) {
    const { signal } = context;
    // Write a nonempty object, because a store may accept empty objects into its index before its storage is ready.
    for (const node of nodes)
      await eventually(context, `${node.name} stores objects`, () =>
        onBucket(product, node, context, (bucket) => bucket.put(`ready/${node.name}`, node.name, signal)),
      );
    await untilAllSee(nodes, context, (node) =>
      onBucket(
        product,
        node,
        context,
        async (bucket) => (await bucket.list('ready/', signal)).length === nodes.length,
      ),
    );
  },
  clients: s3Clients(product),
});
