import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { causal } from '../../causal/causal.ts';
import type { Checker, Verdict } from '../../checker.ts';
import { convergence } from '../../invariants/convergence/convergence.ts';
import { historyFromPicture } from '../../testing/history-from-picture.ts';
import { registerHistory } from '../../testing/register-history.ts';
import type { History } from '../../history.ts';
import { OK } from '../../history/outcome-codes.ts';
import { unlimited, runs } from '../../linearizable/testing/reference-comparison.ts';
import { checkers } from '../../named-checkers.ts';
import { GUARANTEES, sessions } from '../../sessions/sessions.ts';
import { checkReads } from '../regular/check-reads.ts';
import { staleness } from '../staleness/staleness.ts';
import { anyHistory } from '../../history/table.ts';
import { historyOf } from '../../history/tabulate.ts';
import { inferredMap } from './inferred.ts';
import { registerMap } from './register-map.ts';

const named = (name: string): Checker => checkers.get(name)?.() as Checker;
const check = (checker: Checker, history: History): Verdict => checker.check(history, unlimited()) as Verdict;

/** The standalone checker for each consistency model. */
const checkerByModel: Readonly<Record<string, Checker>> = {
  linearizable: named('cas-register'),
  'strongly regular': named('strongly-regular-register'),
  regular: named('regular-register'),
  safe: named('safe-register'),
  convergence: convergence({ withinMs: 1000 }),
  sequential: named('sequential'),
  causal: causal({ level: 'CCv' }),
  'causal memory': causal({ level: 'CM' }),
  'weak causal': causal({ level: 'CC' }),
  ...Object.fromEntries(GUARANTEES.map((guarantee) => [guarantee, sessions({ guarantees: [guarantee] })])),
};

/**
 * Returns the standalone checker for the consistency model with the given name. A name such as `3-atomic` includes the
 * staleness bound to check.
 */
function checkerOf(promise: string): Checker {
  const [, figure, ms] = /^(\d+)( ms)?-atomic$/.exec(promise) ?? [];
  if (figure === undefined) return checkerByModel[promise] ?? staleness();
  return staleness(ms === undefined ? { k: Number(figure) } : { deltaMs: Number(figure) });
}

/**
 * Generates histories of a mostly correct store. Values may repeat, clients may crash, and up to three reads return a
 * wrong value.
 */
const histories: fc.Arbitrary<History> = fc
  .record({
    seed: fc.nat(),
    operations: fc.integer({ min: 2, max: 14 }),
    clients: fc.integer({ min: 1, max: 4 }),
    keys: fc.integer({ min: 1, max: 2 }),
    crashed: fc.constantFrom(0, 0.15),
    cas: fc.boolean(),
    values: fc.constantFrom(undefined, 3),
    changes: fc.array(fc.record({ at: fc.nat(), value: fc.nat() }), { maxLength: 3 }),
  })
  .map(({ changes, values, ...options }) => {
    const { history } = registerHistory({ ...options, ...(values !== undefined && { values }) });
    const reads = Array.from(history.f.keys()).filter(
      (row) => history.names[history.f[row]] === 'read' && history.outcome[row] === OK,
    );
    for (const { at, value } of changes) {
      const row = reads[at % reads.length];
      if (row !== undefined) history.output[row] = 1 + (value % options.operations);
    }
    return anyHistory(history);
  });

test('no line contradicts the checker of its model, whichever verdicts were known before', async () => {
  await fc.assert(
    fc.property(histories, fc.subarray(Object.values(checkerByModel)), async (history, subset) => {
      const known = subset.map((checker) => check(checker, history));
      const map = (await registerMap(history, {}, known)) ?? [];
      const wrong = map.filter(({ promise, proof }) => {
        const { valid } = check(checkerOf(promise), history);
        // The consistency map, which checks all models at once, may leave a model undecided only if the standalone
        // checker does too. Staleness bounds such as `3-atomic` are exempt, because the map may only narrow them to a
        // range.
        if (proof === 'unknown') return valid !== 'unknown' && !promise.endsWith('-atomic');
        return valid === (proof === 'refuted');
      });
      expect(wrong).toEqual([]);
    }),
    { numRuns: runs(300) },
  );
});

test('the local models get the same results from the keys that are not linearizable as from all keys', async () => {
  const loads = fc.record({
    seed: fc.nat(),
    operations: fc.integer({ min: 20, max: 80 }),
    clients: fc.integer({ min: 2, max: 4 }),
    keys: fc.integer({ min: 4, max: 10 }),
    cas: fc.boolean(),
    behind: fc.integer({ min: 1, max: 2 }),
  });
  const local = ['strongly regular', 'regular', 'safe'].map((name) => checkerByModel[name]);
  await fc.assert(
    fc.property(loads, fc.boolean(), async (load, isKnown) => {
      const history = anyHistory(registerHistory(load).history);
      const verdict = check(checkerByModel['linearizable'], history);
      fc.pre(verdict.valid === false);
      const whole = inferredMap([
        verdict,
        ...[...local, staleness()].map((checker) => check(checker, history)),
      ]);
      const map = await registerMap(history, {}, isKnown ? [verdict] : []);
      const ofLocalModels = (lines: typeof whole = []): unknown =>
        lines
          .slice(1, 6)
          .map(({ promise, proof, reason }) => [promise, proof, proof === 'refuted' && reason]);
      expect(ofLocalModels(map)).toEqual(ofLocalModels(whole));
      const { extents: counted = [] } = checkReads('regular', history, null, false);
      expect(verdict.extents?.filter(({ of }) => of === 'reads')).toEqual(counted);
    }),
    { numRuns: runs(40) },
  );
});

const STALE = historyFromPicture(`
A  |─ write 1 ─| |─ write 2 ─|
B                               |─ read → 1 ─|`);

