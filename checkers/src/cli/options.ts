import type { Checker } from '../checker.ts';
import { parseJson } from '../exact-json.ts';
import { readEdn } from '../history/format/edn.ts';
import { FORMAT_NAMES } from '../history/format/read-history.ts';
import { checkers } from '../named-checkers.ts';
import { MODEL_NAMES, modelsNamed } from '../consistency-models.ts';
import type { CheckFileOptions } from './check-file.ts';
import { UsageError } from './errors.ts';
import { listOfModels, TYPE_NAMES, unknownModel } from './model-names.ts';

/**
 * The option values as the user typed them, keyed by the camel-case names of their flags. Any other properties are
 * ignored.
 */
export interface OptionValues {
  readonly model?: string | undefined;
  readonly format?: string | undefined;
  readonly failedCas?: string | undefined;
  readonly nilRead?: string | undefined;
  readonly initial?: string | undefined;
  readonly keyed?: boolean | undefined;
  readonly k?: string | undefined;
  readonly deltaMs?: string | undefined;
  readonly checkBudget?: string | undefined;
  readonly memory?: string | undefined;
  readonly proof?: boolean | undefined;
  readonly json?: boolean | undefined;
  readonly quiet?: boolean | undefined;
}

/** A command-line option of the form `--name <value>`, or just `--name` if it takes no value. */
export interface FileOption {
  readonly name: string;
  readonly value?: string;
  readonly help: string;
  readonly default?: string;
}

/** The options shared by the commands that check a history file. */
export const FILE_OPTIONS: readonly FileOption[] = [
  {
    name: 'model',
    value: 'names',
    help: `what to check, separated by commas. Consistency models: ${listOfModels(MODEL_NAMES)}, or sessions for all four session guarantees (default: the strongest). You can also name one data type or invariant (default: inferred from the operations): ${TYPE_NAMES.join(', ')}`,
  },
  {
    name: 'format',
    value: 'name',
    help: `the format (default: detected): ${FORMAT_NAMES.toSorted().join(', ')}`,
  },
  {
    name: 'k',
    value: 'versions',
    help: 'with --model staleness, allow reads to return any of the last k values',
  },
  {
    name: 'delta-ms',
    value: 'ms',
    help: 'with --model staleness, how stale a read may be; with --model redelivery, the time limit for a redelivery',
  },
  {
    name: 'failed-cas',
    value: 'what',
    help: 'what a failed compare-and-set means: refused or did-not-happen',
  },
  { name: 'nil-read', value: 'what', help: 'what a read of nil means: initial-value or nothing-known' },
  { name: 'initial', value: 'value', help: 'the initial value of registers (default: nil)' },
  { name: 'keyed', help: 'values are [key value] pairs, as in jepsen.independent' },
  {
    name: 'memory',
    value: 'MB',
    help: 'the memory limit (default: a quarter of the available memory, at least 2000)',
  },
  { name: 'proof', help: 'with --json, include an order of the operations that proves the history valid' },
  {
    name: 'check-budget',
    value: 'duration',
    help: 'the time limit for checking the history',
    default: '10m',
  },
];

/**
 * Converts command-line values into options for checking a file. Throws a `UsageError` that reports the first invalid
 * value and lists the valid choices. `others` holds additional checkers that can be selected with `--model`.
 */
export function parseOptions(
  values: OptionValues,
  others: ReadonlyMap<string, () => Checker> = new Map(),
): CheckFileOptions {
  const failedCas = oneOf('--failed-cas', values.failedCas, {
    refused: 'refused',
    'did-not-happen': 'did not happen',
  } as const);
  const nilRead = oneOf('--nil-read', values.nilRead, {
    'initial-value': 'initial value',
    'nothing-known': 'nothing known',
  } as const);
  const format = oneOf('--format', values.format, byName(FORMAT_NAMES));
  return {
    ...parseModel(values.model, others),
    ...(others.size > 0 && { others }),
    read: {
      format,
      failedCas,
      nilRead,
      keyed: values.keyed,
      initial: values.initial === undefined ? undefined : jsonOr(values.initial),
    },
    proof: values.proof ?? false,
    seconds: seconds('--check-budget', values.checkBudget),
    megabytes: positive('--memory', values.memory),
    k: whole('--k', values.k),
    deltaMs: positive('--delta-ms', values.deltaMs),
  };
}

function oneOf<T>(
  option: string,
  given: string | undefined,
  choices: Readonly<Record<string, T>>,
): T | undefined {
  if (given === undefined) return undefined;
  if (!Object.hasOwn(choices, given))
    throw new UsageError(`${option} ${given}: expected one of ${Object.keys(choices).join(', ')}`);
  return choices[given];
}

function parseModel(
  given: string | undefined,
  others: ReadonlyMap<string, () => Checker>,
): Pick<CheckFileOptions, 'models' | 'type' | 'checker'> {
  const words = [...new Set(given?.split(',').map((word) => word.trim()))];
  const types = words.filter((word) => !modelsNamed(word));
  const unknown = types.find((word) => !checkers.has(word) && !others.has(word));
  if (unknown !== undefined)
    throw new UsageError(
      `--model ${unknown}: ${unknownModel(unknown)}. The models are ${MODEL_NAMES.join(', ')}. ` +
        `You can also name one data type or invariant, with or without them: ${[...TYPE_NAMES, ...others.keys()].toSorted().join(', ')}`,
    );
  if (types.length > 1)
    throw new UsageError(
      `--model ${given}: name only one of ${types.join(', ')}, which are data types or invariants`,
    );
  const [type] = types;
  const models = [...new Set(words.flatMap((word) => modelsNamed(word) ?? []))];
  return { models, type, checker: others.get(type)?.() };
}

function byName<T extends string>(names: readonly T[]): Readonly<Record<string, T>> {
  return Object.fromEntries(names.map((name) => [name, name]));
}

/**
 * Parses an option value as JSON, so that `0` becomes a number. Other text is parsed as EDN if possible, and is
 * otherwise kept as a string.
 */
function jsonOr(text: string): unknown {
  try {
    return parseJson(text);
  } catch {
    return ednOr(text);
  }
}

/**
 * Parses an option value written in EDN, such as `nil`, `:a` or `[1 2]`, because most histories use that notation. Any
 * other text is returned unchanged.
 */
function ednOr(text: string): unknown {
  try {
    const { forms, torn } = readEdn(text, '--initial');
    return forms.length === 1 && !torn ? forms[0]?.value : text;
  } catch {
    return text;
  }
}

function positive(option: string, given: string | undefined): number | undefined {
  if (given === undefined) return undefined;
  const number = Number(given);
  if (!(number > 0 && number < Infinity))
    throw new UsageError(`${option} ${given}: expected a number greater than 0`);
  return number;
}

const SECONDS: Readonly<Record<string, number>> = { ms: 0.001, s: 1, m: 60, h: 3600 };

function seconds(option: string, given: string | undefined): number | undefined {
  if (given === undefined) return undefined;
  const [, number, unit] = /^(\d+(?:\.\d+)?)(ms|s|m|h)$/.exec(given) ?? [];
  const duration = Number(number) * SECONDS[unit];
  if (!(duration > 0))
    throw new UsageError(
      `${option} ${given}: expected a duration greater than 0, such as 500ms, 60s, 5m or 2h`,
    );
  return duration;
}

function whole(option: string, given: string | undefined): number | undefined {
  if (given === undefined) return undefined;
  const number = Number(given);
  if (!(Number.isInteger(number) && number >= 1))
    throw new UsageError(`${option} ${given}: expected a whole number of at least 1`);
  return number;
}
