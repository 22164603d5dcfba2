import { join } from 'node:path';
import { clientFor, defineComposeSystem, NotApplied } from 'labrys';
import register from 'labrys/workloads/register';

export default defineComposeSystem({
  name: 'my-services',
  compose: {
    file: join(import.meta.dirname, 'compose.yml'),
    /** The services that faults affect. The others are started, and left alone. */
    nodes: ['nodes'],
    /** The services to which clients connect. */
    clients: ['clients'],
  },
  /** The port inside the containers, not the published one. */
  ports: { http: 8080 },
  /** Resolves when the node can serve clients. Called again and again until then. */
  async ready(node, { signal }) {
    await fetch(`http://${node.address('http')}/`, { signal });
  },
  clients: [
    clientFor(register, ({ node }) => {
      const request = async (method: string, key: string | number, signal: AbortSignal, body?: object) => {
        const url = `http://${node.address('http')}/${key}`;
        const reply = await fetch(url, { method, signal, ...(body && { body: JSON.stringify(body) }) });
        // Only for errors after which the operation certainly has no effect. All others mean that it may have one.
        if (reply.status === 503) throw new NotApplied('unavailable');
        if (!reply.ok) throw new Error(`status ${reply.status}`);
        return reply;
      };
      return {
        /** Returns null for a key without a value. */
        async read({ key, signal }) {
          const reply = await request('GET', key, signal);
          return ((await reply.json()) as { value: number | null }).value;
        },
        async write({ key, value, signal }) {
          await request('PUT', key, signal, { value });
        },
      };
    }),
  ],
});
