import { ReplicatedStore, type Replication, type Steps } from './replicated-store.ts';
import { seededRandom } from './seeded-random.ts';
import type { SimulatedTransaction } from './transaction-history.ts';

/** Clients of a {@link ReplicatedStore}. Written values are unique, and keys are equally likely. */
export interface ReplicatedLoad extends Partial<Replication> {
  readonly store: Replication['store'];
  readonly transactions: number;
  readonly seed: number;
  /** The reads and writes of a transaction, each of another key. Default 1. */
  readonly steps?: number;
  /** Default 10. Each stays with one replica. */
  readonly clients?: number;
  /** Default 100. */
  readonly keys?: number;
  /** The fraction of steps that write. Default 0.5. */
  readonly writes?: number;
  /** The fraction of writes that delete. Default 0. */
  readonly deletes?: number;
  /** The fraction of transactions that time out. Half of them take effect. A new session replaces the client. */
  readonly timeouts?: number;
  /**
   * Whether one read near the end returns an overwritten value. With single steps only a chain through three sessions
   * shows that, and it violates every causal model. With more steps it violates monotonic atomic view.
   */
  readonly hasViolation?: boolean;
  /**
   * One transaction in the middle reads a value that is so many writes of its key older than the store's answer, besides another
   * value. Whether another order of the writes explains that is not known in advance.
   */
  readonly staleBy?: number;
}

/** A history that satisfies the model of its store and, if it is long enough, no stronger one. */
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

  // A transaction has three moments: its call, its effect and its return. A random client takes its next one.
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
