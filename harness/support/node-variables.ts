/**
 * The environment variables that a node inherits if it runs directly on a machine. Any other variable must be named by
 * the node's recipe, because a node may write its environment to its log. docs/reference/secrets.md has the same list.
 */
export const INHERITED_VARIABLES: readonly string[] = [
  'PATH',
  'HOME',
  'USER',
  'LOGNAME',
  'TMPDIR',
  'TZ',
  'LANG',
  'LC_ALL',
  'LC_CTYPE',
  'LD_LIBRARY_PATH',
  'JAVA_HOME',
  'NODE_OPTIONS',
  'NODE_COMPILE_CACHE',
];

/** The variables without which programs do not start on Windows. */
const OF_WINDOWS = ['SystemRoot', 'ComSpec', 'PATHEXT', 'TEMP', 'TMP', 'USERPROFILE'];

/** Returns the environment of a node that this process starts, given the variables that its recipe names. */
export function nodeEnvironment(named: Readonly<Record<string, string>> = {}): NodeJS.ProcessEnv {
  const names = [...INHERITED_VARIABLES, ...(process.platform === 'win32' ? OF_WINDOWS : [])];
  return { ...Object.fromEntries(names.map((name) => [name, process.env[name]])), ...named };
}
