import { posix } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { signalName } from '../support/signal-name.ts';
import { AgentRefusal, type Agent } from '../agent/agent.ts';
import { ProcessClocks } from '../agent/clocks/process-clocks.ts';
import { NODE_FOLDER } from '../agent/disk/node-disk.ts';
import { groupName } from '../agent/limits/local-groups.ts';
import { managedGroup } from '../agent/limits/node-group.ts';
import { agentLimits } from '../agent/limits/node-limits.ts';
import { EnvironmentError, NodeError } from '../errors.ts';
import type { ExitStatus, Member, Node, NodeDisk, NodeSize, NodeState, Recipe, Release } from '../runtime.ts';
import { excerptOf, SEARCHED_LINES } from '../support/last-output.ts';
import { collectData, collectLogs, type FetchArchive } from './archive/collect.ts';
import { assertionVariables } from '../support/assertion-variables.ts';
import type { AssertionFiles } from './assertion-files.ts';
import type { ProgressLog } from './docker/engine/progress.ts';
import { outputOf } from './machine.ts';
import { lastLinesIn, outputReader } from './output.ts';
import { inContainer, type Sandbox } from './sandbox.ts';
import { allowCoreDumps, WatchedProcesses } from './signaled-processes.ts';
import { encode, poll, processesOf, readFileOf, type RunningContainer } from './processes.ts';

/** How long to wait for a node's last output after it has exited. */
const OUTPUT_TIMEOUT_MS = 200;

/** Everything that is needed to create a node object. */
export interface NodeRequest {
  readonly sandbox: Sandbox;
  /** The node's subdirectory of the run's directory, where all of its output is stored. */
  readonly folder: string;
  /** The node's port numbers, keyed by port name. */
  readonly ports: Readonly<Record<string, number>>;
  /** The address at which clients in this process reach each of the node's ports, keyed by port name. */
  readonly addresses: Readonly<Record<string, string>>;
  readonly log: ProgressLog;
  readonly assertions: AssertionFiles;
}

/** Looks up the value for one of a system's named ports. Throws a `RangeError` if there is no port with that name. */
export function byPort<T>(all: Readonly<Record<string, T>>, port: string): T {
  const found = all[port];
  if (found === undefined)
    throw new RangeError(`there is no port ${port}, only ${Object.keys(all).join(', ')}`);
  return found;
}

/** The behavior that all real nodes share, regardless of what starts them. */
abstract class AnyNode<Request extends NodeRequest = NodeRequest> {
  readonly name: string;
  readonly clock: ProcessClocks;
  readonly readOutput: NonNullable<Node['readOutput']>;
  readonly signaled: WatchedProcesses;
  protected readonly request: Request;
  protected sandbox: Sandbox;
  protected readonly agent: Agent;

  constructor(request: Request) {
    const { name, machine, restarter } = request.sandbox;
    this.name = name;
    this.request = request;
    this.sandbox = request.sandbox;
    this.agent = machine.agent;
    this.readOutput = outputReader(request.folder);
    this.signaled = new WatchedProcesses(machine.agent, name, this.pids);
    const log: ProgressLog = (line) => request.log({ node: name, ...line });
    this.clock = new ProcessClocks(machine.agent, this.pids, log, restarter !== undefined);
  }

  address(port: string): string {
    return byPort(this.request.addresses, port);
  }

  async kill(): Promise<void> {
    const { relay, addresses, restarter } = this.sandbox;
    const kill = async (): Promise<void> => {
      await restarter?.kill?.();
      await this.#signalAll('KILL');
    };
    await this.logged('kill', () => relay?.refusing(addresses[0] ?? '', kill) ?? kill());
  }

