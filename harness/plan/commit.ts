import { spawnSync } from 'node:child_process';
import { existsSync, realpathSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { isPath, root } from './plugins.ts';
import { sha256 } from '../support/sha256.ts';

/** The output of a git command in a folder. `undefined` if it fails, or if there is no git. */
export function git(folder: string, ...words: readonly string[]): string | undefined {
  // In a hook of git, these name the user's checkout, which a command for another folder would then change.
  const unset = { GIT_DIR: undefined, GIT_WORK_TREE: undefined, GIT_INDEX_FILE: undefined };
  const { status, stdout } = spawnSync('git', ['-C', folder, '-c', 'core.hooksPath=/dev/null', ...words], {
    env: { ...process.env, ...unset },
    encoding: 'utf8',
    maxBuffer: 2 ** 28,
  });
  return status === 0 ? stdout.trim() : undefined;
}

/** A folder of the tested project: that of the system's file, or the current one if the system is given by name. */
export const projectOf = (system: string): string =>
  isPath(system) ? dirname(resolve(system)) : process.cwd();

/**
 * The commit of the tested project, and that of Labrys if it runs from another checkout. Without git, the first one is what the
 * CI server names. Each is absent if it is unknown.
 */
export function commitsOf(system: string): Readonly<Record<string, string>> {
  const { GITHUB_SHA, CI_COMMIT_SHA, GIT_COMMIT } = process.env;
  const commit = commitIn(projectOf(system)) ?? (GITHUB_SHA || CI_COMMIT_SHA || GIT_COMMIT)?.slice(0, 12);
  const own = existsSync(join(root, '.git')) ? commitIn(root) : undefined;
  return { ...(commit && { commit }), ...(own !== undefined && own !== commit && { labrysCommit: own }) };
}

/** Shrinking prepares hundreds of tests in one process. */
const commits = new Map<string, string | undefined>();

/** `8c41e07a93bd`, or `8c41e07a93bd-dirty-5f02` if tracked files have changed. The last part is a hash of the changes. */
function commitIn(folder: string): string | undefined {
  // A link may lead into a repository.
  const path = existsSync(folder) ? realpathSync(folder) : resolve(folder);
  if (!commits.has(path)) {
    const head = git(path, 'rev-parse', 'HEAD')?.slice(0, 12);
    // A project may keep the trend in git, and each run changes it.
    const changes = head && git(path, 'diff', '--no-ext-diff', 'HEAD', '--', ':/', ':/!*trend*.jsonl');
    const hash = changes && sha256(changes).slice(0, 4);
    commits.set(path, hash ? `${head}-dirty-${hash}` : head);
  }
  return commits.get(path);
}
