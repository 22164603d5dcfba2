/**
 * Tests of the rules that derive a run's verdict from its history and its checkers' verdicts. Each rule is tested at
 * its boundary.
 */
import type { Verdict } from 'knossos-js';
import { describe, expect, test } from 'vitest';
import type { Plan } from '../record/plan.ts';
import type { AnyWorkload } from '../workload.ts';
import { resultOf } from './result-of.ts';
import { statistics, type CutShort } from './statistics.ts';
import { plan as basePlan } from './testing/run.ts';
import {
  historyOfSmallRun,
  several,
  type SmallAnnotation,
  type SmallOperation,
  type SmallRun,
} from './testing/small-run.ts';

interface Case extends SmallRun {
  /**
   * Additional operations to append to `operations`. By default, `operations` has just enough operations for a pass.
   */
  readonly more?: readonly SmallOperation[];
  readonly plan?: Partial<Plan>;
  readonly requires?: Partial<Plan['requires']>;
  readonly workload?: Partial<AnyWorkload>;
  readonly checks?: readonly Partial<Verdict>[];
  readonly cutShort?: CutShort;
}

/** The smallest history that can pass: two concurrent writes to different keys. */
const LEAST: readonly SmallOperation[] = [{ at: 1 }, { at: 1.005, key: 'y' }];

function judged(given: Case) {
  const { operations = LEAST, more = [], faults = [], checks = [{}], cutShort } = given;
  const plan: Plan = {
    ...basePlan,
    faults: faults.map((_, number) => ({ number, fault: 'hit', variant: 'one', atMs: 0, durationMs: 1 })),
    requires: { okOperations: 2, faultsConfirmed: true, ...given.requires },
    ...given.plan,
  };
  const { history, annotations } = historyOfSmallRun({ ...given, operations: [...operations, ...more] });
  const workload = { reads: ['read'], checkers: () => [], ...given.workload };
  return resultOf({
    folder: undefined,
    plan,
    statistics: statistics(history, annotations, workload, { cas: 2 }, plan),
    statisticsProblems: [],
    checks: checks.map((check) => ({
      verdict: { checker: 'model', valid: true, anomalies: [], facts: {}, ...check } as Verdict,
    })),
    cutShort,
    checkMs: 0,
    events: { history, annotations },
  });
}

/** Returns the run's verdict, followed by the names of any requirements for a pass that the run did not meet. */
function verdictOf(given: Case): string {
  const { verdict, evidence } = judged(given);
  return [verdict, ...evidence.filter(({ enough }) => !enough).map(({ what }) => what)].join(': ');
}

type Row = readonly [what: string, given: Case, verdict: string];
const table = (name: string, rows: readonly Row[]): void =>
  void describe(name, () => {
    test.each(rows)('%s', (_, given, verdict) => expect(verdictOf(given)).toBe(verdict));
  });

const UNKNOWN = { valid: 'unknown', reason: 'out of time' } as const;
const VIOLATED = { valid: false } as const;
const BASIC = { evidence: 'basic' } as const;
const phases = (...names: readonly ('main' | 'final' | 'end')[]): SmallAnnotation[] =>
  names.map((name) => [{ main: 0, final: 2, end: 3 }[name], 'phase', name]);
const CRASH: SmallAnnotation = [2, 'crash', 'n2 crashed', { nodes: ['n2'] }];

test.for([true, false])(
  'a load that an overloaded machine has starved cannot pass (scripts: %s)',
  (hasProperties) => {
    const findingsAt = (slowdown: number): string =>
      verdictOf({
        plan: { phases: [{ name: 'main', seconds: 2, perSecond: 100, faultsAllowed: true }] },
        requires: { hasProperties },
        annotations: [
          ...phases('main', 'final'),
          [3, 'busy', '', { details: { since: 0, until: 2e9, slowdown } }],
          ...phases('end'),
        ],
      });
    expect(findingsAt(16)).toMatch(/^undecided: .*overloaded machine/);
    expect(findingsAt(2)).not.toContain('overloaded machine');
  },
);

