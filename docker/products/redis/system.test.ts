import { expect, test } from 'vitest';
import type { Member, Settings } from '../../../harness/index.ts';
import { members } from '../../shared/testing/members.ts';
import system from './system.ts';

const all = members(3, system.ports);
const filesOf = (at: number, options: Settings['options'] = {}): Readonly<Record<string, string>> =>
  system.recipe(all[at] as Member, all, { options, bug: undefined, runtime: 'docker' }).files ?? {};

test('the first node starts as the primary, the others as its replicas', () => {
  expect(filesOf(0)['redis.conf']).not.toContain('replicaof');
  expect(filesOf(1)['redis.conf']).toContain('\nreplicaof 10.0.0.1 6379\n');
});

test('every Sentinel monitors the first node, with a majority as its quorum', () => {
  for (const at of [0, 2]) expect(filesOf(at)['sentinel.conf']).toContain('monitor labrys 10.0.0.1 6379 2\n');
});

test.each([
  [{}, ['appendonly yes', 'appendfsync everysec', 'min-replicas-to-write 0']],
  [{ aof: 'off' }, ['appendonly no']],
  [{ aof: 'always', 'min-replicas': '1' }, ['appendfsync always', 'min-replicas-to-write 1']],
])('options are written into the configuration: %j', (options, lines) => {
  for (const line of lines) expect(filesOf(0, options)['redis.conf']).toContain(`\n${line}\n`);
});

test.each<Record<string, string>>([{ wait: 'all' }, { 'min-replicas': '-1' }])(
  'an invalid number of replicas is rejected: %j',
  (options) => {
    expect(() => filesOf(0, options)).toThrow('must be a whole number of replicas');
  },
);
