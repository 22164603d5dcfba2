import * as fc from 'fast-check';
import { check, checkersOf, readJsonl, SESSION_GUARANTEES, type History, type ModelName } from 'knossos-js';
import { expect, test } from 'vitest';
import { registerHistory } from '../../checkers/src/testing/register-history.ts';
import { memoryRecorder } from '../record/recorder.ts';
import { realTime } from '../support/time-real.ts';
import { Excerpts } from './excerpt.ts';

/**
 * Replays a history through a recorder, and yields an excerpt after every `events` events. Writes of 0 become deletes.
 */
async function* excerptsOf(
  history: Iterable<ReturnType<History['operation']>>,
  excerpts: Excerpts,
  events: number,
) {
  const time = realTime();
  const recorder = excerpts.observe(memoryRecorder(time), time);
  const orNull = (value: unknown): unknown =>
    Array.isArray(value) ? value.map(orNull) : value === 0 ? null : value;
  const steps = [...history].flatMap(
    ({ process, f: name, key, input, output, outcome, call, return: end }) => {
      const f = name === 'write' && input === 0 ? 'delete' : name;
      const invoke = () => recorder.invoke(process, 'n1', f, key, f === 'delete' ? undefined : orNull(input));
      const complete = () => recorder.end(process, outcome, f, key, orNull(output));
      return [[call, invoke] as const, [end, complete] as const];
    },
  );
  for (const [i, [, step]] of steps.toSorted(([a], [b]) => a - b || 0).entries()) {
    step();
    if (i % events === events - 1 || i === steps.length - 1) yield readJsonl(await excerpts.next()).history;
  }
}

async function violates(history: History, models: readonly ModelName[]): Promise<boolean> {
  for (const checker of checkersOf(models)) if ((await check(history, checker)).valid === false) return true;
  return false;
}

test('no excerpt of a linearizable history violates a model, however much is forgotten', async () => {
  const load = fc.record({
    seed: fc.nat(),
    keys: fc.integer({ min: 1, max: 5 }),
    values: fc.constantFrom(undefined, 3),
    cas: fc.boolean(),
    crashed: fc.constantFrom(0, 0.1),
  });
  const limits = fc.record({
    operations: fc.integer({ min: 0, max: 40 }),
    added: fc.constantFrom(Infinity, 3, 10),
    updatesPerKey: fc.integer({ min: 0, max: 8 }),
    readsPerKey: fc.integer({ min: 0, max: 8 }),
    filterBits: fc.constantFrom(8, 256, 2 ** 16),
  });
  await fc.assert(
    fc.property(load, limits, fc.integer({ min: 5, max: 40 }), async (shape, limit, events) => {
      const { history } = registerHistory({ ...shape, operations: 80, clients: 4 });
      const excerpts = new Excerpts(limit);
      for await (const excerpt of excerptsOf(history, excerpts, events)) {
        expect(excerpts.size).toBeLessThanOrEqual(limit.operations);
        expect(
          await violates(excerpt, ['linearizable', 'regular', 'sequential', 'causal', ...SESSION_GUARANTEES]),
        ).toBe(false);
      }
    }),
  );
});

test.each([1, 2, 3])(
  'a stale read is in an excerpt long after the first operations were forgotten (%i)',
  async (seed) => {
    const { history } = registerHistory({ operations: 5000, clients: 5, keys: 5, stale: 1, seed });
    const found = [];
    for await (const excerpt of excerptsOf(
      history,
      new Excerpts({ updatesPerKey: 50, filterBits: 2 ** 20 }),
      500,
    ))
      found.push(await violates(excerpt, ['linearizable']));
    expect(found.indexOf(true)).toBeGreaterThan(0.85 * found.length);
  },
);

test('after the last excerpt, operations are recorded but not kept', () => {
  const time = realTime();
  const excerpts = new Excerpts();
  const recorder = excerpts.observe(memoryRecorder(time), time);
  recorder.invoke(0, 'n1', 'write', 'x', 1);
  expect(excerpts.size).toBe(1);
  excerpts.close();
  recorder.end(0, 'ok', 'write', 'x', undefined);
  recorder.invoke(0, 'n1', 'read', 'x', undefined);
  expect(recorder.end(0, 'ok', 'read', 'x', 1)).toBe(3);
  expect(excerpts.size).toBe(0);
});
