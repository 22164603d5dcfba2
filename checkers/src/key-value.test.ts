import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { asRegisters } from './key-value.ts';
import { runs } from './linearizable/testing/reference-comparison.ts';
import { eventsOf } from './testing/events.ts';
import { tabulate } from './history/tabulate.ts';
import { registerHistory } from './testing/register-history.ts';

const NAMES = { read: ['get'], write: ['put', 'set'], cas: ['cas'] } as const;

test('a key-value store without appends is a register for each key', async () => {
  const load = fc.record({
    seed: fc.nat(),
    operations: fc.integer({ min: 1, max: 20 }),
    clients: fc.integer({ min: 1, max: 4 }),
    keys: fc.integer({ min: 1, max: 2 }),
    cas: fc.boolean(),
    crashed: fc.constantFrom(0, 0.1),
  });
  await fc.assert(
    fc.property(load, fc.constantFrom(null, undefined, ''), fc.nat(1), (given, missing, which) => {
      const { history } = registerHistory(given);
      const renamed = eventsOf(history).map(({ f, value, ...event }) => {
        const names = NAMES[f as keyof typeof NAMES];
        const isDelete = f === 'write' && value === null;
        return {
          ...event,
          f: isDelete ? 'delete' : (names[which] ?? names[0]),
          value: value === null ? missing : value,
        };
      });
      const found = asRegisters(tabulate(renamed).history);
      expect(found && [...found]).toEqual(renamed.some(({ f }) => f !== 'cas') ? [...history] : undefined);
    }),
    { numRuns: runs(200) },
  );
});

test.each([
  ['an append', 'append', 'a'],
  ['a key in the wrong place', 'get', 'a'],
])('%s is no operation of a register', (_, f, value) => {
  const call = { index: 0, time: 0, process: 0, type: 'invoke', f, value } as const;
  const put = { ...call, index: 1, process: 1, f: 'put' };
  expect(asRegisters(tabulate([call, put]).history)).toBeUndefined();
});
