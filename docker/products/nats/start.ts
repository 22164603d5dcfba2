import { commandPath, type Settings } from 'labrys';
import { AUTO } from '../../shared/install/installed-versions.ts';

/**
 * A Bash script that runs its arguments as a command, and terminates that process once it has disabled JetStream.
 *
 * When its disk is full, a NATS server deliberately shuts JetStream down and keeps running without it, until an
 * operator restarts the server. Labrys restarts a program that exits because of a disk fault, so the script turns the
 * shutdown into an exit. If a server disables JetStream without such a fault, the exit is reported as a crash.
 */
const EXIT_WITH_JETSTREAM = `exec "$@" 2> >(
  trap '' TERM
  while IFS= read -r line || [[ $line ]]; do
    printf '%s\\n' "$line" >&2
    [[ $line == *'] JetStream Shutdown' ]] && kill $$
  done
)`;

/** Returns the command that starts a server with the given configuration file. */
export function startCommand(config: string, { options, runtime }: Settings): readonly string[] {
  const server = ['nats-server', '--config', config];
  // Labrys looks at the first argument to see whether a program is installed. Omit the script if the server is missing,
  // so that Labrys can use containers instead, or explain how to install the server.
  const usesPath = runtime === 'local' && (options['version'] ?? AUTO) === AUTO;
  if (usesPath && commandPath('nats-server') === undefined) return server;
  return ['bash', '-c', EXIT_WITH_JETSTREAM, 'bash', ...server];
}
