import type { Fault, FaultContext } from '../harness/fault.ts';
import { logUniform } from '../harness/random.ts';
import type { Node } from '../harness/runtime.ts';
import { nodeFault } from './shared/node-fault.ts';
import { nothing } from './shared/heal.ts';
import { restartAll } from './shared/restart-all.ts';

/** The range of the time between the start of a command and the kill, in milliseconds. */
const DELAY_MS = [50, 4000] as const;

const killDuring = (command: string): Fault =>
  nodeFault({
    name: 'admin-crash',
    about: 'kills a node during an admin command or right after it, then restarts the node',
    needs: ['kill'],
    leaves: 'dead',
    apply: (node, context) => interrupt(command, node, context),
    heal: restartAll,
  });

async function interrupt(command: string, node: Node, context: FaultContext): Promise<string> {
  const { features, random, time, signal } = context;
  const killed = new AbortController();
  const during = (): string => `during ${command}`;
  try {
    const when = await Promise.race([
      features.admin?.[command]?.run(node, killed.signal).then(
        () => `right after ${command}`,
        () => `after ${command} had failed`,
      ),
      time
        .sleep(logUniform(...DELAY_MS, random), AbortSignal.any([signal, killed.signal]))
        .then(during, during),
    ]);
    await node.kill();
    return `was killed ${when}`;
  } finally {
    killed.abort(new Error(`${node.name} was killed`));
  }
}

/**
 * Kills a node while it runs one of the system's maintenance commands, or as soon as the command has returned. The node
 * must then recover from a half-finished compaction, index build or schema change. Combining `admin` with `kill` does not
 * achieve that, because no other fault begins while a command is running.
 */
const adminCrash: Fault = {
  ...killDuring(''),
  needsFeatures: ['admin'],
  variants: [],
  namedVariants: [],
  variantsOf: ({ admin = {} }) => Object.keys(admin),
  async inject(context, command) {
    const operation = context.features.admin?.[command];
    if (operation === undefined) return nothing(`this system has no administrative command ${command}`);
    return await killDuring(command).inject(context, operation.atLeader ? 'leader' : 'one');
  },
};

export default adminCrash;
