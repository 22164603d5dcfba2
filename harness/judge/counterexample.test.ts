import { tabulate, type Anomaly } from 'knossos-js';
import { expect, test } from 'vitest';
import { changesBefore, faultsOf, mostTelling, operationsOf, shownOf } from './counterexample.ts';
import type { RecordedFault } from '../record/recorded-faults.ts';
import { formatResponse } from '../report/format.ts';
import { historyOfSmallRun, type SmallAnnotation } from './testing/small-run.ts';

const anomaly = (...operations: number[]): Anomaly => ({ kind: 'stale read', operations, explanation: '' });

/** The times of a history in which operation `n` is called at second `n` and takes half a second. */
const times = {
  callTime: Float64Array.from({ length: 20 }, (_, id) => id * 1e9),
  returnTime: Float64Array.from({ length: 20 }, (_, id) => (id + 0.5) * 1e9),
};
const faultsAround = (...given: Parameters<typeof faultsOf>) => faultsOf(...given).faults;
const simplestAnomaly = (anomalies: readonly Anomaly[]) => mostTelling({ anomalies }, times, []);

test('the anomaly with the fewest operations is shown, the earliest of several', () => {
  expect(simplestAnomaly([anomaly(1, 2, 3, 4), anomaly(7, 8, 9), anomaly(4, 5, 6)])).toEqual(
    anomaly(4, 5, 6),
  );
});

test('an anomaly with one operation or none is shown only if there is no better one', () => {
  expect(simplestAnomaly([anomaly(1), anomaly(5, 6, 7)])).toEqual(anomaly(5, 6, 7));
  expect(simplestAnomaly([anomaly(), anomaly(1), anomaly(2, 3, 4, 5, 6)])).toEqual(anomaly(1));
  expect(simplestAnomaly([])).toBeUndefined();
});

test('an example of what the headline counts is shown, during a fault, with the shortest gap', () => {
  const lost = (...operations: number[]): Anomaly => ({ ...anomaly(...operations), kind: 'lost' });
  const extents = [{ affected: 2, total: 9, of: 'writes', effect: 'were lost', kinds: ['lost'] }];
  const fault: RecordedFault = {
    name: 'pause',
    what: 'n1',
    nodes: ['n1'],
    from: 9,
    to: 16,
    evidence: { outcome: 'confirmed', how: 'seen' },
    tookEffect: true,
  };
  const anomalies = [anomaly(1, 2), lost(1, 3), lost(10, 15), lost(11, 13)];
  expect(mostTelling({ anomalies, extents }, times, [fault])).toBe(anomalies[3]);
  expect(mostTelling({ anomalies, extents }, times, [])).toBe(anomalies[1]);
  expect(mostTelling({ anomalies }, times, [])).toBe(anomalies[0]);
});

test('faults are shown that were active during the operations, or else in the second before', () => {
  const fault = (from: number, to?: number, outcome = 'confirmed'): RecordedFault => ({
    name: 'pause',
    what: 'n1',
    nodes: ['n1'],
    from,
    ...(to !== undefined && { to }),
    evidence:
      outcome === 'confirmed' ? { outcome, how: 'seen' } : { outcome: 'skipped', reason: 'no leader' },
    tookEffect: outcome === 'confirmed',
  });
  const operation = { id: 0, process: 0, f: 'read', outcome: 'ok', call: 10, return: 11 } as const;
  const faults = [fault(1, 8.9), fault(5, 9.5), fault(10.5), fault(10.6, 10.7, 'skipped'), fault(11.5, 12)];
  expect(faultsAround([operation], faults).map(({ from }) => from)).toEqual([10.5]);
  expect(faultsAround([operation], faults.slice(0, 2)).map(({ from }) => from)).toEqual([5]);
  expect(faultsAround([], faults)).toEqual([]);
});

test('the last restart of the node that responded is shown, too, because it may have lost the value', () => {
  const fault = (name: string, node: string, from: number, to: number): RecordedFault => ({
    name,
    what: node,
    nodes: [node],
    ...(name !== 'partition' && { leaves: 'dead' }),
    from,
    to,
    evidence: { outcome: 'confirmed', how: 'seen' },
    tookEffect: true,
  });
  const write = { id: 0, process: 1, node: 'n1', f: 'write', outcome: 'ok', call: 1, return: 2 } as const;
  const read = { id: 9, process: 2, node: 'n2', f: 'read', outcome: 'ok', call: 20, return: 21 } as const;
  const faults = [
    fault('kill', 'n2', 3, 4),
    fault('kill', 'n2', 5, 6),
    fault('kill', 'n3', 7, 8),
    fault('partition', 'n2', 19, 22),
  ];
  expect(faultsAround([write, read], faults).map(({ from }) => from)).toEqual([5, 19]);
  const restarts = faults.map((one): RecordedFault => ({
    ...one,
    leaves: one.from === 3 ? 'restarted' : 'paused',
  }));
  expect(faultsAround([write, read], restarts).map(({ from }) => from)).toEqual([3, 19]);
  const outages = [0, 3, 5, 7, 30].map((from) => fault('outage', 'n2', from, from + 0.5));
  expect(faultsOf([write, read], outages)).toMatchObject({
    faults: [{ from: 0 }, { from: 7 }],
    otherFaults: [{ from: 3 }, { from: 5 }],
  });
});

