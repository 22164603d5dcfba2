import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { onFixedSeed, runs } from '../../linearizable/testing/reference-comparison.ts';
import { readHistory } from '../../history/format/read-history.ts';
import type { History, Operation } from '../../history.ts';
import { suggestChecker } from '../../named-checkers.ts';
import {
  hasLegalOrder,
  historiesOf,
  prefixesOf,
  verdictOn,
  type DrawnOperation,
} from '../../testing/drawn-histories.ts';
import { tabulate } from '../../history/tabulate.ts';
import { eventsOf } from '../../testing/events.ts';
import { historyFromPicture } from '../../testing/history-from-picture.ts';
import { LEVELS } from '../levels.ts';
import type { TransactionVerdict } from '../verdict.ts';
import { predicates } from './predicates.ts';
import type { RowStep } from './steps.ts';

type Table = Readonly<Record<string, number>>;

/** Executes steps on a table. Returns the new table, and the steps with their results filled in. */
function execute(before: Table, steps: readonly RowStep[]): { table: Table; results: RowStep[] } {
  const table = { ...before };
  const results = steps.map((step): RowStep => {
    if (step[0] === 'r') return ['r', step[1], table[step[1]] ?? null];
    if (step[0] === 'rp') {
      const [, predicate] = step;
      const rows = Object.entries(table).filter(
        ([, value]) => predicate === true || value % 2 === predicate[2],
      );
      return ['rp', predicate, Object.fromEntries(rows.toSorted(([a], [b]) => a.localeCompare(b)))];
    }
    if (step[0] === 'delete') delete table[step[1]];
    else table[step[1]] = step[2] as number;
    return step;
  });
  return { table, results };
}

function step(before: Table, { input, output }: Operation): Table | undefined {
  const { table, results } = execute(before, input as RowStep[]);
  return output === undefined || JSON.stringify(results) === JSON.stringify(output) ? table : undefined;
}

/**
 * Generates transactions that read stale snapshots of a table. A snapshot is up to two transactions old. All values are
 * unique.
 */
const transactions = (writes: readonly string[], initial?: Table) =>
  fc
    .array(
      fc.record({
        steps: fc.array(
          fc.tuple(fc.constantFrom('rp', 'rp', 'r', ...writes), fc.constantFrom('a', 'b', 'c'), fc.nat(2)),
          {
            minLength: 1,
            maxLength: 3,
          },
        ),
        behind: fc.nat(2),
      }),
      { minLength: 2, maxLength: 5 },
    )
    .map((drawn): DrawnOperation[] => {
      const tables = [initial ?? {}];
      let value = 10;
      const all = drawn.map(({ steps, behind }) => {
        const input = steps.map(([f, row, n]): RowStep => {
          if (f === 'rp') return [f, n === 2 ? true : ['mod', 2, n], null];
          if (f === 'r') return [f, row, null];
          return f === 'delete' ? [f, row] : [f as 'w', row, (value += 4) + n];
        });
        const { results } = execute(tables.at(-1 - behind) ?? tables[0], input);
        tables.push(execute(tables.at(-1) as Table, input).table);
        return { f: 'txn', input, output: results };
      });
      return initial ? [{ f: 'init', input: initial, output: initial, outcome: 'ok' }, ...all] : all;
    });

test.each([
  { writes: ['insert', 'insert'], initial: undefined },
  { writes: ['insert', 'w', 'delete'], initial: undefined },
  { writes: ['insert', 'w', 'delete'], initial: { a: 1, b: 2 } },
])('agrees with brute force, with $writes on $initial', async ({ writes, initial }) => {
  const seen: string[] = [];
  await fc.assert(
    fc.property(historiesOf(transactions(writes, initial)), fc.boolean(), (history, isStrict) => {
      const level = isStrict ? 'strict serializable' : 'serializable';
      const { valid, anomalies, reason } = verdictOn(predicates({ level }), history);
      if (reason?.startsWith('no successful transaction read')) return;
      seen.push(anomalies[0]?.kind === 'phantom' ? 'phantom' : String(valid));
      const others = [...history].filter(({ f }) => f !== 'init');
      const isLegal = (some: readonly Operation[]): boolean =>
        hasLegalOrder(some, initial ?? {}, step, isStrict);
      if (valid === true) expect(isLegal(others)).toBe(true);
      if (valid === false) expect(prefixesOf(others).every(isLegal)).toBe(false);
    }),
    { numRuns: runs(500) },
  );
  onFixedSeed(() => {
    expect(seen).toEqual(expect.arrayContaining(['true', 'false', 'phantom']));
    expect(seen.filter((answer) => answer === 'unknown').length).toBeLessThan(seen.length / 20);
  });
});

const twoTables = fc.tuple(...[0, 1].map(() => historiesOf(transactions(['insert', 'w', 'delete']))));

function together(histories: readonly History[]): History {
  const events = histories.flatMap((history, key) =>
    eventsOf(history).map((event) => ({ ...event, key, index: undefined, process: 2 * event.process + key })),
  );
  return tabulate(events).history;
}

