/**
 * `node test/crashes/record.ts`
 *
 * Runs the programs that fail on purpose, and records what they print in `recorded.json`. It needs all compilers in
 * `programs.ts`, and glog. Run `npm run docs` afterward to update the table in docs/results/crash-reports.md.
 */
import { execSync, spawnSync } from 'node:child_process';
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { copyPrograms, TOOLCHAINS } from './programs.ts';
import type { Recorded } from './recorded.ts';

using folder = mkdtempDisposableSync(join(tmpdir(), 'labrys-crashes-'));
copyPrograms(folder.path);
const options = { cwd: folder.path, encoding: 'utf8', env: { ...process.env, RUST_BACKTRACE: '1' } } as const;
const linesOf = (text: string): string[] =>
  text === '' ? [] : text.replaceAll(folder.path, '/src').replace(/\n$/, '').split('\n');

const recorded = TOOLCHAINS.flatMap(
  ({ name, version, build, command: [program = '', ...words], failures }) => {
    if (build !== undefined) execSync(build, options);
    const [number = ''] = /\d+(\.\d+)*/.exec(execSync(version, options)) ?? [];
    return Object.entries(failures).map(([failure, about]): Recorded => {
      const { status, signal, stdout, stderr } = spawnSync(program, [...words, failure], options);
      return {
        toolchain: name,
        version: number,
        failure,
        about,
        ...(signal === null ? { code: status ?? 0 } : { signal }),
        stdout: linesOf(stdout),
        stderr: linesOf(stderr),
      };
    });
  },
);
writeFileSync(join(import.meta.dirname, 'recorded.json'), `${JSON.stringify(recorded, undefined, 2)}\n`);
