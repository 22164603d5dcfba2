import type { Key } from '../history.ts';
import { FAIL, INFO, OK } from '../history/outcome-codes.ts';
import { TransactionsBuilder } from '../transactions/builder.ts';
import type { Transactions } from '../transactions/columns.ts';
import { addStep } from '../transactions/from-history.ts';
import { seededRandom } from './seeded-random.ts';

export { seededRandom as fractions };

/**
 * # Simulated transactions
 *
 * These parameters describe a generated history for tests and benchmarks. Concurrent clients run random transactions
 * against a store in simulated time, and a seed determines all choices. The store provides the given isolation level,
 * so we know in advance which verdict to expect, or at least which verdicts would be wrong.
 *
 * - With `serializable`, a transaction reads and writes at a single instant between its invocation and its return.
 * - With `snapshot`, it reads at one instant and writes at a later one. It fails if another transaction wrote one of
 *   its keys in between.
 * - With `read committed`, each read happens at its own instant, and all writes happen at the end.
 * - With `dirty`, each step happens at its own instant.
 */
export interface Simulation {
  readonly kind: 'append' | 'register';
  readonly transactions: number;
  readonly clients: number;
  readonly seed: number;
  readonly isolation?: 'serializable' | 'snapshot' | 'read committed' | 'dirty';
  /** The maximum number of steps in a transaction. The default is 4. */
  readonly steps?: number;
  /**
   * The number of keys in use at any time. The default is 10. A key is retired and replaced after `writesPerKey` writes
   * (32 by default).
   */
  readonly keys?: number;
  readonly writesPerKey?: number;
  /** The fraction of transactions that never return. Half of these still take effect. */
  readonly crashed?: number;
  /** The fraction of transactions that fail and have no effect. */
  readonly failed?: number;
  /** The fraction of reads whose result is changed at random. */
  readonly corrupted?: number;
  /** Whether every write to a register is preceded by a read of it. */
  readonly readBeforeWrite?: boolean;
}

/**
 * A simulated transaction, with the field names of the `neutral` file format. `p` is the process and `t` is the
 * outcome. `i` and `e` are the event indexes of the call and the return.
 */
export interface SimulatedTransaction {
  readonly p: number;
  t: 'ok' | 'fail' | 'info';
  readonly i: number;
  e: number | null;
  readonly ops: [f: 'r' | 'a' | 'w', key: Key, value: unknown][];
}

export function simulate(simulation: Simulation): Transactions {
  return fromSimulation(simulatedTransactions(simulation));
}

export function fromSimulation(rows: readonly SimulatedTransaction[]): Transactions {
  const builder = new TransactionsBuilder();
  for (const [id, row] of rows.entries()) {
    const outcome = row.t === 'ok' ? OK : row.t === 'fail' ? FAIL : INFO;
    builder.begin(id, row.p, outcome, row.i, row.e ?? undefined);
    for (const step of row.ops) addStep(builder, step, outcome === OK);
  }
  return builder.finish();
}

/** An action that is scheduled for a point in simulated time. */
interface ScheduledEvent {
  readonly time: number;
  readonly act: () => void;
}

