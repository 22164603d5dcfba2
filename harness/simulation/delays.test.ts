import { expect, test } from 'vitest';
import { seeded } from '../random.ts';
import { randomConditions } from './conditions.ts';
import { Delays } from './delays.ts';

const clock = { now: 0 };

function delaysOf(isAllowed: boolean): Delays {
  const conditions = { ...randomConditions(seeded(1)), syncMs: 2, latePerSecond: 1, slowSyncsPerSecond: 0.1 };
  const delays = new Delays(conditions, seeded(1), clock);
  delays.allowed = { messages: isAllowed, syncs: isAllowed };
  return delays;
}

/** Advances the clock in steps of `ms` for 1,000 s, and yields the current time after each step. */
function* every(ms: number): Generator<number> {
  for (clock.now = ms; clock.now <= 1_000_000; clock.now += ms) yield clock.now;
}

test('a rare kind of message is late as often as a frequent one, by 2.5 s at most', () => {
  const delays = delaysOf(true);
  const late = { append: [] as number[], vote: [] as number[] };
  for (const now of every(5))
    for (const kind of now % 250 === 0 ? (['append', 'vote'] as const) : (['append'] as const))
      late[kind].push(delays.ofMessage(kind, 'n1', 'n2'));
  for (const all of Object.values(late)) {
    expect(all.filter((ms) => ms > 0).length / 500).toBeCloseTo(1, 0.4);
    expect(all.every((ms) => ms <= 2500)).toBe(true);
  }
});

test('every late message and every slow sync lies within a delay that was reported', () => {
  const conditions = {
    ...randomConditions(seeded(1)),
    syncMs: 2,
    latePerSecond: 1,
    slowSyncsPerSecond: 0.1,
    unevenSyncMs: 60,
  };
  const delays = new Delays(conditions, seeded(1), clock);
  delays.allowed = { messages: true, syncs: true };
  const until = { message: 0, connection: 0, sync: 0 };
  delays.onDelay = ({ of, ms }) => (until[of] = Math.max(until[of], clock.now + ms));
  const unreported = every(50).filter((now) => {
    const [lateMs, syncMs] = [delays.ofMessage('vote', 'n1', 'n2'), delays.ofSync('n1')];
    return (lateMs > 0 && now + lateMs > until.message) || (syncMs > 2 && now + syncMs > until.sync + 1e-6);
  });
  expect([...unreported]).toEqual([]);
  expect(Math.min(until.message, until.sync)).toBeGreaterThan(900_000);
});

test('slow syncs take up to 800 ms, and are more frequent on one disk, and under load', () => {
  const stallsWith = (gapMs: number): number[] => {
    const delays = delaysOf(true);
    const nodes = ['n1', 'n2', 'n3'].map((name) => ({ name, stalls: 0, last: 0 }));
    for (const _ of every(gapMs))
      for (const node of nodes) {
        const ms = delays.ofSync(node.name);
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
    every(100)
      .filter(() => delays.ofMessage('vote', 'n1', 'n2') > 0 || delays.ofSync('n1') > 2)
      .toArray(),
  ).toEqual([]);
});

test('a fault chooses late messages even if no others are allowed', () => {
  const delays = delaysOf(false);
  delays.late = (kind, _, to) => (kind === 'vote' && to === 'n2' ? 500 : 0);
  expect([delays.ofMessage('vote', 'n1', 'n2'), delays.ofMessage('append', 'n1', 'n2')]).toEqual([500, 0]);
  expect(delays.kinds).toEqual(['vote', 'append']);
  expect(delays.pendingMs).toBe(500);
});

test('all syncs of a stalled disk end together, and other disks are not affected', () => {
  const delays = delaysOf(false);
  clock.now = 1000;
  delays.stallSyncs('n1', 300);
  const durations = [1000, 1100, 1300].map(
    (now) => ((clock.now = now), [delays.ofSync('n1'), delays.ofSync('n2')]),
  );
  expect(durations).toEqual([
    [300, 2],
    [200, 2],
    [2, 2],
  ]);
});
