import { join } from 'node:path';
import { clientFor, defineSystem, NotApplied, type Node } from 'labrys';
import listAppend from 'labrys/workloads/list-append';

/** Calls a handler of the server. The status 409 guarantees that the request had no effect. */
async function call<Result>(node: Node, name: string, request: object, signal: AbortSignal): Promise<Result> {
  const reply = await fetch(`http://${node.address('http')}/${name}`, {
    method: 'POST',
    body: JSON.stringify(request),
    signal,
  });
  const { result, error } = (await reply.json()) as { result: Result; error?: string };
  if (reply.status === 409) throw new NotApplied(String(error));
  if (!reply.ok) throw new Error(error);
  return result;
}

/** A sharded store of lists that keeps two replicas of every key, and runs transactions with two-phase commit. */
export default defineSystem({
  name: 'two-phase-lists',
  ports: { http: 8080 },
  rate: 60,
  // The command above each bug found it at commit 00e223c5. Later versions may need another seed.
  bugs: {
    // labrys test ./bench/two-phase-lists/system.ts --runtime sim --time 15s --bug unreachable-means-abort --nemesis flaky,reset --seed 3
    'unreachable-means-abort': 'a participant presumes an abort if its request for the outcome fails',
    // labrys test ./bench/two-phase-lists/system.ts --runtime sim --time 15s --bug log-name-not-synced --nemesis lost-names:all --seed 2
    'log-name-not-synced': 'a checkpoint creates the new log after it has synced the directory',
    // labrys test ./bench/two-phase-lists/system.ts --runtime sim --time 15s --bug snapshot-omits-prepared --nemesis kill,crash-loop --seed 2
    'snapshot-omits-prepared': 'snapshots do not include prepared transactions',
    // labrys test ./bench/two-phase-lists/system.ts --runtime sim --time 15s --bug recovery-forgets-locks --nemesis kill:all,crash-loop --seed 2
    'recovery-forgets-locks': 'recovery restores prepared transactions without their locks',
    // labrys test ./bench/two-phase-lists/system.ts --runtime sim --time 15s --bug acknowledges-commit-early --nemesis power-failure:one,lost-names:one --seed 5
    'acknowledges-commit-early': 'a participant acknowledges a commit before its record is durable',
    // labrys test ./bench/two-phase-lists/system.ts --runtime sim --time 15s --bug forgets-after-first-ack --nemesis reset,kill --seed 2
    'forgets-after-first-ack': 'the coordinator drops its decision when one participant has acknowledged it',
    // labrys test ./bench/two-phase-lists/system.ts --runtime sim --time 15s --bug status-gap-while-deciding --nemesis slow-disk --seed 2
    'status-gap-while-deciding':
      'the coordinator reports an abort while it is syncing its decision to commit',
    // labrys test ./bench/two-phase-lists/system.ts --runtime sim --time 15s --bug retries-after-commit --nemesis reset --seed 2
    'retries-after-commit':
      'the coordinator runs a committed transaction again if a participant does not respond',
    // labrys test ./bench/two-phase-lists/system.ts --runtime sim --time 15s --bug locks-expire --nemesis clock:strobe,clock:ahead --seed 2
    'locks-expire': 'a participant aborts a prepared transaction that is ten seconds old by the wall clock',
    // labrys test ./bench/two-phase-lists/system.ts --runtime sim --time 15s --bug read-stops-waiting --nemesis lossy,slow-disk:one --seed 3
    'read-stops-waiting': 'a read that has waited too long for a lock returns the local list',
  },
  recipe: (self, members, { bug = '' }) => ({
    command: [
      'node',
      join(import.meta.dirname, 'server.mjs'),
      self.data,
      self.address('http'),
      ...members.map((member) => member.address('http')),
    ],
    env: { BUG: bug },
  }),
  ready: async (node, { signal }) => void (await call(node, 'ready', {}, signal)),
  clients: [
    clientFor(listAppend, ({ node }) => ({
      txn: async ({ value, signal }) => {
        // The server's keys are strings, and the results must have the keys of the workload.
        const steps = value.map(([f, key, element]) => [f, String(key), element]);
        const results = await call<[string, string, number[]][]>(node, 'transact', { steps }, signal);
        return value.map((step, i) => (step[0] === 'r' ? (['r', step[1], results[i]![2]] as const) : step));
      },
    })),
  ],
});
