/** Maelstrom waits this many ms before the final reads. */
const within = '10000';

const EVENTUALLY_CONSISTENT = {
  set: { sets: '1', mayBeStale: 'true', within },
  counter: { counters: '1', mayBeStale: 'true', within },
} as const;

/** Maelstrom's workload names, with its guarantees. Its set, counter and broadcast messages have no key, so there is one object. */
export const WORKLOADS = {
  'lin-kv': { workload: 'register' },
  'txn-list-append': { workload: 'list-append' },
  'txn-rw-register': { workload: 'rw-register' },
  kafka: { workload: 'consumers', with: { within } },
  'g-set': { workload: 'set', with: EVENTUALLY_CONSISTENT.set },
  'g-counter': { workload: 'counter', with: EVENTUALLY_CONSISTENT.counter },
  'pn-counter': { workload: 'counter', with: { ...EVENTUALLY_CONSISTENT.counter, lowers: 'true' } },
  set: { workload: 'set', with: { sets: '1' } },
  counter: { workload: 'counter', with: { counters: '1' } },
  broadcast: { workload: 'broadcast', with: { topics: '1', within } },
} as const;
