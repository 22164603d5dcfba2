import { expect, test } from 'vitest';
import type { Annotation } from '../record/annotations.ts';
import { ABANDONED, noAnswerIn } from '../support/error-kinds.ts';
import { groupsOf } from './explanations.ts';
import { judgeErrors } from './judge-errors.ts';
import { overloadIn, starvationFindings } from './overload.ts';
import {
  historyOfSmallRun,
  several,
  type SmallAnnotation,
  type SmallOperation,
  type SmallRun,
} from './testing/small-run.ts';

interface Given extends SmallRun {
  readonly end?: Extract<Annotation, { name: 'phase' }>['details'];
  readonly requires?: Parameters<typeof judgeErrors>[2]['requires'];
}

/** Judges a run of 60 s whose first write succeeds at once. Returns the numbers of unexplained and violating errors. */
function judged({ operations = [], annotations = [], faults = [], end = {}, requires = {} }: Given): string {
  const run = historyOfSmallRun({
    operations: [{ at: 0 }, ...operations],
    annotations: [[0, 'phase', 'main'], ...annotations, [60, 'phase', 'end', { details: end }]],
    faults,
  });
  const found = judgeErrors(run.history, run.annotations, { deadlineMs: 3000, requires });
  return `${found.unexplained.length} ${found.violations.length}`;
}

const error = (at: number, text = 'oops', more: Partial<SmallOperation> = {}): SmallOperation[] => [
  { at, outcome: 'info', error: text, ...more },
];
const refusal = (text: string): SmallOperation[] => error(20, text, { outcome: 'fail' });
const timeouts = (count: number, at: number) =>
  several(count, { at, outcome: 'info', error: noAnswerIn(3000) });
const busy = (since: number, until: number, slowdown?: number): SmallAnnotation => [
  59,
  'busy',
  '',
  { details: { since: since * 1e9, until: until * 1e9, ...(slowdown && { slowdown }) } },
];
const DELAY: SmallAnnotation = [20, 'delay', '', { details: { of: 'connection', until: 22e9 } }];
const SKIPPED = { from: 15, evidence: { outcome: 'skipped', reason: 'n1 died' } } as const;
const KILL = { from: 5, to: 15 };
const CRASH: SmallAnnotation = [10, 'crash', ''];
const POWER_FAILURE = { ...KILL, details: { needs: ['disk', 'kill'], leaves: 'dead' as const } };
const DAMAGE = { from: 1, to: 2, details: { outsideFaultModel: true } };
const FORBIDDEN = { operations: error(20), end: { violatingErrors: ['oops'] } };

