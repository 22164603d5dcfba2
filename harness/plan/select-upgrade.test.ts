import { expect, test } from 'vitest';
import { exampleMembers } from './check-recipes.ts';
import { prepare } from './prepare.ts';
import type { TestOptions } from './test-options.ts';

const REPLICAS = './examples/replicas/system.ts';

async function newRecipe(specifier: string, options: TestOptions) {
  const { plan, system, upgrade } = await prepare(specifier, options, { checkMachine: false });
  const members = exampleMembers(plan, system);
  return members.map((self) => upgrade?.(self, members))[0];
}

test('the new version has other options, another image, or other first words', async () => {
  const runtime = 'docker';
  expect(await newRecipe('etcd', { runtime, upgrade: { version: '3.5.16' } })).toMatchObject({
    image: 'labrys-etcd:trixie',
  });
  expect(await newRecipe('etcd', { runtime, upgrade: { image: 'etcd:4' } })).toMatchObject({
    image: 'etcd:4',
    build: undefined,
  });
  const recipe = await newRecipe(REPLICAS, { upgrade: { command: 'node ./v2.mjs' } });
  expect(recipe?.command.slice(0, 3)).toEqual(['node', `${process.cwd()}/v2.mjs`, '10.0.0.1:8080']);
});

test.each<[string, TestOptions, string]>([
  ['etcd', { nemesis: 'upgrade' }, 'needs a version to upgrade to'],
  ['etcd', { nemesis: 'kill', upgrade: { version: '3.5.16' } }, 'no fault installs it'],
  ['etcd', { upgrade: { versoin: '3.5.16' } }, 'has no option "versoin"'],
  ['memcached', { upgrade: { version: '9' } }, 'cannot be "9"'],
  ['etcd', { upgrade: { version: 'newest' } }, 'should be a version such as'],
  ['etcd', { upgrade: { version: '3.4.23' } }, 'the same as the old one'],
  ['etcd', { nemesis: 'upgrade,power-failure', upgrade: { version: '3.5.16' } }, 'a fault-injecting disk'],
  [REPLICAS, { runtime: 'local', upgrade: { image: 'app:2' } }, 'the same as the old one'],
  [REPLICAS, { runtime: 'local', upgrade: { command: 'no-such-program' } }, 'no-such-program'],
])('%s with %j is refused before the run', async (system, options, message) => {
  await expect(newRecipe(system, { runtime: 'docker', ...options })).rejects.toThrow(message);
});

test('the version that the hint suggests differs from the one that containers run by default', async () => {
  const error = await newRecipe('memcached', { runtime: 'docker', nemesis: 'upgrade' }).catch(
    (thrown: unknown) => thrown,
  );
  const version = /--upgrade version=(\S+)\./.exec((error as { hint: string }).hint)?.[1] ?? '';
  expect(await newRecipe('memcached', { runtime: 'docker', upgrade: { version } })).toBeDefined();
});
