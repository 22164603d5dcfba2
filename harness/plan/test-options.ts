/**
 * The single definition of a test's options. This table provides their types, their validation, the flags and help text
 * of `labrys test`, and the command that reproduces a run. To add an option, add a row here and use it in
 * `create-plan.ts` or `prepare.ts`.
 */
import type { KnownProblem } from '../known-problem.ts';
import type { SwarmPosition } from './swarm/role.ts';
import * as v from 'valibot';
import { UsageError } from '../errors.ts';
import { didYouMean } from '../support/did-you-mean.ts';
import { parseDuration, parseNumbers, printDuration, printNumbers } from './parse.ts';

/**
 * A kind of option value, such as a duration. It has three representations: the value that a program passes in
 * (`Given`, such as `'10s'`), the value that Labrys uses internally (`Value`, such as `10000`), and the string on the
 * command line.
 */
interface Kind<Given, Value = Given> {
  /** Returns the schema that validates the value. Its error message must complete the phrase "should be". */
  schema(flag: string): v.GenericSchema<Given, Value>;
  /**
   * Parses a command-line argument. `earlier` is the value from previous occurrences of the same flag. By default, the
   * argument is used as is.
   */
  read?(word: string, flag: string, earlier: unknown): unknown;
  /**
   * Formats a value for the command line. If it returns several strings, the flag is repeated before each of them. By
   * default, the value is converted to a single string.
   */
  print?(value: Value): readonly string[];
}

const readNumber = (word: string): number | string => (/^\d+(\.\d+)?$/.test(word) ? Number(word) : word);

const onOff: Kind<boolean> = { schema: () => v.boolean('true or false') };
const text: Kind<string> = { schema: () => v.string('text') };

const oneOf = <const Word extends string>(...words: readonly Word[]): Kind<Word> => ({
  schema: () => v.picklist(words, `one of ${words.join(', ')}`),
});

const whole = (least: number, most: number): Kind<number> => ({
  schema: () =>
    v.message(
      v.pipe(v.number(), v.integer(), v.minValue(least), v.maxValue(most)),
      `a whole number from ${least} to ${most}`,
    ),
  read: readNumber,
});

const rate: Kind<number | 'max'> = {
  schema: () =>
    v.message(
      v.union([v.literal('max'), v.pipe(v.number(), v.gtValue(0), v.maxValue(1e6))]),
      'a number of operations per second, or max',
    ),
  read: readNumber,
};

const share: Kind<number | 'total'> = {
  schema: () =>
    v.message(
      v.union([v.literal('total'), v.pipe(v.number(), v.minValue(0), v.maxValue(1))]),
      'total, or a number from 0 to 1',
    ),
  read: readNumber,
};

/** A duration, which is given with a unit, as in `'10s'`, and converted to milliseconds. */
const duration: Kind<string, number> = {
  schema: (flag) =>
    v.pipe(
      v.string("a duration with a unit, such as '10s'"),
      v.transform((given) => parseDuration(given, flag)),
    ),
  print: (ms) => [printDuration(ms)],
};

const names: Kind<readonly string[]> = {
  schema: () => v.message(v.array(v.string()), 'a list of names'),
  read: (word) => word.split(',').map((name) => name.trim()),
  print: (all) => [all.join(',')],
};

/** Model names, given as a comma-separated string or as a list. Repeating the flag adds more names. */
const models: Kind<string | readonly string[], readonly string[]> = {
  schema: () =>
    v.pipe(
      v.union(
        [v.string(), v.pipe(v.array(v.string()), v.nonEmpty('at least one name'))],
        'a name, or a list of names',
      ),
      v.transform((given) => [given].flat().flatMap((one) => one.split(',').map((name) => name.trim()))),
    ),
  read: (word, _, earlier) => (earlier === undefined ? word : `${earlier as string},${word}`),
  print: (all) => [all.join(',')],
};

