import { join } from 'node:path';
import { clientFor, defineSystem, type Node } from 'labrys';
import register from 'labrys/workloads/register';

interface Reply {
  value: number | null;
  ok: boolean;
}

async function request(node: Node, path: string, message: object, signal: AbortSignal): Promise<Reply> {
  const options = { method: 'POST', body: JSON.stringify(message), signal };
  const reply = await fetch(`http://${node.address('http')}${path}`, options);
  const text = await reply.text();
  if (!reply.ok) throw new Error(text);
  return JSON.parse(text) as Reply;
}

/**
 * A replicated server with a fixed primary, for use in the benchmarks. The backups serve reads and forward writes, and
 * the primary recognizes repeated requests. The comment above each bug gives a command that found it at commit
 * 00e223c5.
 */
export default defineSystem({
  name: 'primary-store',
  ports: { http: 8080 },
  rate: 60,
  bugs: {
    // labrys test ./bench/primary-store/system.ts --runtime sim --time 15s --bug syncs-directory-early
    //   --nemesis lost-names --seed 1 --nemesis-interval 1s
    'syncs-directory-early': 'compaction syncs the directory before it creates the new log',
    // labrys test ./bench/primary-store/system.ts --runtime sim --time 15s --bug remembers-failed-request
    //   --nemesis disk-error,disk-full --seed 2 --nemesis-interval 1s --stop-on-violation
    'remembers-failed-request':
      'a request that could not be stored is remembered, so its retry is acknowledged',
    // labrys test ./bench/primary-store/system.ts --runtime sim --time 15s --bug generation-from-clock
    //   --nemesis clock,chaos --seed 1
    'generation-from-clock': 'snapshots and logs are numbered by the time of day',
    // labrys test ./bench/primary-store/system.ts --runtime sim --time 15s --bug replay-forgets-requests
    //   --nemesis chaos --seed 1
    'replay-forgets-requests': 'recovery does not remember the requests that it replays from the log',
    // labrys test ./bench/primary-store/system.ts --runtime sim --time 15s --bug new-id-after-reset
    //   --nemesis lost-reply,reset --seed 1
    'new-id-after-reset': 'a backup assumes that a request was not delivered if its connection was reset',
    // labrys test ./bench/primary-store/system.ts --runtime sim --time 15s --bug reuses-request-ids
    //   --nemesis kill --seed 1 --nemesis-interval 1s --stop-on-violation
    'reuses-request-ids': 'request IDs come from a counter that starts again at zero after a restart',
    // labrys test ./bench/primary-store/system.ts --runtime sim --time 15s --bug reads-after-timeout
    //   --nemesis disk-error,disk-full --seed 1 --nemesis-interval 3s --stop-on-violation
    'reads-after-timeout': 'a backup serves a read even though it has not caught up in time',
  },
  recipe: (self, members, { bug = '' }) => {
    const [primary = '', ...backups] = members.map((member) => member.address('http'));
    return {
      command: ['node', join(import.meta.dirname, 'server.mjs')],
      env: {
        BUG: bug,
        DATA: self.data,
        HOST: self.host,
        PORT: '8080',
        ROLE: self.name === members[0]?.name ? 'primary' : 'backup',
        PRIMARY: primary,
        BACKUPS: backups.join(),
      },
    };
  },
  ready: async (node, { signal }) => void (await request(node, '/health', {}, signal)),
  workloads: { register: { workload: 'register' } },
  clients: [
    clientFor(register, ({ node }) => ({
      read: async ({ key, signal }) => (await request(node, '/read', { key }, signal)).value,
      write: async ({ key, value, signal }) => void (await request(node, '/write', { key, value }, signal)),
      delete: async ({ key, signal }) => void (await request(node, '/write', { key, value: null }, signal)),
      cas: async ({ key, value: [from, to], signal }) =>
        (await request(node, '/write', { key, value: to, expected: from }, signal)).ok,
    })),
  ],
});
