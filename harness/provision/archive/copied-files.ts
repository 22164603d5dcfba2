import { execaSync } from 'execa';
import { realpathSync } from 'node:fs';
import { EnvironmentError } from '../../errors.ts';
import { readTarFile, type TarFile } from './tar.ts';

/**
 * Reads the files that are to be copied into an image or to another machine, so that they can be packed into an
 * archive.
 *
 * If one of the files is the running Node executable, this function makes sure that the copy will work at its
 * destination. The executable and its libraries are placed in the directory `PATH.libraries`, and `PATH` becomes a
 * script that starts the executable with them. A build from nodejs.org gets only the libraries that a minimal Debian
 * system lacks, such as libatomic. Other builds, such as conda-forge's, get all of theirs, including the loader.
 *
 * @param files Maps each destination path under `folder` to the file's path on this machine.
 * @param folder A prefix for the destination paths. It must be empty or end with a slash.
 * @throws EnvironmentError if one of the files is the running Node executable and it cannot be copied.
 */
export function readCopiedFiles(files: Readonly<Record<string, string>>, folder = ''): TarFile[] {
  const node = realpathSync(process.execPath);
  return Object.entries(files).flatMap(([path, from]) =>
    realpathSync(from) === node ? nodeFiles(folder + path) : [readTarFile(folder + path, from)],
  );
}

function nodeFiles(path: string): TarFile[] {
  if (process.platform !== 'linux')
    throw new EnvironmentError(`${process.execPath} cannot be copied to the nodes because they run Linux`, {
      hint: 'Use an image that contains Node. Protocols built on the protocol kit also run with --runtime sim.',
    });
  // Debian's and Fedora's builds of Node load some of their own code from absolute paths at startup, so a copy would
  // not work.
  const { node_builtin_shareable_builtins: included } = process.config.variables as {
    readonly node_builtin_shareable_builtins?: readonly string[];
  };
  if (!included?.includes('deps/undici/undici.js'))
    throw new EnvironmentError(
      `${process.execPath} cannot be copied to the nodes: it is a build of Node that needs files in /usr/share`,
      { hint: 'Install Node from nodejs.org, or use --runtime local.' },
    );
  const libraries = `${path}.libraries`;
  // Each line of ldd's output has the form `NAME => PATH (ADDRESS)`, or `PATH (ADDRESS)` for the loader itself.
  const found = execaSync('ldd', [process.execPath]).stdout.matchAll(/^\s*(?:(\S+) => )?(\/\S+) \(0x/gm);
  const isSelfContained = !Object.entries(process.config.variables).some(
    ([name, value]) => name.startsWith('node_shared') && value === true,
  );
  const copies = [...found].flatMap(([, name = 'loader', from = '']) =>
    isSelfContained && ALWAYS_INSTALLED.test(name) ? [] : readTarFile(`${libraries}/${name}`, from),
  );
  return [
    { path, mode: 0o755, content: Buffer.from(isSelfContained ? DIRECT_STARTER : LOADER_STARTER) },
    readTarFile(`${libraries}/node`, process.execPath),
    ...copies,
  ];
}

const ALWAYS_INSTALLED = /^(loader$|lib(c|m|dl|rt|pthread|gcc_s|stdc\+\+)\.so)/;

/** Runs the executable itself, so that `process.execPath` names it and a program can start other Node processes. */
const DIRECT_STARTER = `#!/bin/sh
LD_LIBRARY_PATH="\${LD_LIBRARY_PATH:+$LD_LIBRARY_PATH:}$0.libraries" exec "$0.libraries/node" "$@"
`;
const LOADER_STARTER = `#!/bin/sh
exec "$0.libraries/loader" --library-path "$0.libraries" "$0.libraries/node" "$@"
`;
