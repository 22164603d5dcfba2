import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { EnvironmentError, UsageError } from '../errors.ts';
import { writeFailure } from '../support/inspect-error.ts';
import { requireRegularFiles } from '../support/regular-files.ts';
import type { Parsed } from '../support/schema.ts';
import { parsePlan, type Plan } from './plan.ts';
import { command } from '../support/hints.ts';
import { maskedCopy } from '../support/secrets.ts';
import { recordablePatterns } from './history-mask.ts';

/** A run whose directory has been created and contains its plan. */
export interface StartedRun {
  readonly folder: string;
  readonly plan: Plan;
}

/** At most this many runs can start within the same second with the same seed. */
const maxSameName = 100;

/**
 * Creates the run's directory in `results` and writes the plan to it, as the first step of a run. If another run that
 * started in the same second has taken the name, a number is appended (`…-2`), and the plan is updated to match. Throws
 * an {@link EnvironmentError} if the directory is not writable.
 */
export function writePlan(results: string, planned: Plan): StartedRun {
  try {
    makeFolder(results);
    const { folder, plan } = makeRunFolder(results, planned);
    try {
      const content = `${JSON.stringify(maskedPlan(plan), null, 2)}\n`;
      writeFileSync(join(folder, 'plan.json'), content, { flag: 'wx', flush: true });
    } catch (cause) {
      rmSync(folder, { recursive: true });
      throw cause;
    }
    return { folder, plan };
  } catch (cause) {
    throw new EnvironmentError(`${join(results, planned.run)} cannot be written: ${writeFailure(cause)}`, {
      cause,
      hint: 'Check the free space and permissions, or choose another directory with --results DIR.',
    });
  }
}

/**
 * Adds versions to a run's plan. This is needed for versions that are known only once the nodes are running, such as
 * the version of the system under test.
 */
export function recordVersions(folder: string, plan: Plan, versions: Plan['versions']): Plan {
  const known = { ...plan, versions: { ...plan.versions, ...maskedCopy(versions) } };
  replacePlan(folder, known);
  return known;
}

/** Returns a plan without its secrets. Its commands need no change, because they are masked when they are created. */
export function maskedPlan(plan: Plan): Plan {
  const { options, workload, requires } = plan;
  return {
    ...plan,
    options: maskedCopy(options),
    ...(plan.known && { known: maskedCopy(plan.known) }),
    ...(plan.ruledOut && { ruledOut: maskedCopy(plan.ruledOut) }),
    workload: { ...workload, options: maskedCopy(workload.options) },
    requires: {
      ...requires,
      ...(requires.expectedErrors && { expectedErrors: recordablePatterns(requires.expectedErrors) }),
    },
  };
}

/** Replaces a run's plan atomically. */
export function replacePlan(folder: string, plan: Plan): void {
  const path = join(folder, 'plan.json');
  writeFileSync(`${path}.part`, `${JSON.stringify(maskedPlan(plan), null, 2)}\n`);
  renameSync(`${path}.part`, path);
}

/**
 * Creates a directory and any missing parents. Node's `recursive` option is avoided because it loops forever if the
 * kernel reports an existing parent as missing, which happens under /proc.
 */
function makeFolder(path: string): void {
  const missing: string[] = [];
  for (let at = resolve(path); !existsSync(at); at = dirname(at)) missing.push(at);
  for (const folder of missing.toReversed())
    try {
      mkdirSync(folder);
    } catch (cause) {
      // Another run that started at the same time may have created the directory already.
      if (!existsSync(folder)) throw cause;
    }
}

function makeRunFolder(results: string, planned: Plan): StartedRun {
  for (let number = 1; ; number++) {
    const plan = number === 1 ? planned : { ...planned, run: `${planned.run}-${number}` };
    const folder = join(results, plan.run);
    try {
      // This call is atomic, so if several processes create the same directory, only one succeeds.
      mkdirSync(folder);
      return { folder, plan };
    } catch (cause) {
      if ((cause as NodeJS.ErrnoException).code !== 'EEXIST' || number === maxSameName) throw cause;
    }
  }
}

/** Reads a run's plan. Throws a {@link UsageError} if the plan is missing or invalid. */
export function readPlan(folder: string): Plan {
  if (!existsSync(join(folder, 'plan.json')))
    throw new UsageError(`${folder} is not a run: it has no plan.json`, {
      hint: `\`${command('list', 'runs')}\` shows all runs.`,
    });
  return readValid(folder, 'plan.json', {
    parse: (text) => parsePlan(JSON.parse(text)),
    hint: 'Restore the file, or repeat the run.',
  });
}

/** The size limit for JSON files, in bytes. The parsed objects take several times as much memory. */
const MAX_JSON_BYTES = 2 ** 27;
/** The maximum number of problems that are listed for one file. */
const MAX_PROBLEMS = 5;

/**
 * Reads and validates a JSON file of a run, which may come from an untrusted source. Throws a {@link UsageError} if the
 * file is unreadable or invalid. It also throws if the run's directory contains pipes, links or devices, so the caller
 * can safely read the other files afterward.
 */
export function readValid<T>(
  folder: string,
  file: string,
  { parse, hint }: { readonly parse: (text: string) => Parsed<T>; readonly hint: string },
): T {
  const path = join(folder, file);
  try {
    requireRegularFiles(folder);
    if (statSync(path).size > MAX_JSON_BYTES)
      throw new Error(`it is larger than ${MAX_JSON_BYTES / 2 ** 20} MiB`);
    const { value, problems } = parse(readFileSync(path, 'utf8'));
    if (problems === undefined) return value;
    throw new UsageError(`${path} is not valid: ${problems.slice(0, MAX_PROBLEMS).join('; ')}`, { hint });
  } catch (cause) {
    if (cause instanceof UsageError) throw cause;
    throw new UsageError(`${path} cannot be read: ${(cause as Error).message}`, { hint, cause });
  }
}
