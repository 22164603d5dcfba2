import { spawn, spawnSync } from 'node:child_process';
import {
  copyFileSync,
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { namesOf } from '../../harness/plan/plugins.ts';
import { noNamespaces, unless } from './labrys.ts';

const root = join(import.meta.dirname, '../..');
const scratch = mkdtempSync(join(tmpdir(), 'labrys-package-'));
afterAll(() => rmSync(scratch, { recursive: true }));
const [packed, project, clone] = ['packed', 'project', 'clone'].map((name) => join(scratch, name)) as [
  string,
  string,
  string,
];

/** We omit npm's environment variables, which would make Node resolve the packages to their source files. */
const env = { PATH: `${dirname(process.execPath)}:${process.env['PATH']}`, HOME: scratch, TMPDIR: tmpdir() };
const run = (command: string, args: readonly string[], cwd = project) =>
  spawnSync(command, args, { cwd, env, encoding: 'utf8' });
const succeed = (command: string, args: readonly string[], cwd?: string): string => {
  const { status, stdout, stderr } = run(command, args, cwd);
  expect([command, ...args, status, status === 0 ? '' : stdout + stderr]).toEqual([command, ...args, 0, '']);
  return stdout;
};
const json = (file: string): object => JSON.parse(readFileSync(join(project, file), 'utf8')) as object;
const labrys = (...args: readonly string[]) => run('node_modules/.bin/labrys', args);
const withPnpm = (...args: readonly string[]) =>
  spawnSync('node_modules/.bin/labrys', args, {
    cwd: project,
    env: { ...env, npm_config_user_agent: 'pnpm/12.30.1 npm/? node/? linux x64' },
    encoding: 'utf8',
  });

/** The output of `npm run release`. */
let released: string;

/**
 * Makes a release in a copy of this repository, and installs its packages in an empty directory after `npm init -y`.
 * The Node type definitions come from this project, so that no registry is needed.
 */
beforeAll(() => {
  for (const folder of [packed, project, clone]) mkdirSync(folder);
  const copy = `
    git archive "$(git stash create | grep . || echo HEAD)" | tar -x -C "$0"
    cp -al node_modules "$0"
    cp --remove-destination node_modules/.package-lock.json "$0/node_modules"`;
  succeed('bash', ['-ec', copy, clone], root);
  const author = ['-c', 'user.name=test', '-c', 'user.email=test'];
  for (const args of [
    ['init', '-q'],
    ['add', '-A'],
    [...author, 'commit', '-qm', 'copy'],
  ])
    succeed('git', args, clone);
  released = succeed('npm', ['run', '--silent', 'release', '--', '9.8.7-rc.1'], clone);
  for (const name of ['knossos-js', 'labrys'])
    copyFileSync(join(clone, `${name}-9.8.7-rc.1.tgz`), join(packed, `${name}.tgz`));
  const pack = ['pack', '--silent', '--pack-destination', packed];
  for (const types of ['@types/node', 'undici-types'])
    succeed('npm', [...pack, '--ignore-scripts'], join(root, 'node_modules', types));
  succeed('npm', ['init', '-y']);
  const files = readdirSync(packed).map((file) => join(packed, file));
  succeed('npm', ['install', '--offline', '--ignore-scripts', '--no-audit', '--no-fund', ...files]);
}, 300_000);

test('a release has one version everywhere, and prints the commands that publish it', () => {
  expect(labrys('--version').stdout).toBe('9.8.7-rc.1\n');
  expect(json('node_modules/labrys/package.json')).toMatchObject({
    version: '9.8.7-rc.1',
    peerDependencies: { 'knossos-js': '9.8.7-rc.1' },
  });
  expect(readFileSync(join(clone, 'README.md'), 'utf8')).toContain('labrys-9.8.7-rc.1.tgz');
  expect(readFileSync(join(clone, 'CHANGELOG.md'), 'utf8')).toMatch(/^## 9\.8\.7-rc\.1 \(\d{4}-/m);
  // npm refuses to publish a prerelease version without a tag.
  expect(released).toContain('npm publish labrys-9.8.7-rc.1.tgz --tag next');
});

test('it is small, and has few files, because npm takes milliseconds for each', () => {
  const sizes = globSync('node_modules/**/*', { cwd: project, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => readFileSync(join(entry.parentPath, entry.name)).length);
  expect(sizes.reduce((sum, size) => sum + size, 0)).toBeLessThan(17e6);
  expect(sizes.length).toBeLessThan(1050);
});

test('it names no optional peer for which npm would download metadata', () => {
  expect(json('node_modules/labrys/package.json')).toHaveProperty('peerDependencies', {
    'knossos-js': '9.8.7-rc.1',
  });
});

test('a type that several exports use is declared once, with its doc comment', () => {
  const types = globSync('node_modules/labrys/dist/**/*.d.ts', { cwd: project })
    .map((file) => readFileSync(join(project, file), 'utf8'))
    .join('\n');
  expect(types.match(/\binterface Workload\b/g)).toHaveLength(1);
  expect(types).toMatch(/did not take effect and never will[^/]*\/\s*(export )?declare class NotApplied/);
});

test('it has all systems, workloads and faults', () => {
  const { systems, workloads, faults } = JSON.parse(labrys('list', '--json').stdout) as Readonly<
    Record<string, readonly { readonly name: string }[]>
  >;
  const names = (found: typeof systems): readonly string[] =>
    (found ?? []).map(({ name }) => name).toSorted();
  expect(names(systems)).toEqual(namesOf('system').toSorted());
  expect(names(workloads)).toEqual(namesOf('workload').toSorted());
  expect(names(faults)).toEqual(namesOf('fault').toSorted());
});

test('it exports the clients for SQL databases and versioned stores', () => {
  const script = `
    const { sqlClients } = await import('labrys/sql');
    const { counterOn } = await import('labrys/versioned-store');
    console.log(sqlClients({}, () => {})[0].workload, counterOn(() => {}).workload)`;
  expect(succeed('node', ['--input-type=module', '-e', script])).toBe('register counter\n');
});

test('a simulated protocol shows its seeded bug, and writes a report', () => {
  const { status, stdout } = labrys(
    'test',
    'raft',
    '--runtime',
    'sim',
    '--bug',
    'stale-read',
    '--nemesis',
    'partition:leader',
    '--time',
    '20s',
    '--seed',
    '1',
    '--json',
  );
  const { verdict, run: folder } = JSON.parse(stdout) as { verdict: string; run: string };
  expect([status, verdict]).toEqual([1, 'violation']);
  expect(existsSync(join(project, 'results', folder, 'index.html'))).toBe(true);
  const schema = json('node_modules/labrys/dist/schemas/result.json') as {
    properties: object;
    required: readonly string[];
  };
  const fields = Object.keys(json(join('results', folder, 'result.json')));
  expect(Object.keys(schema.properties)).toEqual(expect.arrayContaining(fields));
  expect(fields).toEqual(expect.arrayContaining([...schema.required]));
});

test('the JSON Schemas have the doc comments as descriptions', () => {
  const schema = (name: string): object => json(`node_modules/labrys/dist/schemas/${name}.json`);
  const described = (words: string): object => ({ description: expect.stringContaining(words) });
  expect(schema('plan')).toMatchObject({
    ...described('Everything that was decided before a run began'),
    properties: { clients: { type: 'integer', minimum: 1, ...described('concurrent clients') } },
    definitions: { Limits: { properties: { silence: described('without acknowledging a write') } } },
  });
  expect(schema('result')).toMatchObject({
    definitions: {
      Verdict: {
        ...described('The result of a check'),
        properties: { valid: described('nothing was proved') },
      },
    },
  });
  expect(schema('errors')).toMatchObject({
    properties: {
      errors: { items: { properties: { notApplied: described('Whether the client threw it') } } },
    },
  });
  expect(JSON.stringify(schema('mark'))).toContain('The name of the fault that has the same effect');
  expect(schema('trend')).toMatchObject({ properties: { bug: described('The seeded bug') } });
  expect(schema('config')).toMatchObject({
    definitions: { SshHost: { properties: { user: described('sudo') } } },
  });
});

test.skipIf(noNamespaces)(unless(noNamespaces, 'the README’s system runs'), () => {
  copyFileSync(join(root, 'examples/toykv/server.mjs'), join(project, 'server.mjs'));
  // `npm init` writes `"type": "commonjs"`, and both file extensions must work with it.
  for (const name of ['my-system.ts', 'my-system.mts']) {
    copyFileSync(join(root, 'examples/toykv/system.ts'), join(project, name));
    const { stdout } = labrys('test', `./${name}`, '--time', '1s', '--rate', '100', '--json', '--quiet');
    const { metrics } = JSON.parse(stdout) as { metrics: { ok: number } };
    expect([name, metrics.ok > 20]).toEqual([name, true]);
  }
  rmSync(join(project, 'my-system.ts'));
});

test.skipIf(noNamespaces)(unless(noNamespaces, 'a run ends when npx is killed'), async () => {
  const command = ['labrys', 'test', './my-system.mts', '--time', '10m'];
  const npx = spawn('npx', command, { cwd: project, env, stdio: ['ignore', 'ignore', 'pipe'] });
  let output = '';
  for await (const text of npx.stderr) {
    output += String(text);
    // Kill npx as soon as it prints a progress line. The loop ends when all of the run's processes have exited and
    // closed the pipe.
    if (output.includes(' main ')) npx.kill('SIGKILL');
  }
  expect(output).toContain(' main ');
});

test('an older version of Node is refused in one sentence', () => {
  const older = 'data:text/javascript,Object.defineProperty(process.versions, "node", { value: "24.21.0" })';
  expect(run('node', ['--import', older, 'node_modules/labrys/harness/cli/bin.js', 'list'])).toMatchObject({
    status: 3,
    stderr: expect.stringMatching(/^labrys: Node 26 or newer is required/) as string,
  });
});

test.each(['Bun', 'Deno'])('a runtime that defines the global %s is refused in one sentence', (name) => {
  const defined = `data:text/javascript,globalThis.${name} = {}`;
  expect(run('node', ['--import', defined, 'node_modules/labrys/harness/cli/bin.js', 'list'])).toMatchObject({
    status: 3,
    stderr: `labrys: ${name} is not supported, so start Labrys with Node 26 or newer, as in \`npx labrys\`.\n`,
  });
});

test('what the nodes of protocols import needs no other package, because they run without any on other machines', () => {
  const dist = 'node_modules/labrys/dist';
  const protocols = globSync(`${dist}/docker/protocols/*/*.js`, { cwd: project }).filter(
    (file) => !file.endsWith('/system.js'),
  );
  expect(protocols).toContain(`${dist}/docker/protocols/raft/raft.js`);
  const files = new Set([`${dist}/harness/kit/main.js`, `${dist}/harness/kit/index.js`, ...protocols]);
  for (const file of files)
    for (const [, path = ''] of readFileSync(join(project, file), 'utf8').matchAll(
      /^(?:import|export)\b.*?"(?!node:)([^"]+)";$/gm,
    )) {
      expect([file, path]).toEqual([file, expect.stringMatching(/^\.\.?\//)]);
      files.add(join(dirname(file), path));
    }
  expect(files.size).toBeGreaterThan(protocols.length + 3);
});

test('its command is a JavaScript file, for which npm writes a shim that Windows can start', () => {
  const { bin } = json('node_modules/labrys/package.json') as { bin: { labrys: string } };
  const program = readFileSync(join(project, 'node_modules/labrys', bin.labrys), 'utf8');
  expect(program).toMatch(/^#!\/usr\/bin\/env node\n/);
});

test('the values of a history are printed as they are, even if they look like a hint', () => {
  for (const value of ['docs/how-to/a', 'npx labrys', 'npm install --save-dev a']) {
    const events = [
      { type: 'invoke', f: 'read', value: null },
      { type: 'ok', f: 'read', value },
    ].map((event) => `${JSON.stringify({ process: 0, ...event })}\n`);
    writeFileSync(join(project, 'history.jsonl'), events.join(''));
    for (const flags of [['--json'], []]) {
      const { status, stdout } = withPnpm('check', 'history.jsonl', '--model', 'register', ...flags);
      expect([status, stdout]).toEqual([1, expect.stringContaining(value)]);
      expect(stdout).not.toMatch(/labrys\/docs|pnpm add/);
    }
  }
});

test('a hint names a page of the installed package', () => {
  const [page = ''] = /\S+\/ssh\.md/.exec(labrys('test', 'raft', '--runtime', 'ssh').stderr) ?? [];
  expect([page, existsSync(join(project, page))]).toEqual(['node_modules/labrys/docs/how-to/ssh.md', true]);
});

test('a missing client is named before anything starts', () => {
  expect(labrys('test', 'redis')).toMatchObject({
    status: 3,
    stderr: expect.stringContaining('npm install --save-dev @redis/client') as string,
  });
});

test('a project with an old client of its own can install it, and is told so when the client is needed', () => {
  const old = join(scratch, 'old-client');
  mkdirSync(old);
  writeFileSync(join(old, 'package.json'), JSON.stringify({ name: '@redis/client', version: '1.6.1' }));
  succeed('npm', ['install', '--offline', '--ignore-scripts', '--no-audit', '--no-fund', old]);
  expect(labrys('test', 'redis')).toMatchObject({
    status: 3,
    stderr: expect.stringMatching(/version 6 of the npm package @redis\/client, but 1\.6\.1 is/) as string,
  });
});

test('the first command of `init http` finds its bug in the simulation', { timeout: 600_000 }, () => {
  const { findsBug } = JSON.parse(labrys('init', 'http', '--to', 'simulated', '--json').stdout) as {
    findsBug: string;
  };
  const argv = [
    'node_modules/labrys/harness/cli/bin.js',
    ...findsBug.split(' ').slice(2),
    '--time',
    '4s',
    '--json',
  ];
  const { stdout } = spawnSync(process.execPath, argv, { cwd: project, env, encoding: 'utf8' });
  const { verdict, unrepeatable } = JSON.parse(stdout) as { verdict: string; unrepeatable?: string };
  expect([verdict, unrepeatable]).toEqual(['violation', undefined]);
  rmSync(join(project, 'simulated'), { recursive: true });
});

test('commands are printed for pnpm, which creates projects in which npx does not work', () => {
  const { stdout } = withPnpm('init', 'http', '--to', 'for-pnpm');
  expect(stdout).toMatch(/To find its seeded bug: +pnpm labrys test \.\/for-pnpm/);
  rmSync(join(project, 'for-pnpm'), { recursive: true });
  expect(withPnpm('test', 'postgresql').stderr).toContain('pnpm add -D pg');
});

test('the GitHub action passes the words of its command to labrys, and evaluates none', () => {
  const action = readFileSync(join(root, 'action.yml'), 'utf8');
  const [, indented = ''] = /COMMAND: [^]*?run: \|\n([^]*?)\n {4}\S/.exec(action) ?? [];
  writeFileSync(join(scratch, 'step.sh'), indented.replace(/^ {8}/gm, ''));
  const step = (command: string) =>
    spawnSync('bash', ['--noprofile', '--norc', '-eo', 'pipefail', join(scratch, 'step.sh')], {
      cwd: project,
      env: { ...env, COMMAND: command, RUNNER_TEMP: scratch },
      encoding: 'utf8',
    });
  const simulated = 'test raft --runtime sim --time 2s --clients 3 --quiet --json';
  const { status, stdout } = step(`${simulated}\n  --results 'of "this" $(touch evil); touch evil; *'`);
  expect([status, JSON.parse(stdout)]).toEqual([
    expect.any(Number),
    expect.objectContaining({ reproduce: expect.stringContaining('--clients 3') as string }),
  ]);
  expect(readdirSync(project)).toContain('of "this" $(touch evil); touch evil; *');
  expect(readdirSync(project)).not.toContain('evil');
  expect(step("test 'raft").status).not.toBe(0);
  expect(step('test raft --no-such-option').status).toBe(64);
});

test('the compiler accepts the examples in the READMEs and those of `labrys init`, with the settings of tsc --init', () => {
  const tsc = join(root, 'node_modules/typescript/bin/tsc');
  succeed('node', [tsc, '--init']);
  const examples = ['README.md', 'checkers/README.md'].flatMap((page) => [
    ...readFileSync(join(root, page), 'utf8').matchAll(/^```[jt]s.*\n([^]*?)^```/gm),
  ]);
  expect(examples.length).toBeGreaterThanOrEqual(3);
  for (const [i, [, code = '']] of examples.entries()) writeFileSync(join(project, `example-${i}.mts`), code);
  for (const kind of ['http', 'image', 'kit'])
    succeed('npx', ['labrys', 'init', kind, '--to', `from-${kind}`]);
  succeed('node', [tsc, '--noEmit', '--noUnusedLocals', '--noUnusedParameters']);
});
