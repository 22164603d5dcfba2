import util from 'node:util';
import { parseJson } from '../exact-json.ts';
import { readEdn } from '../history/format/edn.ts';
import { FORMAT_NAMES } from '../history/format/read-history.ts';
import { checkers } from '../named-checkers.ts';
import { levelNamed, unknownLevel, type Level } from '../transactions/levels.ts';
import type { CheckFileOptions } from './check-file.ts';
import { UsageError } from './errors.ts';

/** Option values as typed, by the camel-case names of their flags. Other members are ignored. */
export interface OptionValues {
  readonly model?: string | undefined;
  readonly format?: string | undefined;
  readonly failedCas?: string | undefined;
  readonly nilRead?: string | undefined;
  readonly initial?: string | undefined;
  readonly keyed?: boolean | undefined;
  readonly k?: string | undefined;
  readonly deltaMs?: string | undefined;
  readonly level?: string | undefined;
  readonly timeout?: string | undefined;
  readonly memory?: string | undefined;

  readonly proof?: boolean | undefined;
}

export const USAGE: string = `knossos-js FILE [options]

Checks a recorded history of concurrent operations against a consistency model.

  --model NAME       the model to check (default: suggested by the operation names)
                     ${[...checkers.keys()].toSorted().join(', ')}
  --format NAME      the format of the file (default: detected)
                     ${FORMAT_NAMES.join(', ')}
  --failed-cas WHAT  meaning of a failed compare-and-set: refused or did-not-happen
  --nil-read WHAT    meaning of a read of nil: initial-value or nothing-known
  --initial VALUE    the initial value of registers (default: nil)
  --keyed            values are [key value] pairs, as of Jepsen's independent
  --k VERSIONS       with staleness: reads return one of the last k values
  --delta-ms MS      with staleness: reads may be stale by this much;
                     with redelivery: the time within which a message is delivered again
  --level NAME       with transactions: the isolation level to check, such as
                     snapshot-isolation (default: strict-serializable, or serializable if the
                     file has neither times nor an order of events)
  --timeout SECONDS  time limit (default: 60)
  --memory MB        memory limit (default: a quarter of the available memory, at least 2000)
  --proof            with --json: include the order of operations that proves a valid history
  --json             print one JSON object
  --help             show this

Exit code: 0 valid, 1 violation, 2 undecided, 64 wrong usage or unreadable file, 70 internal error.
`;

/** `undefined` if `--help` was given. */
export function parseArguments(
  argv: readonly string[],
): { readonly file: string; readonly json: boolean; readonly options: CheckFileOptions } | undefined {
  const { values, positionals } = parse(argv);
  if (values.help) return undefined;
  const [file, ...more] = positionals;
  if (file === undefined || more.length > 0)
    throw new UsageError(`expected one file, found ${positionals.length}`);
  const { 'failed-cas': failedCas, 'nil-read': nilRead, 'delta-ms': deltaMs, json = false } = values;
  return { file, json, options: parseOptions({ ...values, failedCas, nilRead, deltaMs }) };
}

/**
 * Converts option values. Throws a `UsageError` that names the first unusable one and the choices. `otherModels` are names for `--model`
 * whose checkers the caller provides.
 */
export function parseOptions(values: OptionValues, otherModels: readonly string[] = []): CheckFileOptions {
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
    model: oneOf('--model', values.model, byName([...checkers.keys(), ...otherModels].toSorted())),
    read: {
      ...(format && { format }),
      ...(failedCas && { failedCas }),
      ...(nilRead && { nilRead }),
      ...(values.keyed !== undefined && { keyed: values.keyed }),
      ...(values.initial !== undefined && { initial: jsonOr(values.initial) }),
    },
    proof: values.proof ?? false,
    seconds: positive('--timeout', values.timeout),
    megabytes: positive('--memory', values.memory),

    k: whole('--k', values.k),
    deltaMs: positive('--delta-ms', values.deltaMs),
    level: parseLevel(values.level),
  };
}

function parse(argv: readonly string[]) {
  try {
    return util.parseArgs({
      args: [...argv],
      allowPositionals: true,
      options: {
        model: { type: 'string' },
        format: { type: 'string' },
        'failed-cas': { type: 'string' },
        'nil-read': { type: 'string' },
        initial: { type: 'string' },
        keyed: { type: 'boolean' },
        k: { type: 'string' },
        'delta-ms': { type: 'string' },
        level: { type: 'string' },
        timeout: { type: 'string' },
        memory: { type: 'string' },

        proof: { type: 'boolean' },
        json: { type: 'boolean' },
        help: { type: 'boolean', short: 'h' },
      },
    });
  } catch (error) {
    throw new UsageError(error instanceof Error ? error.message : String(error));
  }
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

function parseLevel(given: string | undefined): Level | undefined {
  const level = given === undefined ? undefined : levelNamed(given);
  if (given !== undefined && level === undefined)
    throw new UsageError(`--level ${given}: ${unknownLevel(given)}`);
  return level;
}

function byName<T extends string>(names: readonly T[]): Readonly<Record<string, T>> {
  return Object.fromEntries(names.map((name) => [name, name]));
}

/** `0` is read as a number. Text that is not JSON is read as a string. */
function jsonOr(text: string): unknown {
  try {
    return parseJson(text);
  } catch {
    return ednOr(text);
  }
}

/** `nil`, `:a` and `[1 2]`, as they are written in most histories. */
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
    throw new UsageError(`${option} ${given}: expected a number above 0`);
  return number;
}

function whole(option: string, given: string | undefined): number | undefined {
  if (given === undefined) return undefined;
  const number = Number(given);
  if (!(Number.isInteger(number) && number >= 1))
    throw new UsageError(`${option} ${given}: expected a whole number from 1`);
  return number;
}
