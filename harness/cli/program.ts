import { Command, CommanderError } from 'commander';
import { LabrysError, UsageError } from '../errors.ts';
import { locationOf } from '../support/source-location.ts';
import type { ErrorsOptions } from './commands/errors.ts';
import type { ExportOptions } from './commands/export.ts';
import { addCommonOptions, errorsCommand, testCommand } from './test-command.ts';
import { versionOf } from '../support/version.ts';

const KEEP = 'remove old runs beyond a number, an age or a size: 200,30d,5GB';
const NOTIFY = 'report new, returned and fixed violations, and tests that could not run: github, slack';
const ON_CHANGE = 'in the same cases, run this shell command with a summary in Markdown on stdin';
const REPORT_URL = 'where the results folder is published, for links (default: the CI job)';

/**
 * The command line. Each command is loaded when it is used, which saves `check` more than 50 ms. Results go to
 * stdout, progress to stderr.
 */
export async function run(argv: readonly string[]): Promise<number> {
  let exitCode = 0;
  const program = new Command('labrys')
    .description(
      'Tests the consistency of distributed systems: runs a real cluster, injects faults, and checks the history.',
    )
    .version(versionOf(), '--version')
    .exitOverride()
    .configureOutput({ writeErr: (text) => process.stderr.write(text), outputError: () => {} });
  const action =
    <Args extends unknown[]>(command: (...args: Args) => Promise<number>) =>
    async (...args: Args): Promise<void> => {
      exitCode = await command(...args);
    };
  program.addCommand(
    testCommand()
      .copyInheritedSettings(program)
      .action(
        action(async (system: string, options: object) =>
          (await import('./commands/test.ts')).test(system, options),
        ),
      ),
  );

  program.addCommand(
    errorsCommand()
      .copyInheritedSettings(program)
      .action(
        action(async (system: string, options: ErrorsOptions) =>
          (await import('./commands/errors.ts')).errors(system, options),
        ),
      ),
  );

  program
    .command('init')
    .description('Write an example to start from, with a bug to find, and print the next command.')
    .argument('[kind]', 'http, image, maelstrom or kit (default: asks)')
    .option('--to <dir>', 'folder for the files', 'labrys')
    .action(
      action(async (kind: string | undefined, options: object) =>
        (await import('./commands/init.ts')).init(kind, options),
      ),
    );

  program
    .command('nightly')
    .description('Run many tests, and report the changes since the last time.')
    .argument(
      '[tests...]',
      "the arguments of each `labrys test`, in quotes: 'raft -w set --nemesis kill' (default: as configured)",
    )
    .option('--budget <duration>', 'repeat the tests with new seeds for this long (default: run each once)')
    .option(
      '--stop-on-violation',
      'with --budget: try no more seeds after the first violation that is not known',
    )
    .option('--deadline <duration>', 'for tests without a --deadline of their own (default: 3s)')
    .option('--seed <n>', 'determines the seeds of all runs (default: the date)')
    .option('--keep <limits>', KEEP)
    .option('--shrink <duration>', 'time limit for shrinking each simulated violation, or 0 (default: 1m)')
    .option('--shard <i/n>', 'run only part i of n, divided by duration; `labrys merge` joins the results')
    .option('--notify <services>', NOTIFY)
    .option('--on-change <command>', ON_CHANGE)
    .option('--report-url <url>', REPORT_URL)
    .action(
      action(async (tests: string[], options: object) =>
        (await import('./commands/nightly.ts')).nightly(tests, options),
      ),
    );

  program
    .command('merge')
    .description('Join the results of `labrys nightly --shard`, and report the whole night.')
    .argument('<folders...>', 'the results folders of all shards')
    .option('--keep <limits>', KEEP)
    .option('--notify <services>', NOTIFY)
    .option('--on-change <command>', ON_CHANGE)
    .option('--report-url <url>', REPORT_URL)
    .action(
      action(async (folders: string[], options: object) =>
        (await import('./commands/merge.ts')).merge(folders, options),
      ),
    );

  program
    .command('shrink')
    .description('Find the fewest faults, clients and operations that still show a run’s violation.')
    .argument('<run>', 'a folder in results/')
    .option('--budget <duration>', 'time limit (default: 30m with real nodes, none in the simulation)')
    .action(
      action(async (run: string, options: object) =>
        (await import('./commands/shrink.ts')).shrink(run, options),
      ),
    );

  program
    .command('check')
    .description('Check a recorded run, or a history file of another tool. Needs no cluster.')
    .argument(
      '<run|file>',
      'a folder in results/, a history file (.jsonl, .edn, .log, .txt), - for the standard input, or a folder of Jepsen’s store',
    )
    .option('-w, --workload <name>', 'run: the workload, if it is a file that is not part of this project')
    .option(
      '--model <name>',
      'file: the model to check, or the file of a specification (default: suggested by the names of the operations)',
    )
    .option('--format <name>', 'file: its format, if it is not detected')
    .option(
      '--level <name>',
      'file of transactions: the isolation level to check, such as snapshot-isolation (default: strict-serializable, or serializable if the file has neither times nor an order of events)',
    )
    .option('--k <versions>', 'with --model staleness: reads return one of the last k values')
    .option(
      '--delta-ms <ms>',
      'with --model staleness: reads may be stale by this much; with redelivery: its time limit',
    )
    .option('--failed-cas <what>', 'file: meaning of a failed compare-and-set: refused or did-not-happen')
    .option('--nil-read <what>', 'file: meaning of a read of nil: initial-value or nothing-known')
    .option('--initial <value>', 'file: the initial value of registers (default: nil)')
    .option('--keyed', 'file: values are [key value] pairs, as of Jepsen’s independent')
    .option('--memory <MB>', 'file: memory limit')

    .option('--proof', 'file, with --json: include the order of operations that proves a valid history')
    .option('--check-budget <duration>', 'time limit for checking the history', '10m')
    .action(
      action(async (path: string, options: object, command: Command) =>
        (await import('./commands/check.ts')).check(path, options, command),
      ),
    );

  program
    .command('report')
    .description('Render the reports of recorded runs again.')
    .argument('[runs...]', 'folders in results/ (default: all)')
    .action(
      action(async (runs: string[], options: object) =>
        (await import('./commands/report.ts')).report(runs, options),
      ),
    );

  program
    .command('serve')
    .description('Serve the results as web pages, for this machine only, and follow runs in progress.')
    .option('--port <n>', 'port on 127.0.0.1; 0: any free one', '4711')
    .action(action(async (options: object) => (await import('./commands/serve.ts')).serve(options)));

  program
    .command('export')
    .description('Write a run’s history as EDN, for Jepsen, Knossos and Elle.')
    .argument('<run>', 'a folder in results/')
    .option('--key <key>', 'export only this key’s operations, without the key, as Knossos expects')
    .option('--to <file>', 'output file (default: history.edn in the run’s folder)')
    .action(
      action(async (run: string, options: ExportOptions) =>
        (await import('./commands/export.ts')).exportHistory(run, options),
      ),
    );

  program
    .command('list')
    .description('List systems, workloads, faults or recorded runs, or describe one with its options.')
    .argument('[what]', 'systems, workloads, faults, runs, or a name such as raft (default: all names)')
    .action(
      action(async (what: string | undefined, options: object) =>
        (await import('./commands/list.ts')).list(what, options),
      ),
    );

  program
    .command('doctor')
    .description('Show which features and faults this machine supports, and the leftovers of earlier runs.')
    .action(action(async (options: object) => (await import('./commands/doctor.ts')).doctor(options)));

  program
    .command('clean')
    .description('Remove what killed runs left behind on this machine, and list it.')
    .argument('[run]', 'a run’s id (default: all runs that have ended, except data in other results folders)')
    .option('--force', 'also take down runs in progress')
    .action(
      action(async (run: string | undefined, options: object) =>
        (await import('./commands/clean.ts')).clean(run, options),
      ),
    );

  program
    .command('demo')
    .description('Find a seeded bug in Raft, then see the correct version pass.')
    .action(action(async (options: object) => (await import('./commands/demo.ts')).demo(options)));

  for (const command of program.commands) addCommonOptions(command);
  // Also for the list of commands, but not at the start of each command: it takes 50 ms to load.
  if (argv[0] === undefined || /^(complete|help|-h|--help)$/.test(argv[0]))
    (await import('./completion.ts')).addCompletion(program);

  try {
    await program.parseAsync(argv, { from: 'user' });
    return exitCode;
  } catch (error) {
    const isJson = argv.includes('--json');
    if (!(error instanceof CommanderError)) return await reportError(error, isJson);
    // It has printed the help.
    if (error.exitCode === 0 || error.code === 'commander.help') return error.exitCode === 0 ? 0 : 64;
    return await reportError(
      usageError(
        error,
        program.commands.find((command) => command.name() === argv[0]),
      ),
      isJson,
    );
  }
}

