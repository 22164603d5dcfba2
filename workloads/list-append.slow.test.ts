import type { Key, MicroOperation } from 'knossos-js';
import { expect, test } from 'vitest';
import { seeded } from '../harness/random.ts';
import { workloadConformance } from './testing/conformance.ts';
import { generatorOf, simulate, type Reference } from './testing/simulate.ts';
import workload, { type ListAppendOps } from './list-append.ts';

/** Creates a store of lists. With a mistake, every 50th transaction is executed incorrectly. */
function lists(
  mistake?: 'loses an append' | 'reads a stale list' | 'swaps two appends',
): Reference<ListAppendOps> {
  const all = new Map<Key, unknown[]>();
  let operations = 0;
  return (_, __, input) => {
    const wrong = ++operations % 50 === 0 ? mistake : undefined;
    return (input as readonly MicroOperation[]).map(([f, key, element]): MicroOperation => {
      const list = all.get(key) ?? [];
      all.set(key, list);
      if (f === 'r') return [f, key, wrong === 'reads a stale list' ? list.slice(0, -1) : [...list]];
      if (wrong === 'swaps two appends') list.splice(-1, 0, element);
      else if (wrong !== 'loses an append') list.push(element);
      return [f, key, element];
    });
  };
}

workloadConformance(workload, {
  reference: () => lists(),
  mistakes: {
    'an append is lost': () => lists('loses an append'),
    'a read is stale': () => lists('reads a stale list'),
    'two appends are swapped': () => lists('swaps two appends'),
  },
});

workloadConformance(workload, {
  options: { linearizableKeys: true },
  models: ['serializable'],
  operations: 500,
  reference: () => lists(),
  mistakes: { 'a read is stale': () => lists('reads a stale list') },
});

const settings = { seed: 1, operations: 3000, clients: 8, lost: 0.05, reads: workload.reads };
const transactions = () =>
  simulate(workload.main(workload.defaults, seeded(1)), lists(), settings)
    .filter(({ type }) => type === 'invoke')
    .map(({ value }) => value as readonly MicroOperation[]);

test('appended elements are unique across all lists', () => {
  const elements = transactions()
    .flat()
    .flatMap(([f, , element]) => (f === 'append' ? [element] : []));
  expect(elements.length).toBeGreaterThan(1000);
  expect(new Set(elements).size).toBe(elements.length);
});

test('the length of a list is limited by the lifetime of its key', () => {
  const appends = Map.groupBy(
    transactions()
      .flat()
      .filter(([f]) => f === 'append'),
    ([, key]) => key,
  );
  for (const of of appends.values()) expect(of.length).toBeLessThanOrEqual(1.5 * workload.defaults.perKey);
});

test('with very many keys, the final phase reads each key once on every node, even if some reads fail', () => {
  const options = { ...workload.defaults, perKey: 2 };
  const main = generatorOf(workload.main(options, seeded(1)));
  const store = lists();
  const keysIn = (value: unknown): Key[] => (value as readonly MicroOperation[]).map(([, key]) => key);
  const used = new Set(
    simulate(main, store, settings).flatMap(({ type, value }) => (type === 'invoke' ? keysIn(value) : [])),
  );
  expect(used.size).toBeGreaterThan(1000);
  const final = simulate(workload.final?.(options, seeded(1), main) ?? [], store, settings);
  const nodeOf = new Map(final.flatMap(({ process, node }) => (node ? [[process, node] as const] : [])));
  for (const node of ['n1', 'n2', 'n3']) {
    const read = final.flatMap(({ process, type, value }) =>
      type === 'ok' && nodeOf.get(process) === node ? keysIn(value) : [],
    );
    expect(read.filter((key) => used.has(key)).toSorted()).toEqual([...used].toSorted());
  }
});

test.each([
  ['strong-session-serializable', true],
  ['causal', true],
  ['strict-serializable', false],
] as const)('with very many keys and %s, each process makes its own final reads: %s', (model, isOwn) => {
  const options = { ...workload.defaults, perKey: 2 };
  const main = generatorOf(workload.main(options, seeded(1)));
  const store = lists();
  simulate(main, store, settings);
  const final = simulate(workload.final?.(options, seeded(1), main, [model]) ?? [], store, settings);
  const reads = final.filter(
    ({ type, value }) =>
      type === 'ok' && (value as readonly MicroOperation[]).some(([, key]) => key === 'x100'),
  );
  expect(reads.length > 3).toBe(isOwn);
});
