import { execFileSync } from 'node:child_process';
import { realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { commandPath, missingCommand } from 'labrys';
import { debianImage, type Image } from '../../shared/install/debian-image.ts';

/** Matches the files of the C library, which the base image already has. */
const C_LIBRARY = /^(ld-linux|lib(c|dl|m|pthread|resolv|rt)\.so)/;

/**
 * Returns an image that contains a program from this machine and the libraries that it uses. This is necessary because
 * Debian does not package MongoDB.
 */
export function imageOfInstalled(command: string): Image {
  const program = commandPath(installedProgram(command));
  if (program === undefined) throw missingCommand(command);
  const { image, build } = debianImage(command === 'mongod' ? 'mongodb' : command, import.meta.dirname);
  const libraries = [...execFileSync('ldd', [program], { encoding: 'utf8' }).matchAll(/(\S+) => (\/\S+)/g)]
    .filter(([, name = '']) => !C_LIBRARY.test(name))
    .map(([, name = '', path = '']) => [`lib/${name}`, path]);
  return {
    image,
    build: { ...build, extra: { [`bin/${command}`]: program, ...Object.fromEntries(libraries) } },
  };
}

/**
 * Returns the command for an installed program. `mongos` is looked up in the same directory as `mongod`, so that their
 * versions match.
 */
export function installedProgram(command: string): string {
  const mongod = commandPath('mongod');
  if (command === 'mongod' || mongod === undefined) return command;
  return commandPath(join(dirname(realpathSync(mongod)), command)) ?? command;
}
