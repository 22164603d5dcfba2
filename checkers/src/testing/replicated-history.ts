import { ReplicatedStore, type Replication, type Steps } from './replicated-store.ts';
import { seededRandom } from './seeded-random.ts';
import type { SimulatedTransaction } from './transaction-history.ts';

/**
 * The parameters of a simulated history of a {@link ReplicatedStore}. Written values are unique, and all keys are
 * equally likely.
 */
export interface ReplicatedLoad extends Partial<Replication> {
  readonly store: Replication['store'];
  readonly transactions: number;
  readonly seed: number;
  /** The number of reads and writes in a transaction, each of which accesses a different key. The default is 1. */
  readonly steps?: number;
  /** The number of clients, each of which always uses the same replica. The default is 10. */
  readonly clients?: number;
  /** The number of keys. The default is 100. */
  readonly keys?: number;
  /** The fraction of steps that are writes. The default is 0.5. */
  readonly writes?: number;
  /** The fraction of writes that delete their key. The default is 0. */
  readonly deletes?: number;
  /**
   * The fraction of transactions that time out. Half of these still take effect. After a timeout, the client continues
   * with a new session.
   */
  readonly timeouts?: number;
  /**
   * Whether one read near the end returns an overwritten value. With single-step transactions, the violation is visible
   * only through a chain of three sessions, and it breaks every causal model. With longer transactions, it breaks
   * monotonic atomic view.
   */
  readonly hasViolation?: boolean;
  /**
   * If set, one read returns a value that is this many writes out of date. The read is in the middle of the history, in
   * a transaction that also reads another key. The resulting history may or may not be valid, because a different order
   * of the writes might explain the stale value.
   */
  readonly staleBy?: number;
}

/**
 * Simulates a replicated store, and returns its history. The history satisfies the store's consistency model and, if it
 * is long enough, no stronger model.
 */
export function replicatedHistory(load: ReplicatedLoad): SimulatedTransaction[] {
  const { transactions, steps = 1, clients = 10, keys = 100, writes = 0.5, timeouts = 0 } = load;
  const { replicas = 5, lag = 100, partition = 0, deletes = 0 } = load;
  const random = seededRandom(load.seed);
  const store = new ReplicatedStore({ store: load.store, replicas, lag, partition }, random);
  const rows: SimulatedTransaction[] = [];
  let [events, lastValue, sessions] = [0, 0, clients];
  const read = (key: number): Steps[number] => ['r', key, undefined];
  const write = (key: number): Steps[number] => ['w', key, ++lastValue];
  const update = (key: number): Steps[number] =>
    deletes > 0 && random() < deletes ? ['w', key, null] : write(key);
  const call = (session: number, ops: Steps): SimulatedTransaction =>
    rows[rows.push({ p: session, t: 'info', i: events++, e: null, ops }) - 1];

  const randomSteps = (): Steps => {
    const chosen = new Set<number>();
    while (chosen.size < Math.min(steps, keys)) chosen.add(Math.floor(random() * keys));
    return Array.from(chosen, (key) => (random() < writes ? update(key) : read(key)));
  };

  const violate = (): void => {
    const old = write(0);
    const stale = read(0);
    const script: Steps[][] =
      steps === 1
        ? [
            [[old], [write(0)]],
            [[read(0)], [write(1)]],
            [[read(1)], [stale]],
          ]
        : [[[old]], [[read(0), write(0), write(1)]], [[read(1), stale]]];
    for (const session of script) {
      for (const ops of session) {
        store.executeAtOnce(ops);
        Object.assign(call(sessions, ops), { t: 'ok', e: events++ });
      }
      sessions++;
    }
    stale[2] = old[2];
  };

  // A transaction has three stages: its call, its effect and its return. In each round, a random client advances to its
  // next stage.
  const states = Array.from({ length: clients }, (_, session) => ({
    session,
    row: undefined as SimulatedTransaction | undefined,
    isExecuted: false,
  }));
  let violateAt = load.hasViolation ? Math.floor(0.99 * transactions) : Infinity;
  for (let open = 0; rows.length < transactions || open > 0;) {
    if (rows.length >= violateAt) {
      violate();
      violateAt = Infinity;
    }
    const client = Math.floor(random() * clients);
    const state = states[client];
    const { row } = state;
    if (!row) {
      if (rows.length >= transactions) continue;
      state.row = call(state.session, randomSteps());
      store.advance();
      open++;
    } else if (!state.isExecuted) {
      const timesOut = random() < timeouts;
      const isCommitted = !(timesOut && random() < 0.5) && store.execute(client % replicas, row.ops);
      if (!timesOut) row.t = isCommitted ? 'ok' : 'fail';
      state.isExecuted = true;
    } else {
      if (row.t === 'info') state.session = sessions++;
      else row.e = events++;
      state.row = undefined;
      state.isExecuted = false;
      open--;
    }
  }
  if (load.staleBy) makeStale(rows, load.staleBy);
  return rows;
}

function makeStale(rows: readonly SimulatedTransaction[], writes: number): void {
  const written = new Map<unknown, Steps[number][2][]>();
  for (const [i, { t, ops }] of rows.entries()) {
    if (t !== 'ok') continue;
    const reads = ops.filter(([f]) => f === 'r');
    if (2 * i > rows.length && reads.length > 1) {
      const values = written.get(reads[0][1]) ?? [];
      const older = values.indexOf(reads[0][2]) - writes;
      if (older >= 0) return void (reads[0][2] = values[older]);
    }
    for (const [f, key, value] of ops)
      if (f === 'w') (written.get(key) ?? written.set(key, []).get(key))?.push(value);
  }
  throw new RangeError(`no key that is read has ${writes} earlier writes`);
}
