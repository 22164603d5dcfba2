import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Verdict } from '../../checker.ts';
import { growingHistory } from '../../testing/growing-history.ts';
import type { Operations } from '../../history.ts';
import type { KnownModel } from '../../model.ts';
import { appendList, kv } from '../models/index.ts';
import { linearizable } from '../linearizable.ts';
import {
  compareWithReference,
  histories,
  onFixedSeed,
  runs,
  unlimited,
  type OperationChoices,
} from '../testing/reference-comparison.ts';
import { verify } from '../verify/verify.ts';
import { Budget } from '../../tools/budget.ts';
import { linearize } from '../reference.ts';
import { isLinearization } from '../witness.ts';
import { judgeGrowing, judgePrefixes } from './judge-growing.ts';

// The two models have different operation types. The casts let the tests treat both alike.
const texts = kv as unknown as KnownModel<Operations, unknown>;
const lists = appendList as unknown as KnownModel<Operations, unknown>;

/**
 * Yields all sequences of up to `length` distinct strings from `parts`, so that wrong results closely resemble correct
 * ones.
 */
function* sequencesOf(parts: readonly string[], length: number): Generator<string[]> {
  yield [];
  if (length === 0) return;
  for (const part of parts)
    for (const rest of sequencesOf(
      parts.filter((other) => other !== part),
      length - 1,
    ))
      yield [part, ...rest];
}

const letters = ['a', 'b', 'c', 'd', 'e', 'f'];
const sequences = [...sequencesOf(letters, 4)];

test.each([
  [
    'a text',
    texts,
    [
      { f: 'append', inputs: letters, once: true, answers: [undefined] },
      { f: 'put', inputs: letters, once: true, answers: [undefined] },
      { f: 'get', inputs: [undefined], answers: sequences.map((parts) => parts.join('')) },
    ],
  ],
  [
    'a list',
    lists,
    [
      { f: 'append', inputs: letters, once: true, answers: [undefined] },
      { f: 'read', inputs: [undefined], answers: sequences },
    ],
  ],
] as const)(
  'the checker agrees with brute force on %s to which nothing is appended twice',
  async (_, model, choices) => {
    const found = { true: 0, false: 0, inapplicable: 0 };
    for (const correctShare of [0.7, 0.97])
      await fc.assert(
        fc.property(
          histories(model, choices as readonly OperationChoices[], {
            operations: 6,
            clients: 4,
            correctShare,
          }),
          (history) => {
            compareWithReference(history, model);
            found[String(judgeGrowing(history, model.growth!, new Budget(unlimited())).valid) as 'true']++;
          },
        ),
        { numRuns: runs(2500) },
      );
    onFixedSeed(() => {
      expect(Math.min(found.true, found.false)).toBeGreaterThan(runs(300));
      expect(found.inapplicable).toBeLessThan(model === lists ? 1 : runs(2500));
    });
  },
);

test.each([
  [
    'a text',
    texts,
    [
      { f: 'append', inputs: ['a', 'b', 'a', 'c', 'b'], answers: [undefined] },
      { f: 'put', inputs: ['b', 'd', 'd'], answers: [undefined] },
      {
        f: 'get',
        inputs: [undefined],
        answers: [...sequencesOf(['a', 'b', 'c', 'd', 'a'], 3)].map((parts) => parts.join('')),
      },
    ],
  ],
  [
    'a list',
    lists,
    [
      { f: 'append', inputs: ['a', 'b', 'a', 'c'], answers: [undefined] },
      { f: 'read', inputs: [undefined], answers: [...sequencesOf(['a', 'b', 'c', 'a'], 3)] },
    ],
  ],
] as const)('the checker agrees with brute force on %s with repeated parts', async (_, model, choices) => {
  const found = { true: 0, false: 0, inapplicable: 0 };
  for (const correctShare of [0.7, 0.97])
    await fc.assert(
      fc.property(
        histories(model, choices as readonly OperationChoices[], { operations: 7, clients: 4, correctShare }),
        (history) => {
          compareWithReference(history, model);
          found[String(judgeGrowing(history, model.growth!, new Budget(unlimited())).valid) as 'true']++;
        },
      ),
      { numRuns: runs(2500) },
    );
  onFixedSeed(() => {
    expect(Math.min(found.true, found.false)).toBeGreaterThan(runs(300));
  });
});

