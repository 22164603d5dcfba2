/**
 * Simulates a machine that runs a Node program. The machine's clocks, disk and output persist across restarts of the
 * program.
 */
import type { ClusterSpec, ExitStatus, Member, Node, NodeSize, Recipe } from '../../runtime.ts';
import { Clocks } from '../clocks.ts';
import { SimulatedDisk } from '../disk.ts';
import type { Printed } from '../output.ts';
import type { NodeCommand } from './command.ts';
import type { MachineContext, ProcessContext } from './context.ts';
import { DATA_FOLDER, TEMPORARY_FOLDER } from './paths.ts';
import { SimulatedProcess } from './process.ts';

/**
 * The maximum amount of output that is retained for each machine, in characters. When the limit is exceeded, the older
 * half is dropped.
 */
const MAX_OUTPUT = 2 ** 25;
/**
 * The uptime of a simulated machine. `first` is its uptime when the simulation begins. After a power failure and
 * reboot, the uptime is at least `least`.
 */
const UPTIME_MS = { first: 60_000, least: 5000 };
/** The probability that a program receives the same process ID after a power failure as it had before. */
const SAME_PID = 0.25;
const ENVIRONMENT = {
  HOME: DATA_FOLDER,
  TMPDIR: TEMPORARY_FOLDER,
  PATH: '/usr/local/bin:/usr/bin:/bin',
  LANG: 'C.UTF-8',
};

export interface SimulatedProgram extends NodeCommand {
  readonly env?: Readonly<Record<string, string>> | undefined;
  /** The program's working directory. The default is the data directory. */
  readonly cwd?: string;
}

export class ProgramMachine implements ProcessContext {
  readonly world: MachineContext;
  readonly name: string;
  readonly clocks: Clocks;
  readonly disk: SimulatedDisk;
  readonly output: Printed[] = [];
  /** The process that is currently running, or the one that ran most recently. */
  process: SimulatedProcess | undefined;
  /** Called with each message that the program sends over its {@link Channel}. */
  onMessage: (message: never) => void = () => {};
  /** The listeners that are called each time the program exits. */
  readonly onEnd = new Set<(status: ExitStatus) => void>();
  readonly #program: SimulatedProgram;
  #incarnations = 0;
  /** The offset that is added to the program's monotonic clock. See {@link Launch.uptimeMs}. */
  #uptimeMs = UPTIME_MS.first;
  /** The ID of the current or most recent process. */
  #pid: number | undefined;
  #keepsPid = false;
  #outputLength = 0;
  /** The number of entries at the end of {@link output} that {@link Node.readOutput} has not returned yet. */
  #unread = 0;

  constructor(world: MachineContext, name: string, program: SimulatedProgram) {
    this.world = world;
    this.name = name;
    this.#program = program;
    this.clocks = new Clocks(world);
    this.disk = new SimulatedDisk(world, name, () => this.clocks.wall(), DATA_FOLDER);
    this.disk.onCrash = () => this.#losePower();
    this.disk.makeFolder(TEMPORARY_FOLDER);
    this.disk.fileSystem.syncAll();
  }

  get isUp(): boolean {
    return this.process !== undefined && this.process.exitStatus === undefined;
  }

  start(): void {
    if (this.isUp) return;
    const { world, name } = this;
    const { options, env, cwd = DATA_FOLDER, ...command } = this.#program;
    const random = world.random.fork(`${name} life ${++this.#incarnations}`);
    const serial = world.nextPid();
    const pid = (this.#pid = (this.#keepsPid && this.#pid) || serial);
    this.#keepsPid = false;
    const launch = {
      ...command,
      ...world.launchSettings,
      env: { ...ENVIRONMENT, ...env },
      cwd,
      pid,
      serial,
      uptimeMs: this.#uptimeMs,
      threadId: 0,
      startFolder: process.cwd(),
      hostname: name,
      reusesThread: world.reuse !== undefined,
      // The last element of the seed initializes the random generator's counter, and is unique to each process. Two
      // processes therefore get different random numbers even if the first three elements happen to be the same.
      seed: [random.below(2 ** 32), random.below(2 ** 32), random.below(2 ** 32), world.nextPid()],
    };
    world.trace(`${name} starts`);
    world.tcp.boot(name);
    this.process = new SimulatedProcess(this, launch, options);
  }

  kill(): void {
    this.process?.end({ code: undefined, signal: 'SIGKILL' });
  }

  /** Simulates a power failure. After the reboot, the kernel's uptime and process IDs start over. */
  #losePower(): void {
    const random = this.world.random.fork(`${this.name} boot ${this.#incarnations}`);
    const uptimeMs = UPTIME_MS.least + random.below(UPTIME_MS.first - UPTIME_MS.least);
    this.#uptimeMs = uptimeMs - Math.floor(this.clocks.monotonic());
    this.#keepsPid = random.fraction() < SAME_PID;
    this.world.tcp.losePower(this.name);
  }

