import { readJsonl } from 'knossos-js';
import { expect, test } from 'vitest';
import { withKnownAnnotations } from '../record/annotations.ts';
import type { Plan } from '../record/plan.ts';
import { memoryRecorder, type Recorder } from '../record/recorder.ts';
import { realTime } from '../support/time-real.ts';
import { checkProperties } from './properties.ts';

const PLAN = { requires: { hasProperties: true } } as Plan;
const FAILED = { violated: 'it ended with exit code 1', lastLines: ['k1 has two charges'] };

/**
 * A time in seconds, and a function that records what happens at that time. Every history also has a fault from 5 s to
 * 6 s, and a final phase that begins at 30 s.
 */
type Step = readonly [at: number, record: (recorder: Recorder) => void];

let nextProcess = 0;
const command = (at: number, f: string, output: unknown, key?: string): Step => [
  at,
  (recorder) => {
    const process = nextProcess++;
    recorder.invoke(process, 'n1', f, key, undefined);
    recorder.end(
      process,
      output instanceof Error ? 'info' : 'ok',
      f,
      key,
      output,
      output instanceof Error ? output.message || 'failed' : undefined,
    );
  },
];
const assertion = (at: number, kind: 'always' | 'sometimes', holds?: boolean): Step => [
  at,
  (recorder) => recorder.annotate('property', 'm', { details: { kind, source: 'assertion', holds } }),
];
const declared: Step = [
  0,
  (recorder) => recorder.annotate('property', 'check', { details: { kind: 'always', source: 'command' } }),
];
const driver = command(1, 'driver', undefined, 'k1');

function judged(...steps: readonly Step[]) {
  let [now, fault] = [0, 0];
  const recorder = memoryRecorder({ ...realTime(), now: () => now });
  const details = { fault: 'kill', effect: 'n1', evidence: { outcome: 'confirmed', how: 'dead' } } as const;
  const always: readonly Step[] = [
    [5, () => (fault = recorder.annotate('fault', 'kill n1', { details }))],
    [6, () => recorder.annotate('heal', 'kill n1', { ends: fault })],
    [30, () => recorder.annotate('phase', 'final')],
  ];
  for (const [at, record] of [...always, ...steps].toSorted(([a], [b]) => a - b)) {
    now = at * 1e9;
    record(recorder);
  }
  const { history, annotations } = withKnownAnnotations(readJsonl(recorder.text(), 'history.jsonl'));
  const { checked, findings = [], results } = checkProperties(history, annotations, PLAN) ?? {};
  const missing = findings.filter(({ enough }) => !enough).map(({ what }) => what);
  return { valid: checked?.verdict.valid, missing, leadUp: checked?.shown?.leadUp, results };
}

test('a pass requires a check after the faults', () => {
  const before = [declared, driver, command(2, 'check', true)];
  expect(judged(...before)).toMatchObject({
    valid: 'unknown',
    missing: ['properties were checked after the faults'],
  });
  expect(judged(...before, command(31, 'check', true))).toMatchObject({ valid: true, missing: [] });
  expect(judged(driver, assertion(2, 'always', true)).missing).toEqual([
    'properties were checked after the faults',
  ]);
  expect(judged(driver, assertion(7, 'always', true)).missing).toEqual([]);
});

test('a check that fails on the recovered system is a violation, and its output leads to the operation', () => {
  expect(judged(declared, driver, command(31, 'check', FAILED))).toMatchObject({
    valid: false,
    leadUp: { key: 'k1', operations: [{ f: 'driver' }, { f: 'check' }], otherFaults: [{ name: 'kill' }] },
  });
});

test('an exit code during a fault, or after a load that never worked, is neither a violation nor a pass', () => {
  expect(judged(declared, driver, command(7, 'check', FAILED), command(31, 'check', true))).toMatchObject({
    valid: 'unknown',
    missing: ['every check had a clear result'],
  });
  expect(judged(declared, command(1, 'driver', new Error()), command(31, 'check', FAILED)).valid).toBe(
    'unknown',
  );
});

test('a failed check accuses nobody if it succeeds when it is repeated', () => {
  for (const failedAt of [20, 31])
    expect(
      judged(declared, driver, command(failedAt, 'check', FAILED), command(33, 'check', true)).valid,
    ).toBe('unknown');
});

