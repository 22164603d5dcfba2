import { expect, test } from 'vitest';
import { drawTest } from './draw-test.ts';
import { loadSystem } from './plugins.ts';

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
  for (let seed = 0; seed < 32; seed++) drawn.add((await drawTest(system, { option }, seed)).workload);
  expect(drawn).toEqual(new Set([...ALWAYS, ...more]));
});
