import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { canonical, decode, sameCodes, ValueEncoder } from './values.ts';
import { HistoryTooLong, TableBuilder } from './builder.ts';
import { dataOf, historyWith, select } from './table.ts';
import { tabulate } from './tabulate.ts';

test('any JSON value can be decoded from its code, and equal values have equal canonical codes', async () => {
  await fc.assert(
    fc.property(fc.array(fc.jsonValue()), (raw) => {
      const values = JSON.parse(JSON.stringify(raw)) as unknown[];
      const encoder = new ValueEncoder();
      const codes = values.map((value) => encoder.encode(value));
      expect(codes.map((code) => decode(code, encoder.finish()))).toEqual(values);
      const same = sameCodes(encoder.finish()) ?? ((code: number) => code);
      for (const [i, a] of values.entries())
        for (const [j, b] of values.entries())
          expect(same(codes[i]) === same(codes[j])).toBe(canonical(a) === canonical(b));
    }),
  );
});

test('pairs of integers are decoded from their codes, and only equal pairs have equal codes', async () => {
  const half = fc.oneof(fc.integer({ min: -3, max: 3 }), fc.integer(), fc.constant(null));
  await fc.assert(
    fc.property(fc.array(fc.tuple(half, half), { maxLength: 200, size: 'max' }), (pairs) => {
      const encoder = new ValueEncoder();
      const codes = pairs.map((pair) => encoder.encode(pair));
      const values = structuredClone(encoder.finish());
      expect(codes.map((code) => decode(code, values))).toEqual(pairs);
      expect(new Set(codes).size).toBe(new Set(pairs.map(canonical)).size);
    }),
  );
});

test('integers below 2³⁰ are their own code, and larger ones can be decoded', () => {
  const encoder = new ValueEncoder();
  for (const n of [0, -1, 2 ** 30 - 1, -(2 ** 30), 2 ** 30, 2 ** 31, -(2 ** 31), 2 ** 53, 0.5])
    expect(decode(encoder.encode(n), encoder.finish())).toBe(n);
  expect(encoder.encode(7)).toBe(7);
});

test('histories by key contain every keyed operation once, with its original id', () => {
  const { history } = tabulate([
    { index: 0, time: 0, process: 0, type: 'invoke', f: 'write', key: 'x', value: 1 },
    { index: 1, time: 1, process: 1, type: 'invoke', f: 'write', key: 7, value: 2 },
    { index: 2, time: 2, process: 2, type: 'invoke', f: 'sync' },
    { index: 3, time: 3, process: 1, type: 'ok', f: 'write', key: 7 },
    { index: 4, time: 4, process: 1, type: 'invoke', f: 'read', key: 'x' },
  ]);
  const byKey = history.byKey();
  expect([...byKey.keys()]).toEqual(['x', 7]);
  expect([...(byKey.get('x')?.origin ?? [])]).toEqual([0, 3]);
  expect(byKey.get('x')?.operation(1)).toMatchObject({ id: 1, f: 'read', key: 'x', outcome: 'info' });
});

test('a read without a result found nothing', () => {
  const common = { process: 3, key: 'x' } as const;
  const { history } = tabulate([
    { ...common, index: 0, time: 0, type: 'invoke', f: 'read' },
    { ...common, index: 1, time: 1, type: 'ok', f: 'read' },
    { ...common, index: 2, time: 2, type: 'invoke', f: 'write', value: 1 },
    { ...common, index: 3, time: 3, type: 'ok', f: 'write' },
  ]);
  expect([...history].map(({ output }) => output)).toEqual([null, undefined]);
});

test('a second invocation by a process with a pending operation is rejected', () => {
  const invoke = { time: 0, process: 3, type: 'invoke', f: 'read' } as const;
  expect(() =>
    tabulate([
      { ...invoke, index: 0 },
      { ...invoke, index: 1 },
    ]),
  ).toThrow('event 1: process 3 invokes read before its previous operation has completed');
});

