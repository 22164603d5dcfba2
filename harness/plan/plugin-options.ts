import { UsageError } from '../errors.ts';
import type { System } from '../system.ts';
import type { Pairs } from './test-options.ts';
import { validateOptions, type OptionsOfWorkload } from '../support/validate-options.ts';

/**
 * Returns the system's default options, overridden by the given values. Throws a {@link UsageError} for an unknown
 * option or value.
 */
export function systemOptions({ name, options = {} }: System, pairs: Pairs = {}): Record<string, string> {
  const given = Object.fromEntries(Object.entries(pairs).map(([option, value]) => [option, String(value)]));
  for (const [option, value] of Object.entries(given)) {
    // Every system supports the option `files`. See {@link System.files}.
    if (option === 'files') continue;
    const definition = Object.hasOwn(options, option) ? options[option] : undefined;
    if (definition === undefined)
      throw new UsageError(`${name} has no option ${JSON.stringify(option)}`, {
        hint: availableNames(Object.keys(options)),
      });
    if (definition.choices !== undefined && !definition.choices.includes(value))
      throw new UsageError(`${name}: option ${option} cannot be ${JSON.stringify(value)}`, {
        hint: availableNames(definition.choices),
      });
  }
  return {
    ...Object.fromEntries(Object.entries(options).map(([option, { default: usual }]) => [option, usual])),
    ...given,
  };
}

/**
 * Returns the workload's default options, overridden by the given values. Each value is converted to the type of its
 * default.
 */
export function workloadOptions(workload: OptionsOfWorkload, given: Pairs): Record<string, unknown> {
  const options: Record<string, unknown> = { ...workload.defaults };
  for (const [option, value] of Object.entries(given)) {
    if (!Object.hasOwn(workload.defaults, option))
      throw new UsageError(`the workload ${workload.name} has no option ${JSON.stringify(option)}`, {
        hint: availableNames(Object.keys(options)),
      });
    const usual = options[option];
    options[option] =
      typeof value === typeof usual ? value : parseLike(usual, String(value), `--with ${option}=${value}`);
  }
  validateOptions(workload, options);
  return options;
}

function parseLike(usual: unknown, text: string, given: string): unknown {
  if (typeof usual === 'number') return parseNumber(given, text);
  if (typeof usual !== 'boolean') return text;
  if (text !== 'true' && text !== 'false') throw new UsageError(`${given}: should be true or false`);
  return text === 'true';
}

function parseNumber(given: string, text: string): number {
  const number = Number(text);
  if (text.trim() === '' || !Number.isFinite(number))
    throw new UsageError(`${given}: ${JSON.stringify(text)} is not a number`);
  return number;
}

/**
 * Parses an integer that must be within a range. If it is not, this throws a {@link UsageError} that mentions the flag
 * and the range.
 */
export function parseInteger(flag: string, text: string, least: number, most: number): number {
  const number = Number(text);
  if (!/^\d+$/.test(text) || number < least || number > most)
    throw new UsageError(`${flag} ${text}: should be a whole number from ${least} to ${most}`);
  return number;
}

export const availableNames = (names: readonly string[]): string =>
  names.length === 0 ? 'There are none.' : `Available: ${names.join(', ')}.`;
