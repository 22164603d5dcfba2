import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { check } from './check.ts';
import type { Checker } from './checker.ts';
import { counterBounds } from './invariants/counter-bounds/counter-bounds.ts';
import { setFull } from './invariants/set-full/set-full.ts';
import { totalQueue } from './invariants/total-queue/total-queue.ts';
import { uniqueIds } from './invariants/unique-ids/unique-ids.ts';
import { linearizable } from './linearizable/linearizable.ts';
import { casRegister } from './linearizable/models/index.ts';
import { stronglyRegularRegister } from './registers/regular/regular.ts';
import { staleness } from './registers/staleness/staleness.ts';
import { listAppend } from './transactions/lists/list-append.ts';
import { examplesAmong } from './verdict-from.ts';

test('every anomaly is near an example, and there are at most 40 examples', async () => {
  await fc.assert(
    fc.property(fc.array(fc.nat(10_000), { size: 'large' }), (ids) => {
      const chosen = examplesAmong(ids, (id) => [id]);
      expect(chosen.slice(0, 8)).toEqual(ids.slice(0, 8));
      expect(chosen.length).toBeLessThanOrEqual(40);
      const reach = (Math.max(...ids) + 1) / 32;
      for (const id of ids) expect(chosen.some((one) => Math.abs(one - id) < reach)).toBe(true);
    }),
  );
});

type Step = readonly [f: string, input: unknown, output: unknown];
const appends = (key: number): Step => ['txn', [['append', key, 1]], [['append', key, 1]]];
const reads = (key: number, list: readonly number[]): Step => ['txn', [['r', key, null]], [['r', key, list]]];

const overwritten = (_: number, isWrong: boolean): Step[] => [
  ['write', 1, 1],
  ['write', 2, 2],
  ['read', null, isWrong ? 1 : 2],
];

/** Each case returns the operations on one key, which show an anomaly if `isWrong` is true. */
test.each<readonly [string, Checker, (key: number, isWrong: boolean) => readonly Step[]]>([
  [
    'a stale read',
    linearizable(casRegister) as Checker,
    (_, isWrong) => [
      ['write', 1, 1],
      ['read', null, isWrong ? null : 1],
    ],
  ],
  ['a read that is too many versions behind', staleness({ k: 1 }), overwritten],
  ['a read that is too old', staleness({ deltaMs: 0 }), overwritten],
  ['an irregular read', stronglyRegularRegister(), overwritten],
  [
    'a value that nobody wrote',
    staleness(),
    (_, isWrong) => [
      ['write', 1, 1],
      ['read', null, isWrong ? 2 : 1],
    ],
  ],
  ...[0, 2].map(
    (sum) =>
      [
        `a counter that returns ${sum} for 1`,
        counterBounds(),
        (_: number, isWrong: boolean): Step[] => [
          ['add', 1, 1],
          ['read', null, isWrong ? sum : 1],
        ],
      ] as const,
  ),
  [
    'a lost element',
    setFull(),
    (_, isWrong) => [
      ['add', 1, 1],
      ['read', null, isWrong ? [] : [1]],
    ],
  ],
  [
    'a lost message',
    totalQueue(),
    (_, isWrong) => [
      ['enqueue', 1, 1],
      ['drain', null, isWrong ? [] : [1]],
    ],
  ],
  [
    'a duplicate id',
    uniqueIds(),
    (_, isWrong) => [
      ['generate', null, 1],
      ['generate', null, isWrong ? 1 : 2],
    ],
  ],
  [
    'a cycle',
    listAppend({ level: 'strict serializable' }) as Checker,
    (key, isWrong) => [appends(key), reads(key, isWrong ? [] : [1]), reads(key, [1])],
  ],
  [
    'a repeated element',
    listAppend({ level: 'strict serializable' }) as Checker,
    (key, isWrong) => [appends(key), reads(key, isWrong ? [1, 1] : [1])],
  ],
])('%s is listed, although there are many others before and after it', async (_, checker, stepsOn) => {
  const steps = Array.from({ length: 300 }, (__, key) =>
    stepsOn(key, key < 50 || key === 150 || key >= 250).map((step) => ({ key, step })),
  ).flat();
  const events = steps.flatMap(({ key, step: [f, input, output] }, process) => [
    { process, type: 'invoke' as const, time: 2 * process, f, value: input, ...(f !== 'txn' && { key }) },
    { process, type: 'ok' as const, time: 2 * process + 1, f, value: output, ...(f !== 'txn' && { key }) },
  ]);
  const { anomalies } = await check(events, checker);
  expect(anomalies.flatMap(({ operations }) => operations.map((id) => steps[id].key))).toContain(150);
  expect(anomalies.length).toBeLessThan(50);
});
