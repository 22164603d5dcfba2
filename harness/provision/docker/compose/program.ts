import { EnvironmentError } from '../../../errors.ts';
import { startProgram } from '../../../support/start-program.ts';

/** Compose as a plug-in of the docker command, and as a program of its own. */
const PROGRAMS = [['docker', 'compose'], ['docker-compose']] as const;
/** How many of its last lines an error shows. */
const LAST_LINES = 15;

export interface ComposeCall {
  /** Its standard input, for `-f -`. */
  readonly input?: string;
  /** The engine's URL. */
  readonly engine?: string;
  /** They replace those of this process and of `.env`. */
  readonly variables?: Readonly<Record<string, string>>;
  readonly signal?: AbortSignal;
}

/** Compose has failed. The message is the end of its output. */
export class ComposeFailure extends Error {}

let found: Promise<readonly string[]> | undefined;

/** The command that starts Compose. Throws an {@link EnvironmentError} if version 2 or a later one is not installed. */
export const findCompose = (): Promise<readonly string[]> => (found ??= search());

async function search(): Promise<readonly string[]> {
  for (const program of PROGRAMS) {
    const { failed, stdout } = await outputOf([...program, 'version', '--short']);
    if (!failed && !stdout.startsWith('1.')) return program;
  }
  throw new EnvironmentError(
    'Docker Compose is not installed: neither `docker compose` nor `docker-compose` runs',
    {
      hint: 'Install version 2 or newer: https://docs.docker.com/compose/install/',
    },
  );
}

/** Run Compose, and return its standard output. Throws a {@link ComposeFailure} if it fails. */
export async function compose(words: readonly string[], call: ComposeCall = {}): Promise<string> {
  const { failed, stdout, stderr } = await outputOf(
    [...(await findCompose()), '--ansi', 'never', ...words],
    call,
  );
  if (failed) throw new ComposeFailure(reasonIn(`${stdout}\n${stderr}`));
  return stdout;
}

/** The program ends with this process. Otherwise it would go on creating containers after `labrys clean`. */
async function outputOf(
  command: readonly string[],
  { input = '', engine, variables, signal }: ComposeCall = {},
) {
  signal?.throwIfAborted();
  // Compose does not look for the sockets of rootless Docker and Podman. A context has its own certificates.
  const env = { ...process.env, ...variables, ...(engine?.startsWith('unix:') && { DOCKER_HOST: engine }) };
  const program = startProgram(command, { env });
  const kill = (): void => program.signal('SIGKILL');
  signal?.addEventListener('abort', kill);
  const output = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr'] as const)
    program[name].setEncoding('utf8').on('data', (text: string) => (output[name] += text));
  program.stdin.end(input);
  const { code } = await program.ended;
  signal?.removeEventListener('abort', kill);
  signal?.throwIfAborted();
  return { failed: code !== 0, ...output };
}

/** Without warnings and the lines of progress. */
function reasonIn(output: string): string {
  const isProgress = /^ *(Container|Network|Volume|Image|Service) \S+ +\w+ *$|^time=.* level=warning/;
  const lines = output.split(/\r?\n/).filter((line) => line.trim() !== '' && !isProgress.test(line));
  return [...new Set(lines.map((line) => line.trim()))].slice(-LAST_LINES).join('\n  ');
}