/** `error: unknown option '--tiem'\n(Did you mean --time?)` as an error like all others. */
function usageError({ message }: CommanderError, command: Command | undefined): UsageError {
  const [, problem = message, suggestion] = /^error: ([^]*?)\.?(?:\n\((.*)\))?$/.exec(message) ?? [];
  const missing = command?.registeredArguments.find((argument) =>
    problem.endsWith(`missing required argument '${argument.name()}'`),
  );
  const hints = [
    missing && `It is ${missing.description}.`,
    suggestion,
    `Run \`npx labrys ${command === undefined ? '' : `${command.name()} `}--help\` for usage.`,
  ];
  return new UsageError(problem, { hint: hints.filter((hint) => hint !== undefined).join(' ') });
}

/**
 * Print an error and return the exit code. Errors that are not a {@link LabrysError} are bugs in Labrys and
 * reported with their stack.
 */
async function reportError(error: unknown, json: boolean): Promise<number> {
  const isExpected = error instanceof LabrysError;
  const message = error instanceof Error ? error.message : String(error);
  if (json) {
    const hint = isExpected && error.hint !== undefined ? { hint: error.hint } : {};
    process.stdout.write(
      `${JSON.stringify({ schema: 'labrys/result@2', verdict: 'could-not-run', sentence: message, ...hint })}\n`,
    );
  }
  const location = isExpected ? undefined : locationOf(error);
  if (location !== undefined) {
    process.stderr.write(
      `labrys: ${location}: ${message}\n  The error was thrown there, in your own code.\n`,
    );
    return 64;
  }
  if (!isExpected) {
    const stack = error instanceof Error ? (error.stack ?? message) : message;
    process.stderr.write(`labrys: this is a bug in Labrys; please report it with these lines:\n${stack}\n`);
    return 70;
  }
  const { escapeControls } = await import('knossos-js/results');
  // Text from files and nodes must not control the terminal, but messages may have several lines.
  const escapeLines = (text: string): string => text.split('\n').map(escapeControls).join('\n');
  process.stderr.write(`labrys: ${escapeLines(message)}\n`);
  if ('lastLines' in error && (error.lastLines as string[]).length > 0)
    process.stderr.write(
      `  Its last lines:\n${(error.lastLines as string[]).map((line) => `    ${escapeControls(line)}\n`).join('')}`,
    );
  if (error.hint !== undefined) process.stderr.write(`  ${escapeLines(error.hint)}\n`);
  return error.exitCode;
}