test.each([
  ['slow when the run failed', 8, 2, true],
  ['only slightly slow', 2, 2, false],
  ['slow long before the failure', 8, 60, false],
])('a run that could not go on names the overload if the machine was %s', (_, slowdown, at, isNamed) => {
  const { verdict, sentence, reason } = judged({
    annotations: [
      [0, 'phase', 'main'],
      [at, 'busy', '', { details: { since: 1e9, until: 1e9, slowdown } }],
      [at, 'failed', 'the agent is gone'],
    ],
  });
  const named = [sentence, reason].map((text) => text?.includes('machine was overloaded'));
  expect([verdict, ...named]).toEqual(['could-not-run', isNamed, isNamed]);
});

test.each([
  ['recovery', true],
  ['reports of the nodes', false],
])('a violation of the check “%s” on an overloaded machine names the overload: %s', (check, isNamed) => {
  const { verdict, sentence } = judged({
    annotations: [
      [2, 'busy', '', { details: { since: 1e9, until: 2e9, slowdown: 8 } }],
      [2, 'violation', 'it is broken', { details: { check } }],
    ],
  });
  expect([verdict, sentence.includes('machine was overloaded')]).toEqual(['violation', isNamed]);
});

test.each([
  ['for much of the healing', 'recovery', 60, true],
  ['only briefly', 'recovery', 32, false],
  ['while it recovered in time', 'reports', 60, false],
])('a check without a result names the overload if the machine was slow %s', (_, check, until, isNamed) => {
  const { verdict, sentence } = judged({
    annotations: [
      [0, 'phase', 'main'],
      [30, 'phase', 'healing'],
      [90, 'checked', check, { details: { reason: 'the system did not become steady' } }],
      [90, 'phase', 'final'],
      [91, 'busy', '', { details: { since: 30e9, until: until * 1e9, slowdown: 8 } }],
      [91, 'phase', 'end'],
    ],
  });
  expect([verdict, sentence.includes('machine was overloaded')]).toEqual(['undecided', isNamed]);
});

test.for([true, false])(
  'an overload may explain an outage, but not a surprise (surprise: %s)',
  (isSurprise) => {
    const { verdict, sentence } = judged({
      more: [{ at: 20, outcome: 'info', error: 'oops' }],
      annotations: [
        [0, 'phase', 'main'],
        [21, 'busy', '', { details: { since: 19e9, until: 21e9, slowdown: 4 } }],
        [22, 'phase', 'end', { details: { surpriseErrors: isSurprise ? [{ message: 'oops' }] : [] } }],
      ],
    });
    expect([verdict, sentence.includes('machine was overloaded')]).toEqual(['undecided', !isSurprise]);
  },
);

table('checks', [
  ['all hold', { checks: [{}, {}] }, 'pass'],
  ['one is violated', { checks: [{}, UNKNOWN, VIOLATED] }, 'violation'],
  ['one has no result', { checks: [{}, UNKNOWN] }, 'undecided'],
  ['there is none', { checks: [] }, 'undecided'],
  [
    'one is violated, with little evidence',
    { checks: [VIOLATED], requires: { okOperations: 3 } },
    'violation: successful operations',
  ],
  [
    'one has no result, and little evidence is allowed',
    { checks: [UNKNOWN], requires: { allowLittleEvidence: true } },
    'undecided',
  ],
  ['one during the run is violated', { annotations: [[2, 'violation', 'two leaders']] }, 'violation'],
  [
    'one during the run holds',
    { annotations: [[2, 'checked', 'reports', { details: { valid: true } }]] },
    'pass',
  ],
  [
    'one during the run has no result',
    { annotations: [[2, 'checked', 'recovery', { details: { reason: 'busy' } }]] },
    'undecided',
  ],
]);

