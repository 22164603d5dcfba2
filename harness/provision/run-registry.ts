import { lstat, mkdtemp, readdir, readFile, realpath, rm, writeFile } from 'node:fs/promises';
import { realpathSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import type { Server } from 'node:net';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { EnvironmentError } from '../errors.ts';
import { isOwnFolder } from '../support/own-folder.ts';
import type { Leftover } from '../runtime.ts';

/**
 * The data that a run registers, so that its leftovers can be found later.
 *
 * A registration is a subdirectory of the temporary directory. It contains this data in `claim.json`, and a socket that
 * shows whether the harness is alive. The socket accepts connections until the harness dies, at which point the kernel
 * closes it. Unlike a process ID, the socket works from any namespace and is never reused.
 */
export interface RegisteredRun {
  readonly run: string;
  /** The directories to remove at the end of the run. They are registered by their real paths. */
  readonly folders: readonly string[];
}

/** The runtime that registered a run. Each runtime finds only its own registrations. */
export type RegistryKind = (typeof registryKinds)[number];
const registryKinds = ['local', 'ssh', 'kubernetes'] as const;

const prefixOf = (kind: RegistryKind): string => `labrys-${kind}-`;
/**
 * How long a run may take to write its registration data. If a registration still has no data after this time, it is
 * considered corrupt.
 */
const unfinishedMs = 60_000;
/** The longest delay between two attempts to take a lock. */
const LOCK_RETRY_MS = 500;

export interface Registration extends AsyncDisposable {
  /** A directory for files that are not needed after the run. It is removed together with the registration. */
  readonly folder: string;
  /** Removes the run's directories from the registration, so that they are not deleted at the end of the run. */
  release(): Promise<void>;
}

/**
 * Registers a run, which must be done before its directories are created. Disposing of the result removes the
 * directories and then the registration.
 */
export async function registerRun<Extra = unknown>(
  request: RegisteredRun & Extra,
  kind: RegistryKind = 'local',
): Promise<Registration> {
  await using resources = new AsyncDisposableStack();
  const data = { ...request, folders: await Promise.all(request.folders.map(realPath)) };
  let file: string;
  let folder: string;
  try {
    folder = resources.adopt(await mkdtemp(join(registryDir(), prefixOf(kind))), remove);
    const server = resources.adopt(
      createServer((connection) => connection.destroy()),
      close,
    );
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject);
      server.listen(socketOf(folder), resolve);
    });
    server.unref();
    file = join(folder, 'claim.json');
    await writeFile(file, JSON.stringify(data));
  } catch (cause) {
    throw new EnvironmentError(`cannot register this run in ${registryDir()}: ${(cause as Error).message}`, {
      hint: 'Check that the disk is not full, or set TMPDIR to another directory.',
      cause,
    });
  }
  let folders = data.folders;
  resources.defer(async () => {
    for (const each of folders) await remove(each);
  });
  const owned = resources.move();
  return {
    folder,
    release: async () => {
      folders = [];
      await writeFile(file, JSON.stringify({ ...data, folders }));
    },
    [Symbol.asyncDispose]: () => owned.disposeAsync(),
  };
}

const close = (server: Server): Promise<void> => new Promise((resolve) => server.close(() => resolve()));

/** Returns the real path of a directory that may not exist yet. */
async function realPath(path: string): Promise<string> {
  return realpath(path).catch(async () => join(await realPath(dirname(path)), basename(path)));
}

/**
 * Removes a directory, unless its path now resolves to a different location than when it was registered. This check is
 * needed because another user could have replaced part of the path with a symbolic link, to trick us into deleting
 * something else.
 */
async function remove(folder: string): Promise<void> {
  const real = await realPath(folder);
  if (real !== folder)
    throw new EnvironmentError(`${folder} was not removed, because it now links to ${real}`);
  // Retry, because on Windows a process that was just killed may still have its directory locked.
  await rm(folder, { recursive: true, force: true, maxRetries: 5 }).catch((error: NodeJS.ErrnoException) => {
    // ENOTDIR means that a parent in the path is a file, so the directory does not exist.
    if (error.code !== 'ENOTDIR') throw error;
  });
}

/**
 * Returns a leftover for each run that the current user has registered on the given runtime. When such a leftover is
 * removed, the run's registration is deleted last.
 *
 * If a registration cannot be read, its run has left nothing else behind, because a run writes its registration before
 * creating anything else.
 */
export async function registeredLeftovers<Data extends RegisteredRun>(
  kind: RegistryKind,
  describe: (registration: Data, folder: string) => Omit<Leftover, 'run' | 'inUse'>,
): Promise<readonly Leftover[]> {
  return (await registeredRuns<Data>(kind)).map(({ folder, inUse, registration }) => {
    if (registration === undefined)
      return { what: `folder ${folder}`, run: 'unknown', inUse, remove: () => remove(folder) };
    const { run } = registration;
    const leftover = describe(registration, folder);
    return { ...leftover, run, inUse, remove: () => leftover.remove().then(() => remove(folder)) };
  });
}

