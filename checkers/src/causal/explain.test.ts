import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { check } from '../check.ts';
import type { Anomaly } from '../checker.ts';
import { runs } from '../linearizable/testing/reference-comparison.ts';
import { checkSessions, GUARANTEES, sessions } from '../sessions/sessions.ts';
import { historyFromPicture } from '../testing/history-from-picture.ts';
import { fractions, fromSimulation, type SimulatedTransaction } from '../testing/transaction-history.ts';
import { causal, checkCausal } from './causal.ts';
import { causalByForce } from './testing/brute-force.ts';

/** Generates a history in which a read usually returns the latest write to its key, but sometimes any other write. */
function drawn(seed: number, steps: number): SimulatedTransaction[] {
  const random = fractions(seed);
  const below = (limit: number): number => Math.floor(random() * limit);
  const written: number[][] = [[], [], [], []];
  return Array.from({ length: 24 }, (_, t): SimulatedTransaction => {
    const first = below(written.length);
    const ops = Array.from({ length: 1 + below(steps) }, (__, s): SimulatedTransaction['ops'][number] => {
      const key = (first + s) % written.length;
      const values = written[key];
      if (random() < 0.5) return ['w', key, values[values.push(10 * t + s + 1) - 1]];
      return ['r', key, values[random() < 0.7 ? values.length - 1 : below(values.length + 1)] ?? null];
    });
    return { p: below(4), t: 'ok', i: 2 * t, e: 2 * t + 1, ops };
  });
}

/**
 * Returns the transactions with the given `ids`. A read is dropped if its value was written by a transaction outside
 * this selection.
 */
function partOf(rows: readonly SimulatedTransaction[], ids: readonly number[]): SimulatedTransaction[] {
  const kept = rows.filter((_, id) => ids.includes(id));
  const values = new Set(
    kept.flatMap(({ ops }) => ops.flatMap(([f, , value]) => (f === 'w' ? [value] : []))),
  );
  return kept.map((row, t) => ({
    ...row,
    i: 2 * t,
    e: 2 * t + 1,
    ops: row.ops.filter(([, , value]) => value === null || values.has(value)),
  }));
}

const violations = fc
  .tuple(fc.nat(), fc.integer({ min: 1, max: 2 }), fc.constantFrom('CC', 'CCv', 'CM' as const))
  .map(([seed, steps, level]) => {
    const rows = drawn(seed, steps);
    return { rows, level, anomaly: checkCausal(fromSimulation(rows), { level }).anomalies[0] };
  })
  .filter(({ anomaly }) => anomaly !== undefined);

test('the operations of a chain violate the model, and each of them is needed for that', async () => {
  await fc.assert(
    fc.property(violations, ({ rows, level, anomaly: { operations } }) => {
      fc.pre(operations.length <= 7);
      const holds = (ids: readonly number[]): boolean =>
        causalByForce(fromSimulation(partOf(rows, ids)))[level];
      expect(holds(operations)).toBe(false);
      for (const id of operations) expect(holds(operations.filter((other) => other !== id))).toBe(true);
    }),
    { numRuns: runs(100) },
  );
});

test('so is each operation that shows the violation of a session guarantee or of PRAM', async () => {
  const ofGuarantees = fc
    .tuple(fc.nat(), fc.constantFrom(...GUARANTEES))
    .map(([seed, guarantee]) => {
      const rows = drawn(seed, 1);
      const judge = (part: readonly SimulatedTransaction[]) =>
        checkSessions(fromSimulation(part), { guarantees: [guarantee] });
      return { rows, judge, anomaly: judge(rows).anomalies[0] };
    })
    .filter(({ anomaly }) => anomaly !== undefined);
  await fc.assert(
    fc.property(ofGuarantees, ({ rows, judge, anomaly: { operations, chain } }) => {
      expect(chain).toHaveLength(operations.length);
      expect(judge(partOf(rows, operations)).valid).toBe(false);
      for (const id of operations)
        expect(
          judge(
            partOf(
              rows,
              operations.filter((other) => other !== id),
            ),
          ).valid,
        ).not.toBe(false);
    }),
    { numRuns: runs(100) },
  );
});