const INCOMPLETE = 'the run completed';
const FAULTY: SmallAnnotation = [2, 'failed', 'wrong client', { details: { faultyClient: true } }];
const withFinal = { phases: [...basePlan.phases, { name: 'final', faultsAllowed: false }] } as const;
const finalReads = (outcome: 'ok' | 'fail'): SmallOperation[] => [
  { at: 2.1, f: 'read' },
  { at: 2.2, f: 'read', key: 'y', outcome },
];

table('the end of a run', [
  ['all phases have ended', { annotations: phases('main', 'end') }, 'pass'],
  ['the last phase has not', { annotations: phases('main') }, `undecided: ${INCOMPLETE}`],
  [
    'the final phase is missing',
    { annotations: phases('main', 'end'), plan: withFinal },
    `undecided: ${INCOMPLETE}`,
  ],
  ['it was interrupted', { annotations: [[2, 'interrupted', 'Ctrl-C']] }, `undecided: ${INCOMPLETE}`],
  [
    'it was interrupted, with basic evidence',
    { annotations: [[2, 'interrupted', 'Ctrl-C']], requires: BASIC },
    `undecided: ${INCOMPLETE}`,
  ],
  ['it failed', { annotations: [[2, 'failed', 'no disk']] }, `could-not-run: ${INCOMPLETE}`],
  [
    'it failed before its first operation',
    { operations: [], cutShort: { why: 'failed', message: 'no image' } },
    `could-not-run: ${INCOMPLETE}`,
  ],
  [
    'it failed after a violation',
    { annotations: [[2, 'failed', 'no disk']], checks: [VIOLATED] },
    `violation: ${INCOMPLETE}`,
  ],
  [
    'a faulty client proves no violation',
    { annotations: [[1, 'violation', 'no recovery'], FAULTY], checks: [VIOLATED] },
    `could-not-run: ${INCOMPLETE}`,
  ],
  [
    'only the injection of a fault failed',
    {
      annotations: [
        [1, 'failed', 'no tool', { details: { evidence: { outcome: 'indeterminate', reason: 'no tool' } } }],
      ],
    },
    'pass',
  ],
  ['a node crashed', { annotations: [CRASH] }, 'violation'],
  ['a node crashed, with basic evidence', { annotations: [CRASH], requires: BASIC }, 'violation'],
  ['a node crashed, as it may', { annotations: [CRASH], requires: { allowCrashes: true } }, 'pass'],
  ['timestamps were imprecise', { annotations: [[2, 'coarse', 'late']] }, 'pass'],
  ['each key answered', { annotations: phases('main', 'final', 'end'), more: finalReads('ok') }, 'pass'],
  [
    'a key did not answer',
    { annotations: phases('main', 'final', 'end'), more: finalReads('fail'), requires: BASIC },
    'undecided: keys that were available at the end',
  ],
  [
    'a written key was left out',
    { annotations: phases('main', 'final', 'end'), more: finalReads('ok').slice(0, 1) },
    'undecided: written keys that were read at the end',
  ],
  [
    'a written key was left out, with basic evidence',
    { annotations: phases('main', 'final', 'end'), more: finalReads('ok').slice(0, 1), requires: BASIC },
    'pass: written keys that were read at the end',
  ],
  [
    'the final phase invoked nothing',
    { annotations: phases('main', 'final', 'end') },
    'undecided: keys that were available at the end',
  ],
  [
    'a key of a cache did not answer',
    {
      annotations: phases('main', 'final', 'end'),
      more: finalReads('fail'),
      requires: { limits: { evictions: 'any' } },
    },
    'pass',
  ],
]);

const sequential: readonly SmallOperation[] = [{ at: 1 }, { at: 1.02, key: 'y' }];
const failures = (count: number, f = 'read') => several(count, { at: 2, f, outcome: 'fail' });
const sometimes = (seen: () => boolean): Case['workload'] => ({ sometimes: () => ({ 'it rained': seen }) });

