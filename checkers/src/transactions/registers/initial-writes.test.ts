import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { checkCausal } from '../../causal/causal.ts';
import { INFO, OK } from '../../history/outcome-codes.ts';
import { onFixedSeed, runs } from '../../linearizable/testing/reference-comparison.ts';
import { checkSequential } from '../../sequential/sequential.ts';
import { checkSessions } from '../../sessions/sessions.ts';
import { TransactionsBuilder } from '../builder.ts';
import type { Transactions } from '../columns.ts';
import { asRegisters } from './initial-writes.ts';
import { checkRwRegister } from './rw-register.ts';
import { serializableByForce, snapshotIsolatedByForce } from '../testing/brute-force.ts';

const context = { deadline: Infinity, now: () => 0, memoryBytes: 1e9 };

type Step = readonly ['r' | 'w', key: string, value: number | null];

interface Row {
  readonly process: number;
  readonly isKnown: boolean;
  readonly steps: readonly Step[];
}

/** Generates transactions that often write the initial value back to a register. All other values are unique. */
function histories(stepsMax: number): fc.Arbitrary<Transactions> {
  const step = fc.tuple(
    fc.constantFrom('r' as const, 'w' as const, 'w' as const),
    fc.constantFrom('x', 'x', 'y'),
    fc.constantFrom(null, null, 1, 2),
  );
  const row = fc.record({
    process: fc.nat(2),
    isKnown: fc.constantFrom(true, true, true, false),
    steps: fc.array(step, { minLength: 1, maxLength: stepsMax }),
    length: fc.nat(3),
  });
  return fc.array(row, { minLength: 2, maxLength: 5 }).map((rows) => {
    const builder = new TransactionsBuilder();
    const written = new Set<string>();
    const lastReturn = new Map<number, number>();
    for (const [id, { process, isKnown, steps, length }] of rows.entries()) {
      const call = Math.max(id * 4, (lastReturn.get(process) ?? -1) + 1);
      const returned = call + 1 + length * 4;
      lastReturn.set(process, returned);
      builder.begin(id, process, isKnown ? OK : INFO, call, isKnown ? returned : undefined);
      for (const [f, key, value] of steps as Row['steps'])
        if (f === 'r') {
          if (isKnown) builder.read(key, value);
          else builder.unread(key);
        } else {
          const isNew = value === null || !written.has(`${key}${value}`);
          written.add(`${key}${value}`);
          builder.write(key, isNew ? value : 100 + written.size + id);
          written.add(`${key}${100 + written.size + id}`);
        }
    }
    return builder.finish();
  });
}

test('isolation levels with registers that hold their initial value again', async () => {
  let decided = 0;
  let all = 0;
  await fc.assert(
    fc.property(histories(2), (txns) => {
      const registers = asRegisters(txns);
      const expected = {
        serializable: serializableByForce(registers, 'nothing'),
        'strong session serializable': serializableByForce(registers, 'sessions'),
        'strict serializable': serializableByForce(registers, 'real time'),
        'snapshot isolation': snapshotIsolatedByForce(registers, 'nothing'),
      } as const;
      for (const [level, isValid] of Object.entries(expected)) {
        const verdict = checkRwRegister(txns, { level: level as keyof typeof expected }, context);
        all++;
        if (verdict.valid !== 'unknown') decided++;
        expect([level, verdict.valid]).toBeOneOf([
          [level, isValid],
          [level, 'unknown'],
        ]);
        for (const [other, isOther] of Object.entries(expected))
          expect([other, verdict.levels[other as keyof typeof expected]]).toBeOneOf([
            [other, isOther ? 'proven' : 'refuted'],
            [other, 'unknown'],
          ]);
      }
    }),
    { numRuns: runs(400) },
  );
  onFixedSeed(() => {
    expect(decided / all).toBeGreaterThan(0.5);
  });
});

test('a register may hold lists, and a list that was never written is a violation', () => {
  const verdicts = (written: readonly unknown[], read: readonly unknown[]): unknown[] => {
    const builder = new TransactionsBuilder();
    builder.begin(0, 0, OK, 0, 1);
    builder.write('x', written);
    builder.begin(1, 0, OK, 2, 3);
    builder.list('x', read);
    const txns = builder.finish();
    return [
      checkRwRegister(txns, {}, context),
      checkCausal(txns, {}, context),
      checkSessions(txns, {}, context),
      checkSequential(txns, context),
    ].map(({ valid }) => valid);
  };
  for (const list of [[], [1], [1, [2]], [{ b: 1, a: 2 }]]) {
    expect(verdicts(list, structuredClone(list))).toEqual([true, true, true, true]);
    expect(verdicts(list, [9])).toEqual([false, false, false, false]);
  }
  expect(verdicts([{ b: 1, a: 2 }], [{ a: 2, b: 1 }])).toEqual([true, true, true, true]);
});
