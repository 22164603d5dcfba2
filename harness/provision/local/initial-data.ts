/** Gives nodes a copy of their initialized data. See {@link Recipe.initialData}. */
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { execa } from 'execa';
import { EnvironmentError } from '../../errors.ts';
import type { ClusterSpec, Recipe } from '../../runtime.ts';
import { waitingFor } from '../../support/waiting.ts';

/** The time limit for the command that initializes the data. */
const INITIALIZE_MS = 120_000;

/**
 * Copies the initial data of a recipe, if it has any, into the directory `data`. The data is first created in
 * `initialCopies`, unless an earlier run has done so. If the recipe's command fails, the failure is only logged, because
 * a node can initialize itself.
 */
export async function copyInitialData(
  { initialData: command, env = {} }: Recipe,
  data: string,
  { initialCopies, log }: Pick<ClusterSpec, 'initialCopies' | 'log'>,
  signal: AbortSignal,
): Promise<void> {
  if (command === undefined || initialCopies === undefined) return;
  const name = createHash('sha256')
    .update(JSON.stringify([command, env]))
    .digest('hex');
  const original = join(initialCopies, name);
  try {
    if (!existsSync(original)) await initialize(original, command, env, signal);
  } catch (error) {
    signal.throwIfAborted();
    return log({ message: 'the initial data could not be created', reason: (error as Error).message });
  }
  await mkdir(data, { recursive: true });
  await execa('cp', ['-R', '--preserve=mode', '--sparse=never', `${original}/.`, data]).catch(
    (cause: Error) => {
      throw new EnvironmentError(`cannot copy the initial data to ${data}: ${cause.message}`, {
        hint: 'Check that the disk is not full, or choose another directory with --results DIR.',
        cause,
      });
    },
  );
  log({ message: 'initial data copied', to: data });
}

/** Runs a command in an empty directory, and then renames the directory to `folder`. */
async function initialize(
  folder: string,
  [program = '', ...words]: readonly string[],
  env: Readonly<Record<string, string>>,
  cancelSignal: AbortSignal,
): Promise<void> {
  using _initializing = waitingFor('the initial data to be created');
  const cwd = `${folder}.${process.pid}`;
  try {
    await mkdir(cwd);
    await execa(program, words, { cwd, env, stdin: 'ignore', timeout: INITIALIZE_MS, cancelSignal });
    await rename(cwd, folder);
  } catch (error) {
    // A test in another process may have finished the same work first.
    if (!existsSync(folder)) throw error;
  } finally {
    await rm(cwd, { recursive: true, force: true });
  }
}
