import type { Key } from 'knossos-js';
import { expect, test } from 'vitest';
import { seeded } from '../harness/random.ts';
import atomicCommitment, { type AtomicCommitOps, type TransactionState } from './atomic-commit.ts';
import { workloadConformance } from './testing/conformance.ts';
import { generatorOf, simulate, type Reference } from './testing/simulate.ts';

type Input = AtomicCommitOps['transact']['in'];

/**
 * Creates a commit protocol that decides immediately on all nodes. `reply` can alter a node's reply to the n-th query,
 * and `decide` can alter the decision.
 */
function commitment(
  reply: (state: TransactionState, questions: number, f: string) => TransactionState = (state) => state,
  decide: (no: number | null) => 'commit' | 'abort' = (no) => (no === null ? 'commit' : 'abort'),
): Reference<AtomicCommitOps> {
  const known = new Map<Key | undefined, TransactionState>();
  let questions = 0;
  return (key, f, input) => {
    if (f !== 'transact') return reply(known.get(key) ?? ['unknown', null], ++questions, f);
    const [value, no] = input as Input;
    const decision = decide(no);
    known.set(key, [decision, decision === 'commit' ? value : null]);
    return decision;
  };
}

const isFaulty = (questions: number): boolean => questions % 50 === 0;

workloadConformance(atomicCommitment, {
  reference: () => commitment(),
  mistakes: {
    'a node aborts on its own': () =>
      commitment((state, n) => (isFaulty(n) && state[0] === 'commit' ? ['abort', null] : state)),
    'no votes are ignored': () =>
      commitment(
        (state) => state,
        () => 'commit',
      ),
    'a node loses a committed value': () =>
      commitment((state, n) => (isFaulty(n) && state[0] === 'commit' ? ['commit', null] : state)),
    'a node keeps an aborted value': () =>
      commitment((state, n) => (isFaulty(n) && state[0] === 'abort' ? ['abort', 7] : state)),
    'a node stays in doubt': () =>
      commitment((state, _, f) => (f === 'settled' && state[1] === 20 ? ['prepared', null] : state)),
    'all nodes forget the latest transactions': () =>
      commitment((state, _, f) => (f === 'settled' ? ['unknown', null] : state)),
    'a node never learns of a commit': () =>
      commitment((state, _, f) => (f === 'settled' && state[1] === 20 ? ['unknown', null] : state)),
  },
});

test('a transaction is requested once, unless it certainly failed', () => {
  const settings = { seed: 2, operations: 5000, clients: 8, lost: 0.2, reads: atomicCommitment.reads };
  const asked = simulate(
    atomicCommitment.main(atomicCommitment.defaults, seeded(2)),
    commitment(),
    settings,
  ).filter(({ f }) => f === 'transact');
  const open = new Set<unknown>();
  for (const { key, type } of asked) {
    if (type === 'invoke') expect(open.has(key)).toBe(false);
    if (type === 'fail') open.delete(key);
    else open.add(key);
  }
  // The transactions are numbered without gaps.
  expect(open.has(`x${open.size - 1}`) || open.has(`x${open.size}`)).toBe(true);
});

test('the final phase queries every transaction on every node, and requests new ones', () => {
  const object = commitment();
  const settings = { seed: 3, operations: 3000, clients: 6, lost: 0.05, reads: atomicCommitment.reads };
  const main = simulate(atomicCommitment.main(atomicCommitment.defaults, seeded(3)), object, settings);
  const committed = new Set(
    main.flatMap(({ f, type, value, key }) =>
      f === 'transact' && type === 'ok' && value === 'commit' ? [key] : [],
    ),
  );
  const source = generatorOf(atomicCommitment.final!(atomicCommitment.defaults, seeded(3)));
  const final = simulate(source, object, { ...settings, operations: 20_000 });
  for (const node of ['n1', 'n2', 'n3']) {
    const state = new Set(
      final.filter(({ f, node: at }) => f === 'settled' && at === node).map(({ key }) => key),
    );
    expect(committed.difference(state)).toEqual(new Set());
  }
  expect(committed.size).toBeGreaterThan(400);
  expect(final.filter(({ f, type }) => f === 'transact' && type === 'invoke')).toHaveLength(10);
});
