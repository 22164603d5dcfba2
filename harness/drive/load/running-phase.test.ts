import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { seeded } from '../../random.ts';
import { msOf, never, play, type Script } from '../testing/scripted-load.ts';

/** Runs a load of writes, each of which takes 1 ms, and returns the times at which they were invoked, in milliseconds. */
async function invocations(perSecond: number, seconds: number, more: Partial<Script> = {}) {
  const times: number[] = [];
  const { load } = await play({
    usesBatches: true,
    phases: [{ name: 'main', perSecond, seconds, faultsAllowed: false }],
    source: () => ({
      next: ({ readOnly, time }) =>
        readOnly ? 'wait' : { f: 'write', key: 'x', value: times.push(msOf(time)) },
    }),
    ...more,
  });
  return { times, shed: load.counts.shed };
}

test('batches keep the rate, even if they have more operations than there are clients', async () => {
  const cases = fc.tuple(fc.integer({ min: 20, max: 300 }), fc.integer({ min: 1, max: 8 }), fc.nat());
  await fc.assert(
    fc.property(cases, async ([perSecond, clients, seed]) => {
      const seconds = 900 / perSecond;
      const { times, shed } = await invocations(perSecond, seconds, { clients, random: seeded(seed) });
      // The standard deviation is 30.
      expect(Math.abs(times.length - 900)).toBeLessThan(180);
      expect(shed).toBeLessThan(10);
      expect(times.at(-1)).toBeLessThanOrEqual(Math.ceil(1000 * seconds));
    }),
    { numRuns: 10 },
  );
});

test('in a light load, batches make many operations overlap, and many others follow a response at once', async () => {
  const shares = async (usesBatches: boolean): Promise<number[]> => {
    const { times } = await invocations(50, 20, { usesBatches });
    const gaps = times.slice(1).map((time, i) => Math.round(time - times[i]!));
    return [0, 1].map((ms) => gaps.filter((gap) => gap === ms).length / gaps.length);
  };
  expect(Math.max(...(await shares(false)))).toBeLessThan(0.08);
  expect(Math.min(...(await shares(true)))).toBeGreaterThan(0.16);
});

test('operations do not keep waiting for a response that never comes', async () => {
  const { times, shed } = await invocations(300, 3, { perform: never, clients: 300, deadlineMs: 10_000 });
  expect(times.length + shed).toBeGreaterThan(800);
});

test('batches do not lower the rate to which a fault has limited the load', async () => {
  const { times } = await invocations(1000, 1, { prepare: ({ load }) => void load.clients.limitRate(200) });
  expect(times.length).toBeGreaterThan(140);
  expect(times.length).toBeLessThanOrEqual(201);
});
