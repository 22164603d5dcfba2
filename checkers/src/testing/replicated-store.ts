import type { Key } from '../history.ts';
import type { SimulatedTransaction } from './transaction-history.ts';

/**
 * # Replicated stores that provide a weak model and no stronger one
 *
 * A checker can take shortcuts if a history is also linearizable. To prevent that, these stores serve reads from
 * replicas that lag behind.
 *
 * - `serializable` has a single log. Writers catch up with the log first, but readers do not. With single-step
 *   transactions, the store is sequentially consistent.
 * - `snapshot` has a single log. Every transaction reads from its own replica, and the first committer wins, which
 *   allows write skew.
 * - `CCv` accepts writes on every replica, and delivers the writes of other replicas in causal order. The write with
 *   the highest Lamport clock wins.
 * - `CM` is like `CCv`, but the write that arrives last wins, so the replicas diverge.
 * - `CC` is like `CCv`, but each read returns any of the concurrent writes. It is meant for single-step transactions.
 * - `read atomic` is like `CCv`, but an update does not wait for the updates that it depends on.
 * - `read committed` is like `read atomic`, but updates can also arrive between the steps of a transaction.
 */
export interface Replication {
  readonly store: 'serializable' | 'snapshot' | 'CCv' | 'CM' | 'CC' | 'read atomic' | 'read committed';
  readonly replicas: number;
  /** The mean time that an update takes to reach a replica, measured in transactions. */
  readonly lag: number;
  /**
   * The duration of each network partition, measured in transactions, or 0 for no partitions. Time is divided into
   * periods of this length. In every fourth period, one replica is isolated but keeps serving requests.
   */
  readonly partition: number;
}

export type Steps = SimulatedTransaction['ops'];

interface Update {
  readonly origin: number;
  readonly clock: number;
  readonly writes: Steps;
  /**
   * The update's causal dependencies, as a vector clock. For each log, it gives the number of updates that the
   * originating replica had already applied.
   */
  readonly after: readonly number[];
  /** The time at which the update reaches each replica. */
  readonly arrival: readonly number[];
}

interface Replica {
  readonly id: number;
  /** For each key, the updates whose value a read on this replica may return. */
  readonly visible: Map<Key, readonly Update[]>;
  readonly applied: number[];
  clock: number;
}

export class ReplicatedStore {
  readonly #options: Replication;
  readonly #random: () => number;
  readonly #hasOneLog: boolean;
  readonly #logs: Update[][];
  readonly #replicas: readonly Replica[];
  /**
   * For each key, the length of the log just after the last write to that key. Only stores with a single log use it.
   */
  readonly #writtenUpTo = new Map<Key, number>();
  #now = 0;

  constructor(options: Replication, random: () => number) {
    this.#options = options;
    this.#random = random;
    this.#hasOneLog = options.store === 'serializable' || options.store === 'snapshot';
    this.#logs = Array.from({ length: this.#hasOneLog ? 1 : options.replicas }, () => []);
    this.#replicas = Array.from({ length: options.replicas }, (_, id) => ({
      id,
      visible: new Map(),
      applied: this.#logs.map(() => 0),
      clock: 0,
    }));
  }

  /** Advances the simulated time by one transaction. */
  advance(): void {
    this.#now++;
  }

  /**
   * Executes a transaction on the replica `at`, and fills in the results of its reads. Returns whether it committed.
   */
  execute(at: number, steps: Steps): boolean {
    const { store } = this.#options;
    const replica = this.#replicas[at];
    const written = steps.filter(([f]) => f === 'w');
    const needsLog = this.#hasOneLog && written.length > 0;
    if (needsLog && this.#isCutOff(at)) return false;
    if (needsLog && store === 'serializable') this.#catchUp(replica);
    for (const [i, step] of steps.entries()) {
      if (store === 'read committed') this.#receive(replica, this.#now + i / steps.length);
      else if (i === 0) this.#receive(replica, this.#now);
      this.#read(replica, step);
    }
    if (needsLog && written.some(([, key]) => (this.#writtenUpTo.get(key) ?? 0) > replica.applied[0]))
      return false;
    this.#commit(replica, written);
    return true;
  }

  /** Executes a transaction on the first replica without letting other updates arrive in between. It always commits. */
  executeAtOnce(steps: Steps): void {
    const [replica] = this.#replicas;
    if (this.#hasOneLog) this.#catchUp(replica);
    for (const step of steps) this.#read(replica, step);
    this.#commit(
      replica,
      steps.filter(([f]) => f === 'w'),
    );
  }

  #read({ visible }: Replica, step: Steps[number]): void {
    if (step[0] !== 'r') return;
    const updates = visible.get(step[1]);
    const update = updates?.[Math.floor(this.#random() * updates.length)];
    step[2] = update?.writes.find(([, key]) => key === step[1])?.[2] ?? null;
  }

  #commit(replica: Replica, writes: Steps): void {
    if (writes.length === 0) return;
    const origin = this.#hasOneLog ? 0 : replica.id;
    if (this.#hasOneLog) this.#catchUp(replica);
    const arrival = this.#replicas.map(() => this.#now + 2 * this.#options.lag * this.#random());
    const update = { origin, clock: replica.clock + 1, writes, after: [...replica.applied], arrival };
    const length = this.#logs[origin].push(update);
    if (this.#hasOneLog) for (const [, key] of writes) this.#writtenUpTo.set(key, length);
    this.#apply(replica, update);
  }

  #catchUp(replica: Replica): void {
    for (const update of this.#logs[0].slice(replica.applied[0])) this.#apply(replica, update);
  }

  #receive(replica: Replica, until: number): void {
    const isCausal = !this.#options.store.startsWith('read');
    for (let hasApplied = !this.#isCutOff(replica.id); hasApplied;) {
      hasApplied = false;
      for (const [origin, log] of this.#logs.entries()) {
        const next = log.at(replica.applied[origin]);
        if (!next || next.arrival[replica.id] > until) continue;
        if (!this.#hasOneLog && this.#isCutOff(origin)) continue;
        if (isCausal && next.after.some((count, other) => count > replica.applied[other])) continue;
        this.#apply(replica, next);
        hasApplied = true;
      }
    }
  }

  #apply(replica: Replica, update: Update): void {
    replica.applied[update.origin]++;
    replica.clock = Math.max(replica.clock, update.clock);
    for (const [, key] of update.writes)
      replica.visible.set(key, this.#merge(replica.visible.get(key) ?? [], update));
  }

  #merge(visible: readonly Update[], update: Update): readonly Update[] {
    const { store } = this.#options;
    if (store === 'CC')
      return [...visible.filter(({ origin, after }) => after[origin] >= update.after[origin]), update];
    const isOlder = visible.some(({ clock, origin }) => (clock - update.clock || origin - update.origin) > 0);
    return isOlder && store !== 'CM' ? visible : [update];
  }

  #isCutOff(replica: number): boolean {
    const { partition, replicas } = this.#options;
    const period = Math.floor(this.#now / partition);
    return partition > 0 && period % 4 === 3 && Math.floor(period / 4) % replicas === replica;
  }
}
