import { setTimeout as sleep } from 'node:timers/promises';
import type { Agent } from '../agent/agent.ts';

/** A running container, as the agent on its machine knows it. */
export interface RunningContainer {
  /** The container runtime's id. */
  readonly id: string;
  /** Its first process. */
  readonly pid: number;
  /** When that was started, in a unit of its machine. Process ids are reused. */
  readonly started: number;
}

/** Find a running container. Rejects if it has ended. */
export async function findContainer(agent: Agent, id: string): Promise<RunningContainer> {
  const [pid, started] = await agent.request('container', id);
  return { id, pid: Number(pid), started: Number(started) };
}

/** Find a container that was created for the run, and let it end with the agent. */
export async function adoptContainer(agent: Agent, id: string): Promise<RunningContainer> {
  const container = await findContainer(agent, id);
  await agent.request('adopt', container.pid);
  return container;
}

/**
 * Find a container, and let the agent enter its network namespace under this name. If it was created for the run (`isOwn`), it ends
 * with the agent.
 */
export async function enterContainer(
  agent: Agent,
  name: string,
  id: string,
  isOwn = true,
): Promise<RunningContainer> {
  const container = await (isOwn ? adoptContainer : findContainer)(agent, id);
  await agent.request('enter', name, `/proc/${container.pid}/ns/net`);
  return container;
}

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

/** An argument of the agent's commands that may contain any character. */
export const encode = (value: string): string => `x${Buffer.from(value).toString('hex')}`;

/** The opposite of {@link encode}, for the responses of the agent. */
export const decode = (word: string): Buffer => Buffer.from(word.slice(1), 'hex');

/** Reads a text file in the root folder of a process. `self` is the agent. */
export async function readFileOf(agent: Agent, pid: number | 'self', path: string): Promise<string> {
  const [content = ''] = await agent.request('read-file', pid, encode(path));
  return decode(content).toString();
}

/** Repeat `check` until its result is truthy, for at most `ms`. Returns its last result. */
export async function poll<T>(check: () => Promise<T>, ms = 10_000, intervalMs = 2): Promise<T> {
  const end = performance.now() + ms;
  for (;;) {
    const result = await check();
    if (result || performance.now() > end) return result;
    await sleep(intervalMs);
  }
}
