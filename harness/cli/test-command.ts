import { Command, Option } from 'commander';
import type { Quorum } from '../fault.ts';
import type { RuntimeName } from '../runtime.ts';

/** The default of `--time`, and that of a simulated swarm: 240 tests, or fewer if they are expensive. */
export const TIME = { test: '30s', swarm: '60m' } as const;
/** The defaults of `labrys errors`. */
export const ERRORS_DEFAULTS = { time: '90s', deadline: '10s', wait: '30s' } as const;

/** The options of `labrys test`, as given on the command line. {@link testCommand} below declares them. */
export interface TestOptions {
  readonly workload?: string;
  readonly nemesis?: string;
  readonly time?: string;
  readonly runtime?: RuntimeName;
  readonly nodes?: string;
  readonly clients?: string;
  readonly rate?: string;
  readonly deadline?: string;
  readonly seed?: string;
  readonly option?: readonly string[];
  readonly with?: readonly string[];
  readonly bug?: string;
  readonly quorum?: Quorum;
  readonly outages?: boolean;
  readonly onlyFaults?: string;
  readonly onlyOperations?: string;
  readonly stopOnViolation?: boolean;
  readonly allowCrashes?: boolean;
  readonly checkBudget?: string;
  readonly keepData?: KeepData;
  readonly hosts?: string;
  readonly yes?: boolean;
  readonly config?: string;
  readonly results?: string;
  readonly json?: boolean;
  readonly quiet?: boolean;
}

/**
 * When to keep the nodes' data after the run. It can be large, and helps to find the cause of a violation.
 */
export type KeepData = 'always' | 'violation' | 'never';

/** `labrys test` with its options. `labrys nightly` uses it, too, to read the command line of each test. */
export function testCommand(): Command {
  const command = new Command('test').description(
    'Run a test: start a cluster, generate load, inject faults, and check the history.',
  );
  return addRunOptions(command, {
    workload:
      'operations to invoke and consistency models to check (default: register, or the system’s first)',
    nemesis: 'none',
    time: `${TIME.test}; a simulated swarm: up to ${TIME.swarm}`,
    deadline: '3s',
  })
    .option(
      '--outages',
      'after the faults of --nemesis, kill each node once; the others must serve (default with --nemesis swarm)',
    )
    .option(
      '--only-faults <numbers>',
      'inject only these faults of the schedule, as `labrys shrink` prints them',
    )
    .option('--only-operations <numbers>', 'invoke only these operations, as `labrys shrink` prints them')
    .option('--allow-crashes', 'pass even if a node crashes without a fault')
    .option('--stop-on-violation', 'check the history during the test, and stop at the first violation')
    .option('--check-budget <duration>', 'time limit for checking the history', '60s')
    .addOption(
      new Option('--keep-data <when>', 'when to keep the nodes’ data, in nodes/*/data of the run')
        .choices(['always', 'violation', 'never'])
        .default('violation'),
    )
    .addHelpText('after', examples);
}

/** `labrys errors` with its options. */
export function errorsCommand(): Command {
  const command = new Command('errors').description(
    'Show what a system’s errors mean: write unique values under faults, and look which of the failed writes took effect.',
  );
  return addRunOptions(command, {
    workload:
      'the client to use: set, log, broadcast, register or queue (default: the first that the system has)',
    nemesis: 'partition,kill,pause, and deaf-leader if the system has leaders',
    ...ERRORS_DEFAULTS,
  })
    .option(
      '--wait <duration>',
      'after the faults, wait for delayed writes before everything is read',
      ERRORS_DEFAULTS.wait,
    )
    .addHelpText('after', errorExamples);
}

/** The options of every command that runs a cluster, with their defaults. */
function addRunOptions(
  command: Command,
  usual: Readonly<Record<'workload' | 'nemesis' | 'time' | 'deadline', string>>,
): Command {
  return command
    .argument(
      '<system>',
      'a name from `labrys list systems`, a file ./my-system.ts, or a program ./my-node with Maelstrom’s protocol',
    )
    .option('-w, --workload <name>', usual.workload)
    .option(
      '--nemesis <faults>',
      `faults to inject: partition,kill:leader; swarm: a random selection; all: each one by itself, then mixed; none (default: ${usual.nemesis})`,
    )
    .option('--time <duration>', `how long to generate load (default: ${usual.time})`)
    .addOption(
      new Option('--runtime <where>', 'where to run the nodes')
        .choices(['local', 'docker', 'kubernetes', 'ssh', 'sim'])
        .default('local'),
    )
    .option('--hosts <names>', 'with --runtime ssh: machines from the configuration to use: db1,db2,db3')
    .option('--yes', 'allow faults on the machines of --runtime ssh, or on pods that exist already')
    .option('--nodes <n>', 'number of nodes (default: as the system says)')
    .option('--clients <n>', 'number of concurrent clients (default: 20)')
    .option(
      '--rate <n|max>',
      'operations per second over all clients; max: no limit (default: as the system says, or 300; 100 for simulated Node programs)',
    )
    .option(
      '--deadline <duration>',
      `how long a client waits for an answer before it continues as a new process (default: ${usual.deadline})`,
    )
    .option('--seed <n>', 'seed for operations and faults (default: random)')
    .option('--option <name=value>', 'set an option of the system (repeatable)', collect)
    .option('--with <name=value>', 'set an option of the workload (repeatable)', collect)
    .option('--bug <name>', 'activate a seeded bug of the system')
    .addOption(
      new Option('--quorum <lost>', 'whether faults may take down a majority (default: mix)').choices([
        'never',
        'always',
        'mix',
      ]),
    );
}

/** Add the options that every command has. */
export function addCommonOptions(command: Command): Command {
  return command
    .optionsGroup('Common options:')
    .option('--results <dir>', 'folder for recorded runs', 'results')
    .option('--json', 'print a single JSON object to stdout')
    .option('--quiet', 'print only the result')
    .option('--config <file>', 'configuration file (default: labrys.config.ts, if it exists)')
    .helpOption('-h, --help', 'show this help');
}

const collect = (value: string, earlier: readonly string[] = []): readonly string[] => [...earlier, value];

const examples = `
Examples:
  labrys test raft -w register --nemesis partition,kill,pause --time 60s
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
