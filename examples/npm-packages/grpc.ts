// Tests that a gRPC library reconnects, and that it does not apply a call twice when it retries. See
// docs/results/bugs-found.md.
import { join } from 'node:path';
import { clientFor, defineSystem } from 'labrys';
import counter from 'labrys/workloads/counter';
import { packages } from './grpc.mjs';

export default defineSystem({
  name: 'grpc',
  about: 'in-memory counters served over gRPC; test them only with faults that do not kill the server',
  size: 3,
  limits: { isolatedWrites: 'any' },
  rate: 30,
  ports: { grpc: 50051 },
  options: { package: { about: '@grpc/grpc-js or nice-grpc', default: '@grpc/grpc-js' } },
  recipe: (self, members, { options }) => ({
    command: [
      'node',
      join(import.meta.dirname, 'grpc.mjs'),
      options['package']!,
      self.address('grpc'),
      members[0]!.address('grpc'),
    ],
  }),
  async ready(node, { signal }) {
    const [call, close] = packages['@grpc/grpc-js'].connect(node.address('grpc'));
    await call({ key: 'ready', value: 0 }, signal).finally(close);
  },
  clients: [
    clientFor(counter, ({ node, settings }) => {
      const [call, close] = packages[settings.options['package']!].connect(node.address('grpc'));
      return {
        add: async ({ key, value, signal }) => void (await call({ key, value }, signal)),
        read: async ({ key, signal }) => (await call({ key, value: 0 }, signal)).sum,
        [Symbol.asyncDispose]: async () => close(),
      };
    }),
  ],
});
