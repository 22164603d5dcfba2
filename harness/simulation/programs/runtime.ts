/**
 * The `sim` runtime for systems whose nodes are ordinary Node programs. See
 * docs/decisions/0015-node-programs-are-simulated-below-nodes-library.md.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { ClientError } from '../../errors.ts';
import { errorLine } from '../../support/inspect-error.ts';
import { CLIENTS, type ClusterSpec, type Cluster, type Member, type Runtime } from '../../runtime.ts';
import type { Settings, SimulationEnvironment, System } from '../../system.ts';
import { runSimulation } from '../loop.ts';
import { writeOutput } from '../output.ts';
import { timeOf } from '../time.ts';
import { Timeline } from '../timeline.ts';
import { ASSERTION_VARIABLES } from './assertion-files.ts';
import { nodeCommand } from './command.ts';
import type { ProgramMachine } from './machine.ts';
import { DATA_FOLDER } from './paths.ts';
import { RemoteSystem, type ClientsSetup } from './remote-system.ts';
import { Reuse } from './threads.ts';
import { Trace } from './trace.ts';
import { ProgramWorld } from './world.ts';

const CLIENTS_PROGRAM = fileURLToPath(new URL('./clients.ts', import.meta.url));

export const programRuntime: Omit<Runtime, 'provision'> = {
  name: 'sim',
  capabilities: new Set(['kill', 'pause', 'cut', 'shape', 'connections', 'clock', 'stop', 'disk', 'write']),
  mechanisms: {
    kill: 'the node is discarded; a node built on the protocol kit loses some of its unsynced writes',
    pause: 'no events are delivered to the node',
    cut: 'the link drops all messages',
    shape: 'the simulated link',
    connections: 'simulated TCP (for Node programs only, not for the protocol kit)',
    clock: 'the clock that the node reads',
    stop: 'SIGTERM (for Node programs only, not for the protocol kit)',
    disk: 'a file system in memory',
    write: 'the simulated disk (for Node programs only, not for the protocol kit)',
  },
};

export interface ProgramSimulation extends SimulationEnvironment {
  /** The system that the driver should use. Its functions that talk to the nodes run inside the simulation. */
  readonly system: System;
  readonly trace: Trace;
  /**
   * Makes each program reuse the thread in which it ran before, instead of starting a new thread. This is faster,
   * because V8 has already optimized Node's standard library in that thread. Call this before `provision`. A run that
   * reuses threads does not record a trace.
   *
   * @param freshIncarnations How many times each program starts in a fresh thread before threads are reused.
   */
  reuseThreads(freshIncarnations?: number): Readonly<Omit<Reuse, 'admits'>>;
  /** Writes the final contents of each node's data directory to `nodes/<name>/data` under `folder`. */
  saveData(folder: string): void;
}

/**
 * Creates a simulation for a system whose nodes are Node programs.
 *
 * @param systemFile The path of the file whose default export is `system`.
 */
export function simulatePrograms(
  system: System,
  systemFile: string,
  seed: number,
  settings: Settings,
): ProgramSimulation {
  const timeline = new Timeline();
  const trace = new Trace();
  const remote = new RemoteSystem(system);
  let world: ProgramWorld | undefined;
  let reuse: Reuse | undefined;
  const provision = async (spec: ClusterSpec): Promise<Cluster> => {
    const { replacedPackages } = system;
    world = new ProgramWorld({
      timeline,
      seed,
      names: [...spec.nodes, CLIENTS],
      systemFile,
      replacedPackages,
      trace,
      reuse,
    });
    return startCluster(world, spec, remote, settings);
  };
  return {
    runtime: { ...programRuntime, provision },
    system: remote.system,
    trace,
    reuseThreads(freshIncarnations) {
      trace.end();
      return (reuse = new Reuse(freshIncarnations));
    },
    time: timeOf(timeline),
    outside: (work) => timeline.waitOutside(work),
    // Stop the programs' threads here rather than relying on `main` to do it. If a program uses an unsupported feature,
    // the simulation is aborted and `main` never resumes.
    run: (main, plannedMs) =>
      runSimulation(timeline, main, undefined, plannedMs).finally(() => world?.[Symbol.dispose]()),
    saveData(folder) {
      for (const { name, disk } of world?.machines ?? [])
        for (const [path, bytes] of disk.contents()) {
          const file = join(folder, 'nodes', name, 'data', path);
          mkdirSync(dirname(file), { recursive: true });
          writeFileSync(file, bytes);
        }
    },
  };
}

function startCluster(
  world: ProgramWorld,
  spec: ClusterSpec,
  remote: RemoteSystem,
  settings: Settings,
): Cluster {
  const { ports } = spec;
  const { hosts, systemUrl } = world.launchSettings;
  const members = spec.nodes.map((name, i): Member => {
    const host = hosts[name] as string;
    return { name, number: i + 1, host, data: DATA_FOLDER, address: (port) => `${host}:${ports[port]}` };
  });
  const nodes = members.map((member) => {
    const recipe = spec.recipe(member, members);
    const machine = world.addMachine(member.name, {
      ...nodeCommand(recipe),
      env: { ...ASSERTION_VARIABLES, ...recipe.env },
    });
    machine.disk.writeFiles(recipe.files ?? {});
    machine.disk.fileSystem.syncAll();
    return machine.asNode(member, spec, recipe.files);
  });
  remote.connect(addClients(world, { systemUrl, members, ports, settings }), nodes);
  for (const machine of world.machines) machine.start();
  return {
    nodes,
    ...world.asCluster({
      splitFraction: world.conditions.splitFraction,
      slowJobFraction: world.conditions.slowJobFraction,
    }),
    assertions: world.assertions,
    watchActivity: (onEvent) => void (world.onActivity = onEvent),
    [Symbol.asyncDispose]: async () => {
      world[Symbol.dispose]();
      if (spec.folder === '') return;
      for (const { name, output } of world.machines)
        if (name !== CLIENTS || output.length > 0) writeOutput(spec.folder, name, output);
    },
  };
}

/**
 * Adds the simulated machine on which the clients run. The file that defines the system is loaded again on that
 * machine, with the same environment variables and working directory as in the harness.
 */
function addClients(world: ProgramWorld, setup: ClientsSetup): ProgramMachine {
  const checkersUrl = 'pnp' in process.versions ? import.meta.resolve('knossos-js') : undefined;
  const { NODE_OPTIONS: _, TMPDIR: __, ...env } = process.env as Record<string, string>;
  const command = nodeCommand({
    command: ['node', CLIENTS_PROGRAM, JSON.stringify({ ...setup, checkersUrl })],
  });
  const machine = world.addMachine(CLIENTS, { ...command, env, cwd: process.cwd() });
  machine.onEnd.add(() => {
    throw new ClientError(
      `the clients exited with an uncaught error: ${errorLine(machine.lastLines(100)) ?? 'no output'}`,
      {
        hint: `See nodes/${CLIENTS}/stderr.log in the run's directory. A promise may be missing an \`await\`, or a connection may be missing a listener for 'error'.`,
      },
    );
  });
  return machine;
}
