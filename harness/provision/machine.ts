import type { Readable, Writable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { Agent, type Helper } from '../agent/agent.ts';
import { NodeError } from '../errors.ts';
import type { Blueprint, Node } from '../runtime.ts';
import { settledWithin } from './docker/engine/request-timeout.ts';

const KEEP_ALIVE_MS = 5_000;
/** How long a response may take. The first one includes the start of the agent, on a machine that may be busy. */
const RESPONSE_TIMEOUT_MS = 30_000;
/** How long an agent or a helper may take to undo all faults. */
const FINISH_TIMEOUT_MS = 5_000;

/** A process in a container, or on another machine. */
export interface RemoteProcess {
  readonly stdin: Writable;
  readonly stdout: Readable;
  readonly stderr: Readable;
  /** The exit code; `undefined` if the connection ended first. */
  readonly ended: Promise<number | undefined>;
  /** End the connection, and with it the process's stdin. */
  close(): void;
}

/** Start a program with these arguments. */
export type Start = (command: readonly string[]) => Promise<RemoteProcess>;

/** A machine on which nodes run, and the agent there. */
export interface Machine extends Helper {
  /** Whether the agent was gone before it was disposed, as when its machine has lost its power. */
  readonly wasLost: boolean;
  /** Start a program there, as root. */
  readonly start: Start;
  startHelper(name: string, command: readonly string[]): Promise<Helper>;
  /** The path of one of the agent's programs there: a script such as `disk/disk.pl`, or `shaper`, which is compiled. */
  pathOf(program: string): Promise<string>;
}

export interface MachineRequest {
  /** `the agent on m1`, for messages. */
  readonly name: string;
  readonly agent: RemoteProcess;
  readonly start: Start;
  /** Default: the paths in the agent's image. */
  readonly pathOf?: Machine['pathOf'];
  readonly log: Blueprint['log'];
}

/** The machine on which an agent has been started. The agent exits when it is disposed, and when its stdin ends. */
export function machineOf({
  name,
  agent: process,
  start,
  pathOf = async (program) => `/${program}`,
  log,
}: MachineRequest): Machine {
  const agent = agentOver(process, name, log);
  // An empty line is no request, and gets no response.
  const timer = setInterval(() => process.stdin.write('\n'), KEEP_ALIVE_MS);
  timer.unref();
  let wasLost = false;
  return {
    agent,
    get wasLost() {
      return wasLost;
    },
    start,
    pathOf,
    startHelper: async (helperName, command) => {
      const helper = await start(command);
      return {
        agent: agentOver(helper, `${helperName}, beside ${name}`, log),
        // It unmounts and removes what it has created before it exits.
        [Symbol.asyncDispose]: async () => {
          helper.close();
          await settledWithin(helper.ended, FINISH_TIMEOUT_MS);
        },
      };
    },
    [Symbol.asyncDispose]: async () => {
      clearInterval(timer);
      wasLost = agent.closed;
      // It exits instead of responding.
      agent.request('finish').catch(() => {});
      await settledWithin(process.ended, FINISH_TIMEOUT_MS);
      process.close();
    },
  };
}

/** A client of a program that speaks the agent's protocol. Its stderr is logged. */
function agentOver(
  { stdin, stdout, stderr, ended }: RemoteProcess,
  name: string,
  log: Blueprint['log'],
): Agent {
  const agent = new Agent(stdin, stdout, name, RESPONSE_TIMEOUT_MS);
  let lastError = '';
  stderr.on('data', (chunk: Buffer) => {
    lastError = chunk.toString().trim();
    log({ message: name, line: lastError });
  });
  void ended.then((code) =>
    agent.fail(lastError || (code === undefined ? 'the connection ended' : `exit ${code}`)),
  );
  return agent;
}

/** Wait for the end of a command of a node. Throws a {@link NodeError} if it fails. */
export async function outputOf(
  node: Pick<Node, 'name' | 'lastLines'>,
  start: Start,
  command: readonly string[],
  signal?: AbortSignal,
): Promise<{ stdout: string; stderr: string }> {
  signal?.throwIfAborted();
  const process = await start(command);
  const abort = (): void => process.close();
  signal?.addEventListener('abort', abort, { once: true });
  const [stdout, stderr, exitCode] = await Promise.all([
    text(process.stdout),
    text(process.stderr),
    process.ended,
  ]).finally(() => {
    signal?.removeEventListener('abort', abort);
    process.close();
    signal?.throwIfAborted();
  });
  if (exitCode !== 0)
    throw new NodeError(node.name, `\`${command.join(' ')}\` exited with ${exitCode}: ${stderr.trim()}`, {
      lastLines: node.lastLines(),
    });
  return { stdout, stderr };
}