const numbers: Kind<readonly number[]> = {
  schema: () => v.message(v.array(v.pipe(v.number(), v.integer(), v.minValue(0))), 'a list of whole numbers'),
  read: (word, flag) => parseNumbers(flag, word),
  print: (all) => [printNumbers(all)],
};

/** The settings of a system or a workload, keyed by name. */
export type Pairs = Readonly<Record<string, string | number | boolean>>;

const isPairs = (given: unknown): boolean =>
  typeof given === 'object' &&
  given !== null &&
  !Array.isArray(given) &&
  Object.values(given).every((value) => ['string', 'number', 'boolean'].includes(typeof value));

const pairs: Kind<Pairs> = {
  schema: () => v.custom<Pairs>(isPairs, 'an object whose values are strings, numbers or booleans'),
  read(word, flag, earlier) {
    const at = word.indexOf('=');
    if (at < 1) throw new UsageError(`${flag} ${JSON.stringify(word)}: should be name=value`);
    return { ...(earlier as Pairs | undefined), [word.slice(0, at)]: word.slice(at + 1) };
  },
  print: (all) => Object.entries(all).map(([name, value]) => `${name}=${value}`),
};

/**
 * The defaults of `--time` for a single test, a simulated swarm and a swarm on real nodes. A simulated swarm has time
 * for 240 tests, but it stops earlier if they take a lot of work to simulate.
 */
export const TIME_MS = { test: 30_000, swarm: 3_600_000, realSwarm: 390_000 } as const;

/** The defaults of `labrys errors`. Durations are in milliseconds. */
export const ERRORS_DEFAULTS = {
  time: 90_000,
  deadline: 10_000,
  wait: 30_000,
  // `deaf-leader` is included because a leader that hears nothing from its peers for a long time causes errors that
  // short faults do not.
  nemesis: 'partition,kill,pause,deaf-leader',
} as const;

/** The headings under which `--help` lists the options, in the order in which it prints them. */
export const OPTION_GROUPS = {
  everyday: 'Everyday options:',
  load: 'Clients and load:',
  faults: 'Faults:',
  runtime: 'Runtimes:',
  checking: 'Checking and results:',
  shrunk: 'Repeating a shrunk test:',
  common: 'Options of every command:',
} as const;

export interface OptionRow<Given = unknown, Value = unknown> {
  /** The group in which `--help` lists the option. */
  readonly group: keyof typeof OPTION_GROUPS;
  /** The flags as they appear in the help, such as `-w, --workload <name>`. */
  readonly flags: string;
  readonly kind: Kind<Given, Value>;
  readonly help: string;
  /** The default value, which is omitted from the command that reproduces a run. */
  readonly usual?: Value;
  /** True if the option does not change what is tested, so it is omitted from the command that reproduces a run. */
  readonly isIncidental?: true;
}

const row = <Given, Value>(
  group: OptionRow['group'],
  flags: string,
  kind: Kind<Given, Value>,
  help: string,
  more: Pick<OptionRow<Given, NoInfer<Value>>, 'usual' | 'isIncidental'> = {},
): OptionRow<Given, Value> => ({ group, flags, kind, help, ...more });

