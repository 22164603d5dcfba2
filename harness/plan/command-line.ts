/**
 * Converts a test's options to command-line arguments and back. Plans and nightly runs also store tests in this form.
 */
import { Command, CommanderError, Option } from 'commander';
import { UsageError } from '../errors.ts';
import { quoted } from '../support/shell-words.ts';
import { withRuntimeOf } from './compose/compose-file.ts';
import { refuseMistypedOptions } from './mistyped-options.ts';
import {
  longFlag,
  OPTIONS,
  parseOptions,
  type OptionName,
  type OptionRow,
  type TestOptions,
} from './test-options.ts';
import { addOptions, addPublicNames, addSettings, currentMask } from '../support/secrets.ts';

export const OPTION_NAMES = Object.keys(OPTIONS) as readonly OptionName[];

/**
 * Creates the command-line flag for an option. Commander stores its value under the option's name, in the form that
 * {@link parseOptions} accepts.
 */
export function flagOf(name: OptionName, help: string = OPTIONS[name].help): Option {
  const row: OptionRow = OPTIONS[name];
  const { kind } = row;
  const flag = Object.assign(new Option(row.flags, help), { attributeName: () => name });
  return kind.read ? flag.argParser((word, earlier) => kind.read?.(word, longFlag(row), earlier)) : flag;
}

/** A system, identified by its name or path, and the options with which to test it. */
export interface Test {
  readonly system: string;
  readonly options: TestOptions;
}

/** Parses the arguments of `labrys test`. Throws a {@link UsageError} if they are invalid. */
export function parseTest(words: readonly string[]): Test {
  const command = new Command('test')
    .argument('<system>')
    .helpOption(false)
    .exitOverride()
    .configureOutput({ outputError: () => {} });
  for (const name of OPTION_NAMES) command.addOption(flagOf(name));
  refuseMistypedOptions(
    words,
    OPTION_NAMES.map((name) => longFlag(OPTIONS[name])),
  );
  try {
    command.parse(words, { from: 'user' });
  } catch (cause) {
    if (!(cause instanceof CommanderError)) throw cause;
    throw new UsageError(cause.message.replace(/^error: /, '').replace('\n', ' '), { cause });
  }
  const system = command.args[0] as string;
  const test = { system, options: withRuntimeOf(system, parseOptions(command.opts())) };
  addSecretsOfTest(test);
  return test;
}

/**
 * Returns the arguments of `labrys test` that reproduce a test. Options are omitted if they have their default value or
 * do not affect the test.
 */
export function wordsOf({ system, options }: Test): readonly string[] {
  const words = OPTION_NAMES.flatMap((name) => {
    const { flags, kind, usual, isIncidental }: OptionRow = OPTIONS[name];
    const value = options[name];
    if (value === undefined || value === false || value === usual || isIncidental) return [];
    const [flag = ''] = flags.split(/[, ]/);
    if (value === true) return [flag];
    return (kind.print?.(value) ?? [`${value as string | number}`]).flatMap((word) => [flag, word]);
  });
  return [system, ...words];
}

/** Makes the secrets among a test's options known, and keeps the paths of the test readable. */
export function addSecretsOfTest({ system, options }: Test): void {
  addPublicNames([process.cwd(), system, options.results, options.workload]);
  addOptions(options.options);
  addOptions(options.with);
  addOptions(options.upgrade);
  addSettings(options.client ?? '');
}

/** Matches the flags whose values are chosen freely, and may therefore contain secrets. */
const FREE_TEXT = /^--(option|with|upgrade|client)(=|$)/;

/** Joins words into a shell command, and masks the secrets in the values of its options. */
export const recordedCommand = (words: readonly string[]): string =>
  words
    .map((word, i) => {
      const flag = word.startsWith('--') ? word : (words[i - 1] ?? '');
      return quoted(FREE_TEXT.test(flag) ? currentMask().data(word) : word);
    })
    .join(' ');

/** Returns the shell command that reproduces a test. Secrets in its options are masked. */
export function reproduceCommand(test: Test, command: 'test' | 'errors' = 'test'): string {
  addSecretsOfTest(test);
  return recordedCommand(['npx', 'labrys', command, ...wordsOf(test)]);
}
