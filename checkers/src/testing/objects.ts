import type { Key } from '../history.ts';
import type { SimulatedObject } from './object-history.ts';

/** A queue with random enqueues and dequeues. The last 60 operations drain it. */
export function drainedQueue(turns: number): SimulatedObject {
  const elements: number[] = [];
  let head = 0;
  return {
    ask: (turn, random) =>
      turn >= turns - 60 ? { f: 'drain' } : random() < 0.5 ? { f: 'enqueue', input: turn } : { f: 'dequeue' },
    answer({ f, input }) {
      if (f === 'enqueue') return void elements.push(input as number);
      if (f === 'dequeue') return head < elements.length ? elements[head++] : null;
      const remaining = elements.slice(head);
      head = elements.length;
      return remaining;
    },
  };
}

/**
 * A few logs with offsets, to which clients send entries. A poll returns the next entries that the client has not yet
 * seen.
 */
export function offsetLogs(turns: number): SimulatedObject {
  const logs = Array.from({ length: 4 }, (): number[] => []);
  const positions = new Map<string, number>();
  return {
    ask: (turn, random) => {
      const log = Math.floor(random() * logs.length);
      return {
        f: 'txn',
        input: random() < 0.5 && turn < turns - Math.min(40, turns / 2) ? [['send', log, turn]] : [['poll']],
      };
    },
    answer({ input }, process) {
      const [[f, log, value]] = input as [[string, number, number]];
      if (f === 'send') return [['send', log, [logs[log].push(value) - 1, value]]];
      const polled = logs.map((entries, name) => {
        const from = positions.get(`${process} ${name}`) ?? 0;
        const next = entries.slice(from, from + 5).map((entry, i) => [from + i, entry]);
        positions.set(`${process} ${name}`, from + next.length);
        return [name, next];
      });
      return [['poll', Object.fromEntries(polled)]];
    },
  };
}

export function counter(): SimulatedObject {
  let total = 0;
  return {
    ask: (_, random) => (random() < 0.5 ? { f: 'add', input: 1 + Math.floor(random() * 5) } : { f: 'read' }),
    answer: ({ f, input }) => (f === 'add' ? void (total += input as number) : total),
  };
}

/**
 * A message broker with a consumer that always acknowledges the oldest message. At the end of the history, the consumer
 * acknowledges all remaining messages.
 */
export function broker(turns: number): SimulatedObject {
  const messages = new Set<unknown>();
  let acknowledged = 0;
  let enqueued = 0;
  return {
    ask(turn, random) {
      if (turns - turn > enqueued - acknowledged + 1 && random() < 0.3)
        return { f: 'enqueue', input: enqueued++ };
      const isDue = turns - turn <= enqueued - acknowledged || random() < 0.3;
      return isDue && acknowledged < enqueued ? { f: 'ack', input: acknowledged++ } : { f: 'receive' };
    },
    answer({ f, input }) {
      if (f === 'enqueue' && (input as number) >= acknowledged) messages.add(input);
      if (f === 'ack') messages.delete(input);
      return f === 'receive' ? (messages.values().next().value ?? null) : undefined;
    },
  };
}

/** Tables of about twenty rows. Each transaction selects all rows of one table, and inserts a new row. */
export function tablesOfTwenty(): SimulatedObject {
  const tables = new Map<unknown, Readonly<Record<string, unknown>>>();
  return {
    ask: (turn) => ({
      f: 'txn',
      key: Math.floor(turn / 20),
      input: [
        ['rp', true, null],
        ['insert', `r${turn}`, turn],
      ],
    }),
    answer({ key, input }) {
      const [, insert] = input as [unknown, [string, string, number]];
      const rows = tables.get(key) ?? {};
      tables.set(key, { ...rows, [insert[1]]: insert[2] });
      return [['rp', true, rows], insert];
    },
  };
}

export function idGenerator(): SimulatedObject {
  let last = 0;
  return { ask: () => ({ f: 'generate' }), answer: () => ++last };
}

