import { join } from 'node:path';
import { clientFor, defineSystem, NotApplied } from 'labrys';
import listAppend, { type ListAppendOps } from 'labrys/workloads/list-append';

export default defineSystem({
  name: 'chain-store',
  about: 'a store of lists with chain replication, a write-ahead log and snapshots',
  ports: { http: 8080 },
  rate: 60,
  promises: ['strict-serializable'],
  // The chain is fixed, so it accepts no writes while any node is unreachable.
  limits: { silence: 'any' },
  fixedLeader: true,
  leaders: async (nodes) => nodes.filter(({ name }) => name === 'n1').map(({ name }) => ({ node: name })),
  // At commit 00e223c5, the command above each bug reports a violation, and passes if `--bug` is omitted.
  bugs: {
    // labrys test ./bench/chain-store/system.ts --runtime sim --time 15s --bug retry-overtakes-sync \
    //   --nemesis slow-disk,power-failure --seed 2
    'retry-overtakes-sync':
      'the head does not recognize a retry while the first attempt is still being synced',
    // labrys test ./bench/chain-store/system.ts --runtime sim --time 25s --bug request-ids-from-pid \
    //   --nemesis bit-flips:one,truncated-files:one,lost-names:all,slow --quorum always --seed 5
    'request-ids-from-pid': 'request ids contain the process id, so a restarted node can repeat earlier ids',
    // labrys test ./bench/chain-store/system.ts --runtime sim --time 30s --bug shared-version-query \
    //   --nemesis lossy:leader,slow:minority --seed 1
    'shared-version-query': 'a read shares a query to the tail that was sent before the read began',
    // labrys test ./bench/chain-store/system.ts --runtime sim --time 25s --bug transfer-drops-versions \
    //   --nemesis partition,clock:strobe,restart:leader,kill:leader,reset --seed 4
    'transfer-drops-versions':
      'a snapshot for a lagging node gives every element the version of the snapshot',
    // labrys test ./bench/chain-store/system.ts --runtime sim --time 25s --bug tail-trusts-its-log \
    //   --nemesis bit-flips:one,truncated-files:one,lost-names:all,slow --quorum always --seed 5
    'tail-trusts-its-log':
      'a restarted tail reports versions before it has compared its log with the other nodes',
    // labrys test ./bench/chain-store/system.ts --runtime sim --time 25s --bug shutdown-releases-writers \
    //   --nemesis partition,clock:strobe,restart:leader,kill:leader,reset --seed 4
    'shutdown-releases-writers':
      'a head that is shutting down acknowledges the writes that still wait for the tail',
    // labrys test ./bench/chain-store/system.ts --runtime sim --time 20s --bug final-snapshot-ahead \
    //   --nemesis restart:one --nemesis-interval 500ms --seed 2
    'final-snapshot-ahead': 'the snapshot at shutdown claims to include entries that are still being synced',
    // labrys test ./bench/chain-store/system.ts --runtime sim --time 25s --bug fuzzy-snapshot \
    //   --nemesis partition,clock:strobe,restart:leader,kill:leader,reset --seed 4
    'fuzzy-snapshot':
      'a snapshot can include entries after its sequence number, which recovery applies again',
    // labrys test ./bench/chain-store/system.ts --runtime sim --time 15s --bug leftover-temporary-file \
    //   --nemesis slow-disk,power-failure --seed 2
    'leftover-temporary-file':
      'a node refuses to start if it finds the temporary file of an unfinished snapshot',
    // labrys test ./bench/chain-store/system.ts --runtime sim --time 15s --bug failed-sync-is-rejection \
    //   --nemesis disk-error:leader --nemesis-interval 1s --seed 7
    'failed-sync-is-rejection':
      'a write whose sync failed is reported as rejected, although it may be in the log',
    // labrys test ./bench/chain-store/system.ts --runtime sim --time 15s --bug log-write-retried \
    //   --nemesis disk-error:leader --nemesis-interval 1s --seed 7
    'log-write-retried': 'a batch is appended again after an I/O error, so the log can contain it twice',
    // labrys test ./bench/chain-store/system.ts --runtime sim --time 15s --bug segment-name-not-synced \
    //   --nemesis lost-names:all --nemesis-interval 3s --quorum always --seed 8
    'segment-name-not-synced': 'the directory is not synced after the log moves on to a new segment',
    // labrys test ./bench/chain-store/system.ts --runtime sim --time 15s --bug segments-sorted-as-text \
    //   --nemesis lost-names:all --nemesis-interval 3s --quorum always --seed 8
    'segments-sorted-as-text':
      'recovery sorts segment numbers as text, and discards the log if their lengths differ',
    // labrys test ./bench/chain-store/system.ts --runtime sim --time 15s --bug skips-damaged-records \
    //   --nemesis bit-flips --nemesis-interval 1s --quorum never --seed 9
    'skips-damaged-records': 'recovery skips a record with a wrong checksum and applies the records after it',
  },
  recipe(self, members, { bug }) {
    const chain = members.map((member) => member.address('http'));
    return {
      command: ['node', join(import.meta.dirname, 'server.mjs'), self.data, self.address('http'), ...chain],
      env: { BUG: bug ?? '' },
    };
  },
  async ready(node, { signal }) {
    const response = await fetch(`http://${node.address('http')}/health`, { signal });
    await response.json();
  },
  clients: [
    clientFor(listAppend, ({ node }) => ({
      async txn({ value, signal }) {
        const response = await fetch(`http://${node.address('http')}/txn`, {
          method: 'POST',
          body: JSON.stringify(value),
          signal,
        });
        const body = await response.text();
        if (response.status === 503) throw new NotApplied(body);
        if (!response.ok) throw new Error(`status ${response.status}: ${body}`);
        return JSON.parse(body) as ListAppendOps['txn']['out'];
      },
    })),
  ],
});
