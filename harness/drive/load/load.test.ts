import type { Operations } from 'knossos-js';
import { expect, test } from 'vitest';
import { NotApplied, type Call, type Connection } from '../../client.ts';
import { EnvironmentError } from '../../errors.ts';
import type { Phase } from '../../record/plan.ts';
import type { Observation, OperationGenerator } from '../../workload.ts';
import { msOf, never, play, type Script } from '../testing/scripted-load.ts';

const main = (more: Partial<Phase> = {}): Phase => ({
  name: 'main',
  seconds: 1,
  faultsAllowed: true,
  ...more,
});
const final: Phase = { name: 'final', seconds: 1, faultsAllowed: false };

/**
 * Returns a generator that invokes `f` with the values 0, 1, 2 and so on, at most `limit` times, and then waits. It
 * also waits when the driver asks it to read a key that was just written.
 */
function repeating(
  f: string,
  limit = Infinity,
  seen: Observation<Operations>[] = [],
): OperationGenerator<Operations> {
  let value = 0;
  return {
    next: ({ written }) =>
      written !== undefined || value >= limit ? 'wait' : { f, key: 'x', value: value++ },
    observe: (event) => void seen.push(event),
  };
}

type Behavior = (call: Call, connection: Connection) => unknown;
const answer: Behavior = () => 7;
const refuse: Behavior = () => Promise.reject(new NotApplied('refused'));
const reset: Behavior = () => Promise.reject(new Error('reset'));
const answerCircular: Behavior = () => {
  const list: unknown[] = [];
  return list.push(list) && list;
};
const late =
  (behavior: Behavior): Behavior =>
  (call, connection) =>
    connection.time.sleep(299).then(() => behavior(call, connection));

/** Runs one client that invokes `f` twice. `behavior` determines what happens in the first call. */
async function twice(f: string, behavior: Behavior, more: Partial<Script> = {}) {
  const seen: Observation<Operations>[] = [];
  const acknowledged: number[] = [];
  const connections = new Set<Connection>();
  const played = await play({
    clients: 1,
    phases: [main()],
    source: () => repeating(f, 2, seen),
    onWrite: (_, invokedAt) => acknowledged.push(msOf(invokedAt)),
    perform: (_, call, connection) => (
      connections.add(connection),
      call.value === 0 ? behavior(call, connection) : 7
    ),
    returnsObjects: true,
    ...more,
  });
  return { ...played, seen, acknowledged, connections: connections.size };
}

// Each row gives the operation, a description, and the client's behavior. The remaining columns are the expected
// results:
// - the outcome in the history, and its time in ms
// - the outcome that the workload observes
// - whether the next operation uses a new process
// - the number of clients that were opened
// - the number of late responses
test.each([
  ['write', 'an answer', answer, 'ok', 1, 'ok', false, 1, 0],
  ['read', 'an answer', answer, 'ok', 1, 'ok', false, 1, 0],
  ['write', 'a refusal', refuse, 'fail', 1, 'fail', false, 1, 0],
  ['read', 'a refusal', refuse, 'fail', 1, 'fail', false, 1, 0],
  ['write', 'another error', reset, 'info', 1, 'info', true, 2, 0],
  ['read', 'another error', reset, 'fail', 1, 'fail', false, 2, 0],
  ['write', 'an answer that is not JSON', answerCircular, 'info', 1, 'info', true, 2, 0],
  ['write', 'no answer', never, 'info', 100, 'info', true, 2, 0],
  ['read', 'no answer', never, 'fail', 1000, 'info', true, 2, 0],
  ['write', 'a late answer', late(answer), 'ok', 300, 'info', true, 2, 1],
  ['read', 'a late answer', late(answer), 'ok', 300, 'info', true, 2, 1],
  ['write', 'a late refusal', late(refuse), 'fail', 300, 'info', true, 2, 1],
  ['write', 'a late error', late(reset), 'info', 100, 'info', true, 2, 0],
  ['read', 'a late error', late(reset), 'fail', 300, 'info', true, 2, 0],
  ['write', 'a late answer that is not JSON', late(answerCircular), 'info', 100, 'info', true, 2, 0],
] as const)(
  'a %s with %s',
  async (f, what, behavior, outcome, ms, observed, isRetired, clients, lateAnswers) => {
    const { operations, load, seen, acknowledged, connections } = await twice(f, behavior);
    const [first, second] = operations;
    const output = outcome === 'ok' ? 7 : undefined;
    expect(operations).toMatchObject([
      { process: 0, outcome, output, returnTime: ms * 1e6 },
      { process: isRetired ? 1 : 0, outcome: 'ok' },
    ]);
    expect(seen.slice(0, 2)).toEqual([
      { process: 0, type: 'invoke', f, key: 'x', value: 0 },
      {
        process: 0,
        type: observed,
        f,
        key: 'x',
        ...(observed === 'ok' && { value: 7 }),
        ...(what === 'a refusal' && { isRefused: true }),
      },
    ]);
    expect(connections).toBe(clients);
    const countOf = (wanted: string): number => operations.filter((one) => one.outcome === wanted).length;
    expect(load.counts).toEqual({
      invoked: 2,
      ok: countOf('ok'),
      failed: countOf('fail'),
      unknown: countOf('info'),
      late: lateAnswers,
      shed: 0,
    });
    expect(load.acknowledgedWrites).toBe(f === 'write' ? countOf('ok') : 0);
    const inTime = observed === 'ok' ? [first, second] : [second];
    expect(acknowledged).toEqual(f === 'write' ? inTime.map((one) => msOf(Number(one?.callTime))) : []);
  },
);