export function accounts(): SimulatedObject {
  const balances = Array.from({ length: 8 }, () => 100);
  return {
    ask: (_, random) =>
      random() < 0.5
        ? { f: 'read' }
        : { f: 'transfer', input: [Math.floor(random() * 8), Math.floor(random() * 8), 1] },
    answer({ f, input }) {
      if (f === 'read') return Object.fromEntries(balances.entries());
      const [from, to, amount] = input as [number, number, number];
      if (balances[from] < amount) return false;
      balances[from] -= amount;
      balances[to] += amount;
      return true;
    },
  };
}

/** Groups of three keys that are read together. Each key is written once. */
export function groupsOfKeys(): SimulatedObject {
  const written = new Set<number>();
  let next = 0;
  return {
    ask(_, random) {
      if (random() < 0.1) return { f: 'write', input: [['w', next++, 1]] };
      const group = 3 * Math.floor(Math.max(0, next - 1) / 3);
      return { f: 'read', input: [0, 1, 2].map((i) => ['r', group + i, null]) };
    },
    answer: ({ input }) =>
      (input as [string, number, unknown][]).map(([f, key, value]) => {
        if (f === 'w') written.add(key);
        return [f, key, f === 'w' ? value : written.has(key) ? 1 : null];
      }),
  };
}

/** A store of 100 registers, which are written first and then read at the end. All nodes return the same values. */
export function convergingRegisters(turns: number): SimulatedObject {
  const values = new Map<string, number>();
  const reads = new Map<number, number>();
  return {
    ask(turn, random, process) {
      if (turn < turns - Math.max(6000, turns / 50))
        return { f: 'write', key: `k${Math.floor(random() * 100)}`, input: turn };
      const read = (reads.get(process) ?? 0) + 1;
      reads.set(process, read);
      return { f: 'read', key: `k${read % 100}` };
    },
    answer: ({ f, key, input }) =>
      f === 'read' ? (values.get(String(key)) ?? null) : void values.set(String(key), input as number),
  };
}

/**
 * A series of consensus instances. Each instance receives a dozen operations, which are a mix of proposals and reads.
 */
export function consensusInstances(): SimulatedObject {
  const decided = new Map<Key, unknown>();
  return {
    ask: (turn, random) => ({
      key: `i${Math.floor(turn / 12)}`,
      ...(random() < 0.5 ? { f: 'propose', input: turn } : { f: 'learned' }),
    }),
    answer({ f, key = '', input }) {
      if (f === 'propose' && !decided.has(key)) decided.set(key, input);
      return decided.get(key) ?? null;
    },
  };
}

/**
 * An atomic commit protocol, in which a transaction commits unless a participant votes no. Each transaction is followed
 * by queries of its outcome. In the last tenth of the history, these queries use the `settled` operation instead of
 * `outcome`.
 */
export function atomicCommits(turns: number): SimulatedObject {
  const ended = new Map<Key, readonly ['commit' | 'abort', number | null]>();
  return {
    ask(turn, random) {
      const key = `t${Math.floor(turn / 4)}`;
      if (turn % 4 === 0) return { f: 'transact', key, input: [turn, random() < 0.1 ? 1 : null] };
      return { f: turn > 0.9 * turns ? 'settled' : 'outcome', key };
    },
    answer({ f, key = '', input }) {
      if (f !== 'transact') return ended.get(key) ?? ['unknown', null];
      const [value, no] = input as [number, number | null];
      ended.set(key, no === null ? ['commit', value] : ['abort', null]);
      return no === null ? 'commit' : 'abort';
    },
  };
}

/**
 * A cluster in which every node lists all nodes as members. In the first half of the history, occasional `silence`
 * operations make a node briefly unresponsive.
 */
