import { basename } from 'node:path';
import { EnvironmentError } from '../../errors.ts';
import type { Recipe } from '../../runtime.ts';
import { argumentsOf } from '../../support/shell-words.ts';
import type { Launch } from './protocol.ts';
import { docs } from '../../support/hints.ts';

/** Options of Node that only change how it loads code or reports problems. A thread takes them, too. */
const PASSED =
  /^--(no-)?(warnings|deprecation|(trace|throw|pending)-(warnings|deprecation)|disable-warning|enable-source-maps|conditions|unhandled-rejections|dns-result-order|preserve-symlinks(-main)?|max-http-header-size|network-family-autoselection|async-context-frame|strip-types|experimental-(strip-types|transform-types|require-module|detect-module|vm-modules|websocket|fetch|eventsource))(=|$)/;
/** Options without an effect in the simulation. */
const IGNORED = /^--(max[-_](old|semi)[-_]space[-_]size|stack[-_]size|trace-uncaught|input-type)(=|$)/;
const WITH_VALUE: Readonly<Record<string, string>> = {
  '-r': '--require',
  '-e': '--eval',
  '-C': '--conditions',
  ...Object.fromEntries(
    [
      '--require',
      '--import',
      '--eval',
      '--conditions',
      '--disable-warning',
      '--env-file',
      '--env-file-if-exists',
    ].map((name) => [name, name]),
  ),
};

/** What a command line of `node` asks for. */
export interface NodeCommand extends Pick<Launch, 'file' | 'source' | 'args' | 'preloads'> {
  /** The options for its thread. */
  readonly options: readonly string[];
}

/** Read a recipe. Throws an {@link EnvironmentError} if it does not start `node`, or with an option that is not simulated. */
export function nodeCommand({
  command: [program = '', ...rest],
  env,
}: Pick<Recipe, 'command' | 'env'>): NodeCommand {
  const hint = 'Use --runtime local or --runtime docker.';
  if (!/^node(js)?$/.test(basename(program)) && program !== process.execPath)
    throw new EnvironmentError(`${program} cannot be simulated: only programs that \`node\` runs can`, {
      hint,
    });
  const words = [...argumentsOf(env?.['NODE_OPTIONS'] ?? ''), ...rest];
  const options: string[] = [];
  const preloads: [string, string][] = [];
  let source: string | undefined;
  while (words[0]?.startsWith('-')) {
    const word = words.shift() as string;
    if (word === '--') break;
    const option = Object.hasOwn(WITH_VALUE, word) ? `${WITH_VALUE[word]}=${words.shift() ?? ''}` : word;
    const [, name, value = ''] =
      /^--(require|import|eval|env-file|env-file-if-exists)=(.*)/s.exec(option) ?? [];
    if (name === 'eval') source = value;
    else if (name !== undefined) preloads.push([name, value]);
    else if (PASSED.test(option)) options.push(option);
    else if (!IGNORED.test(option))
      throw new EnvironmentError(`the option ${option} of \`node\` cannot be simulated`, {
        hint: option.startsWith('--inspect')
          ? `Remove it from the recipe, and give it to Labrys: see ${docs('how-to/simulate-a-node-program.md')}.`
          : `Remove it from the recipe if \`runtime\` is 'sim'. Or: ${hint}`,
      });
  }
  const file = source === undefined ? words.shift() : undefined;
  if (file === undefined && source === undefined)
    throw new EnvironmentError('`node` without a program cannot be simulated', { hint });
  return { file, source, args: words, preloads, options };
}
