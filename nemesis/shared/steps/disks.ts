import type { DiskFault, DiskOperation, Node } from '../../../harness/runtime.ts';
import { diskOf, layeredDiskFault } from '../disk-layers.ts';
import { orGiveUp, type ScenarioCluster, type Undo } from '../scenario-cluster.ts';
import { actOn, markAffected, noteStep, type ScenarioState } from './state.ts';
import { sleep, until } from './waiting.ts';

/**
 * How long to wait for one of the node's disk operations to fail. This can take a while on a full disk, because a log
 * of short records needs a new block only every few seconds.
 */
const FAILED_CALL_MS = 2500;
const FAILED_READ_MS = 200;
/** The time that each sync takes on a disk that hangs, and the time after which a probe counts as hanging. */
const HANG_MS = { simulated: 600_000, real: 60_000, probe: 300 } as const;
/**
 * The fraction of reads that fail is picked from this list. A small fraction lets a node get far into its recovery
 * before the first read fails.
 */
const FAILING_READS = [0.1, 0.3, 0.5] as const;

/**
 * Returns the steps that make the disks of nodes fail or hang. Except for `breakDisk`, `delaySyncs` and `hangDisk`, each step is
 * over when its promise resolves.
 */
export function diskSteps(
  state: ScenarioState,
  nodeSteps: Pick<ScenarioCluster, 'kill' | 'restart'>,
): Pick<
  ScenarioCluster,
  'failDisk' | 'failRecovery' | 'breakDisk' | 'stallSyncs' | 'delaySyncs' | 'hangDisk'
> {
  const { random } = state.context;
  return {
    failDisk(node, ms) {
      const [operation, trouble] = random.pick([
        ['allocate', { error: 'ENOSPC', freePages: random.pick([0, 0, 0, 1]) }],
        [random.pick(['write', 'sync', 'sync'] as const), { error: 'EIO', share: 0.5 }],
      ] as const);
      return failDisk(state, node, operation, trouble, ms);
    },
    failRecovery: (node, ms) =>
      failDisk(state, node, 'read', { error: 'EIO', share: random.pick(FAILING_READS) }, ms),
    breakDisk: (node, operation, trouble) => breakDisk(state, node, operation, trouble),
    stallSyncs: (nodes, ms) => stallSyncs(state, nodes, ms),
    hangDisk: (node) => hangDisk(state, node, nodeSteps),
    delaySyncs: (nodes, ms) => delaySyncs(state, nodes, ms),
  };
}

async function breakDisk(
  state: ScenarioState,
  node: Node,
  operation: DiskOperation,
  trouble: DiskFault,
): Promise<Undo> {
  const layer = layeredDiskFault(operation, trouble);
  await layer.add(node);
  const [what, actsAs] =
    operation === 'allocate' ? ['disk-full', 'disk-full'] : [`disk-error for ${operation}s on`, 'disk-error'];
  state.context.note(`${what} ${node.name}`, [node.name], { actsAs, mayEndPrograms: true });
  const repair = async (): Promise<void> => {
    if (!state.effects.has(repair)) return;
    await layer.remove(node);
    state.effects.delete(repair);
    noteStep(state, 'repair the disk of', [node]);
  };
  state.effects.set(repair, repair);
  return repair;
}

async function failDisk(
  state: ScenarioState,
  node: Node,
  operation: DiskOperation,
  trouble: DiskFault,
  ms: number,
): Promise<void> {
  const disk = diskOf(node);
  const repair = await breakDisk(state, node, operation, trouble);
  try {
    if (operation === 'read') {
      await node.start();
      noteStep(state, 'start', [node]);
    }
    const hasFailed = async () => (await disk.faultHits(operation)) > 0 || undefined;
    const withinMs = operation === 'read' ? FAILED_READ_MS : FAILED_CALL_MS;
    if (await until(state, 'a failed call', hasFailed, withinMs).catch(orGiveUp)) await sleep(state, ms);
  } finally {
    await repair();
  }
}

async function stallSyncs(state: ScenarioState, nodes: readonly Node[], ms: number): Promise<void> {
  const { context, effects } = state;
  const { delays, tolerated } = context.scenario;
  if (nodes.length === 0 || !tolerated.has('pause')) return;
  for (const { name } of nodes) delays?.stallSyncs(name, ms + 1);
  noteStep(state, `stall syncs for ${Math.round(ms)} ms on`, nodes, 'slow-disk');
  // A sync stall cannot be canceled. The scenario therefore always waits for the stall to end, even if the run's fault
  // phase is already over.
  const ended = context.time.sleep(ms);
  effects.set(ended, () => ended);
  await sleep(state, ms);
  effects.delete(ended);
}

async function delaySyncs(state: ScenarioState, nodes: readonly Node[], delayMs: number): Promise<Undo> {
  const { effects, observations } = state;
  const layer = layeredDiskFault('sync', { delayMs });
  const undo = async (): Promise<void> => {
    if (!effects.has(undo)) return;
    await actOn('restore the disk of', nodes, layer.remove);
    effects.delete(undo);
    noteStep(state, 'restore the speed of syncs on', nodes);
  };
  effects.set(undo, undo);
  markAffected(state, nodes);
  await actOn('slow down the disk of', nodes, layer.add);
  noteStep(state, `delay each sync by ${delayMs} ms on`, nodes, 'slow-disk');
  for (const node of nodes)
    observations.inBackground(diskOf(node).probe('sync'), ({ ms }) => {
      if (ms >= delayMs) observations.saw(`a sync on ${node.name} took ${Math.round(ms)} ms`);
      else if (effects.has(undo)) observations.missed(`a sync on ${node.name} was not delayed`);
      else observations.cameTooLate();
    });
  return undo;
}

async function hangDisk(
  state: ScenarioState,
  node: Node,
  steps: Pick<ScenarioCluster, 'kill' | 'restart'>,
): Promise<Undo> {
  const { context, effects, observations } = state;
  const { delays } = context.scenario;
  const layer = layeredDiskFault('sync', { delayMs: HANG_MS.real });
  const undo = async (): Promise<void> => {
    if (!effects.has(undo)) return;
    if (delays) {
      // A simulated sync cannot be shortened once it has begun, so only a restart ends it.
      await steps.kill(node);
      delays.stallSyncs(node.name, 0);
    } else await layer.remove(node);
    effects.delete(undo);
    noteStep(state, 'repair the disk of', [node]);
    if (delays) await steps.restart(node);
  };
  effects.set(undo, undo, { how: 'disk', node });
  markAffected(state, [node]);
  if (delays) delays.stallSyncs(node.name, HANG_MS.simulated);
  else {
    await layer.add(node);
    const synced = await Promise.race([diskOf(node).probe('sync'), context.time.sleep(HANG_MS.probe)]);
    if (synced) observations.missed(`a sync on ${node.name} was not delayed`);
    else observations.saw(`a sync on ${node.name} hung`);
  }
  // Some programs stop on purpose when their disk does not respond.
  context.note(`hang the disk of ${node.name}`, [node.name], { actsAs: 'slow-disk', mayEndPrograms: true });
  return undo;
}