/** Returns the directories of the current user's runs on the local runtime, as leftovers. */
export const localLeftovers = (): Promise<readonly Leftover[]> =>
  registeredLeftovers('local', ({ folders }, own) => ({
    what: `${folders.length > 0 ? 'folders' : 'folder'} ${[...folders, own].join(', ')}`,
    // Report a directory as recorded only if it is inside a results directory. This excludes the runs of
    // `labrys shrink`, which are recorded in a temporary directory.
    recorded: folders.filter((each) => !each.startsWith(join(registryDir(), prefixOf('local')))),
    remove: async () => {
      for (const each of folders) await remove(each);
    },
  }));

interface FoundRun<Data extends RegisteredRun> {
  /** The registration's directory. It must be removed after everything else that belongs to the run. */
  readonly folder: string;
  readonly inUse: boolean;
  /** The registered data, or `undefined` if it cannot be read. */
  readonly registration: Data | undefined;
}

/** Returns the current user's registered runs for one runtime. */
async function registeredRuns<Data extends RegisteredRun>(
  kind: RegistryKind,
): Promise<readonly FoundRun<Data>[]> {
  const names = (await readdir(registryDir())).filter((name) => name.startsWith(prefixOf(kind)));
  const found = await Promise.all(names.map((name) => readRun<Data>(join(registryDir(), name))));
  return found.filter((one) => one !== undefined);
}

/** Returns the names of the current user's runs that are in progress on any runtime. */
export async function runsInProgress(): Promise<ReadonlySet<string>> {
  const found = await Promise.all(registryKinds.map((kind) => registeredRuns(kind)));
  return new Set(
    found.flat().flatMap(({ inUse, registration }) => (inUse && registration ? registration.run : [])),
  );
}

/**
 * Takes a lock that all of the current user's processes on this machine share. It is released when the result is
 * disposed of, or when the process dies. Rejects with the signal's reason if the signal is aborted during the wait.
 *
 * A contender registers first and then looks for others, so at least one of any two sees the other. It then withdraws,
 * and tries again after a random delay.
 *
 * @param onWait called once, if the lock is not free
 */
export async function takeLock(
  name: string,
  signal: AbortSignal,
  onWait: () => void,
): Promise<AsyncDisposable> {
  for (let attempt = 0; ; attempt++) {
    signal.throwIfAborted();
    {
      await using resources = new AsyncDisposableStack();
      resources.use(await registerRun({ run: name, folders: [] }));
      const runs = await registeredRuns('local');
      if (runs.filter(({ inUse, registration }) => inUse && registration?.run === name).length <= 1)
        return resources.move();
    }
    if (attempt === 0) onWait();
    await sleep(LOCK_RETRY_MS * Math.random());
  }
}

async function readRun<Data extends RegisteredRun>(folder: string): Promise<FoundRun<Data> | undefined> {
  if (!isOwnFolder(folder)) return undefined;
  const inUse = await isAlive(socketOf(folder));
  const registration = await readRegistration<Data>(folder);
  if (registration === undefined) {
    // The run may have ended just now, and removed its directory.
    const about = await lstat(folder).catch(() => undefined);
    if (inUse || about === undefined || Date.now() - about.mtimeMs < unfinishedMs) return undefined;
    // The first file in every registration is the socket `alive`. If this directory contains only unrelated files, it
    // is not a registration, despite its name, and must be left alone.
    const names = await readdir(folder);
    if (names.length > 0 && !names.includes('alive') && !names.includes('claim.json')) return undefined;
  }
  return { folder, inUse, registration };
}

async function readRegistration<Data extends RegisteredRun>(folder: string): Promise<Data | undefined> {
  try {
    return JSON.parse(await readFile(join(folder, 'claim.json'), 'utf8')) as Data;
  } catch {
    return undefined;
  }
}

/**
 * Returns the path of a registration's socket. Windows uses a named pipe instead, which does not live in the file
 * system.
 */
const socketOf = (folder: string): string =>
  process.platform === 'win32' ? `\\\\.\\pipe\\${basename(folder)}` : join(folder, 'alive');

function isAlive(socket: string): Promise<boolean> {
  return new Promise((resolve) => {
    const connection = connect(socket);
    connection.once('connect', () => (connection.destroy(), resolve(true)));
    connection.once('error', () => resolve(false));
  });
}

/**
 * Returns the directory that holds the registrations. It falls back to /tmp if the temporary directory has a long path,
 * because socket paths are limited to 107 characters.
 */
function registryDir(): string {
  return realpathSync(tmpdir().length < 70 || process.platform === 'win32' ? tmpdir() : '/tmp');
}
