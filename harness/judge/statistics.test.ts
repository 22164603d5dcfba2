import * as fc from 'fast-check';
import { tabulate, type HistoryEvent, type Mark, type Operations } from 'knossos-js';
import { expect, test } from 'vitest';
import type { Workload } from '../workload.ts';
import { statistics } from './statistics.ts';
import { knownAnnotation } from '../record/annotations.ts';
import { historyOfSmallRun, type SmallRun } from './testing/small-run.ts';

const workload: Workload<Operations, object> = {
  name: 'reads',
  about: 'reads without a model',
  defaults: {},
  reads: ['read'],
  main: () => [],
  checkers: () => [],
  sometimes: () => ({
    'something happened': (history) => history.length > 0,
    'this could be evaluated': () => {
      throw new Error('it could not');
    },
  }),
};

const size = { nodes: ['n1', 'n2', 'n3'], clients: 5, requires: { okOperations: 1, faultsConfirmed: true } };

interface Span {
  readonly from: number;
  readonly to: number;
}
const span: fc.Arbitrary<Span> = fc
  .tuple(fc.nat({ max: 60 }), fc.integer({ min: 1, max: 20 }))
  .map(([from, length]) => ({ from, to: from + length }));

/** Builds a history from operations and faults, sorted by time. */
function historyOf(
  operations: readonly (Span & { ends: boolean })[],
  faults: readonly (Span & { struck: boolean })[],
) {
  const events: (Omit<HistoryEvent, 'index'> | (Omit<Mark, 'index'> & { about?: object }))[] = [];
  operations.forEach(({ from, to, ends }, process) => {
    events.push({ time: from, process, type: 'invoke', f: 'read' });
    if (ends) events.push({ time: to, process, type: 'ok', f: 'read', value: 1 });
  });
  for (const fault of faults) {
    const evidence = fault.struck
      ? { outcome: 'confirmed', how: 'seen' }
      : { outcome: 'skipped', reason: 'no leader' };
    events.push({
      time: fault.from,
      type: 'mark',
      name: 'fault',
      what: 'pause n1',
      details: { fault: 'pause', effect: 'n1', needs: ['pause'], evidence },
      about: fault,
    });
    events.push({ time: fault.to, type: 'mark', name: 'heal', what: 'pause n1', about: fault });
  }
  // An operation that ends exactly when another begins is not concurrent with it.
  events.sort((a, b) => a.time - b.time || Number(a.type === 'invoke') - Number(b.type === 'invoke'));
  const begun = new Map<object, number>();
  return tabulate(
    events.map(({ ...event }, index) => {
      if (!('about' in event) || event.about === undefined) return { ...event, index } as HistoryEvent;
      const { about, ...annotation } = event;
      const began = begun.get(about);
      if (began === undefined) begun.set(about, index);
      return { ...annotation, index, ...(began !== undefined && { ends: began }) } as Mark;
    }),
  );
}

test('the numbers of operations that overlap a fault, and of concurrent ones, equal those of a naive count', async () => {
  const operation = fc.tuple(span, fc.boolean()).map(([one, ends]) => ({ ...one, ends }));
  const fault = fc.tuple(span, fc.boolean()).map(([one, struck]) => ({ ...one, struck }));
  await fc.assert(
    fc.property(fc.array(operation), fc.array(fault, { maxLength: 5 }), (operations, faults) => {
      const { history, marks: annotations } = historyOf(operations, faults);
      const {
        metrics,
        concurrency,
        faults: seen,
        coverage,
      } = statistics(history, annotations.map(knownAnnotation), workload, {}, size);
      const until = ({ to, ends }: (typeof operations)[number]): number => (ends ? to : Infinity);
      const overlapped = operations.filter((one) =>
        faults.some(({ from, to, struck }) => struck && from <= until(one) && one.from <= to),
      );
      const largest = Math.max(
        0,
        ...operations.map(
          ({ from }) => operations.filter((one) => one.from <= from && from < until(one)).length,
        ),
      );
      expect(metrics.overlappedFaults).toBe(overlapped.length);
      const perFault = faults
        .filter(({ struck }) => struck)
        .map(({ from, to }) => operations.filter((one) => from <= until(one) && one.from <= to).length);
      expect(coverage.leastTestedFault?.operations ?? Infinity).toBe(Math.min(...perFault));
      expect(concurrency).toBe(largest);
      expect(seen.length).toBe(faults.length);
      expect(metrics.faults).toBe(faults.filter(({ struck }) => struck).length);
      expect(metrics.ok + metrics.failed + metrics.unknown).toBe(operations.length);
    }),
  );
});

test('latencies include only successful operations', () => {
  const operations = Array.from({ length: 100 }, (_, i) => ({ from: 0, to: (i + 1) * 1e6, ends: i < 99 }));
  const { history, marks: annotations } = historyOf(operations, []);
  expect(statistics(history, annotations.map(knownAnnotation), workload, {}, size).metrics.latencyMs).toEqual(
    {
      p50: 50,
      p99: 99,
      max: 99,
    },
  );
});

test('an event that cannot be evaluated counts as missing, with the reason', () => {
  const { history, marks: annotations } = historyOf([{ from: 0, to: 1, ends: true }], []);
  expect(statistics(history, annotations.map(knownAnnotation), workload, {}, size).sometimes).toEqual([
    { what: 'something happened', seen: true },
    { what: 'this could be evaluated', seen: false, reason: 'it could not' },
  ]);
});

type Details = NonNullable<SmallRun['faults']>[number]['details'];
const UNPROBED = { outcome: 'indeterminate', reason: 'not probed' } as const;
/** Builds a fault that is injected between seconds 1 and 2, and healed at second 5. */
const hit = (details: Details) => ({ from: 2, to: 5, details: { since: 1e9, ...details } });

test.each<readonly [string, NonNullable<SmallRun['faults']>[number], number | undefined]>([
  ['leaves nodes dead', hit({ leaves: 'dead', needs: ['kill'] }), 2],
  ['restarts them at some time before its heal', hit({ leaves: 'restarted' }), 5],
  ['asks them to stop', hit({ leaves: 'dead', needs: ['stop', 'kill'] }), undefined],
  ['pauses them', hit({ leaves: 'paused' }), undefined],
  ['leaves them running', hit({}), undefined],
  ['is not confirmed', { ...hit({ leaves: 'dead' }), evidence: UNPROBED }, undefined],
  ['is never healed', { ...hit({ leaves: 'restarted' }), to: undefined }, undefined],
])('a workload learns when nodes were certainly killed by a fault that %s', (_, fault, after) => {
  const { history, annotations } = historyOfSmallRun({ faults: [fault] });
  const sizeWith = (evictions?: 'any'): unknown => {
    let given: unknown;
    const asking: typeof workload = { ...workload, sometimes: (__, run) => ((given = run), {}) };
    statistics(
      history,
      annotations,
      asking,
      {},
      { ...size, requires: { ...size.requires, limits: { evictions } } },
    );
    return given;
  };
  const kills = after === undefined ? [] : [[1e9, after * 1e9, ['n1']]];
  expect([sizeWith(), sizeWith('any')]).toEqual([
    { nodes: 3, clients: 5, kills },
    { nodes: 3, clients: 5, kills: [] },
  ]);
});
