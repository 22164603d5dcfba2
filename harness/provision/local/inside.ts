/**
 * Runs a command in the namespaces that the local runtime needs: `node inside.ts -- vitest run`. Used for tests. The
 * `labrys` command enters the namespaces by itself.
 */
import { LabrysError } from '../../errors.ts';
import { commandPath } from '../../support/command-path.ts';
import { enterNamespace, insideNamespace } from './enter-namespace.ts';

const command = process.argv.slice(process.argv.indexOf('--') + 1);
try {
  const [name = 'sh', ...rest] = command;
  const argv = [commandPath(name) ?? name, ...rest];
  // Already inside: only replace this process by the command, as enterNamespace does.
  if (insideNamespace()) process.execve?.(argv[0] as string, argv, process.env);
  else enterNamespace(argv);
} catch (error) {
  if (!(error instanceof LabrysError)) throw error;
  console.error(`${error.message}\n  ${error.hint ?? ''}`);
  process.exitCode = error.exitCode;
}
