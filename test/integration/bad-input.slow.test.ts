import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { describe, expect, test } from 'vitest';
import { checkRecipes } from '../../harness/plan/check-recipes.ts';
import { loadSystem } from '../../harness/plan/plugins.ts';
import type { LabrysError } from '../../harness/errors.ts';
import type { Plan } from '../../harness/record/plan.ts';
import type { Result } from '../../harness/record/result.ts';
import { sampleRuns, writeRun } from '../../harness/report/testing/runs.ts';
import { labrys, labrysInProcess, scratch, start } from './labrys.ts';

/** Invalid command lines, each with the expected error and exit code. */
const lines: readonly (readonly [argv: readonly string[], says: RegExp, code: number])[] = [
  [['test'], /missing required argument 'system'\n  Give a name from `labrys list systems`/, 64],
  [['test', 'raft', '--tiem', '3s'], /unknown option '--tiem'\n  Did you mean --time\?/, 64],
  [['tets'], /unknown command 'tets'\n.*Did you mean test/s, 64],
  [
    ['test', 'rafft'],
    /there is no system called "rafft"\n  Did you mean raft\? Available: .*etcd, .*raft/s,
    64,
  ],
  [['test', './nothing.ts'], /\.\/nothing\.ts: no such file/, 64],
  [
    ['test', './examples/toykv/system.js'],
    /no such file\n  Did you mean \.\/examples\/toykv\/system\.ts\?/,
    64,
  ],
  [['check', './examples/toykv/system.ts'], /is a program, not a history\n.*labrys test/, 64],
  [['test', './nothing'], /\.\/nothing: no such file\n.*Maelstrom/s, 64],
  [['test', './examples'], /\.\/examples is a directory\n.*\.\/examples\/my-system\.ts/, 64],
  [['test', './examples/compose'], /is a directory\n.*\.\/examples\/compose\/compose\.yml/, 64],
  [['test', './README.md'], /README\.md is not an executable.*\n.*chmod \+x/s, 64],
  [
    ['test', 'examples/maelstrom/tell-once.py', '-w', 'bank'],
    /no client for the workload bank\n.*g-set/s,
    64,
  ],
  [['test', 'raft', '-w', 'savings'], /there is no workload called "savings"\n  Available: .*register/s, 64],
  [['test', 'raft', '--nemesis', 'earthquake'], /there is no fault called "earthquake"\n.*partition/s, 64],
  [['test', 'raft', '--nemesis', 'kill:everyone'], /kill has no variant "everyone"\n.*leader/s, 64],
  [['test', 'raft', '--nemesis', 'kill:@primary'], /raft has no role "primary"\n.*@leader.*@follower/s, 64],
  [
    ['test', 'nwr', '--nemesis', 'kill:@primary'],
    /nwr has no role "primary"\n.*does not define any roles/s,
    64,
  ],
  [['test', 'raft', '--nemesis', 'rolling-restart:@leader'], /rolling-restart cannot target a role/, 64],
  [['test', 'nwr', '--nemesis', 'membership'], /membership is not supported by nwr.*\n.*system\.ts/s, 64],
  [
    ['test', 'examples/toykv/system.ts', '--nemesis', 'kill:leader'],
    /toykv does not define `leaders`\n.*Add `leaders\(nodes\)`/s,
    64,
  ],
  [['test', 'raft', '--bug', 'typo'], /raft has no bug called "typo"\n.*stale-read/s, 64],
  [['test', 'raft', '--time', 'soon'], /--time soon: .*\n.*60s/s, 64],
  [['test', 'raft', '--rate', 'fast'], /--rate fast: .*max/s, 64],
  [['test', 'raft', '--nodes', '0'], /--nodes 0: should be a whole number from 1/, 64],
  [['test', 'raft', '--seed', '-3'], /--seed -3: should be a whole number/, 64],
  [['test', 'raft', '--option', 'reads'], /--option "reads": should be name=value/, 64],
  [['test', 'etcd', '--option', 'reads=never'], /option reads cannot be "never"\n.*serializable/s, 64],
  [['test', 'raft', '--runtime', 'moon'], /--runtime moon: should be one of .*docker/, 64],
  [['test', 'etcd', '--runtime', 'sim'], /etcd cannot be simulated/, 3],
  [['test', 'raft', '--runtime', 'sim', '--results', '/proc/x'], /cannot be written.*\n.*--results DIR/s, 3],
  [['test', 'raft', '--runtime', 'ssh'], /lists no hosts.*\n.*labrys\.config\.ts/s, 64],
  [['test', 'raft', '--runtime', 'docker', '--hosts', 'db1'], /--hosts requires --runtime ssh/, 64],
  [['doctor', '--config', 'no-such-file'], /--config no-such-file: no such file/, 64],
  [['check', 'no-such-run'], /no-such-run: no such file or run/, 64],
  [['check', 'docs'], /docs is not a run: .*plan\.json/s, 64],
  [
    ['check', 'docs', '--format', 'edn'],
    /--format: applies only to history files, and docs is a directory/,
    64,
  ],
  [['check', 'package.json', '--model', 'x'], /--model x: there is no such .*serializable/s, 64],
  [['report', 'no-such-run'], /there is no run no-such-run/, 64],
  [['serve', '--results', 'no-such-folder'], /no-such-folder: no such directory/, 64],
  [['serve', '--results', 'docs', '--port', 'x'], /--port x: should be a whole number/, 64],
  [['export', 'no-such-run'], /there is no run no-such-run/, 64],
  [['list', 'planets'], /there is nothing called "planets" to list\n.*systems/s, 64],
];