test('the verdict on several tables does not need the other levels of each', async () => {
  await fc.assert(
    fc.property(twoTables.map(together), fc.constantFrom(...LEVELS), (history, level) => {
      const [first, whole] = [true, false].map((defers) => verdictOn(predicates({ level }), history, defers));
      expect([first.valid, first.anomalies]).toEqual([whole.valid, whole.anomalies]);
      if (first.valid === true && !first.isMapDeferred) expect(first).toEqual(whole);
    }),
    { numRuns: runs(60) },
  );
});

test('several tables with updates and deletes agree with brute force on each', async () => {
  await fc.assert(
    fc.property(twoTables, (histories) => {
      const { valid } = verdictOn(predicates(), together(histories));
      const isLegal = (some: Iterable<Operation>): boolean => hasLegalOrder(some, {}, step, false);
      const judged = valid === false ? histories.flatMap(prefixesOf) : histories;
      expect([judged.every(isLegal), 'unknown']).toContain(valid);
    }),
    { numRuns: runs(60) },
  );
});

test('a result with other steps than the call makes the verdict unknown', () => {
  const history = historyFromPicture('A |─ txn [["w","a",1]] → [["w","a",{}]] ─|');
  expect(verdictOn(predicates(), history).reason).toContain('operation 0 cannot be interpreted');
});

test('write skew by inserts is allowed by repeatable read and snapshot isolation, but not by serializable', () => {
  const history = historyFromPicture(`
    A |─ txn [["rp",true,null],["insert","a",1]] → [["rp",true,{}],["insert","a",1]] ─|
    B |─ txn [["rp",true,null],["insert","b",2]] → [["rp",true,{}],["insert","b",2]] ─|`);
  const { anomalies, levels } = verdictOn(predicates(), history) as TransactionVerdict;
  expect(anomalies).toMatchObject([{ kind: 'phantom', operations: [0, 1] }]);
  expect(levels).toMatchObject({ serializable: 'refuted', 'snapshot isolation': 'proven' });
  for (const level of ['repeatable read', 'snapshot isolation', 'read committed'] as const)
    expect(verdictOn(predicates({ level }), history)).toMatchObject({ valid: true, anomalies: [] });
});

test('a row that appears between two selects is allowed by repeatable read, but not by snapshot isolation', () => {
  const history = historyFromPicture(`
    A |─ txn [["rp",true,null],["rp",true,null]] → [["rp",true,{}],["rp",true,{"b":2}]] ─|
    B |─ txn [["insert","b",2]] → [["insert","b",2]] ─|`);
  expect(verdictOn(predicates({ level: 'repeatable read' }), history).valid).toBe(true);
  const { anomalies } = verdictOn(predicates({ level: 'snapshot isolation' }), history);
  expect(anomalies[0]?.kind).toBe('phantom');
});

/**
 * Builds a history in which the given transactions run one after another. A transaction that contains `fails` is
 * recorded as failed.
 */
function inTurn(...all: readonly (readonly (RowStep | 'fails')[])[]): History {
  const events = all.flatMap((marked, process) => {
    const steps = marked.filter((each) => each !== 'fails');
    const input = steps.map((each) => (each[0] === 'r' || each[0] === 'rp' ? each.with(2, null) : each));
    const type = marked.includes('fails') ? 'fail' : 'ok';
    return [
      { process, f: 'txn', time: 2 * process, type: 'invoke', value: input },
      { process, f: 'txn', time: 2 * process + 1, type, value: steps },
    ];
  });
  return tabulate(events).history;
}

const evenRows = (found: Table): RowStep => ['rp', ['mod', 2, 0], found];
const INSERT: RowStep = ['insert', 'a', 2];
const [FOUND, NOT_FOUND]: RowStep[] = [
  ['r', 'a', 2],
  ['r', 'a', null],
];

test.for([
  ['misses its own insert', 'internal', inTurn([INSERT, evenRows({})])],
  ['misses its own update', 'internal', inTurn([['insert', 'a', 1]], [['w', 'a', 2], evenRows({})])],
  ['misses a row that it has read', 'missing row', inTurn([INSERT], [FOUND, evenRows({})])],
  ['loses a row between two selects', 'missing row', inTurn([INSERT], [evenRows({ a: 2 }), evenRows({})])],
  [
    'misses a row that is deleted only later',
    'missing row',
    inTurn([INSERT], [FOUND, evenRows({})], [['delete', 'a']]),
  ],
  [
    'selects a deleted row before and after it has missed it',
    'missing row',
    inTurn([INSERT], [['delete', 'a']], [evenRows({ a: 2 }), NOT_FOUND, evenRows({ a: 2 })]),
  ],
] as const)('a transaction that %s violates every level', ([, kind, history]) => {
  for (const level of LEVELS)
    expect(verdictOn(predicates({ level }), history).anomalies, level).toMatchObject([{ kind }]);
});

