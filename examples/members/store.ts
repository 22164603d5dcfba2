import { join } from 'node:path';
import { clientsOn, defineSystem, NotApplied, type Node } from 'labrys';
import counter from 'labrys/workloads/counter';
import listAppend from 'labrys/workloads/list-append';
import queue from 'labrys/workloads/queue';
import register from 'labrys/workloads/register';
import set from 'labrys/workloads/set';

export async function post<T = void>(
  node: Node,
  path: string,
  body: unknown,
  signal: AbortSignal,
): Promise<T> {
  const url = `http://${node.address('http')}${path}`;
  const reply = await fetch(url, { method: 'POST', body: JSON.stringify(body), signal });
  if (reply.status === 409) throw new NotApplied(await reply.text());
  if (!reply.ok) throw new Error(`status ${reply.status}: ${await reply.text()}`);
  return (await reply.json()) as T;
}

const on = clientsOn(({ node }) => ({
  run: <T = void>(signal: AbortSignal, ...command: unknown[]) => post<T>(node, '/', command, signal),
  close() {},
}));

export default defineSystem({
  name: 'members',
  ports: { http: 8080 },
  fixedLeader: true,
  recipe(self, members) {
    const server = join(import.meta.dirname, 'server.mjs');
    const addresses = [self.address('http'), members[0]!.address('http')];
    const command = ['node', server, self.data, ...addresses, ...members.map(({ name }) => name)];
    return { command, files: { name: self.name } };
  },
  ready: (node, { signal }) => post(node, '/', ['get', 'ready'], signal),
  clients: [
    // A read returns null if the key has no value, and a compare-and-set returns whether it matched.
    on(register, ({ run }) => ({
      read: ({ key, signal }) => run<number | null>(signal, 'get', key),
      write: ({ key, value, signal }) => run(signal, 'put', key, value),
      cas: ({ key, value: [from, to], signal }) => run<boolean>(signal, 'swap', key, from, to),
    })),
    // A read returns all elements, in any order.
    on(set, ({ run }) => ({
      add: ({ key, value, signal }) => run(signal, 'push', key, value),
      read: async ({ key, signal }) => (await run<number[] | null>(signal, 'get', key)) ?? [],
    })),
    // A counter begins at 0.
    on(counter, ({ run }) => ({
      add: ({ key, value, signal }) => run(signal, 'increment', key, value),
      read: async ({ key, signal }) => (await run<number | null>(signal, 'get', key)) ?? 0,
    })),
    // An empty queue returns null.
    on(queue, ({ run }) => ({
      enqueue: ({ key, value, signal }) => run(signal, 'push', key, value),
      dequeue: ({ key, signal }) => run<number | null>(signal, 'shift', key),
    })),
    // A transaction is a list of steps such as ['append', key, 7] and ['r', key, null], which must be performed
    // atomically. The result has the same steps, with the list that each read has found.
    on(listAppend, ({ run }) => ({
      async txn({ value: steps, signal }) {
        const batch = steps.map(([f, key, value]) => (f === 'r' ? ['get', key] : ['push', key, value]));
        const found = await run<(number[] | null)[]>(signal, 'batch', batch);
        return steps.map((step, i) => (step[0] === 'r' ? ['r', step[1], found[i] ?? []] : step));
      },
    })),
  ],
});
