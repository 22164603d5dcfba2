import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { runs } from '../../linearizable/testing/reference-comparison.ts';
import { readHistory } from './read-history.ts';

const number = fc.constantFrom('0', '1', '2', '007', '999999999999999', '9007199254740993');
const steps = fc.array(fc.tuple(fc.constantFrom('r', 'w'), number, number, fc.nat(2), fc.nat(2)), {
  minLength: 1,
});

test('the steps of a Plume file are grouped into transactions, whether its lines are scanned or parsed', async () => {
  const exact = (digits: string): unknown => (Number.isSafeInteger(Number(digits)) ? Number(digits) : digits);
  await fc.assert(
    // A space at the end of a line sends it to the general parser.
    fc.property(steps, fc.constantFrom('\n', '\r\n', ' \n'), (all, end) => {
      const text = all.map(([f, ...numbers]) => `${f}(${numbers.join()})${end}`).join('');
      const expected = new Map<string, { process: number; output: unknown[] }>();
      for (const [f, key, value, process, name] of all) {
        const hasZero = all.some((step) => step[0] === 'w' && step[1] === key && step[2] === '0');
        const transaction = expected.get(`${process} ${name}`) ?? { process, output: [] };
        transaction.output.push([f, exact(key), value === '0' && !hasZero ? null : exact(value)]);
        expected.set(`${process} ${name}`, transaction);
      }
      const { history } = readHistory(text, { format: 'plume' });
      expect([...history].map(({ process, output }) => ({ process, output }))).toEqual([
        ...expected.values(),
      ]);
    }),
    { numRuns: runs(100) },
  );
});

test('a file with thousands of steps keeps all of them', () => {
  const numbers = Array.from({ length: 3000 }, (_, i) => i + 1);
  const { history } = readHistory(numbers.map((i) => `w(${i},${2 * i},0,${i})\n`).join(''), {
    format: 'plume',
  });
  expect([...history].map(({ output }) => output)).toEqual(numbers.map((i) => [['w', i, 2 * i]]));
});
