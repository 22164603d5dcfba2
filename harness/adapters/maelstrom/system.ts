import { accessSync, constants, existsSync, statSync } from 'node:fs';
import { basename, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import {
  UsageError,
  checkInterpreter,
  type Recipe,
  usesImages,
  type SystemContext,
  type MessageBatch,
  type Settings,
  type System,
} from '../../index.ts';
import { openClient } from './client.ts';
import { clientsOver } from './clients.ts';
import { serviceConnections } from './service-connections.ts';
import { TOPOLOGIES } from './topology.ts';
import { WORKLOADS } from './workloads.ts';

const BRIDGE = fileURLToPath(new URL('./bridge.pl', import.meta.url));
const IMAGE = fileURLToPath(new URL('./image', import.meta.url));

/**
 * A system whose nodes run a program with Maelstrom's protocol: JSON lines on stdin and stdout. A bridge on
 * each node sends the program's messages over the real network, so all faults of nodes and links affect it.
 *
 * @param path the executable file
 */
export function maelstromSystem(path: string): System {
  const program = resolve(path);
  checkProgram(path, program);
  return {
    name: nameFor(program),
    about: 'a program that uses Maelstrom’s protocol',
    ports: { node: 7000 },
    options: {
      topology: {
        about: 'for broadcast: the neighbours that each node is given',
        default: 'grid',
        choices: Object.keys(TOPOLOGIES),
      },
      latency: {
        about: 'how long each message between nodes takes, in ms, in addition to the network',
        default: '0',
      },
      args: { about: 'arguments for the program, separated by spaces', default: '' },
      image: {
        about: 'with --runtime docker: an image with Perl and everything that the program needs',
        default: 'debian:bookworm-slim',
      },
    },
    workloads: WORKLOADS,
    clients: clientsOver(openClient),
    // The program may support only one of them.
    swarmWorkloads: [],

    recipe(self, members, settings) {
      const addresses = members.map((member) => `${member.name}=${member.address('node')}`).join(',');
      const { bridge, binary, ...rest } = programPaths(program, settings, self.uploadDir);
      if (settings.runtime === 'local') checkInterpreter(program);
      const args = (settings.options['args'] ?? '').split(/\s+/).filter(Boolean);
      const { latency = '0' } = settings.options;
      if (!/^\d{1,6}$/.test(latency))
        throw new UsageError(`--option latency=${latency}: should be a whole number of milliseconds`);
      return { command: ['perl', bridge, self.name, addresses, latency, binary, ...args], ...rest };
    },
    async ready(node, { settings, signal }) {
      const bridge = await serviceConnections(settings).connect(node, signal);
      await bridge.start(signal);
    },
    async messages(node, cursor, { settings, signal }: SystemContext) {
      const bridge = await serviceConnections(settings).connect(node, signal);
      return (await bridge.messages(cursor, signal)) as MessageBatch;
    },
  };
}

/** The paths of the bridge and the program on a node, and how they get there. */
function programPaths(
  program: string,
  { runtime, options }: Settings,
  uploadDir = '',
): Omit<Recipe, 'command'> & { readonly bridge: string; readonly binary: string } {
  const files = { 'bridge.pl': BRIDGE, program };
  if (runtime === 'ssh')
    return { bridge: `${uploadDir}/bridge.pl`, binary: `${uploadDir}/program`, upload: files };
  if (!usesImages(runtime)) return { bridge: BRIDGE, binary: program };
  const base = options['image'] as string;
  return {
    bridge: '/labrys/bridge.pl',
    binary: '/labrys/program',
    image: `labrys/maelstrom-${nameFor(program)}`,
    build: { context: IMAGE, args: { BASE: base }, bases: [base], extra: files },
  };
}

function checkProgram(path: string, program: string): void {
  if (!existsSync(program))
    throw new UsageError(`${path}: no such file`, {
      hint: 'A system is a TypeScript file that exports one, or a program that uses Maelstrom’s protocol.',
    });
  if (statSync(program).isDirectory())
    throw new UsageError(`${path} is a folder`, {
      hint: `Name the file in it that is the system: ${path.replace(/\/$/, '')}/my-system.ts`,
    });
  try {
    accessSync(program, constants.X_OK);
  } catch (cause) {
    throw new UsageError(`${path} is not an executable file`, {
      cause,
      hint: `If it is a program that uses Maelstrom’s protocol, run: chmod +x ${path}. Systems in TypeScript need the extension .ts.`,
    });
  }
}

/** A name that is valid for folders and containers. */
const nameFor = (program: string): string =>
  basename(program)
    .replace(/\.\w+$/, '')
    .toLowerCase()
    .replace(/[^a-z0-9]+/g, '-')
    .replace(/^-+|-+$/g, '') || 'program';
