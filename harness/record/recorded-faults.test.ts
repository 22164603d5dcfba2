import type { Mark } from 'knossos-js';
import { expect, test } from 'vitest';
import { recordedFaults } from './recorded-faults.ts';
import { knownAnnotation } from './annotations.ts';

const confirmed = { outcome: 'confirmed', how: 'a probe got no answer' };

function annotation(index: number, name: string, what: string, more: Partial<Mark> = {}) {
  return knownAnnotation({ index, time: index * 1e9, type: 'mark', name, what, ...more });
}

const details = (fault: string, since: number, evidence: object = confirmed) => ({
  details: { fault, variant: 'one', since: since * 1e9, evidence },
});

const injection = (index: number, fault: string, node: string, since: number) =>
  annotation(index, 'fault', `${fault} ${node}`, {
    nodes: [node],
    details: { ...details(fault, since).details, effect: node, needs: [fault] },
  });

test('a fault lasts from the start of its injection until its first heal', () => {
  const annotations = [
    injection(3, 'kill', 'n1', 2),
    annotation(6, 'heal', 'kill n1', { ends: 3, ...details('kill', 5) }),
    annotation(8, 'heal', 'kill n1', { ends: 3, ...details('kill', 7) }),
  ];
  expect(recordedFaults(annotations)).toEqual([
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
  expect(recordedFaults(annotations.slice(0, 1))[0]).not.toHaveProperty('to');
});

test('faults are in the order of their start, and a heal of an unrecorded fault is none', () => {
  const annotations = [
    injection(3, 'pause', 'n2', 2),
    injection(4, 'kill', 'n1', 1),
    annotation(5, 'heal', 'kill n3', details('kill', 5)),
    annotation(6, 'phase', 'end'),
  ];
  expect(recordedFaults(annotations).map(({ name, what }) => `${name} ${what}`)).toEqual([
    'kill n1',
    'pause n2',
  ]);
});

test('a skipped fault and a failed injection took no effect, and end when they were recorded', () => {
  const reason = { outcome: 'skipped', reason: 'no leader' };
  const annotations = [
    annotation(3, 'skipped', 'kill one: no leader', details('kill', 2, reason)),
    annotation(
      5,
      'failed',
      'pause one: timed out',
      details('pause', 4, { ...reason, outcome: 'indeterminate' }),
    ),
  ];
  expect(recordedFaults(annotations)).toMatchObject([
    { name: 'kill', what: 'one', from: 2, to: 3, tookEffect: false },
    { name: 'pause', what: 'one', from: 4, to: 5, tookEffect: false },
  ]);
});
