import { type Agent, AgentRefusal } from '../agent.ts';
import type { Span } from './vdso/vdso.ts';

/** The memory of one process. */
export interface ProcessMemory {
  /** The location of its vDSO, or `undefined` if it has none. */
  vdso(): Promise<Span | undefined>;
  read(at: number, length: number): Promise<Buffer>;
  write(at: number, bytes: Buffer): Promise<void>;
  /**
   * Stop all its threads, none of them inside the given ranges. Returns a function that resumes them. The agent also
   * resumes them when the harness has died. A process that was stopped before stays stopped.
   */
  halt(clear: readonly Span[]): Promise<() => Promise<void>>;
  /** Write this code if the harness dies before the memory is closed. Absent if the process ends with the harness. */
  restoreAtExit?(code: readonly { readonly at: number; readonly bytes: Buffer }[]): Promise<void>;
  close(): void;
}

/** The process has ended, or has executed another program, which has new memory. */
export class ProcessGone extends Error {
  override readonly name = 'Gone';

  constructor(pid: number) {
    super(`process ${pid} is gone`);
  }
}

/** The clocks of a process cannot be skewed. The message gives the reason. */
export class CannotSkew extends Error {
  override readonly name = 'Refused';
}

/** The memory of a process on the agent's machine. See `memory.pl`. */
export async function openMemory(agent: Agent, pid: number, survive = false): Promise<ProcessMemory> {
  const request = async (command: string, ...parameters: readonly (string | number)[]): Promise<string[]> => {
    try {
      return await agent.request(command, ...parameters);
    } catch (cause) {
      if (!(cause instanceof AgentRefusal)) throw cause;
      throw cause.isProcessGone ? new ProcessGone(pid) : new CannotSkew(cause.message);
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
