import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Checker, Verdict } from '../../checker.ts';
import type { History, Operation, PlainEvent } from '../../history.ts';
import { select } from '../../history/table.ts';
import { tabulate } from '../../history/tabulate.ts';
import { linearizable } from '../../linearizable/linearizable.ts';
import { casRegister } from '../../linearizable/models/register.ts';
import { onFixedSeed, runs, unlimited } from '../../linearizable/testing/reference-comparison.ts';
import { historyFromPicture } from '../../testing/history-from-picture.ts';
import { staleness } from '../staleness/staleness.ts';
import { leastDelta, leastK } from '../staleness/testing/brute-force.ts';
import { regularRegister, safeRegister, stronglyRegularRegister } from './regular.ts';
import { satisfiedConditions } from './testing/brute-force.ts';

interface Drawn {
  readonly f: string;
  readonly at: number;
  readonly end: number;
  readonly input?: unknown;
  readonly output?: unknown;
}

function historyOf(operations: readonly Drawn[]): History {
  const events = operations.flatMap(({ f, at, end, input, output }, process): PlainEvent[] => [
    { time: at * 1e6, process, type: 'invoke', f, value: input },
    { time: end * 1e6, process, type: 'ok', f, value: output },
  ]);
  return tabulate(events.filter(({ time }) => time !== Infinity).toSorted((a, b) => a.time! - b.time!))
    .history;
}

/**
 * Generates histories of up to six operations, at most four of which write. With `repeats`, values can repeat and can
 * be deleted.
 */
const histories = (repeats: boolean): fc.Arbitrary<History> =>
  fc
    .array(
      fc.record({
        kind: fc.constantFrom(
          'write',
          'write',
          'read',
          'swap',
          'refusal',
          'refusal',
          repeats ? 'delete' : 'read',
        ),
        length: fc.constantFrom(5, 5, 5, 15, 25, 45),
        back: fc.constantFrom(1, 1, 2, 2, 3, 0),
        isUnknown: fc.constantFrom(false, false, false, false, true),
      }),
      { minLength: 3, maxLength: 6 },
    )
    .filter((all) => all.filter(({ kind }) => /write|swap|delete/.test(kind)).length <= 4)
    .map((all) => {
      const written: (number | null)[] = [null];
      return historyOf(
        all.map(({ kind, length, back, isUnknown }, i): Drawn => {
          const times = { at: 10 * i, end: 10 * i + length + i / 10 };
          const value = repeats ? 1 + (i % 2) : written.length;
          const seen = back === 0 ? value + (repeats ? 0 : 1) : (written.at(-back) ?? null);
          if (kind === 'read') return { ...times, f: 'read', output: seen };
          if (kind === 'refusal') return { ...times, f: 'cas', input: [seen, 99], output: false };
          written.push(kind === 'delete' ? null : value);
          if (kind === 'delete') return { ...times, f: 'delete' };
          if (kind === 'write')
            return { ...times, ...(isUnknown && { end: Infinity }), f: 'write', input: value };
          return {
            ...times,
            ...(isUnknown && !repeats && { end: Infinity }),
            f: 'cas',
            input: [seen, value],
            output: true,
          };
        }),
      );
    });

/**
 * Yields every history that can result from replacing each compare-and-set in `history` with equivalent plain reads and
 * writes.
 */