test.each([
  ['write', 'that the workload wants no late answer for', { ignoreLateAnswers: new Set(['write']) }, 'info'],
  ['read', 'that the workload wants no late answer for', { ignoreLateAnswers: new Set(['read']) }, 'fail'],
  ['read', 'of the final phase', { phases: [final] }, 'fail'],
] as const)('a %s %s is given up at its deadline', async (f, _, more, outcome) => {
  const abortedAt: number[] = [];
  const behavior: Behavior = (call, connection) => {
    call.signal.addEventListener('abort', () => abortedAt.push(msOf(connection.time.now())));
    return late(answer)(call, connection);
  };
  const { operations } = await twice(f, behavior, more);
  expect(operations[0]).toMatchObject({ outcome, returnTime: 100e6 });
  expect(abortedAt).toEqual([100]);
});

test('a late response counts in the final phase, but not once the next phase has begun', async () => {
  expect((await twice('write', late(answer), { phases: [final] })).operations[0]?.outcome).toBe('ok');
  const { operations } = await twice('write', late(answer), {
    phases: [main({ seconds: 0.2 }), final],
    source: ({ name }) => repeating('write', name === 'main' ? 1 : 0),
  });
  expect(operations).toMatchObject([{ outcome: 'info' }]);
});

test('a phase ends when its last operation has, and invokes nothing after its time', async () => {
  const { operations } = await play({
    clients: 2,
    phases: [main({ seconds: 0.1 }), { ...final, seconds: 0.01 }],
    source: ({ name }) => repeating(name === 'main' ? 'write' : 'read'),
    perform: (_, __, { time }) => time.sleep(59),
  });
  expect(operations.map(({ f, callTime, outcome }) => `${f} ${msOf(callTime)} ${outcome}`)).toEqual(
    ['write 0 ok', 'write 60 ok', 'read 120 ok'].flatMap((line) => [line, line]),
  );
});

test('each operation has its own deadline', async () => {
  const { operations } = await play({ source: () => repeating('write'), perform: never, reads: new Set() });
  expect(operations.length).toBeGreaterThan(20);
  expect(new Set(operations.map((one) => one.returnTime - one.callTime))).toEqual(new Set([100e6]));
  expect(new Set(operations.map(({ process }) => process)).size).toBe(operations.length);
});

test('the pause after a failure doubles up to 320 ms, and a success resets it', async () => {
  const { operations } = await play({
    clients: 1,
    phases: [main({ seconds: 2 })],
    source: () => repeating('write', 10),
    perform: (_, call, connection) => call.value === 7 || refuse(call, connection),
  });
  const pauses = operations.slice(1).map((one, i) => msOf(one.callTime - Number(operations[i]?.returnTime)));
  expect(pauses).toEqual([10, 20, 40, 80, 160, 320, 320, 0, 10]);
});

test('arrivals at which all clients are busy are counted', async () => {
  const script = { source: () => repeating('write'), reads: new Set<string>() };
  const free = (await play(script)).load.counts;
  const busy = (await play({ ...script, clients: 1, perform: (_, __, { time }) => time.sleep(50) })).load
    .counts;
  expect([free.shed, Math.round(free.invoked / 50)]).toEqual([0, 2]);
  expect(busy.invoked).toBeLessThan(20);
  expect(Math.round((busy.invoked + busy.shed) / 50)).toBe(2);
});

test('a plan may select some of the operations that the workload generates', async () => {
  const phases = [main({ perSecond: 100, operations: [1, 4] })];
  const { operations } = await play({ phases, source: () => repeating('write') });
  expect(operations.map(({ input }) => input)).toEqual([1, 4]);
});

test('an operation that the client lacks is left out, unless the workload has no other', async () => {
  const seen: Observation<Operations>[] = [];
  const { operations, text } = await play({ source: () => repeating('cas', 2, seen) });
  expect(operations).toEqual([]);
  expect(seen.map(({ type }) => type)).toEqual(['invoke', 'fail', 'invoke', 'fail']);
  expect(text.match(/"left out"/g)).toHaveLength(1);
  await expect(play({ source: () => repeating('cas') })).rejects.toThrow(
    'has no operation "cas", only read, write',
  );
});

test('a fault may pause the clients of a node, or let them only read', async () => {
  const { operations } = await play({
    source: () => ({ next: ({ readOnly }) => ({ f: readOnly ? 'read' : 'write', key: 'x', value: 1 }) }),
    prepare: ({ load }) => [load.clients.pause([{ name: 'n1' }]), load.clients.readOnly([{ name: 'n2' }])],
  });
  expect(new Set(operations.map(({ f, node }) => `${f} ${node}`))).toEqual(new Set(['read n2', 'write n3']));
});

