/** Copies the run's folder from the guest to the host, while the run goes on. */
import {
  closeSync,
  constants,
  ftruncateSync,
  mkdirSync,
  openSync,
  readdirSync,
  statSync,
  writeSync,
} from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { readAt } from '../../provision/log-limit.ts';
import type { FilePart } from './protocol.ts';

const PART_BYTES = 2 ** 18;
const ZEROS = Buffer.alloc(PART_BYTES);
/** The host's own files, and the one from which `labrys clean` would heal faults of the host. */
const NOT_COPIED = /^(plan\.json|result\.json|index\.html|report\.html|junit\.xml|heal\.jsonl)$/;

/** In the guest: sends what was appended to the files of a run. */
export class Mirror {
  readonly #folder: string;
  readonly #send: (part: FilePart) => void;
  /** The bytes that were sent, by path. */
  readonly #sent = new Map<string, number>();

  constructor(folder: string, send: (part: FilePart) => void) {
    this.#folder = folder;
    this.#send = send;
  }

  /** Send the files of the folder and of its nodes. With `recursive`, also those of all other folders. */
  update(nodes: readonly string[], recursive = false): void {
    const folders = [
      this.#folder,
      ...(recursive ? [] : nodes.map((node) => join(this.#folder, 'nodes', node))),
    ];
    for (const folder of folders)
      for (const entry of readdirSync(folder, { withFileTypes: true, recursive }))
        if (entry.isFile()) this.#update(`${entry.parentPath}/${entry.name}`);
  }

  /** The files were rewritten, so the next update sends them whole. */
  forget(): void {
    this.#sent.clear();
  }

  #update(file: string): void {
    const { size } = statSync(file);
    const sent = this.#sent.get(file);
    if (sent === size) return;
    this.#sent.set(file, size);
    const [path, from] = [relative(this.#folder, file), openSync(file, 'r')];
    let at = sent === undefined || sent > size ? 0 : sent;
    do {
      const bytes = readAt(from, at, Math.min(PART_BYTES, size - at));
      const end = Math.min(size, at + PART_BYTES);
      this.#send({ path, at, end, bytes: bytes.equals(ZEROS) ? '' : bytes.toString('base64') });
      at = end;
    } while (at < size);
    closeSync(from);
  }
}

/** On the host: write a part to the run's folder, and return its bytes. The programs in the guest are not trusted, so other paths are ignored. */
export function writePart(folder: string, { path, at, end, bytes }: FilePart): Buffer {
  const content = Buffer.from(bytes, 'base64');
  if (path.split('/').includes('..') || NOT_COPIED.test(relative(folder, join(folder, path)))) return content;
  mkdirSync(dirname(join(folder, path)), { recursive: true });
  const file = openSync(join(folder, path), constants.O_WRONLY | constants.O_CREAT);
  try {
    ftruncateSync(file, at);
    for (let done = 0; done < content.length;)
      done += writeSync(file, content, done, content.length - done, at + done);
    ftruncateSync(file, end);
  } finally {
    closeSync(file);
  }
  return content;
}
