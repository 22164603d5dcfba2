import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  chmodSync,
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
} from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import packed from '../../package.json' with { type: 'json' };
import { footprint, unless } from './labrys.ts';
import { testFolder } from '../../harness/support/testing/test-folder.ts';

const root = join(import.meta.dirname, '../..');
const scratch = testFolder('fresh');
const tools = join(scratch, 'tools', 'node_modules');
const platform = `${process.platform}-${process.arch}`;

const releases = ['20', '24', 'latest'];
const hasMicromamba = spawnSync('micromamba', ['--version']).error === undefined;

const unavailable = !['linux-x64', 'linux-arm64'].includes(platform)
  ? `npm does not provide all versions of Node for ${platform}`
  : spawnSync('npm', ['view', 'npm', 'version', '--fetch-retries=0']).status === 0
    ? undefined
    : 'npm cannot reach its registry';

/** The timeout for one command, in milliseconds, including its downloads. */
const TIMEOUT_MS = 300_000;

/** These tests detect changes in the newest npm that would break a fresh clone. */
describe.skipIf(unavailable)(unless(unavailable, 'a fresh clone'), { tags: 'exhaustive' }, () => {
  let clone: string;
  let user: User;
  beforeAll(() => {
    clone = freshClone('clone');
    user = ordinaryUser(clone);
    chmodSync(scratch, 0o755);
    // The newest npm does not run on Node 20.
    const packages = ['npm@latest', 'npm-for-20@npm:npm@11'];
    if (!hasMicromamba)
      packages.push(...releases.map((release) => `node-${release}@npm:node-${platform}@${release}`));
    const flags = ['--ignore-scripts', '--no-audit', '--no-fund', '--loglevel=error'];
    execFileSync('npm', ['install', '--prefix', join(scratch, 'tools'), ...flags, ...packages]);
    if (hasMicromamba)
      for (const release of releases) {
        const wanted = release === 'latest' ? 'nodejs' : `nodejs=${release}`;
        const options = ['--yes', '--quiet', '--override-channels', '--channel', 'conda-forge'];
        execFileSync('micromamba', [
          'create',
          ...options,
          '--prefix',
          join(tools, `node-${release}`),
          wanted,
        ]);
      }
  });

  test(
    'runs the demo as an ordinary user with the newest Node and npm, and only its reports are left',
    async () => {
      const results = join(clone, 'results');
      const before = footprint(results);
      const { code, output } = await run(clone, binary('latest'), 'npm', ['demo'], user);
      expect([code, output]).toEqual([
        0,
        expect.stringContaining('The bug was found, and the correct version passed.'),
      ]);
      expect(output).not.toMatch(/^npm (warn|error)/im);
      const runs = readdirSync(results)
        .filter((name) => /^\d{4}-/.test(name))
        .toSorted()
        .map((name) => join(results, name));
      for (const run of runs) expect(readFileSync(join(run, 'index.html'), 'utf8')).toContain('</html>');
      // The nodes' data is kept only after a violation.
      expect(runs.map((run) => existsSync(join(run, 'nodes/n1/data/journal')))).toEqual([true, false]);
      expect(footprint(results)).toEqual(before);
    },
    2 * TIMEOUT_MS,
  );

  test(
    'starts with the current Node, and with older versions after fetching a newer one, without install scripts',
    async () => {
      const withoutScripts = { ...user, env: { ...user.env, npm_config_ignore_scripts: 'true' } };
      const fetched = join(clone, 'node_modules/.bin/node');
      for (const [node, npm, source] of [
        [process.execPath, 'npm', undefined],
        [binary('24'), 'npm', hasMicromamba ? 'micromamba' : 'npm'],
        [binary('20'), 'npm-for-20', 'npm'],
      ] as const) {
        rmSync(fetched, { force: true });
        const broken = source === 'npm' ? ['micromamba', 'mamba', 'conda'] : [];
        const argv = ['labrys', '--', '--version'];
        const { code, output } = await run(clone, node, npm, argv, withoutScripts, broken);
        expect([code, output]).toEqual([0, expect.stringMatching(new RegExp(`^${packed.version}$`, 'm'))]);
        expect([node, existsSync(fetched)]).toEqual([node, source !== undefined]);
        if (source !== undefined)
          expect(output).toContain(`Installing Node for this project only (${source} `);
      }
    },
    4 * TIMEOUT_MS,
  );
});

const binary = (release: string): string => join(tools, `node-${release}`, 'bin/node');

/**
 * Returns the user who should run the commands. If the tests run as root, this is `nobody`, who is given ownership of
 * the clone and a home directory.
 */
function ordinaryUser(clone: string): User {
  if (process.getuid?.() !== 0) return {};
  const HOME = `${clone}-home`;
  mkdirSync(HOME);
  execFileSync('chown', ['-R', 'nobody:', clone, HOME]);
  const { uid, gid } = statSync(HOME);
  return { uid, gid, env: { HOME } };
}

interface User {
  readonly uid?: number;
  readonly gid?: number;
  readonly env?: Readonly<Record<string, string>>;
}

/** Copies the current state of all files that git tracks or would track, and returns the new directory. */
function freshClone(name: string): string {
  const clone = join(scratch, name);
  const listed = execFileSync('git', ['ls-files', '-coz', '--exclude-standard'], {
    cwd: root,
    encoding: 'utf8',
  });
  for (const file of listed.split('\0'))
    if (file !== '' && existsSync(join(root, file))) cpSync(join(root, file), join(clone, file));
  return clone;
}

/**
 * Runs `npm run` with the given Node and npm, and without the environment variables that the current npm sets.
 *
 * @param broken The programs to replace with versions that always fail.
 */
async function run(
  clone: string,
  node: string,
  npm: string,
  script: readonly string[],
  user: User = {},
  broken: readonly string[] = [],
) {
  const bin = `${clone}-bin`;
  rmSync(bin, { recursive: true, force: true });
  mkdirSync(bin);
  symlinkSync(node, join(bin, 'node'));
  symlinkSync(join(tools, npm, 'bin/npm-cli.js'), join(bin, 'npm'));
  for (const program of broken) symlinkSync('/bin/false', join(bin, program));
  const inherited = /^(npm_.*|NODE_OPTIONS|NODE_ENV|VITEST.*)$/i;
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !inherited.test(name)));
  const PATH = `${bin}:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin`;
  const child = spawn('npm', ['run', ...script], {
    ...user,
    cwd: clone,
    env: { ...env, PATH, ...user.env },
    stdio: ['ignore', 'pipe', 'pipe'],
    timeout: TIMEOUT_MS,
  });
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (data: Buffer) => (output += String(data)));
  const [code] = (await once(child, 'close')) as [number | null];
  return { code, output };
}
