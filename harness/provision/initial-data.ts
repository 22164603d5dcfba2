/** Shares initialized data among the tests of a swarm. See {@link Recipe.initialData}. */
import { existsSync } from 'node:fs';
import { mkdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { EnvironmentError } from '../errors.ts';
import type { ClusterSpec, Recipe } from '../runtime.ts';
import { sha256 } from '../support/sha256.ts';
import { waitingFor } from '../support/waiting.ts';
import { uniqueSuffix } from '../support/unique-suffix.ts';

/** The time limit for the command that initializes the data. */
const INITIALIZE_MS = 120_000;

/** How a runtime creates initial data, and how it gives that data to one node. */
export interface DataCopier {
  /** Whatever the stored data depends on, other than the command and its environment. */
  readonly key?: unknown;
  /** Runs a command in an empty directory, and stores the result in `folder`, which is an empty directory on this machine. */
  create(folder: string, recipe: Pick<Recipe, 'command' | 'env'>, signal: AbortSignal): Promise<void>;
  /** Copies what {@link create} has stored into the node's data directory. */
  copy(folder: string): Promise<void>;
}

/**
 * Gives a node the initial data of its recipe, if it has any. The data is first created in `initialCopies`, unless an
 * earlier run has done so. If the recipe's command fails, the failure is only logged, because a node can initialize
 * itself. Throws an {@link EnvironmentError} if the data cannot be copied.
 */
export async function copyInitialData(
  node: string,
  { initialData: command, env }: Recipe,
  copier: DataCopier,
  { initialCopies, log }: Pick<ClusterSpec, 'initialCopies' | 'log'>,
  signal: AbortSignal,
): Promise<void> {
  if (command === undefined || initialCopies === undefined) return;
  const original = join(initialCopies, sha256(JSON.stringify([command, env, copier.key])));
  if (!existsSync(original)) {
    using _initializing = waitingFor('the initial data to be created');
    const unfinished = `${original}.${uniqueSuffix()}`;
    try {
      await mkdir(unfinished);
      await copier.create(
        unfinished,
        { command, env },
        AbortSignal.any([signal, AbortSignal.timeout(INITIALIZE_MS)]),
      );
      // This never replaces existing data, so all nodes of a cluster get the same.
      await rename(unfinished, original);
    } catch (error) {
      signal.throwIfAborted();
      // A test in another process may have finished the same work first.
      if (!existsSync(original))
        return log({ message: 'the initial data could not be created', reason: (error as Error).message });
    } finally {
      await rm(unfinished, { recursive: true, force: true });
    }
  }
  await copier.copy(original).catch((cause: Error) => {
    throw new EnvironmentError(`cannot copy the initial data to ${node}: ${cause.message}`, {
      hint: 'Check that the disk that holds the node’s data is not full.',
      cause,
    });
  });
  log({ node, message: 'initial data copied' });
}