table('the amount of evidence', [
  [
    'one success too few',
    { requires: { okOperations: 3 }, more: failures(1) },
    'undecided: successful operations',
  ],
  [
    'no success, although none is required',
    { operations: failures(1), plan: { clients: 1 }, requires: { okOperations: 0 } },
    'undecided: successful operations',
  ],
  [
    'too few successes, which basic evidence allows',
    { requires: { okOperations: 3, ...BASIC } },
    'pass: successful operations',
  ],
  [
    'a crash, although little evidence is allowed',
    { annotations: [CRASH], requires: { allowLittleEvidence: true } },
    'violation',
  ],
  ['no concurrency', { operations: sequential }, 'undecided: concurrent operations'],
  [
    'no concurrency with two clients',
    { operations: sequential, plan: { clients: 2 } },
    'undecided: concurrent operations',
  ],
  ['no concurrency with one client', { operations: sequential, plan: { clients: 1 } }, 'pass'],
  [
    'no concurrency after a client gave up',
    { operations: [{ at: 0, outcome: 'info' }, ...sequential] },
    'undecided: concurrent operations',
  ],
  [
    'concurrency with an unknown outcome',
    { operations: [{ at: 0.995, outcome: 'info' }, ...sequential] },
    'pass',
  ],
  ['there is only one key', { operations: [{ at: 1 }, { at: 1.005 }] }, 'pass'],
  [
    'only one of two keys works',
    { operations: [{ at: 1 }, { at: 1.005 }, { at: 2, key: 'y', outcome: 'fail' }] },
    'undecided: keys with successful operations',
  ],
  ['nine reads of nine failed', { more: failures(9), requires: BASIC }, 'pass'],
  [
    'ten reads of ten failed',
    { more: failures(10), requires: BASIC },
    'undecided: each kind of operation succeeded',
  ],
  ['ten writes of twelve failed', { more: failures(10, 'write'), requires: BASIC }, 'pass'],
  [
    'the only operation failed',
    { operations: failures(1), plan: { clients: 1 }, requires: BASIC },
    'undecided: each kind of operation succeeded: successful operations',
  ],
  ['a required event occurred', { workload: sometimes(() => true) }, 'pass'],
  ['a required event did not occur', { workload: sometimes(() => false) }, 'undecided: it rained'],
  [
    'the search for a required event threw',
    { workload: sometimes(() => expect.unreachable()) },
    'undecided: it rained',
  ],
  [
    'a required event needs an operation that the client lacks',
    {
      annotations: [[1, 'left out', 'cas']],
      workload: { sometimes: (options) => ({ 'it rained': () => options['cas'] === 0 }) },
    },
    'pass',
  ],
]);

const TOO_UNKNOWN = 'undecided: errors that no fault explains';
const unknown = (count: number, at = 20) => several(count, { at, outcome: 'info' });
const unseen = (affected: number): Partial<Verdict> => ({
  unseen: { affected, total: 100, of: 'writes' } as never,
});
const SKIPPED = { outcome: 'skipped', reason: 'no leader' } as const;
const HIT = { from: 1, to: 2 };

table('unknown outcomes', [
  ['one', { more: unknown(1) }, TOO_UNKNOWN],
  ['eleven failures', { more: failures(11, 'write') }, 'pass'],
  ['one, ten seconds after a fault', { more: unknown(1, 12), faults: [HIT] }, 'pass'],
  ['one, later than that', { more: unknown(1, 12.001), faults: [HIT] }, TOO_UNKNOWN],
  ['eleven after a fault that was never healed', { more: unknown(11), faults: [{ from: 1 }] }, 'pass'],
  [
    'eleven after a skipped fault',
    { more: unknown(11), faults: [HIT, { from: 19, evidence: SKIPPED }] },
    TOO_UNKNOWN,
  ],
  [
    'eleven after a scenario that was given up',
    { more: unknown(11), faults: [HIT, { from: 19, evidence: SKIPPED, details: { finished: true } }] },
    'pass',
  ],
  [
    'eleven after a crash',
    { more: unknown(11), annotations: [CRASH], requires: { allowCrashes: true } },
    'pass',
  ],
  ['they may hide the loss of 5 %', { checks: [unseen(5)] }, 'pass'],
  [
    'they may hide the loss of 6 %',
    { checks: [{}, unseen(6)] },
    'undecided: losses of writes that would go unnoticed',
  ],
]);

