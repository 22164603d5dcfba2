import { expect, test } from 'vitest';
import { packContext } from '../explorer/pack-context.ts';
import { traceStates, type StateInterval } from './states.ts';

/** Builds the record of one poll of n1's state at the time `at`. The clock of n1 is 1000 ns ahead. */
const round = (at: number, ...events: readonly unknown[]) => ({
  node: 'n1',
  asked: at,
  answered: at,
  at: at + 1000,
  shared: -1000,
  events,
});
const spans = (...rounds: readonly object[]) =>
  traceStates(rounds).map(({ kind, key, text, from, to }) => `${kind} ${key}=${text} ${from}..${to}`);

test('a state lasts until the next one of its kind and key, and at most until the last response', () => {
  expect(
    spans(
      round(30, ['value', 'x', '1', 1010], ['value', 'y', '5', 1015], ['value', 'x', '1', 1020]),
      round(60, ['value', 'x', '2', 1040], ['value', 'y', null, 1050]),
    ),
  ).toEqual(['value x=1 10..40', 'value y=5 15..50', 'value x=2 40..60']);
});

test('nothing is known between the last response of a process and the reports of the next one', () => {
  expect(
    spans(
      round(30, ['role', '', 'leader', 1010], ['value', 'x', '1', 1020]),
      round(90, ['start', '', null, 1070], ['role', '', 'leader', 1080]),
    ),
  ).toEqual(['role =leader 10..30', 'value x=1 20..30', 'role =leader 80..90']);
});

test('malformed states are ignored', () => {
  const bad = [
    null,
    ['value', 7, '1', 1010],
    ['value', 'x', {}, 1010],
    ['value', 'x', '1', 'now'],
    ['mood', '', 'ok', 1010],
  ];
  expect(spans(round(30, ...bad))).toEqual([]);
});

test('of too many states, a page has those that held near an anomaly, and gaps for the others', () => {
  const state = (key: string, from: number, to: number): StateInterval => ({
    node: 'n1',
    kind: 'value',
    key,
    text: `${from}`,
    from: from * 1e6,
    to: to * 1e6,
  });
  const many = Array.from({ length: 150_000 }, (_, ms) => state('often', ms, ms + 1));
  const [once, often] = packContext(['n1'], [], [], { violations: [], faults: [149] }, [
    state('once', 0, 150_000),
    ...many,
  ]).states;
  expect(once?.[3]).toEqual([[0, 150e6, '0']]);
  expect(often?.[3][0]).toEqual([50_001_000, 1000, '50001']);
});
