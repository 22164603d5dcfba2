import { UsageError } from '../errors.ts';
import type { System } from '../system.ts';
import { validateOptions, type OptionsOfWorkload } from './validate-options.ts';

/** Parse repeated `name=value` arguments of a flag. */
export function parsePairs(flag: string, given: readonly string[]): Record<string, string> {
  return Object.fromEntries(
    given.map((pair) => {
      const at = pair.indexOf('=');
      if (at < 1) throw new UsageError(`${flag} ${JSON.stringify(pair)}: should be name=value`);
      return [pair.slice(0, at), pair.slice(at + 1)];
    }),
  );
}

/**
 * The system's options: the defaults with the given values. Throws a {@link UsageError} for unknown options
 * and values.
 */
export function systemOptions(
  { name, options = {} }: System,
  given: Readonly<Record<string, string>>,
): Record<string, string> {
  for (const [option, value] of Object.entries(given)) {
    // Supported by every system, see {@link System.files}.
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

/** The workload's options: the defaults with the given values, converted to the type of the default. */
export function workloadOptions(
  workload: OptionsOfWorkload,
  given: Readonly<Record<string, string>>,
): Record<string, unknown> {
  const options: Record<string, unknown> = { ...workload.defaults };
  for (const [option, text] of Object.entries(given)) {
    if (!Object.hasOwn(workload.defaults, option))
      throw new UsageError(`the workload ${workload.name} has no option ${JSON.stringify(option)}`, {
        hint: availableNames(Object.keys(options)),
      });
    options[option] = parseLike(options[option], text, `--with ${option}=${text}`);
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

/** Parse an integer within limits. Throws a {@link UsageError} that names the flag and the limits. */
export function parseInteger(flag: string, text: string, least: number, most: number): number {
  const number = Number(text);
  if (!/^\d+$/.test(text) || number < least || number > most)
    throw new UsageError(`${flag} ${text}: should be a whole number from ${least} to ${most}`);
  return number;
}

export const availableNames = (names: readonly string[]): string =>
  names.length === 0 ? 'There are none.' : `Available: ${names.join(', ')}.`;