  async pause(): Promise<void> {
    await this.logged('pause', () => this.clock.exclusively(() => this.#signalAll('STOP', 'T')));
  }

  async resume(): Promise<void> {
    const resume = async (): Promise<unknown> => this.agent.request('signal', 'CONT', ...(await this.pids()));
    await this.logged('resume', () => this.clock.exclusively(resume));
  }

  async state(): Promise<NodeState> {
    const container = await this.#container();
    if (container === undefined) return 'dead';
    const [state] = await this.agent.request(
      'container-state',
      container.id,
      container.pid,
      container.started,
    );
    return state as NodeState;
  }

  lastLines(count?: number): readonly string[] {
    return lastLinesIn(this.request.folder, count);
  }

  exec(command: readonly string[], signal?: AbortSignal): Promise<{ stdout: string; stderr: string }> {
    return this.logged('exec', () => outputOf(this, this.sandbox.start, command, signal), command);
  }

  /** Returns the node's TCP socket tables. The agent reads them, because the node's image may not have `cat`. */
  async sockets(): ReturnType<NonNullable<Node['sockets']>> {
    const [pid] = await this.pids();
    if (pid === undefined) return undefined;
    const read = (name: string) => readFileOf(this.agent, 'self', `/proc/${pid}/net/${name}`);
    const table = (await read('tcp')) + (await read('tcp6'));
    const forwarded = this.sandbox.relay && Object.values(this.request.addresses);
    return { table, ports: Object.values(this.request.ports), forwarded };
  }

  protected readonly pids = async (): Promise<readonly number[]> => [
    ...(await processesOf(this.agent, await this.#container())).keys(),
  ];

  /** Runs an action and, if it succeeds, logs its name and duration. */
  protected async logged<T>(action: string, act: () => Promise<T>, argv?: readonly string[]): Promise<T> {
    const began = performance.now();
    const result = await act();
    const ms = Math.round((performance.now() - began) * 10) / 10;
    this.request.log({ node: this.name, message: action, ms, argv });
    return result;
  }

  async #container(): Promise<RunningContainer | undefined> {
    return this.sandbox.restarter ? await this.sandbox.restarter.find() : this.sandbox.container;
  }

  /**
   * Sends a signal repeatedly until all of the node's processes have exited or reached the state `goal`. Sending it
   * once is not enough, because a process may fork in the meantime. A new container that starts during this time is not
   * signaled.
   */
  async #signalAll(signal: 'KILL' | 'STOP', goal?: string): Promise<void> {
    const container = await this.#container();
    const isDone = await poll(async () => {
      const left = [...(await processesOf(this.agent, container))].filter(([, state]) => state !== goal);
      if (left.length > 0) await this.agent.request('signal', signal, ...left.map(([pid]) => pid));
      return left.length === 0;
    });
    if (!isDone) throw new Error(`${this.name}: a process is still running after SIG${signal}`);
  }
}

/**
 * A node that Labrys did not start itself. It is either a pod that existed before the run, or a service of a Compose
 * file.
 */
export class ExistingNode extends AnyNode implements Node {
  readonly restartedBy = this.sandbox.restarter?.name;
  readonly disk = this.sandbox.disk;
  image = this.sandbox.image;
  readonly install =
    this.sandbox.install &&
    (async (release: Release): Promise<void> => {
      this.image = await this.logged(`${release} version installed`, async () =>
        this.sandbox.install?.(release),
      );
    });
  readonly confirmInstall = this.sandbox.restarter?.restorePolicy?.bind(this.sandbox.restarter);
  readonly limits = agentLimits(this.agent, this.pids);
  readonly stop = this.sandbox.restarter?.stop?.bind(this.sandbox.restarter);
  readonly exitStatus = this.sandbox.restarter?.exitStatus?.bind(this.sandbox.restarter);
  readonly takeRestart = this.sandbox.restarter?.takeRestart?.bind(this.sandbox.restarter);

  override async state(): Promise<NodeState> {
    const state = await super.state();
    return state === 'dead' && (await this.sandbox.restarter?.isComingBack?.()) ? 'running' : state;
  }

  async start(): Promise<void> {
    const action = this.restartedBy === undefined ? 'start' : `restarted by ${this.restartedBy}`;
    await this.request.assertions.moveAside();
    await this.logged(action, async () => this.sandbox.restarter?.restarted());
    this.clock.started();
  }
}

/** The additional information that is needed for a node that Labrys starts itself. */
export interface SandboxedNodeRequest extends NodeRequest {
  readonly run: string;
  readonly member: Member;
  readonly recipe: Recipe;
  /** The recipe for the version to which the node can be upgraded, if there is one. */
  readonly upgraded?: Recipe;
  readonly disk?: NodeDisk;
}

/** A node that Labrys runs in a sandbox. It is started by `hold`, the sandbox's first process. */
export class SandboxedNode extends AnyNode<SandboxedNodeRequest> implements Node {
  readonly member = this.request.member;
  readonly disk = this.request.disk;
  readonly install = this.request.upgraded && ((release: Release) => this.#install(release));
  readonly limits = agentLimits(this.agent, this.pids);
  readonly group = managedGroup(
    this.agent,
    groupName(this.request.run, this.name, this.sandbox.container.pid),
    this.pids,
  );
  /** The recipe of the version that is currently installed. */
  #recipe = this.request.recipe;
  #assertionFolders = 0;

  get image(): string | undefined {
    return this.sandbox.image;
  }

  /**
   * Writes the recipe's files, and adds the other nodes' names to the node's hosts file. Call this once, before the
   * node is first started.
   */
  async prepare(members: readonly Member[]): Promise<void> {
    await this.#use(this.request.recipe);
    // Change the hosts file only in containers. Real machines already have their own names for each other.
    if (this.sandbox.folders !== inContainer) return;
    const hosts = members.filter((one) => one !== this.member).map(({ name, host }) => `${host} ${name}\n`);
    await this.#save('/etc/hosts', (await this.#read('/etc/hosts')) + hosts.join(''));
  }

  async start(): Promise<void> {
    if ((await this.#ending()) === undefined) return;
    const { command } = this.#recipe;
    await this.request.assertions.moveAside();
    await this.logged('start', () => this.#start(command), command);
    this.clock.started();
  }

  async stop(timeoutMs: number): Promise<'ended' | 'killed'> {
    await this.agent.request('signal', 'USR2', this.sandbox.container.pid);
    if (await poll(async () => (await this.state()) === 'dead', timeoutMs)) return 'ended';
    await this.kill();
    return 'killed';
  }

  async exitStatus(): Promise<ExitStatus | undefined> {
    const ending = await this.#ending();
    if (ending === undefined) return undefined;
    const [how, value] = ending;
    const signal = signalName(Number(value));
    return how === 'signal' ? { code: undefined, signal } : { code: Number(value), signal: undefined };
  }

  async size(): Promise<NodeSize | undefined> {
    const { container, folders } = this.sandbox;
    const processes = await this.pids();
    if (processes.length === 0) return undefined;
    // Listing the files through labfs would cost several requests for each of them.
    const folder = this.disk ? posix.join(folders.data, NODE_FOLDER) : folders.data;
    const sizes = await this.agent.request('size', container.pid, encode(folder), ...processes);
    const [memory = 0, disk = 0] = sizes.map(Number);
    return { memory, disk };
  }

  async write(files: Readonly<Record<string, string>>): Promise<void> {
    await this.logged('files written', () => this.#saveFiles(files), Object.keys(files));
  }

  async wipe(): Promise<void> {
    if ((await this.state()) !== 'dead') throw new Error(`${this.name} must be killed before it is wiped`);
    await this.logged('wipe', async () => {
      await this.agent.request('empty-folder', this.sandbox.container.pid, encode(this.member.data));
      await this.#saveFiles(this.#recipe.files ?? {});
    });
  }

  /** Throws an error that includes the node's last output if the node exited right after it was started. */
  async assertRuns(): Promise<void> {
    const status = await this.exitStatus();
    if (status === undefined) return;
    await sleep(OUTPUT_TIMEOUT_MS);
    const how = status.signal === undefined ? `with exit code ${status.code}` : `by ${status.signal}`;
    throw new NodeError(this.name, `exited immediately, ${how}: ${this.#recipe.command.join(' ')}`, {
      lastLines: excerptOf(this.lastLines(SEARCHED_LINES)),
    });
  }

  /**
   * Copies the node's data directory into the run's directory. Returns messages that describe anything that could not
   * be copied.
   */
  async keepData(): Promise<readonly string[]> {
    const missing = await collectData(this.#fetchArchive, this.member.data, this.request.folder);
    return missing.map((line) => `${this.name}: ${line}`);
  }

  /** Copies the log files that the node's recipe lists into the run's directory. */
  async collectLogs(): Promise<void> {
    const { folder, log } = this.request;
    const paths = (this.#recipe.logs ?? []).map((path) => posix.resolve(this.member.data, path));
    if (paths.length > 0) await collectLogs(this.#fetchArchive, this.name, paths, folder, log);
  }

  async #install(release: Release): Promise<void> {
    const { sandbox, recipe, upgraded = recipe } = this.request;
    this.sandbox = release === 'new' ? { ...sandbox, ...sandbox.upgraded } : sandbox;
    await this.logged(`${release} version installed`, () =>
      this.#use(release === 'new' ? upgraded : recipe, this.#recipe.files),
    );
  }

  /**
   * Makes `hold`, the program that starts the node, use this recipe from now on, and writes the recipe's files.
   * `before` holds the files of the previous recipe. A file that is the same in both recipes is not rewritten, because
   * the node may have modified it.
   */
  async #use(given: Recipe, before: Recipe['files'] = {}): Promise<void> {
    this.#recipe = (await this.sandbox.prepare?.(given)) ?? given;
    const { command, env = {}, files = {} } = this.#recipe;
    const { container, start } = this.sandbox;
    this.signaled.coreDumps = await allowCoreDumps(
      { agent: this.agent, pid: container.pid, start },
      this.member.data,
    );
    // A Rust program prints no stack with a panic unless it is asked to.
    const variables = Object.entries({
      RUST_BACKTRACE: '1',
      ...env,
      ...(await this.#newAssertionFolder()),
    }).map(([name, value]) => `${name}=${value}`);
    const words = [this.member.data, ...(this.sandbox.inherited ?? []), ...variables, '', ...command];
    await this.#save(`${this.sandbox.folders.hold}/node`, words.map((word) => `${word}\0`).join(''));
    const changed = Object.entries(files).filter(([path, content]) => before[path] !== content);
    await this.#saveFiles(Object.fromEntries(changed));
  }

  /**
   * Creates a directory for the node's assertions, and returns the environment variables that point to it. Each version
   * of the node gets its own directory, because it may run in a different container.
   */
  async #newAssertionFolder(): Promise<Readonly<Record<string, string>>> {
    const { folders, container } = this.sandbox;
    const path = `${folders.hold}/assertions-${++this.#assertionFolders}`;
    try {
      await this.request.assertions.add(this.name, this.agent, container.pid, path);
      return assertionVariables(path);
    } catch (error) {
      // Most programs do not use assertions, so the test can continue without the directory.
      if (!(error instanceof AgentRefusal)) throw error;
      this.request.log({ progress: `the assertions of ${this.name} cannot be read: ${error.message}` });
      return {};
    }
  }

  readonly #fetchArchive: FetchArchive = async (path) => {
    const command = ['programs/archive.pl', String(this.sandbox.container.pid), path];
    const { stdout, stderr, ended, close } = await this.sandbox.machine.startProgram(command);
    const failure = buffer(stderr);
    void ended.then(async (code) => {
      close();
      if (code !== 0) stdout.destroy(new Error((await failure).toString().trim() || 'the connection ended'));
    });
    return stdout;
  };

  /**
   * Reads the state file in which `hold` records how the node's main process started or exited (see hold.c). Returns
   * `undefined` if nothing has been recorded yet.
   */
  async #holdState(): Promise<readonly string[] | undefined> {
    return /^(\w+) ?(.*)$/.exec(await this.#read(`${this.sandbox.folders.hold}/state`))?.slice(1);
  }

  /**
   * Returns how the node exited, or `undefined` if it is still running. `hold`, the program that starts the node,
   * notices the exit only after a short delay. This method waits for `hold` to record the exit, because `hold` ignores
   * any restart request that arrives before then.
   */
  async #ending(): Promise<readonly string[] | undefined> {
    const found = await poll(async () => {
      if ((await this.state()) !== 'dead') return 'alive';
      const state = (await this.#holdState()) ?? [];
      return state[0] !== 'running' && state;
    });
    if (!found) throw new Error(`${this.name}: its sandbox did not report that it exited`);
    return found === 'alive' ? undefined : found;
  }

  async #saveFiles(files: Readonly<Record<string, string>>): Promise<void> {
    for (const [path, content] of Object.entries(files))
      await this.#save(`${this.member.data}/${path}`, content);
    // Make the recipe's files durable. The node would never sync them, because it was the harness that wrote them.
    await this.disk?.markDurable();
  }

  /**
   * Writes a file in the sandbox. A new file inherits the permissions of its directory. In containers it is therefore
   * accessible to every user, since the image may run as any user.
   */
  async #save(path: string, content: string): Promise<void> {
    await this.agent.request('write-file', this.sandbox.container.pid, encode(path), encode(content));
  }

  /** Reads a file in the sandbox. Returns an empty string if the file does not exist. */
  #read(path: string): Promise<string> {
    return readFileOf(this.agent, this.sandbox.container.pid, path);
  }

  async #start(command: readonly string[]): Promise<void> {
    await this.#save(`${this.sandbox.folders.hold}/state`, '');
    await this.agent.request('signal', 'USR1', this.sandbox.container.pid);
    const [how, reason] = (await poll(() => this.#holdState())) ?? [];
    if (how === undefined) throw new Error(`${this.name}: its sandbox did not start it`);
    if (how === 'error')
      throw new EnvironmentError(`${this.name}: ${command[0]} cannot be started: ${reason}`, {
        hint: `It must be in the node’s image, or on the PATH of its machine. The command was: ${command.join(' ')}`,
      });
  }
}
