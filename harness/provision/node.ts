import { constants } from 'node:os';
import { posix } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { ProcessClocks } from '../agent/clocks/process-clocks.ts';
import { groupName } from '../agent/limits/local-groups.ts';
import { managedGroup } from '../agent/limits/node-group.ts';
import { agentLimits } from '../agent/limits/node-limits.ts';
import { EnvironmentError, NodeError } from '../errors.ts';
import type {
  Blueprint,
  ExitStatus,
  Member,
  Node,
  NodeDisk,
  NodeGroup,
  NodeLimits,
  NodeSize,
  NodeState,
  Recipe,
} from '../runtime.ts';
import { collectData, collectLogs, type FetchArchive } from './archive/collect.ts';
import { outputOf } from './machine.ts';
import { lastLinesIn } from './output.ts';
import { inContainer, type Place, type Restarter } from './place.ts';
import { ContainerProcesses, encode, readFileOf, until } from './processes.ts';

const POLL_MS = 2;
/** How long after its end a node's last output may arrive. */
const OUTPUT_TIMEOUT_MS = 200;

/** A node to create. */
export interface NodeRequest {
  readonly place: Place;
  /** Its folder in the run's record, where everything that it writes arrives. */
  readonly folder: string;
  /** The addresses of its ports, for clients in this process. */
  readonly addresses: Readonly<Record<string, string>>;
  readonly log: Blueprint['log'];
}

/** What is the same for all nodes, whatever starts them. */
abstract class AnyNode {
  readonly name: string;
  readonly clock: ProcessClocks;
  protected readonly processes: ContainerProcesses;
  readonly #request: NodeRequest;

  constructor(request: NodeRequest) {
    const { name, machine, container, restarter } = request.place;
    this.name = name;
    this.#request = request;
    this.processes = new ContainerProcesses(machine.agent, restarter?.find ?? (async () => container));
    const log = (line: Readonly<Record<string, unknown>>): void => request.log({ node: name, ...line });
    this.clock = new ProcessClocks(machine.agent, () => this.processes.list(), log, restarter !== undefined);
  }

  address(port: string): string {
    const { addresses } = this.#request;
    const address = addresses[port];
    if (address === undefined)
      throw new RangeError(`${this.name} has no port ${port}; it has ${Object.keys(addresses).join(', ')}`);
    return address;
  }

  async kill(): Promise<void> {
    await this.logged('kill', () => this.processes.kill());
  }

  async pause(): Promise<void> {
    await this.logged('pause', () => this.clock.exclusively(() => this.processes.pause()));
  }

  async resume(): Promise<void> {
    await this.logged('resume', () => this.clock.exclusively(() => this.processes.resume()));
  }

  state(): Promise<NodeState> {
    return this.processes.state();
  }

