import { expect, test } from 'vitest';
import { seeded } from '../random.ts';
import { randomConditions } from './conditions.ts';
import { Delays } from './delays.ts';

function delaysOf(isAllowed: boolean): Delays {
  const conditions = { ...randomConditions(seeded(1)), syncMs: 2, latePerSecond: 1, slowSyncsPerSecond: 0.1 };
  const delays = new Delays(conditions, seeded(1));
  delays.allowed = { messages: isAllowed, syncs: isAllowed };
  return delays;
}

const every = (ms: number): number[] => Array.from({ length: 1_000_000 / ms }, (_, i) => (i + 1) * ms);

test('a rare kind of message is late as often as a frequent one, by 2.5 s at most', () => {
  const delays = delaysOf(true);
  const late = { append: [] as number[], vote: [] as number[] };
  for (const now of every(5))
    for (const kind of now % 250 === 0 ? (['append', 'vote'] as const) : (['append'] as const))
      late[kind].push(delays.ofMessage(kind, now));
  for (const all of Object.values(late)) {
    expect(all.filter((ms) => ms > 0).length / 500).toBeCloseTo(1, 0.4);
    expect(all.every((ms) => ms <= 2500)).toBe(true);
  }
});

test('slow syncs take up to 800 ms, and are more frequent on one disk, and under load', () => {
  const stallsWith = (gapMs: number): number[] => {
    const delays = delaysOf(true);
    const nodes = ['n1', 'n2', 'n3'].map((name) => ({ name, stalls: 0, last: 0 }));
    for (const now of every(gapMs))
      for (const node of nodes) {
        const ms = delays.ofSync(node.name, now);
        if (ms > 800) throw new Error(`a sync took ${ms} ms`);
        if (ms >= 50 && ms > node.last) node.stalls++;
        node.last = ms;
      }
    return nodes.map(({ stalls }) => stalls).toSorted((a, b) => a - b);
  };
  const [[, idle = 0, worst = 0], [, busy = 0]] = [stallsWith(100), stallsWith(4)];
  expect(idle).toBeGreaterThan(50);
  expect(worst).toBeGreaterThan(2 * idle);
  expect(busy).toBeGreaterThan(2 * idle);
});

test('nothing is delayed until that is allowed', () => {
  const delays = delaysOf(false);
  expect(
    every(100).filter((now) => delays.ofMessage('vote', now) > 0 || delays.ofSync('n1', now) > 2),
  ).toEqual([]);
});
