import { expect, test } from 'vitest';
import type { RuntimeName } from '../../../harness/index.ts';
import { intolerancesOf } from '../../../harness/system.ts';
import { members } from '../../shared/testing/members.ts';
import system from './system.ts';

const all = members(3, system.ports);
const start = (runtime: RuntimeName, version: string) =>
  system.recipe(all[0]!, all, { runtime, bug: undefined, options: { sync: 'always', version } });

test.each(['docker', 'kubernetes'] as const)('sync=always on %s needs NATS 2.10', (runtime) => {
  expect(() => start(runtime, '2.9.10')).toThrow('NATS 2.9.10 has no such setting');
  expect(start(runtime, '2.10.27').files?.['nats.conf']).toContain('"sync_interval": "always"');
});

test.each([
  ['2.9.10', false],
  ['2.10.27', true],
  ['2.15.1', true],
])('a swarm of NATS %s sends random commands: %s', (version, expected) => {
  const { variations } = system.options?.['random-commands'] ?? {};
  expect(typeof variations === 'function' && variations({ version }).includes('on')).toBe(expected);
});

test.each([
  ['2.9.10', [], false],
  ['2.10.27', ['always'], true],
  ['2.15.1', ['always'], true],
])('a swarm of NATS %s sets sync to %j, and has power failures: %s', (version, sync, hasPowerFailures) => {
  const { variations } = system.options?.['sync'] ?? {};
  expect(typeof variations === 'function' && variations({ version })).toEqual(sync);
  expect(!intolerancesOf(system, { version }).includes('disk')).toBe(hasPowerFailures);
});