function* meanings(history: History, isSafe: boolean): Generator<History> {
  const all = [...history];
  const pair = ({ input }: Operation): readonly unknown[] => input as readonly unknown[];
  const valueOf = (op: Operation): unknown => (op.f === 'cas' ? pair(op)[1] : (op.input ?? null));
  const writes = all.filter(({ f, output }) => f !== 'read' && output !== false);
  const isVisible = (write: Operation, until: number): boolean => write.callTime < until;
  /**
   * Returns the latest time at which a compare-and-set could have read its expected value. If its outcome is unknown,
   * we look at the operations that depend on the value it wrote, and use the earliest of their return times.
   */
  const endOf = (op: Operation, path: readonly Operation[] = []): number => {
    if (op.outcome === 'ok') return op.returnTime;
    const dependent = all.filter(
      (other) =>
        !path.includes(other) &&
        (other.f === 'read'
          ? other.output
          : other.f === 'cas' && other.output !== false && pair(other)[0]) === valueOf(op),
    );
    return Math.min(...dependent.map((other) => endOf(other, [...path, other])));
  };
  const choices = all.map((op): Drawn[][] => {
    const times = { at: op.callTime / 1e6, end: op.returnTime / 1e6 };
    if (op.f === 'read') return [[{ ...times, f: 'read', output: op.output }]];
    const write = { ...times, f: 'write', input: valueOf(op) };
    const end = endOf(op, [op]);
    if (op.f !== 'cas' || end === Infinity || (isSafe && op.outcome === 'info')) return [[write]];
    if (end < op.callTime) return [];
    const others = writes.filter((other) => other !== op && isVisible(other, end));
    if (isSafe && others.some(({ returnTime }) => returnTime > op.callTime))
      return [op.output === false ? [] : [write]];
    const read = (output: unknown): Drawn => ({
      at: times.at - 0.02,
      end: end / 1e6 + 0.01,
      f: 'read',
      output,
    });
    if (op.output === false)
      return [...new Set([null, ...others.map(valueOf)])]
        .filter((value) => value !== pair(op)[0])
        .map((value) => [read(value)]);
    // A compare-and-set cannot read the value that it writes itself. If no other write happens while it runs, we may
    // assume that it read the register at the very start.
    const isAlone =
      isSafe || !others.some((other) => valueOf(other) === pair(op)[0] && other.callTime > op.callTime);
    return [
      [
        {
          ...read(pair(op)[0]),
          ...(isAlone && (isSafe || pair(op)[0] === valueOf(op)) && { end: times.at - 0.01 }),
        },
        write,
      ],
    ];
  });
  function* combine(rest: readonly Drawn[][][], chosen: readonly Drawn[]): Generator<History> {
    if (rest.length === 0) yield historyOf(chosen);
    else for (const choice of rest[0]) yield* combine(rest.slice(1), [...chosen, ...choice]);
  }
  yield* combine(choices, []);
}

const verdictOf = (checker: Checker, history: History): Verdict =>
  checker.check(history, unlimited()) as Verdict;
const someMeaning =
  (holds: (meaning: History) => boolean, isSafe = false) =>
  (history: History) =>
    [...meanings(history, isSafe)].some(holds);

const MODELS: readonly (readonly [name: string, checker: Checker, holds: (history: History) => boolean])[] = [
  ['safe', safeRegister(), someMeaning((meaning) => satisfiedConditions(meaning).safe, true)],
  ['regular', regularRegister(), someMeaning((meaning) => satisfiedConditions(meaning).regular)],
  [
    'strongly regular',
    stronglyRegularRegister(),
    someMeaning((meaning) => satisfiedConditions(meaning)['strongly regular']),
  ],
  [
    '1-atomic',
    staleness({ k: 1 }),
    (history) => verdictOf(linearizable(casRegister) as Checker, history).valid === true,
  ],
  ['2-atomic', staleness({ k: 2 }), someMeaning((meaning) => leastK(meaning, null, 3) <= 2)],
  ['Δ-atomic', staleness({ deltaMs: 12 }), someMeaning((meaning) => leastDelta(meaning) <= 12e6)],
];

test.each(MODELS)(
  '%s: compare-and-sets are judged as by trying all that they may have found',
  async (name, checker, holds) => {
    const verdicts = new Set<unknown>();
    for (const repeats of [false, true])
      await fc.assert(
        fc.property(histories(repeats), (history) => {
          const { valid, reason = '', anomalies } = verdictOf(checker, history);
          verdicts.add(valid);
          if (
            valid === 'unknown' &&
            (/^(no|every) read/.test(reason) || (repeats && !/^(safe|regular)/.test(name)))
          )
            return;
          expect(valid).toBe(holds(history));
          for (const { operations } of anomalies)
            expect(verdictOf(checker, select(history, operations)).valid).toBe(false);
        }),
        { numRuns: Math.max(runs(100), 30) },
      );
    onFixedSeed(() => {
      expect([...verdicts]).toEqual(expect.arrayContaining([true, false]));
    });
  },
);

test.each([
  [
    'A |─ write 1 ─| |─ cas [1,2] → false ─|',
    /cas \[1,2\].* was rejected, although client 0’s write of 1 had completed/,
  ],
  ['A |─ write 1 ─| |─ cas [7,2] → true ─|', /cas \[7,2\].* succeeded, although no write of 7 had begun/],
  [
    'A |─ write 1 ─| |─ write 2 ─| |─ cas [1,1] → true ─|',
    /succeeded, although client 0’s write of 2 had overwritten 1/,
  ],
  [
    'A |─ cas [7,2] ─?\nB                  |─ read → 2 ─|',
    /succeeded \(client 1’s read depends on its write\), although/,
  ],
])('the explanation names the compare-and-set: %s', (picture, explanation) => {
  expect(verdictOf(regularRegister(), historyFromPicture(picture)).anomalies[0]?.explanation).toMatch(
    explanation,
  );
});