test.each<readonly [string, Given, string]>([
  ['an error without a fault', { operations: error(20) }, '1 0'],
  [
    'an error at another node after a fault',
    { operations: error(20, 'oops', { node: 'n2' }), faults: [KILL] },
    '0 0',
  ],
  [
    'an operation that was abandoned before the final phase',
    { operations: [...error(20, ABANDONED), { at: 25 }], annotations: [[30, 'interrupted', 'a full disk']] },
    '0 0',
  ],
  ['the same message in a complete run', { operations: [...error(20, ABANDONED), { at: 25 }] }, '1 0'],
  ['an error before a fault', { operations: error(4), faults: [KILL] }, '1 0'],
  ['an error long after a fault', { operations: error(26), faults: [KILL] }, '1 0'],
  ['the same before the next fault', { operations: error(26), faults: [KILL, { from: 40, to: 41 }] }, '0 0'],
  [
    'the same before the recovery',
    { operations: error(26), faults: [KILL], end: { recoveryCheckedAt: 27e9 } },
    '0 0',
  ],
  [
    'an error before a recovery without faults',
    { operations: error(26), end: { recoveryCheckedAt: 27e9 } },
    '1 0',
  ],
  [
    'a surprise during a fault',
    { operations: error(10), faults: [KILL], end: { surpriseErrors: [{ message: 'oops' }] } },
    '1 0',
  ],
  [
    'the same with slow elections',
    { operations: error(26), faults: [KILL], requires: { electionSeconds: 10 } },
    '0 0',
  ],
  [
    'an error while a node starts',
    { operations: [...error(3, 'oops', { node: 'n2' }), { at: 4, node: 'n2' }] },
    '0 0',
  ],
  ['an error at a node that never works', { operations: error(3, 'oops', { node: 'n2' }) }, '1 0'],
  ['an error before a delay', { operations: error(19.9), annotations: [DELAY] }, '1 0'],
  ['an error soon after a delay', { operations: error(24.9), annotations: [DELAY] }, '0 0'],
  ['an error long after a delay', { operations: error(25.1), annotations: [DELAY] }, '1 0'],
  [
    'the same with slow elections',
    { operations: error(25.1), annotations: [DELAY], requires: { electionSeconds: 10 } },
    '0 0',
  ],
  ['damage during a delay', { operations: error(21, 'checksum mismatch'), annotations: [DELAY] }, '1 0'],
  ['an error after a skipped fault', { operations: error(20), faults: [SKIPPED] }, '1 0'],
  [
    'the same if the fault had already acted',
    { operations: error(20), faults: [{ ...SKIPPED, details: { undone: true } }] },
    '0 0',
  ],
  ['an error after a repair', { operations: error(20), annotations: [[15, 'step', 'repair n1']] }, '0 0'],
  [
    'an error long after a repair',
    { operations: error(26), annotations: [[15, 'step', 'repair n1']] },
    '1 0',
  ],
  ['an error long after a crash', { operations: error(50), annotations: [CRASH] }, '0 0'],
  [
    'the same just after the restart',
    { operations: error(50), annotations: [CRASH, [45, 'restarted', '']] },
    '0 0',
  ],
  [
    'the same long after the restart',
    { operations: error(50), annotations: [CRASH, [30, 'restarted', '']] },
    '1 0',
  ],
  ['a refusal', { operations: refusal('conflict') }, '0 0'],
  [
    'a failure that is no refusal',
    { operations: refusal('oops'), end: { unexpectedErrors: ['oops'] } },
    '1 0',
  ],
  ['a refusal that speaks of damage', { operations: refusal('the index is corrupt'), faults: [KILL] }, '1 0'],
  [
    'an expected error',
    { operations: error(20), requires: { expectedErrors: [{ source: 'OOPS', flags: 'gi' }] } },
    '0 0',
  ],
  [
    'a short block after a kill',
    { operations: error(20, 'could not read block 3: read only 0 of 8192 bytes'), faults: [KILL] },
    '1 0',
  ],
  ['damage after a power failure', { operations: error(20, 'bad checksum'), faults: [POWER_FAILURE] }, '1 0'],
  [
    'damage long after a file was damaged',
    { operations: error(50, 'bad checksum'), faults: [DAMAGE] },
    '0 0',
  ],
  ['a forbidden error after a kill', { ...FORBIDDEN, faults: [KILL] }, '0 1'],
  ['a forbidden error after a file was damaged', { ...FORBIDDEN, faults: [DAMAGE] }, '0 0'],
  ['a request that is never answered', { operations: timeouts(1, 20) }, '1 0'],
  ['a few timeouts at the end', { operations: timeouts(10, 56) }, '0 0'],
  ['many timeouts at the end', { operations: timeouts(11, 56) }, '11 0'],
  [
    'a few timeouts on a busy machine',
    { operations: timeouts(10, 49), annotations: [busy(0, 50, 4)] },
    '0 0',
  ],
  [
    'requests that stay unanswered for longer than the machine explains',
    { operations: timeouts(10, 20), annotations: [busy(0, 50, 4)] },
    '10 0',
  ],
  [
    'the same on a machine that is far slower',
    { operations: timeouts(10, 20), annotations: [busy(0, 50, 16)] },
    '0 0',
  ],
  [
    'many timeouts on a busy machine',
    { operations: timeouts(11, 49), annotations: [busy(0, 50, 4)] },
    '11 0',
  ],
  ['another error on a busy machine', { operations: error(20), annotations: [busy(0, 50, 4)] }, '1 0'],
  ['an error after the machine stood still', { operations: error(20), annotations: [busy(18, 19)] }, '0 0'],
])('%s', (_, given, expected) => expect(judged(given)).toBe(expected));

test('a declaration matches the errors of its group, and keeps their status', () => {
  const [group] = groupsOf([
    {
      what: 'pay',
      message: 'POST api1/pay/k7?id=0f3a9c1e-77aa-4bcd returned 403 [no]',
      from: 0,
      to: 0,
      surprise: { status: 403 },
    },
  ]);
  const [, source = ''] =
    /^`expectedErrors: \[\/(.*)\/\]` .* `accept: \[403\]`/.exec(group?.declaration ?? '') ?? [];
  const matches = (status: number): boolean =>
    new RegExp(source).test(`POST api2/pay/k31?id=deadbe3f-0c1d-4eee returned ${status} [no]`);
  expect([matches(403), matches(401)]).toEqual([true, false]);
});

test('errors that differ only in numbers and ids are one group', () => {
  const messages = [
    'no row 7',
    'lost 0f3a9c1e-77aa-4bcd',
    'no row 12',
    'lost deadbe3f-0c1d-4eee',
    'no row 3',
  ];
  const groups = groupsOf(messages.map((message, i) => ({ what: 'read', message, from: 0, to: i * 1e9 })));
  expect(groups.map(({ message, count, first }) => [message, count, first])).toEqual([
    ['no row 7', 3, 0],
    ['lost 0f3a9c1e-77aa-4bcd', 2, 1],
  ]);
});

test.each([
  ['an overloaded machine', [busy(0, 40, 16)], 17, 1],
  ['an overloaded machine that keeps up', [busy(0, 40, 16)], 80, 0],
  ['a machine that is overloaded briefly', [busy(0, 20, 16)], 17, 0],
  ['a machine that is merely busy', [busy(0, 50, 4)], 17, 0],
  ['an idle machine', [], 17, 0],
])('a low rate prevents a pass only if the machine is the reason: %s', (_, periods, rate, findings) => {
  const { annotations } = historyOfSmallRun({
    annotations: [[0, 'phase', 'main'], [50, 'phase', 'healing'], ...periods],
  });
  expect(starvationFindings(overloadIn(annotations), rate, 300)).toHaveLength(findings);
});
