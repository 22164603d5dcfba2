import { spawnSync } from 'node:child_process';
import { EnvironmentError, type Member, type Settings, usesImages } from 'labrys';

/** Maps each system user, such as `postgres`, to the Debian packages that create this user when they are installed. */
const packages = { mysql: 'mariadb-server galera-4 rsync', postgres: 'postgresql' };

/** The users that have been found. Every test builds its recipes several times, and would otherwise start `id` each time. */
const found = new Set<string>();

function exists(user: string): boolean {
  if (!found.has(user) && spawnSync('id', ['-u', user]).status !== 1) found.add(user);
  return found.has(user);
}

/**
 * Returns a command that runs a script as `user`, for servers that refuse to run as root. In a container, the command
 * simply switches users. Elsewhere, it creates a user namespace in which the current user appears as `user`, which does
 * not require root. In that case it also creates an IPC namespace, so that no shared memory is left behind.
 *
 * @param script a Bash script, which receives the data directory as `$1`, followed by `args`
 */
export function runAs(
  user: keyof typeof packages | 'nobody',
  self: Pick<Member, 'data'>,
  { runtime }: Settings,
  script: string,
  ...args: readonly string[]
): readonly string[] {
  if (runtime === 'local' && user !== 'nobody' && !exists(user))
    throw new EnvironmentError(`there is no user ${user}, so its server is not installed`, {
      hint: `Install it (apt-get install ${packages[user]}), or use --runtime docker.`,
    });
  const group = `"$(id -g ${user})"`;
  const as = usesImages(runtime)
    ? `chown -R ${user}: "$2"; exec setpriv --reuid=${user} --regid=${group} --init-groups`
    : `exec unshare --ipc --user --map-user=${user} --map-group=${group}`;
  return ['bash', '-c', `${as} bash -c "$1" "$0" "\${@:2}"`, user, script, self.data, ...args];
}
