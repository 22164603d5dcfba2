import util from 'node:util';
import { UsageError } from './errors.ts';
import { FILE_OPTIONS, type FileOption, type OptionValues } from './options.ts';

const OPTIONS: readonly FileOption[] = [
  ...FILE_OPTIONS,
  { name: 'json', help: 'print a single JSON object to stdout' },
  { name: 'quiet', help: 'print only the result' },
  { name: 'help', help: 'show this help' },
];

export const USAGE: string = `knossos-js FILE [options]

Checks a recorded history of concurrent operations against a consistency model.

${OPTIONS.map(describeOption).join('\n')}

Exit code: 0 pass, 1 violation, 2 undecided, 64 wrong usage or unreadable file, 70 internal error.
`;

function describeOption({ name, value, help, default: usual }: FileOption): string {
  const flag = `  --${name}${value === undefined ? '' : ` <${value}>`}`;
  const lines =
    `${help}${usual === undefined ? '' : ` (default: ${usual})`}`.match(/\S.{0,69}(?= |$)/g) ?? [];
  return lines.map((line, i) => (i === 0 ? flag : '').padEnd(30) + line).join('\n');
}

/**
 * Parses the arguments of the `knossos-js` command into a file name and options. Returns `undefined` if `--help` was
 * given, and throws a {@link UsageError} for invalid arguments.
 */
export function parseArguments(
  argv: readonly string[],
): { readonly file: string; readonly values: OptionValues } | undefined {
  const { values, positionals } = parse(argv);
  if (values['help']) return undefined;
  if (positionals.length !== 1) throw wrongUsage(`expected one file, found ${positionals.length}`);
  const inCamelCase = Object.entries(values).map(([name, value]) => [
    name.replaceAll(/-(.)/g, (_, letter: string) => letter.toUpperCase()),
    Array.isArray(value) ? value.join(',') : value,
  ]);
  return { file: positionals[0], values: Object.fromEntries(inCamelCase) as OptionValues };
}

function parse(argv: readonly string[]) {
  const options: util.ParseArgsConfig['options'] = {};
  for (const { name, value, default: usual } of OPTIONS)
    options[name] = value === undefined ? { type: 'boolean' } : { type: 'string', default: usual };
  options['help'].short = 'h';
  options['model'].multiple = true;
  try {
    return util.parseArgs({ args: [...argv], allowPositionals: true, options });
  } catch (error) {
    throw wrongUsage((error as Error).message.replaceAll('\n', ' '));
  }
}

function wrongUsage(problem: string): UsageError {
  return new UsageError(`${problem}; \`knossos-js --help\` lists all options`);
}