test('each step of a chain says what its operation did, and refers to the right steps', async () => {
  await fc.assert(
    fc.property(violations, ({ rows, anomaly: { operations, chain = [], explanation, kind } }) => {
      expect(chain.map(({ operation }) => operation)).toEqual(operations);
      expect([kind, explanation, ...chain.map(({ text }) => text)].join(' ')).not.toMatch(
        /\bT\d|CC|CM|Cyclic|undefined|steps? 0|continued/,
      );
      const idOf = (step: string): number => operations[Number(step) - 1];
      for (const { operation, text, readFrom, missed } of chain) {
        const { p, ops } = rows[operation];
        expect(text).toMatch(new RegExp(`^(Then s|S)ession ${p} `));
        for (const [, value, key] of text.matchAll(/wrote (\d+) to key (\d)/g))
          expect(ops).toContainEqual(['w', Number(key), Number(value)]);
        const reads = [...text.matchAll(/read (\d+) from key (\d) \(written in step (\d+)\)/g)];
        for (const [, value, key, step] of reads) {
          expect(ops).toContainEqual(['r', Number(key), Number(value)]);
          expect(rows[idOf(step)].ops).toContainEqual(['w', Number(key), Number(value)]);
        }
        expect(new Set(readFrom)).toEqual(new Set(reads.map((read) => idOf(read[3]))));
        const known = [...text.matchAll(/already knew about step (\d+)/g)].map(([, step]) => idOf(step));
        expect(new Set(missed)).toEqual(new Set(known));
      }
    }),
    { numRuns: runs(100) },
  );
});

async function anomalyOf(picture: string): Promise<Anomaly> {
  return (await check(historyFromPicture(picture), causal())).anomalies[0];
}

test('a chain leaves out what its sessions did in between', async () => {
  const { chain = [], summary } = await anomalyOf(`
    A |─ x: write 1 ─| |─ z: read → ∅ ─| |─ z: write 3 ─| |─ y: write 2 ─|
    B                                                                      |─ y: read → 2 ─| |─ y: read → 2 ─| |─ x: read → ∅ ─|`);
  expect(summary).toBe(
    'Session 1 found nothing in x, although it had already read 2 from y, which session 0 wrote after writing 1 to x.',
  );
  expect(chain.map(({ text }) => text)).toEqual([
    'Session 0 wrote 1 to x.',
    'Then session 0 wrote 2 to y.',
    'Session 1 read 2 from y (written in step 2).',
    'Then session 1 found nothing in x. But it already knew about step 1 through steps 2 and 3.',
  ]);
});

test('a chain shows how a session depends on the older write that it went back to', async () => {
  const history = historyFromPicture(`
    A |─ x: write 1 ─| |─ x: write 2 ─|
    B                  |─ x: read → 1 ─| |─ y: write 3 ─|
    C                                                     |─ y: read → 3 ─| |─ x: read → 2 ─| |─ x: read → 1 ─|`);
  const { anomalies } = await check(history, sessions({ guarantees: ['writes follow reads'] }));
  const [{ chain = [], operations }] = anomalies;
  expect(chain.map(({ operation }) => operation)).toEqual(operations);
  expect(chain[6].text).toContain('This step depends on step 1 through steps 3 to 5.');
});

test('a write of nothing is called a delete', async () => {
  const { chain = [], summary } = await anomalyOf('A |─ x: write 1 ─| |─ x: write ∅ ─| |─ x: read → 1 ─|');
  expect(summary).toBe('Session 0 read the older value 1 from x, although it had deleted x.');
  expect(chain[1].text).toBe('Then session 0 deleted x.');
});

test('a write without a response is described as such', async () => {
  const { chain = [] } = await anomalyOf(`
    A |─ x: write 1 ─?
    B                  |─ x: read → 1 ─| |─ x: read → ∅ ─|`);
  expect(chain[0].text).toBe('Session 0 wrote 1 to x. It got no response, but the write took effect.');
});

test.each([
  [
    'A |─ x: append 1 ─| |─ x: append 2 ─|\nB                                     |─ x: read → [2] ─|',
    'Session 1 found no 1 in x, although it also found 2 in x, which session 0 appended after appending 1 to x.',
  ],
  [
    'A |─ x: write 1 ─| |─ x: write 2 ─| |─ x: cas [2,3] → false ─|',
    'Session 0 had its compare-and-set from 2 rejected, as if x held 1, although it had written 2 to x.',
  ],
  [
    'A |─ x: append 1 ─| |─ x: append 2 ─| |─ x: read → [2,1] ─|',
    'Session 0 found 1 after 2 in x, although 2 was appended after 1.',
  ],
  [
    'A |─ x: write 1 ─| |─ x: read → ∅ ─| |─ x: read → 1 ─|\nB |─ x: write ∅ ─|',
    'A deleted value came back: session 0 found nothing in x when it had written 1 to x, and then read 1 from x.',
  ],
  ['A |─ x: read → 7 ─|', 'Session 0 (operation 0) read 7 from x, which no operation wrote.'],
])(
  'lists, rejected updates and unwritten values each have their own wording: %s',
  async (picture, sentence) => {
    const { summary, explanation } = await anomalyOf(picture);
    expect(summary ?? explanation).toBe(sentence);
  },
);
