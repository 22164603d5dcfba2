import { setTimeout as sleep } from 'node:timers/promises';
import type { NodeState } from '../runtime.ts';
import type { Agent } from '../agent/agent.ts';

/** How long a signal may take to have an effect. */
const SIGNAL_TIMEOUT_MS = 10_000;
const POLL_MS = 2;

/** A running container, as the agent on its machine knows it. */
export interface RunningContainer {
  /** The container runtime's id. */
  readonly id: string;
  /** Its first process. */
  readonly pid: number;
  /** When that was started, in a unit of its machine. Process ids are reused. */
  readonly started: number;
}

/** The processes of a node, controlled by the agent on its machine. */
export class ContainerProcesses {
  readonly #agent: Agent;
  readonly #find: () => Promise<RunningContainer | undefined>;

  /** @param find the current container; `undefined` while there is none. */
  constructor(agent: Agent, find: () => Promise<RunningContainer | undefined>) {
    this.#agent = agent;
    this.#find = find;
  }

  async list(): Promise<readonly number[]> {
    return [...(await processesOf(this.#agent, await this.#find())).keys()];
  }

  async state(): Promise<NodeState> {
    const states = [...(await processesOf(this.#agent, await this.#find())).values()];
    if (states.length === 0) return 'dead';
    return states.every((state) => state === 'T') ? 'paused' : 'running';
  }

  /** Resolves when all its processes have ended. Those of a container that has been started meanwhile are not killed. */
  async kill(): Promise<void> {
    await this.#signalUntilNone('KILL', 'a process still runs after kill -9', () => true);
  }

  async pause(): Promise<void> {
    await this.#signalUntilNone('STOP', 'a process does not stop', (state) => state !== 'T');
  }

  async resume(): Promise<void> {
    await this.signal('CONT', await this.list());
  }

  async signal(name: 'KILL' | 'STOP' | 'CONT' | 'USR1' | 'USR2', pids: readonly number[]): Promise<void> {
    if (pids.length > 0) await this.#agent.request('signal', name, ...pids);
  }

  /** Repeated, because a process may fork in the meantime. */
  async #signalUntilNone(
    name: 'KILL' | 'STOP',
    problem: string,
    isLeft: (state: string) => boolean,
  ): Promise<void> {
    const container = await this.#find();
    await until(problem, async () => {
      const all = [...(await processesOf(this.#agent, container))];
      const left = all.filter(([, state]) => isLeft(state)).map(([pid]) => pid);
      await this.signal(name, left);
      return left.length === 0 ? true : undefined;
    });
  }
}

/** Find a running container. Rejects if it has ended. */
export async function findContainer(agent: Agent, id: string): Promise<RunningContainer> {
  const [pid, started] = await agent.request('container', id);
  return { id, pid: Number(pid), started: Number(started) };
}

/** Find a container that was created for the run, and make it end with the agent. */
export async function adoptContainer(agent: Agent, id: string): Promise<RunningContainer> {
  const container = await findContainer(agent, id);
  await agent.request('adopt', container.pid);
  return container;
}

/** The content of a small file, at a path in the root folder of a process. Empty if there is none. */
export async function readFileOf(agent: Agent, pid: number, path: string): Promise<string> {
  const [hex = ''] = await agent.request('read-file', pid, encode(path));
  return Buffer.from(hex.slice(1), 'hex').toString();
}

/** An argument of the agent's commands for files. */
export const encode = (value: string): string => `x${Buffer.from(value).toString('hex')}`;

/** The processes of a container, except for hold, and the kernel's letter for the state of each. None if it has ended. */
export async function processesOf(
  agent: Agent,
  container: RunningContainer | undefined,
): Promise<ReadonlyMap<number, string>> {
  if (container === undefined) return new Map();
  const { id, pid, started } = container;
  const found = await agent.request('container-processes', id, pid, started);
  return new Map(found.map((one) => [Number.parseInt(one), one.at(-1) ?? '']));
}

/** Repeat `check` until it returns a value. */
export async function until<T>(problem: string, check: () => Promise<T | undefined>): Promise<T> {
  const end = performance.now() + SIGNAL_TIMEOUT_MS;
  for (;;) {
    const value = await check();
    if (value !== undefined) return value;
    if (performance.now() > end) throw new Error(problem);
    await sleep(POLL_MS);
  }
}
