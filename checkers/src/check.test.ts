import { expect, expectTypeOf, test } from 'vitest';
import {
  assertValid,
  causal,
  check,
  checkers,
  ILLEGAL,
  linearizable,
  listAppend,
  register,
  registerMap,
  restrictTo,
  sessions,
  tabulate,
  verify,
  type Operation,
  type PlainEvent,
  type Verdict,
} from './index.ts';

type Numbers = { read: { in: void; out: number | null }; write: { in: number; out: void } };

const done = (process: number, f: string, input?: unknown, output?: unknown) => [
  { process, type: 'invoke', f, value: input },
  { process, type: 'ok', f, value: output },
];
const write = done(0, 'write', 1);
const [fresh, stale] = [1, null].map((value) => [...write, ...done(1, 'read', undefined, value)]);

test('an array needs no indexes, times or limits', async () => {
  const verdict = await check(fresh, linearizable(register));
  expectTypeOf(verdict).toEqualTypeOf<Verdict>();
  expect(verdict).toMatchObject({ valid: true, anomalies: [] });
  expect(verify(verdict, fresh)).toBeUndefined();
  expect(await check(stale, linearizable(register))).toMatchObject({ anomalies: [{ operations: [0, 1] }] });
  expect(await registerMap(stale)).toContainEqual(
    expect.objectContaining({ promise: 'weak causal', proof: 'proven' }),
  );
});

test.each([
  [{ value: 1 }, null, 'unknown'],
  ['1', null, 'unknown'],
  ['not-found', null, true],
  ['none', 'none', true],
  ['blank', 'blank', true],
  [2, null, false],
])('a first read of %j from a register that begins with %j is %s', async (value, initial, valid) => {
  const events = [...done(1, 'read', undefined, value), ...fresh];
  const checker = linearizable({ ...register, initial });
  expect((await check(events, checker)).valid).toBe(valid);
  // Append a stale read to the history. The checker must report it, unless the first read's unexpected value has
  // already made the verdict unknown.
  expect((await check([...events, ...stale], checker)).valid).toBe(valid === 'unknown' ? valid : false);
});

test('the limits reach the checker', async () => {
  const checker = linearizable(register);
  const seen: unknown[] = [];
  const limited = {
    ...checker,
    check: (...args: Parameters<typeof checker.check>) => (seen.push(args[1]), checker.check(...args)),
  };
  await check(fresh, limited, { seconds: 10, memoryBytes: 1e8, now: () => 5 });
  expect(seen).toMatchObject([{ deadline: 10_005, memoryBytes: 1e8 }]);
});

test('assertValid throws the explanation with its operations, or why nothing is proven', async () => {
  await assertValid(fresh, linearizable(register));
  await expect(assertValid(stale, linearizable(register))).rejects.toThrow(
    /^stale read: Client 1 read and got null, .* had completed earlier\.\n +initially, the state is null\n +operation 0, client 0: write 1/,
  );
  await expect(
    assertValid([...write, ...done(1, 'get', undefined, 99)], linearizable(register)),
  ).rejects.toThrow('linearizable is undecided: the model register has no operation get');
});

test.each([
  [{ type: 'return' }, 'event 1: its type is return, but must be invoke, ok, fail or info'],
  [{ f: 'wirte' }, 'event 1: process 0 completes wirte, but its pending operation is write'],
  [{ vaule: 1 }, 'event 1: it has the field vaule'],
  [{ process: 'alice' }, 'event 1: its process is alice'],
  [{ f: undefined }, 'event 1: its f is undefined'],
])('a misspelt event is named: %o', async (mistake, message) => {
  const events = [write[0], { ...write[1], ...mistake }] as PlainEvent[];
  await expect(check(events, linearizable(register))).rejects.toThrow(message);
});

test('wrong arguments are errors for the compiler, and say what is right', async () => {
  // @ts-expect-error: a model is no checker.
  await expect(check(fresh, register)).rejects.toThrow('such as linearizable(model)');
  // @ts-expect-error: the history comes first.
  await expect(check(linearizable(register), fresh)).rejects.toThrow('must be an array of events');
  // @ts-expect-error: this method is for `check` to call.
  expect(() => linearizable(register).check(fresh)).toThrow('call check(events, checker)');
});

test('no checker takes a write that nothing reads, or an empty history, for evidence', async () => {
  const restricted = () => restrictTo(['write'], linearizable(register));
  expect(await check(fresh, restricted())).toMatchObject({ valid: 'unknown' });
  for (const [name, checker] of checkers)
    for (const events of [[], write])
      expect([name, (await check(events, checker())).valid]).toEqual([name, 'unknown']);
});

test('every operation of a model of your own is evidence, whatever its name', async () => {
  const once = linearizable({ name: 'register', initial: 0, step: (n) => (n === 0 ? 1 : ILLEGAL) });
  expect(await check(write, once)).toMatchObject({ valid: true });
});

test('a valid verdict lists no anomalies: those that the level allows are apart', async () => {
  const txn = (process: number, ...steps: unknown[]) => done(process, 'txn', steps, steps);
  const [a, b] = [txn(0, ['r', 'x', []], ['append', 'y', 1]), txn(1, ['r', 'y', []], ['append', 'x', 2])];
  const skew = [a[0], b[0], a[1], b[1], ...txn(2, ['r', 'x', [2]], ['r', 'y', [1]])];
  expect(await check(skew, listAppend({ level: 'snapshot isolation' }))).toMatchObject({
    valid: true,
    anomalies: [],
    allowed: [{ kind: 'G2-item' }],
  });
});

test('a typed history compiles with every checker', async () => {
  const { history } = tabulate<Numbers>(fresh as PlainEvent<Numbers>[]);
  for (const checker of [linearizable(register), causal(), sessions()]) await assertValid(history, checker);
  for (const checker of checkers.values()) expect(await check(history, checker())).toHaveProperty('valid');
  // @ts-expect-error: there is no such operation.
  tabulate<Numbers>([{ process: 0, type: 'invoke', f: 'put' }]);
});

test('an operation has an output if its outcome is ok', () => {
  type Read<Outcome> = Operation<Numbers> & { f: 'read'; outcome: Outcome };
  expectTypeOf<Read<'info'>['output']>().toEqualTypeOf<undefined>();
  const found = (op: Operation<Numbers>) => (op.f === 'read' && op.outcome === 'ok' ? op.output : null);
  expectTypeOf(found).returns.toEqualTypeOf<number | null>();
});
