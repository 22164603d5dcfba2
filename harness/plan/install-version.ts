import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { EnvironmentError } from '../errors.ts';
import { lastOutputLines } from '../support/last-output.ts';
import type { Test } from './command-line.ts';
import { loadSystem } from './plugins.ts';
import { waitingFor } from '../support/waiting.ts';

/** How many lines of output to show when an installer fails. */
const SHOWN_LINES = 12;

/**
 * Installs the versions given by `--option version=…` and `--upgrade version=…`, if the nodes are local and the system
 * defines an installer (see {@link SystemOption.install}).
 *
 * Installation requires network access, which is unavailable in the Linux namespaces of a local run. Either call this
 * function before entering them, or pass an `install` function that delegates to a process outside them.
 */
export async function installVersions({ system, options }: Test, install = runInstaller): Promise<void> {
  const { runtime = process.platform === 'linux' ? 'local' : undefined } = options;
  if (runtime !== 'local') return;
  for (const given of [options.options?.['version'], options.upgrade?.['version']]) {
    if (given === undefined) continue;
    const command = (await loadSystem(system)).options?.['version']?.install?.(String(given));
    if (command !== undefined) await install(String(given), command);
  }
}

/** Runs the command that installs a version. If the command fails, throws an {@link EnvironmentError} with the end of its output. */
export async function runInstaller(
  version: string,
  [program = '', ...args]: readonly string[],
): Promise<void> {
  using _installing = waitingFor(`version ${version} to be installed`);
  const child = spawn(program, args, { stdio: ['ignore', 'ignore', 'pipe'] });
  let output = '';
  child.stderr.setEncoding('utf8').on('data', (text: string) => (output += text));
  const [code] = await once(child, 'close').catch((error: Error) => [(output += error.message)]);
  if (code === 0) return;
  const lines = output.split('\n').filter((line) => line.trim() !== '');
  throw new EnvironmentError(`version ${version} could not be installed`, {
    hint: lastOutputLines('The installer failed', lines.slice(-SHOWN_LINES)).join('\n'),
  });
}