const UNPROBED = { outcome: 'indeterminate', reason: 'not probed' } as const;
const UNCONFIRMED = 'undecided: faults confirmed by a probe';
const UNTESTED = 'undecided: operations overlapping each fault';

table('faults', [
  ['one is confirmed', { faults: [HIT] }, 'pass'],
  ...(
    [
      [5.2, 'pass'],
      [6, UNTESTED],
    ] as const
  ).map(([seconds, expected]): [string, Case, string] => [
    `the load ends at ${seconds} s, and no operation overlaps one that begins at 5 s`,
    { faults: [HIT, { from: 5, to: 7 }], plan: { phases: [{ name: 'main', seconds, faultsAllowed: true }] } },
    expected,
  ]),
  ['one of two is not confirmed', { faults: [HIT, { ...HIT, evidence: UNPROBED }] }, UNCONFIRMED],
  [
    'no confirmation is required',
    { faults: [{ ...HIT, evidence: UNPROBED }], requires: { faultsConfirmed: false } },
    'pass',
  ],
  ['one of two was skipped', { faults: [HIT, { from: 5, evidence: SKIPPED }] }, 'pass'],
  ['all were skipped', { faults: [{ from: 1, evidence: SKIPPED }] }, UNCONFIRMED],
  [
    'the planned one was never due',
    { plan: { faults: [{ number: 0, fault: 'hit', variant: 'one', atMs: 0, durationMs: 1 }] } },
    UNCONFIRMED,
  ],
  ['no operation overlapped one of half a second', { faults: [HIT, { from: 5, to: 5.5 }] }, UNTESTED],
  ['no operation overlapped a shorter one', { faults: [HIT, { from: 5, to: 5.49 }] }, 'pass'],
  [
    'no operation overlapped a short and a long one',
    { faults: [HIT, { from: 4, to: 4.1 }, { from: 5, to: 6 }, { from: 7, to: 7.1 }] },
    UNTESTED,
  ],
  ['no operation overlapped the only one, which was short', { faults: [{ from: 5, to: 5.1 }] }, UNTESTED],
]);

const slow = (seconds: number): SmallOperation[] => [{ at: 3, seconds }, { at: 5 }];

table('availability', [
  ['an answer at the deadline', { more: slow(1), requires: { availability: 1 } }, 'pass'],
  ['an answer after it', { more: slow(1.001), requires: { availability: 1 } }, 'violation: availability'],
  ['just enough', { more: slow(1.001), requires: { availability: 0.75 } }, 'pass'],
  ['a failure', { more: failures(1), requires: { availability: 0.67 } }, 'violation: availability'],
  [
    'an unknown outcome',
    { more: unknown(1), requires: { availability: 0.67 } },
    'violation: availability: errors that no fault explains',
  ],
  [
    'a failure after a crash',
    { more: failures(1), annotations: [CRASH], requires: { availability: 1, allowCrashes: true, ...BASIC } },
    'undecided: availability',
  ],
  [
    'a failure in an interrupted run',
    { more: failures(1), annotations: [[3, 'interrupted', 'Ctrl-C']], requires: { availability: 1 } },
    `undecided: ${INCOMPLETE}`,
  ],
  [
    'no operation',
    { operations: [], plan: { clients: 1 }, requires: { availability: 1 } },
    'undecided: successful operations',
  ],
]);

