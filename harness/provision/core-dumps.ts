/** Reads the stacks from the core dumps of a node's processes. */
import { text } from 'node:stream/consumers';
import { signalName } from '../support/signal-name.ts';
import type { CoreDump, CoreDumps } from '../runtime.ts';
import { settledWithin } from './docker/engine/request-timeout.ts';
import { decode, encode } from './processes.ts';
import type { Sandbox } from './sandbox.ts';

const DEBUGGER_MS = 20_000;
const FRAMES = 16;
/** gdb must not run scripts that come with the node's files, or download anything. */
const GDB = ['gdb', '-batch', '-nx', '-iex', 'set auto-load off', '-iex', 'set debuginfod enabled off'];
const BACKTRACE = [
  '-ex',
  'set print frame-arguments none',
  '-ex',
  'set width 0',
  '-ex',
  `backtrace ${FRAMES}`,
];

/**
 * Lets the processes that a sandbox starts from now on write core dumps, if the machine puts these into a process's
 * working directory. Returns the means of reading them from the directory `data`. Never rejects.
 */
export async function allowCoreDumps(
  { machine: { agent }, container: { pid }, start }: Sandbox,
  data: string,
): Promise<CoreDumps> {
  const whyMissing = await agent.request('allow-cores', pid).then(
    ([pattern = '']) => whyNotCollected(decode(pattern).toString()),
    (error: Error) => `core dumps could not be enabled (${error.message})`,
  );
  const stackOf = async (program: string, path: string): Promise<readonly string[] | undefined> => {
    const gdb = await start([...GDB, ...BACKTRACE, `--se=${program}`, `--core=${path}`]);
    const results = Promise.all([text(gdb.stdout), text(gdb.stderr), gdb.ended]);
    await settledWithin(results, DEBUGGER_MS);
    gdb.close();
    const [output] = await results;
    if (output === '') return undefined;
    // gdb prints the innermost frame once when it has loaded the dump, and again in the stack trace.
    const frames = output.split('\n').filter((line) => /^#\d+ /.test(line));
    return frames.slice(frames.findLastIndex((line) => line.startsWith('#0 ')));
  };
  const take = async (): Promise<readonly CoreDump[]> => {
    const words = await agent.request('cores', pid, encode(data));
    const dumps = [];
    for (let i = 0; i + 2 < words.length; i += 3) {
      const [path = '', number, program = ''] = words.slice(i);
      const stack = await stackOf(decode(program).toString(), decode(path).toString()).catch(() => undefined);
      // A dump is large, and contains every secret that the process knew.
      await agent.request('remove-core', pid, path);
      dumps.push({ signal: signalName(Number(number)), stack });
    }
    return dumps;
  };
  return { whyMissing, take: whyMissing === undefined ? take : async () => [] };
}

const whyNotCollected = (pattern: string): string | undefined =>
  /^[|@]|\//.test(pattern)
    ? `this machine sends core dumps to ${pattern.replace(/^[|@]+/, '').split(' ')[0]}, where you may find one. Labrys reads them only if kernel.core_pattern is a plain file name, such as “core”`
    : undefined;
