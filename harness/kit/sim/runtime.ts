import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import type { ClusterSpec, Cluster, Node, Runtime } from '../../runtime.ts';
import type { SimulationEnvironment } from '../../system.ts';
import { copied } from '../copy-json.ts';
import type { MakeNode, Messages, Status } from '../kit.ts';
import { runSimulation } from '../../simulation/loop.ts';
import { SimulatedJournalFile } from './journal-file.ts';
import type { SimulatedMachine } from './machine.ts';
import { SimulatedMessageLog } from './message-log.ts';
import { nodeSize } from './node-size.ts';
import { writeOutput } from '../../simulation/output.ts';
import { timeOf } from '../../simulation/time.ts';
import { Timeline } from '../../simulation/timeline.ts';
import type { NetworkConditions } from '../../simulation/conditions.ts';
import { World, type SimulatedLogLine } from './world.ts';
import { maskedJson } from '../../support/secrets.ts';

/**
 * Creates a runtime whose nodes run under virtual time. To the driver, the clients and the faults, it offers the same
 * interfaces as the other runtimes.
 */
export function simulate(
  seed: number,
  make: MakeNode<Messages, Messages>,
  conditions: Partial<NetworkConditions> = {},
): SimulationEnvironment {
  const timeline = new Timeline();
  const before = copied.elements;
  const runtime: Runtime = {
    name: 'sim',
    capabilities: new Set(['kill', 'pause', 'cut', 'shape', 'clock', 'disk']),
    mechanisms: {
      kill: 'the node is discarded, along with some of its unsynced writes',
      pause: 'no events are delivered to the node',
      cut: 'the link drops all messages',
      shape: 'the simulated link',
      clock: 'the clock that the node reads',
      disk: 'a file system in memory',
    },
    provision: async (spec) => {
      const world = new World({ timeline, seed, nodes: spec.nodes, make, conditions });
      if (spec.folder !== '') {
        world.messageLog = new SimulatedMessageLog(timeline);
        world.onOldLines = (id, lines) => {
          try {
            writeLines(spec.folder, id, lines);
          } catch (error) {
            // Log the error instead of rethrowing it. This function was called by a simulated node that is writing a
            // log line, so a rethrown error would propagate into that node's code.
            spec.log({ node: id, message: 'its log is incomplete', reason: (error as Error).message });
          }
        };
      }
      return clusterOf(world, spec);
    },
  };
  return {
    runtime,
    time: timeOf(timeline),
    run: (main, plannedMs) => runSimulation(timeline, main, undefined, plannedMs),
    elements: () => copied.elements - before,
    outside: (work) => timeline.waitOutside(work),
  };
}

function clusterOf(world: World, spec: ClusterSpec): Cluster {
  for (const machine of world.machines.values()) {
    if (spec.failingDisks)
      machine.file = new SimulatedJournalFile(world, machine.id, () => machine.clocks.wall());
    machine.start();
  }
  const nodes = [...world.machines.values()].map((machine) => nodeOf(machine, world, spec));
  return {
    nodes,
    ...world.asCluster(),
    watchActivity: (onEvent) => void (world.onActivity = onEvent),
    watchRoles: (onRole) => {
      const watcher = (id: string, { role, term }: Status): void => onRole(id, role, term);
      for (const { id, status } of world.machines.values()) if (status) watcher(id, status);
      world.roleWatchers.add(watcher);
      return () => world.roleWatchers.delete(watcher);
    },
    [Symbol.asyncDispose]: async () => {
      for (const machine of world.machines.values()) machine.kill();
      writeLogs(world, spec.folder);
    },
  };
}

function nodeOf(machine: SimulatedMachine, world: World, spec: ClusterSpec): Node {
  const { id } = machine;
  const log = (action: string): void => spec.log({ node: id, action });
  return {
    name: id,
    address: (port) => `sim://${id}:${port}`,
    start: async () => {
      log('start');
      machine.start();
    },
    kill: async () => {
      log('kill');
      machine.kill();
    },
    pause: async () => {
      log('pause');
      machine.pause();
    },
    resume: async () => {
      log('resume');
      machine.resume();
    },
    state: async () => (machine.up ? (machine.paused ? 'paused' : 'running') : 'dead'),
    clock: machine.clocks.asNodeClock(id, spec.log, () => machine.up),
    ...(machine.file && { disk: machine.file.disk }),
    exitStatus: async () => machine.exitStatus,
    size: async () => machine.node && { memory: nodeSize(machine.node), disk: 0 },
    lastLines,
    readOutput() {
      const { stderr } = machine;
      machine.stderr = '';
      return { stdout: '', stderr };
    },
    mute: (peers) => peers.forEach((peer) => machine.up && machine.muted.add(peer)),
    ask: (process, f, key, value, call) => world.ask(id, f, key, value, call, process),
  };

  function lastLines(count = 20): readonly string[] {
    return (
      world.nodeLogs
        .get(id)
        ?.slice(-count)
        .map(({ line }) => JSON.stringify(line)) ?? []
    );
  }
}

/** Writes the logs and messages of all nodes to the run's directory. */
function writeLogs(world: World, folder: string): void {
  if (world.messageLog === undefined) return;
  for (const [id, lines] of world.nodeLogs) writeLines(folder, id, lines);
  const messages = maskedJson(world.messageLog.toJsonLines());
  // Even the fastest compression level shrinks the file to a fifth of its size.
  writeFileSync(join(folder, 'messages.jsonl.gz'), gzipSync(messages, { level: 1 }));
}

function writeLines(folder: string, id: string, lines: readonly SimulatedLogLine[]): void {
  writeOutput(
    folder,
    id,
    lines.map(({ at, line }) => ({ at, stream: 'stdout', text: `${JSON.stringify(line)}\n` })),
  );
}
