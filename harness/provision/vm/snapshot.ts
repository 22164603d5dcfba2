/**
 * A cache of virtual machine snapshots, each taken after the guest has booted and loaded the harness. Every run resumes
 * from such a snapshot, including the run that created it.
 */
import {
  createWriteStream,
  existsSync,
  globSync,
  mkdirSync,
  renameSync,
  rmSync,
  statSync,
  utimesSync,
} from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { cacheFolder } from '../../agent/native/build.ts';
import { EnvironmentError, LabrysError } from '../../errors.ts';
import type { Leftover } from '../../runtime.ts';
import { writeFailure } from '../../support/inspect-error.ts';
import { sha256 } from '../../support/sha256.ts';
import { registerRun, runsInProgress } from '../run-registry.ts';
import { attempt, type GuestFiles } from './guest-files.ts';
import { Guest, machineWords } from './guest.ts';
import type { Tools } from './tools.ts';
import { uniqueSuffix } from '../../support/unique-suffix.ts';

/** The number of snapshots to keep in the cache. Each is about twice as large as the files in its guest. */
const KEPT = 6;
/** The largest initial RAM disk that the kernel accepts. */
const MAX_BYTES = 2e9;

export interface SnapshotRequest extends Tools {
  readonly run: string;
  readonly files: GuestFiles;
  /** Called with the versions and hashes that identify the snapshot, before the snapshot is created. */
  readonly onVersions: (versions: Readonly<Record<string, string>>) => void;
  readonly print: (line: string) => void;
}

/**
 * Returns the path of a snapshot for a guest that contains the given files. If the cache has no such snapshot, a guest
 * is booted to create it. Rejects with a {@link LabrysError} if that fails.
 */
export async function snapshotOf(request: SnapshotRequest, signal: AbortSignal): Promise<string> {
  const { run, qemu, kernel, files } = request;
  const { hash, bytes } = files.summary();
  const machine = sha256(machineWords().join(' ')).slice(0, 12);
  const versions = {
    qemu: qemu.version,
    guestKernel: kernel.version,
    guestMachine: machine,
    guestImage: hash.slice(0, 24),
  };
  request.onVersions(versions);
  const cache = cacheFolder('vm');
  const path = join(cache, `${sha256(JSON.stringify(versions)).slice(0, 24)}.snapshot`);
  if (!existsSync(path)) {
    const size = `${Math.round(bytes / 1e6)} MB`;
    if (bytes > MAX_BYTES)
      throw new EnvironmentError(`the guest’s files take up ${size}, but the limit is 2 GB`, {
        hint: 'If the recipe names a large directory, name only the files that the nodes read instead.',
      });
    request.print(`booting a guest with ${size} of files (first run only)`);
    await using _ = await registerRun({ run, folders: [] });
    // Boot inside the cache directory, so that a rename can move the finished snapshot into place.
    const folder = join(cache, `${run}.${uniqueSuffix()}.boot`);
    try {
      mkdirSync(folder);
      const ramDisk = join(folder, 'files.cpio');
      await pipeline(files.archive(), createWriteStream(ramDisk), { signal });
      await using guest = new Guest({ qemu, kernel, folder, from: { ramDisk } });
      await guest.save(signal);
      renameSync(join(folder, 'snapshot'), path);
    } catch (cause) {
      if (cause instanceof LabrysError || signal.aborted) throw cause;
      throw new EnvironmentError(`${cache} cannot be written: ${writeFailure(cause)}`, {
        hint: 'Set XDG_CACHE_HOME to use another directory.',
        cause,
      });
    } finally {
      rmSync(folder, { recursive: true, force: true });
    }
  }
  utimesSync(path, new Date(), new Date());
  const usedAt = (one: string): number => attempt(() => statSync(one).mtimeMs) ?? 0;
  const all = globSync('*.snapshot', { cwd: cache }).map((name) => join(cache, name));
  for (const old of all.toSorted((a, b) => usedAt(b) - usedAt(a)).slice(KEPT)) rmSync(old, { force: true });
  return path;
}

/**
 * Lists the temporary boot directories in the snapshot cache. Each belongs to a guest that is booting now, or that was
 * booting when its harness was killed.
 */
export async function abandonedBoots(): Promise<readonly Leftover[]> {
  const cache = attempt(() => cacheFolder('vm'));
  if (cache === undefined) return [];
  const inProgress = await runsInProgress();
  return globSync('*.boot', { cwd: cache }).map((name) => {
    const [run = '', path] = [name.split('.')[0], join(cache, name)];
    return {
      what: `folder ${path}`,
      run,
      inUse: inProgress.has(run),
      remove: () => rm(path, { recursive: true, force: true }),
    };
  });
}
