import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { recordedFaults } from '../record/recorded-faults.ts';
import { coverageOf, overlapping } from './coverage.ts';
import { historyOfSmallRun, several, type SmallOperation } from './testing/small-run.ts';

// We use whole seconds, so that intervals often touch each other.
const operation = fc.record({
  at: fc.nat(40),
  seconds: fc.nat(4),
  f: fc.constantFrom('read', 'write'),
  key: fc.constantFrom('x', 'y', 'z'),
  outcome: fc.constantFrom('ok', 'fail', 'info'),
});
const interval = fc.tuple(fc.nat(40), fc.nat(8)).map(([from, seconds]) => ({ from, to: from + seconds }));

test('the coverage is what a comparison of each operation with each fault gives', async () => {
  await fc.assert(
    fc.property(
      fc.array(operation, { maxLength: 12 }),
      fc.array(interval, { maxLength: 4 }),
      (drawn, faults) => {
        const operations = drawn.toSorted((a, b) => a.at - b.at);
        const { history, annotations } = historyOfSmallRun({ operations, faults });
        const during = (from: number, to: number) =>
          operations.filter(({ at, seconds }) => at <= to && from <= at + seconds);
        const coverage = coverageOf(history, recordedFaults(annotations));

        const overlapped = new Set(faults.flatMap(({ from, to }) => during(from, to)));
        expect([
          ...overlapping(
            history,
            faults.map(({ from, to }) => [from, to]),
          ),
        ]).toEqual(operations.map((one) => Number(overlapped.has(one))));

        const [least] = faults
          .map(({ from, to }) => [during(from, to).length, to - from] as const)
          .toSorted((a, b) => a[0] - b[0] || b[1] - a[1]);
        const found = coverage.leastTestedFault;
        expect(found && [found.operations, Number(found.fault.to) - found.fault.from]).toEqual(least);

        const successful = operations.filter(({ outcome }) => outcome === 'ok');
        const keysOf = (some: typeof operations): number => new Set(some.map(({ key }) => key)).size;
        expect(coverage.keys).toEqual({ invoked: keysOf(operations), ok: keysOf(successful) });

        const neverOk = ['read', 'write']
          .filter((name) => successful.every(({ f }) => f !== name))
          .map((name) => operations.filter(({ f }) => f === name).length);
        expect(coverage.neverOk?.calls ?? 0).toBe(Math.max(0, ...neverOk));
      },
    ),
  );
});

test('the commonest error is found among the operations in question, whatever numbers it contains', () => {
  const failing = (count: number, error: string, more: Partial<SmallOperation> = {}) =>
    several(count, { at: 1, outcome: 'fail', error, ...more });
  const { history } = historyOfSmallRun({
    operations: [
      { at: 0 },
      ...failing(3, 'no leader'),
      ...failing(2, 'behind by 7'),
      ...failing(2, 'behind by 12'),
      ...failing(1, 'reset', { outcome: 'info' }),
      ...failing(1, 'not found', { f: 'read' }),
    ],
  });
  expect(coverageOf(history, [])).toMatchObject({
    error: 'behind by 7',
    neverOk: { name: 'read', calls: 1, error: 'not found' },
  });
});
