import { mkdirSync, statSync, symlinkSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { agentScript } from '../../agent/agent.ts';
import { commandPath } from '../../support/command-path.ts';
import { EnvironmentError, UsageError } from '../../errors.ts';
import { missingCommand } from '../../support/missing-command.ts';
import type { Capability, Recipe, Runtime } from '../../runtime.ts';
import { eachOf, sandboxRuntime, type FindSandboxes } from '../cluster.ts';
import { logLimit } from '../log-limit.ts';
import type { Start } from '../machine.ts';
import { nodeFolder } from '../output.ts';
import type { Sandbox } from '../sandbox.ts';
import { encode } from '../processes.ts';
import { registerRun } from '../run-registry.ts';
import { readProc } from '../supported-capabilities.ts';
import { reasonsFrom, tryCapabilities } from '../try-capabilities.ts';
import { insideNamespace } from './enter-namespace.ts';
import { copierTo } from './initial-data.ts';
import { createLocalNetwork, maxNodes } from './network.ts';
import { thisMachine } from './this-machine.ts';
import { INHERITED_VARIABLES } from '../../support/node-variables.ts';

/**
 * Returns a runtime that runs nodes as processes on this machine. Each node has its own network namespace, and a bridge
 * connects them. The runtime needs no daemon, images or root access. Call {@link enterNamespace} before using it.
 */
export function localRuntime(): Runtime {
  const runtime = sandboxRuntime('local', findSandboxes);
  return {
    ...runtime,
    mechanisms: { ...runtime.mechanisms, cut: 'the kernel’s neighbor tables' },
    whyUnavailable: reasonsFrom((only) => tryCapabilities(runtime, only), {
      uncertain: optional,
      describeMachine,
    }),
  };
}

/** The capabilities that this machine might not support. Each is tested when a fault first needs it. */
const optional: readonly Capability[] = ['shape', 'clock', 'group', 'disk'];

/** Describes everything about this machine and this user on which the optional capabilities depend. */
const describeMachine = async (): Promise<unknown> => [
  process.env['PATH'],
  statSync('/dev/fuse', { throwIfNoEntry: false })?.mode,
  ...(await Promise.all(
    ['self/uid_map', 'self/cgroup', 'self/attr/current', 'sys/kernel/yama/ptrace_scope'].map(readProc),
  )),
];

const findSandboxes: FindSandboxes = async (spec, resources) => {
  const { run, folder, nodes, log } = spec;
  if (!insideNamespace()) {
    throw new EnvironmentError(
      'the local runtime needs its own namespaces, and this process has not entered them',
      {
        hint: 'Start it as `labrys test --runtime local`, or `node harness/provision/local/inside.ts -- COMMAND`.',
      },
    );
  }
  if (nodes.length > maxNodes) throw new UsageError(`the local runtime supports at most ${maxNodes} nodes`);
  const folderOf = (node: string): string => resolve(nodeFolder(folder, node), 'sandbox');
  resources.use(await registerRun({ run, folders: nodes.map(folderOf) }));
  const machine = resources.use(await thisMachine(log));
  const network = resources.use(await createLocalNetwork(machine, nodes));
  const { head, tail } = logLimit();
  const sandboxes = await eachOf(network.nodes, async (node): Promise<Sandbox> => {
    const hold = folderOf(node.name);
    const data = join(hold, 'data');
    createFolder(node.name, data);
    symlinkSync(node.namespacePath, join(hold, 'network'));
    // The output of hold.pl and of the node goes straight to files, without passing through this process.
    const words = [agentScript('programs/hold.pl'), hold, '0', '0', dirname(hold), `${head}`, `${tail}`];
    const [pid = '', started] = await machine.agent.request('hold', ...words.map(encode));
    const container = { id: pid, pid: Number(pid), started: Number(started) };
    const start: Start = (command) => machine.startProgram(['programs/hold.pl', hold, '--', ...command]);
    const prepare = async (recipe: Recipe): Promise<Recipe> => ({ ...recipe, command: resolved(recipe) });
    const folders = { hold, data };
    return { ...node, machine, container, folders, inherited: INHERITED_VARIABLES, start, prepare, copierTo };
  });
  return { sandboxes, setCuts: (cuts) => network.tables.setCuts(cuts) };
};

/**
 * Returns a recipe's command with the full path of its program. A relative path is resolved against the working
 * directory of this process, not the node's.
 */
function resolved({ command: [name = '', ...argv], env }: Recipe): readonly string[] {
  const path = commandPath(name, env?.['PATH']);
  if (path === undefined) throw missingCommand(name);
  return [path, ...argv];
}

function createFolder(node: string, folder: string): void {
  try {
    mkdirSync(folder, { recursive: true });
  } catch (cause) {
    throw new EnvironmentError(`${node}: cannot write its files: ${(cause as Error).message}`, {
      hint: 'Check that the disk is not full and that the directory is writable, or choose another one with --results DIR.',
      cause,
    });
  }
}
