import { join } from 'node:path';
import { clientFor, defineSystem, NotApplied, type Node } from 'labrys';
import register from 'labrys/workloads/register';

/** Posts a request to a node, and returns the body of the response. */
async function post<Result>(node: Node, path: string, body: object, signal: AbortSignal): Promise<Result> {
  const url = `http://${node.address('http')}/${path}`;
  const response = await fetch(url, { method: 'POST', body: JSON.stringify(body), signal });
  const text = await response.text();
  if (response.status === 503) throw new NotApplied(text);
  if (!response.ok) throw new Error(`status ${response.status}: ${text}`);
  return JSON.parse(text) as Result;
}

/**
 * A key-value store that is replicated with Raft, for use in the benchmarks. Without a bug, it is linearizable.
 * Like most implementations of Raft, it assumes that synced data stays intact, so it makes no guarantees under
 * `bit-flips` and `truncated-files`.
 */
export default defineSystem({
  name: 'replicated-kv',
  rate: 60,
  ports: { http: 8080 },
  // The command above each bug found it at commit 00e223c5. Later versions may need another seed.
  bugs: {
    // labrys test ./bench/replicated-kv/system.ts --runtime sim --time 15s --bug rotation-not-synced
    //   --nemesis lost-names:all --seed 1
    'rotation-not-synced':
      'the directory is not synced after the log is replaced, so a crash can restore the old log',
    // labrys test ./bench/replicated-kv/system.ts --runtime sim --time 15s --bug snapshot-merged
    //   --nemesis partition:one --seed 1
    'snapshot-merged': 'a snapshot from the leader is merged into the old state, so deleted keys return',
    // labrys test ./bench/replicated-kv/system.ts --runtime sim --time 15s --bug session-from-pid
    //   --nemesis power-failure:all --nemesis-interval 1s --seed 1
    'session-from-pid': 'the session is named after the process id, which can repeat after a reboot',
    // labrys test ./bench/replicated-kv/system.ts --runtime sim --time 15s --bug expiry-checked-at-apply
    //   --nemesis kill:all --seed 1
    'expiry-checked-at-apply':
      'each node skips expired commands by its own clock, even when it replays the log',
    // labrys test ./bench/replicated-kv/system.ts --runtime sim --time 15s --bug wall-clock-lease
    //   --nemesis partition:one,clock:strobe --nemesis-interval 1700ms --clients 60 --seed 1
    'wall-clock-lease': 'the leader serves reads under a lease that it measures with the wall clock',
    // labrys test ./bench/replicated-kv/system.ts --runtime sim --time 15s --bug vote-ignores-length
    //   --nemesis partition:one --nemesis-interval 1s --seed 1
    'vote-ignores-length': 'a node votes for a candidate with a shorter log if their last terms are equal',
    // labrys test ./bench/replicated-kv/system.ts --runtime sim --time 15s --bug commit-before-match
    //   --nemesis partition:one --nemesis-interval 1s --seed 1
    'commit-before-match': 'a follower adopts the commit index before it has removed conflicting entries',
    // labrys test ./bench/replicated-kv/system.ts --runtime sim --time 15s --bug result-by-index
    //   --nemesis partition:one --nemesis-interval 1s --clients 60 --seed 1
    'result-by-index': 'a proposal gets the result of the entry that replaced it in the log',
    // labrys test ./bench/replicated-kv/system.ts --runtime sim --time 15s --bug retry-renumbered
    //   --nemesis reset --seed 1
    'retry-renumbered': 'a retried write gets a new sequence number, so it can be applied twice',
    // labrys test ./bench/replicated-kv/system.ts --runtime sim --time 15s --bug sequence-assumed-ordered
    //   --nemesis reset --seed 1
    'sequence-assumed-ordered':
      'a write is dropped as a duplicate if a later write of its session overtook it',
    // labrys test ./bench/replicated-kv/system.ts --runtime sim --time 15s --bug timeout-means-rejected
    //   --nemesis slow-disk:all --nemesis-interval 2s --quorum always --seed 2
    'timeout-means-rejected': 'a proposal that does not commit in time is reported as rejected',
    // labrys test ./bench/replicated-kv/system.ts --runtime sim --time 15s --bug shutdown-reports-failure
    //   --nemesis restart:all --nemesis-interval 1s --seed 1
    'shutdown-reports-failure':
      'a node that shuts down tells waiting clients that their writes had no effect',
  },
  recipe: (self, members, { bug = '' }) => ({
    command: [
      'node',
      join(import.meta.dirname, 'server.mjs'),
      self.name,
      ...members.map(({ name }) => name).filter((name) => name !== self.name),
    ],
    env: { BUG: bug },
  }),
  ready: async (node, { signal }) => void (await post(node, 'status', {}, signal)),
  clients: [
    clientFor(register, ({ node }) => ({
      read: ({ key, signal }) => post<number | null>(node, 'read', { key }, signal),
      write: async ({ key, value, signal }) =>
        void (await post(node, 'write', { type: 'put', key, value }, signal)),
      cas: ({ key, value: [from, value], signal }) =>
        post<boolean>(node, 'write', { type: 'cas', key, from, value }, signal),
      delete: async ({ key, signal }) => void (await post(node, 'write', { type: 'delete', key }, signal)),
    })),
  ],
});
