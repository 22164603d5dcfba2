import { descriptionOf } from 'knossos-js/authoring';
import { expect, test } from 'vitest';
import { checkers } from '../../checkers/src/named-checkers.ts';
import type { CheckerCase } from '../../checkers/src/testing/checker-cases.ts';
import { lockHistory } from '../../checkers/src/testing/lock-history.ts';
import { testNeutralChanges } from '../../checkers/src/testing/metamorphic.ts';
import {
  load,
  NEW,
  NEWER,
  object,
  testViolations,
  type AddedOperation,
} from '../../checkers/src/testing/mutations.ts';
import { objectHistory, type SimulatedObject } from '../../checkers/src/testing/object-history.ts';
import * as objects from '../../checkers/src/testing/objects.ts';
import { assertNoAccusation } from '../../checkers/src/testing/unexpected-forms.ts';
import * as rules from './index.ts';
import { atomicCommit, consensus, membership, mutualExclusion, orders, placement } from './index.ts';

const NODES = 5;
const history =
  (make: (operations: number) => SimulatedObject, overrides: { nodes?: number } = {}) =>
  (operations: number, seed = 1) =>
    objectHistory({ operations, clients: 10, seed, ...overrides }, make(operations));

const cases = [
  { name: 'consensus', checker: consensus(), history: history(objects.consensusInstances, { nodes: NODES }) },
  {
    name: 'atomic commit',
    checker: atomicCommit(),
    history: history(objects.atomicCommits, { nodes: NODES }),
  },
  { name: 'orders', checker: orders(), history: history(objects.carriedOutOrders) },
  {
    name: 'membership',
    checker: membership({ withinMs: 10 }),
    history: history((operations) => objects.membership(NODES, operations), { nodes: NODES }),
  },
  {
    name: 'placement',
    checker: placement(),
    history: history((operations) => objects.keyOwnership(NODES, operations), { nodes: NODES }),
  },
  {
    name: 'mutual exclusion',
    checker: mutualExclusion(),
    history: (operations, seed = 1) => lockHistory({ operations, clients: 10, seed, owned: true }),
  },
] satisfies CheckerCase[];

testNeutralChanges(cases);

test.each(cases)(
  '$name: an answer of an unexpected form is not a violation',
  ({ checker, history: generate }) => assertNoAccusation([checker], (seed) => generate(72, seed)),
);

test('every included checker says what it expects as the result of each operation', () => {
  const all = [...checkers.values(), ...Object.values(rules)].map((make) => descriptionOf(make()));
  const undeclared = all.flatMap(({ id, operations = { '*': {} } }) =>
    Object.entries(operations).flatMap(([name, { output, values, isUpdate }]) =>
      output || values || isUpdate ? [] : `${id}: ${name}`,
    ),
  );
  expect(undeclared).toEqual([]);
});

testViolations([
  {
    name: 'mutual exclusion',
    checker: mutualExclusion(),
    history: (seed) => lockHistory({ ...load(seed), owned: true }),
    injections: {
      'a duplicate token': () => ({
        after: [
          { f: 'acquire', output: [NEW, 1000] },
          { f: 'release', output: true },
          { f: 'acquire', output: [NEW, 1000], client: 1 },
        ],
      }),
    },
  },
  {
    name: 'consensus',
    checker: consensus(),
    history: object(objects.consensusInstances, 3),
    injections: {
      'two decisions': () => ({
        after: [
          { f: 'propose', input: NEW, output: NEW, key: 'injected', node: 'n1' },
          { f: 'propose', input: NEWER, output: NEWER, key: 'injected', node: 'n2' },
        ],
      }),
      'value decided before it was proposed': () => ({
        before: [
          { f: 'learned', output: NEW, key: 'injected', node: 'n1' },
          { f: 'propose', input: NEW, output: NEW, key: 'injected', node: 'n2' },
        ],
      }),
    },
  },
  {
    name: 'atomic commit',
    checker: atomicCommit(),
    history: object(objects.atomicCommits, 3),
    injections: {
      'effect of a commit lost': () => ({
        after: [transact(), { f: 'outcome', output: ['commit', null], key: 'injected', node: 'n1' }],
      }),
      'aborted after it was reported as committed': () => ({
        after: [transact(), { f: 'outcome', output: ['abort', null], key: 'injected', node: 'n1' }],
      }),
    },
  },
  {
    name: 'orders',
    checker: orders(),
    history: object(objects.carriedOutOrders),
    injections: {
      'an order paid twice': () => ({
        after: [
          { f: 'order', input: [1, 1, 2], key: 'injected' },
          { f: 'status', output: ['confirmed', 4, 2, 0], key: 'injected' },
        ],
      }),
      'a cancelled order confirmed': () => ({
        after: [
          { f: 'status', output: ['cancelled', 0, 0, 0], key: 'injected' },
          { f: 'status', output: ['confirmed', 2, 2, 0], key: 'injected' },
        ],
      }),
    },
  },
]);

function transact(): AddedOperation {
  return { f: 'transact', input: [NEW, null], output: 'commit', key: 'injected', node: 'n1' };
}
