import { readJsonl, type Key } from 'knossos-js';
import { expect, test } from 'vitest';
import { seeded } from '../harness/random.ts';
import type { RunSize, Source } from '../harness/workload.ts';
import { workloadConformance } from './testing/conformance.ts';
import { generatorOf, simulate, type Reference } from './testing/simulate.ts';
import lock, { type Grant, type LockOps } from './lock.ts';

interface Flaws {
  /** Whether every 10th acquire takes the lock even if another process holds it. */
  readonly barges?: boolean;
  readonly forgetsTokens?: boolean;
  readonly letsAnybodyIn?: boolean;
  readonly never?: boolean;
  /** Whether a release frees the lock no matter who holds it. */
  readonly releasesAny?: boolean;
}

/**
 * Creates locks with a simulated lease. A lock expires after seven acquires have been rejected since its holder last
 * used it.
 */
function locks({ barges, forgetsTokens, letsAnybodyIn, never, releasesAny }: Flaws = {}): Reference<LockOps> {
  const held = new Map<Key | undefined, { readonly token: number; refusals: number }>();
  const largest = new Map<Key | undefined, number>();
  const tokens = new Map<Key | undefined, number>();
  let operations = 0;
  return (key, f, input) => {
    operations++;
    const holder = held.get(key);
    if (f === 'use') {
      if (holder && holder.token === input) holder.refusals = 0;
      if (!letsAnybodyIn && (input as number) < (largest.get(key) ?? 0)) return false;
      largest.set(key, input as number);
      return true;
    }
    if (f === 'release') {
      if (holder?.token !== input && !releasesAny) return false;
      held.delete(key);
      return true;
    }
    const barge = barges === true && operations % 10 === 0;
    if (holder !== undefined && !barge && (never || ++holder.refusals < 7)) return false;
    const token = (tokens.get(key) ?? 0) + (forgetsTokens && operations % 50 === 0 ? 0 : 1);
    tokens.set(key, token);
    held.set(key, { token, refusals: 0 });
    return [token, null];
  };
}

const fenced = { promise: 'fencing', stalls: 0.1, stall: 2000, deaths: 0 } as const;

workloadConformance(lock, {
  options: { deaths: 0.02, hold: 12 },
  reference: () => locks(),
  mistakes: {
    'a lock is granted while another process holds it': () => locks({ barges: true }),
    'a token is issued twice': () => locks({ forgetsTokens: true }),
    'the lock of a dead holder is never released': () => locks({ never: true }),
    'a repeated release frees the lock of the next holder': () => locks({ releasesAny: true }),
  },
});

workloadConformance(lock, {
  options: fenced,
  reference: () => locks({ barges: true }),
  mistakes: { 'a stale token is accepted': () => locks({ barges: true, letsAnybodyIn: true }) },
});

test('processes use only locks that they hold, and only within the lease', () => {
  const leases: Reference<LockOps> = (_, f) => (f === 'acquire' ? [1, 40] : true);
  const settings = { seed: 3, operations: 5000, clients: 8, lost: 0, reads: [] };
  const events = simulate(lock.main({ ...lock.defaults, hold: 20 }, seeded(3)), leases, settings);
  const since = new Map<number, number>();
  let uses = 0;
  for (const { process, f, type, time } of events) {
    if (f === 'acquire' && type === 'invoke') since.set(process, time);
    if (f !== 'use' || type !== 'invoke') continue;
    uses++;
    expect(time - (since.get(process) ?? -Infinity)).toBeLessThan(40e6);
  }
  expect(uses).toBeGreaterThan(500);
});

/**
 * Polls a generator for one process every 0.1 s for 100 s. Returns each operation that it invokes, with the time in
 * seconds.
 */
function invocations(
  source: Source<LockOps> | undefined,
  grant: false | Grant,
): (readonly [string, number])[] {
  const generator = generatorOf(source ?? []);
  const invoked: (readonly [string, number])[] = [];
  for (let time = 0; time < 100e9; time += 0.1e9) {
    const next = generator.next({ process: 0, node: 'n1', time, random: seeded(1) });
    if (typeof next === 'string') continue;
    invoked.push([next.f, time / 1e9]);
    generator.observe?.({ process: 0, type: 'ok', f: next.f, value: next.f === 'acquire' ? grant : true });
  }
  return invoked;
}

test.each([
  [1000, 12],
  [15_000, 45],
])('after leases of %i ms, the final phase tries a lost lock for %i s', (leaseMs, seconds) => {
  const main = generatorOf(lock.main(lock.defaults, seeded(1)));
  invocations(main, [1, leaseMs]);
  const [, last] = invocations(lock.final?.(lock.defaults, seeded(1), main), false).at(-1) ?? [];
  expect(last).toBeCloseTo(seconds, 0);
  expect(lock.finalWaitMs?.(lock.defaults)).toBeGreaterThan(seconds * 1000);
});

