/** What is known of a compose file before Compose has read it. */
import { readFileSync } from 'node:fs';
import { basename, dirname, parse, resolve } from 'node:path';
import { defineComposeSystem, type System } from '../../system.ts';
import type { TestOptions } from '../test-options.ts';

export const isComposeFile = (named: string): boolean => /\.ya?ml$/i.test(named);

/** Whether it is a system's file as `labrys init compose.yml` writes it. It is read as text: the runtime decides in which process it is loaded. */
function definesComposeSystem(named: string): boolean {
  if (!/\.m?[jt]s$/.test(named)) return false;
  try {
    return /^export default defineComposeSystem\(/m.test(readFileSync(named, 'utf8'));
  } catch {
    // Loading it reports why.
    return false;
  }
}

/** A compose file runs on docker, and so does a system with one, unless the options say otherwise. */
export const withRuntimeOf = (named: string, options: TestOptions): TestOptions =>
  options.runtime === undefined && (isComposeFile(named) || definesComposeSystem(named))
    ? { ...options, runtime: 'docker' }
    : options;

/** The name of the file's folder, as Compose names the project, or that of a file such as `kafka.yml`. */
export function systemNameOf(file: string): string {
  const { name } = parse(file);
  const text = /^(docker-)?compose$/.test(name) ? basename(dirname(resolve(file))) : name;
  return (
    text
      .toLowerCase()
      .match(/[a-z0-9]+/g)
      ?.join('-')
      .slice(0, 60) ?? 'compose'
  );
}

/** The system of a compose file. `--client` gives it its clients. */
export const composeFileSystem = (file: string): System =>
  defineComposeSystem({
    name: systemNameOf(file),
    about: 'the services of a compose file',
    compose: { file },
    ports: {},
    // Services have different parts to play, so a majority of them means nothing.
    limits: { isolatedWrites: 'any', silence: 'any' },
    clients: [],
  });