export function membership(nodes: number, turns: number): SimulatedObject {
  const members = Array.from({ length: nodes }, (_, i) => `n${i + 1}`);
  return {
    ask: (turn) =>
      turn > 0.9 * turns
        ? { f: 'settled' }
        : turn % 2000 === 0 && turn < turns / 2
          ? { f: 'silence', input: 1 }
          : { f: 'members' },
    answer: ({ f }) => (f === 'silence' ? null : members),
  };
}

/**
 * A sharded store, in which key number k is owned by node number k modulo `nodes`. Clients write keys, and at the end
 * each node reports the keys that it owns.
 */
export function keyOwnership(nodes: number, turns: number): SimulatedObject {
  const members = Array.from({ length: nodes }, (_, i) => `n${i + 1}`);
  const keys: string[] = [];
  const owned = new Map<number, string[]>();
  return {
    ask: (turn) => (turn >= turns - 60 ? { f: 'owned' } : { f: 'write', key: `k${turn}`, input: turn }),
    answer({ f, key }, process) {
      if (f === 'write') return void keys.push(String(key));
      const node = process % nodes;
      if (!owned.has(node))
        owned.set(
          node,
          keys.filter((name) => Number(name.slice(1)) % nodes === node),
        );
      return [1, members, owned.get(node)];
    },
  };
}

/**
 * Lists that clients append to and read in single-step transactions. When a list has 20 elements, the clients move on
 * to a new one.
 */
export function listsOfTwenty(): SimulatedObject {
  const contents = new Map<number, number[]>();
  let next = 0;
  return {
    ask: (_, random) => ({
      f: 'txn',
      input:
        random() < 0.5 ? [['append', Math.floor(next / 20), next++]] : [['r', Math.floor(next / 20), null]],
    }),
    answer: ({ input }) =>
      (input as [string, number, number][]).map(([f, key, value]) => {
        const now = contents.get(key) ?? [];
        if (f === 'append') contents.set(key, [...now, value]);
        return [f, key, f === 'append' ? value : now];
      }),
  };
}

/** Four registers that clients read and write in two-step transactions, using only a few distinct values. */
export function pairsOfRegisters(): SimulatedObject {
  const values = [0, 0, 0, 0].map((): number | null => null);
  return {
    ask(_, random) {
      const step = (): unknown => {
        const register = Math.floor(random() * 4);
        return random() < 0.5 ? ['r', register, null] : ['w', register, Math.floor(random() * 3)];
      };
      return { f: 'txn', input: [step(), step()] };
    },
    answer: ({ input }) =>
      (input as ['r' | 'w', number, number | null][]).map(([f, register, value]) => {
        if (f === 'w') values[register] = value;
        return [f, register, f === 'w' ? value : values[register]];
      }),
  };
}

/** An append-only list that is read occasionally. */
export function growingList(): SimulatedObject {
  const elements: number[] = [];
  return {
    ask: (turn, random) => (random() < 0.1 ? { f: 'read' } : { f: 'append', input: turn }),
    answer: ({ f, input }) => (f === 'append' ? void elements.push(input as number) : [...elements]),
  };
}

/** A shop that fulfills orders immediately, except that it cancels the orders of customer 0. */
export function carriedOutOrders(turns: number): SimulatedObject {
  const placed = new Map<Key, readonly [string, number, number, number]>();
  return {
    ask(turn, random) {
      const key = `x${Math.floor(turn / 4)}`;
      if (turn % 4 === 0) return { f: 'order', key, input: [random() < 0.1 ? 0 : 1, 1, 1 + (turn % 5)] };
      return { f: turn > 0.9 * turns ? 'settled' : 'status', key };
    },
    answer({ f, key = '', input }) {
      if (f !== 'order') return placed.get(key) ?? ['unknown', 0, 0, 0];
      const [customer, , quantity] = input as [number, number, number];
      placed.set(key, customer === 0 ? ['cancelled', 0, 0, 0] : ['confirmed', quantity, quantity, 0]);
      return undefined;
    },
  };
}
