import type { Verdict } from 'knossos-js';
import { expect, test } from 'vitest';
import type { Circumstances } from '../known-problem.ts';
import type { Plan } from '../record/plan.ts';
import { standingOf } from '../record/signature.ts';
import * as samples from '../report/testing/runs.ts';
import { resultOf } from './result-of.ts';
import { statistics } from './statistics.ts';
import { historyOfSmallRun, type SmallAnnotation, type SmallRun } from './testing/small-run.ts';

interface Case extends SmallRun {
  /** The anomalies, each given as its kind and the positions of its operations. */
  readonly anomalies?: readonly (readonly [kind: string, ...operations: number[]])[];
}

/** Writes at 1 s, 20 s and 50 s, each with a concurrent write to another key. */
const WRITES = [1, 20, 50].flatMap((at) => [{ at }, { at: at + 0.005, key: 'y' }]);
const [EARLY, MIDDLE, LATE] = [0, 2, 4];
const PARTITION = [{ from: 19, to: 22, details: { fault: 'partition' } }];
const ELECTION: SmallAnnotation = [21, 'role', 'leader', { nodes: ['n2'], details: { role: 'leader' } }];
const crash = (line: string): SmallAnnotation => [
  30,
  'crash',
  'n1 crashed',
  { nodes: ['n1'], details: { lastLines: [line] } },
];

/** Judges a small run of version 3.4.23, in which one problem is known. */
function standing(symptom: string, when: Circumstances, { anomalies = [], operations = [], ...run }: Case) {
  const plan: Plan = {
    ...samples.pass().plan,
    faults: [],
    requires: { okOperations: 2, faultsConfirmed: true },
    versions: { system: '3.4.23' },
    known: [{ symptom, when, reason: 'It is documented.', source: 'system' }],
  };
  const events = historyOfSmallRun({ ...run, operations: [...WRITES, ...operations] });
  const verdict: Verdict = {
    checker: 'model',
    valid: anomalies.length === 0,
    anomalies: anomalies.map(([kind, ...ids]) => ({
      kind,
      operations: ids,
      explanation: `A write was ${kind}.`,
    })),
    facts: {},
  };
  const workload = { reads: ['read'], checkers: () => [] };
  const result = resultOf({
    folder: undefined,
    plan,
    statistics: statistics(events.history, events.annotations, workload, {}, plan),
    statisticsProblems: [],
    checks: [{ verdict }],
    cutShort: undefined,
    checkMs: 0,
    events,
  });
  return standingOf(result);
}

const failover = { faults: PARTITION, annotations: [ELECTION] };

test.each<readonly [string, Circumstances, Case, string]>([
  [
    'another kind of anomaly',
    {},
    {
      anomalies: [
        ['lost', EARLY],
        ['stale', LATE],
      ],
    },
    'violation',
  ],
  ['the version', { versions: ['3.4'] }, { anomalies: [['lost', EARLY]] }, 'known'],
  ['another version', { versions: ['3.4.2', '3.5'] }, { anomalies: [['lost', EARLY]] }, 'violation'],
  ['the message', { message: ['was lost'] }, { anomalies: [['lost', EARLY]] }, 'known'],
  ['another message', { message: ['was torn'] }, { anomalies: [['lost', EARLY]] }, 'violation'],
  [
    'a loss long after the fault',
    { after: ['partition'] },
    { ...failover, anomalies: [['lost', EARLY, LATE]] },
    'known',
  ],
  [
    'a loss before the fault',
    { after: ['partition'] },
    { ...failover, anomalies: [['lost', EARLY]] },
    'violation',
  ],
  ['another fault', { after: ['kill'] }, { ...failover, anomalies: [['lost', LATE]] }, 'violation'],
  [
    'a skipped fault',
    { after: ['hit'] },
    { faults: [{ from: 2, evidence: { outcome: 'skipped', reason: 'so' } }], anomalies: [['lost', LATE]] },
    'violation',
  ],
  [
    'a step of a scenario',
    { after: ['kill'] },
    { annotations: [[5, 'step', 'killed n1', { details: { actsAs: 'kill' } }]], anomalies: [['lost', LATE]] },
    'known',
  ],
  [
    'a loss in a failover',
    { during: ['leader change'] },
    { ...failover, anomalies: [['lost', MIDDLE, LATE]] },
    'known',
  ],
  [
    'a loss on both sides of it',
    { during: ['leader change'] },
    { ...failover, anomalies: [['lost', EARLY, LATE]] },
    'violation',
  ],
  [
    'a fault without a failover',
    { during: ['leader change'] },
    { faults: PARTITION, anomalies: [['lost', MIDDLE]] },
    'violation',
  ],
  [
    'one loss in a failover, and one before it',
    { during: ['leader change'] },
    {
      ...failover,
      anomalies: [
        ['lost', MIDDLE],
        ['lost', EARLY],
      ],
    },
    'violation',
  ],
  [
    'a crash besides the known loss',
    {},
    { annotations: [crash('boom')], anomalies: [['lost', EARLY]] },
    'violation',
  ],
])('a known violation and %s', (_, when, run, expected) => {
  expect(standing('model/lost', when, run)).toBe(expected);
});

