import type Docker from 'dockerode';
import { createReadStream, createWriteStream } from 'node:fs';
import { join, posix } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { packTar } from '../archive/tar.ts';
import type { DataCopier } from '../initial-data.ts';
import { outputOf, type Start } from '../machine.ts';
import { inContainer } from '../sandbox.ts';
import { startProcess } from './engine/process.ts';

const ARCHIVE = 'data.tar';

/**
 * Returns a copier that creates initial data in a node's container, and copies it into the directory `data` there. The
 * data is kept as an archive, which only the engine unpacks.
 */
export function copierTo(
  data: string,
  docker: Docker,
  { id, name, image }: { readonly id: string; readonly name: string; readonly image: string },
): DataCopier {
  const container = docker.getContainer(id);
  // An archive includes the name of its directory, so the command runs in a directory of the same name.
  const { dir, base } = posix.parse(data);
  const cwd = posix.join(inContainer.hold, base);
  return {
    key: [image, base],
    async create(folder, { command, env }, signal) {
      const empty = { path: `${base}/`, content: Buffer.alloc(0), mode: 0o777 };
      await container.putArchive(await packTar([empty]), { path: inContainer.hold });
      const start: Start = (words) => startProcess(docker, container, words, { hasInput: false, cwd, env });
      await outputOf({ name, lastLines: () => [] }, start, command, signal);
      await pipeline(await container.getArchive({ path: cwd }), createWriteStream(join(folder, ARCHIVE)), {
        signal,
      });
    },
    async copy(folder) {
      await container.putArchive(createReadStream(join(folder, ARCHIVE)), { path: dir });
    },
  };
}
