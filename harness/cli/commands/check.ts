import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { Command } from 'commander';
import { FILE_OPTIONS, isTestFolder } from 'knossos-js/cli';
import { UsageError } from '../../errors.ts';
import { rules } from '../../judge/judge-file.ts';
import { checkHistoryFile, type CheckOptions } from './check-history-file.ts';
import { command } from '../../support/hints.ts';

/** The options that apply to a recorded run. All other options apply only to history files. */
const RUN_OPTIONS = ['workload', 'model', 'memory', 'checkBudget', 'results', 'json', 'quiet', 'config'];

/**
 * Defines the command `labrys check` and its options. The options for history files are the same as in `knossos-js`.
 */
export function checkCommand(): Command {
  const checking = new Command('check')
    .summary('Check a recorded run or a history file.')
    .description('Check a recorded run, or a history file written by another tool. No cluster is needed.')
    .argument(
      '<run|file>',
      'a directory in results/, a history file (.jsonl, .edn, .log, .txt), a test directory in Jepsen’s store, or - for standard input',
    )
    .option(
      '-w, --workload <name>',
      'for a run, the workload to check it with, if that is a file outside this project',
    );
  const models = `; also ${[...rules.keys()].join(', ')}, or a specification file. A run can be checked against any consistency model that its workload can find violations of (default: the models it was run with); choosing other models makes a copy of the run`;
  for (const { name, value, help, default: usual } of FILE_OPTIONS) {
    const flags = `--${name}${value === undefined ? '' : ` <${value}>`}`;
    if (name === 'model')
      checking.option(flags, `${help}${models}`, (word, earlier?: string) =>
        earlier === undefined ? word : `${earlier},${word}`,
      );
    else
      checking.option(
        flags,
        ['check-budget', 'memory'].includes(name) ? help : `history files only: ${help}`,
        usual,
      );
  }
  return checking;
}

/**
 * Implements `labrys check`, which checks either the history of a recorded run or a history from another tool. It does
 * not need a cluster.
 */
export async function check(path: string, options: CheckOptions, parsed: Command): Promise<number> {
  if (/\.[cm]?[jt]sx?$/.test(path) && existsSync(path))
    throw new UsageError(`${path} is a program, not a history`, {
      hint: `If it defines a system, test it with: ${command('test')} ./${path.replace(/^\.\//, '')}`,
    });
  if (
    path === '-' ||
    (existsSync(path) &&
      (!statSync(path).isDirectory() || (!existsSync(join(path, 'plan.json')) && isTestFolder(path))))
  ) {
    if (options.workload !== undefined)
      throw new UsageError(`--workload: applies only to recorded runs, and ${path} is a history file`, {
        hint: 'For a history file, choose the consistency model with --model.',
      });
    if (/\.[cm]?[jt]s$/.test(options.model ?? ''))
      return (await import('./check-trace-file.ts')).checkTraceFile(path, options);
    return checkHistoryFile(path, options);
  }
  if (!existsSync(path) && !existsSync(join(options.results ?? 'results', path)))
    throw new UsageError(`${path}: no such file or run`, {
      hint: 'Give the path of a history file, or a run from `labrys list runs`.',
    });
  const fileOption = parsed.options.find(
    (option) =>
      !RUN_OPTIONS.includes(option.attributeName()) &&
      parsed.getOptionValue(option.attributeName()) !== undefined,
  );
  if (fileOption)
    throw new UsageError(`${fileOption.long}: applies only to history files, and ${path} is a directory`, {
      hint: 'The workload and plan.json of a run determine how it is checked.',
    });
  // Import this module on demand, because loading the code for runs and reports takes longer than checking a small
  // history file.
  return (await import('./check-run-folder.ts')).checkRunFolder(path, options);
}
