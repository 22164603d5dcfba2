// Tests npm packages through a common HTTP server. docs/results/bugs-found.md has the commands to install and test
// them, along with the results.
import { join } from 'node:path';
import { clientFor, defineSystem, NotApplied, type Node } from 'labrys';
import membership from 'labrys/workloads/membership';
import queue from 'labrys/workloads/queue';
import register from 'labrys/workloads/register';
import set from 'labrys/workloads/set';

async function request(node: Node, method: string, path: string, signal: AbortSignal): Promise<string> {
  const reply = await fetch(`http://${node.address('http')}/${path}`, { method, signal });
  const text = await reply.text();
  if (!reply.ok) throw new (text.includes('not applied') ? NotApplied : Error)(text);
  return text;
}

const numberIn = (json: string): number | null => (json === 'null' ? null : Number(JSON.parse(json)));

/** Matches the packages that keep their state in memory, and so lose it in a crash. */
const IN_MEMORY = /^(aedes|coap|@connectrpc|@grpc|liferaft|sharedb|skiff|socket.io|tinybase)/;

export default defineSystem({
  name: 'npm-packages',
  about: 'packages from npm; docs/results/bugs-found.md names the workload for each',
  size: 1,
  rate: 20,
  ports: { http: 8080, raft: 9490 },
  options: {
    package: { about: 'one of the stores in server.mjs and networked.mjs', default: 'lowdb' },
    durable: { about: 'whether swarms have power failures and failing disks: yes or no', default: 'yes' },
  },
  intolerantOf({ package: name = '', durable }) {
    if (IN_MEMORY.test(name)) return ['kill', 'stop', 'disk'];
    return durable === 'no' ? ['disk'] : [];
  },
  limits: { isolatedWrites: 'any' },
  replacedPackages: { leveldown: 'memdown' },
  recipe(self, members, { options }) {
    const server = join(import.meta.dirname, 'server.mjs');
    const peers = members.map(({ host }) => host).filter((host) => host !== self.host);
    return { command: ['node', server, options['package']!, self.host, '8080', ...peers] };
  },
  ready: async (node, { signal }) => void (await request(node, 'HEAD', '', signal)),
  clients: [
    clientFor(set, ({ node }) => ({
      add: async ({ key, value, signal }) => void (await request(node, 'POST', `${key}-${value}`, signal)),
      read: async ({ key, signal }) =>
        (JSON.parse(await request(node, 'GET', '', signal)) as string[])
          .filter((entry) => entry.startsWith(`${key}-`))
          .map((entry) => Number(entry.split('-')[1])),
    })),
    clientFor(queue, ({ node }) => ({
      enqueue: async ({ key, value, signal }) => void (await request(node, 'PUT', `${key}/${value}`, signal)),
      dequeue: async ({ key, signal }) => numberIn(await request(node, 'DELETE', `${key}`, signal)),
    })),
    clientFor(membership, ({ node }) => {
      const members = async ({ signal }: { signal: AbortSignal }) =>
        JSON.parse(await request(node, 'GET', 'members', signal)) as string[];
      return {
        members,
        settled: members,
        silence: async ({ value, signal }) => void (await request(node, 'PUT', `silence/${value}`, signal)),
      };
    }),
    clientFor(register, ({ node }) => ({
      write: async ({ key, value, signal }) => void (await request(node, 'PUT', `${key}/${value}`, signal)),
      read: async ({ key, signal }) => numberIn(await request(node, 'GET', `${key}`, signal)),
    })),
  ],
});
