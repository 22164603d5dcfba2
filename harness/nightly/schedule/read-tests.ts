import { UsageError } from '../../errors.ts';
import { parseTest, recordedCommand, type Test } from '../../plan/command-line.ts';
import { isPath } from '../../plan/plugins.ts';
import { isSwarm } from '../../plan/parse.ts';
import { installVersions } from '../../plan/install-version.ts';
import { prepare } from '../../plan/prepare.ts';
import type { TestOptions } from '../../plan/test-options.ts';
import { argumentsOf, quoted } from '../../support/shell-words.ts';
import { asOneLine } from './run-guarded.ts';
import { Child } from '../../run/child.ts';
import { addSecrets, addSettings } from '../../support/secrets.ts';

/** How long a user's file may take to load, in milliseconds. If it hangs, the test itself reports that. */
const LOADING_MS = 30_000;

type ConfigOptions = Pick<TestOptions, 'config' | 'known'>;

/** A test in a nightly run, with its command line parsed and validated. */
export interface NightTest extends Test {
  /** The test's command line, without the seed. See {@link TrendLine.test}. */
  readonly test: string;
  /** The reason that the command line is invalid, if it is. */
  readonly problem?: string;
}

/**
 * Parses the command lines of all tests, and drops duplicates. The given options apply to every test that does not set
 * them itself.
 */
export async function readTests(
  lines: readonly string[],
  { deadline, config, known }: ConfigOptions & { readonly deadline?: string },
): Promise<readonly NightTest[]> {
  const tests = new Map<string, NightTest>();
  for (const line of lines) {
    const [system = '', ...options] = argumentsOf(line);
    // Put the default first, because the last value of an option wins.
    const words = [system, ...(deadline === undefined ? [] : ['--deadline', deadline]), ...options];
    // Look for secrets before parsing, because an invalid command line is recorded too.
    for (const word of options) addSettings(word);
    const id = words.map(quoted).join(' ');
    if (tests.has(id)) continue;
    const read = await readTest(words, { config, known });
    tests.set(id, { test: recordedCommand(['npx', 'labrys', 'test', ...words]), ...read });
  }
  return [...tests.values()];
}

async function readTest(
  words: readonly string[],
  configured: ConfigOptions,
): Promise<Omit<NightTest, 'test'>> {
  let read: Test = { system: words[0] ?? '', options: {} };
  try {
    const { system, options } = parseTest(words);
    const { workload = '', nemesis = '' } = options;
    // Enable the outage check, which kills each node once after the faults, because a nightly run has time for it. A
    // swarm decides this separately for each of its tests.
    read = { system, options: { ...configured, outages: isSwarm(nemesis) ? undefined : true, ...options } };
    // A user's file may terminate the process that loads it, so such files are loaded only by the test's own process.
    if (![system, workload, ...nemesis.split(',')].some(isPath)) {
      await installVersions({ system, options: read.options });
      await prepare(system, read.options, { checkMachine: false });
    } else if (options.options) await learnSecrets(read);
    return read;
  } catch (error) {
    // Other errors, such as a fault that this machine does not support, are reported when the test runs.
    return error instanceof UsageError ? { ...read, problem: asOneLine(error.message, error.hint) } : read;
  }
}

/** Lets a child find out which options the system's recipe uses as secrets, because the test's name must not have them. */
async function learnSecrets(test: Test): Promise<void> {
  await using child = new Child({ runtime: 'sim', interrupts: { kill: AbortSignal.timeout(LOADING_MS) } });
  addSecrets(await child.call.secretsOf(test).catch(() => []));
}
