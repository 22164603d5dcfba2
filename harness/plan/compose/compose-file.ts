/** What is known of a compose file before Compose has read it. */
import { basename, dirname, parse, resolve } from 'node:path';
import { defineComposeSystem, type System } from '../../system.ts';
import type { TestOptions } from '../test-options.ts';

export const isComposeFile = (named: string): boolean => /\.ya?ml$/i.test(named);

/** A compose file runs on docker, unless the options say otherwise. */
export const withRuntimeOf = (named: string, options: TestOptions): TestOptions =>
  isComposeFile(named) ? { ...options, runtime: options.runtime ?? 'docker' } : options;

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
    readySeconds: 120,
    // Services have different parts to play, so a majority of them means nothing.
    limits: { isolatedWrites: 'any', silence: 'any' },
    clients: [],
  });
