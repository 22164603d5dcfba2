import { type Agent, AgentRefusal } from '../agent.ts';
import type { Span } from './vdso/vdso.ts';

/** Read and write access to the memory of one process. */
export interface ProcessMemory {
  /** Returns the address range of the process's vDSO, or `undefined` if the process does not have one. */
  vdso(): Promise<Span | undefined>;
  read(at: number, length: number): Promise<Buffer>;
  write(at: number, bytes: Buffer): Promise<void>;
  /**
   * Stops all threads of the process at a moment when none of them is executing code in the address ranges `clear`.
   * Returns a function that resumes the threads. If the harness dies before calling that function, the agent resumes
   * them. A process that was already stopped stays stopped.
   */
  halt(clear: readonly Span[]): Promise<() => Promise<void>>;
  /**
   * Gives the agent the original machine code of the process's patched time functions. If the harness dies before
   * `close` is called, the agent writes this code back into the process. The method is absent if the process exits
   * together with the harness anyway.
   */
  restoreAtExit?(code: readonly { readonly at: number; readonly bytes: Buffer }[]): Promise<void>;
  close(): void;
}

/** Thrown when a process has exited, or has executed another program and therefore has a new address space. */
export class ProcessGone extends Error {
  override readonly name = 'Gone';

  constructor(pid: number) {
    super(`process ${pid} is gone`);
  }
}

/** Thrown when the clocks of a process cannot be skewed. The message gives the reason. */
export class CannotSkew extends Error {
  override readonly name = 'Refused';
}

/** Returns the reason for a refusal without the request that precedes it, which may contain a page of machine code. */
const reasonOf = ({ message }: AgentRefusal): string => message.replace(/^.*?: /, '');

/** Opens the memory of a process on the agent's machine, using the commands in `memory.pl`. */
export async function openMemory(agent: Agent, pid: number, survive = false): Promise<ProcessMemory> {
  const request = async (command: string, ...parameters: readonly (string | number)[]): Promise<string[]> => {
    try {
      return await agent.request(command, ...parameters);
    } catch (cause) {
      if (!(cause instanceof AgentRefusal)) throw cause;
      throw cause.isProcessGone ? new ProcessGone(pid) : new CannotSkew(reasonOf(cause));
    }
  };
  const [handle = ''] = await request('open-memory', pid);
  return {
    async vdso() {
      const [at, length] = await request('find-vdso', handle);
      return at === undefined ? undefined : { at: Number(at), length: Number(length) };
    },
    read: async (at, length) =>
      Buffer.from((await request('read-memory', handle, at, length))[0] ?? '', 'hex'),
    write: async (at, bytes) => void (await request('write-memory', handle, at, bytes.toString('hex'))),
    async halt(clear) {
      await request('halt', handle, ...clear.flatMap(({ at, length }) => [at, length]));
      return async () => void (await request('resume', handle));
    },
    ...(survive && {
      restoreAtExit: async (code) => {
        const words = code.flatMap(({ at, bytes }) => [at, bytes.toString('hex')]);
        await request('restore-at-exit', handle, ...words);
      },
    }),
    close: () => void request('close-memory', handle).catch(() => {}),
  };
}
