import { execFile, execFileSync } from 'node:child_process';
import { globSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { githubServer } from '../../harness/nightly/notify/testing/servers.ts';
import { textOf } from '../../harness/report/testing/parse.ts';
import { bin, scratch, type Finished } from './labrys.ts';

const SYSTEM = `
import { kitClient, kitSystem } from 'labrys/kit/system';
import register from 'labrys/workloads/register';
import { store } from './store.mjs';
export default kitSystem({
  name: 'kv',
  module: new URL(import.meta.url),
  protocol: () => (host) => ({ start: () => host.report({ role: 'leader' }), peer: {}, client: store() }),
  clients: [kitClient(register)],
});`;

/** Returns the source of a store. The broken version ignores its fifth write. */
const store = (isBroken: boolean): string => `
export function store() {
  const values = new Map();
  let writes = 0;
  return {
    write: async (value, key) => void (${isBroken} && ++writes === 5 || values.set(key, value)),
    read: async (_, key) => values.get(key) ?? null,
    cas: async ([from, to], key) => values.get(key) === from && (values.set(key, to), true),
  };
}`;

test(
  'a bug comes and goes: its commit, the first event that differs, the small run, and its issue',
  { tags: 'exhaustive', timeout: 300_000 },
  async () => {
    using folder = scratch();
    using hub = await githubServer();
    const cwd = folder.path;
    const git = (...words: string[]): string =>
      execFileSync('git', ['-c', 'user.name=Ada', '-c', 'user.email=ada@example.org', ...words], {
        cwd,
        encoding: 'utf8',
      }).trim();
    const commit = (message: string, file: string, content: string): string => {
      writeFileSync(join(cwd, file), content);
      git('add', file);
      git('commit', '--quiet', '--message', message);
      return git('rev-parse', 'HEAD').slice(0, 12);
    };
    const labrys = (...argv: string[]): Promise<Finished> =>
      new Promise((resolve) => {
        // We set the environment variables that git sets when it runs a hook.
        const env = { ...process.env, ...hub.env, GIT_DIR: join(cwd, '.git'), GIT_WORK_TREE: cwd };
        const child = execFile(process.execPath, [bin, ...argv], { cwd, env }, (_, stdout, stderr) =>
          resolve({ code: child.exitCode, stdout, stderr }),
        );
      });
    const notify = ['--notify', 'github', '--report-url', 'https://reports.example'];
    const config = {
      nightly: ['./kv.mjs --runtime sim --nodes 1 --time 1s --rate 200 --with keys=1'],
      owners: { kv: ['ada'] },
    };
    const page = (path: string): string => readFileSync(join(cwd, path), 'utf8');

    git('init', '--quiet');
    commit('Configure', 'labrys.config.mjs', `export default ${JSON.stringify(config)}`);
    commit('Add the system', 'kv.mjs', SYSTEM);
    const good = commit('Add the store', 'store.mjs', store(false));
    const first = await labrys('nightly', '--seed', '1', '--keep', '0', ...notify);
    expect([first.code, hub.issues], first.stderr).toEqual([0, []]);

    // We imitate a CI server: the second nightly run uses a different seed, starts without the directories of earlier
    // runs, and runs as a shard whose results are merged afterwards.
    commit('Save a write', 'store.mjs', store(true));
    const bad = commit('Explain it', 'README', 'text');
    execFileSync('mv', ['results', 'shard'], { cwd });
    await labrys('nightly', '--seed', '2', '--shard', '1/1', '--results', 'shard');
    expect([git('rev-parse', '--short=12', 'HEAD'), git('status', '--short', '-uno')]).toEqual([bad, '']);
    const second = await labrys('merge', 'shard', ...notify);
    rmSync(join(cwd, 'shard'), { recursive: true });
    expect([second.code, hub.issues.map(({ assignees }) => assignees)], second.stderr).toEqual([
      1,
      [['ada']],
    ]);
    const [run = ''] = globSync('results/*-kv-*', { cwd });
    const body = hub.issues[0]?.body ?? '';
    for (const text of [second.stdout, body, textOf(page(`${run}/index.html`))]) {
      expect(text).toContain(`git log ${good}..${bad}`);
      expect(text).toMatch(/Explain it \(Ada\)\s+\w+ Save a write \(Ada\)/);
      expect(text).toMatch(new RegExp(`passed .* commit ${good}, run \\S+-kv-register-`));
      expect(text).toMatch(
        new RegExp(`commit ${good}, the test passes.* [\\d.]+ s, only before: client \\d+ gets`),
      );
      expect(text).toMatch(/shrunk +to 0 faults and \d\d? operations/);
    }
    expect(body).toContain(`https://reports.example/${run.replace('results/', '')}/shrunk/index.html`);
    expect(page('results/index.html')).toContain('/shrunk/index.html');
    expect(page(`${run}/index.html`)).toContain('href="./shrunk/index.html"');
    const words = (/^npx labrys (test .*--only-operations.*)$/m.exec(body)?.[1] ?? '').split(' ');
    expect((await labrys(...words, '--results', 'by-hand')).code).toBe(1);

    const fixed = commit('Keep all writes', 'store.mjs', store(false));
    const third = await labrys('nightly', '--seed', '3', ...notify);
    expect([third.code, hub.issues.map(({ state }) => state)], third.stderr).toEqual([0, ['closed']]);
    expect(third.stdout).toContain('1 violation fixed');
    expect(third.stdout).toMatch(/took 1 test to find, and has not appeared in 50 tests with new seeds/);
    expect(hub.issues[0]?.comments).toEqual([expect.stringContaining(`git log ${bad}..${fixed}`)]);
  },
);
