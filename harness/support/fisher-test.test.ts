import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { chanceOfExcess } from './fisher-test.ts';

const ones = (bits: number): number => bits.toString(2).replaceAll('0', '').length;
const share = fc.nat(6).chain((calls) => fc.record({ calls: fc.constant(calls), failures: fc.nat(calls) }));

test('the chance is the share of all ways to spread the failures in which the sample has at least as many', async () => {
  await fc.assert(
    fc.property(share, share, (sample, control) => {
      const ways = Array.from({ length: 2 ** (sample.calls + control.calls) }, (_, bits) => bits).filter(
        (bits) => ones(bits) === sample.failures + control.failures,
      );
      const excessive = ways.filter((bits) => ones(bits >> control.calls) >= sample.failures);
      expect(chanceOfExcess(sample, control)).toBeCloseTo(excessive.length / ways.length, 10);
    }),
  );
});

test('a sample may have millions of calls', () => {
  expect(chanceOfExcess({ calls: 4e6, failures: 2e6 }, { calls: 20, failures: 0 })).toBeCloseTo(0.5 ** 20, 9);
});
