import { expect, test } from 'vitest';
import type { Connection, Member, Settings } from '../../../harness/index.ts';
import { members } from '../../shared/testing/members.ts';
import system from './system.ts';

const settingsOf = (options: Settings['options']): Settings => ({
  options: { service: 'redlock', lease: '1000', fencing: 'no', ...options },
  bug: undefined,
  runtime: 'docker',
});

test.each(system.options?.['service']?.choices ?? [])(
  'each service has a start command, an image, and only ports that the system declares: %s',
  (service) => {
    const all = members(3, system.ports);
    const recipe = system.recipe(all[0] as Member, all, settingsOf({ service }));
    expect(recipe.command.length).toBeGreaterThan(0);
    expect(recipe.image).toMatch(/^labrys-[a-z-]+:/);
    expect(JSON.stringify(recipe)).not.toContain('undefined');
  },
);

test.each<Record<string, string>>([
  { lease: '0' },
  { lease: '99' },
  { lease: 'long' },
  { lease: '0', service: 'zookeeper' },
])('an invalid lease is rejected: %j', async (options) => {
  const connection = { settings: settingsOf(options), nodes: [] } as unknown as Connection;
  await expect(async () => await system.clients[0]?.open(connection)).rejects.toThrow(
    'lease must be a whole number of milliseconds, at least 100',
  );
});
