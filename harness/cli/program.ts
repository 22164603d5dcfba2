import { Command, CommanderError } from 'commander';
import { UsageError } from '../errors.ts';
import { check, checkCommand } from './commands/check.ts';
import { maelstromTestCommand, withMaelstromCommand } from './maelstrom-command.ts';
import { addCompletion } from './completion.ts';
import { reportError } from './failure.ts';
import { addCommonOptions, errorsCommand, testCommand } from './test-command.ts';
import { refuseMistypedOptions } from '../plan/mistyped-options.ts';
import { versionOf } from '../support/version.ts';
import { printError, printOut } from '../support/output.ts';
import { command } from '../support/hints.ts';

const TRUST = 'execute the files, commands and images that the run names, also outside of this project';

const KEEP = 'remove old runs beyond a number, an age or a size: 200,30d,5GB';
const NOTIFY = 'report new, returned and fixed violations, and tests that could not run: github, slack';
const ON_CHANGE = 'in the same cases, run this shell command with a summary in Markdown on stdin';
const REPORT_URL = 'where the results folder is published, for links (default: the CI job)';

/** Run the command line, and return the exit code. Results go to stdout, progress to stderr. */
export async function run(words: readonly string[]): Promise<number> {
  const argv = withMaelstromCommand(words);
  let exitCode = 0;
  const program = new Command('labrys')
    .description(
      'Tests the consistency of distributed systems: runs a real cluster, injects faults, and checks the history.',
    )
    .version(versionOf(), '--version')
    .exitOverride()
    .configureOutput({ writeOut: printOut, writeErr: printError, outputError: () => {} });
  // A command is loaded when it is used: all of them together take longer to load than a small file to check.
  const action =
    <Args extends unknown[]>(load: () => Promise<(...args: Args) => Promise<number>>) =>
    async (...args: Args): Promise<void> => {
      exitCode = await (await load())(...args);
    };
  program.addCommand(
    testCommand()
      .copyInheritedSettings(program)
      .action(action(async () => (await import('./commands/test.ts')).test)),
  );

  program.addCommand(
    errorsCommand()
      .copyInheritedSettings(program)
      .action(action(async () => (await import('./commands/errors.ts')).errors)),
  );

  program
    .command('init')
    .description('Write an example to start from, with a bug to find, and print the next command.')
    .argument('[kind]', 'http, image, maelstrom, kit, or your compose.yml (default: asks)')
    .option('--to <dir>', 'folder for the files', 'labrys')
    .action(action(async () => (await import('./commands/init.ts')).init));

  program
    .command('nightly')
    .description('Run many tests, and report the changes since the last time.')
    .argument(
      '[tests...]',
      "the arguments of each `labrys test`, in quotes: 'raft -w set --nemesis kill' (default: as configured)",
    )
    .option(
      '--budget <duration>',
      'time limit, until which the tests are repeated with new seeds (default: run each once)',
    )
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
    .action(action(async () => (await import('./commands/nightly.ts')).nightly));

  program
    .command('merge')
    .description('Join the results of `labrys nightly --shard`, and report the whole night.')
    .argument('<folders...>', 'the results folders of all shards')
    .option('--keep <limits>', KEEP)
    .option('--notify <services>', NOTIFY)
    .option('--on-change <command>', ON_CHANGE)
    .option('--report-url <url>', REPORT_URL)
    .action(action(async () => (await import('./commands/nightly.ts')).merge));

  program
    .command('shrink')
    .description('Find the fewest faults, clients and operations that still show a run’s violation.')
    .argument('<run>', 'a folder in results/')
    .option('--budget <duration>', 'time limit (default: 30m with real nodes, none in the simulation)')
    .option('--yes', TRUST)
    .action(action(async () => (await import('./commands/shrink.ts')).shrink));

  program
    .command('replay')
    .description(
      'Repeat a run of --runtime vm exactly, and compare the two; or open a shell at one of its moments.',
    )
    .argument('<run>', 'a folder in results/')
    .option(
      '--until <moment>',
      'stop the nodes at a time (6.7s) or at the end of an operation (412), and open a shell beside them',
    )
    .option('--yes', TRUST)
    .action(action(async () => (await import('./commands/replay.ts')).replay));

  program.addCommand(
    checkCommand()
      .copyInheritedSettings(program)
      .action(action(async () => check)),
  );

  program
    .command('report')
    .description('Render the reports of recorded runs again.')
    .argument('[runs...]', 'folders in results/ (default: all)')
    .action(action(async () => (await import('./commands/report.ts')).report));

  program
    .command('serve')
    .description('Serve the results as web pages, for this machine only, and follow runs in progress.')
    .option('--port <n>', 'port on 127.0.0.1; 0: any free one', '4711')
    .action(action(async () => (await import('./commands/serve.ts')).serve));

  program
    .command('export')
    .description('Write a run’s history as EDN, for Jepsen, Knossos and Elle.')
    .argument('<run>', 'a folder in results/')
    .option('--key <key>', 'export only this key’s operations, without the key, as Knossos expects')
    .option('--to <file>', 'output file (default: history.edn in the run’s folder)')
    .action(action(async () => (await import('./commands/export.ts')).exportHistory));

  program
    .command('list')
    .description(
      'List systems, workloads, consistency models, faults or recorded runs, or describe one with its options.',
    )
    .argument(
      '[what]',
      'systems, workloads, models, faults, runs, or a name such as raft (default: all names)',
    )
    .action(action(async () => (await import('./commands/list.ts')).list));

  program
    .command('doctor')
    .description('Show which features and faults this machine supports, and the leftovers of earlier runs.')
    .action(action(async () => (await import('./commands/doctor.ts')).doctor));

  program
    .command('clean')
    .description('Remove what killed runs left behind on this machine, and list it.')
    .argument('[run]', 'a run’s id (default: all runs that have ended, except data in other results folders)')
    .option('--force', 'also take down runs in progress')
    .action(action(async () => (await import('./commands/clean.ts')).clean));

  program
    .command('demo')
    .description('Find a seeded bug in Raft, then see the correct version pass.')
    .action(action(async () => (await import('./commands/demo.ts')).demo));

  for (const command of program.commands) addCommonOptions(command);
  const maelstrom = program
    .command('maelstrom')
    .description('Run a command line of Maelstrom: `maelstrom test -w echo --bin ./echo.py`.');
  maelstrom.addCommand(
    addCommonOptions(maelstromTestCommand())
      .copyInheritedSettings(program)
      .action(action(async () => (await import('./commands/maelstrom.ts')).maelstromTest)),
  );
  addCompletion(program);

  try {
    // The words that a shell asks to complete are unfinished.
    if (argv[0] !== 'complete') refuseMistypedOptions(argv, flagsOf(program));
    await program.parseAsync(argv, { from: 'user' });
    return exitCode;
  } catch (error) {
    const json = argv.includes('--json');
    if (!(error instanceof CommanderError)) return reportError(error, { json });
    // It has printed the help.
    if (error.exitCode === 0 || error.code === 'commander.help') return error.exitCode === 0 ? 0 : 64;
    const used = program.commands.find((command) => command.name() === argv[0]);
    return reportError(usageError(error, used === maelstrom ? maelstrom.commands[0] : used), { json });
  }
}

/** The long options of a command and of all commands below it. */
const flagsOf = ({ options, commands }: Command): readonly string[] => [
  ...options.flatMap(({ long }) => long ?? []),
  ...commands.flatMap(flagsOf),
];

const namesOf = (used?: Command | null): readonly string[] =>
  used?.parent ? [...namesOf(used.parent), used.name()] : [];

/** `error: unknown option '--tiem'\n(Did you mean --time?)` as an error like all others. */
function usageError({ message }: CommanderError, used: Command | undefined): UsageError {
  const [, problem = message, suggestion] = /^error: ([^]*?)\.?(?:\n\((.*)\))?$/.exec(message) ?? [];
  const missing = used?.registeredArguments.find((argument) =>
    problem.endsWith(`missing required argument '${argument.name()}'`),
  );
  const hints = [
    missing && `It is ${missing.description}.`,
    suggestion,
    `Run \`${command(...namesOf(used), '--help')}\` for usage.`,
  ];
  return new UsageError(problem, { hint: hints.filter((hint) => hint !== undefined).join(' ') });
}