export function simulatedTransactions(simulation: Simulation): SimulatedTransaction[] {
  const { transactions, clients, kind } = simulation;
  const isolation = simulation.isolation ?? 'serializable';
  const maxSteps = simulation.steps ?? 4;
  const activeKeys = simulation.keys ?? 10;
  const perKey = simulation.writesPerKey ?? 32;
  const random = seededRandom(simulation.seed);
  const randomBelow = (limit: number): number => Math.floor(random() * limit);
  const exponential = (): number => -Math.log(1 - random());
  const scheduler = new Scheduler();
  const rows: SimulatedTransaction[] = [];
  const store = new Store(kind);
  const active = Array.from({ length: activeKeys }, (_, i) => i);
  const writes = new Map<number, number>();
  let nextKey = activeKeys;
  let nextProcess = clients;
  let event = 0;

  const randomSteps = (): SimulatedTransaction['ops'] => {
    const steps: SimulatedTransaction['ops'] = [];
    const count = 1 + randomBelow(maxSteps);
    for (let s = 0; s < count; s++) {
      // The distribution is skewed: each key is twice as likely as the previous key.
      const index = Math.min(activeKeys - 1, Math.floor(Math.log2(1 + random() * (2 ** activeKeys - 1))));
      const key = active[index];
      if (random() < 0.5) {
        steps.push(['r', key, undefined]);
        continue;
      }
      const value = (writes.get(key) ?? 0) + 1;
      writes.set(key, value);
      if (simulation.readBeforeWrite) steps.push(['r', key, undefined]);
      steps.push([kind === 'append' ? 'a' : 'w', key, value]);
      if (value >= perKey) active[index] = nextKey++;
    }
    return steps;
  };

  const call = (process: number): void => {
    if (rows.length >= transactions) return;
    const row: SimulatedTransaction = { p: process, t: 'ok', i: event++, e: null, ops: randomSteps() };
    rows.push(row);
    const start = scheduler.now;
    const latency = exponential();
    const outcomeDraw = random();
    const finish = (outcome: 'ok' | 'fail'): void => {
      row.t = outcome;
      row.e = event++;
      const next = row.p;
      scheduler.add(scheduler.now + 1e-9, () => call(next));
    };
    if (outcomeDraw < (simulation.failed ?? 0)) {
      scheduler.add(start + latency, () => finish('fail'));
    } else if (outcomeDraw < (simulation.failed ?? 0) + (simulation.crashed ?? 0)) {
      row.t = 'info';
      const replacement = nextProcess++;
      if (random() < 0.5) run(row, start, latency * 3, () => undefined);
      scheduler.add(start + latency, () => call(replacement));
    } else {
      let outcome: 'ok' | 'fail' = 'ok';
      run(row, start, latency, (refused) => (outcome = refused ? 'fail' : 'ok'));
      scheduler.add(start + latency, () => finish(outcome));
    }
  };

  /** Schedules a transaction's accesses to the store, all of which happen between `start` and `start + latency`. */
  const run = (
    row: SimulatedTransaction,
    start: number,
    latency: number,
    ended: (refused: boolean) => void,
  ): void => {
    const moments = Array.from({ length: isolation === 'snapshot' ? 2 : row.ops.length + 1 }, random)
      .toSorted((a, b) => a - b)
      .map((fraction) => start + fraction * latency);
    if (isolation === 'serializable') {
      scheduler.add(moments[0], () => {
        for (const step of row.ops) store.apply(step);
        ended(false);
      });
    } else if (isolation === 'snapshot') {
      let view = new View(store, kind);
      scheduler.add(moments[0], () => {
        view = new View(store, kind);
        view.freeze();
        for (const step of row.ops) view.apply(step);
      });
      scheduler.add(moments[1], () => ended(!view.commit(true)));
    } else {
      const view = new View(store, kind);
      for (const [s, step] of row.ops.entries())
        scheduler.add(moments[s], () => (isolation === 'dirty' ? store.apply(step) : view.apply(step)));
      scheduler.add(moments.at(-1) as number, () => ended(!view.commit(false)));
    }
  };

  for (let process = 0; process < clients; process++) scheduler.add(exponential(), () => call(process));
  scheduler.run();
  if (simulation.corrupted) for (const row of rows) corruptReads(row, simulation.corrupted, random);
  return rows;
}

/**
 * Corrupts a random fraction of a transaction's reads. Lists are shortened, reversed or extended, and the values of
 * registers are replaced.
 */
function corruptReads(row: SimulatedTransaction, fraction: number, random: () => number): void {
  for (const step of row.ops) {
    if (step[0] !== 'r' || random() >= fraction) continue;
    const value = step[2];
    if (Array.isArray(value)) {
      const change = random();
      if (change < 0.5) value.pop();
      else if (change < 0.7) value.reverse();
      else value.push(1 + Math.floor(random() * 4));
    } else {
      const other = Math.floor(random() * 5);
      step[2] = other === 0 ? null : other;
    }
  }
}

