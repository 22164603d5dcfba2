import { describe, expect, test } from 'vitest';
import { fromSimulation, simulatedTransactions } from '../testing/transaction-history.ts';
import type { SimulatedTransaction } from '../testing/transaction-history.ts';
import { findVerdictError } from '../testing/evidence/verdict.ts';
import { serializableByForce } from './testing/brute-force.ts';
import { checkListAppend } from './lists/list-append.ts';
import { checkRwRegister } from './registers/rw-register.ts';

/**
 * Describes a transaction by its process, its steps, and optionally another transaction that returned before it was
 * called. In the steps, `x1` is a write, `x=1` a read, and `x=` a read of the initial value. The table below lists each
 * kind of cycle in three forms: one that consists only of data dependencies, one that needs session order, and one that
 * needs real time.
 */
type TransactionSpec = readonly [process: number, steps: string, after?: number];

const families: Readonly<
  Record<string, Readonly<Record<'data' | 'process' | 'realtime', readonly TransactionSpec[]>>>
> = {
  G1c: {
    data: [
      [0, 'x1 y=1'],
      [1, 'y1 x=1'],
    ],
    process: [
      [0, 'x=1'],
      [0, 'x1'],
    ],
    realtime: [
      [0, 'x=1'],
      [1, 'x1', 0],
    ],
  },
  'G-single-item': {
    data: [
      [0, 'x1 y1'],
      [1, 'x=1 y='],
    ],
    process: [
      [0, 'x1'],
      [0, 'x='],
    ],
    realtime: [
      [0, 'x1'],
      [1, 'x=', 0],
    ],
  },
  'G-nonadjacent-item': {
    data: [
      [0, 'x1'],
      [1, 'y1'],
      [2, 'x=1 y='],
      [3, 'x= y=1'],
    ],
    process: [
      [0, 'x1'],
      [0, 'y='],
      [1, 'y1'],
      [1, 'x='],
    ],
    realtime: [
      [0, 'x1'],
      [1, 'y=', 0],
      [2, 'y1'],
      [3, 'y=1 x='],
    ],
  },
  'G2-item': {
    data: [
      [0, 'x= y1'],
      [1, 'y= x1'],
    ],
    process: [
      [0, 'y1'],
      [0, 'x='],
      [1, 'x1 y='],
    ],
    realtime: [
      [0, 'y1'],
      [2, 'x=', 0],
      [1, 'x1 y='],
    ],
  },
};

/** Registers do not reveal the order of blind writes, so this case exists only for lists. */
const interleavedWrites = {
  data: [
    [0, 'x1 y1'],
    [1, 'x2 y2'],
    [2, 'x=1,2 y=2,1'],
  ],
  process: [
    [0, 'x1'],
    [0, 'x2'],
    [1, 'x=2,1'],
  ],
  realtime: [
    [0, 'x1'],
    [1, 'x2', 0],
    [2, 'x=2,1'],
  ],
} satisfies Record<string, readonly TransactionSpec[]>;

/**
 * Builds the transactions. A transaction begins after the earlier transactions of its process, and after the
 * transaction that its `after` field names. Otherwise, all transactions are concurrent.
 */
function rows(
  specs: readonly TransactionSpec[],
  kind: 'append' | 'register',
  from = 0,
): SimulatedTransaction[] {
  const step = (text: string): SimulatedTransaction['ops'][number] => {
    const [key, read] = text.split('=') as [string, string | undefined];
    if (read === undefined) return [kind === 'append' ? 'a' : 'w', key[0], Number(key.slice(1))];
    if (kind === 'register') return ['r', key, read === '' ? null : Number(read)];
    return ['r', key, read === '' ? [] : read.split(',').map(Number)];
  };
  const mustWait = specs.map(
    ([process, , after], t) => after !== undefined || specs.slice(0, t).some(([p]) => p === process),
  );
  const isWaitedFor = specs.map(([process], t) =>
    specs.some(([p, , after], other) => after === t || (other > t && p === process)),
  );
  // The events are ordered as follows. First come the calls of the transactions that wait for no other. Next come the
  // returns that other transactions wait for, then the calls of the waiting transactions, and finally the remaining
  // returns.
  const n = specs.length;
  return specs.map(([process, steps], t) => ({
    p: 100 + process,
    t: 'ok',
    i: from + (mustWait[t] ? 2 * n : 0) + t,
    e: from + (isWaitedFor[t] ? n : 3 * n) + t,
    ops: steps.split(' ').map(step),
  }));
}

const respectedOrder = { data: 'nothing', process: 'sessions', realtime: 'real time' } as const;
const weakerOrder = { data: undefined, process: 'nothing', realtime: 'sessions' } as const;
const levels = {
  data: 'serializable',
  process: 'strong session serializable',
  realtime: 'strict serializable',
} as const;

const cases = (['append', 'register'] as const).flatMap((kind) =>
  Object.entries(kind === 'append' ? { G0: interleavedWrites, ...families } : families).flatMap(
    ([name, variants]) =>
      (['data', 'process', 'realtime'] as const).map((family) => ({
        kind,
        name: family === 'data' ? name : `${name}-${family}`,
        family,
        specs: variants[family],
      })),
  ),
);

describe.each(cases)('$name, over $kind', ({ kind, name, family, specs }) => {
  const check = kind === 'append' ? checkListAppend : checkRwRegister;

  test('is named and proven, and brute force agrees at this level and at the next weaker one', () => {
    const txns = fromSimulation(rows(specs, kind));
    const verdict = check(txns, { level: levels[family] });
    expect(verdict.valid).toBe(false);
    expect(verdict.anomalies.map((anomaly) => anomaly.kind)).toContain(name);
    expect(findVerdictError(verdict, txns)).toBeUndefined();
    expect(serializableByForce(txns, respectedOrder[family])).toBe(false);
    const weaker = weakerOrder[family];
    if (weaker === undefined) return;
    expect(serializableByForce(txns, weaker)).toBe(true);
    const without = check(txns, {
      level: family === 'process' ? 'serializable' : 'strong session serializable',
    });
    expect(without.valid).toBe(true);
    expect(findVerdictError(without, txns)).toBeUndefined();
  });

  test('is found among a hundred correct transactions', () => {
    const others = simulatedTransactions({ kind, transactions: 100, clients: 5, seed: 7 });
    const from = Math.max(...others.map(({ i, e }) => Math.max(i, e ?? 0))) + 1;
    const txns = fromSimulation([...others, ...rows(specs, kind, from)]);
    const verdict = check(txns, { level: levels[family] });
    const found = verdict.anomalies.find((anomaly) => anomaly.kind === name);
    expect(found?.operations.every((id) => id >= others.length)).toBe(true);
    expect(findVerdictError(verdict, txns)).toBeUndefined();
  });
});
