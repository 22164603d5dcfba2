import { join } from 'node:path';
import { clientFor, defineSystem, NotApplied } from 'labrys';
import register from 'labrys/workloads/register';

export default defineSystem({
  name: 'paxos-registers',
  about: 'registers that are replicated without a leader, by one instance of CASPaxos for each key',
  ports: { http: 8080 },
  rate: 60,
  // At commit 00e223c5, the command above each bug reports a violation, and passes if `--bug` is omitted.
  bugs: {
    // labrys test ./bench/paxos-registers/system.ts --runtime sim --bug startup-snapshot-unsynced \
    //   --nemesis lost-names:all --nemesis-interval 2s --time 15s --quorum always --seed 2
    'startup-snapshot-unsynced':
      'the snapshot written at startup replaces the old files without being synced',
    // labrys test ./bench/paxos-registers/system.ts --runtime sim --bug segments-sorted-as-text \
    //   --nemesis kill:all --nemesis-interval 2s --time 20s --quorum always --seed 3
    'segments-sorted-as-text': 'recovery replays segment 10 before segment 9',
    // labrys test ./bench/paxos-registers/system.ts --runtime sim --bug append-after-close \
    //   --nemesis restart:majority --nemesis-interval 1s --time 15s --quorum always --seed 1
    'append-after-close':
      'a stopping node closes its log first, and then acknowledges votes that it does not write',
    // labrys test ./bench/paxos-registers/system.ts --runtime sim --bug full-disk-only-logged \
    //   --nemesis disk-full:all,kill:all --time 20s --with keys=30 --quorum always --seed 3
    'full-disk-only-logged': 'a batch that does not fit on the disk is acknowledged anyway',
    // labrys test ./bench/paxos-registers/system.ts --runtime sim --bug segment-name-unsynced \
    //   --nemesis lost-names:all --nemesis-interval 2s --time 15s --quorum always --seed 2
    'segment-name-unsynced': 'rotation does not sync the directory after it creates a segment',
    // labrys test ./bench/paxos-registers/system.ts --runtime sim --bug promises-not-restored \
    //   --nemesis kill:majority --nemesis-interval 500ms --time 15s --with keys=30 --quorum always --seed 1
    'promises-not-restored': 'recovery restores accepted proposals, but not promises',
    // labrys test ./bench/paxos-registers/system.ts --runtime sim --bug peek-before-sync \
    //   --nemesis slow-disk:all,power-failure:all --time 20s --quorum always --seed 3
    'peek-before-sync': 'reads see votes that are not durable yet',
    // labrys test ./bench/paxos-registers/system.ts --runtime sim --bug reset-counts-as-delivered \
    //   --nemesis reset:all --nemesis-interval 3s --time 15s --quorum always --seed 1
    'reset-counts-as-delivered': 'an accept request whose connection is reset counts as a vote',
    // labrys test ./bench/paxos-registers/system.ts --runtime sim --bug quorum-of-live-nodes \
    //   --nemesis partition:one --nemesis-interval 8s --time 20s --quorum always --seed 1
    'quorum-of-live-nodes':
      'peers that have been silent for seven seconds no longer count toward the majority',
    // labrys test ./bench/paxos-registers/system.ts --runtime sim --bug busy-counts-as-vote \
    //   --nemesis slow-disk:all --nemesis-interval 1s --time 20s --quorum always --seed 3
    'busy-counts-as-vote': 'the response of an overloaded acceptor counts as a vote',
    // labrys test ./bench/paxos-registers/system.ts --runtime sim --bug hedged-vote-counted-twice \
    //   --nemesis slow-disk:all,partition:one --time 20s --quorum always --seed 9
    'hedged-vote-counted-twice': 'a node that responds to both a request and its repetition has two votes',
    // labrys test ./bench/paxos-registers/system.ts --runtime sim --bug change-ids-restart \
    //   --nemesis crash-loop --nemesis-interval 2s --time 15s --quorum always --seed 1
    'change-ids-restart':
      'change ids repeat after a restart, so a new change is mistaken for a completed one',
    // labrys test ./bench/paxos-registers/system.ts --runtime sim --bug last-attempt-decides-error \
    //   --nemesis partition:majorities-ring,kill:majority --nemesis-interval 3s --time 15s --with keys=30 \
    //   --quorum always --seed 2
    'last-attempt-decides-error': 'a change is reported as not applied if its last attempt proposed nothing',
    // labrys test ./bench/paxos-registers/system.ts --runtime sim --bug read-joins-running-round \
    //   --nemesis slow:one --nemesis-interval 2s --time 15s --with keys=2 --quorum always --seed 3
    'read-joins-running-round': 'a read shares the result of a round that began before it arrived',
  },
  recipe(self, members, { bug }) {
    const addresses = members.map((member) => member.address('http'));
    const index = String(addresses.indexOf(self.address('http')));
    return {
      command: ['node', join(import.meta.dirname, 'server.mjs'), self.data, index, ...addresses],
      env: { BUG: bug ?? '' },
    };
  },
  async ready(node, { signal }) {
    const response = await fetch(`http://${node.address('http')}/ready`, { signal });
    const text = await response.text();
    if (!response.ok) throw new Error(text);
  },
  clients: [
    clientFor(register, ({ node }) => {
      const request = async (method: string, key: string | number, signal: AbortSignal, body?: object) => {
        const response = await fetch(`http://${node.address('http')}/keys/${encodeURIComponent(key)}`, {
          method,
          signal,
          ...(body && { body: JSON.stringify(body) }),
        });
        const result = (await response.json()) as { value: number | null; changed: boolean; error?: string };
        if (response.status === 503) throw new NotApplied(result.error ?? 'the node is unavailable');
        if (response.status !== 200 && response.status !== 409) throw new Error(result.error);
        return result;
      };
      return {
        read: async ({ key, signal }) => (await request('GET', key, signal)).value,
        write: async ({ key, value, signal }) => void (await request('PUT', key, signal, { value })),
        cas: async ({ key, value: [from, value], signal }) =>
          (await request('PATCH', key, signal, { from, value })).changed,
        delete: async ({ key, signal }) => void (await request('DELETE', key, signal)),
      };
    }),
  ],
});
