import {
  accessSync,
  constants,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
} from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { EnvironmentError } from '../../errors.ts';
import { commandPath } from '../../support/command-path.ts';
import { isOwnFolder } from '../../support/own-folder.ts';
import { sha256 } from '../../support/sha256.ts';
import { waitingFor } from '../../support/waiting.ts';
import { uniqueSuffix } from '../../support/unique-suffix.ts';

/** The directory that contains the sources of the C programs, with one subdirectory per program. */
const sources = fileURLToPath(new URL('.', import.meta.url));

/** The compiler flags that are used for all of the C programs. */
const commonFlags = ['-std=gnu17', '-O2', '-Wall', '-Wextra'];

export interface NativeProgram {
  /** The name of the program's source directory. */
  readonly name: string;
  readonly flags?: readonly string[];
  /** Linker flags for the libraries that the program needs besides libc, such as `-lfuse3`. */
  readonly libraries?: readonly string[];
}

export const shaper: NativeProgram = { name: 'shaper' };
export const labfs: NativeProgram = {
  name: 'labfs',
  flags: ['-D_FILE_OFFSET_BITS=64', '-pthread'],
  libraries: ['-lfuse3'],
};

/**
 * Compiles a C program and returns the path of the executable. Executables are stored in the user's cache directory,
 * one for each version of the source. Throws an {@link EnvironmentError} if there is no compiler or if header files are
 * missing.
 *
 * @param extraFlags Additional compiler flags, such as `-static` for a program that will run on another machine.
 */
export async function buildNativeProgram(
  program: NativeProgram,
  ...extraFlags: readonly string[]
): Promise<string> {
  const { name, libraries = [] } = program;
  const flags = [...(program.flags ?? []), ...extraFlags];
  const { folder, files } = sourcesOf(program);
  const inputs = files.flatMap((file) => [file, readFileSync(join(folder, file), 'utf8')]);
  const hash = sha256([process.arch, ...commonFlags, ...flags, ...inputs].join('\0'));
  const path = join(cacheFolder('native'), `${name}-${hash.slice(0, 16)}`);
  if (existsSync(path)) return path;
  using _compiling = waitingFor(`${name} to be compiled`);
  await compile(
    files.filter((file) => file.endsWith('.c')).map((file) => join(folder, file)),
    path,
    flags,
    libraries,
  );
  return path;
}

/** Returns a program's source directory and the names of the source files in it. */
function sourcesOf({ name }: NativeProgram): {
  readonly folder: string;
  readonly files: readonly string[];
} {
  const folder = join(sources, name);
  const files = readdirSync(folder)
    .filter((file) => /\.[ch]$/.test(file) && file !== 'fuzz.c')
    .toSorted();
  return { folder, files };
}

/**
 * Returns the command-line arguments for the compiler. Relative paths are resolved against the compiler's working
 * directory.
 */
export const compilerArguments = (
  { flags = [], libraries = [] }: Omit<NativeProgram, 'name'>,
  units: readonly string[],
  to: string,
): readonly string[] => [...commonFlags, ...flags, '-o', to, ...units, ...libraries];

/** Compiles and links C source files into one executable. */
export async function compile(
  units: readonly string[],
  program: string,
  flags: readonly string[] = [],
  libraries: readonly string[] = [],
): Promise<void> {
  const compiler = commandPath(process.env['CC'] ?? 'cc');
  if (compiler === undefined)
    throw new EnvironmentError('there is no C compiler (cc) on the PATH', {
      hint: 'Install one: apt-get install gcc libc6-dev',
    });
  // Write to a temporary file first, because another process may be compiling the same program.
  const temporary = `${program}.${uniqueSuffix()}`;
  // The package is slow to load, and the program is usually in the cache.
  const { execa } = await import('execa');
  try {
    await execa(compiler, compilerArguments({ flags, libraries }, units, temporary));
    renameSync(temporary, program);
  } catch (cause) {
    const { stderr = '', message } = cause as { stderr?: string; message: string };
    const [reason = message] = stderr.split('\n').filter((line) => /error/.test(line));
    throw new EnvironmentError(`${compiler} cannot compile ${units[0]}: ${reason}`, {
      hint: `Make sure that the headers are installed: apt-get install gcc libc6-dev linux-libc-dev${/fuse/.test(reason) ? ' libfuse3-dev' : ''}`,
      cause,
    });
  } finally {
    rmSync(temporary, { force: true });
  }
}

/**
 * Returns a cache directory that is owned by the current user. Labrys executes the programs in it, so it must not be
 * writable by other users.
 */
export function cacheFolder(name: string): string {
  const candidates = [
    join(process.env['XDG_CACHE_HOME'] ?? join(homedir(), '.cache'), 'labrys'),
    join(tmpdir(), `labrys-${process.getuid?.() ?? 0}`),
  ];
  for (const candidate of candidates) {
    const folder = join(candidate, name);
    try {
      mkdirSync(folder, { recursive: true, mode: 0o700 });
      accessSync(folder, constants.W_OK);
      if ([candidate, folder].every(isOwnFolder)) return folder;
    } catch {
      // Try the next candidate directory. System services, for example, often do not have a writable home directory.
    }
  }
  throw new EnvironmentError(`cannot create a private directory at ${candidates.join(' or ')}`);
}