/**
 * The committed state of the simulated database. For each key it keeps all written values, which are either the
 * elements of a list or the versions of a register.
 */
class Store {
  readonly #keys = new Map<Key, unknown[]>();
  readonly #kind: 'append' | 'register';

  constructor(kind: 'append' | 'register') {
    this.#kind = kind;
  }

  history(key: Key): unknown[] {
    let values = this.#keys.get(key);
    if (!values) this.#keys.set(key, (values = []));
    return values;
  }

  apply(step: SimulatedTransaction['ops'][number]): void {
    const values = this.history(step[1]);
    if (step[0] !== 'r') values.push(step[2]);
    else step[2] = this.#kind === 'append' ? values.slice() : (values.at(-1) ?? null);
  }
}

/** The store as seen by one transaction: a snapshot or the current state, with its own writes on top. */
class View {
  readonly #store: Store;
  readonly #kind: 'append' | 'register';
  readonly #own = new Map<Key, unknown[]>();
  readonly #frozen = new Map<Key, number>();
  /**
   * The keys for which this transaction has read its own write. They behave as if they were write-locked: the
   * transaction can commit only if no other transaction has written them since.
   */
  readonly #locked = new Map<Key, number>();
  #isFrozen = false;

  constructor(store: Store, kind: 'append' | 'register') {
    this.#store = store;
    this.#kind = kind;
  }

  /**
   * Turns the view into a snapshot, which hides later writes by other transactions. Because the store only grows, it is
   * enough to remember the number of values of each key.
   */
  freeze(): void {
    this.#isFrozen = true;
  }

  apply(step: SimulatedTransaction['ops'][number]): void {
    const [f, key, value] = step;
    const view = this.#own.get(key) ?? [];
    if (f !== 'r') {
      this.#own.set(key, [...view, value]);
      this.#length(key);
      return;
    }
    const values = [...this.#store.history(key).slice(0, this.#length(key)), ...view];
    if (view.length > 0 && !this.#locked.has(key)) this.#locked.set(key, this.#length(key));
    step[2] = this.#kind === 'append' ? values : (values.at(-1) ?? null);
  }

  /**
   * Applies all of the transaction's writes. Returns `false` and changes nothing if another transaction has written one
   * of the keys and the isolation level forbids that.
   */
  commit(firstCommitterWins: boolean): boolean {
    if (firstCommitterWins)
      for (const key of this.#own.keys())
        if (this.#store.history(key).length !== this.#length(key)) return false;
    for (const [key, length] of this.#locked) if (this.#store.history(key).length !== length) return false;
    for (const [key, values] of this.#own) this.#store.history(key).push(...values);
    return true;
  }

  #length(key: Key): number {
    if (!this.#isFrozen) return this.#store.history(key).length;
    let length = this.#frozen.get(key);
    if (length === undefined) this.#frozen.set(key, (length = this.#store.history(key).length));
    return length;
  }
}

/** Runs scheduled events in time order. The pending events are kept in a binary heap. */
class Scheduler {
  now = 0;
  readonly #heap: ScheduledEvent[] = [];

  add(time: number, act: () => void): void {
    const heap = this.#heap;
    let i = heap.push({ time, act }) - 1;
    while (i > 0) {
      const parent = (i - 1) >> 1;
      if (heap[parent].time <= heap[i].time) break;
      [heap[parent], heap[i]] = [heap[i], heap[parent]];
      i = parent;
    }
  }

  run(): void {
    for (let next = this.#pop(); next; next = this.#pop()) {
      this.now = next.time;
      next.act();
    }
  }

  #pop(): ScheduledEvent | undefined {
    const heap = this.#heap;
    const first = heap[0];
    const last = heap.pop();
    if (heap.length === 0 || !last) return first;
    heap[0] = last;
    for (let i = 0; ;) {
      let child = 2 * i + 1;
      if (child >= heap.length) break;
      if (child + 1 < heap.length && heap[child + 1].time < heap[child].time) child++;
      if (heap[i].time <= heap[child].time) break;
      [heap[i], heap[child]] = [heap[child], heap[i]];
      i = child;
    }
    return first;
  }
}
