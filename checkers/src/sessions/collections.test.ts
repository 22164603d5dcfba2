import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { Verdict } from '../checker.ts';
import { checkersOf, SESSION_MODELS, type ModelName } from '../consistency-models.ts';
import type { History } from '../history.ts';
import { tabulate } from '../history/tabulate.ts';
import { runs, unlimited } from '../linearizable/testing/reference-comparison.ts';
import { historyFromPicture } from '../testing/history-from-picture.ts';
import { seededRandom } from '../testing/seeded-random.ts';
import { SESSION_GUARANTEES, type SessionGuarantee } from './guarantees.ts';
import { sessions } from './sessions.ts';

/** An operation in a history without concurrency. `value` is the input of an update, or the result of a read. */
interface Action {
  readonly session: number;
  readonly f: string;
  readonly key: string;
  readonly value: unknown;
  readonly node?: string;
  readonly type?: 'info' | 'fail';
}

function historyOf(actions: readonly Action[]): History {
  const events = actions.flatMap(({ value, type = 'ok', session, node, ...common }, process) => {
    const [input, output] = common.f === 'read' ? [undefined, value] : [value, undefined];
    return [
      { ...common, process, session, node, time: 2 * process, type: 'invoke', value: input },
      { ...common, process, time: 2 * process + 1, type, value: output },
    ];
  });
  return tabulate(events).history;
}

/**
 * Parses operations such as `A add x 1` and `B read x [1]`. `add?` is an add that gets no response, and `add!` is an
 * add that fails.
 */
function parse(text: string): History {
  return historyOf(
    text.split(', ').map((action): Action => {
      const [session, verb, key, value] = action.split(' ');
      const type = verb.endsWith('?') ? 'info' : verb.endsWith('!') ? 'fail' : undefined;
      return {
        session: session.charCodeAt(0),
        f: verb.replace(/\W/, ''),
        key,
        value: JSON.parse(value),
        type,
      };
    }),
  );
}

const verdictOf = (model: ModelName, history: History): Verdict =>
  checkersOf([model])[0].check(history, unlimited()) as Verdict;

const SINGLE = ['read-your-writes', 'monotonic-reads', 'monotonic-writes', 'writes-follow-reads'] as const;

test.for<readonly [string, ...string[]]>([
  ['A add x 1, A read x [1], A add x 2, A read x [1]', 'read-your-writes'],
  ['A add x 1, B add x 2, C read x [1,2], C read x [2]', 'monotonic-reads'],
  ['A add x 1, A add x 2, B read x [2]', 'monotonic-writes'],
  ['A add x 1, A add y 2, B read y [2], B read x []', 'monotonic-writes'],
  ['A add x 1, B read x [1], B add x 2, C read x [2]', 'writes-follow-reads'],
  ['A add x 1, B add x 1, C read x [1], C read x []', 'monotonic-reads'],
  ['A add x 1, A remove x 1, A read x [1]', 'read-your-writes'],
  ['A add x 1, A read x [], B remove x 1', 'read-your-writes'],
  ['A add x 1, B remove x 1, C read x [1], C read x [], C read x [1]', 'monotonic-reads'],
  ['A add x 1, A remove x 1, A add x 2, B read x [1,2]', 'monotonic-writes'],
  ['A add x 1, A add x 2, B read x [2], C remove x 1', 'monotonic-writes'],
  ['A add x 1, A read x [1,7]', ...SINGLE],
  ['A add x 1, A read x [1,1]', ...SINGLE],
  ['A add! x 1, B read x [1]', ...SINGLE],
  ['B read x [1], A add x 1', ...SINGLE],
  ['A add x 1, B read x [], A read x [1], B read x [1]'],
  ['A add? x 1, A read x [], A read x [1]'],
  ['A add x 1, B remove x 1, A read x []'],
  // In an observed-remove set, both additions win over the removals.
  ['A add x 1, A remove x 2, B add x 2, B remove x 1, A read x [1,2], B read x [1,2]'],
  // The following histories use counters.
  ['A add x 1, A add x 1, A read x 1', 'read-your-writes'],
  ['A add x 1, B add x 1, C read x 2, C read x 1', 'monotonic-reads'],
  ['A add x 1, B add x 10, C read x 1, C read x 10', 'monotonic-reads'],
  ['A add x 1, A add x 10, B read x 10', 'monotonic-writes'],
  ['A add x 1, A add x 1, A add y 1, B read y 1, B read x 1', 'monotonic-writes'],
  ['A add x 1, B read x 1, B add y 1, C read y 1, C read x 0', 'writes-follow-reads'],
  ['A add x 5, A decrement x 2, A read x 5', 'read-your-writes'],
  ['A add x 2, A add x 4, B read x 3', ...SINGLE],
  ['B read x 1, A add x 1', ...SINGLE],
  ['A add x 2, B add x -1, C read x 2, C read x 1'],
  ['A add x 0.1, A add x 0.2, A read x 0.3, B read x 0.1'],
])('%s', ([text, ...broken]) => {
  const history = parse(text);
  expect(SINGLE.filter((model) => verdictOf(model, history).valid === false)).toEqual(broken);
  expect(verdictOf('causal', history).valid).toBe(broken.length === 0);
});

