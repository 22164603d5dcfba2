import util from 'node:util';
import zlib from 'node:zlib';
import { UnreadableFile } from './errors.ts';

interface Compression {
  readonly name: string;
  /**
   * A pattern that recognizes this compression format. It is matched against a file's first bytes, after they have been
   * converted to hexadecimal.
   */
  readonly begins: RegExp;
  readonly command: string;
  /** The function in `node:zlib` that decompresses this format. */
  readonly reader?: 'gunzip' | 'inflate' | 'zstdDecompress';
}

const COMPRESSIONS: readonly Compression[] = [
  { name: 'gzip', begins: /^1f8b/, command: 'gzip -d', reader: 'gunzip' },
  { name: 'zlib', begins: /^78(01|9c|da)/, command: 'pigz -dz', reader: 'inflate' },
  { name: 'zstd', begins: /^28b52ffd/, command: 'zstd -d', reader: 'zstdDecompress' },
  { name: 'xz', begins: /^fd377a585a/, command: 'xz -d' },
  { name: 'bzip2', begins: /^425a683/, command: 'bzip2 -d' },
  { name: 'lz4', begins: /^04224d18/, command: 'lz4 -d' },
  { name: 'zip', begins: /^504b0304/, command: 'unzip' },
  { name: '7-Zip', begins: /^377abcaf/, command: '7z x' },
  { name: 'tar', begins: /^.{514}7573746172/, command: 'tar -xf' },
];

/** How many bytes at the start of a file are needed to recognize it as compressed or as an archive. */
export const BEGINNING_BYTES = 512;

/** Detects how a file is compressed from its first {@link BEGINNING_BYTES} bytes. */
export function compressionOf(beginning: Uint8Array): Compression | undefined {
  const text = Buffer.from(beginning).toString('hex');
  return COMPRESSIONS.find(({ begins }) => begins.test(text));
}

/** Returns a message that tells the user how to unpack a file that cannot be read directly. */
export function adviceFor({ name, command }: Compression): string {
  return `contains ${name} data; unpack it with ${command} first`;
}

/**
 * Decompresses a whole file to at most `maxBytes` bytes. On failure, it rejects with an {@link UnreadableFile} that
 * suggests a remedy.
 */
export async function decompress(
  compression: Compression,
  bytes: Uint8Array,
  file: string,
  maxBytes: number,
): Promise<Uint8Array> {
  const { name, command, reader } = compression;
  const read = reader && (zlib[reader] as typeof zlib.gunzip);
  if (!read) throw new UnreadableFile(`${file}: ${adviceFor(compression)}`);
  const parts: Uint8Array[] = [];
  let length = 0;
  try {
    if (name === 'zstd' && !isCompleteZstd(bytes)) throw Object.assign(new Error(), { code: 'Z_BUF_ERROR' });
    // A file may consist of several compressed parts in a row, and only `gunzip` reads them all in one call.
    for (let at = 0; at < bytes.length;) {
      const maxOutputLength = Math.max(1, maxBytes - length);
      // Node's type declarations do not describe the result that the `info` option produces.
      const { buffer, engine } = (await util.promisify(read)(bytes.subarray(at), {
        maxOutputLength,
        info: true,
      })) as unknown as { readonly buffer: Uint8Array; readonly engine: { readonly bytesWritten: number } };
      parts.push(buffer);
      length += buffer.length;
      at += engine.bytesWritten;
    }
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === 'ERR_BUFFER_TOO_LARGE')
      throw new UnreadableFile(
        `${file}: expands to more than ${maxBytes / 2 ** 20} MiB; if that is intended, decompress it with ${command} first`,
      );
    if (code === 'Z_BUF_ERROR')
      throw new UnreadableFile(
        `${file}: the compressed data is truncated; copy the file again, or save the complete part with ${command}c and check that part`,
      );
    throw new UnreadableFile(`${file}: the compressed data is damaged (${message}); copy the file again`);
  }
  return parts.length === 1 ? parts[0] : Buffer.concat(parts);
}

/**
 * Returns whether the last frame of zstd data is complete (see RFC 8878, section 3.1). This check is needed because
 * Node decodes the beginning of a truncated frame without reporting an error.
 */
function isCompleteZstd(bytes: Uint8Array): boolean {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  let at = 0;
  try {
    while (at < bytes.length) {
      const magic = view.getUint32(at, true);
      if (magic >>> 4 === 0x184d2a5) {
        at += 8 + view.getUint32(at + 4, true);
        continue;
      }
      const descriptor = view.getUint8(at + 4);
      const isSingle = (descriptor >> 5) & 1;
      const sizeBytes = [isSingle, 2, 4, 8][descriptor >> 6];
      at += 5 + (1 - isSingle) + [0, 1, 2, 4][descriptor & 3] + sizeBytes;
      for (let isLast = 0; !isLast;) {
        const header = view.getUint16(at, true) | (view.getUint8(at + 2) << 16);
        isLast = header & 1;
        at += 3 + (((header >> 1) & 3) === 1 ? 1 : header >> 3);
      }
      at += descriptor & 4;
    }
  } catch {
    return false;
  }
  return at === bytes.length;
}
