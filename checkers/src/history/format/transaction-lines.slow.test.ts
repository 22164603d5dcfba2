import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { readHistory } from './read-history.ts';
import { unlimited } from '../../linearizable/testing/reference-comparison.ts';
import { checkSessions } from '../../sessions/sessions.ts';
import { simulatedTransactions } from '../../testing/transaction-history.ts';
import { checkListAppend } from '../../transactions/lists/list-append.ts';
import { transactionsIn } from '../../testing/transactions-in.ts';

test('positions may be nanoseconds since 1970, and their order is the same as that of small ones', async () => {
  const gaps = fc.array(fc.tuple(fc.nat(2), fc.integer({ min: 1, max: 3 })), { minLength: 1, maxLength: 8 });
  const starts = fc.constantFrom(0n, 2n ** 31n - 5n, 1_700_000_000_000_000_001n);
  await fc.assert(
    fc.property(gaps, starts, (rows, start) => {
      let now = 0;
      const lines = (from: bigint): string => {
        now = 0;
        return rows
          .map(([gap, length], p) => {
            now += gap;
            return `{"p":${p},"t":"ok","i":${from + BigInt(now)},"e":${from + BigInt(now + length)},"ops":[["a",1,${p}]]}\n`;
          })
          .join('');
      };
      const [small, large] = [0n, start].map((from) => transactionsIn(lines(from)));
      const precedes = (txns: typeof small): boolean[] =>
        rows.flatMap((_, a) => rows.map((__, b) => txns.return[a] < txns.call[b]));
      expect(precedes(large)).toEqual(precedes(small));
    }),
  );
});

test('a stale read is found by its nanoseconds', () => {
  const rows = (read: string): string =>
    [
      '{"p":0,"t":"ok","i":1700000000000000001,"e":1700000000000000011,"ops":[["a","x",1]]}',
      `{"p":1,"t":"ok","i":1700000000000000021,"e":1700000000000000031,"ops":[["r","x",${read}]]}`,
      '{"p":2,"t":"ok","i":1700000000000000941,"e":1700000000000000951,"ops":[["r","x",[1]]]}',
    ].join('\n');
  const level = 'strict serializable';
  expect(checkListAppend(transactionsIn(rows('[]')), { level }).valid).toBe(false);
  expect(checkListAppend(transactionsIn(rows('[1]')), { level }).valid).toBe(true);
});

test('operations may have such positions, too, and share them', () => {
  const row = (p: number, f: string, i: number, e: number, value: number): string =>
    `{"p":${p},"f":"${f}","k":"x","a":${f === 'w' ? value : null},"o":${value},"t":"ok","i":17000000000000000${i},"e":17000000000000000${e}}\n`;
  const isOrdered = (other: number): boolean => {
    const { history } = readHistory(row(0, 'w', 10, 20, 1) + row(other, 'r', 20, 30, 1));
    return history.return[0] < history.call[1];
  };
  expect(isOrdered(1)).toBe(false);
  expect(isOrdered(0)).toBe(true);
});

test('any order of the lines has the same verdict', async () => {
  await fc.assert(
    fc.property(fc.nat(1e6), fc.iterator(fc.nat(), { minLength: Infinity }), (seed, keys) => {
      const rows = simulatedTransactions({ kind: 'register', transactions: 14, clients: 3, seed, keys: 2 });
      const places = new Map(rows.map((row) => [row, keys.next().value as number]));
      const shuffled = rows.toSorted((a, b) => (places.get(a) as number) - (places.get(b) as number));
      const [expected, found] = [rows, shuffled].map((all) =>
        checkSessions(transactionsIn(all.map((row) => JSON.stringify(row)).join('\n')), {}, unlimited()),
      );
      expect(found?.valid).toBe(expected?.valid);
    }),
  );
});

test('transactions without times are concurrent, and remain in the order of their lines', () => {
  const { history } = readHistory('r(1,0,7,0)\nw(1,5,3,1)\nr(1,5,7,2)\n');
  expect([...history].map(({ process, output }) => [process, output])).toEqual([
    [7, [['r', 1, null]]],
    [3, [['w', 1, 5]]],
    [7, [['r', 1, 5]]],
  ]);
  expect(Math.max(...history.call)).toBeLessThan(Math.min(...history.return));
});

test('transactions of a session that touch or overlap remain in it, and are concurrent', () => {
  const row = (i: number, e: number): string => `{"p":4,"t":"ok","i":${i},"e":${e},"ops":[["w","x",${i}]]}\n`;
  const { history } = readHistory(row(0, 2) + row(2, 5) + row(4, 6));
  expect([...history.process]).toEqual([4, 4, 4]);
  expect([history.return[0] > history.call[1], history.return[1] > history.call[2]]).toEqual([true, true]);
});
