import type { Key, Operation, Operations } from 'knossos-js';
import { expect, test } from 'vitest';
import { NotApplied } from '../../client.ts';
import type { Invocation, OperationGenerator } from '../../workload.ts';
import { msOf, never, play, type ScriptContext } from '../testing/scripted-load.ts';

/**
 * Returns a generator that invokes each planned operation on n1 at the given time in milliseconds. Its only other
 * operations are the reads that the driver requests.
 */
function atFirstNode(...planned: [ms: number, Invocation<Operations>][]): OperationGenerator<Operations> {
  return {
    next({ node, time, readOnly, written }) {
      if (readOnly) return read(written ?? 'any');
      return (node === 'n1' && (planned[0]?.[0] ?? Infinity) <= msOf(time) && planned.shift()?.[1]) || 'wait';
    },
  };
}

const read = (key: Key): Invocation<Operations> => ({ f: 'read', key, value: undefined });
const write = (key: string, value: number): Invocation<Operations> => ({ f: 'write', key, value });
const readsIn = (operations: readonly Operation[]) => operations.filter(({ f }) => f === 'read');
const placesOf = (operations: readonly Operation[]) => operations.map(({ key, node }) => `${key} at ${node}`);
const cutOff = ({ suspects }: ScriptContext, node: string): void =>
  void suspects.marked('fault', '', { nodes: [node], details: { cuts: [] } });

/** Throws a generic error for a write of 0, and rejects a write of −1 as not applied. All other operations succeed. */
function failByValue(_: string, { value }: { readonly value: unknown }): void {
  if (value === 0) throw new Error('reset');
  if (value === -1) throw new NotApplied('refused');
}

test('a write of unknown outcome is read at its node, and then seven times at another node than before', async () => {
  const { operations } = await play({ source: () => atFirstNode([0, write('x', 0)]), perform: failByValue });
  const reads = readsIn(operations);
  expect(reads.map(({ key }) => key)).toEqual(Array.from({ length: 8 }, () => 'x'));
  expect(reads[0]).toMatchObject({ node: 'n1', callTime: operations[0]?.returnTime });
  expect(reads.filter(({ node }, i) => node === reads[i - 1]?.node)).toEqual([]);
});

test.each([
  { values: [1, -1], reads: 0 },
  { values: [0, 0], reads: 8 },
  { values: [0, -1, 0], reads: 8 },
  { values: [0, 1, 0], reads: 16 },
])('a key is followed up once between two acknowledged writes: $values', async ({ values, reads }) => {
  const { operations } = await play({
    source: () =>
      atFirstNode(
        ...values.map((value, i): [number, Invocation<Operations>] => [200 * i, write('x', value)]),
      ),
    perform: failByValue,
  });
  expect(readsIn(operations)).toHaveLength(reads);
  expect(operations).toHaveLength(values.length + reads);
});

test('a fifth of the arrivals become reads at a node that is cut off', async () => {
  const { operations } = await play({
    source: () => atFirstNode(),
    prepare: (scene) => cutOff(scene, 'n2'),
    phases: [{ name: 'main', perSecond: 100, seconds: 3, faultsAllowed: true }],
  });
  expect(new Set(placesOf(operations))).toEqual(new Set(['any at n2']));
  expect(operations.length).toBeGreaterThan(40);
  expect(operations.length).toBeLessThan(80);
});

test('reads of no particular key leave one client of a suspect node idle', async () => {
  const { operations } = await play({
    source: () => atFirstNode(),
    prepare: (scene) => cutOff(scene, 'n2'),
    perform: never,
    clients: 9,
    deadlineMs: 2000,
  });
  expect(placesOf(operations)).toEqual(['any at n2', 'any at n2']);
});

test('a node that has become suspect gets a read at once', async () => {
  const { operations } = await play({
    source: () => atFirstNode(),
    prepare: ({ load, time }) => time.after(300, () => load.onSuspect('n3')),
  });
  expect(operations).toMatchObject([{ f: 'read', node: 'n3', callTime: 300e6 }]);
});

test('the first write that is acknowledged after a change is read at every node', async () => {
  const { operations } = await play({
    source: () => atFirstNode([0, write('x', 1)], [400, write('y', 2)], [600, write('z', 3)]),
    prepare: ({ suspects, time }) => time.after(300, () => suspects.marked('step', '', { nodes: [] })),
  });
  expect(placesOf(readsIn(operations))).toEqual(['y at n1', 'y at n2', 'y at n3']);
});

test('clients that were paused first read the keys of the last write and of the last response', async () => {
  const { operations } = await play({
    source: () => atFirstNode([0, write('x', 1)], [100, read('y')], [200, write('z', -1)]),
    perform: failByValue,
    prepare: ({ load, time }) => time.after(500, load.clients.pause([{ name: 'n2' }])),
  });
  expect(placesOf(operations.filter(({ callTime }) => callTime >= 500e6))).toEqual(['x at n2', 'y at n2']);
});

test.each([
  { isAllowed: false, second: 'read' },
  { isAllowed: true, second: 'write' },
])(
  'if one of two clients of a node is blocked on a write, the other invokes a $second (blocked writes allowed: $isAllowed)',
  async ({ isAllowed, second }) => {
    const { operations } = await play({
      source: () => atFirstNode([0, write('x', 1)], [200, write('y', 2)]),
      perform: never,
      deadlineMs: 2000,
      prepare: ({ load }) => isAllowed && load.clients.allowBlockedWrites(),
    });
    expect(operations.filter(({ node }) => node === 'n1').map(({ f }) => f)).toEqual(['write', second]);
  },
);

test('there are no targeted reads in the final phase, beyond a rate limit, or if the workload has no reads', async () => {
  const script = { source: () => atFirstNode([0, write('x', 0)]), perform: failByValue };
  const results = [
    await play({ ...script, phases: [{ name: 'final', seconds: 1, faultsAllowed: false }] }),
    await play({ ...script, prepare: ({ load }) => load.clients.limitRate(0.5) }),
    await play({ ...script, reads: new Set(), prepare: (scene) => cutOff(scene, 'n2') }),
  ];
  expect(results.map(({ operations }) => operations.length)).toEqual([1, 1, 1]);
});
