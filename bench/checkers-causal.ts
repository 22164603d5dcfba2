/**
 * Measures the checkers of causal consistency and session guarantees. The timing includes an assertion of each verdict.
 *
 *     node bench/checkers-causal.ts [rows]
 */
import { strict as assert } from 'node:assert';
import type { Verdict } from 'knossos-js';
import { checkCausal } from '../checkers/src/causal/causal.ts';
import type { Transactions } from '../checkers/src/transactions/columns.ts';
import { checkSessions } from '../checkers/src/sessions/sessions.ts';
import { simulate, type Simulation } from '../checkers/src/testing/transaction-history.ts';
import { measure } from './measure.ts';

interface Row {
  readonly name: string;
  readonly load: Simulation;
  readonly check: (txns: Transactions) => Verdict;
  readonly valid?: boolean;
  readonly target?: number;
}

const million = { kind: 'register', transactions: 1e6, seed: 1 } as const;

const rows: readonly Row[] = [
  {
    name: 'causal, converging, 1 M transactions, 10 sessions',
    load: { ...million, clients: 10 },
    check: (txns) => checkCausal(txns, { level: 'CCv' }),
    target: 800,
  },
  {
    name: 'causal, converging, 1 M transactions, 50 sessions',
    load: { ...million, clients: 50 },
    check: (txns) => checkCausal(txns, { level: 'CCv' }),
    target: 1300,
  },
  {
    name: 'causal, a store that reads half of transactions, 1 M, 10 sessions',
    load: { ...million, clients: 10, isolation: 'read committed' },
    check: (txns) => checkCausal(txns, { level: 'CCv' }),
    valid: false,
  },
  {
    name: 'all four session guarantees, 1 M operations, 10 processes',
    load: { ...million, clients: 10, steps: 1 },
    check: (txns) => checkSessions(txns),
    target: 1000,
  },
];

for (const { name, load, check, valid = true, target } of rows) {
  if (process.argv[2] !== undefined && !name.includes(process.argv[2])) continue;
  const txns = simulate(load);
  measure(name, target, () => assert.equal(check(txns).valid, valid));
}
