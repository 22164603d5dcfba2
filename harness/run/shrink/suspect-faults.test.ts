import { expect, test } from 'vitest';
import { historyOfSmallRun, type SmallAnnotation } from '../../judge/testing/small-run.ts';
import { suspectsOf, type RecordedViolation } from './suspect-faults.ts';

const fault = (name: string, from: number, variant = 'one') => ({
  from,
  to: from + 1,
  details: { fault: name, variant },
});

/** Returns the suspects of a run in which one operation at each of these times is an anomaly. */
function suspects(
  times: readonly number[],
  faults: readonly ReturnType<typeof fault>[],
  annotations: readonly SmallAnnotation[] = [],
): string[] {
  const anomalies = times.map((_, id) => ({ kind: 'stale read', operations: [id] }));
  const run = {
    ...historyOfSmallRun({ operations: times.map((at) => ({ at })), faults, annotations }),
    plan: { faults: [] },
    result: {
      checks: [{ checker: 'linearizable', valid: false, anomalies }],
      counterexample: { checker: 'linearizable', anomaly: anomalies[0], operations: [{ call: times[0] }] },
    },
  } as unknown as RecordedViolation;
  return suspectsOf(run, ['leader']).map((one) => `${one.fault}:${one.variant}`);
}

test('the closest fault comes first, and a later one is no suspect', () => {
  const faults = [fault('pause', 2), fault('kill', 9), fault('clock', 20)];
  expect(suspects([10], faults)).toEqual(['kill:one', 'pause:one']);
});

test('a fault that keeps coinciding with anomalies comes before the one that is closest to the first', () => {
  const faults = [fault('pause', 9), fault('kill', 5), fault('kill', 19), fault('kill', 29)];
  expect(suspects([10, 20, 30], faults)).toEqual(['kill:one', 'pause:one']);
});

test('a fault is aimed at the role that its node had at the time', () => {
  const role = (at: number, name: string): SmallAnnotation => [
    at,
    'role',
    '',
    { nodes: ['n1'], details: { role: name } },
  ];
  const faults = [fault('pause', 2), fault('kill', 9)];
  expect(suspects([10], faults, [role(1, 'other'), role(5, 'leader')])).toEqual(['kill:leader', 'pause:one']);
});
