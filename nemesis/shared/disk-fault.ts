import {
  whyNoNodeToSpare,
  type Evidence,
  type Fault,
  type FaultContext,
  type Injection,
} from '../../harness/fault.ts';
import type { DiskOperation, DiskFault, Node } from '../../harness/runtime.ts';
import { diskOf, faultsOf, layeredDiskFault } from './disk-layers.ts';
import { confirmed, indeterminate, namesIn, probed } from './evidence.ts';
import { forEachNode } from './for-each-node.ts';
import { nothing, once } from './heal.ts';
import { restartAll } from './restart-all.ts';
import { randomTargets, targetVariants } from './targets.ts';
import { ofDiskFault } from './swarm-weights.ts';

/** The way in which the disks fail, which is chosen at random for each injection. */
export interface DiskFaultSpec {
  readonly operation: DiskOperation;
  readonly trouble: DiskFault;
  /** A description of the failure, such as `every write fails: no space is left`. */
  readonly says: string;
}

/**
 * How many times the probe attempts an operation while waiting for it to fail. Some faults affect only a fraction of
 * the operations.
 */
const TRIES = 170;
/** How long to wait for a node to use its disk. */
const USE_MS = 2000;
const RETRY_MS = 20;

/**
 * Creates a fault that makes disks fail or slow down. Disk errors may cause a program to exit. If the fault needs the
 * capability `kill`, healing it restarts such programs.
 */
export function diskFault(
  {
    hitsNodes = false,
    ...about
  }: Pick<Fault, 'name' | 'about' | 'needs' | 'swarmWeight'> & {
    /**
     * If true, the probe waits until the fault has affected a disk operation of the nodes themselves. If that never
     * happens, the fault is recorded as skipped.
     */
    readonly hitsNodes?: boolean;
  },
  draw: (random: FaultContext['random']) => DiskFaultSpec,
): Fault {
  return {
    confirmedBy: hitsNodes
      ? 'some of the nodes’ own disk operations failed'
      : 'the same operation is tried on a test file on the node’s disk',
    swarmWeight: ofDiskFault,
    ...about,
    ...(about.needs.includes('kill') && { mayEndPrograms: true }),
    variants: targetVariants,
    whySkipped: (_, cluster) => whyNoNodeToSpare(cluster),
    async inject(context, variant): Promise<Injection> {
      const { operation, trouble, says } = draw(context.random.fork('trouble'));
      const targets = await randomTargets(context, variant);
      if ('none' in targets) return nothing(targets.none);
      const { nodes } = targets;
      const failing = await Promise.all(nodes.map((node) => failureOf(node, operation, trouble, 3)));
      // The probes could not tell two faults of the same operation apart.
      if (
        failing.some((failure) => failure !== undefined) ||
        nodes.some((node) => faultsOf(node, operation).length > 0)
      )
        return nothing('their disks already have this fault');
      const layer = layeredDiskFault(operation, trouble);
      const refused = await forEachNode(nodes, layer.add);
      const restore = async (): Promise<void> => {
        const stuck = await forEachNode(nodes, layer.remove);
        if (stuck.length > 0) throw new Error(`could not heal: ${stuck.join('; ')}`);
      };
      const names = nodes.map((node) => node.name);
      const active =
        refused.length > 0
          ? indeterminate(refused.join('; '))
          : await probed(() => evidenceOf(nodes, operation, trouble, true));
      const evidence =
        hitsNodes && active.outcome === 'confirmed'
          ? await probed(() => evidenceOfHits(context, nodes, operation))
          : active;
      if (evidence.outcome === 'skipped') return { ...nothing(evidence.reason), heal: restore };
      return {
        what: `${names.join(' ')}: ${says}`,
        nodes: names,
        evidence,
        heal: once(async () => {
          await restore();
          const dead = await namesIn(nodes, 'dead');
          const ours = about.needs.includes('kill') && dead.size > 0;
          const running = ours ? await restartAll(context, nodes) : undefined;
          if (running !== undefined && running.outcome !== 'confirmed') return running;
          return await probed(() => evidenceOf(nodes, operation, trouble, false));
        }),
      };
    },
  };
}

/**
 * Waits until the fault has affected at least one disk operation on each node. If the wait times out, one affected node
 * is enough to confirm the fault. If no node was affected, the fault is recorded as skipped.
 */
async function evidenceOfHits(
  { time }: Pick<FaultContext, 'time'>,
  nodes: readonly Node[],
  operation: DiskOperation,
): Promise<Evidence> {
  for (const end = time.now() + USE_MS * 1e6; ; await time.sleep(RETRY_MS)) {
    const hits = await Promise.all(nodes.map((node) => diskOf(node).faultHits(operation)));
    if (hits.some((count) => count === 0) && time.now() < end) continue;
    return hits.every((count) => count === 0)
      ? { outcome: 'skipped', reason: `the nodes did not ${operation} anything for ${USE_MS / 1000} s` }
      : confirmed(
          `the nodes’ own operations failed: ${nodes.map(({ name }, i) => `${name} ${hits[i]} × ${operation}`).join(', ')}`,
        );
  }
}

async function evidenceOf(
  nodes: readonly Node[],
  operation: DiskOperation,
  trouble: DiskFault,
  wanted: boolean,
): Promise<Evidence> {
  const saw = await Promise.all(
    nodes.map(async (node) => ({
      node: node.name,
      said: await failureOf(node, operation, trouble, wanted ? TRIES : 3),
    })),
  );
  const others = saw.filter(({ said }) => (said !== undefined) !== wanted).map(({ node }) => node);
  if (others.length > 0)
    return indeterminate(
      `${operation} on the disk of ${others.join(' ')} ${wanted ? 'worked' : 'still fails'}`,
    );
  return confirmed(
    wanted
      ? saw.map(({ node, said }) => `${operation} on the disk of ${node} ${said}`).join('; ')
      : `${operation} works on the disk of ${saw.map(({ node }) => node).join(' ')}`,
  );
}

/**
 * Attempts the operation on a test file that belongs to the harness. Returns a description of the failure, or
 * `undefined` if the operation succeeded.
 */
async function failureOf(
  node: Node,
  operation: DiskOperation,
  { error, delayMs = 0 }: DiskFault,
  tries: number,
): Promise<string | undefined> {
  for (let i = 0; i < tries; i++) {
    const saw = await diskOf(node).probe(operation);
    if (error !== undefined && saw.error === error) return `failed with ${error}`;
    if (error === undefined && saw.ms >= delayMs) return `took ${saw.ms.toFixed(0)} ms`;
    if (error === undefined) return undefined;
  }
  return undefined;
}
