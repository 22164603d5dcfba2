import { readJsonl } from 'knossos-js';
import { expect, test } from 'vitest';
import { withKnownAnnotations } from '../record/annotations.ts';
import { memoryRecorder } from '../record/recorder.ts';
import { realTime } from '../support/time-real.ts';
import { shownOf } from './counterexample.ts';
import { withLeadUp } from './lead-up.ts';

test('a counterexample that consists of an audit gets the order on its key, and the kill after it', () => {
  let seconds = 0;
  const recorder = memoryRecorder({ ...realTime(), now: () => ++seconds * 1e9 });
  const call = (f: string, key: string, output?: unknown): void => {
    recorder.invoke(0, 'n1', f, key, undefined);
    recorder.end(0, 'ok', f, key, output);
  };
  const fault = (name: string): void => {
    const details = { fault: name, effect: 'n1', evidence: { outcome: 'confirmed', how: 'probed' } } as const;
    recorder.annotate('heal', name, { ends: recorder.annotate('fault', name, { details }) });
  };
  fault('pause');
  call('order', 'cart1');
  call('order', 'cart2');
  fault('kill');
  call('audit', 'cart2', { charges: 2 });
  fault('restart');
  const { history, annotations } = withKnownAnnotations(readJsonl(recorder.text()));
  const anomaly = { kind: 'impossible', key: 'cart2', operations: [2], impossible: 2, explanation: '' };
  const verdict = { checker: 'linearizable', valid: false, anomalies: [anomaly], facts: {} };
  expect(
    withLeadUp({ verdict, shown: shownOf(anomaly, history) }, history, annotations).shown?.leadUp,
  ).toMatchObject({
    operations: [{ f: 'order', key: 'cart2' }, { output: { charges: 2 } }],
    faults: [],
    otherFaults: [{ name: 'kill' }],
  });
});