test('a linearizable history satisfies every weaker model, and no other checker runs', async () => {
  const history = historyFromPicture('A  |─ write 1 ─| |─ read → 1 ─|');
  const known = [check(named('register'), history)];
  const map = await registerMap(history, { seconds: 0 }, known);
  expect(map?.filter(({ proof, by }) => proof !== 'proven' || by !== 'linearizable')).toEqual([]);
  expect(map?.map(({ promise }) => promise).toSorted()).toEqual(
    [...Object.keys(checkerByModel), '1-atomic', '0 ms-atomic'].toSorted(),
  );
});

test('after a violation it lists the models that hold, and how stale reads were', async () => {
  const map = await registerMap(STALE);
  expect(map.map(({ promise, proof, by }) => `${proof} ${promise}, by ${by}`)).toEqual([
    'refuted linearizable, by linearizable',
    'refuted strongly regular, by strongly regular',
    'refuted regular, by strongly regular',
    'refuted safe, by safe',
    'proven 2-atomic, by staleness',
    'proven 3 ms-atomic, by staleness',
    'proven sequential, by sequential',
    'proven causal, by sequential',
    'proven causal memory, by sequential',
    'proven weak causal, by sequential',
    'proven PRAM, by sequential',
    'proven read your writes, by sequential',
    'proven monotonic reads, by sequential',
    'proven monotonic writes, by sequential',
    'proven writes follow reads, by sequential',
    'unknown convergence, by convergence',
  ]);
  expect(map[0]?.reason).toBe(
    'Client 1 read at 0.032 s and got 1, although client 0’s write of 2 had completed 3 ms earlier.',
  );
});

test('models that there was no time to check are unknown', async () => {
  const map = await registerMap(STALE, { seconds: 0 });
  expect(new Set(map?.map(({ proof }) => proof))).toEqual(new Set(['unknown']));
});

test.each([
  { reader: 0, proof: 'refuted' },
  { reader: 1, proof: 'unknown' },
])(
  'without time for the whole history, causal consistency is $proof by the violated key',
  async ({ reader, proof }) => {
    const operations = [
      ...Array.from({ length: 1000 }, (_, value) => ({ process: 2, f: 'write', key: 'y', value })),
      { process: 0, f: 'write', key: 'x', value: 1 },
      { process: 0, f: 'write', key: 'x', value: 2 },
      { process: reader, f: 'read', key: 'x', value: 1 },
    ];
    const history = historyOf(
      operations.flatMap((operation) => [
        { ...operation, type: 'invoke', value: operation.f === 'read' ? undefined : operation.value },
        { ...operation, type: 'ok' },
      ]),
    );
    const known = [check(named('register'), history)];
    const map = await registerMap(history, { seconds: 0.001, now: () => 0 }, known);
    const proofs = Object.fromEntries(map.map((line) => [line.promise, line.proof]));
    expect(proofs).toMatchObject({
      safe: 'refuted',
      '2-atomic': 'proven',
      causal: proof,
      sequential: proof,
      'weak causal': proof,
      'monotonic reads': 'unknown',
      'read your writes': proof,
    });
  },
);

test('what the keys with anomalies refute is also violated by the whole history', async () => {
  const loads = fc.record({
    seed: fc.nat(),
    operations: fc.integer({ min: 30, max: 60 }),
    clients: fc.integer({ min: 1, max: 3 }),
    keys: fc.integer({ min: 3, max: 6 }),
    crashed: fc.constantFrom(0, 0.1),
    cas: fc.boolean(),
    behind: fc.integer({ min: 1, max: 2 }),
  });
  await fc.assert(
    fc.property(loads, async (load) => {
      const history = anyHistory(registerHistory(load).history);
      const known = [check(checkerByModel['linearizable'], history)];
      // The clock stands still, and the time is just too short for the models of sessions on the whole history.
      const map = await registerMap(history, { seconds: history.length / 100_001, now: () => 0 }, known);
      const wrong = map.filter(
        ({ promise, proof }) =>
          proof !== 'unknown' && check(checkerOf(promise), history).valid === (proof === 'refuted'),
      );
      expect(wrong).toEqual([]);
    }),
    { numRuns: runs(40) },
  );
});

test('verdicts on other objects give no results for registers', () => {
  expect(inferredMap([check(named('mutex'), historyFromPicture('A  |─ acquire ─|'))])).toBeUndefined();
  expect(inferredMap([check(convergence(), STALE)])).toBeUndefined();
});

test('a compare-and-set of a value by itself is not mistaken for a read of its own write', () => {
  const history = historyFromPicture('A  |─ write 2 ─| |─ cas [2,2] → true ─| |─ read → 2 ─|');
  for (const model of ['cas-register', 'sequential', 'causal', 'sessions'])
    expect(check(named(model), history).valid).not.toBe(false);
});

test('the write of a compare-and-set and another write of the same value are two writes', () => {
  const history = historyFromPicture(
    'A  |─ read → ∅ ─| |─ cas [null,2] → true ─| |─ write 3 ─| |─ write 2 ─|',
  );
  for (const model of ['cas-register', 'sequential']) expect(check(named(model), history).valid).toBe(true);
});

test('a compare-and-set of unknown outcome whose value was read is not mistaken for a blind write', () => {
  const without = historyFromPicture(`
A  |─ cas [1,2] ─?
B                   |─ read → 2 ─|`);
  const with1 = historyFromPicture(`
A  |─ write 1 ─|  |─ cas [1,2] ─?
B                                   |─ read → 2 ─|`);
  for (const model of ['cas-register', 'sequential', 'causal', 'rw-register']) {
    expect([model, check(named(model), without).valid]).toEqual([model, false]);
    expect([model, check(named(model), with1).valid]).toEqual([model, true]);
  }
});
