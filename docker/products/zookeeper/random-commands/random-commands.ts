/** Sends random commands for scratch znodes before, during and after the faults of a test. */
import {
  type AdminOperation,
  deadline,
  type Node,
  type SystemContext,
  type SystemOption,
  Violation,
} from 'labrys';
import { PerCluster, sendsRandomCommands, wrongResult } from '../../../shared/stored-data/random-commands.ts';
import { setData } from '../requests.ts';
import { ScratchTree } from './scratch-tree.ts';
import { INCONSISTENT, Session } from '../session.ts';

export const randomCommandsOption: SystemOption = {
  about: 'on: send random commands for scratch znodes, and compare the results with a model',
  default: 'none',
  choices: ['none', 'on'],
  variations: ['on'],
};

/** How long the final check begins new sessions with commands, in ns. */
const SEARCH_NS = 1e9;
const SESSION_MS = 10_000;

/** The trees that are idle and whose models are certain, and any wrong result of the setup. */
const scratches = new PerCluster<{ readonly trees: ScratchTree[]; violation?: Violation }>();
const treesOf = (node: Node): ScratchTree[] => scratches.get(node)?.trees ?? [];

/**
 * Checks and changes the tree that has been idle longest, or a new one. The server cannot be behind the model, because
 * opening a session is itself a write. After an error, the tree is abandoned, because a command may still take effect.
 */
async function visit(node: Node, changes: number, context: SystemContext): Promise<void> {
  const { time } = context;
  const trees = treesOf(node);
  using limit = deadline(time, SESSION_MS / 2, context.signal);
  const { signal } = limit;
  const session = await Session.open(node.address('client'), SESSION_MS);
  const tree = trees.shift() ?? new ScratchTree(`/scratch-${time.now()}`, time.now());
  try {
    await tree.check(session, signal);
    for (let i = 0; i < changes; i++) await tree.change(session, signal);
    if (changes > 0) await tree.check(session, signal);
    await tree.endSession(session, signal);
    trees.push(tree);
  } catch (error) {
    // If no change was sent, the model of the tree is still right, so the next attempt can check the same tree.
    if (changes === 0) trees.push(tree);
    if (!(error instanceof Violation) || error.message === INCONSISTENT) throw error;
    // Znodes may be missing because the session has expired or the server is shutting down. This write then fails.
    await setData(session, '/', '', -1, signal);
    throw wrongResult(`at ${node.name}, ${error.message}`);
  } finally {
    session.close();
  }
}

/** Creates trees that have to survive the faults. An error leaves fewer of them, and the final check reports a wrong result. */
export async function createScratchTrees(nodes: readonly Node[], context: SystemContext): Promise<void> {
  if (!sendsRandomCommands(context.settings)) return;
  const scratch = scratches.setFor(nodes, { trees: [] });
  for (const result of await Promise.allSettled(nodes.map((node) => visit(node, 20, context))))
    if (result.status === 'rejected' && result.reason instanceof Violation) scratch.violation = result.reason;
}

export const changeScratchTree: AdminOperation = {
  about: 'send random commands for scratch znodes; it needs the option random-commands',
  async run(at, context) {
    if (!sendsRandomCommands(context.settings)) throw new Error('the option random-commands is none');
    await visit(at, 30, context);
    return `the results of 30 random commands at ${at.name} agree with the model`;
  },
};

/** Checks what the faults have left of each tree on each server, and then sends more commands. */
export async function checkScratchTrees(nodes: readonly Node[], context: SystemContext): Promise<void> {
  if (!sendsRandomCommands(context.settings)) return;
  const violation = scratches.get(nodes[0] as Node)?.violation;
  if (violation) throw violation;
  for (const node of nodes)
    for (let left = treesOf(node).length; left > 0; left--) await visit(node, 0, context);
  for (let i = 0, end = context.time.now() + SEARCH_NS; context.time.now() < end; i++)
    await visit(nodes[i % nodes.length] as Node, 30, context);
}
