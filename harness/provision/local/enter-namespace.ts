import { readFileSync, readlinkSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { EnvironmentError } from '../../errors.ts';
import { commandPath } from '../../support/command-path.ts';

/**
 * The script that starts a command in new namespaces. On the local runtime, the harness itself runs inside such
 * namespaces. This lets it create networks without being root and reach every node directly, and the kernel cleans up
 * everything when the harness exits for any reason.
 */
export const namespaceScript = fileURLToPath(new URL('namespace.pl', import.meta.url));

/**
 * The options of Node for a process that will run tests. The heap for new objects would grow to this size anyway, but only
 * after many collections while the modules load. V8 would also compact and shrink the heap whenever the process waits,
 * although the next test needs the memory again. Unlike most options of V8, these do not invalidate the compile cache.
 */
export const HEAP_OPTIONS = ['--min-semi-space-size=16', '--no-memory-reducer'] as const;

/**
 * Returns true if this process is in the namespaces that {@link enterNamespace} created. The presence of the
 * environment variable is not enough, because a process that has left the namespaces still inherits it.
 */
export function insideNamespace(): boolean {
  return process.platform === 'linux' && process.env['LABRYS_NAMESPACE'] === currentNamespace();
}

/**
 * Restarts this program inside new namespaces, or returns immediately if it is already inside them. Call it before
 * doing anything else, because the current process is replaced by namespace.pl. That script keeps the process ID and
 * the terminal, waits for the restarted program, and exits with the same exit code.
 *
 * If this machine does not allow namespaces to be created, the program is still restarted, and this function then
 * throws an {@link EnvironmentError}.
 *
 * @param argv A command to run in the namespaces instead of this program.
 */
export function enterNamespace(argv?: readonly string[]): void {
  if (insideNamespace()) return;
  const reason = process.env['LABRYS_NAMESPACE_ERROR'];
  if (reason !== undefined) throw namespacesForbidden(reason);
  const perl = requirePerl();
  const own = [process.execPath, ...HEAP_OPTIONS, ...process.execArgv, ...process.argv.slice(1)];
  process.execve?.(perl, ['perl', ...scriptWords(own, argv ?? own)], process.env);
}

/**
 * Wraps a command so that it starts inside new namespaces. If this machine does not allow namespaces to be created, the
 * command starts anyway. When it then calls {@link enterNamespace}, that call throws an error with the reason.
 */
export function inNamespaces(argv: readonly string[]): readonly string[] {
  const perl = process.platform === 'linux' && !insideNamespace() ? commandPath('perl') : undefined;
  return perl === undefined ? argv : [perl, ...scriptWords(argv, argv)];
}

/**
 * Returns the arguments that make Perl run the command `inside` in new namespaces, or the command `outside` if they
 * cannot be created.
 */
const scriptWords = (outside: readonly string[], inside: readonly string[]): readonly string[] => [
  namespaceScript,
  'any',
  String(outside.length),
  ...outside,
  ...inside,
];

/**
 * Returns the path of perl. Throws an {@link EnvironmentError} if it is already clear that namespaces cannot be
 * created, because this is not Linux or Perl is missing.
 */
export function requirePerl(): string {
  if (process.platform !== 'linux') {
    throw new EnvironmentError(`network namespaces exist only on Linux, but this is ${process.platform}`, {
      hint: 'Omit --runtime, or run Labrys in a Linux virtual machine, such as WSL 2.',
    });
  }
  const perl = commandPath('perl');
  if (perl !== undefined) return perl;
  throw new EnvironmentError('perl: not on PATH', { hint: 'Install it: apt-get install perl-base' });
}

/** The kernel settings that forbid namespaces, each with the value that forbids them and a value that allows them. */
const RESTRICTIONS = [
  ...['user', 'net', 'mnt', 'pid'].map((kind) => [`user.max_${kind}_namespaces`, '0', '10000'] as const),
  ['kernel.unprivileged_userns_clone', '0', '1'],
  ['kernel.apparmor_restrict_unprivileged_userns', '1', '0'],
] as const;

/**
 * Returns the error for a machine on which namespaces cannot be created. It names the setting that is responsible, and
 * the alternatives.
 *
 * @param reason The error line of namespace.pl.
 */
export function namespacesForbidden(reason: string): EnvironmentError {
  const [name, value, allowing] = RESTRICTIONS.find(([one, forbidding]) => setting(one) === forbidding) ?? [];
  const options = ['seccomp', 'apparmor', 'systempaths'].map((one) => `--security-opt ${one}=unconfined`);
  const cause = name === undefined ? reason.replaceAll('namespace: ', '') : `${name} is ${value}`;
  const fix =
    name === undefined
      ? `If this is a container, its security profile forbids namespaces unless it is started with ${options.join(' ')}`
      : `An administrator can allow namespaces with: sysctl -w ${name}=${allowing}`;
  return new EnvironmentError(`this machine does not allow creating namespaces (${cause})`, {
    hint: `Use --runtime docker, or --runtime sim if the system can be simulated. Neither needs namespaces. ${fix}`,
  });
}

function setting(name: string): string | undefined {
  try {
    return readFileSync(`/proc/sys/${name.replaceAll('.', '/')}`, 'utf8').trim();
  } catch {
    return undefined;
  }
}

function currentNamespace(): string | undefined {
  try {
    return readlinkSync('/proc/self/ns/net');
  } catch {
    return undefined;
  }
}