test('a response after an info completes the operation, at the time when it came', () => {
  const common = { process: 3, f: 'write' } as const;
  const late = [
    { ...common, index: 0, time: 0, type: 'invoke', value: 7 },
    { ...common, index: 1, time: 3, type: 'info', error: 'no answer in 3 ns' },
  ] as const;
  const [unknown] = tabulate(late).history;
  expect(unknown).toMatchObject({ outcome: 'info', return: Infinity, returnTime: 3 });
  const [acknowledged] = tabulate([...late, { ...common, index: 2, time: 9, type: 'ok', value: 1 }]).history;
  expect(acknowledged).toMatchObject({
    outcome: 'ok',
    return: 2,
    returnTime: 9,
    output: 1,
    error: undefined,
  });
  const [refused] = tabulate([...late, { ...common, index: 2, time: 9, type: 'fail', error: 'no' }]).history;
  expect(refused).toMatchObject({ outcome: 'fail', return: 2, returnTime: 9, error: 'no' });
  for (const type of ['ok', 'info'] as const)
    expect(() =>
      tabulate([
        ...late,
        { ...common, index: 2, time: 9, type },
        { ...common, index: 3, time: 9, type: 'info' },
      ]),
    ).toThrow(`event ${type === 'ok' ? 3 : 2}: process 3 completes write, but has no pending operation`);
});

test('columns hold any processes, times and numbers of names, and lose nothing', async () => {
  const time = fc.oneof(fc.nat(), fc.integer(), fc.maxSafeInteger(), fc.double()).map((any) => any + 0);
  const process = fc.oneof(
    fc.integer(),
    fc.integer({ min: -130, max: 130 }),
    fc.constantFrom(32_767, 32_768, -32_769),
  );
  const row = fc.record({
    process,
    callTime: time,
    returnTime: time,
    type: fc.constantFrom('ok', 'fail', 'info', 'none'),
  });
  const rows = fc.uniqueArray(row, { minLength: 1, selector: (one) => one.process });
  // The number of filler operations to insert before the generated operations. 1020 fillers nearly exhaust the initial
  // capacity of the history table, so the table must grow to hold the rest.
  const filled = fc.constantFrom(0, 1020);
  const losesNothing = (
    drawn: typeof rows extends fc.Arbitrary<infer Rows> ? Rows : never,
    before: number,
  ): void => {
    const all = [
      ...Array.from({ length: before }, (_, i) => ({
        process: 0,
        callTime: i,
        returnTime: i + 1,
        type: 'fail',
      })),
      ...drawn,
    ];
    const expected = all.map(({ process, callTime, returnTime, type }, i) => ({
      process,
      key: `k${i}`,
      node: `n${i}`,
      callTime,
      ...(type === 'none' ? { returnTime: Infinity, error: undefined } : { returnTime, error: `e${i}` }),
    }));
    const { history } = tabulate(
      expected.flatMap(({ process, key, node, callTime, returnTime, error }, i) => [
        { type: 'invoke', f: 'read', process, key, node, time: callTime },
        ...(error ? [{ type: all[i].type, f: 'read', process, error, time: returnTime }] : []),
      ]),
    );
    const from = Math.max(0, before - 100);
    const last = select(history, [...all.keys()].slice(from));
    expect([...last]).toMatchObject(expected.slice(from));
    expect([...history].slice(from)).toMatchObject(expected.slice(from));
    const copy = historyWith(dataOf(history));
    expect([0, from].map((id) => copy.operation(id))).toMatchObject([expected[0], expected[from]]);
    expect([...history.callTime].join()).toBe(expected.map((one) => one.callTime).join());
    expect([...history.returnTime].join()).toBe(expected.map((one) => one.returnTime).join());
  };
  await fc.assert(fc.property(rows, filled, losesNothing));
  losesNothing((await fc.sample(rows, { numRuns: 1 }))[0], 2 ** 15 + 2);
});

test('a history that does not fit into memory is rejected before it is read', () => {
  const builder = new TableBuilder();
  builder.expect(1e6);
  expect(() => builder.expect(1e12)).toThrow(HistoryTooLong);
  expect(() => builder.expect(1e12)).toThrow(/1000000 million operations.* 52000 GB/);
});

test('an end may move its operation to another session, and so may a second info', () => {
  const sessionsOf = (...ends: readonly (readonly [type: string, session?: number])[]): number[] => [
    ...tabulate([
      { process: 0, f: 'write', type: 'invoke', session: 5 },
      ...ends.map(([type, session]) => ({ process: 0, f: 'write', type, session })),
    ]).history.session,
  ];
  expect(sessionsOf(['ok'])).toEqual([5]);
  expect(sessionsOf(['ok', 6])).toEqual([6]);
  expect(sessionsOf(['info', 6], ['ok'])).toEqual([6]);
  expect(sessionsOf(['info'], ['ok', 6])).toEqual([6]);
  expect(sessionsOf(['info'], ['info', 6])).toEqual([6]);
  expect(() => sessionsOf(['info'], ['info', 5])).toThrow('has no pending operation');
  expect(() => sessionsOf(['ok'], ['info', 6])).toThrow('has no pending operation');
});
