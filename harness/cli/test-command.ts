import { Command } from 'commander';
import { flagOf, OPTION_NAMES } from '../plan/command-line.ts';
import { printDuration } from '../plan/parse.ts';
import { ERRORS_DEFAULTS, type GivenOptions, type OptionName } from '../plan/test-options.ts';

/** What Commander makes of the words of a command that runs a cluster. */
export interface TestFlags extends GivenOptions {
  readonly json?: boolean;
  readonly quiet?: boolean;
}

/** Every command has these options of a test. */
const COMMON: readonly OptionName[] = ['results', 'config'];
/** `labrys errors` has all others. */
const ONLY_OF_TEST: readonly OptionName[] = [
  'model',
  'outages',
  'onlyFaults',
  'onlyOperations',
  'availability',
  'evidence',
  'allowCrashes',
  'stopOnViolation',
  'checkBudget',
  'keepData',
];

/** `labrys test` with its options, which plan/test-options.ts describes. */
export const testCommand = (): Command =>
  withOptions(new Command('test'), [])
    .description('Run a test: start a cluster, generate load, inject faults, and check the history.')
    .addHelpText('after', examples);

/** `labrys errors` with its options. */
export const errorsCommand = (): Command =>
  withOptions(new Command('errors'), ONLY_OF_TEST, {
    workload:
      'the client to use: set, log, broadcast, register or queue (default: the first that the system has)',
    nemesis: 'faults to inject (default: partition,kill,pause, and deaf-leader if the system has leaders)',
    time: `how long to generate load (default: ${printDuration(ERRORS_DEFAULTS.time)})`,
    deadline: `how long a client waits for an answer (default: ${printDuration(ERRORS_DEFAULTS.deadline)})`,
  })
    .description(
      'Show what a system’s errors mean: write unique values under faults, and look which of the failed writes took effect.',
    )
    .option(
      '--wait <duration>',
      'after the faults, wait for delayed writes before everything is read',
      printDuration(ERRORS_DEFAULTS.wait),
    )
    .addHelpText('after', errorExamples);

function withOptions(
  command: Command,
  omitted: readonly OptionName[],
  help: Partial<Record<OptionName, string>> = {},
): Command {
  for (const name of OPTION_NAMES)
    if (!COMMON.includes(name) && !omitted.includes(name)) command.addOption(flagOf(name, help[name]));
  return command.argument(
    '<system>',
    'a name from `labrys list systems`, a file ./my-system.ts or compose.yml, or a program ./my-node with Maelstrom’s protocol',
  );
}

/** Add the options that every command has. */
export function addCommonOptions(command: Command): Command {
  command.optionsGroup('Common options:');
  for (const name of COMMON) command.addOption(flagOf(name));
  return command
    .option('--json', 'print a single JSON object to stdout')
    .option('--quiet', 'print only the result')
    .helpOption('-h, --help', 'show this help');
}

const examples = `
Examples:
  labrys test raft -w register --nemesis partition,kill,pause --time 60s
  labrys test zab --model causal --option reads=local --nemesis partition
  labrys test raft --bug stale-read --nemesis partition:leader --seed 7
  labrys test etcd -w register --nemesis partition --runtime docker --option reads=serializable
  labrys test ./my-system.ts -w set --nemesis kill --nodes 5
  labrys test ./my-node.py -w broadcast --nemesis partition
  labrys test raft --runtime ssh --hosts db1,db2,db3 --nemesis partition,kill --yes

As many seeds as fit into ten minutes, on all processors:
  labrys nightly 'raft --runtime sim --nemesis swarm' --budget 10m --stop-on-violation

Exit codes: 0 pass · 1 violation · 2 undecided · 3 could not run · 64 wrong command line · 130 interrupted`;

const errorExamples = `
Examples:
  labrys errors etcd
  labrys errors ./my-system.ts --time 5m --nemesis partition:leader,kill
  labrys errors redis --runtime docker --option wait=1 --json

Exit codes: 0 no error is wrongly called NotApplied · 1 one is · 2 the outcome of no failed write is known
            3 could not run · 64 wrong command line · 130 interrupted`;
