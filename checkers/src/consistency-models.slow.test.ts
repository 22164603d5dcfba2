import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { check } from './check.ts';
import {
  checkersOf,
  MODEL_NAMES,
  modelImplies,
  modelsNamed,
  SESSION_GUARANTEES,
  titleOf,
} from './consistency-models.ts';
import type { AnyHistory } from './history.ts';
import { onFixedSeed } from './linearizable/testing/reference-comparison.ts';

test('every model is found by its name and by its title, however they are spelled', () => {
  for (const model of MODEL_NAMES)
    for (const word of [model, model.toUpperCase(), model.replaceAll('-', ' '), titleOf(model)])
      expect(modelsNamed(word), word).toEqual([model]);
  expect(['CCv', 'CC', 'CM', 'PL-SI', 'regular-register'].flatMap((word) => modelsNamed(word))).toEqual([
    'causal',
    'weak-causal',
    'causal-memory',
    'snapshot-isolation',
    'regular',
  ]);
  expect(modelsNamed('sessions')).toEqual(SESSION_GUARANTEES);
  for (const word of ['', 'register', 'constructor', 'strong']) expect(modelsNamed(word)).toBeUndefined();
});

/**
 * Generates histories in which three sessions take turns using two registers. Each read returns either nothing or any
 * earlier write to its key.
 */
const histories = fc
  .array(
    fc.record({ process: fc.nat(2), key: fc.constantFrom('x', 'y'), read: fc.option(fc.nat(), { freq: 2 }) }),
    {
      minLength: 4,
      maxLength: 9,
    },
  )
  .map((steps) =>
    steps.flatMap(({ process, key, read }, i) => {
      const written = steps
        .slice(0, i)
        .flatMap((step, j) => (step.key === key && step.read === null ? [j] : []));
      const [f, input, output] =
        read === null
          ? ['write', i, undefined]
          : ['read', undefined, written[read % (written.length + 1)] ?? null];
      return [
        { type: 'invoke', process, key, f, value: input, time: 2 * i },
        { type: 'ok', process, key, f, value: output, time: 2 * i + 1 },
      ];
    }),
  );

test('no history satisfies a model and violates one that it implies', async () => {
  const models = MODEL_NAMES.filter((model) => model !== 'convergence');
  const violated = new Set<string>();
  await fc.assert(
    fc.property(histories, async (events) => {
      const valid = new Map<string, unknown>();
      for (const model of models)
        valid.set(model, (await check(events as AnyHistory, checkersOf([model])[0])).valid);
      for (const weak of models.filter((model) => valid.get(model) === false)) {
        violated.add(weak);
        expect(
          models.filter((strong) => modelImplies(strong, weak) && valid.get(strong) === true),
          weak,
        ).toEqual([]);
      }
    }),
    { numRuns: 60 },
  );
  onFixedSeed(() => {
    expect([...violated]).toEqual(expect.arrayContaining(['linearizable', 'causal', 'read-your-writes']));
  });
});
