import { expect, test } from 'vitest';
import type { Capability } from '../runtime.ts';
import { supportedFaults } from './supported-faults.ts';
import { allFaults } from './fault-support.ts';
import { loadSystem } from './plugins.ts';

const etcd = await loadSystem('etcd');

const faults = await allFaults();
const supportOn = async (
  capabilities: readonly Capability[],
  whyUnavailable?: Partial<Record<Capability, string>>,
) =>
  supportedFaults(
    faults,
    {
      name: 'local',
      capabilities: new Set(capabilities),
      whyUnavailable: async (capability) => whyUnavailable?.[capability],
    },
    etcd,
  );

test('unavailable faults are listed with the reason', async () => {
  const { supported, unavailable } = await supportOn(['kill', 'cut', 'shape', 'disk'], {
    shape: 'no compiler',
  });
  const names = supported.map(({ name }) => name);
  expect(names).toEqual(
    expect.arrayContaining(['kill', 'partition', 'power-failure', 'membership', 'admin']),
  );
  const missing = faults.filter(({ name }) => !names.includes(name));
  const listed = unavailable.flatMap((line) => line.slice(0, line.indexOf(':')).split(', '));
  expect(listed.toSorted()).toEqual(missing.map(({ name }) => name).toSorted());
  expect(unavailable).toContain('changing-members, failpoint: local cannot write files into nodes');
  expect(unavailable.find((line) => line.includes('corrupt, '))).toMatch(/: no compiler$/);
  expect(unavailable.find((line) => line.includes('bit-flips'))).toMatch(/request it by name$/);
});

test('faults that need a feature the system does not define are unavailable', async () => {
  const { unavailable } = await supportOn(faults.flatMap(({ needs }) => needs));
  const affected = faults
    .filter(({ needsFeatures }) => needsFeatures?.includes('failpoints'))
    .map(({ name }) => name);
  expect(affected).toContain('failpoint');
  expect(unavailable).toContain(`${affected.join(', ')}: etcd does not define \`failpoints\``);
});
