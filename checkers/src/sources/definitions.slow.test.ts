import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { causal } from '../causal/causal.ts';
import type { Checker, Verdict } from '../checker.ts';
import { onFixedSeed, runs, unlimited } from '../linearizable/testing/reference-comparison.ts';
import { sequential } from '../sequential/sequential.ts';
import { SESSION_GUARANTEES, type SessionGuarantee } from '../sessions/guarantees.ts';
import { sessions } from '../sessions/sessions.ts';
import { transactionsOf } from '../transactions/from-history.ts';
import { byInterleavings } from './interleavings.ts';
import {
  causalByForce,
  guaranteesByForce,
  holds,
  pramByForce,
  readsOnlyThePast,
  respectsNodes,
  sequentialByForce,
  type Definition,
} from './testing/definitions.ts';
import {
  FEATURES,
  historyOfSmall,
  printSmall,
  smallHistories,
  type SmallOperation,
} from './testing/small-histories.ts';
import { withWeaker, type RegisterPromise } from '../model-order.ts';

/** A checker, followed by its brute-force definitions. The checker should pass a history only if all of them hold. */
type Model = readonly [Checker, ...Definition[]];

const ofGuarantees = (...guarantees: SessionGuarantee[]): Model => [
  sessions({ guarantees }),
  guaranteesByForce(guarantees),
  ...guarantees.map((each) => guaranteesByForce([each])),
];

const MODELS = {
  sequential: [sequential(), sequentialByForce],
  causal: [causal({ level: 'CCv' }), causalByForce('CCv')],
  'causal memory': [causal({ level: 'CM' }), causalByForce('CM')],
  'weak causal': [causal({ level: 'CC' }), causalByForce('CC')],
  PRAM: [
    sessions({ guarantees: ['PRAM'] }),
    (events) => pramByForce(events) && guaranteesByForce(SESSION_GUARANTEES.slice(0, 3))(events),
  ],
  'read your writes': ofGuarantees('read your writes'),
  'monotonic reads': ofGuarantees('monotonic reads'),
  'monotonic writes': ofGuarantees('monotonic writes'),
  'writes follow reads': ofGuarantees('writes follow reads'),
} as const satisfies Partial<Record<RegisterPromise, Model>>;

const registers = smallHistories(fc.subarray([...FEATURES]));
const lists = smallHistories(
  fc
    .subarray(['repeated values', 'unknown outcomes', 'transactions', 'nodes'] as const)
    .map((features) => ['lists', ...features]),
).filter(hasFewSources);

/**
 * Returns whether a history is small enough to check by brute force. For each list element that was read, the
 * brute-force search tries every append that could have produced it.
 */
function hasFewSources(operations: readonly SmallOperation[]): boolean {
  const appends = operations.flatMap(({ writes }) => writes);
  const counts = operations
    .flatMap(({ reads }) => reads)
    .flatMap(({ key, elements = [] }) =>
      elements.map((element) => appends.filter((one) => one.key === key && one.value === element).length),
    );
  return counts.reduce((product, count) => product * count, 1) <= 300;
}

const verdictOf = (checker: Checker, operations: readonly SmallOperation[], hasTimes = true): Verdict =>
  checker.check(historyOfSmall(operations, hasTimes), unlimited()) as Verdict;

/** Returns the session guarantees that a checker's models imply. */
const impliedBy = ({ name }: Checker): SessionGuarantee[] =>
  SESSION_GUARANTEES.filter((guarantee) =>
    name.split(', ').some((model) => withWeaker(model as RegisterPromise).has(guarantee)),
  );

/**
 * Returns whether each read identifies the write that it observed. This is the case if values are unique and there are
 * no deletes or compare-and-sets. In other histories, the checker relies on the order of a node's writes only where
 * that order is certain.
 */
function hasCertainSources(operations: readonly SmallOperation[]): boolean {
  const writes = operations.flatMap((one) => one.writes.map(({ key, value }) => `${key} ${value}`));
  return (
    new Set(writes).size === writes.length &&
    operations.every(({ call, writes: own }) => call.f !== 'cas' && own.every(({ value }) => value !== null))
  );
}

const observes = (operations: readonly SmallOperation[]): boolean =>
  operations.some(({ outcome, reads }) => outcome === 'ok' && reads.length > 0);

/** Asserts that the checkers agree with their definitions, and that both verdicts occur. */
async function assertAgreement(
  histories: typeof registers,
  models: fc.Arbitrary<Model>,
  cases: number,
): Promise<void> {
  const answers = new Set<boolean>();
  await fc.assert(
    fc.property(histories.filter(observes), models, fc.boolean(), (operations, model, hasTimes) => {
      const [checker, ...definitions] = model;
      const allHold = (further: Definition): boolean =>
        definitions.every((definition) =>
          holds(
            (events) => (!hasTimes || readsOnlyThePast(events)) && further(events) && definition(events),
            operations,
          ),
        );
      const { valid } = verdictOf(checker, operations, hasTimes);
      const mayMissNodes = valid === true && !hasCertainSources(operations);
      const isValid = allHold(mayMissNodes ? () => true : respectsNodes(impliedBy(checker)));
      answers.add(isValid);
      expect(valid, `${checker.name}\n${printSmall(operations)}`).toBe(isValid);
    }),
    { numRuns: Math.max(runs(cases), 300) },
  );
  onFixedSeed(() => expect(answers).toEqual(new Set([true, false])));
}

describe('with deletes, repeated values, compare-and-sets, unknown outcomes and transactions, the verdict is that of the definition:', () => {
  test.for(Object.entries(MODELS))('%s', ([, model]) => assertAgreement(registers, fc.constant(model), 600));
  test('any guarantees together', async () => {
    const several = fc.subarray([...SESSION_GUARANTEES], { minLength: 2 });
    await assertAgreement(
      registers,
      several.map((guarantees) => ofGuarantees(...guarantees)),
      1500,
    );
  });
});

describe('with lists, the verdict is that of the definition:', () => {
  test.for(['causal', 'causal memory', 'weak causal'] as const)('%s', (name) =>
    assertAgreement(lists, fc.constant(MODELS[name]), 400),
  );
});

test('what the interleavings of the sessions decide is true of causal consistency', async () => {
  const answers = new Set<unknown>();
  await fc.assert(
    fc.property(registers.filter(observes), (operations) => {
      const txns = transactionsOf(historyOfSmall(operations));
      const { valid } = byInterleavings(txns, unlimited(), { name: 'causal', isConvergent: true }) ?? {};
      answers.add(valid);
      expect([undefined, holds(causalByForce('CCv'), operations)], printSmall(operations)).toContain(valid);
    }),
    { numRuns: Math.max(runs(600), 300) },
  );
  onFixedSeed(() => {
    expect(answers).toEqual(new Set([true, false, undefined]));
  });
});

test('a model that holds implies the weaker ones of the consistency map, and causal models imply the guarantees together', async () => {
  await fc.assert(
    fc.property(fc.oneof(registers, lists).filter(observes), (operations) => {
      const names = Object.keys(MODELS) as (keyof typeof MODELS)[];
      const valid = new Map(names.map((name) => [name, verdictOf(MODELS[name][0], operations).valid]));
      const implied = names.flatMap((strong) =>
        valid.get(strong) === true ? names.filter((weak) => withWeaker(strong).has(weak)) : [],
      );
      expect(
        implied.filter((name) => valid.get(name) === false),
        printSmall(operations),
      ).toEqual([]);
      if (valid.get('causal') === true || valid.get('causal memory') === true)
        expect(verdictOf(sessions(), operations).valid).toBe(true);
    }),
    { numRuns: runs(600) },
  );
});