/** These inputs are prefixes and suffixes of one another, so the same string can be built in several ways. */
const ambiguous: OperationChoices[] = [
  { f: 'append', inputs: ['a', 'ab', 'b', 'a', '', 'aa'], answers: [undefined] },
  { f: 'put', inputs: ['', 'ab', 'a'], answers: [undefined] },
  {
    f: 'get',
    inputs: [undefined],
    answers: ['', 'a', 'ab', 'b', 'aa', 'aba', 'aab', 'abab', 'aaa', 'abb', 'aaab'],
  },
];

test.each([
  ['texts that can be split in several ways', texts, ambiguous],
  [
    'lists with often repeated elements',
    lists,
    [
      { f: 'append', inputs: ['a', 'a', 'b'], answers: [undefined] },
      { f: 'read', inputs: [undefined], answers: [...sequencesOf(['a', 'b', 'a', 'b', 'a'], 4)] },
    ],
  ],
] as const)('the prefix search agrees with brute force on %s', async (_, model, choices) => {
  const found = { true: 0, false: 0 };
  for (const correctShare of [0.7, 0.97])
    await fc.assert(
      fc.property(
        histories(model, choices as readonly OperationChoices[], { operations: 7, clients: 5, correctShare }),
        (history) => {
          const order = linearize(model, [...history]);
          const judged = judgePrefixes(history, model.growth!, new Budget(unlimited()));
          expect(judged.valid).toBe(order !== false);
          if (judged.valid === true) expect(isLinearization(judged.order(), history, model)).toBe(true);
          found[String(judged.valid) as 'true']++;
          compareWithReference(history, model);
        },
      ),
      { numRuns: runs(2500) },
    );
  onFixedSeed(() => {
    expect(Math.min(found.true, found.false)).toBeGreaterThan(runs(300));
  });
});

test('texts of 50 clients are decided if parts are prefixes of each other, such as 1 and 11', async () => {
  await fc.assert(
    fc.property(fc.nat(), fc.constantFrom(0, 0.05), (seed, crashed) => {
      const load = { operations: 600, clients: 50, puts: 0.05, seed, crashed, write: String };
      const history = growingHistory(load);
      const verdict = linearizable(kv).check(history, unlimited()) as Verdict;
      expect(verdict.valid).toBe(true);
      expect(verify(verdict, history, kv)).toBeUndefined();
      const stale = growingHistory({ ...load, stale: 1 });
      const late = linearizable(kv, { explained: 0 }).check(stale, unlimited()) as Verdict;
      // The stale read may be legal after all, because a string such as `15` can also result from appends of `1` and
      // `5` with unknown outcomes. In that case, the verdict must include a legal order as proof.
      if (crashed === 0 || late.valid !== true) expect(late.valid).toBe(false);
      else expect(verify(late, stale, kv)).toBeUndefined();
    }),
    { numRuns: runs(10), examples: [[62, 0.05]] },
  );
});

const loads = fc.record({
  seed: fc.nat(),
  operations: fc.integer({ min: 1, max: 400 }),
  clients: fc.integer({ min: 1, max: 50 }),
  crashed: fc.constantFrom(0, 0.05, 0.2),
  puts: fc.constantFrom(0, 0.05, 0.3),
});

test('histories of a correct text store are valid without a search, with a correct proof', async () => {
  await fc.assert(
    fc.property(loads, (load) => {
      const history = growingHistory(load);
      const verdict = linearizable(kv).check(history, unlimited()) as Verdict;
      expect(verdict).toMatchObject({ valid: true, facts: { explored: 0 } });
      expect(verify(verdict, history, kv)).toBeUndefined();
    }),
    { numRuns: runs(150) },
  );
});

test('a stale get among 50 clients is detected and shown by few operations', async () => {
  await fc.assert(
    fc.property(fc.nat(), (seed) => {
      const history = growingHistory({ operations: 1500, clients: 50, puts: 0.05, seed, stale: 1 });
      const verdict = linearizable(kv).check(history, unlimited()) as Verdict;
      expect(verdict.valid).toBe(false);
      const [anomaly] = verdict.anomalies;
      expect(anomaly?.operations.length).toBeLessThan(100);
      // We verify only small counterexamples, because brute force may have to try too many orders for larger ones.
      if ((anomaly?.operations.length ?? 0) < 10) expect(verify(verdict, history, kv)).toBeUndefined();
    }),
    { numRuns: runs(15) },
  );
});