test('a known crash does not hide a crash with other output', () => {
  const withCrashes = (...lines: string[]) =>
    standing('crash', { message: ['disk full'] }, { annotations: lines.map(crash) });
  expect([withCrashes('disk full'), withCrashes('disk full', 'null pointer')]).toEqual([
    'known',
    'violation',
  ]);
});

test('a frequent error that is known does not hide a rare one', () => {
  const withErrors = (...errors: string[]) =>
    standing(
      'no verdict/errors that no fault explains',
      { message: ['busy'] },
      { operations: errors.map((error, i) => ({ at: 51 + i, outcome: 'info', error })) },
    );
  expect([withErrors('busy', 'busy'), withErrors('busy', 'busy', 'oops')]).toEqual(['known', 'undecided']);
});

test('a known failure to recover accounts for its consequences, but for nothing else', () => {
  const checked = (what: string, reason: string): SmallAnnotation => [
    99,
    'checked',
    what,
    { details: { reason, isSuspicious: true } },
  ];
  const unread = checked('stored data', 'it could not be read: stream not found');
  const unrecovered = ({ annotations = [], ...run }: Case, message = 'stream not found') =>
    standing(
      'no verdict/recovery',
      { message: [message] },
      {
        ...run,
        annotations: [
          [0, 'phase', 'main'],
          [60, 'phase', 'healing'],
          [95, 'phase', 'final'],
          [100, 'phase', 'end'],
          checked('recovery', 'no write succeeded'),
          unread,
          ...annotations,
        ],
      },
    );
  const failing = (at: number, error: string): Case => ({ operations: [{ at, outcome: 'info', error }] });
  expect(unrecovered({})).toBe('known');
  expect(unrecovered(failing(90, 'no leader'))).toBe('known');

  expect(unrecovered({}, 'disk full')).toBe('undecided');
  expect(unrecovered(failing(30, 'no leader'))).toBe('undecided');
  expect(unrecovered(failing(90, 'checksum mismatch'))).toBe('undecided');
  expect(unrecovered({ anomalies: [['lost', LATE]] })).toBe('violation');
  expect(unrecovered({ annotations: [crash('boom')] })).toBe('violation');
  expect(standing('no verdict/recovery', {}, { annotations: [unread] })).toBe('undecided');
});

test('an entry for all violations accepts neither a crash nor a test without a verdict', () => {
  expect(standing('', {}, { anomalies: [['stale', EARLY]] })).toBe('known');
  expect(standing('', {}, { annotations: [crash('boom')] })).toBe('violation');
  expect(standing('', {}, { operations: [{ at: 51, outcome: 'info', error: 'oops' }] })).toBe('undecided');
});
