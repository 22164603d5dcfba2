import type { Mark } from 'knossos-js';
import { expect, test } from 'vitest';
import { recordedFaults } from './recorded-faults.ts';
import { knownMark } from './marks.ts';

const confirmed = { outcome: 'confirmed', how: 'a probe got no answer' };

function mark(index: number, name: string, what: string, more: Partial<Mark> = {}) {
  return knownMark({ index, time: index * 1e9, type: 'mark', name, what, ...more });
}

const details = (fault: string, since: number, evidence: object = confirmed) => ({
  details: { fault, variant: 'one', since: since * 1e9, evidence },
});

test('a fault lasts from the start of its injection until its first heal', () => {
  const marks = [
    mark(3, 'fault', 'kill n1', { nodes: ['n1'], ...details('kill', 2) }),
    mark(6, 'heal', 'kill n1', { ends: 3, ...details('kill', 5) }),
    mark(8, 'heal', 'kill n1', { ends: 3, ...details('kill', 7) }),
  ];
  expect(recordedFaults(marks)).toEqual([
    {
      name: 'kill',
      needs: ['kill'],
      what: 'n1',
      nodes: ['n1'],
      from: 2,
      to: 6,
      steady: [3, 5],
      evidence: confirmed,
      tookEffect: true,
    },
  ]);
  expect(recordedFaults(marks.slice(0, 1))[0]).not.toHaveProperty('to');
});

test('faults are in the order of their start, and a heal of an unrecorded fault is none', () => {
  const marks = [
    mark(3, 'fault', 'pause n2', details('pause', 2)),
    mark(4, 'fault', 'kill n1', details('kill', 1)),
    mark(5, 'heal', 'kill n3', details('kill', 5)),
    mark(6, 'phase', 'end'),
  ];
  expect(recordedFaults(marks).map(({ name, what }) => `${name} ${what}`)).toEqual(['kill n1', 'pause n2']);
});

test('a skipped fault and a failed injection took no effect, and end when they were recorded', () => {
  const reason = { outcome: 'skipped', reason: 'no leader' };
  const marks = [
    mark(3, 'skipped', 'kill one: no leader', details('kill', 2, reason)),
    mark(5, 'failed', 'pause one: timed out', details('pause', 4, { ...reason, outcome: 'indeterminate' })),
  ];
  expect(recordedFaults(marks)).toMatchObject([
    { name: 'kill', what: 'one', from: 2, to: 3, tookEffect: false },
    { name: 'pause', what: 'one', from: 4, to: 5, tookEffect: false },
  ]);
});
