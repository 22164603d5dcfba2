import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { History, Operation } from '../history.ts';
import { tabulate } from '../history/tabulate.ts';
import { onFixedSeed, runs } from '../linearizable/testing/reference-comparison.ts';
import { hasLegalOrder, historiesOf, verdictOn } from '../testing/drawn-histories.ts';
import type { MicroOperation } from './from-history.ts';
import { LEVELS } from './levels.ts';
import { listAppend } from './lists/list-append.ts';
import { rwRegister } from './registers/rw-register.ts';

const callOf = (steps: readonly MicroOperation[]): MicroOperation[] =>
  steps.map(([f, key, value]) => [f, key, f === 'r' ? null : value]);

/** Parses transactions such as `w x 1, r y null` into a history in which they run one after another. */
function inTurn(transactions: readonly string[], hasTimes = true): History {
  const events = transactions.flatMap((text, process) => {
    const steps = text.split(', ').map((step): MicroOperation => {
      const [f, key, value] = step.split(' ');
      return [f, key, JSON.parse(value)];
    });
    return [
      { process, f: 'txn', type: 'invoke', value: callOf(steps) },
      { process, f: 'txn', type: 'ok', value: steps },
    ];
  });
  return tabulate(events.map((event, time) => ({ ...event, ...(hasTimes && { time }) }))).history;
}

test.for([
  ['a value', rwRegister, ['r x 1', 'w x 1']],
  ['a repeated value', rwRegister, ['r x 1', 'w x 1', 'w x 1']],
  ['an element', listAppend, ['append x 2', 'r x []', 'r x [1,2]', 'append x 1']],
] as const)('no level allows the read of %s that is written later', ([, checker, transactions]) => {
  for (const level of LEVELS)
    expect(
      verdictOn(checker({ level }), inTurn(transactions)).anomalies.map(({ kind }) => kind),
      level,
    ).toContain('future read');
  expect(verdictOn(checker({ level: 'serializable' }), inTurn(transactions, false)).valid).toBe(true);
});

test.for(['read atomic', 'snapshot isolation', 'serializable'] as const)(
  'a later delete does not explain a fractured read under %s',
  (level) => {
    const [write, read, deletion] = ['w x 1, w y 1', 'r y 1, r x null', 'w x null'];
    expect(verdictOn(rwRegister({ level }), inTurn([write, read, deletion])).valid).toBe(false);
    expect(verdictOn(rwRegister({ level }), inTurn([write, deletion, read])).valid).toBe(true);
  },
);

test('the later delete of an absent key may be ordered before a read', () => {
  expect(verdictOn(rwRegister(), inTurn(['r x null, w y 1', 'w x null, r y null'])).valid).toBe(true);
});

test('a fractured read is found although other values repeat', () => {
  const history = inTurn(['w x 1, w y 1', 'w z 1', 'w z 1', 'r z 1, r x 1, r y null']);
  expect(verdictOn(rwRegister({ level: 'read atomic' }), history).valid).toBe(false);
});

const transactionsOf = (written: readonly (number | null)[]) =>
  historiesOf(
    fc.array(
      fc
        .array(
          fc.oneof(
            fc.tuple(fc.constant('r'), fc.constantFrom('x', 'y'), fc.constantFrom(null, 1, 2)),
            fc.tuple(fc.constant('w'), fc.constantFrom('x', 'y'), fc.constantFrom(...written)),
          ),
          { minLength: 1, maxLength: 2 },
        )
        .map((output) => ({ f: 'txn', input: callOf(output), output })),
      { minLength: 3, maxLength: 6 },
    ),
  );

/**
 * Maps each key to the versions that a read may return. `call` is the event index at which the version's writer was
 * called.
 */
type Versions = ReadonlyMap<unknown, readonly { readonly value: unknown; readonly call: number }[]>;

/**
 * Executes a transaction. A read must return the latest version, except under read committed, where it may return any
 * version.
 */
const execute =
  (keepsVersions: boolean, seesFuture = false) =>
  (before: Versions, { input, output, call, return: end }: Operation): Versions | undefined => {
    const own = new Map<unknown, unknown>();
    const versionsOf = (key: unknown) => before.get(key) ?? [{ value: null, call: -1 }];
    for (const [f, key, value] of (output ?? input) as MicroOperation[]) {
      if (f === 'w') own.set(key, value);
      const isSeen = own.has(key)
        ? own.get(key) === value
        : versionsOf(key).some((version) => version.value === value && (seesFuture || version.call < end));
      if (!isSeen && output) return undefined;
    }
    const written = Array.from(
      own,
      ([key, value]) => [key, [...(keepsVersions ? versionsOf(key) : []), { value, call }]] as const,
    );
    return new Map([...before, ...written]);
  };

test.for([
  ['read committed', [1, 2, null], false],
  ['serializable', [1, 2], false],
  // If there are deletes (`null`), the checker may attribute a read to a delete that was called later, provided that
  // the delete changes nothing. A pass then guarantees only that some serial order exists.
  ['serializable', [1, 2, null], true],
] as const)(
  '%s agrees with brute force if the values %j repeat',
  async ([level, written, mayPassWithFuture]) => {
    const seen = new Set<unknown>();
    await fc.assert(
      fc.property(transactionsOf(written), (history) => {
        const { valid } = verdictOn(rwRegister({ level }), history);
        const step = execute(level === 'read committed', mayPassWithFuture && valid === true);
        expect([hasLegalOrder(history, new Map(), step, false), 'unknown']).toContain(valid);
        seen.add(valid);
      }),
      { numRuns: runs(300) },
    );
    onFixedSeed(() => {
      expect([...seen]).toEqual(expect.arrayContaining([true, false]));
    });
  },
);
