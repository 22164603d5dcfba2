import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { Command, Option } from 'commander';
import { FILE_OPTIONS, isTestFolder } from 'knossos-js/cli';
import { UsageError } from '../../errors.ts';
import { rules } from '../../judge/judge-file.ts';
import { checkHistoryFile, type CheckOptions } from './check-history-file.ts';
import { command } from '../../support/hints.ts';

/** The options that apply to a recorded run. All others describe a history file. */
const RUN_OPTIONS = [
  'workload',
  'model',
  'level',
  'memory',
  'checkBudget',
  'results',
  'json',
  'quiet',
  'config',
];

/** `labrys check` with its options. Those for a history file are the ones of `knossos-js`. */
export function checkCommand(): Command {
  const checking = new Command('check')
    .description('Check a recorded run, or a history file of another tool. Needs no cluster.')
    .argument(
      '<run|file>',
      'a folder in results/, a history file (.jsonl, .edn, .log, .txt), - for the standard input, or a folder of Jepsen’s store',
    )
    .option('-w, --workload <name>', 'run: the workload, if it is a file that is not part of this project');
  const models = `; also ${[...rules.keys()].join(', ')}, or the file of a specification. A run takes the consistency models that its workload can refute (default: its own), and is copied for others`;
  for (const { name, value, help, default: usual } of FILE_OPTIONS) {
    const flags = `--${name}${value === undefined ? '' : ` <${value}>`}`;
    if (name === 'model')
      checking.option(flags, `${help}${models}`, (word, earlier?: string) =>
        earlier === undefined ? word : `${earlier},${word}`,
      );
    else checking.option(flags, ['check-budget', 'memory'].includes(name) ? help : `file: ${help}`, usual);
  }
  // Of earlier versions. Its error names the words that replace it.
  return checking.addOption(new Option('--level <name>').hideHelp());
}

/** `labrys check`: check the history of a run again, or one that another tool recorded. Needs no cluster. */
export async function check(path: string, options: CheckOptions, parsed: Command): Promise<number> {
  if (/\.[cm]?[jt]sx?$/.test(path) && existsSync(path))
    throw new UsageError(`${path} is a program, not a history`, {
      hint: `If it defines a system, test it: ${command('test')} ./${path.replace(/^\.\//, '')}`,
    });
  if (
    path === '-' ||
    (existsSync(path) &&
      (!statSync(path).isDirectory() || (!existsSync(join(path, 'plan.json')) && isTestFolder(path))))
  ) {
    if (options.workload !== undefined)
      throw new UsageError(`--workload: applies only to recorded runs, and ${path} is a history file`, {
        hint: 'Choose the consistency model of a file with --model.',
      });
    if (/\.[cm]?[jt]s$/.test(options.model ?? ''))
      return (await import('./check-trace-file.ts')).checkTraceFile(path, options);
    return checkHistoryFile(path, options);
  }
  if (!existsSync(path) && !existsSync(join(options.results ?? 'results', path)))
    throw new UsageError(`${path}: no such file, and no such run`, {
      hint: 'Give the path of a history file, or a run from `labrys list runs`.',
    });
  const fileOption = parsed.options.find(
    (option) =>
      !RUN_OPTIONS.includes(option.attributeName()) &&
      parsed.getOptionValue(option.attributeName()) !== undefined,
  );
  if (fileOption)
    throw new UsageError(`${fileOption.long}: applies only to history files, and ${path} is a folder`, {
      hint: 'A run is checked as its workload and its plan.json specify.',
    });
  // The engine and the report take longer to load than a small file to check.
  return (await import('./check-run-folder.ts')).checkRunFolder(path, options);
}
