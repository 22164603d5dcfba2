import { expect, test } from 'vitest';
import register from '../../../workloads/register.ts';
import set from '../../../workloads/set.ts';
import { loadsFor, type OriginalLoad } from './loads.ts';

function loadsOf(
  workload: typeof register | typeof set,
  used: readonly string[],
  perSecond?: number,
  given = {},
) {
  return loadsFor({
    options: { with: given },
    plan: {
      clients: 20,
      phases: [{ name: 'main', perSecond, faultsAllowed: true }],
      workload: { name: workload.name, options: { ...workload.defaults, ...given } },
    },
    workload,
    names: ['read', 'write', 'cas', 'add'],
    counterexample: {
      anomaly: {},
      operations: used.map((f, id) => ({ id, f })),
    } as unknown as OriginalLoad['counterexample'],
    usualRate: 300,
  });
}

test('a stale read gets more reads of fewer keys, more clients, and at least the usual rate', () => {
  const focused = { clients: 60, with: { keys: 2, read: 5, cas: 0, perKey: 60 } };
  expect(loadsOf(register, ['write', 'write', 'read'], 50, { read: 2, perKey: 60 })).toEqual({
    focused,
    dense: { ...focused, with: { ...focused.with, read: 40 }, rate: 300 },
  });
  expect(loadsOf(set, ['add', 'read'], 300, { sets: 10 }).dense).toEqual({
    clients: 60,
    rate: 1200,
    with: { sets: 3, read: 0.3 },
  });
});

test('an operation that the counterexample needs is kept, and an unlimited rate stays unlimited', () => {
  expect(loadsOf(register, ['cas', 'read'], undefined, { keys: 1 }).dense).toEqual({
    clients: 60,
    with: { keys: 1, read: 40 },
  });
});
