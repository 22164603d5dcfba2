import { UsageError } from '../errors.ts';
import { didYouMean } from '../support/did-you-mean.ts';
import { formsOf, type Settings, type System } from '../system.ts';
import { availableNames, systemOptions } from './plugin-options.ts';

/**
 * Returns the forms that `--forms` enables. Throws a {@link UsageError} if the system does not have one of them with
 * these options and this workload.
 */
export function selectForms(
  system: System,
  options: Settings['options'],
  workload: string,
  given: readonly string[] = [],
): readonly string[] {
  const available = formsOf(system, options, workload);
  const unknown = given.find((name) => name !== 'all' && name !== 'none' && !available.includes(name));
  if (unknown !== undefined)
    throw new UsageError(
      `${system.name} has no form ${JSON.stringify(unknown)} for the workload ${workload} with these options`,
      { hint: `${didYouMean(unknown, available)}${availableNames(available)}` },
    );
  return available.filter((name) => given.includes('all') || given.includes(name));
}

/** Returns the forms that a system has for any workload with its default options. */
export const allFormsOf = (system: System): readonly string[] => [
  ...new Set(system.clients.flatMap(({ workload }) => formsOf(system, systemOptions(system), workload))),
];
