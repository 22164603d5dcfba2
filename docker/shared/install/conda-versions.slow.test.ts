import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { commandPath } from 'labrys';
import { expect, onTestFinished, test, vi } from 'vitest';
import { runInstaller } from '../../../harness/plan/install-version.ts';
import { condaVersions } from './conda-versions.ts';

const versions = condaVersions('toy', '1.12');
const settingsOf = (version: string) => ({ runtime: 'local', bug: undefined, options: { version } }) as const;

/**
 * Points micromamba at a channel in a temporary directory. The channel's package `toy` contains a file that states its
 * version.
 */
function useOwnChannel(): void {
  const root = mkdtempSync(join(tmpdir(), 'labrys-conda-'));
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(root, { recursive: true });
  });
  const write = (path: string, text: string): void => {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  };
  mkdirSync(join(root, 'conda-forge/noarch'), { recursive: true });
  const packages = ['1.1', '1.12'].map((version) => {
    const index = { name: 'toy', version, build: '0', build_number: 0, depends: [], noarch: 'generic' };
    write('source/info/index.json', JSON.stringify(index));
    write('source/info/files', 'bin/toy\n');
    write('source/bin/toy', version);
    const file = `toy-${version}-0.tar.bz2`;
    execFileSync('tar', [
      'cjf',
      join(root, 'conda-forge/noarch', file),
      '-C',
      join(root, 'source'),
      'info',
      'bin',
    ]);
    return [file, index] as const;
  });
  write('conda-forge/noarch/repodata.json', JSON.stringify({ packages: Object.fromEntries(packages) }));
  vi.stubEnv('MAMBA_CHANNEL_ALIAS', pathToFileURL(root).href);
  vi.stubEnv('MAMBA_ROOT_PREFIX', join(root, 'mamba'));
  vi.stubEnv('XDG_CACHE_HOME', join(root, 'cache'));
  vi.stubEnv('HOME', root);
}

const install = (version: string): Promise<void> =>
  runInstaller(version, versions.option.install?.(version) ?? []);

test('installs exactly the selected version, despite an interrupted and a concurrent installation', async ({
  skip,
}) => {
  skip(!commandPath('micromamba') || !commandPath('bzip2'), 'micromamba or bzip2 is not installed');
  useOwnChannel();
  const [bin = ''] = versions.recipeOf(settingsOf('1.1')).env?.['PATH']?.split(':') ?? [];
  mkdirSync(bin, { recursive: true });
  writeFileSync(join(bin, 'half-written'), '');

  await Promise.all([install('1.1'), install('1.1')]);
  expect(readFileSync(join(bin, 'toy'), 'utf8')).toBe('1.1');
  expect(existsSync(join(bin, 'half-written'))).toBe(false);
  expect(versions.option.install?.('1.1')).toBeUndefined();

  await expect(install('2.0')).rejects.toMatchObject({
    message: 'version 2.0 could not be installed',
    hint: expect.stringContaining('micromamba search -c conda-forge toy'),
  });
  expect(versions.option.install?.('2.0')).toBeDefined();
});

test.each(['../1', '1/..', '1..2', '1 toy2', '-1', '1.*', '1\n', ''])('rejects the version %j', (version) => {
  expect(() => versions.option.install?.(version)).toThrow('should be a version such as 1.12');
  expect(() => versions.recipeOf(settingsOf(version))).toThrow('should be a version such as 1.12');
});

test.each([
  ['8.0.9', true],
  ['7', true],
  ['8.0.22', false],
  ['8.0', false],
  ['10.0.1', false],
  ['auto', false],
])('whether %s is before 8.0.22: %s', (version, expected) => {
  expect(versions.isBefore(settingsOf(version), '8.0.22')).toBe(expected);
});
