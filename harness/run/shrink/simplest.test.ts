import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { FailureRate } from '../../record/plan.ts';
import { isReliable, simplestOf, withFewestForms, type Guess, type Trials } from './simplest.ts';

/** Returns trials in which the nth run of a test fails if `fails` says so, and which end after `budget` runs. */
function trialsOf(fails: (test: string, run: number) => boolean, budget = Infinity) {
  const rates = new Map<string, FailureRate>();
  const trials = {
    count: 0,
    rateOf: (name: string) => rates.get(name) ?? { runs: 0, failures: 0 },
    async run(names: readonly string[], isEnough: () => boolean) {
      for (const name of names) {
        if (isEnough() || trials.count >= budget) return;
        const { runs, failures } = trials.rateOf(name);
        rates.set(name, { runs: runs + 1, failures: failures + Number(fails(name, runs)) });
        trials.count++;
      }
    },
  } satisfies Trials<string> & { count: number };
  return trials;
}

const guessesOf = (length: number): Guess<string>[] =>
  Array.from({ length }, (_, i) => ({ test: `${i}`, smaller: [`${i} small`], stronger: [`${i} long`] }));

test('the first right guess is found, at the cost of one run for each wrong guess', async () => {
  await fc.assert(
    fc.property(fc.array(fc.boolean(), { maxLength: 10 }), async (areRight) => {
      const trials = trialsOf((name) => areRight[Number(name)] === true);
      const first = areRight.indexOf(true);
      expect(await simplestOf(guessesOf(areRight.length), trials)).toBe(first < 0 ? undefined : `${first}`);
      expect(trials.count).toBe(first < 0 ? areRight.length : first + 6);
    }),
  );
});

test('the result has really failed, and is reliable if any test has proved to be, whatever the budget', async () => {
  await fc.assert(
    fc.property(fc.func(fc.boolean()), fc.nat(60), async (fails, budget) => {
      const [guesses, trials] = [guessesOf(5), trialsOf(fails, budget)];
      const found = await simplestOf(guesses, trials);
      const rates = guesses.flatMap((one) => [one.test, ...one.smaller, ...one.stronger]).map(trials.rateOf);
      const rate = trials.rateOf(found ?? 'none');
      expect(rate.failures > 0).toBe(rates.some(({ failures }) => failures > 0));
      expect(isReliable(rate)).toBe(rates.some(isReliable));
    }),
  );
});

test('a smaller form is preferred if it is reliable, and a stronger form if the guess is not', async () => {
  const always = trialsOf(() => true);
  expect(await simplestOf(guessesOf(2), always)).toBe('0 small');
  const rarely = trialsOf((name, run) => name === '0 long' || run === 0);
  expect(await simplestOf(guessesOf(2), rarely)).toBe('0 long');
});

test('exactly the forms that a violation needs remain, whatever the report suspected', async () => {
  const all = Array.from('abcdefgh');
  await fc.assert(
    fc.property(fc.subarray(all), fc.subarray(all), async (needed, suspected) => {
      const trials = trialsOf((name) => needed.every((form) => name.includes(form)));
      expect(await withFewestForms(all, [suspected], (some) => some.join(''), trials)).toBe(needed.join(''));
    }),
  );
});
