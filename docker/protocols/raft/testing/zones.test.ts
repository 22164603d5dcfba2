import { array, assert, constantFrom, nat, property, record } from 'fast-check';
import { expect, test } from 'vitest';
import { notLinearizable, type RegisterOperation } from './zones.ts';
import { onFixedSeed } from '../../../../checkers/src/linearizable/testing/reference-comparison.ts';

/** Decides linearizability by trying every order that respects real time. */
function bruteForce(remaining: readonly RegisterOperation[], value: number | null = null): boolean {
  if (remaining.every(({ returned }) => returned === Infinity)) return true;
  const firstReturn = Math.min(...remaining.map(({ returned }) => returned));
  return remaining.some((it) => {
    if (it.called > firstReturn || (it.f === 'read' && it.value !== value)) return false;
    return bruteForce(
      remaining.filter((other) => other !== it),
      it.value,
    );
  });
}

test('the zone algorithm and the exhaustive search agree', async () => {
  const randomOperations = array(
    record({
      f: constantFrom('read' as const, 'write' as const),
      readValue: nat(4),
      called: nat(20),
      durationMs: nat(12),
      completed: nat(5),
    }),
    { maxLength: 7 },
  );
  const verdicts = new Set<boolean>();
  await assert(
    property(randomOperations, (generated) => {
      const writes = generated.filter(({ f }) => f === 'write').length;
      let written = 0;
      // We make all times distinct, because the order of simultaneous events is undefined.
      const operations = generated.map(
        ({ f, readValue, called, durationMs, completed }, i): RegisterOperation => {
          const value = f === 'write' ? ++written : readValue % (writes + 1) || null;
          const returned =
            f === 'write' && completed === 0 ? Infinity : (called + durationMs) * 20 + 2 * i + 1;
          return { f, value, called: called * 20 + 2 * i, returned };
        },
      );
      const linearizable = notLinearizable(operations) === undefined;
      verdicts.add(linearizable);
      expect(linearizable).toBe(bruteForce(operations));
    }),
    { numRuns: 2_000 },
  );
  onFixedSeed(() => {
    expect(verdicts.size).toBe(2);
  });
});