export const OPTIONS = {
  workload: row(
    'everyday',
    '-w, --workload <name>',
    text,
    'the workload to run (default: one that can find violations of --model; otherwise register, or the system’s first workload)',
  ),
  client: row(
    'load',
    '--client <command>',
    text,
    'run the operations through this program, which can be written in any language, such as ./client.py. For a compose file, you can also name a built-in client and its port, such as redis:6379 (default: the system’s own clients)',
  ),
  commands: row(
    'load',
    '--commands <dir>',
    text,
    'a directory of programs that generate the load and run the checks, such as parallel_driver_load and finally_check (default: for a compose file without --client, the test templates in its containers)',
  ),
  model: row(
    'everyday',
    '--model <names>',
    models,
    'the consistency models to check, separated by commas, such as linearizable or read-your-writes,monotonic-reads; see `labrys list models` (default: the system’s guarantees, or else the workload’s models)',
  ),
  nemesis: row(
    'everyday',
    '--nemesis <faults>',
    text,
    'the faults to inject, separated by commas, such as partition,kill:leader; see “Choosing faults” below (default: none)',
  ),
  nemesisInterval: row(
    'faults',
    '--nemesis-interval <duration>',
    duration,
    'inject one fault at a time, as Maelstrom does. Each fault, and the pause after it, lasts this long on average (default: random combinations of faults)',
  ),
  time: row(
    'everyday',
    '--time <duration>',
    duration,
    'how long to generate load (default: 30s; 390s for a swarm on real nodes; up to 60m for a simulated swarm; 40s plus 15s per node for a swarm on an application)',
    { usual: TIME_MS.test },
  ),
  runtime: row(
    'everyday',
    '--runtime <where>',
    oneOf('local', 'docker', 'kubernetes', 'ssh', 'vm', 'sim'),
    'where to run the nodes: local, docker, kubernetes, ssh, vm or sim (default: local on Linux; sim or docker elsewhere)',
    { usual: 'local' },
  ),
  useImage: row(
    'runtime',
    '--use-image',
    onOff,
    'with --runtime vm, take the programs from the system’s container image (default: only if they are not installed on this machine)',
  ),
  hosts: row(
    'runtime',
    '--hosts <names>',
    names,
    'with --runtime ssh, the configured machines to use, such as db1,db2,db3',
  ),
  yes: row('runtime', '--yes', onOff, 'allow faults on the machines of --runtime ssh, or on existing pods', {
    isIncidental: true,
  }),
  nodes: row('everyday', '--nodes <n>', whole(1, 200), 'the number of nodes (default: set by the system)'),
  clients: row(
    'load',
    '--clients <n>',
    whole(1, 10_000),
    'the number of concurrent clients (default: 20, or 5 for the jobs workload)',
  ),
  rate: row(
    'load',
    '--rate <n|max>',
    rate,
    'operations per second across all clients, or max for no limit (default: set by the system; otherwise 300, or 100 for simulated Node programs)',
  ),
  deadline: row(
    'load',
    '--deadline <duration>',
    duration,
    'how long a client waits for a response before it gives up and continues as a new process (default: 3s)',
  ),
  options: row('everyday', '--option <name=value>', pairs, 'set a system option (repeatable)'),
  with: row('load', '--with <name=value>', pairs, 'set a workload option (repeatable)'),
  forms: row(
    'load',
    '--forms <names>',
    names,
    'the equivalent forms of operations that clients mix with the usual ones, separated by commas, or all or none; see `labrys list SYSTEM` (default: none; a swarm chooses some)',
  ),
  upgrade: row(
    'faults',
    '--upgrade <name=value>',
    pairs,
    'the version that --nemesis upgrade switches to: image=app:2, command=/opt/new/server, a system option, or, for a compose file, SERVICE=IMAGE or VARIABLE=VALUE (repeatable)',
  ),
  bug: row('everyday', '--bug <name>', text, 'turn on one of the system’s seeded bugs'),
  quorum: row(
    'faults',
    '--quorum <lost>',
    oneOf('never', 'always', 'mix'),
    'whether faults may take down a majority of the nodes: never, always or mix (default: mix, unless the system needs another)',
  ),
  outages: row(
    'faults',
    '--outages',
    onOff,
    'after the --nemesis faults, kill each node once and require the others to keep serving (default: on with --nemesis swarm)',
  ),
  onlyFaults: row(
    'shrunk',
    '--only-faults <numbers>',
    numbers,
    'inject only these faults from the schedule, using the numbers that `labrys shrink` prints',
  ),
  onlyOperations: row(
    'shrunk',
    '--only-operations <numbers>',
    numbers,
    'invoke only these operations, using the numbers that `labrys shrink` prints',
  ),
  availability: row(
    'checking',
    '--availability <share>',
    share,
    'the fraction of operations that must succeed in time, even during partitions: total, or a number from 0 to 1 (default: no requirement)',
  ),
  evidence: row(
    'checking',
    '--evidence <amount>',
    oneOf('full', 'basic'),
    'how much evidence a pass requires: full or basic. With basic, it is enough that every kind of operation succeeded and no node crashed (default: full)',
    { usual: 'full' },
  ),
  allowCrashes: row('checking', '--allow-crashes', onOff, 'pass even if a node crashes on its own'),
  stopOnViolation: row(
    'checking',
    '--stop-on-violation',
    onOff,
    'check the history while the test runs, and stop at the first violation',
  ),
  checkBudget: row(
    'checking',
    '--check-budget <duration>',
    duration,
    'the time limit for checking the history, or each million operations of it (default: 60s)',
  ),
  keepData: row(
    'checking',
    '--keep-data <when>',
    oneOf('always', 'violation', 'never'),
    'when to keep the nodes’ data in the run’s nodes/*/data directories: always, violation or never (default: violation; with --runtime vm, the data is kept only with always)',
    { isIncidental: true },
  ),
  results: row('common', '--results <dir>', text, 'the directory for recorded runs (default: results)', {
    isIncidental: true,
  }),
  config: row(
    'common',
    '--config <file>',
    text,
    'the configuration file (default: labrys.config.ts, if it exists)',
  ),
  seed: row(
    'everyday',
    '--seed <n>',
    whole(0, 2 ** 32 - 1),
    'the seed that determines the operations and faults (default: random)',
  ),
};

