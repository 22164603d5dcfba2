import { expect, test } from 'vitest';
import type { Annotation } from '../record/annotations.ts';
import { noAnswerIn } from '../support/error-kinds.ts';
import { Explanations, groupsOf } from './explanations.ts';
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
  readonly requires?: ConstructorParameters<typeof Explanations>[1];
}

/** Judges a run of 60 s whose first write succeeds at once. Returns the numbers of unexplained and violating errors. */
function judged({ operations = [], annotations = [], faults = [], end = {}, requires }: Given): string {
  const run = historyOfSmallRun({
    operations: [{ at: 0 }, ...operations],
    annotations: [[0, 'phase', 'main'], ...annotations, [60, 'phase', 'end', { details: end }]],
    faults,
  });
  const explanations = new Explanations(run.annotations, requires);
  const found = judgeErrors(run.history, run.annotations, explanations, { deadlineMs: 3000 });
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
  ['an error before a fault', { operations: error(4), faults: [KILL] }, '1 0'],
  ['an error long after a fault', { operations: error(26), faults: [KILL] }, '1 0'],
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

/** An application in which the operation `write` uses only the service `web`. */
const APPLICATION = {
  usedServices: { write: ['web'] },
  connections: [
    'web api',
    'api db',
    'backend web',
    'backend cache',
    'worker db',
    'worker payments',
    'mailer relay',
  ],
};
const ON_PATH = ['web', 'api', 'db', 'backend', 'cache'];
const LINKED = [...ON_PATH, 'worker', 'payments'];
const SERVICES = [...LINKED, 'mailer', 'relay'];

test.each<readonly [string, number, readonly string[]]>([
  ['POST web/orders returned 500', 0.01, ON_PATH],
  ['fetch failed: connect ECONNREFUSED', 0.01, ON_PATH],
  ['POST web/locks/7 returned 500 the block is too large', 0.01, ON_PATH],
  ['POST web/orders returned 400', 0.01, ON_PATH],
  ['POST web/orders returned 503', 0.01, LINKED],
  ['GET web/invoices/500 returned 404', 0.01, LINKED],
  ['POST web/orders returned 500 SQLITE_BUSY', 0.01, SERVICES],
  ['POST web/orders returned 500', 2, SERVICES],
])('only the faults of some services explain “%s” after %d s', (message, seconds, expected) => {
  const explains = (node: string): boolean =>
    judged({
      operations: error(20, message, { seconds }),
      faults: [{ ...KILL, nodes: [node] }],
      end: APPLICATION,
    }) === '0 0';
  expect(SERVICES.filter(explains)).toEqual(expected);
});

test.each([
  [['db api'], '0 0'],
  [['clients web'], '0 0'],
  [['worker db', 'db worker'], '1 0'],
  [['mailer web', 'mailer db'], '1 0'],
])('a partition affects only the services whose connections it blocks: %j', (cuts, expected) => {
  const faults = [{ ...KILL, details: { needs: ['cut'], cuts } }];
  const operations = error(20, 'POST web/orders returned 500');
  expect(judged({ operations, faults, end: APPLICATION })).toBe(expected);
  // Without a record of the connections, any fault may have been the cause.
  expect(judged({ operations, faults, end: { usedServices: APPLICATION.usedServices } })).toBe('0 0');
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