describe('a wrong command line is reported with a message and an exit code', () => {
  test.each(lines.map(([argv, says, code]) => ({ line: argv.join(' '), argv, says, code })))(
    'labrys $line',
    async ({ argv, says, code }) => {
      const runtime = argv[0] === 'test' && !argv.includes('--runtime') ? ['--runtime', 'docker'] : [];
      const { stderr, stdout, code: seen } = await labrysInProcess(...argv, ...runtime);
      expect(stderr).toMatch(says);
      expect(stderr).not.toMatch(/^\s+at /m);
      expect(stdout).toBe('');
      expect(seen).toBe(code);
    },
  );
});

test('unlisted machines are rejected, and faults on listed ones unless --yes is given', async () => {
  using folder = scratch();
  const config = join(folder.path, 'labrys.config.mjs');
  // These addresses are unused, so any attempt to connect would time out.
  writeFileSync(
    config,
    "export default { ssh: { hosts: ['root@192.0.2.1', { name: 'db2', host: '192.0.2.2' }] } };",
  );
  const argv = ['test', 'raft', '--runtime', 'ssh', '--config', config];
  const unlisted = await labrysInProcess(...argv, '--hosts', 'db2,db3');
  expect(unlisted.stderr).toMatch(/the host "db3" is not listed in the configuration\n.*192\.0\.2\.1, db2/);
  const refused = await labrysInProcess(...argv, '--hosts', 'db2', '--nemesis', 'kill,partition:one');
  expect(refused.stderr).toMatch(/--nemesis kill,partition:one would run as root on db2\n.*--yes/);
  writeFileSync(config, "export default { ssh: { hosts: ['db1'], password: 'x' } };");
  const wrong = await labrys(...argv);
  expect(wrong.stderr).toMatch(/is not a valid configuration:\n  - ssh\.password: unknown key/);
  expect([unlisted.code, refused.code, wrong.code]).toEqual([64, 64, 64]);
});

