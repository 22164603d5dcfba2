/**
 * Makes the bind-mounted files of a Compose project available on the engine's machine.
 *
 * A Compose file names paths on this machine, but the engine resolves them on its own, and silently creates an empty
 * directory for a path that it does not find. The two differ if the engine runs in a virtual machine or on another
 * host, and if Labrys runs in a container. Files that the engine cannot see are therefore sent to it.
 */
import { addAbortListener } from 'node:events';
import { existsSync, readFileSync, type Stats } from 'node:fs';
import type { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { EnvironmentError } from '../../../errors.ts';
import { packTree } from '../../archive/tar.ts';
import { eachOf } from '../../cluster.ts';
import { identityAt, identityOf, readFileOf } from '../../processes.ts';
import type { ContainerAgent } from '../agent/agent.ts';
import { unescaped, type Model } from './model.ts';
import { bindSources, pathsToCopy, requiredSources, type Copies } from './mounts.ts';

/** The path at which the agent mounts the volume that holds the copies. */
export const FILES_IN_AGENT = '/files';
const MAX_GB = 2;
const TOO_LARGE = `that is more than ${MAX_GB} GB`;
/** A shell script that copies its first argument to its second. */
const COPY = `
[ "$(du -sk "$1" | cut -f1)" -lt ${MAX_GB * 2 ** 20} ] || { echo '${TOO_LARGE}' >&2; exit 1; }
cp -a "$1" "$2"`;

/**
 * Copies the paths that {@link pathsToCopy} selects into a volume, preserving their owners and modes. A path that exists
 * on neither machine becomes an empty directory, just as the engine would create one.
 *
 * @param volume The volume's path on the engine's machine.
 * @throws EnvironmentError if a path cannot be read, is too large, or is missing although it must exist.
 */
export async function copyFiles(
  machine: ContainerAgent,
  model: Model,
  volume: string,
  signal: AbortSignal,
): Promise<Copies> {
  const sources = bindSources(model);
  if (sources.length === 0) return new Map();
  const root = `/proc/${await machine.enginePid()}/root`;
  // A path that exists only on the engine's machine means what it means to `docker compose up`.
  const isShared = async (source: string): Promise<boolean> => {
    const path = unescaped(source);
    const [here, there] = [identityOf(path), await identityAt(machine.agent, root + path)];
    return there !== undefined && (here === undefined || (here === there && !hasMountsBelow(path)));
  };
  const shared = new Set(
    (await eachOf(sources, async (path) => ((await isShared(path)) ? [path] : []))).flat(),
  );
  const missing = requiredSources(model).find((path) => !shared.has(path) && !existsSync(unescaped(path)));
  if (missing !== undefined)
    throw new EnvironmentError(`the compose file mounts ${unescaped(missing)}, which does not exist`, {
      hint: 'Create it, or correct the path.',
    });
  const paths = pathsToCopy(model, shared);
  for (const [i, path] of paths.entries()) {
    const [from, to] = [unescaped(path), `${FILES_IN_AGENT}/${i}`];
    try {
      if (shared.has(path)) await run(machine, ['sh', '-c', COPY, 'copy', root + from, to], signal);
      else if (existsSync(from)) await send(machine, from, String(i), signal);
      else await run(machine, ['mkdir', to], signal);
    } catch (cause) {
      signal.throwIfAborted();
      throw new EnvironmentError(`cannot copy ${from} for the test: ${(cause as Error).message}`, {
        cause,
        hint: shared.has(path)
          ? 'Containers get a copy of every mount that they could change. Mount it read-only (`:ro`), or use a named volume, which starts empty.'
          : 'The engine cannot see the files of this machine, so Labrys must send them. Mount only the readable files that the service needs, add them to its image, or use a named volume, which starts empty.',
      });
    }
  }
  return new Map(paths.map((path, i) => [path, `${volume}/${i}`]));
}

/**
 * Returns the copies that are empty directories. It looks at the copies themselves, because an original may exist only
 * on the engine's machine, or may be readable only by the engine.
 */
export async function emptyCopies(
  machine: ContainerAgent,
  copies: Copies,
  signal: AbortSignal,
): Promise<readonly string[]> {
  if (copies.size === 0) return [];
  const root = `/proc/${await machine.enginePid()}/root`;
  const paths = [...copies.values()];
  const find = ['find', ...paths.map((path) => root + path), ...'-maxdepth 0 -type d -empty'.split(' ')];
  const found = (await run(machine, find, signal)).split('\n');
  return paths.filter((path) => found.includes(root + path));
}

/** Gives the path `to` the owner and the mode of the path `from`. Both are paths on the engine's machine. */
export async function copyPermissions(
  machine: ContainerAgent,
  from: string,
  to: string,
  signal: AbortSignal,
): Promise<void> {
  const root = `/proc/${await machine.enginePid()}/root`;
  const script = 'chown --reference="$1" "$2" && chmod --reference="$1" "$2"';
  await run(machine, ['sh', '-c', script, 'permissions', root + from, root + to], signal);
}

/**
 * Returns true if another file system is mounted inside a directory. The engine may then see other files there, even
 * though it sees the same directory.
 */
function hasMountsBelow(path: string): boolean {
  // The table of mounts writes white space and backslashes as octal escapes.
  const written = path.replaceAll(
    /[ \t\n\\]/g,
    (one) => `\\${one.charCodeAt(0).toString(8).padStart(3, '0')}`,
  );
  const lines = readFileSync('/proc/self/mountinfo', 'utf8').split('\n');
  return lines.some((line) => line.split(' ')[4]?.startsWith(`${written}/`));
}

/** Runs a command in the agent's container and returns its output. If it fails, rejects with its error output. */
async function run(
  machine: ContainerAgent,
  command: readonly string[],
  signal: AbortSignal,
  input?: Readable,
): Promise<string> {
  const program = await machine.start(command);
  using _ = addAbortListener(signal, () => program.close());
  input?.on('error', () => program.close()).pipe(program.stdin);
  const [output, errors, code] = await Promise.all([
    text(program.stdout),
    text(program.stderr),
    program.ended,
  ]);
  program.close();
  if (code !== 0) throw new Error(errors.trim().split('\n')[0] || `${command[0]} was interrupted`);
  return output;
}

/** Sends a file or a directory to the agent's container, where it gets the given name. */
async function send(machine: ContainerAgent, path: string, name: string, signal: AbortSignal): Promise<void> {
  const [uidOf, gidOf] = [await idMap(machine, 'uid_map'), await idMap(machine, 'gid_map')];
  let total = 0;
  const { archive, packed } = packTree(path, name, signal, (found) => {
    if (found.isFile() && (total += found.size) > MAX_GB * 2 ** 30) throw new Error(TOO_LARGE);
    return { mode: modeOf(found), uid: uidOf(found.uid), gid: gidOf(found.gid) };
  });
  const extract = ['tar', '--extract', '--numeric-owner', '--preserve-permissions', '-C', FILES_IN_AGENT];
  try {
    await Promise.all([packed, run(machine, extract, signal, archive)]);
  } finally {
    archive.destroy();
  }
}

/**
 * Returns the permissions that a file has in a container. On macOS and Windows, Docker Desktop lets every user of a
 * container write to a shared directory, and Windows does not record whether a file is executable.
 */
function modeOf(found: Stats): number {
  if (process.platform !== 'linux' && found.isDirectory()) return 0o777;
  return process.platform === 'win32' ? 0o755 : found.mode & 0o7777;
}

/**
 * Returns a function that translates a user or group ID of this machine to the ID that it has in the engine's
 * containers. For example, a rootless engine shows its user's files as root's. An ID that has no counterpart becomes 0.
 */
async function idMap(machine: ContainerAgent, file: string): Promise<(id: number) => number> {
  const lines = (await readFileOf(machine.agent, 'self', `/proc/self/${file}`)).trim().split('\n');
  const ranges = lines.map((line) => line.trim().split(/\s+/).map(Number) as [number, number, number]);
  return (id) => {
    const range = ranges.find(([, outside, count]) => id >= outside && id < outside + count);
    return range ? range[0] + id - range[1] : 0;
  };
}
