/**
 * Some checkers report `canBe`, the states that an object could have been in. These tests compare those states with the
 * result of trying all orders of the anomaly's operations.
 */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { checkers, tabulate, type Anomaly, type Checker, type History, type Operation } from 'knossos-js';
import { print, withRegisterStates } from 'knossos-js/authoring';
import { atomicCommit, consensus } from '../workloads/rules/index.ts';
import { onFixedSeed } from '../checkers/src/linearizable/testing/reference-comparison.ts';

interface Drawn {
  readonly f: string;
  readonly input?: unknown;
  readonly output?: unknown;
}

/**
 * A specification of an object, written independently of the checkers' models. Its states are the strings that appear
 * in `canBe`.
 */
interface Specification {
  readonly checker: Checker;
  readonly operation: fc.Arbitrary<Drawn>;
  initial(shown: readonly Operation[], history: History): string;
  /** Returns the next state, or `undefined` if the operation's result is impossible in this state. */
  step(state: string, operation: Operation, anomaly: Anomaly): string | undefined;
}

const named = (name: string): Checker => checkers.get(name)?.({}) as Checker;
const draw = (f: string, input: fc.Arbitrary<unknown>, output: fc.Arbitrary<unknown>): fc.Arbitrary<Drawn> =>
  fc.record({ f: fc.constant(f), input, output });
const none = fc.constant(undefined);
const digit = fc.integer({ min: 1, max: 3 });

const register: Omit<Specification, 'checker'> = {
  operation: fc.oneof(draw('write', digit, none), draw('read', none, fc.option(digit))),
  initial: (shown) => (shown.some(({ f, output }) => f === 'read' && !output) ? 'null' : 'an older value'),
  step: (state, { f, input, output }) =>
    f === 'write' ? print(input) : state === print(output) ? state : undefined,
};

const set: Omit<Specification, 'checker'> = {
  operation: fc.oneof(draw('add', digit, none), draw('read', none, fc.subarray([1, 2, 3]))),
  initial: () => 'absent',
  step(state, { f, input, output }, { subject }) {
    const element = Number(subject?.replace('element ', ''));
    if (f === 'add') return input === element ? 'present' : state;
    return (output as number[]).includes(element) === (state === 'present') ? state : undefined;
  },
};

/** Maps each response to the decision that it implies for the transaction. The keys are the responses as JSON. */
const DECISIONS: Readonly<Record<string, string>> = {
  '"commit"': 'commit',
  '"abort"': 'abort',
  '["commit",5]': 'commit',
  '["prepared",5]': 'commit',
  '["abort",null]': 'abort',
  '["prepared",null]': 'any',
  '["commit",null]': 'none',
  '["abort",5]': 'none',
};
const nodeStates = Object.keys(DECISIONS)
  .slice(2)
  .map((text): unknown => JSON.parse(text));

const specifications: Readonly<Record<string, Specification>> = {
  'a linearizable register': { ...register, checker: named('register') },
  'a regular register': { ...register, checker: named('regular-register') },
  'a set': { ...set, checker: named('set-full') },
  'a converging set': { ...set, checker: named('convergence') },
  'a counter': {
    checker: named('counter-bounds'),
    operation: fc.oneof(draw('add', fc.constantFrom(-1, 1, 2), none), draw('read', none, fc.nat(4))),
    initial: () => '0',
    step: (state, { f, input, output }) =>
      f === 'add' ? String(Number(state) + Number(input)) : output === Number(state) ? state : undefined,
  },
  'a decision': {
    checker: consensus(),
    operation: fc.oneof(draw('propose', digit, digit), draw('learned', none, fc.option(digit))),
    initial: () => 'undecided',
    step: (state, { output }) =>
      !output
        ? state
        : ['undecided', JSON.stringify(output)].includes(state)
          ? JSON.stringify(output)
          : undefined,
  },
  'a commit': {
    checker: atomicCommit(),
    operation: fc.oneof(
      draw('transact', fc.constantFrom([5, null], [5, null], [5, 1]), fc.constantFrom('commit', 'abort')),
      draw('outcome', none, fc.constantFrom(...nodeStates)),
    ),
    initial(_, history) {
      const request = [...history].findLast(({ f, outcome }) => f === 'transact' && outcome !== 'fail');
      return JSON.stringify(request?.input) === '[5,null]' ? 'undecided' : 'abort';
    },
    step(state, { output }) {
      const needed = DECISIONS[JSON.stringify(output)] ?? 'any';
      if (needed === 'any') return state;
      return needed !== 'none' && ['undecided', needed].includes(state) ? needed : undefined;
    },
  },
};

const histories = (operation: fc.Arbitrary<Drawn>): fc.Arbitrary<History> =>
  fc
    .array(
      fc.record({
        drawn: operation,
        call: fc.nat(12),
        took: fc.integer({ min: 1, max: 4 }),
        type: fc.constantFrom('ok', 'ok', 'ok', 'ok', 'info', 'fail'),
      }),
      { minLength: 2, maxLength: 6 },
    )
    .map((all) => {
      const events = all.flatMap(({ drawn: { f, input, output }, call, took, type }, process) => {
        const common = { process, f, key: 'x', node: `n${process % 2}` };
        return [
          { ...common, type: 'invoke' as const, time: call, value: input },
          { ...common, type, time: call + took, value: type === 'ok' ? output : undefined },
        ];
      });
      return tabulate(events.toSorted((a, b) => a.time - b.time).map((event, index) => ({ ...event, index })))
        .history;
    });

/**
 * Returns the possible states after the event `now`. It considers every legal order that contains all completed
 * operations and any subset of the operations in progress.
 */
function statesAfter(
  now: number,
  state: string,
  left: readonly Operation[],
  step: (state: string, operation: Operation) => string | undefined,
): string[] {
  const later = left.flatMap((next) => {
    const isReady = next.call <= now && left.every((other) => other.return > next.call);
    const after = isReady ? step(state, next) : undefined;
    return after === undefined
      ? []
      : statesAfter(
          now,
          after,
          left.filter((other) => other !== next),
          step,
        );
  });
  return left.every((operation) => operation.return > now) ? [state, ...later] : later;
}

test.each(Object.entries(specifications))(
  'the possible states of %s are those of all legal orders',
  async (name, object) => {
    let compared = 0;
    await fc.assert(
      fc.property(histories(object.operation), async (history) => {
        const verdict = await object.checker.check(history, {
          deadline: Infinity,
          now: () => 0,
          memoryBytes: 1e9,
        });
        for (const found of verdict.anomalies) {
          const anomaly = name === 'a regular register' ? withRegisterStates(found, history) : found;
          if (anomaly.canBe === undefined) continue;
          const shown = anomaly.operations
            .map((id) => history.operation(id))
            .filter(({ outcome }) => outcome !== 'fail');
          for (const { operation, edge, states, count } of anomaly.canBe) {
            const now = operation === undefined ? -1 : history.operation(operation)[edge ?? 'call'];
            const expected = new Set(
              statesAfter(now, object.initial(shown, history), shown, (state, next) =>
                object.step(state, next, anomaly),
              ),
            );
            expect(count).toBe(expected.size);
            expect([...expected]).toEqual(expect.arrayContaining([...states]));
            expect(states).toHaveLength(Math.min(count, 8));
          }
          expect(anomaly.canBe.at(-1)).toEqual({
            operation: anomaly.impossible,
            edge: 'return',
            states: [],
            count: 0,
          });
          compared++;
        }
      }),
      { numRuns: 500 },
    );
    onFixedSeed(() => {
      expect(compared).toBeGreaterThan(20);
    });
  },
);
