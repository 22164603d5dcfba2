/**
 * Measures the transaction checkers. The timing includes an assertion of each verdict.
 *
 * node bench/checkers-transactions.ts [rows]
 *
 * `rows` selects by name; all together take one or two minutes. Times are for one thread, after loading, and
 * include the first run. Processor time is printed too, since other load on the machine increases the elapsed
 * time. The histories come from `checkers/src/testing/transaction-history.ts` with a fixed seed: skewed keys,
 * 1–4 steps, half of them writes.
 */
import { strict as assert } from 'node:assert';
import type { Verdict } from 'knossos-js';
import type { Transactions } from '../checkers/src/transactions/columns.ts';
import { checkListAppend } from '../checkers/src/transactions/lists/list-append.ts';
import { checkRwRegister } from '../checkers/src/transactions/registers/rw-register.ts';
import { checkSequential } from '../checkers/src/sequential/sequential.ts';
import {
  fromSimulation,
  simulatedTransactions,
  type Simulation,
} from '../checkers/src/testing/transaction-history.ts';
import { measure } from './measure.ts';

interface Row {
  readonly name: string;
  readonly load: Simulation;
  /** Replaces each value that is written or read. */
  readonly values?: (value: number) => number | null;
  readonly check: (txns: Transactions) => Verdict;
  readonly valid?: boolean;
  /** Maximum time, in ms. */
  readonly target?: number;
}

const million = { transactions: 1e6, clients: 20, seed: 1 } as const;
const limits = () => ({
  deadline: performance.now() + 60_000,
  now: () => performance.now(),
  memoryBytes: 2e9,
});

const rows: readonly Row[] = [
  {
    name: 'list-append, strict serializable, 1 M',
    load: { ...million, kind: 'append' },
    check: (txns) => checkListAppend(txns, { level: 'strict serializable' }),
    target: 1500,
  },
  {
    name: 'list-append, strict serializable, 1 M, 5 % crashed',
    load: { ...million, kind: 'append', crashed: 0.05 },
    check: (txns) => checkListAppend(txns, { level: 'strict serializable' }),
    target: 1500,
  },
  {
    name: 'list-append of a store at snapshot isolation, 1 M',
    load: { ...million, kind: 'append', isolation: 'snapshot' },
    check: (txns) => checkListAppend(txns, { level: 'serializable' }),
    valid: false,
  },
  {
    name: 'list-append with dirty writes, 10 k transactions on 2 keys: one component',
    load: { kind: 'append', transactions: 1e4, clients: 50, keys: 2, seed: 1, isolation: 'dirty' },
    check: (txns) => checkListAppend(txns, { level: 'read uncommitted' }),
    valid: false,
    target: 1000,
  },
  {
    name: 'rw-register, serializable, reads before writes, 1 M',
    load: { ...million, kind: 'register', readBeforeWrite: true },
    check: (txns) => checkRwRegister(txns, { level: 'serializable' }, limits()),
    target: 3000,
  },
  {
    name: 'rw-register, serializable, blind writes, 1 M',
    load: { ...million, kind: 'register' },
    check: (txns) => checkRwRegister(txns, { level: 'serializable' }, limits()),
    target: 3000,
  },
  ...(
    [
      ['snapshot', 'snapshot isolation', 'unique values', undefined],
      [
        'snapshot',
        'snapshot isolation',
        'a fifth are deletes',
        (value: number) => (value % 5 === 0 ? null : value),
      ],
      ['read committed', 'read committed', 'unique values', undefined],
      ['read committed', 'read committed', 'three values', (value: number) => value % 3],
    ] as const
  ).map(([isolation, level, kind, values]): Row => ({
    name: `rw-register, ${level}, 10 k, ${kind}`,
    load: { kind: 'register', transactions: 1e4, clients: 10, seed: 1, isolation },
    values,
    check: (txns) => checkRwRegister(txns, { level }, { ...limits(), defersMap: true }),
  })),
  {
    name: 'sequential, 10 k operations, 8 processes',
    load: { kind: 'register', transactions: 1e4, clients: 8, steps: 1, seed: 1 },
    check: (txns) => checkSequential(txns, limits()),
    target: 5000,
  },
];

for (const { name, load, values, check, valid = true, target } of rows) {
  if (process.argv[2] !== undefined && !name.includes(process.argv[2])) continue;
  const recorded = simulatedTransactions(load);
  for (const step of values ? recorded.flatMap(({ ops }) => ops) : [])
    if (typeof step[2] === 'number') step[2] = values?.(step[2]);
  const txns = fromSimulation(recorded);
  measure(name, target, () => assert.equal(check(txns).valid, valid));
}
