/** The options of a test as words, and back. Plans and nights contain such words, too. */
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

export const OPTION_NAMES = Object.keys(OPTIONS) as readonly OptionName[];

/** The flag of an option. Commander stores its value under the option's name, in the form that {@link parseOptions} takes. */
export function flagOf(name: OptionName, help: string = OPTIONS[name].help): Option {
  const row: OptionRow = OPTIONS[name];
  const { kind } = row;
  const flag = Object.assign(new Option(row.flags, help), { attributeName: () => name });
  return kind.read ? flag.argParser((word, earlier) => kind.read?.(word, longFlag(row), earlier)) : flag;
}

/** A system, by its name or path, and how to test it. */
export interface Test {
  readonly system: string;
  readonly options: TestOptions;
}

/** Parse the arguments of `labrys test`. Throws a {@link UsageError} if they are wrong. */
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
  return { system, options: withRuntimeOf(system, parseOptions(command.opts())) };
}

/** The arguments of `labrys test` that repeat a test. Options that have their default, or do not affect it, are omitted. */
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

/** The same as a line for a shell. */
export const reproduceCommand = (test: Test, command: 'test' | 'errors' = 'test'): string =>
  ['npx', 'labrys', command, ...wordsOf(test)].map(quoted).join(' ');