test('with an engine that accepts connections but never responds, the test fails within seconds', async () => {
  using folder = scratch();
  const socket = join(folder.path, 'engine.sock');
  const clients: Socket[] = [];
  const engine = createServer((client) => void clients.push(client.on('error', () => undefined)));
  await new Promise<void>((resolve) => engine.listen(socket, resolve));
  try {
    const argv = ['test', 'raft', '--runtime', 'docker', '--json', '--results', folder.path];
    const { stdout, code } = await start(argv, { DOCKER_HOST: `unix://${socket}` }).finished;
    const { verdict, sentence } = JSON.parse(stdout) as Result;
    expect([code, verdict]).toEqual([3, 'could-not-run']);
    expect(sentence).toContain(`no Docker engine is responding (unix://${socket}: no response within 5 s)`);
  } finally {
    for (const client of clients) client.destroy();
    engine.close();
  }
});

test('an engine that fails after the ping does not prevent checks of other runtimes', async () => {
  using folder = scratch();
  const socket = join(folder.path, 'engine.sock');
  const engine = createHttpServer((request, reply) => {
    reply.writeHead(request.url?.endsWith('/_ping') ? 200 : 500, { 'content-type': 'application/json' });
    reply.end('{"message":"out of order"}');
  });
  await new Promise<void>((resolve) => engine.listen(socket, resolve));
  try {
    const env = { DOCKER_HOST: `unix://${socket}` };
    const clean = await start(['clean'], env).finished;
    expect([clean.code, clean.stderr]).toEqual([
      3,
      expect.stringMatching(/leftovers on docker: .*out of order/),
    ]);
    const { runtimes, unseen } = JSON.parse((await start(['doctor', '--json'], env).finished).stdout) as {
      runtimes: Record<string, unknown[]>;
      unseen: string[];
    };
    expect(runtimes['local']).not.toEqual([]);
    expect(unseen).toEqual([expect.stringMatching(/leftovers on docker/)]);
  } finally {
    engine.close();
  }
});

test('a system file that leaves a timer running does not delay the exit', async () => {
  using folder = scratch();
  const file = join(folder.path, 'mine.ts');
  writeFileSync(file, 'setInterval(() => {}, 1000);\nexport default { name: "mine" };\n');
  expect((await labrys('test', file, '--runtime', 'docker')).code).toBe(64);
});

test('all problems of a malformed system file are reported at once', async () => {
  using folder = scratch();
  const file = join(folder.path, 'mine.ts');
  writeFileSync(
    file,
    `export default { name: 'My System', ports: { http: 99999 }, recipe: 'run.sh', ready: async () => {} };\n`,
  );
  const { stderr, code } = await labrys('test', file, '--runtime', 'docker');
  expect(code).toBe(64);
  expect(stderr).toMatch(/name: .*"My System"/);
  expect(stderr).toMatch(/recipe: should be a function/);
  expect(stderr).toMatch(/ports\.http: .*99999/);
  expect(stderr).toMatch(/clients: .*a list of clientFor/);
});

test('a mistake in a recipe is reported with its position before anything is started', async () => {
  using folder = scratch();
  const sources = {
    throws: "({ command: ['true', members.nothing.x] })",
    text: "({ command: 'my-server --port ' + self.number })",
    missing: "({ command: ['no-such-server'] })",
    relative: "({ command: ['sh', './package.json'] })",
    script: `({ command: [${JSON.stringify(join(folder.path, 'script'))}] })`,
  };
  writeFileSync(join(folder.path, 'script'), '#!/usr/bin/env no-such-language\n', { mode: 0o755 });
  const seen: Record<string, unknown> = {};
  for (const [name, recipe] of Object.entries(sources)) {
    const file = join(folder.path, `${name}.ts`);
    const clients = "[{ workload: 'register', open: async () => ({}) }]";
    writeFileSync(
      file,
      `export default { name: 'mine', ports: {}, recipe: (self, members) =>\n${recipe}, ready: async () => {}, clients: ${clients} };\n`,
    );
    // We call `checkRecipes` directly, because running a test on the `local` runtime would first replace this process.
    const system = await loadSystem(file);
    const plan = { runtime: 'local', nodes: ['n1', 'n2'] } as unknown as Plan;
    try {
      checkRecipes(plan, system, { options: {}, bug: undefined, runtime: 'local' });
    } catch (error) {
      seen[name] = `${(error as Error).message} ${(error as LabrysError).hint}`;
    }
  }
  expect(seen).toEqual({
    throws: expect.stringMatching(/the recipe of mine failed: .*throws\.ts:\d+:\d+: Cannot read properties/),
    text: expect.stringMatching(
      /text\.ts:2:\d+: .*command: should be a list of arguments, \["my-server","--port","1"\]/s,
    ),
    missing: expect.stringMatching(/no-such-server: not on PATH Install it/),
    relative: expect.stringMatching(
      /names the file \.\/package\.json, but each node runs in its own data directory/,
    ),
    script: expect.stringMatching(/script needs no-such-language, which is not installed/),
  });
});