test.each([
  [2000, 2.5],
  [10_000, 25],
])('with a lease of %i ms, a holder that stalls uses the lock after %d s', (leaseMs, seconds) => {
  const main = lock.main({ ...lock.defaults, deaths: 0, stalls: 1 }, seeded(1));
  expect(invocations(main, [1, leaseMs])[1]).toEqual(['use', seconds]);
});

test('some holders die after their late uses, unless no holder may die', () => {
  const steps = (deaths: number): string =>
    invocations(lock.main({ ...lock.defaults, deaths, stalls: 0.99 }, seeded(1)), [1, 1000])
      .map(([f]) => f)
      .join(' ');
  expect(steps(1e-9)).toContain('use acquire');
  expect(steps(0)).not.toContain('use acquire');
});

test('two holders of one lock both use it before any other process continues', () => {
  const random = seeded(1);
  const source = generatorOf(lock.main({ ...lock.defaults, locks: 1, deaths: 0 }, random));
  const next = (process: number, ms: number): string => {
    const operation = source.next({ process, node: 'n1', time: ms * 1e6, random });
    return typeof operation === 'string' ? operation : operation.f;
  };
  const acquire = (process: number, ms: number): void => {
    expect(next(process, ms)).toBe('acquire');
    source.observe?.({ process, type: 'ok', f: 'acquire', value: [process, 1000] });
  };
  acquire(0, 0);
  expect([next(2, 1), next(0, 1)]).toEqual(['wait', 'use']);
  acquire(1, 2);
  expect([next(1, 3), next(2, 3), next(0, 3)]).toEqual(['use', 'wait', 'use']);
  // A lock holder that is never scheduled again does not block the other processes forever.
  acquire(2, 4);
  expect([next(3, 5), next(3, 500)]).toEqual(['wait', 'acquire']);
});

const PLAIN: Grant = [null, null];
const SURVIVED = 'a lock or its fencing token survived a kill, unless the outage was longer than the leases';

function hasSurvived(events: readonly object[], kills: NonNullable<RunSize['kills']>) {
  const { history } = readJsonl<LockOps>(events.map((event) => `${JSON.stringify(event)}\n`).join(''));
  return lock.sometimes?.(lock.defaults, { nodes: 1, clients: 2, kills }, [])?.[SURVIVED]?.(history);
}

test.each([
  ['it is refused to another process', PLAIN, [1, 'acquire', false], true],
  ['its holder releases it', PLAIN, [0, 'release', true], true],
  ['it has a token, which must increase', [1, null], [1, 'acquire', [2, null]], true],
  ['it is granted to another process', PLAIN, [1, 'acquire', PLAIN], false],
  ['its release is refused', PLAIN, [0, 'release', false], false],
  ['only the resource is used', PLAIN, [0, 'use', true], false],
] as const)('whether a lock has survived a kill if %s', (_, grant, afterwards, expected) => {
  const events = [[0, 'acquire', grant], afterwards].flatMap(([process, f, value], i) => [
    { process, f, key: 'x', type: 'invoke', time: 10 * i },
    { process, f, key: 'x', type: 'ok', time: 10 * i + 1, value },
  ]);
  expect(hasSurvived(events, [[4, 6, ['n1']]])).toBe(expected);
});

test.each([
  ['the outage is longer than the lease', 1000, [0, 1500], [[100, 200]], true],
  ['the outage is shorter than the lease', 1000, [0, 900], [[100, 200]], false],
  ['the lease is renewed', 'renewed', [0, 1500], [[100, 200]], false],
  [
    'one of two outages is shorter',
    1000,
    [0, 1500, 2000],
    [
      [100, 200],
      [1600, 1700],
    ],
    false,
  ],
  ['the service answers during a crash loop', 1000, [0, 600, 1200, 1800, 2400], [[100, 2000]], false],
  ['only the last outage of a crash loop is longer', 1000, [0, 600, 1200, 3000], [[100, 2000]], false],
  ['the service never answers again', 1000, [0], [[100, 200]], false],
  [
    'another kill precedes the first grant',
    1000,
    [500, 2000],
    [
      [100, 200],
      [600, 700],
    ],
    true,
  ],
  ['the only kill precedes the first grant', 1000, [500, 2000], [[100, 200]], false],
] as const)('whether no lock has to survive if %s', (_, lease, grantsMs, killsMs, expected) => {
  const events = grantsMs.flatMap((ms, process) => [
    { process, f: 'acquire', key: 'x', type: 'invoke', time: ms * 1e6 },
    { process, f: 'acquire', key: 'x', type: 'ok', time: ms * 1e6 + 1, value: [null, lease] },
  ]);
  const kills = killsMs.map(([before, after]) => [before * 1e6, after * 1e6, ['n1']] as const);
  expect(hasSurvived(events, kills)).toBe(expected);
});
