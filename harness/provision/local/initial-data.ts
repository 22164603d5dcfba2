import { mkdir } from 'node:fs/promises';
import type { DataCopier } from '../initial-data.ts';
import { nodeEnvironment } from '../../support/node-variables.ts';

/**
 * Returns a copier that keeps initial data as plain files, and copies them into the directory `data`. It imports execa
 * on demand, because that package is slow to load and most systems have no initial data.
 */
export const copierTo = (data: string): DataCopier => ({
  async create(cwd, { command: [program = '', ...words], env }, cancelSignal) {
    const { execa } = await import('execa');
    await execa(program, words, {
      cwd,
      env: nodeEnvironment(env),
      extendEnv: false,
      stdin: 'ignore',
      cancelSignal,
    });
  },
  async copy(folder) {
    await mkdir(data, { recursive: true });
    const { execa } = await import('execa');
    await execa('cp', ['-R', '--preserve=mode', '--sparse=never', `${folder}/.`, data]);
  },
});
