import { expect, test } from 'vitest';
import { seeded } from '../harness/random.ts';
import { simulate } from './testing/simulate.ts';
import watch, { type WatchOptions } from './watch.ts';

/**
 * Returns the operations that 12 clients on three nodes invoke in the `watch` workload. A tenth of the operations fail
 * or have an unknown outcome.
 */
const invocations = (options: Partial<WatchOptions>, seed: number) =>
  simulate(watch.main({ ...watch.defaults, ...options }, seeded(seed)), () => [], {
    seed,
    operations: 3000,
    clients: 12,
    lost: 0.1,
    reads: watch.reads,
  }).filter(({ type }) => type === 'invoke');

test.each([1, 2, 3])(
  'dedicated watchers are at every node, and the other clients keep writing (seed %i)',
  (seed) => {
    const all = invocations({ dedicated: 0.5 }, seed);
    // When a client's process is replaced, the new process id is the old id plus the number of clients.
    const clients = [...Map.groupBy(all, ({ process }) => process % 12).values()];
    const dedicated = clients.filter((own) => own.every(({ f }) => f === 'watch'));
    expect(dedicated.map(([first]) => first?.node).toSorted()).toEqual(['n1', 'n1', 'n2', 'n2', 'n3', 'n3']);
    const writing = clients.filter((own) => own.slice(-30).some(({ f }) => f === 'write'));
    expect(writing).toHaveLength(6);
    const isSlow = (own: typeof all): boolean =>
      own.every(({ time }, i) => i === 0 || time - (own[i - 1]?.time ?? 0) >= 1e9);
    expect(dedicated.filter(isSlow)).toHaveLength(2);
  },
);

test('watchers ask for progress and trim the log only if the options say so', () => {
  const inputs = (options: Partial<WatchOptions>) =>
    new Set(invocations(options, 1).flatMap(({ f, value }) => (f === 'watch' && value ? [value] : [])));
  expect(inputs({})).toEqual(new Set(['restart']));
  expect(inputs({ progress: 0.1, trim: 0.1 })).toEqual(new Set(['restart', 'progress', 'trim']));
});

test('no watcher both asks for progress and trims the log', () => {
  const extra = invocations({ progress: 0.1, trim: 0.1 }, 1).filter(
    ({ value }) => value === 'progress' || value === 'trim',
  );
  for (const own of Map.groupBy(extra, ({ process }) => process).values())
    expect(new Set(own.map(({ value }) => value)).size).toBe(1);
});
