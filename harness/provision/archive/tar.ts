import { createReadStream, readFileSync, statSync, type Stats } from 'node:fs';
import { lstat, readdir, readlink } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { extract, pack, type Extract } from 'tar-stream';

/** A file or directory in a tar archive. */
export interface TarFile {
  /** A relative path with forward slashes. The path of a directory ends with a slash. */
  readonly path: string;
  readonly content: Buffer;
  readonly mode: number;
}

/**
 * Packs files into a tar archive. All timestamps and owners are set to 0, so the same files always produce the same
 * bytes.
 */
export async function packTar(files: readonly TarFile[]): Promise<Buffer> {
  const archive = pack();
  for (const { path, content, mode } of files) {
    const type = path.endsWith('/') ? 'directory' : 'file';
    archive.entry({ name: path, mode, type, mtime: new Date(0) }, content);
  }
  archive.finalize();
  return await buffer(archive);
}

/**
 * Packs a file or a directory under the given name, while `archive` is being read. Symbolic links are kept as links,
 * and sockets and devices are left out. `packed` rejects if a file cannot be read, or if `attributesOf` throws.
 */
export function packTree(
  path: string,
  name: string,
  signal: AbortSignal,
  attributesOf: (found: Stats) => { readonly mode: number; readonly uid: number; readonly gid: number },
): { readonly archive: Readable; readonly packed: Promise<void> } {
  const archive = pack();
  const add = async (from: string, as: string): Promise<void> => {
    const found = await lstat(from);
    const { mtime, size } = found;
    const header = { name: as, mtime, ...attributesOf(found) };
    if (found.isSymbolicLink()) archive.entry({ ...header, type: 'symlink', linkname: await readlink(from) });
    else if (found.isDirectory()) {
      archive.entry({ ...header, type: 'directory' });
      for (const entry of await readdir(from)) await add(join(from, entry), `${as}/${entry}`);
    } else if (found.isFIFO()) archive.entry({ ...header, type: 'fifo' });
    else if (found.isFile() && size === 0) archive.entry(header, '');
    // A file may grow in the meantime, so only the bytes that the header announces are read.
    else if (found.isFile())
      await pipeline(createReadStream(from, { end: size - 1 }), archive.entry({ ...header, size }), {
        signal,
      });
  };
  return {
    archive: Readable.from(archive, { objectMode: false }),
    packed: add(path, name).then(() => archive.finalize()),
  };
}

/**
 * Reads the local file `from` so that it can be packed under the name `path`. The only permission that is preserved is
 * whether the file is executable.
 */
export function readTarFile(path: string, from: string): TarFile {
  return { path, content: readFileSync(from), mode: (statSync(from).mode & 0o111) === 0 ? 0o644 : 0o755 };
}

/** An entry of an archive: its header, and its content as a stream. */
export type TarEntry = Extract extends AsyncIterable<infer Entry> ? Entry : never;

const BLOCK = 512;

/**
 * Yields the entries of a tar archive as it arrives. Read an entry's content before requesting the next entry, because
 * unread content is skipped. Throws if the archive is invalid or incomplete.
 */
export async function* readTar(archive: AsyncIterable<Uint8Array>): AsyncGenerator<TarEntry> {
  let received = 0;
  let lastBlock = Buffer.alloc(0);
  async function* observed(): AsyncGenerator<Uint8Array> {
    for await (const chunk of archive) {
      received += chunk.length;
      lastBlock = Buffer.concat([lastBlock, chunk.subarray(-BLOCK)]).subarray(-BLOCK);
      yield chunk;
    }
  }
  const source = Readable.from(observed(), { objectMode: false });
  const reader = extract();
  source.on('error', (error) => reader.destroy(error)).pipe(reader);
  let end = 0;
  try {
    for await (const entry of reader) {
      end = entry.offset + BLOCK + Math.ceil(entry.header.size / BLOCK) * BLOCK;
      yield entry;
      entry.resume();
    }
  } finally {
    source.destroy();
  }
  // tar-stream accepts an archive that is truncated between two entries. Detect that by checking for the block of zeros
  // that ends a complete archive.
  const hasEndMark = received >= end + BLOCK && lastBlock.every((byte) => byte === 0);
  if (!hasEndMark) throw new Error('Unexpected end of data');
}