const SILENCE = 'longest time without an acknowledged write';
/** Builds a case in which all writes are rejected for 30 s. */
const silent = (requires: Case['requires'], ...annotations: SmallAnnotation[]): Case => ({
  more: Array.from({ length: 60 }, (_, i) => ({ at: 1.1 + i / 2, seconds: 0.4, outcome: 'fail' })),
  annotations: [[0, 'phase', 'main'], [31, 'phase', 'end'], ...annotations],
  requires,
});
/** Builds a case in which n1 acknowledges four writes while it is isolated. */
const isolated = (needsCoordination: boolean): Case => ({
  more: several(4, { at: 2.1 }),
  faults: [{ from: 2, to: 2.5, details: { cuts: ['n1 n2', 'n1 n3'] } }],
  annotations: [
    [0, 'phase', 'main'],
    [3, 'phase', 'end', { details: { usedOthersSince: {} } }],
  ],
  workload: {
    checkers: () => [{ name: 'linearizable', needsCoordination, check: () => expect.unreachable() }],
  },
});

table('limits', [
  ['the standard one is exceeded', silent({}), `undecided: ${SILENCE}`],
  ['elections may take that long', silent({ electionSeconds: 25 }), 'pass'],
  ['the system’s own is exceeded', silent({ limits: { silence: 20 } }), `violation: ${SILENCE}`],
  [
    'it is exceeded on a busy machine',
    silent({ limits: { silence: 20 } }, [9, 'coarse', 'late']),
    `undecided: ${SILENCE}`,
  ],
  [
    'it is exceeded after a client program failed',
    silent({ limits: { silence: 20 } }, [9, 'client failure', 'ended']),
    `undecided: ${SILENCE}`,
  ],
  [
    'it is exceeded after a client program hung',
    silent({ limits: { silence: 20 } }, [9, 'client late', 'hung']),
    `undecided: ${SILENCE}`,
  ],
  [
    'an isolated node acknowledges writes that need a majority',
    isolated(true),
    'undecided: writes acknowledged by an isolated node',
  ],
  ['an isolated node acknowledges writes that need none', isolated(false), 'pass'],
]);

test('the metrics count each outcome, and the operations that overlap a fault', () => {
  const { metrics } = judged({
    more: [...failures(3), ...unknown(4), { at: 5, seconds: 0.5 }],
    faults: [
      { from: 0.5, to: 1.5 },
      { from: 5, to: 6, evidence: UNPROBED },
      { from: 20, evidence: SKIPPED },
    ],
  });
  expect(metrics).toMatchObject({ operations: 10, ok: 3, failed: 3, unknown: 4, overlappedFaults: 3 });
  expect(metrics).toMatchObject({ faults: 2, faultsConfirmed: 1, faultsSkipped: 1 });
  expect(metrics.latencyMs).toEqual({ p50: 10, p99: 500, max: 500 });
});

test.each<readonly [Case, string]>([
  [
    { faults: [HIT, { from: 1.001, to: 2, evidence: UNPROBED }] },
    'no probe confirmed the hit at 1.001 s: not probed.',
  ],
  [{ faults: [{ from: 1, evidence: SKIPPED }] }, 'the only fault was skipped: no leader.'],
  [{ requires: { okOperations: 3 } }, '2 operations succeeded, but a pass requires 3.'],
  [
    { more: failures(2), workload: sometimes(() => false) },
    'the history does not show that it rained. No read succeeded in 2 attempts.',
  ],
  [{ checks: [{}, UNKNOWN] }, 'The model check gave no result: out of time.'],
  [{ annotations: [[2, 'failed', 'the disk is full.']] }, 'the disk is full.'],
  [{ annotations: [[2, 'violation', 'two nodes lead']] }, 'At 2.000 s, two nodes lead.'],
  [{ requires: { okOperations: 3, ...BASIC } }, 'The evidence is weak: '],
])('the sentence gives the reason for the verdict (%#)', (given, words) => {
  expect(judged(given).sentence).toContain(words);
});