test.each([
  [{ most: 2 }, 'read write', ['read', 'write']],
  [{ most: 2, favorsWrites: true }, 'read read write', ['write', 'write']],
  [{ most: 1, favorsWrites: true }, 'read', ['read']],
])('the burst %j of a workload that repeats "%s" invokes %j', async (burst, cycle, expected) => {
  const { operations } = await play({
    phases: [main({ perSecond: 1 })],
    source() {
      const names = cycle.split(' ');
      let turn = 0;
      return { next: () => ({ f: names[turn++ % names.length] as 'read' | 'write', key: 'x', value: 1 }) };
    },
    prepare: ({ load, time }) => time.after(1, () => load.clients.burst(burst)),
  });
  expect(operations.filter(({ callTime }) => callTime === 1e6).map(({ f }) => f)).toEqual(expected);
});

test.each([undefined, 100])(
  'a fault may limit the rate of operations, which is otherwise %s',
  async (perSecond) => {
    const { operations } = await play({
      phases: [main({ perSecond })],
      source: () => repeating('write'),
      prepare: ({ load }) => load.clients.limitRate(5),
    });
    expect(operations.length).toBeGreaterThanOrEqual(4);
    expect(operations.length).toBeLessThanOrEqual(5);
  },
);

test('an interruption gives up the pending operations', async () => {
  const interruption = new AbortController();
  const { operations } = await twice('write', never, {
    signal: interruption.signal,
    prepare: ({ time }) => time.after(50, () => interruption.abort()),
  });
  expect(operations).toMatchObject([{ outcome: 'info', returnTime: 50e6, error: 'the run was interrupted' }]);
  expect((await twice('write', answer, { signal: interruption.signal })).operations).toEqual([]);
});

test.each(['next', 'invoke', 'ok'])('the run fails with the first error of a workload (%s)', async (when) => {
  let errors = 0;
  const throwAt = (now: string): void => {
    if (now === when) throw new Error(`error ${++errors}`);
  };
  const source = (): OperationGenerator<Operations> => ({
    next: () => (throwAt('next'), { f: 'write', key: 'x', value: 1 }),
    observe: ({ type }) => throwAt(type),
  });
  await expect(play({ source, phases: [main()] })).rejects.toThrow('error 1');
});

test.each([answer, refuse, late(answer)])(
  'the run fails if an outcome cannot be written (%#)',
  async (behavior) => {
    const full = new EnvironmentError('the disk is full');
    const recorder = {
      invoke: () => 0,
      end(_: number, type: string) {
        if (type === 'info') return 0;
        throw full;
      },
    } as unknown as Script['recorder'];
    await expect(twice('write', behavior, { recorder, source: () => repeating('write', 1) })).rejects.toBe(
      full,
    );
  },
);

test('the history has the node that responded, which must be a node', async () => {
  const by = (node: string) => twice('write', ({ answeredBy }) => answeredBy(node));
  expect((await by('n2')).operations.map(({ node }) => node)).toEqual(['n2', 'n1']);
  await expect(by('db:5432')).rejects.toThrow('not the name of a node');
});

test('a client that only ever throws ends the run, unless the system rejects the operations or there were faults', async () => {
  const run = (behavior: Behavior, hadFaults: boolean) =>
    play({
      phases: [main({ perSecond: 20, seconds: 12 })],
      source: () => repeating('write'),
      perform: (_, call, connection) => behavior(call, connection),
      hadFaults: () => hadFaults,
    }).then(
      () => 'completed',
      (error: unknown) => (error instanceof EnvironmentError ? 'ended' : error),
    );
  expect([await run(reset, false), await run(reset, true), await run(refuse, false)]).toEqual([
    'ended',
    'completed',
    'completed',
  ]);
});

test('without a rate, workers that waited for a result continue as soon as it is known', async () => {
  let isWritten = false;
  const { operations } = await play({
    clients: 2,
    phases: [main({ seconds: 0.003 })],
    source: () => ({
      next: ({ process }) => (isWritten || process === 0 ? { f: 'write', key: 'x', value: process } : 'wait'),
      observe: ({ type }) => void (isWritten ||= type === 'ok'),
    }),
  });
  expect(operations.find(({ process }) => process === 1)?.callTime).toBe(operations[0]?.returnTime);
});

test('without a rate, no operation begins while the event loop is late, so that timers can run', async () => {
  const { operations } = await play({
    clients: 1,
    phases: [main({ seconds: 0.1 })],
    source: () => repeating('write'),
    // Starting with the tick at 40 ms, each periodic timer fires 25 ms late.
    prepare: ({ time }) =>
      time.after(30, () => {
        const { after } = time;
        Object.assign(time, { after: (ms: number, then: () => void) => after(ms === 20 ? 45 : ms, then) });
      }),
  });
  const calls = operations.map(({ callTime }) => msOf(callTime));
  expect(calls.filter((ms) => ms >= 70 && ms <= 85)).toEqual([70, 85]);
});