test.for([
  'A add x 1, B add x 2, A read x [1], B read x [2]',
  'A add x 1, A read x [1], B add x 2, B read x [2]',
])('only sequential consistency forbids that two sessions each miss the other’s addition: %s', (text) => {
  const history = parse(text);
  expect(SESSION_MODELS.filter((model) => verdictOf(model, history).valid !== true)).toEqual(['sequential']);
});

test('a removal depends on the addition that its session has read', () => {
  const history = parse('A add x 1, B read x [1], B remove x 1, B add x 2, C read x [1,2]');
  expect(verdictOf('causal', history).valid).toBe(false);
});

test.for(['A add x 1, B add x 2, C read x 1, D read x 2', 'A add x 1, B add y 1, A read y 0, B read x 0'])(
  'only sequential consistency forbids the sums of %s',
  (text) => {
    expect(SESSION_MODELS.filter((model) => verdictOf(model, parse(text)).valid === false)).toEqual([
      'sequential',
    ]);
  },
);

test('counters are sequential exactly if the same additions to sets are', async () => {
  await fc.assert(
    fc.property(fc.nat(), (seed) => {
      const ofSet = replicated('set', SESSION_GUARANTEES, seed, 12).flatMap((action) =>
        action.type ? [] : { ...action, node: undefined },
      );
      // Without an addition, a counter cannot be told from a register.
      fc.pre(ofSet.some(({ f }) => f === 'add'));
      const [expected, found] = [ofSet, asCounter(ofSet)].map(
        (actions) => verdictOf('sequential', historyOf(actions)).valid,
      );
      expect(found === false).toBe(expected === false);
    }),
    { numRuns: runs(100) },
  );
});

test('the result of an increment counts as a read', () => {
  const increments = (second: string) =>
    historyFromPicture(`
      A |─ increment → 1 ─|
      ${second}                     |─ increment → 1 ─|`);
  expect(verdictOf('sequential', increments('B')).valid).toBe(false);
  expect(verdictOf('causal', increments('B')).valid).toBe(true);
  expect(
    verdictOf('read-your-writes', historyFromPicture('A |─ increment → 1 ─| |─ increment → 1 ─|')).valid,
  ).toBe(false);
});

test('a counter that lacks an addition since the session’s last read violates two guarantees together', () => {
  const history = parse('A add x 1, A add x 1, B read x 1, B add x 1, B read x 1');
  const { anomalies } = sessions().check(history, unlimited()) as Verdict;
  expect(anomalies).toMatchObject([{ kind: 'missed addition', key: 'x', impossible: 4 }]);
});

test('sums that show no addition of another session cannot refute monotonic writes', () => {
  const history = parse('A add x 1, B add x 1, C read x 1');
  expect(verdictOf('monotonic-writes', history).reason).toContain('test a set instead');
});

test('sets beside registers are not judged', () => {
  expect(verdictOf('causal', parse('A add x 1, A write y 2, A read x []')).reason).toContain(
    'cannot be interpreted',
  );
});

type Kind = 'set' | 'set with removals' | 'counter' | 'counter with decreases';

interface Update {
  readonly key: string;
  readonly value: number;
  /** If this update is a removal, the additions that it cancels, which are those that its node had already received. */
  readonly removes?: readonly Update[];
  readonly dependencies: readonly Update[];
}

/**
 * Simulates a store that provides the given session guarantees as Terry et al. (1994) describe them, and otherwise
 * delivers updates in any order. Its sets are observed-remove sets. An update of a set also depends on its node's
 * earlier updates of the same element.
 */