test.for(['command', 'invariant'] as const)(
  'an overloaded machine casts doubt on a missed deadline only: %s',
  (source) => {
    const failing = (kind: 'always' | 'eventually', until: number, slowdown: number) =>
      judged(
        [0, (recorder) => recorder.annotate('property', 'check', { details: { kind, source } })],
        driver,
        command(31, 'check', FAILED),
        [
          32,
          (recorder) =>
            recorder.annotate('busy', '', { details: { since: 0, until: until * 1e9, slowdown } }),
        ],
      );
    expect(failing('eventually', 28, 8).valid).toBe('unknown');
    expect(failing('eventually', 28, 8).missing).toContain('the system had time to catch up');
    expect(failing('eventually', 20.5, 8).valid).toBe(false);
    expect(failing('eventually', 32, 2).valid).toBe(false);
    expect(failing('always', 32, 8).valid).toBe(false);
  },
);

test('a check that fails after the faults is a violation only if it also fails when it is repeated', () => {
  const endingWith = (output: unknown) =>
    judged(declared, driver, command(31, 'check', FAILED), command(33, 'check', output)).valid;
  expect(endingWith(FAILED)).toBe(false);
  expect(endingWith(true)).toBe('unknown');
  expect(endingWith(new Error())).toBe('unknown');
  expect(judged(declared, driver, command(31, 'check', { ...FAILED, isDoubtful: true })).valid).toBe(
    'unknown',
  );
});

test('assertions of different kinds may share a message, and an unmet `sometimes` is only listed', () => {
  expect(judged(driver, assertion(7, 'always', true), assertion(8, 'sometimes', false))).toMatchObject({
    valid: true,
    missing: [],
    results: [{ outcome: 'held' }, { outcome: 'not reached' }],
  });
  expect(judged(driver, assertion(5.5, 'always', false)).valid).toBe(false);
});

const invariant = (forEachKey?: true): Step => [
  0,
  (recorder) =>
    recorder.annotate('property', 'check', { details: { kind: 'always', source: 'invariant', forEachKey } }),
];
/** Builds successful actions on the key k1, one per second starting at second 10. */
const actions = (count: number): Step[] =>
  Array.from({ length: count }, (_, i) => command(10 + i, 'buy', undefined, 'k1'));
const CHECKED = command(31, 'check', true);
const UNCHECKED = 'properties were checked after the faults';

test.each<readonly [string, readonly Step[], boolean | 'unknown', readonly string[]]>([
  ['ten actions succeed', [invariant(), ...actions(10), CHECKED], true, []],
  [
    'only nine do',
    [invariant(), ...actions(9), command(25, 'buy', new Error()), CHECKED],
    true,
    ['at least 10 actions succeeded'],
  ],
  [
    'one kind of action never succeeds',
    [invariant(), ...actions(10), command(7, 'refund', new Error()), CHECKED],
    true,
    ['each action succeeded'],
  ],
  [
    'the final check ends in an error',
    [invariant(), ...actions(10), command(31, 'check', new Error())],
    'unknown',
    [UNCHECKED],
  ],
  ['each key is checked', [invariant(true), ...actions(10), command(31, 'check', true, 'k1')], true, []],
  [
    'a key is not',
    [
      invariant(true),
      ...actions(10),
      command(25, 'buy', new Error(), 'k2'),
      command(31, 'check', true, 'k1'),
    ],
    'unknown',
    [UNCHECKED],
  ],
  [
    'an invariant fails during a fault',
    [invariant(), ...actions(10), command(7, 'check', FAILED), CHECKED],
    false,
    [],
  ],
])('the verdict and the missing evidence of an application if %s', (_, steps, valid, missing) => {
  expect(judged(...steps)).toMatchObject({ valid, missing });
});

test('a crash casts doubt on a failed check only until the final phase', () => {
  const crash: Step = [22, (recorder) => recorder.annotate('crash', 'n1 crashed', {})];
  expect(judged(declared, driver, crash, command(25, 'check', FAILED), CHECKED).valid).toBe('unknown');
  expect(judged(declared, driver, crash, command(31, 'check', FAILED)).valid).toBe(false);
});
