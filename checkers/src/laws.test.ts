import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { CheckContext, Verdict } from './checker.ts';
import { registerHistory } from './testing/register-history.ts';
import {
  fromSimulation,
  simulatedTransactions,
  type SimulatedTransaction,
} from './testing/transaction-history.ts';
import { linearizable } from './linearizable/linearizable.ts';
import { unlimited, runs } from './linearizable/testing/reference-comparison.ts';
import { anyHistory } from './history/table.ts';
import { casRegister } from './linearizable/models/index.ts';
import { checkListAppend } from './transactions/lists/list-append.ts';
import { checkRwRegister } from './transactions/registers/rw-register.ts';
import { LEVELS, type Consistency } from './transactions/levels.ts';
import { transactionsOf } from './transactions/from-history.ts';
import type { Transactions } from './transactions/columns.ts';
import { checkSessions, GUARANTEES } from './sessions/sessions.ts';
import { checkCausal } from './causal/causal.ts';
import { OK } from './history/outcome-codes.ts';
import { checkSequential } from './sequential/sequential.ts';

const context: CheckContext = unlimited();

/**
 * Returns the verdict for each model, from the strongest to the weakest. Each model implies all later ones, except that
 * CCv does not imply CM.
 */
function verdictsByModel(txns: Transactions): Readonly<Record<string, Verdict['valid']>> {
  const causal = (level: 'CM' | 'CCv' | 'CC'): Verdict['valid'] => checkCausal(txns, { level }).valid;
  return {
    sequential: checkSequential(txns, context).valid,
    CCv: causal('CCv'),
    CM: causal('CM'),
    CC: causal('CC'),
    ...Object.fromEntries(
      GUARANTEES.map((guarantee) => [guarantee, checkSessions(txns, { guarantees: [guarantee] }).valid]),
    ),
  };
}

const impliedModels: Readonly<Record<string, readonly string[]>> = {
  sequential: ['CCv', 'CM'],
  CCv: ['CC'],
  CM: ['CC', 'PRAM', 'read your writes', 'monotonic reads', 'monotonic writes', 'writes follow reads'],
  CC: ['read your writes', 'monotonic writes', 'writes follow reads'],
  PRAM: ['read your writes', 'monotonic reads', 'monotonic writes'],
};

test('linearizability implies sequential and causal consistency and the session guarantees', async () => {
  const load = fc.record({
    seed: fc.nat(),
    operations: fc.integer({ min: 2, max: 40 }),
    clients: fc.integer({ min: 1, max: 5 }),
    keys: fc.integer({ min: 1, max: 3 }),
    crashed: fc.constantFrom(0, 0.1),
    changes: fc.array(fc.record({ at: fc.nat(), value: fc.nat() }), { maxLength: 2 }),
  });
  await fc.assert(
    fc.property(load, ({ changes, ...options }) => {
      const { history } = registerHistory(options);
      const reads = Array.from(history.f.keys()).filter(
        (row) => history.names[history.f[row]] === 'read' && history.outcome[row] === OK,
      );
      for (const { at, value } of changes) {
        const row = reads[at % reads.length];
        if (row !== undefined) history.output[row] = 1 + (value % options.operations);
      }
      const linearizableAnswer = (linearizable(casRegister).check(history, context) as Verdict).valid;
      const valid = {
        linearizable: linearizableAnswer,
        ...verdictsByModel(transactionsOf(anyHistory(history))),
      } as Record<string, Verdict['valid']>;
      const broken = Object.entries({ linearizable: ['sequential'], ...impliedModels }).flatMap(
        ([strong, weak]) =>
          valid[strong] === true
            ? weak.filter((name) => valid[name] === false).map((name) => `${strong}, not ${name}`)
            : [],
      );
      expect(broken).toEqual([]);
    }),
    { numRuns: runs(200) },
  );
});

const randomTransactions = (kind: 'append' | 'register'): fc.Arbitrary<SimulatedTransaction[]> =>
  fc
    .record({
      seed: fc.nat(),
      isolation: fc.constantFrom('serializable', 'snapshot', 'read committed', 'dirty' as const),
      corrupted: fc.constantFrom(0, 0, 0.03),
      transactions: fc.integer({ min: 2, max: 25 }),
      clients: fc.integer({ min: 1, max: 5 }),
    })
    .map((load) => simulatedTransactions({ kind, keys: 3, crashed: 0.05, failed: 0.05, ...load }));

type Change = (rows: readonly SimulatedTransaction[], at: number) => SimulatedTransaction[];

/** Changes to a history that must not affect its verdicts. */
const neutralChanges: Readonly<Record<string, Change>> = {
  'other names of keys, values and processes': (rows) =>
    rows.map((row) => ({
      ...row,
      p: 1000 - row.p,
      ops: row.ops.map(([f, key, value]) => [f, `k${key}`, renamed(value)]),
    })),
  'later times': (rows) =>
    rows.map((row) => ({ ...row, i: row.i + 17, e: row.e === null ? null : row.e + 17 })),
  'a failed transaction and a crashed read-only one': (rows) => [
    ...rows,
    { p: 901, t: 'fail', i: endOf(rows) + 1, e: endOf(rows) + 2, ops: [['w', 'elsewhere', 1]] },
    { p: 902, t: 'info', i: endOf(rows) + 3, e: null, ops: [['r', 0, undefined]] },
  ],
};

function renamed(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(renamed);
  return typeof value === 'number' ? `v${value}` : value;
}

function endOf(rows: readonly SimulatedTransaction[]): number {
  return Math.max(...rows.map(({ i, e }) => Math.max(i, e ?? 0)));
}

const checks = { append: checkListAppend, register: checkRwRegister } as const;

test.each(
  (['append', 'register'] as const).flatMap((kind) =>
    Object.keys(neutralChanges).map((change) => ({ kind, change })),
  ),
)('transactions over $kind: the consistency map does not depend on $change', async ({ kind, change }) => {
  await fc.assert(
    fc.property(randomTransactions(kind), fc.nat(), (rows, at) => {
      const map = (some: readonly SimulatedTransaction[]): Consistency =>
        checks[kind](fromSimulation(some)).levels;
      expect(map(neutralChanges[change](rows, at))).toEqual(map(rows));
    }),
    { numRuns: runs(60) },
  );
});

test.each(['append', 'register'] as const)(
  'transactions over %s: proven levels are not refuted after removing reads',
  async (kind) => {
    await fc.assert(
      fc.property(randomTransactions(kind), fc.nat(), (rows, at) => {
        const before = checks[kind](fromSimulation(rows)).levels;
        let read = 0;
        const withFewerReads = rows.map((row) => ({
          ...row,
          ops: row.ops.map((step): typeof step =>
            step[0] === 'r' && read++ % 3 === at % 3 ? ['r', step[1], undefined] : step,
          ),
        }));
        const after = checks[kind](fromSimulation(withFewerReads)).levels;
        expect(LEVELS.filter((level) => before[level] === 'proven' && after[level] === 'refuted')).toEqual(
          [],
        );
      }),
      { numRuns: runs(100) },
    );
  },
);
