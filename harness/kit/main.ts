/**
 * The entry point of a node, whether it runs in a container or as a local process.
 *
 * ```
 * node main.ts <protocol module> '<node config as JSON>'
 * ```
 *
 * The exit code is 78 for invalid arguments, 71 if a port is in use, 74 if the disk fails, and 70 if the protocol
 * throws outside a request.
 */
import { flushCompileCache } from 'node:module';
import { pathToFileURL } from 'node:url';
import { resolveOwnPackages } from '../support/resolve-packages.ts';
import type { Protocol, ProtocolSettings } from './kit.ts';
import { serve, type NodeConfig } from './real/serve.ts';

const [module, json] = process.argv.slice(2);

function stop(code: number, message: string): never {
  process.stderr.write(`${message}\n`);
  process.exit(code);
}

if (module === undefined || json === undefined)
  stop(78, "usage: node main.ts <protocol module> '<node config as JSON>'");

for (const event of ['uncaughtException', 'unhandledRejection'] as const)
  process.on(event, (error: unknown) =>
    stop(70, `the protocol threw: ${error instanceof Error ? error.stack : String(error)}`),
  );

try {
  const config = JSON.parse(json) as NodeConfig & ProtocolSettings;
  resolveOwnPackages();
  const { default: protocol } = (await import(pathToFileURL(module).href)) as { default?: Protocol };
  if (typeof protocol !== 'function')
    stop(78, `${module} has no default export (settings) => (host) => node`);
  // Node saves its compile cache only when it exits, but a node is usually killed.
  flushCompileCache();
  await serve(config, protocol({ options: config.options, bug: config.bug }));
} catch (error) {
  const cannotListen =
    error instanceof Error && 'syscall' in error && ['listen', 'bind'].includes(String(error.syscall));
  if (cannotListen) stop(71, `cannot listen: ${error.message}`);
  stop(78, error instanceof Error ? (error.stack ?? error.message) : String(error));
}
