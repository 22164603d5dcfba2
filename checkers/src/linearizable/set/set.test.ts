import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Verdict } from '../../checker.ts';
import { setHistory } from '../../testing/set-history.ts';
import type { History } from '../../history.ts';
import { set, type SetOps } from '../models/index.ts';
import { FALSE, TRUE } from '../../history/values.ts';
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

const subsets = [[], [1], [2], [3], [1, 2], [2, 1], [1, 3], [2, 3], [3, 1, 2], [4, 1, 2, 3], [1, 1]];
const contains: OperationChoices = { f: 'contains', inputs: [1, 2, 3], answers: [true, false] };

test.each<readonly [string, readonly OperationChoices[]]>([
  [
    'with repeated adds and removes',
    [
      { f: 'add', inputs: [1, 2], answers: [undefined] },
      { f: 'remove', inputs: [1, 2], answers: [undefined] },
      contains,
    ],
  ],
  [
    'with repeated adds and removes of one element',
    [
      { f: 'add', inputs: [1], answers: [undefined] },
      { f: 'remove', inputs: [1], answers: [undefined] },
      { f: 'contains', inputs: [1], answers: [true, false] },
    ],
  ],
  [
    'that only grows and is read as a whole',
    [
      { f: 'add', inputs: [3, 1, 2, 4, 5, 6, 7, 8, 9], once: true, answers: [undefined] },
      contains,
      { f: 'read', inputs: [undefined], answers: subsets },
    ],
  ],
])('the checker agrees with brute force on a set %s', async (_, choices) => {
  const found = { true: 0, false: 0 };
  for (const correctShare of [0.75, 0.95])
    await fc.assert(
      fc.property(histories(set, choices, { operations: 9, clients: 5, correctShare }), (history) => {
        const { valid, facts } = compareWithReference(history, set);
        expect(facts['algorithm']).not.toContain('search over configurations');
        found[String(valid) as 'true']++;
      }),
      { numRuns: runs(2000) },
    );
  onFixedSeed(() => {
    expect(Math.min(found.true, found.false)).toBeGreaterThan(runs(100));
  });
});

const loads = fc.record({
  seed: fc.nat(),
  operations: fc.integer({ min: 1, max: 400 }),
  clients: fc.integer({ min: 1, max: 20 }),
  reads: fc.constantFrom(0, 0.1),
});

test('histories of a correct set are valid, with a correct proof', async () => {
  await fc.assert(
    fc.property(loads, fc.constantFrom(0, 0.05, 0.3), (load, crashed) => {
      const history: History<SetOps> = setHistory({ ...load, crashed });
      const verdict = judge(history);
      expect(verdict.valid).toBe(true);
      expect(verify(verdict, history)).toBeUndefined();
    }),
    { numRuns: runs(250) },
  );
});

test('a wrong result of contains is detected and is part of the counterexample', async () => {
  let changed = 0;
  await fc.assert(
    fc.property(loads, fc.nat(), (load, pick) => {
      const history: History<SetOps> = setHistory(load);
      const all = [...history];
      const answered = all.filter(({ f, outcome }) => f === 'contains' && outcome === 'ok');
      const find = (f: string, input: unknown) => all.find((op) => op.f === f && op.input === input);
      // Select the `contains` operations that have only one legal result. Either their element had not been added yet,
      // or it had been added and its removal had not begun.
      const certain = answered.filter((answer) => {
        const [added, removed] = [find('add', answer.input), find('remove', answer.input)];
        if (answer.output === false) return !added || added.call > answer.return;
        return (
          added !== undefined && added.return < answer.call && (!removed || removed.call > answer.return)
        );
      });
      const wrongAnswer = certain[pick % certain.length];
      fc.pre(wrongAnswer !== undefined);
      changed++;
      history.output[wrongAnswer.id] = wrongAnswer.output === true ? FALSE : TRUE;
      const verdict = judge(history);
      expect(verdict.valid).toBe(false);
      expect(verify(verdict, history)).toBeUndefined();
      expect(verdict.anomalies[0]?.operations).toContain(wrongAnswer.id);
    }),
    { numRuns: runs(100) },
  );
  onFixedSeed(() => {
    expect(changed).toBeGreaterThan(0);
  });
});

function judge(history: History<SetOps>): Verdict {
  return linearizable(set, { proof: true }).check(history, unlimited()) as Verdict;
}