  /** Called by the machine's process when it exits. */
  ended(status: ExitStatus): void {
    this.world.trace(`${this.name} exits with ${status.signal ?? status.code}`);
    this.disk.fileSystem.closeAll();
    for (const listener of this.onEnd) listener(status);
  }

  print(stream: Printed['stream'], text: string): void {
    this.world.trace(`${this.name} prints`, text);
    this.output.push({ at: this.world.now, stream, text });
    this.#unread++;
    this.#outputLength += text.length;
    if (this.#outputLength <= MAX_OUTPUT) return;
    for (const dropped of this.output.splice(0, this.output.length >> 1))
      this.#outputLength -= dropped.text.length;
  }

  /**
   * Returns the last lines of the machine's output. They become part of the history, so any paths in them are rewritten
   * to be independent of where the project is located.
   */
  lastLines(count = 20): readonly string[] {
    const text = this.output
      .slice(-4 * count)
      .map((printed) => printed.text)
      .join('');
    return text === '' ? [] : this.world.withoutFolders(text).trimEnd().split('\n').slice(-count);
  }

  /**
   * Returns the interface through which the driver and the faults control this machine.
   *
   * @param initialFiles the files that the machine has after {@link Node.wipe}
   */
  asNode(member: Member, { log }: Pick<ClusterSpec, 'log'>, initialFiles: Recipe['files'] = {}): Node {
    const { name } = this;
    const logged =
      <Args extends unknown[], T>(action: string, act: (...args: Args) => T) =>
      async (...args: Args): Promise<Awaited<T>> => {
        log({ node: name, action });
        return await act(...args);
      };
    const clock = this.clocks.asNodeClock(name, log, () => this.isUp);
    return {
      name,
      member,
      address: (port) => member.address(port),
      start: logged('start', () => this.start()),
      kill: logged('kill', () => this.kill()),
      stop: logged('stop', (timeoutMs: number) => this.#stop(timeoutMs)),
      pause: logged('pause', () => this.process?.setPaused(true)),
      resume: logged('resume', () => this.process?.setPaused(false)),
      state: async () => (this.isUp ? (this.process?.isPaused ? 'paused' : 'running') : 'dead'),
      exitStatus: async () => this.process?.exitStatus,
      size: () => this.#size(),
      lastLines: (count) => this.lastLines(count),
      readOutput: () => this.#readOutput(),
      write: async (files) => this.disk.writeFiles(files),
      wipe: logged('wipe', () => {
        if (this.isUp) throw new Error(`${name} must be killed before it is wiped`);
        this.disk.wipe(initialFiles);
      }),
      disk: this.disk,
      clock: { ...clock, set: (...args) => clock.set(...args).then(() => this.process?.clockChanged()) },
    };
  }

  async #size(): Promise<NodeSize | undefined> {
    const memory = this.isUp && !this.process?.isPaused ? await this.process?.measure() : undefined;
    return memory === undefined ? undefined : { memory, disk: 0 };
  }

  #readOutput(): Record<Printed['stream'], string> {
    const text = { stdout: '', stderr: '' };
    if (this.#unread === 0) return text;
    for (const printed of this.output.slice(-this.#unread)) text[printed.stream] += printed.text;
    this.#unread = 0;
    return { stdout: this.world.withoutFolders(text.stdout), stderr: this.world.withoutFolders(text.stderr) };
  }

  async #stop(timeoutMs: number): Promise<'ended' | 'killed'> {
    const { process } = this;
    if (process === undefined || !this.isUp) return 'ended';
    const { promise, resolve } = Promise.withResolvers<'ended' | 'killed'>();
    const onEnd = (): void => resolve('ended');
    this.onEnd.add(onEnd);
    process.deliver(['signal', 'SIGTERM']);
    process.setPaused(false);
    this.world.after(timeoutMs, () => {
      resolve('killed');
      process.end({ code: undefined, signal: 'SIGKILL' });
    });
    return await promise.finally(() => this.onEnd.delete(onEnd));
  }
}
