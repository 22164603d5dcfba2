/** Tests known problems from the command line, on a store that has one and into which other bugs are planted. */
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { KnownProblem } from '../../harness/known-problem.ts';
import { labrys, scratch } from './labrys.ts';

const STORE = join(import.meta.dirname, '../catalog/store/system.ts');
const FORGETS: KnownProblem = {
  signature: ['set/set-full/lost', 'set/set-full/stale'],
  reason: 'The store keeps its data only in memory.',
  issue: 'https://example.org/issues/12',
  when: { after: ['kill'] },
};

/** Returns a function that runs a command on the store, which declares these problems. */
function storeWith(folder: string, known: readonly KnownProblem[]) {
  const system = join(folder, 'system.ts');
  writeFileSync(
    system,
    `import store from ${JSON.stringify(STORE)};\nexport default { ...store, known: ${JSON.stringify(known)} };\n`,
  );
  const results = ['--results', join(folder, 'results')];
  const line = (mistakes: string, options: string) =>
    `${system} --runtime sim -w set --seed 1 --option mistakes=${mistakes} ${options}`;
  return {
    test: (mistakes: string, options: string) =>
      labrys('test', ...line(mistakes, options).split(' '), ...results),
    nightly: (mistakes: string, options: string, ...more: string[]) =>
      labrys('nightly', line(mistakes, options), ...results, ...more),
    read: (pattern: string) =>
      globSync(join(folder, 'results', pattern))
        .map((path) => readFileSync(path, 'utf8'))
        .join(''),
  };
}

const KILLS = '--nemesis kill:all --time 10s';
const SWARM = '--nemesis swarm --time 90s';

test('a single test says that its violation is known, and still fails', async () => {
  using folder = scratch();
  const store = storeWith(folder.path, [FORGETS]);
  const { code, stdout } = await store.test('forget', KILLS);
  expect([code, stdout]).toEqual([
    1,
    expect.stringMatching(/This violation is known\.\s+Known: The store keeps/),
  ]);
  expect(store.read('*/index.html')).toContain('<a href="https://example.org/issues/12">');
  const again = await labrys('check', globSync(join(folder.path, 'results/2*'))[0]!);
  expect(again.stdout).toContain('This violation is known.');
});

test('a planted bug is not hidden, even if it has the same signature as the known problem', async () => {
  using folder = scratch();
  const { code, stdout } = await storeWith(folder.path, [FORGETS]).test(
    'forget,lose',
    '--nemesis pause --time 10s',
  );
  expect(code).toBe(1);
  expect(stdout).toMatch(/signature +reference-store mistakes=forget,lose\/set\/set-full\/lost/);
  expect(stdout).not.toContain('This violation is known.');
});

test('the overview says if only part of a violation is known', async () => {
  using folder = scratch();
  const store = storeWith(folder.path, [FORGETS]);
  await store.test('forget,refused', KILLS);
  expect(store.read('index.html')).toContain('Only part of what went wrong is known.');
});

test.each([
  ['starting with no data', true],
  ['something else', false],
])('a problem that depends on the output %j is known: %s', async (text, isKnown) => {
  using folder = scratch();
  const store = storeWith(folder.path, [{ ...FORGETS, when: { printed: [text] } }]);
  const { code, stdout } = await store.test('forget', KILLS);
  expect([code, stdout.includes('This violation is known.')]).toEqual([1, isKnown]);
  const again = await labrys('check', globSync(join(folder.path, 'results/2*'))[0]!);
  expect(again.stdout.includes('This violation is known.')).toBe(isKnown);
});

test('a swarm goes on after a known violation and succeeds, but fails for a planted bug', async () => {
  using folder = scratch();
  const restarts = ['kill', 'restart', 'power-failure'];
  const store = storeWith(folder.path, [{ ...FORGETS, when: { after: restarts } }]);
  const { code, stdout, stderr } = await store.test('forget', SWARM);
  expect([code, stdout], stderr).toEqual([
    0,
    expect.stringMatching(/swarm: only known problems\s+6 tests: /),
  ]);
  expect(stderr).toMatch(/^a known violation in test 1 of 6[^]* in test 6 of 6/m);
  expect(store.read('index.html')).toMatch(/reference-store · swarm[^]*class="pill known"/);
  expect((await store.test('forget,lose', SWARM)).code).toBe(1);
}, 120_000);

test(
  'the configuration can acknowledge an undecided test with the signature that a night prints',
  { tags: 'exhaustive', timeout: 120_000 },
  async () => {
    using folder = scratch();
    const store = storeWith(folder.path, []);
    const first = await store.nightly('damage', '--time 5s');
    expect(first.code).toBe(2);
    const signature = [...first.stdout.matchAll(/^ {2}signature +(.*)$/gm)].map(([, one]) => one);
    const config = join(folder.path, 'labrys.config.mjs');
    const withEntry = (until: string) => {
      writeFileSync(
        config,
        `export default ${JSON.stringify({ known: [{ signature, reason: 'Some keys fail.', until }] })};`,
      );
      return store.nightly('damage', '--time 5s', '--config', config);
    };
    const known = await withEntry('9999-12-31');
    expect([known.code, known.stdout]).toEqual([0, expect.stringContaining('1 test with known problems')]);
    expect(store.read('index.html')).toContain('now known');
    await withEntry('9999-12-31');
    expect(store.read('index.html')).not.toContain('id="changed"');
    expect((await withEntry('2020-01-01')).code).toBe(2);
  },
);

test.each<readonly [Partial<KnownProblem>, string]>([
  [{ signature: 'reference-store/set/set-full' }, 'Write "set/set-full" instead.'],
  [{ when: { options: { durable: ['no'] } } }, 'depends on the option durable'],
  [{ when: { fault: ['kill'] } as never }, 'known[0].when.fault: unknown key'],
])('a mistake in a system’s list is explained: %j', async (mistake, message) => {
  using folder = scratch();
  const { code, stderr } = await storeWith(folder.path, [{ ...FORGETS, ...mistake }]).test('forget', KILLS);
  expect([code, stderr]).toEqual([64, expect.stringContaining(message)]);
});