test('an error in the code of a system file is reported with the file', async () => {
  using folder = scratch();
  const file = join(folder.path, 'mine.ts');
  writeFileSync(file, `import { nothing } from 'labrys/no-such-thing';\nexport default nothing;\n`);
  const { stderr, code } = await labrys('test', file, '--runtime', 'docker');
  expect([code, stderr]).toEqual([
    64,
    expect.stringMatching(/mine\.ts could not be loaded: .*no-such-thing/s),
  ]);
});

test('a gzipped history is checked, and a truncated one is reported as such', async () => {
  using folder = scratch();
  const file = join(folder.path, 'history.edn.gz');
  const packed = gzipSync(
    ['invoke', 'ok'].map((type) => `{:process 0 :type :${type} :f :read :value 1}`).join(''),
  );
  writeFileSync(file, packed);
  expect((await labrys('check', file, '--results', folder.path)).stdout).toMatch(
    /history\.edn\.gz: violation\n.*edn format/s,
  );
  writeFileSync(file, packed.subarray(0, 30));
  const { stderr, code } = await labrysInProcess('check', file);
  expect([code, stderr]).toEqual([64, expect.stringMatching(/^labrys: .*the compressed data is truncated/)]);
});

test('a plan of an unknown version is reported as such', async () => {
  using folder = scratch();
  mkdirSync(join(folder.path, 'run'));
  writeFileSync(join(folder.path, 'run', 'plan.json'), '{"format": "labrys/plan@9"}');
  writeFileSync(join(folder.path, 'run', 'history.jsonl'), '');
  const { stderr, code } = await labrysInProcess('check', join(folder.path, 'run'));
  expect([code, stderr]).toEqual([64, expect.stringMatching(/labrys\/plan@9.*another version/s)]);
});

test('a run with an invalid file is named, and all others are listed and reported', async () => {
  using results = scratch();
  for (const name of ['edited', 'intact', 'torn']) {
    await using run = await writeRun(sampleRuns.pass());
    cpSync(run.path, join(results.path, name), { recursive: true });
  }
  writeFileSync(join(results.path, 'edited/result.json'), '{"schema":"labrys/result@3","run":"edited"}');
  writeFileSync(join(results.path, 'torn/result.json'), '{"schema":"labr');
  const listed = await labrysInProcess('list', 'runs', '--results', results.path);
  expect([listed.code, listed.stdout]).toEqual([0, expect.stringMatching(/intact\s+pass: All /)]);
  expect(listed.stdout).toMatch(/torn\/result\.json cannot be read: .*labrys check/);
  expect(listed.stdout).toMatch(
    /edited\/result\.json is not valid: verdict: should be pass or .*labrys check/,
  );
  const reported = await labrysInProcess('report', '--results', results.path);
  expect(reported.code).toBe(64);
  expect(reported.stdout).toBe(`${results.path}/intact/index.html\n${results.path}/index.html\n`);
  expect(reported.stderr).toMatch(/edited\/result\.json is not valid: [^]*torn\/result\.json cannot be read/);
});
