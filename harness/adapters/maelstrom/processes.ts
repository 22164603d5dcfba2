/**
 * Runs nodes as ordinary child processes. They need neither namespaces nor Linux, because the router acts as their
 * network.
 */
import { execFile } from 'node:child_process';
import { cp, lstat, mkdir, readFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { Readable } from 'node:stream';
import { promisify } from 'node:util';
import { escapeControls } from 'knossos-js/results';
import { EnvironmentError } from '../../errors.ts';
import { lastLinesIn, nodeFolder, outputReader, recordOutput } from '../../provision/output.ts';
import { registerRun } from '../../provision/run-registry.ts';
import { ChildWatcher, type WatchedProcesses } from '../../provision/signaled-processes.ts';
import type { ClusterSpec, Cluster, ExitStatus, Member, Node, NodeState } from '../../runtime.ts';
import { onLines } from '../../support/sockets.ts';
import { startProgram, type SpawnedProgram } from '../../support/start-program.ts';
import type { Router } from './router.ts';
import { nodeEnvironment } from '../../support/node-variables.ts';

/** Starts the nodes as child processes, each in its own data directory. */
export async function startProcesses(
  spec: ClusterSpec,
  router: Router,
  printsStderr: boolean,
): Promise<Omit<Cluster, 'network'>> {
  const { run, folder, log } = spec;
  const members = spec.nodes.map((name, i): Member => ({
    name,
    number: i + 1,
    host: name,
    data: resolve(nodeFolder(folder, name), 'place'),
    address: noAddress,
  }));
  await using resources = new AsyncDisposableStack();
  resources.use(await registerRun({ run, folders: members.map(({ data }) => data) }));
  const nodes = members.map((self) => {
    const { command, env } = spec.recipe(self, members);
    return new ProcessNode(
      self.name,
      nodeFolder(folder, self.name),
      () => {
        const program = startProgram(command, {
          cwd: self.data,
          env: nodeEnvironment({ RUST_BACKTRACE: '1', ...env }),
        });
        log({ node: self.name, message: 'started', command, pid: program.pid });
        router.attach(self.name, program);
        return program;
      },
      printsStderr ? (line) => log({ progress: `${self.name} ${escapeControls(line)}` }) : undefined,
    );
  });
  resources.defer(async () => void (await Promise.all(nodes.map((node) => node.kill()))));
  for (const { data } of members) await mkdir(data, { recursive: true });
  const watcher = process.platform === 'linux' ? resources.use(new ChildWatcher()) : undefined;
  for (const [i, node] of nodes.entries())
    node.signaled = await watcher?.watch(members[i] as Member, () => node.pid);
  for (const node of nodes) await node.start();
  const owned = resources.move();
  return {
    nodes,
    async keepData() {
      for (const { name, data } of members)
        await cp(data, join(nodeFolder(folder, name), 'data'), { recursive: true, filter: isFileOrFolder });
      return [];
    },
    [Symbol.asyncDispose]: () => owned.disposeAsync(),
  };
}

const isFileOrFolder = (path: string): Promise<boolean> =>
  lstat(path).then((about) => about.isFile() || about.isDirectory());

function noAddress(): never {
  throw new EnvironmentError('a program that speaks Maelstrom’s protocol has no ports');
}

class ProcessNode implements Node {
  readonly name: string;
  readonly address = noAddress;
  readonly readOutput: NonNullable<Node['readOutput']>;
  signaled: WatchedProcesses | undefined;
  readonly #folder: string;
  readonly #launch: () => SpawnedProgram;
  readonly #onStderr: ((line: string) => void) | undefined;
  /**
   * The node's current process. It becomes undefined once the process has exited and its output has been written to the
   * log.
   */
  #program: SpawnedProgram | undefined;
  #ended = Promise.resolve();
  #status: ExitStatus | undefined;
  #wasPaused = false;

  constructor(name: string, folder: string, launch: () => SpawnedProgram, onStderr?: (line: string) => void) {
    this.name = name;
    this.#folder = folder;
    this.readOutput = outputReader(folder);
    this.#launch = launch;
    this.#onStderr = onStderr;
  }

  get pid(): number | undefined {
    return this.#program?.pid;
  }

  async start(): Promise<void> {
    if (this.#program) return;
    const program = (this.#program = this.#launch());
    const { stderr } = program;
    this.#status = undefined;
    this.#wasPaused = false;
    // Only stderr is logged, because the program's stdout carries its messages.
    const recorded = recordOutput(this.#folder, { stdout: Readable.from([]), stderr });
    if (this.#onStderr) onLines(stderr, this.#onStderr, () => {});
    this.#ended = Promise.all([program.ended, recorded.catch(() => stderr.resume())]).then(([status]) => {
      this.#status = status;
      this.#program = undefined;
    });
    await this.signaled?.watch().catch(() => {});
  }

  async kill(): Promise<void> {
    this.#program?.signal('SIGKILL');
    await this.#ended;
  }

  async stop(timeoutMs: number): Promise<'ended' | 'killed'> {
    let outcome: 'ended' | 'killed' = 'ended';
    this.#program?.signal('SIGTERM');
    await this.resume();
    const timer = setTimeout(() => {
      outcome = 'killed';
      this.#program?.signal('SIGKILL');
    }, timeoutMs);
    await this.#ended;
    clearTimeout(timer);
    return outcome;
  }

  async pause(): Promise<void> {
    this.#wasPaused = true;
    this.#program?.signal('SIGSTOP');
  }

  async resume(): Promise<void> {
    if (this.#wasPaused) this.#program?.signal('SIGCONT');
  }

  async state(): Promise<NodeState> {
    const pid = this.#wasPaused ? this.#program?.pid : undefined;
    if (pid !== undefined && (await isStopped(pid))) return 'paused';
    return this.#program ? 'running' : 'dead';
  }

  async exitStatus(): Promise<ExitStatus | undefined> {
    return this.#status;
  }

  lastLines(count?: number): readonly string[] {
    return lastLinesIn(this.#folder, count);
  }
}

/** Returns whether the operating system reports the process as stopped. */
async function isStopped(pid: number): Promise<boolean> {
  const state =
    process.platform === 'linux'
      ? readFile(`/proc/${pid}/stat`, 'utf8').then((line) => line.slice(line.lastIndexOf(') ') + 2))
      : promisify(execFile)('/bin/ps', ['-o', 'state=', '-p', `${pid}`]).then(({ stdout }) => stdout.trim());
  return (await state.catch(() => '')).startsWith('T');
}
