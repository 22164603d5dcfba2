import { quoted } from '../support/shell-words.ts';
import { addCommonOptions, testCommand, TIME, type TestOptions } from '../cli/test-command.ts';

/** These do not change what is tested. */
const omitted: ReadonlySet<string> = new Set<keyof TestOptions>([
  'yes',
  'keepData',
  'results',
  'json',
  'quiet',
]);

/** The command that repeats a test with these options. Default values are omitted. */
export function reproduceCommand(system: string, { seed, ...options }: TestOptions): string {
  const words = addCommonOptions(testCommand()).options.flatMap((option) => {
    const name = option.attributeName() as keyof typeof options;
    const value = options[name];
    const usual: unknown = name === 'time' ? TIME.test : option.defaultValue;
    if (value === undefined || value === false || value === usual || omitted.has(name)) return [];
    const flag = option.short ?? `--${option.name()}`;
    return value === true ? [flag] : [value].flat().flatMap((one) => [flag, one]);
  });
  return ['npx', 'labrys', 'test', system, ...words, '--seed', `${seed}`].map(quoted).join(' ');
}
