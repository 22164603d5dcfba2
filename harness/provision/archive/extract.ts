import { constants, copyFile, mkdir, open } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { SkippedFiles } from './skipped-files.ts';
import { readTar, type TarEntry } from './tar.ts';

/** The maximum number of bytes and files that may be extracted from an archive. */
export interface ExtractionLimits {
  readonly bytes: number;
  readonly files: number;
}

/** Thrown when an archive exceeds the extraction limits. The files that were already extracted are kept. */
export class LimitExceeded extends Error {
  override readonly name = 'LimitExceeded';
}

/**
 * Extracts an archive into a directory, without ever replacing an existing file.
 *
 * The files come from a system under test and cannot be trusted. To guarantee that nothing is written outside the
 * directory, only regular files and directories are created. Symbolic links, devices, pipes and names that point
 * outside the directory are skipped. The executable bit is preserved, but other permissions, owners and timestamps are
 * not.
 *
 * @param strip The number of leading directories to remove from each name. In an archive of a single directory, every
 * name begins with that directory.
 * @returns The files that were skipped.
 */
export async function extract(
  archive: AsyncIterable<Uint8Array>,
  folder: string,
  { limits, strip = 0 }: { readonly limits: ExtractionLimits; readonly strip?: number },
): Promise<SkippedFiles> {
  const skipped = new SkippedFiles();
  let [files, bytes] = [0, 0];
  const count = (length: number): void => {
    bytes += length;
    if (bytes > limits.bytes) throw new LimitExceeded(`it contains more than ${limits.bytes / 2 ** 20} MiB`);
  };
  for await (const entry of readTar(archive)) {
    const { name, type, linkname } = entry.header;
    const parts = partsOf(name)?.slice(strip);
    if (parts === undefined) {
      skipped.add('names outside the directory', name);
      continue;
    }
    if (parts.length === 0) continue;
    if (++files > limits.files) throw new LimitExceeded(`it contains more than ${limits.files} files`);
    const path = join(folder, ...parts);
    try {
      await mkdir(type === 'directory' ? path : dirname(path), { recursive: true });
      if (type === 'file' || type === 'contiguous-file') await writeEntry(entry, path, count);
      else if (type === 'link') {
        const from = partsOf(linkname ?? '')?.slice(strip) ?? [];
        count(await copyLinked(join(folder, ...from), path));
      } else if (type !== 'directory') skipped.add('links, devices and pipes', parts.join('/'));
    } catch (cause) {
      if (!(nameErrors as readonly unknown[]).includes((cause as NodeJS.ErrnoException).code)) throw cause;
      skipped.add('files that could not be written', parts.join('/'));
    }
  }
  return skipped;
}

/**
 * The error codes that result from a bad path in an archive. For example, the path may already exist, be too long, or
 * use a file as a directory.
 */
const nameErrors = ['EEXIST', 'EISDIR', 'ENAMETOOLONG', 'ENOTDIR', 'EINVAL', 'ENOENT'] as const;

const ZEROS = Buffer.alloc(2 ** 16);

/** Writes a file, and leaves holes for runs of zeros, because databases preallocate their logs. */
async function writeEntry(entry: TarEntry, path: string, count: (length: number) => void): Promise<void> {
  const { mode } = entry.header;
  const pax = entry.header.pax as Readonly<Record<string, string>> | null;
  const file = await open(path, 'wx', (mode & 0o111) === 0 ? 0o644 : 0o755);
  try {
    let size = 0;
    for await (const chunk of entry as AsyncIterable<Buffer>) {
      count(chunk.length);
      if (!chunk.equals(ZEROS.subarray(0, chunk.length))) await file.write(chunk, 0, chunk.length, size);
      size += chunk.length;
    }
    // archive.pl omits the zeros at the end of a file.
    const zeros = Number(/^\d+$/.exec(pax?.['LABRYS.zeros'] ?? '')?.[0] ?? 0);
    count(zeros);
    await file.truncate(size + zeros);
  } finally {
    await file.close();
  }
}

/** Extracts a hard link by copying its target, and returns the size of the copy. */
async function copyLinked(from: string, to: string): Promise<number> {
  await copyFile(from, to, constants.COPYFILE_EXCL);
  const file = await open(to, 'r');
  try {
    return (await file.stat()).size;
  } finally {
    await file.close();
  }
}

/** Splits a relative path into its components. Returns `undefined` if the path is absolute or contains `..`. */
function partsOf(path: string): readonly string[] | undefined {
  const parts = path.split('/').filter((part) => part !== '' && part !== '.');
  return path.startsWith('/') || parts.includes('..') ? undefined : parts;
}
