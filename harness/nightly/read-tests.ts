import { CommanderError } from 'commander';
import { UsageError } from '../errors.ts';
import { argumentsOf, quoted } from '../support/shell-words.ts';
import { isPath } from '../plan/plugins.ts';
import { prepare } from '../plan/prepare.ts';
import { addCommonOptions, testCommand, type TestOptions } from '../cli/test-command.ts';
import { asOneLine } from './run-test.ts';

/** A test of a night: its command line, read and validated. */
export interface NightTest {
  /** The command line without the seed, see {@link TrendLine.test}. */
  readonly test: string;
  /** The arguments of `labrys test`. */
  readonly words: readonly string[];
  readonly system: string;
  readonly options: TestOptions;
  /** Why the command line is wrong. */
  readonly problem?: string;
}

/** Read the command lines of all tests, with options for those that have none of their own. Repeated ones are omitted. */
export async function readTests(
  lines: readonly string[],
  { deadline, config }: { readonly deadline?: string; readonly config?: string },
): Promise<readonly NightTest[]> {
  const tests = new Map<string, NightTest>();
  for (const line of lines) {
    const [system = '', ...options] = argumentsOf(line);
    // The last value of an option counts.
    const common = deadline === undefined ? [] : ['--deadline', deadline];
    const test = ['npx', 'labrys', 'test', system, ...common, ...options].map(quoted).join(' ');
    const words = [
      system,
      '--outages',
      ...common,
      ...(config === undefined ? [] : ['--config', config]),
      ...options,
    ];
    if (!tests.has(test)) tests.set(test, { test, words, ...(await readTest(words)) });
  }
  return [...tests.values()];
}

async function readTest(words: readonly string[]): Promise<Omit<NightTest, 'test' | 'words'>> {
  let read: { readonly system: string; readonly options: TestOptions } = {
    system: words[0] ?? '',
    options: {},
  };
  try {
    read = await parseTest(words);
    const { workload = '', nemesis = '' } = read.options;
    // A user's file may end the process that loads it, so only the test's own process does that.
    if (![read.system, workload, ...nemesis.split(',')].some(isPath))
      await prepare(read.system, read.options, { checkMachine: false });
    return read;
  } catch (error) {
    // Other errors, such as a fault that this machine does not support, are reported when the test runs.
    return error instanceof UsageError ? { ...read, problem: asOneLine(error.message, error.hint) } : read;
  }
}

/** Parse the arguments of `labrys test`. Throws a {@link UsageError} if they are wrong. */
export async function parseTest(
  words: readonly string[],
): Promise<{ readonly system: string; readonly options: TestOptions }> {
  let read = { system: '', options: {} as TestOptions };
  let output = '';
  const command = addCommonOptions(testCommand())
    .exitOverride()
    .configureOutput({ writeErr: (text) => (output += text), writeOut: () => {} })
    .action((system: string, options: TestOptions) => void (read = { system, options }));
  try {
    await command.parseAsync(words, { from: 'user' });
    return read;
  } catch (cause) {
    if (!(cause instanceof CommanderError)) throw cause;
    const [first = ''] = output.trim().split('\n');
    throw new UsageError(first.replace(/^error: /, '') || 'it asks for help', { cause });
  }
}