test('an anomaly is preferred whose key a node has named', () => {
  const anomalies = ['x1', 'x12'].map((key, i) => ({ ...anomaly(i, i + 1), key }));
  expect(mostTelling({ anomalies }, times, [], ['n2 carried out charge x12 again'])?.key).toBe('x12');
});

test('a counterexample that fills several screens keeps the read in question', () => {
  const add = (index: number, process: number, type: 'invoke' | 'ok', value?: number) => ({
    index,
    time: index * 1e6,
    process,
    type,
    f: 'add',
    ...(value !== undefined && { value }),
  });
  const adds = Array.from({ length: 300 }, (_, i) => [
    add(2 * i, i, 'invoke', 4),
    add(2 * i + 1, i, 'ok'),
  ]).flat();
  const read = { process: 300, f: 'read', time: 6e8 };
  const { history } = tabulate([
    ...adds,
    { ...read, index: 600, type: 'invoke' },
    { ...read, index: 601, type: 'ok', value: 7 },
  ]);
  const { operations, omitted } = operationsOf(anomaly(...[...history.f.keys()].toReversed()), history);
  expect(operations).toHaveLength(16);
  expect(operations.at(-1)).toMatchObject({ f: 'read', output: 7 });
  expect(omitted).toBe('285 more operations are not shown: add, with a sum of 1,140.');
});

test('in a user’s model, null is shown as a response only for operations that can return values', () => {
  const calls = [
    ['put', null],
    ['get', 1],
    ['get', null],
  ] as const;
  const { history } = tabulate(
    calls.flatMap(([f, value]) => [
      { process: 0, type: 'invoke', f, value: 'a' } as const,
      { process: 0, type: 'ok', f, value } as const,
    ]),
  );
  const { operations } = operationsOf({ ...anomaly(0, 1, 2), since: 0 }, history);
  expect(operations.map((operation) => formatResponse(operation))).toEqual(['ok', '1', 'null']);
});

test('a fault that kills nodes is shown with the time of their restart', () => {
  const evidence = { outcome: 'confirmed', how: 'seen' } as const;
  const faults = (['dead', 'paused'] as const).map((leaves): RecordedFault => ({
    name: 'mine',
    leaves,
    what: 'n1',
    nodes: ['n1'],
    from: 1,
    to: 20,
    steady: [1, 2],
    evidence,
    tookEffect: true,
  }));
  const operation = { id: 0, process: 0, f: 'read', outcome: 'ok', call: 10, return: 11 } as const;
  expect(faultsAround([operation], faults).map(({ restart }) => restart)).toEqual([2, undefined]);
});

test('an anomaly that names an operation which does not exist is shown with its others', () => {
  const { history } = tabulate([
    { process: 0, type: 'invoke', f: 'read' },
    { process: 0, type: 'ok', f: 'read', value: 1 },
  ]);
  expect(shownOf(anomaly(-1, 0, 7), history).operations).toMatchObject([{ id: 0 }]);
});

test('the election and the restart before a response are the last that may have preceded it', () => {
  const leads = (at: number, node: string, term: number, since = at): SmallAnnotation => [
    at,
    'role',
    '',
    { nodes: [node], details: { role: 'leader', term, since: since * 1e9 } },
  ];
  const starts = (at: number, node: string): SmallAnnotation => [
    at,
    'start',
    '',
    { nodes: [node], details: { since: at * 1e9 } },
  ];
  const before = (call: number, ...annotations: SmallAnnotation[]) =>
    changesBefore(
      {
        anomaly: anomaly(0),
        operations: [{ id: 0, process: 0, node: 'n2', f: 'read', outcome: 'ok', call }],
      },
      historyOfSmallRun({ annotations: [leads(0, 'n1', 1), ...annotations] }).annotations,
    );
  // Neither the first leader nor one that responds again has been elected.
  expect(before(3, leads(2, 'n1', 1))).toEqual({});
  expect(before(30, leads(2, 'n2', 2), starts(3, 'n2'))).toEqual({});
  expect(
    before(
      10,
      leads(8, 'n3', 2),
      starts(8, 'n2'),
      starts(9, 'n3'),
      leads(11, 'n2', 3, 9),
      leads(13, 'n1', 4, 12),
    ),
  ).toEqual({
    election: { node: 'n2', term: 3, at: 11, since: 9 },
    restart: { node: 'n2', at: 8 },
  });
});