test('a row of init must be found at every level, unless a transaction may have deleted it', () => {
  const valid = (deleter: string) => {
    const history = historyFromPicture(`
      A |─ init {"a":1,"b":2} ─| |─ txn [["delete","a"]] → [["delete","a"]] ─${deleter}
      B                                                                         |─ txn [["rp",true,null]] → [["rp",true,{"b":2}]] ─|`);
    return verdictOn(predicates({ level: 'read committed' }), history).valid;
  };
  expect([valid('|'), valid('✗')]).toEqual([true, false]);
});

test('repeatable read forbids that a row is deleted between two selects', () => {
  const history = inTurn([INSERT], [['delete', 'a']], [evenRows({ a: 2 }), evenRows({})]);
  expect(verdictOn(predicates({ level: 'repeatable read' }), history).anomalies).toMatchObject([
    { kind: 'missing row' },
  ]);
  const weaker = verdictOn(predicates({ level: 'read committed' }), history) as TransactionVerdict;
  expect([weaker.valid, weaker.levels['repeatable read']]).toEqual([true, 'unknown']);
});

test('read atomic forbids that a select returns one of the two inserts of a transaction', () => {
  const history = inTurn([INSERT, ['insert', 'b', 4]], [evenRows({ a: 2 })]);
  expect(verdictOn(predicates({ level: 'read atomic' }), history).valid).toBe(false);
  expect(verdictOn(predicates({ level: 'read committed' }), history).valid).toBe(true);
});

test('a select cannot see an insert or a delete that began after it had ended', () => {
  for (const level of LEVELS)
    expect(verdictOn(predicates({ level }), inTurn([evenRows({ a: 2 })], [INSERT])).valid, level).toBe(false);
  const history = inTurn([INSERT, ['insert', 'b', 4]], [evenRows({ b: 4 })], [['delete', 'a']]);
  expect(verdictOn(predicates(), history).valid).toBe(false);
});

test('read committed lets a row come and go during a transaction, as on a replica that catches up', () => {
  const reader = [NOT_FOUND, evenRows({ a: 2 }), FOUND, evenRows({}), NOT_FOUND];
  const history = inTurn([INSERT], [['delete', 'a']], reader);
  expect(verdictOn(predicates({ level: 'read committed' }), history).valid).toBe(true);
});

test('only read uncommitted lets a delete that is rolled back hide a row', () => {
  const history = inTurn([INSERT], [['delete', 'a'], 'fails'], [FOUND, evenRows({}), FOUND]);
  const verdict = verdictOn(predicates({ level: 'read uncommitted' }), history) as TransactionVerdict;
  expect([verdict.valid, verdict.levels['read committed']]).toEqual([true, 'unknown']);
  expect(verdictOn(predicates({ level: 'read committed' }), history).valid).toBe(false);
});

test('a store in which each step sees the latest commits, or those of a replica, causes no false positive at read committed', async () => {
  const lags = fc.iterator(fc.nat(3), { minLength: Infinity });
  await fc.assert(
    fc.property(transactions(['insert', 'w', 'delete']), lags, (drawn, lag) => {
      const tables: Table[] = [{}];
      const all = drawn.map(({ input }) => {
        const steps = input as RowStep[];
        // Only read-only transactions run on the lagging replica.
        const isReadOnly = steps.every(([f]) => f === 'r' || f === 'rp');
        let behind = isReadOnly ? tables.length - 1 : 0;
        const results = steps.map((_, i) => {
          behind = Math.min(behind, lag.next().value as number);
          return execute(tables.at(-1 - behind) as Table, steps).results[i];
        });
        tables.push(execute(tables.at(-1) as Table, steps).table);
        return results;
      });
      expect(verdictOn(predicates({ level: 'read committed' }), inTurn(...all)).anomalies).toEqual([]);
    }),
    { numRuns: runs(300) },
  );
});

test('reads histories in the notation of Elle', () => {
  const { history } = readHistory(`
    {:process 0 :type :invoke :f :init :value {:x 1}}
    {:process 0 :type :ok :f :init :value {:x 1}}
    {:process 1 :type :invoke :f :txn :value [[:rp :true nil] [:insert :y 2]]}
    {:process 2 :type :invoke :f :txn :value [[:rp [:= 2] nil] [:delete :x]]}
    {:process 1 :type :ok :f :txn :value [[:rp :true {:x 1}] [:insert :y 2]]}
    {:process 2 :type :ok :f :txn :value [[:rp [:= 2] {}] [:delete :x]]}`);
  expect(suggestChecker(history)).toBe('predicates');
  expect(verdictOn(predicates(), history).anomalies[0]?.kind).toBe('phantom');
});

test('a step of another form makes the verdict unknown', () => {
  const history = historyFromPicture('A |─ txn [["rp",["<",3],null]] → [["rp",["<",3],{}]] ─|');
  expect(verdictOn(predicates(), history).reason).toContain('operation 0 cannot be interpreted');
});