function replicated(
  kind: Kind,
  guarantees: readonly SessionGuarantee[],
  seed: number,
  length: number,
): Action[] {
  const random = seededRandom(seed);
  const below = (limit: number): number => Math.floor(random() * limit);
  const nodes = [0, 1, 2].map(() => new Set<Update>());
  const users = [0, 1, 2, 3].map(() => ({ written: [] as Update[], read: [] as Update[] }));
  const all: Update[] = [];
  const deliver = (node: Set<Update>, updates: readonly Update[]): void => {
    for (const update of updates.filter((each) => !node.has(each))) {
      node.add(update);
      deliver(node, update.dependencies);
    }
  };
  return Array.from({ length }, (_, i): Action => {
    deliver(
      nodes[below(3)],
      all.slice(-10).filter(() => below(3) === 0),
    );
    const [session, at, key] = [below(4), below(3), 'xy'[below(2)]];
    const [user, node, common] = [users[session], nodes[at], { session, key, node: `n${at}` }];
    const required = (ofWrites: SessionGuarantee, ofReads: SessionGuarantee): Update[] => [
      ...(guarantees.includes(ofWrites) ? user.written : []),
      ...(guarantees.includes(ofReads) ? user.read : []),
    ];
    const present = (): Update[] => [...node].filter((update) => update.key === key);
    if (below(2) === 0) {
      deliver(node, required('read your writes', 'monotonic reads'));
      user.read.push(...present());
      const removed = present().flatMap(({ removes = [] }) => removes);
      const values = present().flatMap((one) => (one.removes || removed.includes(one) ? [] : one.value));
      const value = kind.startsWith('set') ? [...new Set(values)] : values.reduce((a, b) => a + b, 0);
      return { ...common, f: 'read', value };
    }
    const dependencies = required('monotonic writes', 'writes follow reads');
    deliver(node, dependencies);
    const amount =
      [1, 1, 2, 5, 20][below(5)] * (kind === 'counter with decreases' && below(3) === 0 ? -1 : 1);
    const value = kind === 'set' ? i : kind === 'set with removals' ? below(4) : amount;
    const earlier = kind === 'set with removals' ? present().filter((one) => one.value === value) : [];
    const isRemoval = kind === 'set with removals' && below(3) === 0;
    const update = {
      key,
      value,
      dependencies: [...dependencies, ...earlier],
      ...(isRemoval && { removes: earlier }),
    };
    all.push(update);
    node.add(update);
    const isAnswered = below(20) > 0;
    if (isAnswered) user.written.push(update);
    return { ...common, f: isRemoval ? 'remove' : 'add', value, type: isAnswered ? undefined : 'info' };
  });
}

/**
 * Converts actions on sets into actions on counters. Each element becomes a power of two, so a sum reveals which
 * additions it includes.
 */
function asCounter(ofSets: readonly Action[]): Action[] {
  return ofSets.map(({ value, ...action }) => ({
    ...action,
    value: [value as number | number[]].flat().reduce((sum, element) => sum + 2 ** element, 0),
  }));
}

describe.for(['set', 'set with removals', 'counter', 'counter with decreases'] as const)(
  'a replicated %s',
  (kind) => {
    test('causes no false positive under the guarantees that it provides', async () => {
      await fc.assert(
        fc.property(fc.nat(), fc.subarray([...SESSION_GUARANTEES], { minLength: 1 }), (seed, guarantees) => {
          const history = historyOf(replicated(kind, guarantees, seed, 40));
          const { anomalies } = sessions({ guarantees }).check(history, unlimited()) as Verdict;
          expect(anomalies).toEqual([]);
        }),
        { numRuns: runs(40) },
      );
    });

    test('is causal if it keeps all four', async () => {
      await fc.assert(
        fc.property(fc.nat(), (seed) => {
          expect(verdictOf('causal', historyOf(replicated(kind, SESSION_GUARANTEES, seed, 40))).valid).toBe(
            true,
          );
        }),
        { numRuns: runs(20) },
      );
    });
  },
);

test.for(SESSION_GUARANTEES)('sets and counters that keep no guarantee violate %s', (guarantee) => {
  for (const kind of ['set', 'counter'] as const) {
    const verdicts = [1, 2, 3, 4, 5].map(
      (seed) =>
        sessions({ guarantees: [guarantee] }).check(
          historyOf(replicated(kind, [], seed, 60)),
          unlimited(),
        ) as Verdict,
    );
    expect(
      verdicts.map(({ valid }) => valid),
      kind,
    ).toContain(false);
  }
});

test('a counter whose sums show all their additions gets the verdict of the same history as a set', async () => {
  await fc.assert(
    fc.property(
      fc.nat(),
      fc.subarray([...SESSION_GUARANTEES]),
      fc.constantFrom(...SINGLE),
      (seed, kept, model) => {
        // Remove the node names. Otherwise, the checker might excuse a violation in the set's history by assuming that
        // a node rolled back.
        const ofSet = replicated('set', kept, seed, 14).map((action) => ({ ...action, node: undefined }));
        const [expected, found] = [ofSet, asCounter(ofSet)].map(
          (actions) => verdictOf(model, historyOf(actions)).valid,
        );
        expect(found === false).toBe(expected === false);
      },
    ),
    { numRuns: runs(200) },
  );
});
