import { join } from 'node:path';
import { clientFor, defineSystem, NotApplied, type Node } from 'labrys';
import uniqueIds from 'labrys/workloads/unique-ids';

async function generate(node: Node, signal: AbortSignal): Promise<number> {
  const reply = await fetch(`http://${node.address('http')}/id`, { signal });
  const id = (await reply.json()) as number | null;
  if (id === null) throw new NotApplied('no leader');
  return id;
}

export default defineSystem({
  name: 'election',
  about: 'unique ids from an elected leader; the nodes print their terms and votes',
  ports: { http: 8080 },
  rate: 20,
  bugs: { 'no-sync': 'a node does not sync its term and its vote' },
  printedReports: 'json',
  recipe(self, members, { bug }) {
    const others = members.filter(({ name }) => name !== self.name);
    const addresses = [self, ...others].map((member) => member.address('http'));
    const server = join(import.meta.dirname, 'server.mjs');
    return { command: ['node', server, self.data, ...addresses, ...(bug ? [`--${bug}`] : [])] };
  },
  ready: async (node, { signal }) => void (await generate(node, signal)),
  clients: [clientFor(uniqueIds, ({ node }) => ({ generate: ({ signal }) => generate(node, signal) }))],
});