  lastLines(count?: number): readonly string[] {
    return lastLinesIn(this.#request.folder, count);
  }

  async exec(command: readonly string[], signal?: AbortSignal): Promise<{ stdout: string; stderr: string }> {
    return await this.logged(
      'exec',
      () => outputOf(this, this.#request.place.start, command, signal),
      command,
    );
  }

  /** Log an action and its duration once it has succeeded. */
  protected async logged<T>(action: string, act: () => Promise<T>, argv?: readonly string[]): Promise<T> {
    const began = performance.now();
    const result = await act();
    const ms = Math.round((performance.now() - began) * 10) / 10;
    this.#request.log({ node: this.name, message: action, ms, ...(argv && { argv }) });
    return result;
  }
}

/** A node that was there before the run. */
export class ExistingNode extends AnyNode implements Node {
  readonly restartedBy: string;
  readonly #restarter: Restarter;

  constructor(request: NodeRequest, restarter: Restarter) {
    super(request);
    this.#restarter = restarter;
    this.restartedBy = restarter.name;
  }

  async start(): Promise<void> {
    await this.logged(`restarted by ${this.restartedBy}`, () => this.#restarter.restarted());
    this.clock.started();
  }
}

/** What a run must know about a node that it starts. */
export interface PlacedNodeRequest extends NodeRequest {
  readonly run: string;
  readonly member: Member;
  readonly recipe: Recipe;
  readonly disk?: NodeDisk;
}

/** A node in its place. The first process there, hold, starts it. */
export class PlacedNode extends AnyNode implements Node {
  readonly member: Member;
  readonly limits: NodeLimits;
  readonly group: NodeGroup;
  readonly disk?: NodeDisk;
  readonly imageDigest?: () => Promise<string>;
  readonly #request: PlacedNodeRequest;

  constructor(request: PlacedNodeRequest) {
    super(request);
    const { run, place, member, disk } = request;
    const { machine, container, imageDigest } = place;
    this.member = member;
    if (disk) this.disk = disk;
    if (imageDigest !== undefined) this.imageDigest = async () => imageDigest;
    this.#request = request;
    const processes = (): Promise<readonly number[]> => this.processes.list();
    this.limits = agentLimits(machine.agent, processes);
    this.group = managedGroup(machine.agent, groupName(run, this.name, container.pid), processes);
  }

  /** Write the recipe's files, and the other nodes' names into its hosts file. Call this once, before the first start. */
  async prepare(members: readonly Member[]): Promise<void> {
    const { place, recipe } = this.#request;
    const { command, env = {}, files = {} } = recipe;
    const variables = Object.entries(env).map(([name, value]) => `${name}=${value}`);
    await this.#save(
      `${place.folders.hold}/node`,
      [this.member.data, ...variables, '', ...command].map((word) => `${word}\0`).join(''),
    );
    await this.#saveFiles(files);
    // Machines have their own names for each other.
    if (place.folders !== inContainer) return;
    const hosts = members
      .filter((member) => member !== this.member)
      .map(({ name, host }) => `${host} ${name}\n`);
    await this.#save('/etc/hosts', hosts.join(''), 'append-file');
  }

  async start(): Promise<void> {
    if ((await this.#ending()) === 'none') return;
    const { place, recipe } = this.#request;
    const { command } = recipe;
    await this.logged('start', () => this.#start(place, command), command);
    this.clock.started();
  }

  async stop(timeoutMs: number): Promise<'ended' | 'killed'> {
    const end = performance.now() + timeoutMs;
    await this.processes.signal('USR2', [this.#request.place.container.pid]);
    while ((await this.state()) !== 'dead') {
      if (performance.now() > end) {
        await this.kill();
        return 'killed';
      }
      await sleep(POLL_MS);
    }
    return 'ended';
  }

  async exitStatus(): Promise<ExitStatus | undefined> {
    const ending = await this.#ending();
    if (ending === 'none') return undefined;
    const [how, value] = ending;
    const [signal] = Object.entries(constants.signals).find(([, number]) => number === Number(value)) ?? [];
    return how === 'signal' ? { code: undefined, signal } : { code: Number(value), signal: undefined };
  }

  async size(signal: AbortSignal): Promise<NodeSize | undefined> {
    const { machine, container } = this.#request.place;
    const processes = await this.processes.list();
    if (processes.length === 0) return undefined;
    const program = await machine.pathOf('programs/size.pl');
    const command = ['perl', program, ...[container.pid, this.member.data, ...processes].map(String)];
    const { stdout } = await outputOf(this, machine.start, command, signal);
    const [memory = 0, disk = 0] = stdout.split(' ').map(Number);
    return { memory, disk };
  }

  async write(files: Readonly<Record<string, string>>): Promise<void> {
    await this.logged('files written', () => this.#saveFiles(files), Object.keys(files));
  }

  /** Throws if the node has ended right after its start, with its last output. */
  async assertRuns(): Promise<void> {
    const status = await this.exitStatus();
    if (status === undefined) return;
    await sleep(OUTPUT_TIMEOUT_MS);
    const how = status.signal === undefined ? `with exit code ${status.code}` : `by ${status.signal}`;
    throw new NodeError(this.name, `ended at once, ${how}: ${this.#request.recipe.command.join(' ')}`, {
      lastLines: this.lastLines(),
    });
  }

  /** Fetch its data folder into the run's record. Returns a description of what is missing. */
  async keepData(): Promise<readonly string[]> {
    const missing = await collectData(this.#fetchArchive, this.member.data, this.#request.folder);
    return missing.map((line) => `${this.name}: ${line}`);
  }

  /** Fetch the logs that its recipe lists into the run's record. */
  async collectLogs(): Promise<void> {
    const { recipe, folder, log } = this.#request;
    const paths = (recipe.logs ?? []).map((path) => posix.resolve(this.member.data, path));
    await collectLogs(this.#fetchArchive, this.name, paths, folder, log);
  }

  readonly #fetchArchive: FetchArchive = async (path) => {
    const { machine, container } = this.#request.place;
    const archiver = await machine.pathOf('programs/archive.pl');
    const { stdout, stderr, ended, close } = await machine.start([
      'perl',
      archiver,
      String(container.pid),
      path,
    ]);
    const failure = buffer(stderr);
    void ended.then(async (code) => {
      close();
      if (code !== 0) stdout.destroy(new Error((await failure).toString().trim() || 'the connection ended'));
    });
    return stdout;
  };

  /** How its main process was started, or has ended, see hold.c. Empty while it is being started. */
  async #holdState(): Promise<readonly string[]> {
    const { machine, container, folders } = this.#request.place;
    const state = await readFileOf(machine.agent, container.pid, `${folders.hold}/state`);
    return /^(\w+) ?(.*)$/.exec(state)?.slice(1) ?? [];
  }

  /** How it has ended. Hold notices that a moment after the processes are gone, and until then would not start it again. */
  #ending(): Promise<readonly string[] | 'none'> {
    return until(`${this.name}: its place does not notice its end`, async () => {
      if ((await this.state()) !== 'dead') return 'none';
      const state = await this.#holdState();
      return state[0] === 'running' ? undefined : state;
    });
  }

  async #saveFiles(files: Readonly<Record<string, string>>): Promise<void> {
    for (const [path, content] of Object.entries(files))
      await this.#save(`${this.member.data}/${path}`, content);
    // The node has not written these files itself, so it would never sync them.
    await this.disk?.markDurable();
  }

  /** With the rights that its folder gives: in containers, for every user, because the image may run as any. */
  async #save(
    path: string,
    content: string,
    how: 'write-file' | 'append-file' = 'write-file',
  ): Promise<void> {
    const { machine, container } = this.#request.place;
    const mode = content.startsWith('#!') ? '777' : '666';
    await machine.agent.request(how, container.pid, encode(path), mode, encode(content));
  }

  async #start({ folders, container }: Place, command: readonly string[]): Promise<void> {
    await this.#save(`${folders.hold}/state`, '');
    await this.processes.signal('USR1', [container.pid]);
    const [how = '', reason = ''] = await until(`${this.name}: its place does not start it`, async () => {
      const state = await this.#holdState();
      return state[0] === undefined ? undefined : state;
    });
    if (how === 'error')
      throw new EnvironmentError(`${this.name}: ${command[0]} cannot be started: ${reason}`, {
        hint: `It must be in the node’s image, or on the PATH of its machine. The command: ${command.join(' ')}`,
      });
  }
}
