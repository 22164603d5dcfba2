import { join } from 'node:path';
import { clientFor, defineSystem, NotApplied, type Call, type Node } from 'labrys';
import sessions from 'labrys/workloads/sessions';

interface Reply {
  readonly value: number | null;
  readonly position: number;
  readonly error?: string;
}

export default defineSystem({
  name: 'replicas',
  about: 'a primary with read replicas',
  promises: ['causal'],
  ports: { http: 8080 },
  options: {
    tokens: { about: 'whether clients send their position', default: 'on', choices: ['on', 'off'] },
  },
  recipe(self, [primary]) {
    const server = join(import.meta.dirname, 'server.mjs');
    return { command: ['node', server, self.address('http'), primary!.address('http'), self.data] };
  },
  async ready(node, { signal }) {
    await fetch(`http://${node.address('http')}/`, { signal });
  },
  clients: [
    clientFor(sessions, ({ node, nodes: [primary], settings }) => {
      const request = async (at: Node, path: string, call: Call) => {
        const { key, value = null, session, signal } = call;
        call.answeredBy(at.name);
        const body = JSON.stringify({ key, value, position: session.token });
        const response = await fetch(`http://${at.address('http')}${path}`, { method: 'POST', body, signal });
        const reply = (await response.json()) as Reply;
        if (reply.error) throw new NotApplied(reply.error);
        session.token = settings.options['tokens'] === 'on' ? reply.position : 0;
        return reply.value;
      };
      return {
        read: (call) => request(node, '/read', call),
        write: async (call) => void (await request(primary!, '/write', call)),
        delete: async (call) => void (await request(primary!, '/write', call)),
      };
    }),
  ],
});
