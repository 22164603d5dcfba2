import type Docker from 'dockerode';
import { type Duplex, PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import type { Agent } from '../../../agent/agent.ts';
import { NodeError } from '../../../errors.ts';
import type { ExitStatus, Service, StartedProgram } from '../../../runtime.ts';
import { readTar } from '../../archive/tar.ts';
import type { RemoteProcess } from '../../machine.ts';
import { lastLinesIn, recordOutput } from '../../output.ts';
import type { Restarter } from '../../sandbox.ts';
import {
  findContainer,
  poll,
  processesOf,
  statusOfContainer,
  type RunningContainer,
} from '../../processes.ts';
import { dockerError, statusOf } from '../engine/error.ts';
import { processOver, startProcess } from '../engine/process.ts';
import { settledWithin } from '../engine/request-timeout.ts';
import { describeImage } from '../image/describe-image.ts';

const POLL_MS = 20;
/** How long the engine may take to notice that a container has exited, and to deliver the container's last output. */
const END_TIMEOUT_MS = 20_000;
const OUTPUT_TIMEOUT_MS = 5_000;

/**
 * Controls a container that Compose has started. This class talks directly to the container engine, because restarting
 * the container through Compose would also start the service's dependencies.
 */
export class ServiceContainer implements Restarter {
  readonly #docker: Docker;
  readonly #agent: Agent;
  readonly #service: string;
  readonly #folder: string;
  #container: Docker.Container;
  #running: RunningContainer | undefined;
  /**
   * How many times the restart policy has restarted the container. The engine resets this count to 0 when the container
   * is started in any other way.
   */
  #restarts = 0;
  /** The restart policy of the original container. It is saved when that container is replaced. */
  #policy: Docker.HostRestartPolicy | undefined;
  /**
   * The container's start time, as the engine last reported it. When the engine reports a different time, the container
   * has restarted, and recording of its output must begin again.
   */
  #followed: string | undefined;
  #recorded: Promise<void> = Promise.resolve();
  /** The time up to which output has been recorded, in seconds on the engine's clock. */
  #lastOutput = '0';
  /**
   * If the container is being replaced, this promise settles when the replacement is complete. Requests to the engine
   * wait for it.
   */
  #replaced: Promise<unknown> = Promise.resolve();

  /** @param folder The directory to which the container's output is written. */
  constructor(docker: Docker, agent: Agent, id: string, service: string, folder: string) {
    this.#docker = docker;
    this.#agent = agent;
    this.#container = docker.getContainer(id);
    this.#service = service;
    this.#folder = folder;
  }

  /**
   * Returns the engine's information about the container. If the container has started since the last call, this also
   * starts recording its output.
   */
  async inspect(): Promise<Docker.ContainerInspectInfo> {
    const info = await this.#ask('inspect', () => this.#container.inspect());
    const { StartedAt, Status } = info.State;
    if (StartedAt !== this.#followed && Status !== 'created') {
      this.#followed = StartedAt;
      const [container, before] = [this.#container, this.#recorded];
      this.#recorded = before.then(() => this.#record(container, info.Config.Tty)).catch(() => {});
    }
    return info;
  }

  async find(): Promise<RunningContainer | undefined> {
    if ((await processesOf(this.#agent, this.#running)).size > 0) return this.#running;
    const { Id, State } = await this.inspect();
    if (!State.Running || State.Restarting) return undefined;
    // Ignore errors, because the container may have exited since it was inspected.
    return (this.#running = await findContainer(this.#agent, { id: Id, pid: State.Pid }).catch(
      () => undefined,
    ));
  }

  /** Returns true if the container's restart policy is about to restart it, or has just done so. */
  async isComingBack(): Promise<boolean> {
    const { HostConfig, State } = await this.inspect();
    return State.Running && !['no', '', undefined].includes(HostConfig.RestartPolicy?.Name);
  }

  async takeRestart(): Promise<ExitStatus | undefined> {
    const { RestartCount, State } = await this.inspect();
    const before = this.#restarts;
    this.#restarts = RestartCount;
    if (RestartCount <= before) return undefined;
    return statusOfContainer(
      State.Restarting ? State.ExitCode : await this.#formerExitCode(State).catch(() => undefined),
    );
  }

  /** The engine resets the exit code when it restarts a container, so that only its latest events have the code. */
  async #formerExitCode({
    FinishedAt,
    StartedAt,
  }: Docker.ContainerInspectInfo['State']): Promise<number | undefined> {
    const [since, until] = [Date.parse(FinishedAt) / 1000 - 1, Date.parse(StartedAt) / 1000];
    const filters = { container: [this.#container.id], event: ['die'] };
    const events = await text(await this.#docker.getEvents({ since, until, filters }));
    const event = JSON.parse(events.trim().split('\n').at(-1) ?? '') as {
      Actor: { Attributes: { exitCode?: string } };
    };
    const { exitCode } = event.Actor.Attributes;
    return exitCode === undefined ? undefined : Number(exitCode);
  }

  /** Kills the container through the engine. The container then stays down until {@link restarted} is called. */
  async kill(): Promise<void> {
    await this.#ask('kill', () =>
      this.#container.kill().catch((cause: unknown) => {
        // The container is not running right now, but its restart policy may be about to start it. Stop the container
        // to prevent that restart.
        if (statusOf(cause) === 409) return this.#container.stop({ t: 0 });
        throw cause;
      }),
    );
  }

  async restarted(): Promise<void> {
    if ((await this.isComingBack()) || (await this.#ending()) === undefined) return;
    await this.outputRecorded();
    this.#restarts = 0;
    await this.#ask('start', () => this.#container.start());
    await this.find();
  }

  /**
   * Waits for this container to exit and replaces it with a new one. `create` must create the new container and resolve
   * with its ID. Returns a description of the new container's image.
   */
  async replace(create: () => Promise<string>): Promise<string> {
    await this.#ending();
    await this.outputRecorded();
    this.#policy ??= (await this.inspect()).HostConfig.RestartPolicy;
    const replaced = create().then((id) => {
      this.#container = this.#docker.getContainer(id);
      this.#lastOutput = '0';
      this.#restarts = 0;
    });
    this.#replaced = replaced.catch(() => {});
    await replaced;
    // Disable automatic restarts, so that we notice if the new container fails to start. Setting `restart` in the
    // Compose file is not enough, because a restart policy can also be set under `deploy`.
    await this.#ask('update', () => this.#container.update({ RestartPolicy: { Name: 'no' } }));
    return describeImage(await this.inspect());
  }

  async restorePolicy(): Promise<void> {
    if (this.#policy?.Name)
      await this.#ask('update', () => this.#container.update({ RestartPolicy: this.#policy }));
  }

  async stop(timeoutMs: number): Promise<'ended' | 'killed'> {
    const { Config } = await this.inspect();
    const grace = (Config as { StopTimeout?: number }).StopTimeout ?? Math.ceil(timeoutMs / 1000);
    await this.#ask('stop', () => this.#container.stop({ t: grace }));
    return (await this.exitStatus())?.signal === 'SIGKILL' ? 'killed' : 'ended';
  }

  /** Returns how the container exited, or `undefined` if it is still running. */
  async exitStatus(): Promise<ExitStatus | undefined> {
    const code = await this.#ending();
    return code === undefined ? undefined : statusOfContainer(code);
  }

  readonly start = (command: readonly string[]): Promise<RemoteProcess> =>
    startProcess(this.#docker, this.#container, command, { hasInput: false });

  /**
   * Implements {@link Service.start} by running a program in the existing container. The engine has no way to kill such
   * a program, so the agent kills it instead.
   */
  async startProgram(
    command: readonly string[],
    env: Readonly<Record<string, string>>,
  ): Promise<StartedProgram> {
    const exec = await this.#ask('run a command in', () =>
      this.#container.exec({
        Cmd: [...command],
        Env: Object.entries(env).map(([name, value]) => `${name}=${value}`),
        AttachStdout: true,
        AttachStderr: true,
      }),
    );
    const stream = await this.#ask('run a command in', () => exec.start({ hijack: true }));
    const process = processOver(
      this.#docker,
      stream,
      async () => (await exec.inspect()).ExitCode ?? undefined,
    );
    const kill = async (): Promise<void> => {
      const { Pid, Running } = await exec.inspect();
      if (!Running || !Pid) return;
      const pids = await processesOf(this.#agent, await findContainer(this.#agent, String(Pid)));
      await this.#agent.request('signal', 'KILL', ...pids.keys());
    };
    return {
      ...process,
      ended: process.ended.then((code) => ({ code, signal: undefined })).finally(() => process.close()),
      // Ignore errors, because the program may have exited already.
      kill: () =>
        void kill()
          .catch(() => {})
          .then(() => process.close()),
    };
  }

  /** Implements {@link Service.files}. The files are listed through the engine, because the image may not have `ls`. */
  async files(folder: string): ReturnType<NonNullable<Service['files']>> {
    if (!(await this.inspect()).State.Running) return [];
    const found: { path: string; isExecutable: boolean }[] = [];
    try {
      const archive = await this.#container.getArchive({ path: `${folder}/.` });
      for await (const { header } of readTar(archive as AsyncIterable<Uint8Array>))
        if (header.type !== 'directory')
          found.push({
            path: header.name.replace(/^\.?\//, ''),
            isExecutable: ((header.mode ?? 0) & 0o111) !== 0,
          });
    } catch (cause) {
      if (statusOf(cause) !== 404) throw dockerError(`cannot list ${folder} in ${this.#service}`, cause);
    }
    return found;
  }

  /** Creates an error about this container that includes the last lines of its output. */
  async failure(message: string, advice = ''): Promise<NodeError> {
    const { State } = await this.inspect();
    await settledWithin(this.#recorded, State.Running ? 500 : OUTPUT_TIMEOUT_MS);
    return new NodeError(this.#service, message, {
      lastLines: lastLinesIn(this.#folder),
      hint: `${advice}See nodes/${this.#service}/ in the run's directory, and check whether \`docker compose up\` can start it.`,
    });
  }

  /** Resolves when all output of a container that has exited has been written to its log files. */
  outputRecorded(): Promise<void> {
    return settledWithin(this.#recorded, OUTPUT_TIMEOUT_MS);
  }

  /**
   * Returns the container's exit code, or `undefined` if it is still running. It may have to wait, because the engine
   * notices the exit shortly after the processes are gone.
   */
  async #ending(): Promise<number | undefined> {
    const check = async () => {
      if (await this.find()) return { code: undefined };
      const { State } = await this.inspect();
      return (!State.Running || State.Restarting) && { code: State.ExitCode };
    };
    const found = await poll(check, END_TIMEOUT_MS, POLL_MS);
    if (!found) throw new Error(`${this.#service}: the engine did not report that it exited`);
    return found.code;
  }

  /** Records the container's output until the container exits, at which point the engine closes the stream. */
  async #record(container: Docker.Container, isTerminal: boolean): Promise<void> {
    const since = this.#lastOutput;
    const stream = (await container.logs({ follow: true, stdout: true, stderr: true, since })) as Duplex;
    const output = isTerminal
      ? { stdout: stream.on('error', () => {}), stderr: new PassThrough().end() }
      : processOver(this.#docker, stream, async () => undefined);
    await recordOutput(this.#folder, output);
    const { FinishedAt } = (await container.inspect()).State;
    this.#lastOutput = (Math.max(0, Date.parse(FinishedAt) + 1) / 1000).toFixed(3);
  }

  async #ask<T>(action: string, request: () => Promise<T>): Promise<T> {
    try {
      await this.#replaced;
      return await request();
    } catch (cause) {
      // Status 304 means that the container is already in the requested state.
      if (statusOf(cause) === 304) return undefined as T;
      throw dockerError(`cannot ${action} the container of ${this.#service}`, cause);
    }
  }
}
