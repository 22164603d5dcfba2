import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { labrys, noNamespaces, scratch, start, unless } from './labrys.ts';
import { plantedIn } from './planted.ts';

const OPTIONS = ['password=planted-in-option', 'login=planted-for-recipe'].flatMap((one) => [
  '--option',
  one,
]);
const SYSTEM = ['test/integration/talkative.ts', ...OPTIONS, '--time', '2s'];
/** The weak secrets are words on which the history and the result depend. */
const ENVIRONMENT = {
  DEPLOY_TOKEN: 'planted-in-environment',
  UNRELATED: 'planted-but-not-known',
  A_PASSWORD: 'read',
  B_PASSWORD: 'register',
  C_PASSWORD: 'violation',
  D_PASSWORD: 'refused',
  E_PASSWORD: 'could-not-run',
};
const LINK = 'https://bot:planted-in-link@tracker.example/12';

const runIn = (results: string): string => dirname(globSync(join(results, '*/plan.json'))[0] ?? '');

describe.skipIf(noNamespaces)(unless(noNamespaces, 'secrets stay out of the results'), () => {
  test.for([
    { runtime: 'local', mistake: 'none', verdict: 'pass', code: 0 },
    { runtime: 'local', mistake: 'forget', verdict: 'violation', code: 1 },
    { runtime: 'local', mistake: 'crash', verdict: 'could-not-run', code: 3 },
    { runtime: 'sim', mistake: 'none', verdict: 'pass', code: 0 },
  ])('of a run on $runtime that ends with $verdict', async ({ runtime, mistake, verdict, code }) => {
    using results = scratch();
    const flags = ['--runtime', runtime, '--rate', '100', '--keep-data', 'always', '--results', results.path];
    const ended = await start(['test', ...SYSTEM, '--option', `mistake=${mistake}`, ...flags], ENVIRONMENT)
      .finished;
    expect(ended.code, ended.stdout + ended.stderr).toBe(code);
    expect(plantedIn(results.path, ended)).toEqual([]);

    const run = runIn(results.path);
    const log = readFileSync(join(run, 'nodes/n1/stdout.log'), 'utf8');
    expect(log).toMatch(/"STORE_PASSWORD":"\*+"/);
    expect(log).toContain('"PATH"');
    expect(log).not.toMatch(/DEPLOY_TOKEN|UNRELATED/);
    if (verdict === 'could-not-run') return;
    expect(readFileSync(join(run, 'history.jsonl'), 'utf8')).toMatch(/db:\/\/app:\[masked\d]@db/);
    // This process has none of the secrets.
    expect(JSON.parse((await labrys('check', run, '--json')).stdout)).toMatchObject({ verdict });
  });

  test('of a nightly run, and out of its notifications', { tags: 'exhaustive' }, async () => {
    using folder = scratch();
    const results = join(folder.path, 'results');
    const tests = ['forget', 'crash'].map((mistake) => `${SYSTEM.join(' ')} --option mistake=${mistake}`);
    const onChange = `cat - "$LABRYS_NOTICES" > ${results}/notices`;
    const config = join(folder.path, 'labrys.config.mjs');
    const known = [{ signature: 'other', reason: 'It is slow.', issue: LINK }];
    writeFileSync(config, `export default ${JSON.stringify({ known })};`);
    const flags = [...tests, '--results', results, '--config', config, '--on-change', onChange, '--json'];
    const ended = await start(['nightly', ...flags], ENVIRONMENT).finished;
    expect(ended.code, ended.stdout + ended.stderr).toBe(1);
    expect(readFileSync(join(results, 'notices'), 'utf8')).toContain('password=[masked]');
    expect(plantedIn(results, ended)).toEqual([]);
  });
});

test('a signature with a secret that only the recipe reveals can be copied to the known problems', async () => {
  using folder = scratch();
  const words = ['test', ...SYSTEM, '--option', 'mistake=forget', '--runtime', 'sim', '--seed', '1'];
  const { stdout } = await labrys(...words, '--results', folder.path);
  const signatures = Array.from(stdout.matchAll(/^ {2}signature +(.+)/gm), (match) => match[1]);
  expect(signatures[0]).toContain('login=[masked]');

  const config = join(folder.path, 'labrys.config.mjs');
  const known = [{ signature: signatures, reason: 'The store forgets writes.', issue: LINK }];
  writeFileSync(config, `export default ${JSON.stringify({ known })};`);
  using results = scratch();
  const again = await labrys(...words, '--results', results.path, '--config', config);
  expect(again.stdout).toContain('This violation is known.');
  expect(plantedIn(results.path, again)).toEqual([]);
});

test('a Maelstrom program inherits only the harmless variables', async () => {
  using results = scratch();
  using folder = scratch();
  const program = join(folder.path, 'prints-environment');
  writeFileSync(program, '#!/bin/sh\nenv >&2\nexit 1\n', { mode: 0o755 });
  const flags = ['--workload', 'broadcast', '--nodes', '1', '--results', results.path, '--json'];
  const ended = await start(['test', program, ...flags], ENVIRONMENT).finished;
  expect(JSON.parse(ended.stdout)).toMatchObject({ verdict: 'could-not-run' });
  expect(readFileSync(join(runIn(results.path), 'nodes/n0/stderr.log'), 'utf8')).toContain('PATH=');
  expect(plantedIn(results.path, ended)).toEqual([]);
});

test('the report of a history file has no passwords', async () => {
  using results = scratch();
  using folder = scratch();
  const file = join(folder.path, 'history.jsonl');
  const events = [
    { type: 'invoke', f: 'write', value: 1 },
    { type: 'fail', f: 'write', error: 'db://app:planted-in-error@db refused' },
    { type: 'invoke', f: 'read' },
    { type: 'ok', f: 'read', value: 1 },
  ];
  writeFileSync(
    file,
    events.map((one, i) => JSON.stringify({ time: i * 1e6, process: 0, ...one })).join('\n'),
  );
  const ended = await labrys('check', file, '--model', 'linearizable', '--results', results.path);
  expect(ended.code, ended.stderr).toBe(1);
  expect(globSync(join(results.path, '*/index.html'))).toHaveLength(1);
  expect(plantedIn(results.path, ended)).toEqual([]);
});

test('a command in which a secret was masked is refused', async () => {
  const { code, stderr } = await labrys('test', SYSTEM[0]!, '--option', 'password=[masked]');
  expect([code, stderr]).toEqual([64, expect.stringContaining('was not recorded')]);
});
