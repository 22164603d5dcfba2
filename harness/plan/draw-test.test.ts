import { expect, test } from 'vitest';
import { drawTest } from './draw-test.ts';
import { loadSystem } from './plugins.ts';
import type { TestOptions } from '../cli/test-command.ts';

test('an option is drawn to suit those that were given or drawn before it', async () => {
  const nwr = await loadSystem('nwr');
  const sloppy = async (given: TestOptions = {}): Promise<Set<string>> => {
    const tests = await Promise.all(
      Array.from({ length: 40 }, (_, seed) => drawTest(nwr, { runtime: 'sim', ...given }, seed)),
    );
    return new Set(
      tests
        .filter(({ option }) => option?.includes('sloppy=yes'))
        .map(({ workload, option = [] }) => `${workload} ${option.toSorted().join(' ')}`),
    );
  };
  expect(await sloppy()).toEqual(new Set(['cart n=1 r=1 sloppy=yes versions=vector w=1 writeback=yes']));
  expect(await sloppy({ option: ['w=2'] })).toEqual(
    new Set(['cart n=2 r=1 sloppy=yes versions=vector w=2 writeback=yes']),
  );
  expect(await sloppy({ option: ['versions=lww'] })).toEqual(new Set());
  expect(await sloppy({ workload: 'set' })).toEqual(new Set());
  for (const workload of ['set', 'cart'])
    for (let seed = 0; seed < 12; seed++)
      expect((await drawTest(nwr, { runtime: 'sim', workload }, seed)).option).toContain('versions=vector');
});

test('a setting of the workload that the system has fixed is not drawn', async () => {
  const serf = await loadSystem('serf');
  for (let seed = 0; seed < 6; seed++) expect((await drawTest(serf, {}, seed)).with).toContain('second=0');
});

const ALWAYS = ['register', 'set', 'counter', 'unique-ids'];

test.each([
  ['galera', [], ['bank']],
  ['galera', ['isolation=serializable'], ['bank']],
  ['postgresql', [], ['bank', 'list-append', 'predicates']],
  ['postgresql', ['isolation=repeatable-read'], ['bank']],
  ['patroni', ['isolation=read-committed'], []],
])('a swarm of %s %j draws only workloads whose guarantees it has', async (name, option, more) => {
  const system = await loadSystem(name);
  const drawn = new Set<string | undefined>();
  for (let seed = 0; seed < 64; seed++) drawn.add((await drawTest(system, { option }, seed)).workload);
  expect(drawn).toEqual(new Set([...ALWAYS, ...more]));
});
