import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { ShownOperation } from '../../record/result.ts';
import { replay, type SequentialSpec } from './replay.ts';
import { sequentialSpecOf } from './sequential-specs.ts';

const base = { id: 0, process: 0, key: 'x', outcome: 'ok' } as const;
const write = (input: number, call: number, end: number): ShownOperation => ({
  ...base,
  f: 'write',
  input,
  call,
  return: end,
});
const read = (output: number | null, call: number, end: number): ShownOperation => ({
  ...base,
  f: 'read',
  output,
  call,
  return: end,
});

function play(operations: readonly ShownOperation[]) {
  const object = sequentialSpecOf(operations) as SequentialSpec;
  const replayed = replay(operations, object);
  return {
    impossible: replayed?.impossible,
    can: replayed?.stateChanges.map(({ from, states }) => `${from} ${object.formatStates(states, 30)}`),
  };
}

test('a stale read is impossible; before it, the register has a written value', () => {
  const stale = read(14, 5, 6);
  expect(play([write(14, 1, 2), write(15, 3, 4), stale])).toEqual({
    impossible: stale,
    can: ['1 older or 14', '2 only 14', '3 14 or 15', '4 only 15', '5 only 15'],
  });
});

test('a write without an answer may take effect at any time after its call', () => {
  const lost: ShownOperation = { ...base, f: 'write', input: 2, outcome: 'info', call: 3 };
  expect(play([write(1, 1, 2), lost, read(1, 4, 5), read(2, 6, 7)]).impossible).toBeUndefined();
  const back = read(1, 8, 9);
  expect(play([write(1, 1, 2), lost, read(2, 6, 7), back]).impossible).toBe(back);
});

test('with one added element, the state of a set is whether it contains the element', () => {
  const without: ShownOperation = { ...base, f: 'read', output: [1, 2], call: 3, return: 4 };
  const add: ShownOperation = { ...base, f: 'add', input: 9, call: 1, return: 2 };
  expect(play([add, without])).toEqual({
    impossible: without,
    can: ['1 absent or present', '2 only present', '3 only present'],
  });
});

test('the state of an atomic commit is its possible decision', () => {
  const transact: ShownOperation = { ...base, f: 'transact', input: [5, 2], outcome: 'info', call: 1 };
  const outcome = (output: unknown, call: number): ShownOperation => ({
    ...base,
    f: 'outcome',
    output,
    call,
    return: call + 1,
  });
  const commit = outcome(['commit', 5], 4);
  expect(play([outcome(['abort', null], 2), commit])).toEqual({
    impossible: commit,
    can: ['2 commit or abort', '3 only abort', '4 only abort'],
  });
  const lost = outcome(['commit', null], 2);
  expect(play([lost]).impossible).toBe(lost);
  expect(
    play([transact, outcome(['prepared', null], 2), outcome(['abort', null], 4)]).impossible,
  ).toBeUndefined();
});

test('the state of a consensus instance is the decided value', () => {
  const learned = (output: number | null, call: number): ShownOperation => ({
    ...base,
    f: 'learned',
    output,
    call,
    return: call + 1,
  });
  const other = learned(2, 5);
  expect(play([learned(null, 1), learned(1, 3), other])).toEqual({
    impossible: other,
    can: ['1 only open', '2 only open', '3 open or 1', '4 only 1', '5 only 1'],
  });
});

test('the state of a counter is its sum', () => {
  const add = (input: number, call: number, end: number): ShownOperation => ({
    ...base,
    f: 'add',
    input,
    call,
    return: end,
  });
  const short = read(9, 5, 6);
  expect(play([add(9, 1, 2), add(4, 3, 4), short])).toEqual({
    impossible: short,
    can: ['1 0 or 9', '2 only 9', '3 9 or 13', '4 only 13', '5 only 13'],
  });
});

test('the replay finds an impossible operation if and only if no order is legal', () => {
  let impossible = 0;
  fc.assert(
    fc.property(fc.array(anyOperation(), { minLength: 1, maxLength: 5 }), (raw) => {
      const operations = raw.map((operation, id) => ({ ...operation, id, process: id }));
      const found = replay(operations, sequentialSpecOf(operations) as SequentialSpec)?.impossible;
      expect(found === undefined).toBe(someOrder(operations, sequentialSpecOf(operations) as SequentialSpec));
      if (found) impossible++;
    }),
    { numRuns: 2000 },
  );
  expect(impossible).toBeGreaterThan(100);
});

function anyOperation(): fc.Arbitrary<ShownOperation> {
  const digit = fc.integer({ min: 1, max: 3 });
  const shape = fc.oneof(
    fc.record({ f: fc.constant('write'), input: digit }),
    fc.record({ f: fc.constant('read'), output: fc.oneof(digit, fc.constant(null)) }),
    fc.record({ f: fc.constant('cas'), input: fc.tuple(digit, digit), output: fc.boolean() }),
  );
  return fc
    .tuple(shape, fc.integer({ min: 0, max: 9 }), fc.integer({ min: 1, max: 6 }), fc.boolean())
    .map(([what, call, took, known]): ShownOperation => {
      if (known) return { ...base, ...what, call, return: call + took };
      const { output: _, ...asked } = what as typeof what & { output?: unknown };
      return { ...base, ...asked, outcome: 'info', call };
    });
}

/** Brute force: whether some order is legal. Operations with unknown outcome may be left out. */
function someOrder(operations: readonly ShownOperation[], object: SequentialSpec): boolean {
  const go = (state: string, left: readonly ShownOperation[]): boolean => {
    if (left.every(({ outcome }) => outcome === 'info')) return true;
    return left.some((next) => {
      const others = left.filter((other) => other !== next);
      if (others.some((other) => other.outcome === 'ok' && (other.return as number) < next.call))
        return false;
      const after = object.step(state, next);
      return after !== undefined && go(after, others);
    });
  };
  return go(object.initial, operations);
}