type Rows = typeof OPTIONS;
export type OptionName = keyof Rows;

/**
 * The options of `labrys test` in the form that a program passes them, such as
 * `{ nodes: 5, time: '10s', with: { keys: 1 } }`.
 */
export type GivenOptions = {
  readonly [Name in OptionName]?: Rows[Name] extends OptionRow<infer Given, infer _> ? Given : never;
};

/** The options of a test after {@link parseOptions} has validated them. Durations are in milliseconds. */
export type TestOptions = {
  readonly [Name in OptionName]?: Rows[Name] extends OptionRow<infer _, infer Value> ? Value : never;
} & {
  /**
   * Selects one test of a swarm. It needs no command-line flag, because the command that reproduces the test lists the
   * resulting faults and settings explicitly.
   */
  readonly position?: SwarmPosition;
  /** The known problems that the configuration lists. */
  readonly known?: readonly KnownProblem[];
};

/** Extracts an option's long flag, such as `--workload` from `-w, --workload <name>`. */
export const longFlag = ({ flags }: OptionRow): string => /--[\w-]+/.exec(flags)?.[0] as string;

/**
 * Validates options. This is done once, at the point where they enter Labrys. Throws a {@link UsageError} for an
 * unknown option or an invalid value.
 */
export function parseOptions(given: GivenOptions): TestOptions {
  const defined = Object.entries(given).filter(([, value]) => value !== undefined);
  return Object.fromEntries(defined.map(([name, value]) => [name, parseOption(name, value)]));
}

function parseOption(name: string, value: unknown): unknown {
  const all = Object.keys(OPTIONS);
  if (!all.includes(name))
    throw new UsageError(`a test has no option ${JSON.stringify(name)}`, {
      hint: `${didYouMean(name, all)}Available: ${all.join(', ')}.`,
    });
  const option: OptionRow = OPTIONS[name as OptionName];
  const flag = longFlag(option);
  const { success, output, issues } = v.safeParse(option.kind.schema(flag), value);
  if (success) return output;
  const shown = typeof value === 'string' ? value : JSON.stringify(value);
  throw new UsageError(`${flag} ${shown}: should be ${issues[0].message}`);
}

/** Returns a test's seed, or a random seed if none was given. */
export const seedOf = ({ seed }: TestOptions): number => seed ?? 1 + Math.floor(Math.random() * 999_999);
