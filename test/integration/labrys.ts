import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { globSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { run } from '../../harness/cli/program.ts';

const root = join(import.meta.dirname, '../..');
export const bin = join(root, 'harness/cli/bin.js');

export interface Finished {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** A `labrys` command that is running in a child process. */
export interface Running {
  readonly process: ChildProcess;
  /** Resolves once the command's stderr matches the pattern. Rejects if the command exits without a match. */
  printed(pattern: RegExp): Promise<void>;
  readonly finished: Promise<Finished>;
}

/** Removes the lines that say what Labrys is waiting for, because they depend on the speed of the machine. */
const withoutWaits = (stderr: string): string => stderr.replaceAll(/^waiting for .* s so far\)\n/gm, '');

export function start(argv: readonly string[], env: Readonly<Record<string, string>> = {}): Running {
  const child = spawn(process.execPath, [bin, ...argv], {
    cwd: root,
    env: { ...process.env, ...env },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  let [stdout, stderr] = ['', ''];
  const waiting = new Set<() => void>();
  child.stdout.on('data', (data: Buffer) => (stdout += String(data)));
  child.stderr.on('data', (data: Buffer) => {
    stderr += String(data);
    for (const test of waiting) test();
  });
  const finished = new Promise<Finished>((resolve) =>
    child.on('close', (code) => resolve({ code, stdout, stderr: withoutWaits(stderr) })),
  );
  return {
    process: child,
    finished,
    printed: (pattern) =>
      new Promise((resolve, reject) => {
        const test = (): void => {
          if (!pattern.test(stderr)) return;
          waiting.delete(test);
          resolve();
        };
        waiting.add(test);
        void finished.then(() => reject(new Error(`it ended without printing ${pattern}:\n${stderr}`)));
        test();
      }),
  };
}

export const labrys = (...argv: readonly string[]): Promise<Finished> => start(argv).finished;

/**
 * Runs a command in this process, which avoids the cost of starting another. It is meant for tests of messages and exit
 * codes. Run only one command at a time, because this function captures all of the process's output.
 */
export async function labrysInProcess(...argv: readonly string[]): Promise<Finished> {
  const output = { stdout: '', stderr: '' };
  const restore = (['stdout', 'stderr'] as const).map((name) => {
    const { write } = process[name];
    process[name].write = (chunk: string | Uint8Array) => {
      output[name] += typeof chunk === 'string' ? chunk : Buffer.from(chunk).toString();
      return true;
    };
    return () => void (process[name].write = write);
  });
  try {
    const code = await run([...argv]);
    return { code, stdout: output.stdout, stderr: withoutWaits(output.stderr) };
  } finally {
    for (const undo of restore) undo();
  }
}

/** Creates a temporary directory for results, which is removed when it is disposed. */
export function scratch(): Disposable & { readonly path: string } {
  const path = mkdtempSync(join(tmpdir(), 'labrys-e2e-'));
  return { path, [Symbol.dispose]: () => rmSync(path, { recursive: true, force: true }) };
}

/**
 * Lists everything that a run could have left behind on this machine: processes whose command line contains `folder`,
 * network interfaces and mounts.
 */
export function footprint(folder: string): readonly string[] {
  const processes = globSync('/proc/[0-9]*/cmdline').flatMap((file) => {
    try {
      const words = readFileSync(file, 'utf8').replaceAll('\0', ' ');
      return words.includes(folder) ? [`process ${words.slice(0, 200)}`] : [];
    } catch {
      return [];
    }
  });
  const interfaces = readdirSync('/sys/class/net')
    .filter((name) => !DOCKER_INTERFACE.test(name))
    .map((name) => `interface ${name}`);
  const mounts = readFileSync('/proc/self/mounts', 'utf8')
    .split('\n')
    .filter((line) => line.includes('labrys'));
  return [...processes, ...interfaces, ...mounts];
}

/** Matches the network interfaces that Docker creates, which may belong to other runs on this machine. */
const DOCKER_INTERFACE = /^(br-[0-9a-f]{12}|veth[0-9a-f]{7}|docker\d)$/;

/** The reason why local nodes cannot run on this machine, or undefined if they can. */
export const noNamespaces: string | undefined = (() => {
  const inside = join(root, 'harness/provision/local/inside.ts');
  const { status, stderr } = spawnSync(process.execPath, [inside, '--', 'true'], { encoding: 'utf8' });
  return status === 0 ? undefined : (stderr.split('\n')[0] ?? 'namespaces cannot be made');
})();

/** Returns the name of a test suite, with the reason appended if the suite is skipped. */
export const unless = (reason: string | undefined, name: string): string =>
  reason === undefined ? name : `${name} (skipped: ${reason})`;
