import type { CausalBase } from '../causal/base.ts';
import { INITIAL, OK } from '../transactions/columns.ts';
import { NOT_EXTERNAL, lastWriteTo } from '../transactions/registers/register-reads.ts';
import { keyName, valueName } from '../transactions/anomaly-phrases.ts';
import type { Clients } from './clients.ts';
import type { StaleReads, SessionGuarantee } from './stale-read.ts';
import { whenIn } from './guarantee-phrases.ts';
import type { NewerWrites } from './newer-writes.ts';
import { LatestObserved } from './latest-observed.ts';
import { explainDirect } from './explain.ts';

/**
 * Reads that are certainly stale given their own client's earlier operations: the client had written a newer
 * version (read your writes), had read a newer one from the same key (monotonic reads), or had read from
 * another key a write that the same writer made with or after a newer one (monotonic writes).
 *
 * A version is older than its writer's next write to the same key. So for nearly every read, one comparison
 * with the latest observed transaction of that writer shows that the read is not stale. Linear.
 */
export function directStaleReads(
  base: CausalBase,
  clients: Clients,
  { next, first, firstStart, writerIndex }: NewerWrites,
  staleReads: StaleReads,
): void {
  const { txns, source } = base;
  const { start, key, value, outcome } = txns;
  const observed = new LatestObserved(clients.count, first.length);
  // Writers of unknown outcome that were read from, with the keys. Their clients' later operations do not
  // imply them.
  const unknownOutcome = new Map<number, Set<number>>();
  let client = -1;
  for (const t of clients.transactionsByClient()) {
    if (clients.of(t) !== client) {
      client = clients.of(t);
      observed.startClient(client);
      unknownOutcome.clear();
    }
    const from = start[t];
    const to = start[t + 1];
    for (let m = from; m < to; m++) {
      const read = source[m];
      if (read < 0) continue;
      observed.record(clients.of(read), key[m], writerIndex[value[m]], read);
      if (outcome[read] === OK) continue;
      const keys = unknownOutcome.get(read) ?? new Set();
      unknownOutcome.set(read, keys.add(key[m]));
    }
    for (let m = from; m < to; m++) {
      const read = source[m];
      if (read === NOT_EXTERNAL) continue;
      if (read < 0) {
        const k = key[m];
        for (let i = firstStart[k]; i < firstStart[k + 1]; i++) checkVersion(t, m, i, first[i]);
      } else {
        const newer = next[value[m]];
        if (newer >= 0 && clients.precedes(read, newer)) checkVersion(t, m, writerIndex[value[m]], newer);
      }
    }
  }

  /** Checks a read against a newer write, and against all later writes of the same client to that key. */
  function checkVersion(reader: number, micro: number, at: number, newer: number): void {
    const k = key[micro];
    const writer = clients.of(newer);
    const onKey = observed.onKey(at);
    const onOtherKeys = observed.onOtherKeys(writer, k);
    if (writer !== client && onKey < newer && onOtherKeys < newer) return;
    /**
     * The observed transaction that implies knowledge of a write: the latest one by its client, or the write
     * itself; or −1.
     */
    const knownThrough = (
      newerWrite: number,
      latest: number,
      includesKey: (key: number) => boolean,
    ): number => {
      if (latest === newerWrite || (latest >= 0 && clients.precedes(newerWrite, latest))) return latest;
      return [...(unknownOutcome.get(newerWrite) ?? [])].some(includesKey) ? newerWrite : -1;
    };
    const reported = new Set<SessionGuarantee>();
    const addViolation = (guarantee: SessionGuarantee, newerWrite: number, through: number): void => {
      if (through < 0 || reported.has(guarantee)) return;
      reported.add(guarantee);
      staleReads.add(guarantee, true, () =>
        explainDirect(base, clients, guarantee, { reader, micro, skipped: newerWrite, through }),
      );
    };
    for (let newerWrite = newer; newerWrite >= 0;) {
      if (clients.precedes(newerWrite, reader)) addViolation('read your writes', newerWrite, newerWrite);
      addViolation(
        'monotonic reads',
        newerWrite,
        knownThrough(newerWrite, onKey, (at) => at === k),
      );
      addViolation(
        'monotonic writes',
        newerWrite,
        knownThrough(newerWrite, onOtherKeys, (at) => at !== k),
      );
      // Knowledge of a later write implies knowledge of this one, unless its outcome is unknown.
      if (outcome[newerWrite] === OK) return;
      newerWrite = next[value[lastWriteTo(txns, newerWrite, k)]];
    }
  }
}

/**
 * A client that reads 1, then 2, then 1 again from the same key violates monotonic reads for any order of
 * versions. One pass: for each version, a stamp records the client that has read a different one since.
 */
export function flipFlops(base: CausalBase, clients: Clients, staleReads: StaleReads): void {
  const { txns, source } = base;
  const leftBy = new Int32Array(txns.versions).fill(-1);
  const leftIn = new Int32Array(txns.versions);
  const lastMicro = new Int32Array(txns.keys.length).fill(-1);
  const lastReader = new Int32Array(txns.keys.length).fill(-1);
  for (const t of clients.transactionsByClient()) {
    const client = clients.of(t);
    for (let m = txns.start[t]; m < txns.start[t + 1]; m++) {
      if (source[m] === NOT_EXTERNAL || txns.value[m] === INITIAL) continue;
      const k = txns.key[m];
      const v = txns.value[m];
      const before = lastReader[k];
      if (before >= 0 && clients.of(before) === client && txns.value[lastMicro[k]] !== v) {
        const leftVersion = txns.value[lastMicro[k]];
        leftBy[leftVersion] = client;
        leftIn[leftVersion] = before;
        const first = leftIn[v];
        if (leftBy[v] === client)
          staleReads.add('monotonic reads', true, () => ({
            key: k,
            transactions: [first, before, t],
            explanation: `Client ${txns.processes[txns.process[t]]} read ${valueName(txns, v)} from ${keyName(txns, k)}${whenIn(txns, first)}, ${valueName(txns, leftVersion)}${whenIn(txns, before)}, and ${valueName(txns, v)} again${whenIn(txns, t)}.`,
          }));
      }
      lastReader[k] = t;
      lastMicro[k] = m;
    }
  }
}
